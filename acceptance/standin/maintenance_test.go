package standin_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// one is a master without ZooKeeper and an agent.
type one struct {
	t           *testing.T
	base, agent string
	at          int // port of the master
	work        string
	id          string // of the agent
	m, a        *process
	args        []string // of the agent
}

func newOne(t *testing.T, args ...string) *one {
	t.Helper()
	return newOneOf(t, nil, args...)
}

// newOneOf is newOne with flags for the master.
func newOneOf(t *testing.T, master []string, args ...string) *one {
	t.Helper()
	o := &one{t: t, work: filepath.Join(t.TempDir(), "a")}
	o.base, o.at, o.m = standalone(t, master...)
	port := freePort(t)
	o.agent = "http://127.0.0.1:" + strconv.Itoa(port)
	o.args = dedupe(append(agentArgs(o.work, port, o.at), args...))
	o.startAgent()
	o.id = latest(t, o.work)
	return o
}

func (o *one) startAgent() {
	o.t.Helper()
	o.a = start(o.t, "mesos-agent", nil, o.args...)
	registered(o.t, o.agent)
}

func (o *one) replay(file, from, to string) {
	o.t.Helper()
	on := false
	for _, c := range of(captures(o.t, file), "", o.id) {
		if on = on || c.name == from || from == ""; on {
			o.t.Run(c.name, func(t *testing.T) { c.replay(t, o.base) })
		}
		if c.name == to {
			return
		}
	}
	if to != "" || !on {
		o.t.Fatalf("%s has no %s to %s", file, from, to)
	}
}

func (o *one) v1(kind, member string) answer {
	o.t.Helper()
	body := fmt.Sprintf(`{"type":%q}`, kind)
	if member != "" {
		body = fmt.Sprintf(`{"type":%q,%q:%s}`, kind, strings.ToLower(kind), strings.ReplaceAll(member, "$AGENT", o.id))
	}
	return request(o.t, http.MethodPost, o.base+"/api/v1", http.Header{"Content-Type": {"application/json"}}, body)
}

// ok expects 200.
func (o *one) ok(kind, member string) string {
	o.t.Helper()
	a := o.v1(kind, member)
	if a.status != http.StatusOK {
		o.t.Errorf("%s %s: %d %s", kind, member, a.status, a.body)
	}
	return a.body
}

// ends waits until the agent ends because the master told it to, for this reason.
func (o *one) ends(because string) {
	o.t.Helper()
	if s := o.a.status(10 * time.Second); s != 0 {
		o.t.Errorf("the agent ended with %d, want 0", s)
	}
	if want := "because '" + because + "'"; !strings.Contains(o.a.out.String(), want) {
		o.t.Errorf("the agent did not say %s", want)
	}
}

func TestMaintenance(t *testing.T) {
	t.Parallel()
	newOne(t).replay("maintenance.txtar", "", "")
}

// agents is the answer of the master to /slaves.
func (o *one) agents() string { return request(o.t, http.MethodGet, o.base+"/slaves", nil, "").body }

func (o *one) restartMaster() {
	o.t.Helper()
	o.m.signal(syscall.SIGTERM)
	if s := o.m.status(5 * time.Second); s != 143 {
		o.t.Errorf("the master ended with %d", s)
	}
	o.m = start(o.t, "mesos-master", nil, o.m.cmd.Args[1:]...)
	waitFor(o.t, "the master to lead", func() bool { return ready(o.base) })
}
