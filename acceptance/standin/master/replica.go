package master

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
	"github.com/clusterform/clusterform/acceptance/standin/zkgroup"
)

// registrar keeps the registry: in memory, in a file of its own, or on a quorum
// of the masters' replicas. The statuses and the steps from EMPTY over STARTING
// to VOTING are those of the replicated log of Mesos (docs/replicated-log-
// internals.md): a first start needs all 2*quorum-1 replicas, later ones a quorum.
type registrar struct {
	m      *Master
	quorum int
	file   string // empty: in memory
	scheme string
	http   *http.Client

	mu      sync.Mutex
	state   wire.State    // of this master's replica
	peers   []string      // base URLs of all replicas of the group, this one included
	term    int64         // of this leader
	last    int64         // position of this leader's last write, which its own replica may lack
	current Registry      // of the leader
	changes sync.Mutex    // one change after the other
	ready   chan struct{} // closed when the registry was read
}

func newRegistrar(m *Master, group bool, tls *daemon.TLS) *registrar {
	r := &registrar{m: m, quorum: 1, state: wire.State{Status: wire.Empty}, current: Registry{}.clone(), ready: make(chan struct{})}
	r.scheme, r.http = tls.Client()
	if m.flags.String("registry") == "in_memory" {
		r.state.Status = wire.Voting
		return r
	}
	if group && m.flags.Has("quorum") {
		r.quorum = m.flags.Int("quorum")
	}
	r.file = filepath.Join(m.flags.String("work_dir"), "replicated_log", "stand-in.json")
	if err := os.MkdirAll(filepath.Dir(r.file), 0o755); err != nil {
		m.log.Abort("replica.cpp:795", "Failed to recover the log: %s", err)
	}
	if data, err := os.ReadFile(r.file); err == nil {
		if err := json.Unmarshal(data, &r.state); err != nil {
			m.log.Abort("replica.cpp:795", "Failed to recover the log: %s", err)
		}
	}
	m.log.Infof("recover.cpp:437", "Starting replica recovery")
	m.log.Infof("recover.cpp:468", "Replica is in %s status", r.state.Status)
	return r
}

func (r *registrar) recoverAlone() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.state.Status = wire.Voting
	r.save()
}

// save writes the replica's state; the caller holds mu.
func (r *registrar) save() {
	if r.file == "" {
		return
	}
	data, _ := json.Marshal(r.state) // plain data
	tmp := r.file + ".tmp"
	err := os.WriteFile(tmp, data, 0o600)
	if err == nil {
		err = os.Rename(tmp, r.file)
	}
	if err != nil {
		r.m.log.Abort("leveldb.cpp:200", "Failed to write the log: %s", err)
	}
}

// members sets the replicas of the group. A restarted replica counts once, even while the node
// of its former session still exists.
func (r *registrar) members(ms []zkgroup.Member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.peers = nil
	for _, m := range ms {
		if _, at, ok := strings.Cut(string(m.Data), "@"); ok {
			if "master@"+at == r.m.info.PID {
				at = r.m.bound // libprocess needs no network to reach itself
			}
			r.peers = append(r.peers, r.scheme+"://"+at+"/"+wire.Replica)
		}
	}
	slices.Sort(r.peers)
	r.peers = slices.Compact(r.peers)
}

// ask gets the state of every replica of the group; a positive term makes each
// promise to take no writes of earlier terms.
func (r *registrar) ask(term int64) []wire.State {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	answers, n := r.all(ctx, http.MethodGet, fmt.Sprintf("?term=%d", term), nil)
	if n == 0 && r.quorum == 1 {
		return []wire.State{r.own(term)}
	}
	var out []wire.State
	for range n {
		if s := <-answers; s != nil {
			out = append(out, *s)
		}
	}
	return out
}

// all sends a request to the n replicas of the group at once. The answer of one that fails is nil.
func (r *registrar) all(ctx context.Context, method, query string, in any) (answers chan *wire.State, n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	answers = make(chan *wire.State, len(r.peers))
	for _, p := range r.peers {
		go func() {
			s := new(wire.State)
			if endpoint.Ask(ctx, r.http, method, p+query, in, s) != nil {
				s = nil
			}
			answers <- s
		}()
	}
	return answers, len(r.peers)
}

func (r *registrar) own(term int64) wire.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	if term > r.state.Promised {
		r.state.Promised = term
		r.save()
	}
	return r.state
}

// poll counts the replicas in each status, and returns the voting one that is furthest.
func (r *registrar) poll(term int64) (n map[wire.Status]int, best wire.State) {
	n, best = map[wire.Status]int{}, wire.State{Position: -1}
	for _, s := range r.ask(term) {
		n[s.Status]++
		if s.Status == wire.Voting && s.Position > best.Position {
			best = s
		}
	}
	return n, best
}

