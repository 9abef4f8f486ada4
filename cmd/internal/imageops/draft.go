package imageops

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/distribution/reference"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/write"
	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/images/take"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/steps"
)

// Shrinking says which image to make small, and how to exercise it.
type Shrinking struct {
	// Original is an image block as image.NAME, a Dockerfile or its directory, or a reference.
	Original string
	Name     string // of the new block; default: derived from Original
	Builder  string // the label of a builder block; may be ""
	// Each of these is a probe. Commands and Args are written as for a shell.
	Ports                []int
	URLs, Commands, Args []string
	Env                  []string // NAME=VALUE, for all probes
	Timeout              time.Duration
	// UsedOnly asks for a take step instead of a shrink block.
	UsedOnly bool
}

// Draft is the file that shrink writes, except for what a survey finds.
type Draft struct {
	Name, File            string
	before, from, builder string
	tests                 []string
	usedOnly              bool
}

// Draft checks the request.
func (s Shrinking) Draft() (*Draft, diag.List) {
	d := &Draft{usedOnly: s.UsedOnly}
	if ds := d.setOriginal(s.Original, s.Name); ds != nil {
		return nil, ds
	}
	for flag, name := range map[string]string{"-name": d.Name, "-builder": s.Builder} {
		if name != "" && !identifier.MatchString(name) {
			return nil, run.Problem("Invalid flag value", "%s: %q must begin with a letter, and have only letters, "+
				"digits, hyphens and underscores.", flag, name)
		}
	}
	d.File = d.Name + ".cf.hcl"
	if s.Builder != "" {
		d.builder = "builder = builder." + s.Builder + "\n"
	}
	return d, d.setTests(s)
}

var (
	identifier = lazy.Compile(`^[\pL_][\pL\w-]*$`)
	notInNames = lazy.Compile(`^[^A-Za-z]+|[^\w-]+`)
)

// BlockName derives the name of a block from that of a directory or an image.
func BlockName(text string) string { return cmp.Or(notInNames.ReplaceAllString(text, ""), "app") }

func (d *Draft) setOriginal(original, name string) diag.List {
	derived := func(text string) string { return cmp.Or(name, BlockName(text)) }
	info, err := os.Stat(original)
	switch label, isBlock := strings.CutPrefix(original, "image."); {
	case err == nil:
		dir, file := filepath.Split(original)
		if info.IsDir() {
			dir, file = original, "Dockerfile"
		}
		dir = filepath.Clean(dir)
		abs, _ := filepath.Abs(dir) // it only gives a name
		d.Name = derived(filepath.Base(abs))
		d.from = "image." + d.Name + "_original"
		d.before = fmt.Sprintf("image \"%s_original\" {\ncontext = %s\ndockerfile { path = %s }\n}\n\n",
			d.Name, quoted(filepath.ToSlash(dir)), quoted(file))
	case isBlock && identifier.MatchString(label):
		d.Name, d.from = derived(label+"_small"), original
	default:
		ref, err := reference.ParseNormalizedNamed(original)
		if err != nil || reference.IsNameOnly(ref) {
			return run.Problem("Unknown image", "%q is neither a Dockerfile nor an image with a tag or a digest. "+
				"For a block of the configuration, write image.NAME.", original)
		}
		d.Name, d.from = derived(path.Base(ref.Name())), quoted(original)
	}
	return nil
}

func (d *Draft) setTests(s Shrinking) diag.List {
	var probes, common []string
	for _, port := range s.Ports {
		probes = append(probes, fmt.Sprint("port = ", port))
	}
	for _, url := range s.URLs {
		probes = append(probes, "url = "+quoted(url))
	}
	for i, line := range append(s.Args[:len(s.Args):len(s.Args)], s.Commands...) {
		words, err := steps.Split(line)
		switch isArgs := i < len(s.Args); {
		case err != nil:
			return run.Problem("Invalid flag value", "%q has an unclosed quote, or ends with a backslash.", line)
		case isArgs && len(words) == 0:
			probes = append(probes, "")
		case isArgs:
			probes = append(probes, "args = "+list(words))
		case needsShell(line):
			probes = append(probes, "command = "+quoted(line))
		default:
			probes = append(probes, "command = "+list(words))
		}
	}
	if env := map[string]cty.Value{}; s.Env != nil {
		for _, variable := range s.Env {
			name, value, ok := strings.Cut(variable, "=")
			if !ok || name == "" {
				return run.Problem("Invalid flag value", "-env: write %q as NAME=VALUE.", variable)
			}
			env[name] = cty.StringVal(value)
		}
		common = append(common, "env = "+write.Literal(cty.ObjectVal(env)))
	}
	if s.Timeout > 0 {
		common = append(common, "timeout = "+quoted(s.Timeout.String()))
	}
	if probes == nil && s.UsedOnly {
		probes = []string{""}
	}
	for _, probe := range probes {
		d.tests = append(d.tests, block("test", strings.TrimSpace(probe+"\n"+strings.Join(common, "\n")))+"\n")
	}
	return nil
}

var singleQuoted = lazy.Compile(`'[^']*'`)

// needsShell reports whether a command line may be more than a program with its arguments.
func needsShell(line string) bool {
	program, _, _ := strings.Cut(strings.TrimSpace(line), " ")
	return strings.Contains(program, "=") || strings.ContainsAny(singleQuoted.ReplaceAllString(line, ""), "|&;<>()$`*?~#\n")
}

// Text returns the file. An empty survey gives the block that a survey needs.
func (d *Draft) Text(survey *buildkit.Survey) []byte {
	kind, lines := "shrink", shrinkLines(survey.Outcome)
	if d.usedOnly {
		step := cmp.Or(survey.Take, &take.Request{With: take.Names{List: []string{take.Config}}})
		kind, lines = "from = \"scratch\"\ntake", step.Lines()
	}
	body := fmt.Sprintf("%s%s {\nfrom = %s\n%s\n}\n\n%s", d.builder, kind, d.from, strings.Join(lines, "\n"),
		strings.Join(d.tests, ""))
	text := fmt.Appendf(nil, "%simage %q {\n%s\n}\n", d.before, d.Name, strings.TrimSpace(body))
	if formatted, ds := config.Format(text, d.File); !ds.HasErrors() {
		return formatted
	}
	return text // its evaluation shows the error
}

func shrinkLines(o take.Outcome) []string {
	lines := take.Argument("without", take.Kinds())
	if o.Keep != nil {
		lines = append(lines, "", "# The probes use these.")
		lines = append(lines, take.Argument("keep", o.Keep)...)
	}
	if o.Proposals == nil {
		return lines
	}
	lines = append(lines, "", "# No probe uses these. Uncomment those that the app never needs.", "remove = [")
	for _, p := range o.Proposals {
		line := fmt.Sprintf("# %s, # %s", quoted(p.Name), codec.Size(p.Size))
		if p.After != nil {
			line += ", together with " + strings.Join(p.After, ", ")
		}
		lines = append(lines, line)
	}
	return append(lines, "]")
}

func quoted(text string) string { return write.Literal(cty.StringVal(text)) }

func list(words []string) string {
	var parts []string
	for _, word := range words {
		parts = append(parts, quoted(word))
	}
	return "[" + strings.Join(parts, ", ") + "]"
}
