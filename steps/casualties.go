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
	for _, q := range asked[Casualties](r) {
		call := fmt.Sprintf("cf_casualties %s %s %s", word(q.Name), flag(q.Auto), flag(q.Purge))
		if q.Install {
			call = fmt.Sprintf("cf_displaced %s %s", word(q.Name), word(q.Version))
		}
		script := "cf_state=$cf_root" + word(path.Join("/var/lib/clusterform", q.Configuration)) + "\n" + call
		r.add("what depends on "+q.Name, script, func(res Result, out *plan.Reading) error {
			rows := map[string][]string{}
			for line := range strings.SplitSeq(string(res.Stdout), "\n") {
				kind, name, _ := strings.Cut(line, " ")
				rows[kind] = append(rows[kind], name)
			}
			out.Facts[q.Key()] = CasualtiesFact{Managed: rows["managed"], Explicit: rows["explicit"],
				Automatic: rows["automatic"], Obsolete: rows["obsolete"], Directories: rows["directory"]}
			return nil
		})
	}
}
