package distro

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write docs/platforms/source-build.md")

// document is docs/platforms/source-build.md: the table for people.
func document() string {
	var b strings.Builder
	b.WriteString(`# Distributions, and building Mesos from source

Written from providers/kit/distro/distros.json by a test (` + "`go test ./providers/kit/distro -update`" + `).

A ` + "`package_source`" + ` with a ` + "`source`" + ` block builds a release once for each kind of host, on one of the
` + "`builders`" + `, packs what ` + "`make install`" + ` installs, and copies that to the other hosts of that kind. The packages listed here are
installed on the builders and on the hosts; ` + "`build_packages` and `run_packages`" + ` replace the lists.

Programs without a configure script, such as Marathon and Metronome, are built by commands of your own: set ` + "`script`" + `, as
[jobs.md](../apps/jobs.md#metronome) does.

` + "`clusterform show -build-recipe macos`" + ` prints the commands of such a build, with the archive, arguments, jobs and
digest of the configuration, so that you can build by hand. It accepts any name from the table, such as ` + "`ubuntu-16.04` or `rocky-9`" + `.

| distribution | name | services | packages | Mesos packages enable the daemons at boot |
|---|---|---|---|---|
`)
	for _, r := range Rows() {
		if r.BuildOnly {
			continue
		}
		at := map[string]string{"yes": "yes", "no": "no", "": "unknown"}[r.Enables]
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n", r.Name, r.Label(), r.Init, r.Packages, at)
	}
	for _, r := range Rows() {
		if len(r.Build) == 0 {
			continue
		}
		fmt.Fprintf(&b, "\n## %s\n\n", r.Name)
		if r.Note != "" {
			fmt.Fprintf(&b, "%s%s.\n\n", strings.ToUpper(r.Note[:1]), r.Note[1:])
		}
		fmt.Fprintf(&b, "- to build: `%s`\n", strings.Join(r.Build, " "))
		if len(r.Run) > 0 {
			fmt.Fprintf(&b, "- to run: `%s`\n", strings.Join(r.Run, " "))
		}
		if len(r.Configure) > 0 {
			fmt.Fprintf(&b, "- arguments of configure: `%s`\n", strings.Join(r.Configure, " "))
		}
		fmt.Fprintf(&b, "- from: %s\n", r.Source)
		if r.BuildOnly {
			b.WriteString("\nclusterform manages Linux hosts only: run these commands by hand.\n")
		}
	}
	return b.String()
}

func TestDocument(t *testing.T) {
	const file = "../../../docs/platforms/source-build.md"
	if *update {
		if err := os.WriteFile(file, []byte(document()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(file)
	if err != nil || string(got) != document() {
		t.Errorf("docs/platforms/source-build.md is not what the table says: go test ./providers/kit/distro -update (%v)", err)
	}
}
