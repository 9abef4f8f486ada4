package steps

import (
	"fmt"
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// Casualties asks the package manager what an Uninstall of one package would take with it, or an Install.
type Casualties struct {
	Name        string
	Auto, Purge bool
	// Install asks about the installation of Version from the host's lists, "" for any.
	Install bool
	Version string
	// Configuration is the name of the one that asks.
	Configuration string
}

func (q Casualties) Key() string {
	return fmt.Sprintf("casualties:%v:%v:%v:%s=%s", q.Auto, q.Purge, q.Install, q.Name, q.Version)
}

func (q Casualties) In(f plan.Facts) (CasualtiesFact, bool) { return fact[CasualtiesFact](q, f) }

// CasualtiesFact answers Casualties.
type CasualtiesFact struct {
	// Managed packages are in the configuration's ledger. Somebody else installed the Explicit ones, so
	// Uninstall fails. Automatic ones came as dependencies.
	Managed, Explicit, Automatic []string
	// Obsolete packages are replaced by the one that dnf or yum installs, whoever installed them.
	Obsolete []string
	// Directories have files, and a script of these Debian packages names them in an rm -r.
	Directories []string
}

func (r *reader) compileCasualties() {
	var installs []Casualties
	for _, q := range asked[Casualties](r) {
		if q.Install {
			installs = append(installs, q)
			continue
		}
		call := fmt.Sprintf("cf_casualties %s %s %s", word(q.Name), flag(q.Auto), flag(q.Purge))
		r.add("what depends on "+q.Name, q.script(call), func(res Result, out *plan.Reading) error {
			out.Facts[q.Key()] = parseCasualties(string(res.Stdout))
			return nil
		})
	}
	if len(installs) > 0 {
		r.compileInstalls(installs)
	}
}

// compileInstalls asks about all installations in one item, so that it can start the package manager once.
func (r *reader) compileInstalls(qs []Casualties) {
	var call strings.Builder
	call.WriteString("cf_each_displaced")
	for _, q := range qs {
		call.WriteString(" " + word(q.Name) + " " + word(q.Version))
	}
	r.add("what new packages displace", qs[0].script(call.String()), func(res Result, out *plan.Reading) error {
		rest := string(res.Stdout)
		for _, q := range qs {
			var own string
			own, rest, _ = strings.Cut(rest, "#end\n")
			out.Facts[q.Key()] = parseCasualties(own)
		}
		return nil
	})
}

func (q Casualties) script(call string) string {
	return "cf_state=$cf_root" + word(path.Join("/var/lib/clusterform", q.Configuration)) + "\n" + call
}

func parseCasualties(text string) CasualtiesFact {
	rows := map[string][]string{}
	for line := range strings.SplitSeq(text, "\n") {
		kind, name, _ := strings.Cut(line, " ")
		rows[kind] = append(rows[kind], name)
	}
	return CasualtiesFact{Managed: rows["managed"], Explicit: rows["explicit"], Automatic: rows["automatic"],
		Obsolete: rows["obsolete"], Directories: rows["directory"]}
}
