//go:build acceptance

package lab_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/steps/lab"
)

// breakage is a state that a killed run, a restart of the machine or a careless user may leave.
// The script has LINK, BRIDGE, DIR (of the host), ADDRESS and NS (a command that enters the
// host's network).
type breakage struct {
	cut    bool // the host is off: the run was killed before it booted
	booted bool // repairing it needs a boot
	script string
}

var breakages = map[string]breakage{
	"link not in the bridge":                {script: `ip link set $LINK nomaster`},
	"link made and nothing more":            {cut: true, booted: true, script: `ip link set $LINK nomaster down alias ''; $NS ip address flush dev eth0; $NS ip link set eth0 down; $NS ip link set lo down`},
	"link down":                             {script: `ip link set $LINK down`},
	"link gone":                             {script: `ip link delete $LINK`},
	"link gone, host off":                   {cut: true, booted: true, script: `ip link delete $LINK`},
	"other end never moved":                 {cut: true, booted: true, script: `ip link delete $LINK; ip link add $LINK type veth peer name ${LINK}p`},
	"other end elsewhere, some eth0 inside": {cut: true, booted: true, script: `ip link delete $LINK; ip link add $LINK type veth peer name ${LINK}p; $NS ip link add eth0 type bridge`},
	"link of another kind":                  {script: `ip link delete $LINK; ip link add $LINK type bridge`},
	"some eth0 inside, no link":             {script: `ip link delete $LINK; $NS ip link add eth0 type bridge`},
	"packets too large":                     {script: `ip link set $LINK mtu 9000; $NS ip link set eth0 mtu 9000`},
	"no address":                            {script: `$NS ip address flush dev eth0`},
	"no route":                              {script: `$NS ip route delete default`},
	"no route to the neighbours":            {script: `$NS ip route flush table main`},
	"eth0 down":                             {script: `$NS ip link set eth0 down`},
	"bridge gone":                           {script: `ip link delete $BRIDGE`},
	"bridge down, without address":          {script: `ip link set $BRIDGE down; ip address flush dev $BRIDGE`},
	"machine's route gone":                  {script: `ip route flush dev $BRIDGE`},
	"namespace file without a namespace":    {cut: true, booted: true, script: `umount $DIR/net`},
	"host runs, its namespace is not kept":  {booted: true, script: `umount -l $DIR/net`},
	"host runs in an older namespace":       {booted: true, script: `umount -l $DIR/net; unshare --net=$DIR/net true`},
	"container outlives its supervisor":     {booted: true, script: `kill -9 $(cat $DIR/supervisor.pid)`},
	"supervisor without its container":      {booted: true, script: `supervisor=$(cat $DIR/supervisor.pid); kill -STOP $supervisor; kill -KILL $(ps -o pid= --ppid $supervisor); sleep 0.3; kill -CONT $supervisor; sleep 0.3`},
	"files not mounted":                     {cut: true, booted: true, script: `umount $DIR/root`},
	"something else mounted":                {cut: true, booted: true, script: `umount $DIR/root; mount -t tmpfs tmpfs $DIR/root`},
	"host runs, its files are not mounted":  {booted: true, script: `umount -l $DIR/root`},
	"furnishing interrupted":                {cut: true, booted: true, script: `rm $DIR/furnished; : >$DIR/root/etc/shadow; rm $DIR/root/etc/ssh/ssh_host_*`},
	"furnishing interrupted, mount gone":    {cut: true, booted: true, script: `rm $DIR/furnished; umount $DIR/root; rm -r $DIR/work; : >$DIR/upper/etc/shadow`},
	"removal interrupted":                   {cut: true, booted: true, script: `rm $DIR/../../state.json; umount $DIR/root $DIR/net; rm -r $DIR/upper`},
	"removal interrupted, host runs":        {booted: true, script: `rm $DIR/../../state.json; ip link delete $LINK`},
	"directory of the host gone":            {cut: true, booted: true, script: `umount $DIR/root $DIR/net; rm -r $DIR`},
}

// Up repairs every half-made state: afterwards there is one container, it uses the network and
// the files that the machine sees, and nothing is missing.
func TestUpRepairs(t *testing.T) {
	sp := spec("cf-test-repair", "r1", "r2")
	sp.BootTimeout = 15 * time.Second
	s := up(t, sp)
	for what, b := range breakages {
		t.Run(what, func(t *testing.T) {
			before := must(t, s, "r1", bootID)
			breakHost(t, s, "r1", b)
			again, err := lab.Up(t.Context(), sp, nil)
			if err != nil {
				t.Error(err)
				lab.Down(t.Context(), sp.Name, lab.DownOptions{}, nil) // for the cases that follow
				if s, err = lab.Up(t.Context(), sp, nil); err != nil {
					t.Error(err)
				}
				return
			}
			s = again
			wholeHosts(t, s)
			if after := must(t, s, "r1", bootID); (after != before) != b.booted {
				t.Errorf("booted again: %v, want %v", after != before, b.booted)
			}
		})
	}
}

