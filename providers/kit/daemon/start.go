package daemon

import (
	"encoding/hex"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/steps"
)

// madeMark begins the settings files that clusterform writes.
const madeMark = "# Made by clusterform"

// Start asks how a daemon was started.
type Start struct {
	Service string
	// Find is shell that sets pid, for a daemon that may not be the main process of its service. It may
	// also set files to the paths of further Files.
	Find string
	// Files are read in addition to the unit, its drop-ins, and the files that these name.
	Files []string
}

// Started answers Start.
type Started struct {
	// Asked is false if there is no answer. Args is empty if no process was found.
	Asked bool
	Args  []string
	Env   map[string]string
	// Units are the unit and its drop-ins, Scripts the scripts that these run, and Files all others:
	// their texts by path.
	Units, Scripts, Files map[string]string
}

// startScript prints lines of a kind, a name and hexadecimal content.
const startScript = `show() { [ -r "$2" ] || return 0
  printf '%%s %%s x' "$1" "$2"; od -An -v -tx1 -N262144 <"$2" | tr -d ' \n'; echo; }
of() { systemctl show -p "$1" %s 2>/dev/null | sed 's/^[^=]*=//'; }
pid=$(of MainPID) files=
%s
show args "/proc/${pid:-0}/cmdline"
show env "/proc/${pid:-0}/environ"
for f in $(of FragmentPath) $(of DropInPaths); do
  show unit "$f"
  for e in $(sed -n 's/^EnvironmentFile=-\{0,1\}//p' "$f"); do show file "$e"; done
done
for f in $(of ExecStart | tr ' ' '\n' | sed -n 's/^path=//; /^\//p'); do
  if [ -f "$f" ] && [ "$(head -c2 "$f")" = '#!' ]; then show script "$f"; fi
done
for f in $files %s; do show file "$f"; done
`

// Query returns the query. If clusterform wrote the file unless, it has no answer and starts no program.
func (s Start) Query(unless string) steps.Output {
	files := strings.Join(providers.Map(s.Files, steps.Quote), " ")
	script := fmt.Sprintf(startScript, steps.Quote(s.Service+".service"), s.Find, files)
	if unless != "" {
		const skip = "first=; read -r first 2>/dev/null <%s; case $first in '%s'*) exit 1 ;; esac\n"
		script = fmt.Sprintf(skip, steps.Quote(unless), madeMark) + script
	}
	return steps.Output{Script: script}
}

// StartedIn reads the answer to the query of a Start.
func StartedIn(q steps.Output, f plan.Facts) Started {
	answer, asked := q.In(f)
	s := Started{Asked: asked && answer.Status == 0 && !answer.Late, Env: map[string]string{},
		Units: map[string]string{}, Scripts: map[string]string{}, Files: map[string]string{}}
	for line := range strings.Lines(string(answer.Stdout)) {
		words := strings.Fields(line)
		if len(words) != 3 {
			continue
		}
		content, _ := hex.DecodeString(words[2][1:]) // as far as it is valid
		text := string(content)
		items := strings.FieldsFunc(text, func(r rune) bool { return r == 0 })
		switch words[0] {
		case "args":
			s.Args = items
		case "env":
			for _, item := range items {
				name, value, _ := strings.Cut(item, "=")
				s.Env[name] = value
			}
		case "unit":
			s.Units[words[1]] = text
		case "script":
			s.Scripts[words[1]] = text
		case "file":
			s.Files[words[1]] = text
		}
	}
	return s
}

// Variables returns the variables that somebody set for the process.
func (s Started) Variables() setting.List {
	return setting.Variables(s.Env).Without(func(v setting.Setting) bool { return setting.Inherited(v.Name) })
}

var commentLine = lazy.Compile(`(?m)^\s*#.*$`)

// Mentioned returns a function that reports whether a setting is written in one of the files for which
// among is true.
func (s Started) Mentioned(among func(path string) bool) func(setting.Setting) bool {
	words := map[string]bool{}
	separates := func(r rune) bool { return strings.ContainsRune(" \t\n\"'=", r) }
	for _, files := range []map[string]string{s.Units, s.Scripts, s.Files} {
		for path, text := range files {
			if !among(path) {
				continue
			}
			for word := range strings.FieldsFuncSeq(commentLine.ReplaceAllString(text, ""), separates) {
				words[word] = true
			}
		}
	}
	return func(x setting.Setting) bool { return words[x.Name] || words[x.Raw] }
}

// Commands returns what the start scripts do besides setting variables and running a program that
// matches own. Scripts whose paths match are the program's own.
func (s Started) Commands(own *regexp.Regexp) (out setting.List) {
	for _, path := range slices.Sorted(maps.Keys(s.Scripts)) {
		for _, command := range setting.Shell(s.Scripts[path]).Of(setting.OfShell) {
			if !own.MatchString(path) && !own.MatchString(command.Raw) {
				command.Place = path
				out = append(out, command)
			}
		}
	}
	return out
}

// IsDropIn reports whether a path is that of a drop-in, which stays when its unit is replaced.
func IsDropIn(path string) bool { return strings.Contains(path, ".service.d/") }