// recover brings this replica to VOTING and then ends.
func (r *registrar) recover() {
	for {
		status := r.own(0).Status
		if status == wire.Voting {
			return
		}
		n, best := r.poll(0)
		size := 2*r.quorum - 1
		next := status
		r.mu.Lock()
		switch {
		case n[wire.Voting] >= r.quorum:
			next = wire.Voting
			r.state.Position, r.state.Data = best.Position, best.Data
		case !r.m.flags.Bool("log_auto_initialize"):
		case status == wire.Empty && n[wire.Empty]+n[wire.Starting] >= size:
			next = wire.Starting
		case status == wire.Starting && n[wire.Starting]+n[wire.Voting] >= size:
			next = wire.Voting
		}
		if next != status {
			r.state.Status = next
			r.save()
			r.m.log.Infof("replica.cpp:321", "Persisted replica status to %s", next)
		}
		r.mu.Unlock()
		if next == status {
			time.Sleep(500 * time.Millisecond)
		}
	}
}

// fetch reads the registry from a quorum and claims it for this leader's term.
// The error is the daemon's own text.
func (r *registrar) fetch(term int64) (Registry, error) {
	start := time.Now()
	limit := r.m.flags.Duration("registry_fetch_timeout")
	for time.Since(start) < limit {
		n, best := r.poll(term)
		if n[wire.Voting] < r.quorum {
			time.Sleep(min(500*time.Millisecond, limit))
			continue
		}
		reg := Registry{}
		if len(best.Data) > 0 {
			if err := json.Unmarshal(best.Data, &reg); err != nil {
				return Registry{}, err
			}
		}
		reg.settle()
		r.mu.Lock()
		r.term, r.current = term, reg.clone()
		r.last = max(r.state.Position, best.Position)
		r.mu.Unlock()
		if err := r.store(reg); err != nil {
			return Registry{}, err
		}
		close(r.ready)
		return reg.clone(), nil
	}
	return Registry{}, info.Says("Failed to perform fetch within %s", r.m.flags.String("registry_fetch_timeout"))
}

// attempt applies f to a copy of the registry and stores the result on a quorum. If f returns
// an error, attempt returns it, and nothing changes. Changes are made one after the other.
// Until the registry has been read, they wait, except those that f rejects anyway. A leader
// that can't store ends, as the real one does. f may run twice and may take the master's mu;
// the caller must not hold it.
func (r *registrar) attempt(f func(*Registry) error) error {
	select {
	case <-r.ready:
	default:
		probe := r.read()
		if err := f(&probe); err != nil {
			return err
		}
		<-r.ready
	}
	r.changes.Lock()
	defer r.changes.Unlock()
	next := r.read()
	if err := f(&next); err != nil {
		return err
	}
	if err := r.store(next); err != nil {
		r.m.log.Abort("registrar.cpp:500", "Failed to update the registry: %s", err)
	}
	return nil
}

// mustChange is attempt for changes that can't be rejected.
func (r *registrar) mustChange(f func(*Registry)) {
	_ = r.attempt(func(reg *Registry) error { f(reg); return nil }) // f gives no error
}

func (r *registrar) store(next Registry) error {
	r.mu.Lock()
	data, _ := json.Marshal(next) // plain data
	w := wire.Write{Term: r.term, Position: r.last + 1, Data: data}
	r.mu.Unlock()
	acks := 0
	limit := r.m.flags.Duration("registry_store_timeout")
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	answers, n := r.all(ctx, http.MethodPut, "", w)
	if n == 0 && r.accept(w) {
		acks++
	}
	for ; n > 0 && acks < r.quorum; n-- {
		if <-answers != nil {
			acks++
		}
	}
	if acks < r.quorum {
		return fmt.Errorf("failed to update registry: %d of %d replicas stored it", acks, r.quorum)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.current, r.last = next, w.Position
	return nil
}

func (r *registrar) accept(w wire.Write) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.state.Status != wire.Voting || w.Term < r.state.Promised || w.Position < r.state.Position {
		return false
	}
	r.state.Promised, r.state.Position, r.state.Data = w.Term, w.Position, w.Data
	r.save()
	return true
}

func (r *registrar) read() Registry {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current.clone()
}

// serve answers other masters.
func (r *registrar) serve(w http.ResponseWriter, req *http.Request) {
	if req.Method == http.MethodPut {
		var in wire.Write
		if json.NewDecoder(req.Body).Decode(&in) != nil || !r.accept(in) {
			endpoint.Text(w, http.StatusConflict, "refused")
		} else {
			endpoint.JSON(w, wire.State{}) // only that it came counts
		}
		return
	}
	var term int64
	_, _ = fmt.Sscan(req.URL.Query().Get("term"), &term) // absent is 0
	endpoint.JSON(w, r.own(term))
}