// TestUpRepairsDelayedHosts does the same for hosts whose packets the kernel or a relay delays.
func TestUpRepairsDelayedHosts(t *testing.T) {
	sp := spec("cf-test-late", "l1", "l2")
	sp.Delay, sp.BootTimeout = 40*time.Millisecond, 15*time.Second
	s := up(t, sp)
	for what, b := range map[string]breakage{
		"link not in the bridge": {script: `ip link set $LINK nomaster down`},
		"link gone":              {script: `ip link delete $LINK`},
		"eth0 not named so yet":  {cut: true, booted: true, script: `$NS ip link set eth0 down || true; $NS ip link set eth0 name early0 || true`},
		"eth0 of a running host": {script: `$NS ip link set eth0 down; $NS ip link set eth0 name early0`},
		// This ends the relay, or removes the qdisc if the kernel delays the packets itself.
		"relay gone": {script: `pids=$(ps -eo pid=,args= | awk -v f="$DIR/relay.json" '$NF == f { print $1 }'); if test -n "$pids"; then kill -9 $pids; else tc qdisc delete dev $LINK root; fi`},
		"relay stopped before its devices were moved": {cut: true, booted: true, script: `ip link delete $LINK || true; rm -f $DIR/relay.json`},
	} {
		t.Run(what, func(t *testing.T) {
			before := must(t, s, "l1", bootID)
			breakHost(t, s, "l1", b)
			if _, err := lab.Up(t.Context(), sp, nil); err != nil {
				t.Fatal(err)
			}
			wholeHosts(t, s)
			started := time.Now()
			if after := must(t, s, "l1", bootID); (after != before) != b.booted {
				t.Errorf("booted again: %v, want %v", after != before, b.booted)
			}
			if took := time.Since(started); took < 240*time.Millisecond {
				t.Errorf("a command took %s although a round trip takes 80ms", took)
			}
		})
	}
}

const bootID = "cat /proc/sys/kernel/random/boot_id"

func breakHost(t *testing.T, s *lab.State, host string, b breakage) {
	t.Helper()
	if b.cut {
		if err := lab.Cut(t.Context(), s, host); err != nil {
			t.Fatal(err)
		}
	}
	h, _ := s.Host(host)
	dir := filepath.Join(s.Dir, "hosts", host)
	cmd := exec.Command("sh", "-euxc", b.script)
	cmd.Env = append(os.Environ(), "LINK="+lab.LinkName(s, host), "BRIDGE="+s.Bridge, "DIR="+dir, "ADDRESS="+h.Address.String(), "NS=nsenter --net="+dir+"/net")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("breaking the host: %v\n%s", err, out)
	}
}

// wholeHosts checks every host of a lab from the inside, and that it runs once.
func wholeHosts(t *testing.T, s *lab.State) {
	t.Helper()
	processes, err := exec.Command("ps", "-eo", "args").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range s.Hosts {
		root := filepath.Join(s.Dir, "hosts", h.Name, "root")
		if n := strings.Count(string(processes), "--directory="+root+" "); n != 1 {
			t.Errorf("%d containers run host %s", n, h.Name)
		}
		if _, err := os.Stat(filepath.Join(root, "etc/ssh/ssh_host_ed25519_key")); err != nil {
			t.Errorf("the machine does not see the files of %s: %v", h.Name, err)
		}
		mark := fmt.Sprint(time.Now().UnixNano())
		got := must(t, s, h.Name, "echo "+mark+" >/root/mark; hostname; ip -o -4 address show dev eth0 | wc -l; cat /sys/class/net/eth0/mtu; ip route show default | tr -d '\\n'")
		want := fmt.Sprintf("%s\n1\n%d\ndefault via %s dev eth0", h.Name, s.MTU, s.Gateway)
		if got != want {
			t.Errorf("%s says\n%s\nwant\n%s", h.Name, got, want)
		}
		if data, err := os.ReadFile(filepath.Join(root, "root/mark")); err != nil || strings.TrimSpace(string(data)) != mark {
			t.Errorf("%s writes to other files than the machine sees: %q, %v", h.Name, data, err)
		}
	}
	// Hosts see each other, through the machine's bridge.
	for _, h := range s.Hosts[1:] {
		must(t, s, h.Name, "bash -c 'read -r line </dev/tcp/"+s.Hosts[0].Address.String()+"/22'")
	}
}
