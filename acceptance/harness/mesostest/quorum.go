//go:build acceptance

package mesostest

import (
	"errors"
	"io"
	"net"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// TimedOut reports whether a request timed out. A busy daemon may not answer in time, whereas a
// daemon that is down refuses or closes the connection.
func TimedOut(err error) bool {
	var n net.Error
	return errors.As(err, &n) && n.Timeout()
}

// ZooKeeperMode asks a ZooKeeper server for its mode, which is "" while the server doesn't serve. up
// reports whether the server runs at all.
func ZooKeeperMode(address string) (up bool, mode string) {
	c, err := net.DialTimeout("tcp", address+":2181", time.Second)
	if err != nil {
		return TimedOut(err), ""
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(time.Second))
	io.WriteString(c, "srvr")
	b, err := io.ReadAll(c)
	if m := regexp.MustCompile(`Mode: (\w+)`).FindSubmatch(b); m != nil {
		mode = string(m[1])
	}
	return len(b) > 0 || TimedOut(err), mode
}

const (
	// SampleInterval is the time between samples. Limits count samples, not time: on a machine that is
	// too busy to sample this often, elections take longer, too.
	SampleInterval = 200 * time.Millisecond
	// ZooKeeperElection is longer than running ZooKeeper servers take to elect a leader, and
	// MasterElection is longer than the session of a dead master lasts.
	ZooKeeperElection = 8 * time.Second
	MasterElection    = 25 * time.Second
	// StartTogether is how long three servers may take to start at the same time on a busy machine.
	StartTogether = 20 * time.Second
)

// SampleQuorum counts the ZooKeeper servers that run and that serve, and the masters that run and that lead.
func SampleQuorum(addresses []string) (up, serving, masters, elected int) {
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, a := range addresses {
		all.Go(func() {
			runs, mode := ZooKeeperMode(a)
			mu.Lock()
			defer mu.Unlock()
			if runs {
				up++
			}
			if mode != "" {
				serving++
			}
		})
		all.Go(func() {
			m, err := Metrics(a)
			mu.Lock()
			defer mu.Unlock()
			if err == nil || TimedOut(err) {
				masters++
			}
			if m["master/elected"] == 1 {
				elected++
			}
		})
	}
	all.Wait()
	return
}

// QuietLogger discards the log of the ZooKeeper client.
type QuietLogger struct{}

func (QuietLogger) Printf(string, ...any) {}

// WantReadersLast fails unless masters and agents learn of new servers after all of these serve.
func WantReadersLast(t *testing.T, ls []suite.Event) {
	t.Helper()
	served, told := -1, -1
	for i, l := range ls {
		a := l.Hook.Resource.Addr
		switch {
		case l.Type == "apply_complete" && strings.HasPrefix(a, "zookeeper.") && strings.HasSuffix(a, ".gate"):
			served = i
		case l.Type == "apply_complete" && strings.HasPrefix(a, "mesos.") && told < 0:
			told = i
		}
	}
	if served < 0 || told < served {
		t.Errorf("the last server served at event %d, and the first reader was told at %d", served, told)
	}
}
