//go:build acceptance

package suite

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/steps/lab"
)

// tutorialBlock matches a file to save, with its name in the first line, or a session in a shell.
var tutorialBlock = regexp.MustCompile("(?s)```(?:hcl\n# (\\S+)|console)\n(.*?)```")

// tutorialShell runs a command of a tutorial in the directory that the previous one left.
const tutorialShell = `set -eo pipefail
cd "$(cat "$DIR_FILE")"
eval "$1"
pwd >"$DIR_FILE"`

// Shell runs a command in the reader's shell, and returns its output.
type Shell func(command string) string

// Tutorial returns the text of a page in docs/tutorials.
func Tutorial(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs", "tutorials", page))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// FollowTutorials is FollowPages for tutorials that make the lab with a name.
func FollowTutorials(t *testing.T, name string, pages []string, run func(command string, shell Shell) string) {
	LockLab(t, name)
	down := func() {
		if err := lab.Down(context.Background(), name, lab.DownOptions{}, func(lab.Event) {}); err != nil {
			t.Errorf("lab down: %v", err)
		}
	}
	down() // what a killed run left
	t.Cleanup(down)
	var texts []string
	for _, page := range pages {
		texts = append(texts, Tutorial(t, page))
	}
	FollowPages(t, texts, run)
}

// FollowPages does what a reader does: it saves the files in the texts, and passes their commands to run. Each command
// must succeed, and print the lines below it, in which … stands for any text.
func FollowPages(t *testing.T, texts []string, run func(command string, shell Shell) string) {
	d := NewDir(t, nil)
	dirFile := filepath.Join(NewDir(t, map[string]string{"dir": d.Path}).Path, "dir")
	shell := func(command string) string {
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
		defer cancel()
		cmd := exec.CommandContext(ctx, "bash", "-c", tutorialShell, "bash", command)
		path := filepath.Dir(Binary) + ":" + os.Getenv("PATH")
		cmd.Env = append(os.Environ(), "PATH="+path, "CHECKOUT="+root, "DIR_FILE="+dirFile)
		cmd.WaitDelay = time.Minute
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		return string(out)
	}
	for _, text := range texts {
		blocks := tutorialBlock.FindAllStringSubmatch(text, -1)
		if len(blocks) == 0 || 2*len(blocks) != strings.Count(text, "```") {
			t.Fatalf("the page %.30q must have only code blocks that are files or sessions", text)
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
					Want(t, out, "(?m)^"+strings.ReplaceAll(regexp.QuoteMeta(line), "…", `[^\n]*`)+"$")
				}
			}
		}
	}
}
