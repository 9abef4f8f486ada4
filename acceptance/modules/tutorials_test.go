//go:build acceptance

package acceptance

import (
	"context"
	"flag"
	"fmt"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/steps/lab"
)

var picture = flag.Bool("picture", false, "write docs/plan.svg from the plan of the first tutorial")

// tutorialBlock matches a file to save, with its name in the first line, or a session in a shell.
var tutorialBlock = regexp.MustCompile("(?s)```(?:hcl\n# (\\S+)|console)\n(.*?)```")

// tutorialShell runs a command of a tutorial in the directory that the previous one left. It takes
// the program of "go run MODULE/PATH@latest" from the checkout.
const tutorialShell = `set -eo pipefail
go() {
  local p=${2%@latest}
  command go -C "$ROOT" run "./${p#github.com/clusterform/clusterform/}" -out "$PWD" "${@:3}"
}
cd "$(cat "$DIR_FILE")"
eval "$1"
pwd >"$DIR_FILE"`

func TestAcceptanceTutorials(t *testing.T) {
	inTurn(t)
	pages := []string{"first-cluster.md", "adopting.md"}
	followTutorials(t, "tutorial", pages, func(command string, shell runner) string {
		out := shell(command)
		if *picture && command == "clusterform plan" && strings.Contains(out, "Rollout") {
			screen := shell("NO_COLOR= TERM=xterm script -qec 'clusterform plan' /dev/null")
			svg := terminalPicture("$ clusterform plan\n", screen)
			if err := os.WriteFile("../docs/plan.svg", svg, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		return out
	})
}

// runner runs a command in the reader's shell, and returns its output.
type runner func(command string) string

// followTutorials does what a reader does, on the lab with a name: it saves the files of the pages, and
// passes their commands to run. Each command must succeed, and print the lines below it, in which … stands
// for any text.
func followTutorials(t *testing.T, name string, pages []string, run func(command string, shell runner) string) {
	alone(t, name)
	root, err := harness.Root()
	if err != nil {
		t.Fatal(err)
	}
	down := func() {
		if err := lab.Down(context.Background(), name, lab.DownOptions{}, func(lab.Event) {}); err != nil {
			t.Errorf("lab down: %v", err)
		}
	}
	down() // what a killed run left
	t.Cleanup(down)

	d := at(t, nil)
	dirFile := filepath.Join(at(t, map[string]string{"dir": d.Path}).Path, "dir")
	shell := func(command string) string {
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
		defer cancel()
		cmd := exec.CommandContext(ctx, "bash", "-c", tutorialShell, "bash", command)
		path := filepath.Dir(binary) + ":" + os.Getenv("PATH")
		cmd.Env = append(os.Environ(), "PATH="+path, "ROOT="+root, "DIR_FILE="+dirFile)
		cmd.WaitDelay = time.Minute
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		return string(out)
	}
	for _, page := range pages {
		text, err := os.ReadFile(filepath.Join(root, "docs", "tutorials", page))
		blocks := tutorialBlock.FindAllStringSubmatch(string(text), -1)
		if err != nil || len(blocks) == 0 || 2*len(blocks) != strings.Count(string(text), "```") {
			t.Fatalf("%s must have only code blocks that are files or sessions (%v)", page, err)
		}
		for _, b := range blocks {
			if b[1] != "" {
				if err := d.Write(b[1], "# "+b[1]+"\n"+b[2]); err != nil {
					t.Fatal(err)
				}
				continue
			}
			for _, step := range strings.Split("\n"+strings.TrimSpace(b[2]), "\n$ ")[1:] {
				lines := strings.Split(step, "\n")
				out := run(lines[0], shell)
				for _, line := range lines[1:] {
					want(t, out, "(?m)^"+strings.ReplaceAll(regexp.QuoteMeta(line), "…", `[^\n]*`)+"$")
				}
			}
		}
	}
}

// terminalPicture draws what a command leaves on a terminal as SVG.
func terminalPicture(prompt, screen string) []byte {
	const erase, margin, lineHeight, columnWidth = "\x1b[J", 16, 19, 8.5
	parts := strings.Split(strings.ReplaceAll(screen, "\r", ""), erase) // progress lines are erased
	lines := strings.Split(prompt+strings.TrimRight(parts[len(parts)-1], "\n"), "\n")
	var body strings.Builder
	class, columns := "", 0
	for i, line := range lines {
		fmt.Fprintf(&body, `<text x="%d" y="%d" xml:space="preserve">`, margin, margin+14+i*lineHeight)
		width := 0
		for j, text := range strings.Split(line, "\x1b[") {
			if j > 0 {
				class, text, _ = strings.Cut(text, "m")
			}
			if text != "" {
				fmt.Fprintf(&body, `<tspan class="c%s">%s</tspan>`, class, html.EscapeString(text))
			}
			width += utf8.RuneCountInString(text)
		}
		columns = max(columns, width)
		body.WriteString("</text>\n")
	}
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="%.0f" height="%d">
<style>
text { font: 14px ui-monospace, Menlo, Consolas, "DejaVu Sans Mono", monospace; fill: #e6edf3; white-space: pre }
.c1 { font-weight: bold } .c2 { fill: #9198a1 } .c31 { fill: #ff7b72 } .c32 { fill: #3fb950 } .c33 { fill: #d29922 }
</style>
<rect width="100%%" height="100%%" rx="6" fill="#0d1117"/>
%s</svg>
`, 2*margin+float64(columns)*columnWidth, 2*margin+len(lines)*lineHeight, &body)
}
