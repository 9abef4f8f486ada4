//go:build acceptance

package suite

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/steps/lab"
)

// On runs a shell command on a host without clusterform.
func On(t *testing.T, s *lab.State, host, script string) string {
	t.Helper()
	out, err := harness.On(t.Context(), s, host, script)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// Until runs a command on a host until it succeeds.
func Until(t *testing.T, s *lab.State, host, script string) string {
	t.Helper()
	return On(t, s, host, "n=0; until out=$("+script+"); do n=$((n+1)); [ $n -lt 60 ] || exit 1; sleep 0.5; done; printf '%s\\n' \"$out\"")
}

// Send copies a file to a host without clusterform.
func Send(t *testing.T, s *lab.State, host, from, to string) {
	t.Helper()
	f, err := os.Open(from)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	argv, err := s.SSH("root@"+host, "cat >"+to)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	cmd.Stdin = f
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// InParallel calls do for each name at the same time, and waits for all calls.
func InParallel(names []string, do func(string)) {
	var all sync.WaitGroup
	for _, n := range names {
		all.Go(func() { do(n) })
	}
	all.Wait()
}

// WantNoSessions fails when a run left a process on a host or holds its lock.
func WantNoSessions(t *testing.T, s *lab.State) {
	t.Helper()
	for _, h := range s.Hosts {
		var left string
		for limit := time.Now().Add(20 * time.Second); ; time.Sleep(500 * time.Millisecond) {
			left = SessionsOn(t, s, h.Name)
			if left == "" || time.Now().After(limit) {
				break
			}
		}
		if left != "" {
			t.Errorf("something is left on %s:\n%s", h.Name, left)
		}
	}
}

// SessionsOn lists what a running session of clusterform has on a host: shells without a terminal
// that sshd or sudo started, their child processes, and held locks. The session that asks is
// not included.
func SessionsOn(t *testing.T, s *lab.State, host string) string {
	t.Helper()
	return On(t, s, host, `me=$$
for f in /proc/[0-9]*; do
  p=${f#/proc/}
  case $p in "$me"|"$PPID") continue ;; esac
  c=$(tr '\0' ' ' <$f/cmdline 2>/dev/null) || continue
  case $c in 'sh '*|'sh'|'/bin/sh '*|'sudo '*|'sleep '*|'sh -s'*) ;; *) continue ;; esac
  pp=$(awk '/^PPid:/{print $2}' $f/status 2>/dev/null)
  [ "$pp" != "$me" ] || continue
  grep -q '/system.slice/\(ssh\|cron\|app\)' $f/cgroup 2>/dev/null && ! grep -q 'ssh' $f/cgroup && continue
  echo "$p $c"
done
for l in /var/lib/clusterform/*/lock; do
  [ -e "$l" ] || continue
  flock -n "$l" true || echo "$l is held"
done`)
}

// DropConnections kills the processes that serve the connections of the user ops, but not sshd itself.
const DropConnections = `for f in /proc/[0-9]*; do
  c=$(tr '\0' ' ' <$f/cmdline 2>/dev/null) || continue
  case $c in 'sshd: ops'*) kill -9 ${f#/proc/} ;; esac
done`

// HideApt makes a Debian host look like one of the rpm family, with a package repository on its
// own disk.
const HideApt = `mkdir -p /srv/repo /etc/yum.repos.d /etc/rpm &&
echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros && rpm --initdb &&
mv /root/mesos.rpm /srv/repo/ && createrepo_c -q /srv/repo &&
for p in apt-get apt apt-cache dpkg dpkg-query; do mv /usr/bin/$p /usr/bin/$p.hidden; done`

// BootIDs returns the boot id of each host.
func BootIDs(t *testing.T, s *lab.State) map[string]string {
	out := map[string]string{}
	for _, h := range s.Hosts {
		out[h.Name] = On(t, s, h.Name, "cat /proc/sys/kernel/random/boot_id")
	}
	return out
}

// WantRebooted checks which hosts have another boot id than before, and returns the present ids.
func WantRebooted(t *testing.T, s *lab.State, before map[string]string, hosts string) map[string]string {
	t.Helper()
	now, changed := BootIDs(t, s), []string{}
	for _, h := range s.Hosts {
		if now[h.Name] != before[h.Name] {
			changed = append(changed, h.Name)
		}
	}
	if got := strings.Join(changed, " "); got != hosts {
		t.Fatalf("these hosts have rebooted: %q, want %q", got, hosts)
	}
	return now
}
