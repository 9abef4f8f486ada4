package linux

import (
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/steps"
)

// yumSaid asks dnf or yum where installed packages come from, and for the repositories of the
// host. A host without rpm answers nothing, and neither does one with apt: a question would make an
// empty database of rpm there.
func yumSaid(names []string) steps.Output {
	return steps.Output{Script: "{ command -v rpm && ! command -v apt-get; } >/dev/null || exit 0\nfor p in " + strings.Join(names, " ") + `; do
  rpm -q "$p" >/dev/null 2>&1 || continue
  echo "=$p"
  LC_ALL=C dnf -q -C info --installed "$p" 2>/dev/null || LC_ALL=C yum -q -C info installed "$p" 2>/dev/null
done
echo =
cat /etc/yum.repos.d/*.repo 2>/dev/null || :`}
}

var fromRepo = lazy.Compile(`(?m)^From repo(?:sitory)?\s*: (\S+)`)

// yumOriginOf is OriginOf for a host with yum or dnf.
func yumOriginOf(f plan.Facts, names []string, name string) (Origin, bool) {
	said, _ := yumSaid(names).In(f)
	packages, repositories, _ := strings.Cut(string(said.Stdout), "\n=\n")
	_, section, _ := strings.Cut("\n"+packages, "\n="+name+"\n")
	section, _, _ = strings.Cut(section, "\n=")
	m := fromRepo.FindStringSubmatch(section)
	if m == nil {
		return Origin{}, false
	}
	r := yumSections(repositories)[m[1]]
	o := Origin{Yum: true, URI: r["baseurl"], Trusted: r["gpgkey"] == "" || aptBool(r["gpgcheck"]) == "no"}
	if !o.Trusted {
		if p, local := strings.CutPrefix(r["gpgkey"], "file://"); local {
			o.KeyPath = p
		} else {
			o.KeyURL = r["gpgkey"]
		}
	}
	// A list of mirrors, or several addresses or keys, can't be declared.
	return o, o.URI != "" && !strings.ContainsAny(o.URI+o.KeyPath+o.KeyURL, " \n,")
}

// yumSections are the sections of .repo files by name, with their options. A value over several
// lines keeps them (yum.conf(5)).
func yumSections(text string) map[string]map[string]string {
	out := map[string]map[string]string{}
	section, name := map[string]string{}, ""
	for line := range strings.Lines(text) {
		k, v, isOption := strings.Cut(line, "=")
		switch trimmed := strings.TrimSpace(line); {
		case trimmed == "" || strings.ContainsAny(trimmed[:1], "#;"):
		case trimmed[0] == '[':
			section, name = map[string]string{}, ""
			out[strings.Trim(trimmed, "[]")] = section
		case line[0] == ' ' || line[0] == '\t':
			section[name] += "\n" + trimmed
		case isOption:
			name = strings.TrimSpace(k)
			section[name] = strings.TrimSpace(v)
		}
	}
	return out
}
