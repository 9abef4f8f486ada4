//go:build acceptance

package images

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// TestTakeStart has images without a test block. Only those that fail for lack of files are refused.
func TestTakeStart(t *testing.T) {
	needBuildKit(t)
	for name, c := range map[string]struct {
		script, more string
		code         int
		says         string // "" for no warning
	}{
		"wrapper":  {script: "zcat -f", code: 7, says: `status 127, which means.*gzip: not found`},
		"data":     {script: "read a </etc/shells", code: 7, says: `starts with all files of.*/etc/shells`},
		"group":    {script: "grep ^adm: /etc/group", code: 7, says: `starts with all files of`},
		"variable": {script: "set -u; echo $DATABASE", says: `isn't tested.*ends with exit status 2.*DATABASE`},
		"server":   {script: "sleep 600", says: `isn't tested.*It starts;`},
		"careless": {script: "id; id; uname; true", says: `doesn't find these programs: id, uname\.`},
		"passes":   {script: "id; true", more: "test {}", says: `passes its test.*doesn't find these programs: id\.`},
		"left":     {script: "set -u; echo $MODULES", says: `doesn't copy these variables: [A-Z_, ]*MODULES`},
		"allowed":  {script: "zcat -f", more: `allow = ["untested"]`},
		"tested":   {script: "zcat -f", more: `test { command = "true" }`},
	} {
		t.Run(name, func(t *testing.T) {
			d, layout := imageWith(t, fmt.Sprintf(`
  stage "full" {
    from = "BASES/debian:12"
    env  = { MODULES = "/opt" }
  }
  stage "minimal" {
    from = "scratch"
    take {
      from     = "full"
      programs = ["zcat", "sleep", "grep"]
      with     = ["user"]
    }
  }
  from       = "minimal"
  entrypoint = ["/bin/sh", "-c", %q]
  %s`, c.script, c.more))
			said := strings.Join(strings.Fields(must(t, d, c.code, "image", "build").Stderr), " ")
			want(t, said, c.says)
			if c.says == "" && strings.Contains(said, "isn't tested") {
				t.Errorf("unexpected warning: %s", said)
			}
			must(t, d, c.code, "image", "build") // neither cache changes the verdict
			if _, err := os.Stat(layout); (err == nil) != (c.code == 0) {
				t.Errorf("the output after exit code %d: %v", c.code, err)
			}
		})
	}
}
