package framework

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// An instance in a container is a service like any other: its unit runs Docker's client, which
// passes on the variables and signals. The container has the network and the account of the
// service, and sees its files under the same paths.

func (f *Framework) contained() bool { return f.src != nil && f.src.Kind == source.Container }

func (s *Software) container() string { return "clusterform-" + s.Name }

// runsContainer returns the lines of the unit that start the container. It would outlive a client
// that was killed.
func (f *Framework) runsContainer() string {
	return fmt.Sprintf("ExecStart=/bin/sh %s\nExecStopPost=-/bin/sh -c 'docker rm -f %s >/dev/null 2>&1'\n", f.etc("start"), f.container())
}

// startText names the variables without their values, so that no secret is on a command line.
const startText = made + `docker rm -f %[1]s >/dev/null 2>&1
given=
for v in $(env | sed -n 's/^\([A-Za-z_][A-Za-z0-9_]*\)=.*/\1/p'); do
	case $v in %[2]s) given="$given --env $v" ;; esac
done
exec docker run --rm --name %[1]s --net host --log-driver none --ulimit nofile=16384 --user "$(id -u %[3]s):$(id -g %[3]s)" $given \
	%[4]s
`

// startScript returns the script that the unit runs.
func (f *Framework) startScript(i Instance) linux.File {
	passed := append([]string{f.prefix() + "*", "LIBPROCESS_*", "JAVA_OPTS", "JDK_JAVA_OPTIONS", logVariable},
		slices.Sorted(maps.Keys(f.variables))...)
	var words []string
	share := func(dir, mode string) {
		if dir != "" {
			words = append(words, "--volume", dir+":"+dir+mode)
		}
	}
	share(path.Dir(f.SecretsPath()), ":ro")
	share(f.trustStore, ":ro")
	share(f.backups, "")
	if f.stores[i.Host.Name] != nil {
		share(path.Dir(f.runStore()), ":ro")
	}
	words = providers.Map(append(append(words, f.src.Options...), f.src.Image), steps.Quote)
	text := fmt.Appendf(nil, startText, f.container(), strings.Join(passed, " | "), f.user(), strings.Join(words, " "))
	return linux.File{Path: f.etc("start"), Content: text, Mode: 0o644, Parents: true}
}
