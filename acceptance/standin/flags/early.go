package flags

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
)

// Early handles what the daemons do before anything else: --help, --version and
// refused flags. done is false when the daemon is to go on.
func Early(s *Set, err error, b daemon.Build, program string, stdout, stderr io.Writer) (done bool, status int) {
	switch {
	case s.Bool("help"):
		fmt.Fprintf(stdout, "%s\n\nUsage: %s [options]\n\n", daemon.Notice, program)
		for _, n := range slices.Sorted(maps.Keys(s.defs)) {
			fmt.Fprintf(stdout, "  --%-50s %s\n", n, s.defs[n].Note)
		}
		return true, 0
	case s.Bool("version"):
		fmt.Fprintf(stdout, "mesos %s\n", b.Version)
		return true, 0
	case err != nil:
		for _, w := range s.Warnings {
			daemon.NewLog(stderr).Warnf("parse.hpp:116", "%s", w)
		}
		fmt.Fprintf(stderr, "%s\n\nSee `%s --help` for a list of supported flags.\n\n", err, program)
		return true, 1
	}
	return false, 0
}
