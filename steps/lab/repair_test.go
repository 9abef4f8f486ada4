package lab

import (
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/steps"
)

func one(kind string, index, peer int) linkEnd {
	e := linkEnd{Index: index, Peer: peer}
	e.Info.Kind = kind
	return e
}

func TestJoined(t *testing.T) {
	for name, c := range map[string]struct {
		outer, inner linkEnd
		want         way
	}{
		"both ends of one pair":      {one("veth", 40, 2), one("veth", 2, 40), byPair},
		"nothing at all":             {linkEnd{}, linkEnd{}, unconnected},
		"no eth0":                    {one("veth", 40, 2), linkEnd{}, unconnected},
		"no link":                    {linkEnd{}, one("veth", 2, 40), unconnected},
		"eth0 of another pair":       {one("veth", 40, 2), one("veth", 2, 41), unconnected},
		"link of another pair":       {one("veth", 40, 3), one("veth", 2, 40), unconnected},
		"a relay's devices":          {one("tun", 40, 0), one("tun", 41, 0), byRelay},
		"a relay's and half a pair":  {one("tun", 40, 0), one("veth", 2, 40), unconnected},
		"two devices of other kinds": {one("bridge", 40, 0), one("bridge", 2, 0), unconnected},
	} {
		if got := joined(c.outer, c.inner); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestIsOverlay(t *testing.T) {
	const ours = `61 23 0:50 / /l/hosts/m1/root rw,relatime shared:7 - overlay overlay rw,lowerdir=/c/base,upperdir=/l/hosts/m1/upper,workdir=/l/hosts/m1/work`
	for name, c := range map[string]struct {
		mounts string
		want   bool
	}{
		"ours":                  {ours, true},
		"nothing":               {"", false},
		"another host's":        {strings.ReplaceAll(ours, "m1", "m10"), false},
		"other files there":     {strings.Replace(ours, "m1/upper", "m2/upper", 1), false},
		"another base":          {strings.Replace(ours, "/c/base", "/c/base2", 1), false},
		"something over it":     {ours + "\n62 61 0:51 / /l/hosts/m1/root rw - tmpfs tmpfs rw", false},
		"ours over something":   {"62 61 0:51 / /l/hosts/m1/root rw - tmpfs tmpfs rw\n" + ours, true},
		"something else inside": {ours + "\n62 61 0:51 / /l/hosts/m1/root/srv rw - tmpfs tmpfs rw", true},
	} {
		if got := isOverlay(c.mounts, "/l/hosts/m1/root", "/c/base", "/l/hosts/m1/upper"); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestIsFirst(t *testing.T) {
	for status, want := range map[string]bool{
		"Name:\tsystemd\nNSpid:\t4711\t1\nUid:\t0":  true,
		"Name:\tsshd\nNSpid:\t4712\t12\nUid:\t0":    false,
		"Name:\tsystemd\nNSpid:\t4713\t90\t1\nUid:": false, // of a container inside
		"Name:\tsh\nNSpid:\t1\n":                    false, // the machine's own
		"":                                          false,
	} {
		if got := isFirst(status); got != want {
			t.Errorf("%q: got %v", status, got)
		}
	}
}

func TestHardwareAddress(t *testing.T) {
	seen := map[string]bool{}
	for _, lab := range []string{"one", "two"} {
		for _, index := range []int{-1, 0, 1, 255, 256} {
			a, err := net.ParseMAC(hardwareAddress(lab, index))
			if err != nil || len(a) != 6 || a[0]&1 != 0 || a[0]&2 == 0 {
				t.Errorf("%s %d: %s is not an address one may give: %v", lab, index, a, err)
			}
			seen[a.String()] = true
		}
	}
	if len(seen) != 10 {
		t.Errorf("not all differ: %v", seen)
	}
}

// A detached process holds its lock from before it exists until it ends. The lock keeps a
// second one from being started, even while the process can't be recognized by its arguments
// and groups yet.
func TestDetachedProcessHoldsItsLock(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("locks that a process hands on are Linux's")
	}
	dir := t.TempDir()
	lock, log, stop := filepath.Join(dir, "it.lock"), filepath.Join(dir, "log"), filepath.Join(dir, "stop")
	if held, err := lockHeld(lock); held || err != nil {
		t.Fatalf("before: %v, %v", held, err)
	}
	// Processes that the supervisor starts must not hold the lock.
	ended, err := startDetached(lock, log, "/bin/sh", "-c", "( exec 3>&-; : >"+steps.Quote(dir+"/let-go")+"; exec sleep 60 ) & echo $! >"+steps.Quote(dir+"/child")+
		"; until test -e "+steps.Quote(stop)+" && test -e "+steps.Quote(dir+"/let-go")+"; do sleep 0.02; done")
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // asking does not take it
		if held, err := lockHeld(lock); !held || err != nil {
			t.Errorf("while it runs: %v, %v", held, err)
		}
	}
	if _, busy, err := processes(nil, dir); !busy || err != nil {
		t.Errorf("the host counts as ended: %v, %v", busy, err)
	}
	if _, err := startDetached(lock, log, "/bin/true"); err == nil {
		t.Error("a second one was started")
	}
	if err := os.WriteFile(stop, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if held, err := lockHeld(lock); held || err != nil {
		t.Errorf("after: %v, %v", held, err)
	}
	data, err := os.ReadFile(filepath.Join(dir, "child"))
	if err != nil {
		t.Fatal(err)
	}
	child, err := strconv.Atoi(strings.TrimSpace(string(data)))
	if err != nil || kill(child) != nil {
		t.Errorf("ending the child: %v", err)
	}
}

// A base that somebody is building doesn't count as an unfinished build.
func TestUnfinishedBuilds(t *testing.T) {
	cache, bases := cacheWith(t, "bookworm-aa-100", ".build-1")
	show := func() string {
		t.Helper()
		left, err := unfinishedBuilds(cache)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Join(left, " ")
	}
	builder, err := acquire(t.Context(), filepath.Join(cache, "lock"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := show(); got != "" {
		t.Errorf("while it is built: %s", got)
	}
	builder.release() // killed, say
	if got := show(); got != filepath.Join(bases, ".build-1") {
		t.Errorf("after the builder's end: %q", got)
	}
	if err := sweepBuilds(cache); err != nil {
		t.Fatal(err)
	}
	if got := show(); got != "" {
		t.Errorf("after the sweep: %s", got)
	}
}

// Leftovers, which looks for builds, makes neither cache nor lock.
func TestUnfinishedBuildsOfNothing(t *testing.T) {
	cache := filepath.Join(t.TempDir(), "cache")
	if left, err := unfinishedBuilds(cache); err != nil || left != nil {
		t.Errorf("got %q, %v", left, err)
	}
	if _, err := os.Stat(cache); !os.IsNotExist(err) {
		t.Errorf("the cache was made: %v", err)
	}
}

// end continues while there is a process that it can't identify yet.
func TestEndWaitsForWhatIsStarting(t *testing.T) {
	calls := 0
	err := end(t.Context(), "it", func() ([]int, bool, error) {
		calls++
		return nil, calls < 3, nil
	})
	if err != nil || calls != 3 {
		t.Errorf("got %v after %d looks", err, calls)
	}
}
