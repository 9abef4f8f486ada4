//go:build acceptance

package suite

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/steps/lab"
)

// Snapshot lists every path of a host with type, mode, owner, size, mtime and
// link target: what a plan must not change, and what destroy must restore.
// Places that a running system writes to by itself are left out.
func Snapshot(t *testing.T, s *lab.State, host string, times bool) string {
	t.Helper()
	format := "%p %y %m %u %g %l"
	if times {
		format += " %s %T@"
	}
	return On(t, s, host, `find / -xdev \( -path /proc -o -path /sys -o -path /run -o -path /dev -o -path /tmp -o -path /var/tmp -o -path /var/log -o -path /var/cache -o -path /var/lib/systemd -o -path /var/lib/apt -o -path /root/.ssh \) -prune -o -printf '`+format+`\n' | sort`)
}

// Difference lists the lines that only one of two snapshots has.
func Difference(before, after string) string {
	count := map[string]int{}
	for l := range strings.SplitSeq(before, "\n") {
		count[l]--
	}
	for l := range strings.SplitSeq(after, "\n") {
		count[l]++
	}
	var out []string
	for l, n := range count {
		if n < 0 {
			out = append(out, "- "+l)
		} else if n > 0 {
			out = append(out, "+ "+l)
		}
	}
	slices.Sort(out)
	return strings.Join(out, "\n")
}

// WithoutDaemonData removes from a snapshot what ZooKeeper, masters and agents write themselves.
func WithoutDaemonData(snapshot string) string {
	var out []string
	for l := range strings.Lines(snapshot) {
		if !strings.HasPrefix(l, "/var/lib/zookeeper/") && !strings.HasPrefix(l, "/var/lib/mesos/") {
			out = append(out, strings.TrimSuffix(l, "\n"))
		}
	}
	return strings.Join(out, "\n")
}

// withoutJavaCertificates removes Java's certificates from a snapshot: its package writes them late, when the
// next package is installed.
func withoutJavaCertificates(snapshot string) string {
	var out []string
	for l := range strings.Lines(snapshot) {
		if !strings.HasPrefix(l, "/var/lib/ca-certificates-java/") && !strings.HasPrefix(l, "/etc/ssl/certs/") {
			out = append(out, strings.TrimSuffix(l, "\n"))
		}
	}
	return strings.Join(out, "\n")
}

// WantGone fails when a host does not look as it did before clusterform came.
func WantGone(t *testing.T, before, after, host string) {
	t.Helper()
	if diff := Difference(withoutJavaCertificates(before), withoutJavaCertificates(after)); diff != "" {
		t.Errorf("traces are left on %s:\n%s", host, diff[:min(len(diff), 4000)])
	}
}

// EndState is a snapshot with the contents of configured files, the services and the accounts.
// It leaves out what daemons write themselves and what differs between ledgers.
func EndState(t *testing.T, s *lab.State, host string) string {
	t.Helper()
	more := On(t, s, host, `find /etc/mesos* /etc/zookeeper /etc/default /etc/motd /etc/systemd /srv -type f -exec sha256sum {} + 2>/dev/null
for u in zookeeper mesos-master mesos-slave many; do
  systemctl show -p ActiveState,SubState,UnitFileState $u 2>/dev/null | sed "s/^/$u /"
done
dpkg-query -W -f '${Package} ${db:Status-Abbrev} ${Version}\n' | grep -v '^ca-certificates-java '
cut -d: -f1,6,7 /etc/passwd; cut -d: -f1 /etc/group
for f in /var/lib/clusterform/*/ledger.json; do [ -e $f ] && sed '/^"last": {/,$d; /^"history": \[/,$d; /"run":/d; /"path": "[0-9a-f]\{16\}"/d; /"at":/d; /"id": "[0-9a-f]\{16\}"/d; /"digest":/d; /"existed":/d; /"found": \[/,/\]/d; /"adopted":/d; /"order":/d; s/,$//' $f; done; :`)
	// The backups for a rollback and the cache of digests depend on where the run was killed.
	state := slices.DeleteFunc(strings.Split(withoutJavaCertificates(WithoutDaemonData(Snapshot(t, s, host, false))), "\n"), func(l string) bool {
		return strings.Contains(l, "/var/lib/clusterform/") &&
			(strings.Contains(l, "/backup") || strings.Contains(l, "/digests "))
	})
	return strings.Join(state, "\n") + "\n" + more
}

// EngineTraces matches what the engine changes in the directory that the lab mounts for it, and
// what Debian's containerd leaves behind.
var EngineTraces = regexp.MustCompile(`(?m)^. /(var/lib/docker|etc/cni|etc/cni/net\.d) d .*$`)
