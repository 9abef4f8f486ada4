package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/clusterform/clusterform/cmd/internal/configtest"
	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// localWorld stands for the hosts of a configuration: every message that would
// go to a host over SSH is given to a sh on this machine, with the state of each
// host in a directory of its own under $STATE. What the scripts manage lies below
// their working directory. $DOWN and $LOCKED name hosts that do not answer, and
// hosts whose lock somebody else holds; $ONLOCK is run by sh whenever a lock is
// taken; $SLOW makes every batch take that many seconds. $NOSHELL names hosts that accept
// a login, but answer no query. $EMPTY names hosts without the files and processes of this machine.
type localWorld struct{ state string }

func localHosts(*eval.Result, run.HostOptions) (run.Hosts, diag.List) {
	return localWorld{os.Getenv("STATE")}, nil
}

func (w localWorld) Open(_ context.Context, name string) (plan.Lane, error) {
	if named("DOWN", name) {
		return nil, &plan.UnreachableError{Lane: name, Reason: "Nobody answers at its address.", Err: errors.New("down")}
	}
	dir := filepath.Join(w.state, name)
	return &localLane{name: name, paths: steps.Paths{Dir: dir, Ledger: filepath.Join(dir, "ledger.json"),
		Backup: filepath.Join(dir, "backup"), Stage: filepath.Join(dir, "stage")}}, nil
}

func (w localWorld) Join(string, plan.MemberRef) {}
func (w localWorld) Close()                      {}

func (w localWorld) LockStatus(ctx context.Context, name string) (plan.LockState, error) {
	if _, err := w.Open(ctx, name); err != nil {
		return plan.LockState{}, err
	}
	if !named("LOCKED", name) {
		return plan.LockState{}, nil
	}
	return plan.LockState{Held: true, Holder: somebody, Beat: 3 * time.Second}, nil
}

func (w localWorld) BreakLock(ctx context.Context, name string) (plan.LockState, error) {
	return w.LockStatus(ctx, name)
}

var somebody = plan.Holder{Who: "ann", Host: "desk", PID: 42, Run: "0a1b2c", Since: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}

func named(variable, name string) bool {
	return slices.Contains(strings.Split(os.Getenv(variable), ","), name)
}

// localMachines stands in for the hosts of tests, and logs in $STATE/machines which ones were made
// and removed.
func localMachines(_ context.Context, hosts []configtest.Machine, _ string) (*configtest.Machines, error) {
	log := filepath.Join(os.Getenv("STATE"), "machines")
	m := &configtest.Machines{Kept: "kept", Remove: func(context.Context) error {
		text, err := os.ReadFile(log)
		if err != nil {
			return err
		}
		return os.WriteFile(log, append(text, "removed\n"...), 0o600)
	}}
	m.Dir, m.Address = filepath.Dir(log), func(host string) string { return host + ".test" }
	m.Plug = func(_ context.Context, host string, in bool) error {
		return os.WriteFile(filepath.Join(m.Dir, "plugged-"+host), fmt.Appendln(nil, in), 0o600)
	}
	if err := os.MkdirAll(filepath.Dir(log), 0o700); err != nil {
		return nil, err
	}
	return m, os.WriteFile(log, fmt.Appendf(nil, "%v\n", hosts), 0o600)
}

type localLane struct {
	name  string
	paths steps.Paths
}

var _ plan.Lane = (*localLane)(nil)

func (l *localLane) Lock(context.Context, plan.Holder, []plan.Query) error {
	if named("LOCKED", l.name) {
		return &plan.LockedError{Lane: l.name, Holder: somebody, Beat: 3 * time.Second}
	}
	// $BUSY is a file with one line for each attempt to lock. At a line "held", another run has
	// the lock.
	if busy := os.Getenv("BUSY"); busy != "" {
		if lines, _ := os.ReadFile(busy); len(lines) > 0 {
			first, rest, _ := strings.Cut(string(lines), "\n")
			if err := os.WriteFile(busy, []byte(rest), 0o600); err != nil {
				return err
			}
			if first == "held" {
				return &plan.LockedError{Lane: l.name, Holder: somebody, Beat: 3 * time.Second}
			}
		}
	}
	if script := os.Getenv("ONLOCK"); script != "" {
		return exec.Command("sh", "-c", script).Run()
	}
	return nil
}

