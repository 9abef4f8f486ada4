// Package backup copies and restores the data that daemons describe with a daemon.Store. A copy is
// a few operations on one member. A restore edits what a configuration asks for, so that an
// ordinary plan stops the daemons, replaces their data and starts them together.
//
// It must not import the provider of any particular daemon. Start reading at Of, then restore.go. installed.go
// says what a restore leaves alone, workloads.go and volumes.go what it costs, and recovery.go when it is over.
package backup

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

// Member is a store on one host.
type Member struct {
	*daemon.Store
	Host string
	// Archive is the file on the host that Pack writes.
	Archive steps.File
	// Replica is set in the result of Sources.
	daemon.Replica
}

// Members are all members of one store.
type Members []Member

// Of returns the stores of a configuration, by name.
func Of(d *plan.Desired) map[string]Members {
	out := map[string]Members{}
	for _, r := range d.Resources {
		if s, ok := r.Spec.(daemon.Service); ok && s.Store != nil {
			archive := steps.File{Path: own(d.Name, "copy-"+s.Name+".tar.gz"), Digest: true}
			out[s.Store.Name] = append(out[s.Store.Name], Member{Store: s.Store, Host: r.Lane, Archive: archive})
		}
	}
	return out
}

// own is the path of a file in clusterform's directory on a host, which only root can read.
func own(configuration, name string) string {
	return path.Join(steps.PathsFor(configuration, "").Dir, name)
}

func (ms Members) Hosts() (hosts []string) {
	for _, m := range ms {
		hosts = append(hosts, m.Host)
	}
	return hosts
}

// Sources returns the members that can be copied, the best first, with the directories that their servers use. facts
// are those of the hosts that were read.
func (ms Members) Sources(facts map[string]plan.Facts) (sources Members, err error) {
	var reasons strings.Builder
	var last uint64
	for _, m := range ms {
		m.Replica = daemon.Replica{Why: "the host can't be read"}
		if f, read := facts[m.Host]; read {
			m.Replica = m.Read(f)
		}
		fmt.Fprintf(&reasons, "\n    %s: %s", m.Host, m.Why)
		if m.Rank > 0 {
			m.Store = within(m.Store, m.InUse, m.AtStart)
			last = max(last, m.Last)
			sources = append(sources, m)
		}
	}
	if len(sources) == 0 {
		return nil, fmt.Errorf("no member of %s is known to have all data:%s", ms[0].Name, &reasons)
	}
	for i := range sources {
		sources[i].Last = last // a member that lags must not pass
	}
	slices.SortStableFunc(sources, func(a, b Member) int { return b.Rank - a.Rank })
	return sources, nil
}

// within returns a store with the first directories that are known, or else the declared ones.
func within(s *daemon.Store, candidates ...map[string]string) *daemon.Store {
	found := *s
	for _, dirs := range slices.Backward(candidates) {
		if dirs != nil {
			found.Dirs = dirs
		}
	}
	return &found
}

// appended copies a file that a daemon appends to. Daemons fill their logs with zeros in advance, so
// cp can read zeros at one place, and newer data behind them. A second reading differs at the first
// such place. The copy is cut there, and is then the file as it was at one moment.
const appended = `appended() {
  cp "$1" "$2/"
  set -- "$1" "$2/${1##*/}"
  at=$(cmp -l "$1" "$2" 2>/dev/null | { read -r first _ || :; echo "$first"; })
  [ -z "$at" ] || dd if=/dev/null of="$2" bs=1 seek="$((at - 1))" 2>/dev/null
}
`

// pack runs $script until it succeeds: the daemon may remove or replace files at any time.
const pack = `umask 077
for tool in cmp tar gzip; do command -v $tool >/dev/null || { echo "$tool isn't installed" >&2; exit 1; }; done
trap 'cd /; rm -rf "$archive.d" "$archive.new"' EXIT
tries=0
while :; do
  cd /; rm -rf "$archive" "$archive.d"; mkdir -p "$archive.d"; cd "$archive.d"; mkdir $keys
  if sh -ec "$script"; then break; fi
  [ "$((tries += 1))" -lt 10 ] || exit 1
  sleep 1
done
tar -czf "$archive.new" $keys
mv "$archive.new" "$archive"
`

// Pack copies the data of a running member into its Archive.
func (m Member) Pack() plan.Operation {
	return command("copy the data", pack, m.Store,
		map[string]string{"archive": m.Archive.Path, "script": appended + m.Copy})
}

// command runs a script with variables: these, the directories of a store, and their names in $keys.
func command(label, script string, s *daemon.Store, variables map[string]string) steps.Command {
	env := map[string]string{"keys": strings.Join(slices.Sorted(maps.Keys(s.Dirs)), " "), "LC_ALL": "C"}
	maps.Copy(env, s.Dirs)
	maps.Copy(env, variables)
	return steps.Command{Label: label, Script: "sh -ec " + steps.Quote(script), Env: env, Long: true}
}
