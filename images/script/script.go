// Package script translates what an image starts, such as a start script, into what our entrypoint does. It runs
// nothing. A script that it can't translate completely stays as it is, and a note says why.
//
// It must not import BuildKit, providers or HCL. Start reading at Translate; shell.go has the statements of scripts,
// and programs.go the programs that only prepare a start.
package script

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	dockerspec "github.com/moby/docker-image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret/guess"
)

// Files are those of an image. Paths are absolute.
type Files interface {
	// Text returns a regular file, or "" if there is none, or if it is too large for a script or a template.
	Text(file string) string
	// Glob returns the regular files that match a pattern, sorted.
	Glob(pattern string) []string
}

// Start has the settings that replace those of an image.
type Start struct {
	// Entrypoint and Command are both nil if the image's stay.
	Entrypoint, Command []string
	Workdir             string
	Path                []string // before the image's
	Env                 map[string]string
	Variables           map[string]rules.Variable
	Templates           []rules.Template
	Waits               []rules.Wait
	Before              [][]string
	// HealthURL or HealthPort replaces the command of the health check.
	HealthURL, HealthPort string
	// Replaced are the scripts that no longer run.
	Replaced []string
	// Unset are the variables that a start needs, and that the image gives no value.
	Unset []string
	// Notes say in sentences what stays, and what differs.
	Notes []string
}

// translation is the state of the shells that would have run.
type translation struct {
	Start
	files Files
	image dockerspec.DockerOCIImageConfig
	// A word has references such as ${NAME}, and a dollar for each $ that is only text.
	app   []string
	local map[string]string // the variables that a script has set
	args  []string          // "$@"
	// reachedCommand says that the app is the image's command, or was started by it.
	reachedCommand bool
	stopsAtErrors  bool
	depth          int
}

const dollar = "\x00"

// Translate returns the settings for an image that behaves as this one.
func Translate(c dockerspec.DockerOCIImageConfig, files Files) Start {
	t := &translation{files: files, image: c, local: map[string]string{}, Env: map[string]string{},
		Variables: map[string]rules.Variable{}}
	if argv := slices.Concat(c.Entrypoint, c.Cmd); len(argv) > 0 {
		untouched := t.clone()
		t.become(asWords(argv))
		if err := t.finish(argv); err != nil {
			t = untouched
			t.Notes = []string{"The start stays as it is: " + err.Error() + "."}
		}
	}
	t.health()
	slices.Sort(t.Unset)
	t.Unset = slices.Compact(t.Unset)
	return t.Start
}

func asWords(argv []string) (words []string) {
	for _, arg := range argv {
		words = append(words, strings.ReplaceAll(arg, "$", dollar))
	}
	return words
}

func asText(word string) string { return strings.ReplaceAll(word, dollar, "$") }

func isConstant(words ...string) bool { return !strings.Contains(strings.Join(words, ""), "$") }

// clone shares the lists, to which a translation only appends.
func (t *translation) clone() *translation {
	c := *t
	c.local, c.Env, c.Variables = maps.Clone(t.local), maps.Clone(t.Env), maps.Clone(t.Variables)
	c.Templates = slices.Clone(t.Templates)
	return &c
}

// become translates the last command of a start. If that is a script with an unknown statement, it is the app.
func (t *translation) become(argv []string) {
	const deepest = 10
	t.reachedCommand = t.reachedCommand || slices.Equal(argv, asWords(t.image.Cmd))
	attempt := t.clone()
	attempt.depth++
	what, err := "", error(nil)
	if t.depth < deepest && isConstant(argv[0]) {
		what, err = attempt.unwrap(argv)
	}
	if what != "" && err == nil {
		*t = *attempt
		return
	}
	if t.app = argv; err != nil {
		t.Unset = attempt.Unset
		t.Notes = append(t.Notes, fmt.Sprintf("%s stays: %v.", what, err))
	}
}

// finish divides the app into entrypoint and command, as the image does.
func (t *translation) finish(original []string) (err error) {
	if slices.Equal(t.app, asWords(original)) {
		return nil
	}
	app, err := t.arguments(t.app)
	if err != nil {
		return err
	}
	split := len(app)
	if own := len(app) - len(t.image.Cmd); own >= 0 && slices.Equal(app[own:], t.image.Cmd) {
		split = own
	} else if t.reachedCommand {
		split = 0
	}
	t.Entrypoint, t.Command = append([]string{}, app[:split]...), app[split:]
	if len(t.image.Entrypoint) == 0 && t.Before != nil {
		t.Notes = append(t.Notes, "The before blocks also run if a container gets another command. "+
			rules.SkipVariable+"=before leaves them out.")
	}
	return nil
}

var (
	ambiguous  = lazy.Compile(`\x00[{A-Z]`)
	codeOption = lazy.Compile(`^-[a-z]*c$`)
)

// arguments returns words as an image block has them, and declares their variables.
func (t *translation) arguments(words []string) (out []string, _ error) {
	for i, word := range words {
		isCode := i > 0 && codeOption.MatchString(words[i-1]) && isInterpreter(words[0])
		if isCode && !isConstant(word) || !isCode && ambiguous.MatchString(word) {
			return nil, fmt.Errorf("the entrypoint would treat the $ in %q differently", asText(word))
		}
		for _, name := range rules.Names([]byte(word)) {
			if guess.Name(name) {
				return nil, fmt.Errorf("an argument has the secret %s", name)
			}
		}
		out = append(out, t.declare(word))
	}
	return out, nil
}

func isInterpreter(program string) bool {
	return isShell(program) || strings.HasPrefix(path.Base(program), "python")
}

// declare lets a word refer to its variables. As in a shell, they are empty by default.
func (t *translation) declare(word string) string {
	for _, name := range rules.Names([]byte(word)) {
		v, known := t.Variables[name]
		if _, isSet := t.variable(name); isSet || known && v.Default == nil {
			continue
		}
		v.Name, v.Default = name, new("")
		if t.Variables[name] = v; !v.Split && !strings.Contains(word, "${"+name+":") {
			t.Unset = append(t.Unset, name)
		}
	}
	return asText(word)
}

// variable returns one of the image, or one that a script has exported.
func (t *translation) variable(name string) (value string, isSet bool) {
	if value, isSet = t.Env[name]; isSet {
		return value, true
	}
	for _, pair := range t.image.Env {
		if value, isSet = strings.CutPrefix(pair, name+"="); isSet {
			return value, true
		}
	}
	return "", false
}

// locate returns the absolute path of a file.
func (t *translation) locate(file string) string {
	if path.IsAbs(file) {
		return path.Clean(file)
	}
	return path.Join("/", cmp.Or(t.Workdir, t.image.WorkingDir), file)
}

// which returns the path of a program, or "".
func (t *translation) which(name string) string {
	if strings.Contains(name, "/") {
		return t.locate(name)
	}
	dirs, _ := t.variable("PATH")
	for _, dir := range slices.Concat(t.Path, strings.Split(cmp.Or(dirs, "/usr/local/bin:/usr/bin:/bin"), ":")) {
		if found := t.files.Glob(t.locate(path.Join(dir, name))); found != nil {
			return found[0]
		}
	}
	return ""
}