func (l *localLane) States(ops []plan.Operation, facts plan.Facts) []plan.ReplacedObject {
	return steps.States(ops, facts)
}

func (l *localLane) Unlock(context.Context) error { return nil }
func (l *localLane) Close() error                 { return nil }

func (l *localLane) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	if named("NOSHELL", l.name) {
		return plan.Reading{}, &plan.UnreachableError{Lane: l.name, Reason: "No shell answers."}
	}
	if named("EMPTY", l.name) {
		return plan.Reading{Facts: conformance.NewHost().Answer(qs)}, nil
	}
	m, decode := steps.CompileRead(qs, l.paths.Ledger)
	rs, err := l.send(ctx, m)
	if err != nil {
		return plan.Reading{}, err
	}
	r, err := decode(rs)
	for _, q := range qs {
		if http, ok := q.(steps.HTTP); ok && r.Facts != nil {
			r.Facts[q.Key()] = l.web(http)
		}
	}
	return r, err
}

// web answers every HTTP request to a host with $WEB, and logs the requests in $STATE/asked.
func (l *localLane) web(q steps.HTTP) steps.HTTPFact {
	f, err := os.OpenFile(filepath.Join(os.Getenv("STATE"), "asked"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return steps.HTTPFact{Error: err.Error()}
	}
	defer f.Close()
	fmt.Fprintf(f, "%s %s %s %s\n", l.name, q.Method, q.URL, q.Authorization.Reveal())
	status, body, _ := strings.Cut(os.Getenv("WEB"), " ")
	n, err := strconv.Atoi(status)
	if err != nil {
		return steps.HTTPFact{Error: "connection refused"}
	}
	return steps.HTTPFact{Status: n, Body: []byte(body)}
}

func (l *localLane) Run(ctx context.Context, b plan.Batch, _ func(plan.Progress)) ([]plan.Outcome, error) {
	if s, err := strconv.ParseFloat(os.Getenv("SLOW"), 64); err == nil && len(b.Steps) > 0 {
		if err := os.WriteFile(filepath.Join(os.Getenv("STATE"), "running"), nil, 0o600); err != nil {
			return nil, err
		}
		select {
		case <-time.After(time.Duration(s * float64(time.Second))):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	m, decode, err := steps.CompileBatch(b, l.paths)
	if err != nil {
		return nil, err
	}
	rs, err := l.send(ctx, m)
	if err != nil {
		return nil, err
	}
	return decode(rs), nil
}

func (l *localLane) send(ctx context.Context, m steps.Message) ([]steps.Result, error) {
	const nonce = "00112233445566778899aabbccddeeff"
	var out, errs bytes.Buffer
	cmd := exec.CommandContext(ctx, "sh")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(m.Encode(nonce)), &out, &errs
	if err := cmd.Run(); err != nil {
		return nil, err
	}
	d := steps.NewDecoder(nonce, len(m.Items), nil)
	if _, err := d.Stdout(out.Bytes()); err != nil {
		return nil, err
	}
	if _, err := d.Stderr(errs.Bytes()); err != nil {
		return nil, err
	}
	return d.Results(), nil
}

// expectCode runs a command and compares its exit code: code 2 clusterform plan.
func expectCode(ts *testscript.TestScript, _ bool, args []string) {
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	err = ts.Exec(args[1], args[2:]...)
	got := 0
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		got = exit.ExitCode()
	} else if err != nil {
		ts.Fatalf("%v", err)
	}
	if got != want {
		ts.Fatalf("exit code %d, want %d", got, want)
	}
}
