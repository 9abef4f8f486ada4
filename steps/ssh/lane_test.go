package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func ignore(plan.Progress) {}

// A plan of a host is one message, however much is asked.
func TestReadIsOneMessage(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "")
	l := lanes(t, s.target(), Options{})
	lane := open(t, l)
	var qs []plan.Query
	for i := range 40 {
		name := writeFile(t, filepath.Join(t.TempDir(), fmt.Sprintf("f%d", i)), fmt.Sprint("content ", i))
		qs = append(qs, steps.File{Path: name, Digest: true, Content: 100})
	}
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/moved" {
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
			return
		}
		fmt.Fprint(w, "hello "+r.Header.Get("X-Who"))
	}))
	defer web.Close()
	get := steps.HTTP{URL: web.URL, Headers: map[string]string{"X-Who": "me"}}
	moved := steps.HTTP{URL: web.URL + "/moved"}
	tcp := steps.TCP{Address: web.Listener.Addr().String(), Send: "GET / HTTP/1.0\r\n\r\n"}
	shut := steps.TCP{Address: fmt.Sprintf("127.0.0.1:%d", closedPort(t))}
	refused := steps.HTTP{URL: "http://" + shut.Address}
	clock := steps.Clock{}
	qs = append(qs, get, moved, tcp, shut, refused, clock)
	r, err := lane.Read(testContext(t), qs)
	if err != nil {
		t.Fatal(err)
	}
	if f, ok := qs[7].(steps.File).In(r.Facts); !ok || string(f.Content) != "content 7" {
		t.Errorf("file: %+v", f)
	}
	if f, _ := get.In(r.Facts); f.Status != 200 || string(f.Body) != "hello me" {
		t.Errorf("http: %+v", f)
	}
	if f, _ := moved.In(r.Facts); f.Status != 307 || f.Header.Get("Location") != "/elsewhere" {
		t.Errorf("redirect: %+v", f)
	}
	if f, _ := tcp.In(r.Facts); !f.Open || !strings.Contains(string(f.Answer), "hello ") {
		t.Errorf("tcp: %+v", f)
	}
	if f, _ := shut.In(r.Facts); f.Open || f.Error == "" {
		t.Errorf("shut: %+v", f)
	}
	if f, _ := refused.In(r.Facts); f.Error == "" || f.Status != 0 {
		t.Errorf("refused: %+v", f)
	}
	if f, _ := clock.In(r.Facts); time.Since(f.Now).Abs() > time.Minute {
		t.Errorf("clock: %+v", f)
	}
	st := l.Stats()["m1"]
	if st.Messages != 1 || st.Dials != 1 || st.Reads != 1 {
		t.Errorf("%+v", st)
	}
	if st.BytesIn == 0 || st.BytesOut == 0 {
		t.Errorf("%+v", st)
	}
}

func TestRunAndLedger(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "")
	l := lanes(t, s.target(), Options{})
	lane := open(t, l)
	dir := t.TempDir()
	var lines []string
	b := plan.Batch{Ledger: []byte(`{"schema":1}`), Steps: []plan.Step{
		{Key: "a", Ops: []plan.Operation{
			steps.WriteFile{Path: dir + "/a", Content: []byte("one\x00\xff\n"), Mode: 0o640},
			steps.Command{Label: "talk", Script: "echo out; echo err >&2"}}},
		{Key: "b", Ops: []plan.Operation{steps.Command{Label: "fail", Script: "echo because >&2; exit 3"}}},
		{Key: "c", After: []int{1}, Ops: []plan.Operation{steps.WriteFile{Path: dir + "/c", Content: []byte("c"), Mode: 0o644}}},
	}}
	out, err := lane.Run(testContext(t), b, func(p plan.Progress) {
		if p.Line != "" {
			lines = append(lines, fmt.Sprint(p.Step, p.Op, p.Line))
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	if out[0].Failed != -1 || out[1].Failed != 0 || !strings.Contains(out[1].Err.Error(), "because") || !out[2].Skipped {
		t.Errorf("%+v", out)
	}
	if got := read(t, dir+"/a"); got != "one\x00\xff\n" {
		t.Errorf("%q", got)
	}
	if got := strings.Join(lines, ","); !strings.Contains(got, "0 1out") || !strings.Contains(got, "0 1err") {
		t.Errorf("%q", lines)
	}
	r, err := lane.Read(testContext(t), nil)
	if err != nil || string(r.Ledger) != `{"schema":1}` {
		t.Fatalf("%q %v", r.Ledger, err)
	}
	dir = state(t)
	if got := sh(t, "stat -c '%a %U' "+dir+" "+dir+"/ledger.json"); got != "700 root\n600 root" {
		t.Errorf("%q", got)
	}
	if _, err := lane.Run(testContext(t), plan.Batch{Ledger: []byte{}}, ignore); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the directory stayed: %v", err)
	}
	if st := l.Stats()["m1"]; st.Messages != 3 || st.Batches != 2 {
		t.Errorf("%+v", st)
	}
}

func TestWaits(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "")
	l := lanes(t, s.target(), Options{})
	lane := open(t, l)
	dir := t.TempDir()
	q := steps.File{Path: dir + "/flag"}
	here := func(f plan.Facts) (bool, string) {
		x, _ := q.In(f)
		return x.Kind == steps.Regular, "flag is " + string(x.Kind) + "absent"
	}
	var waiting []string
	on := func(p plan.Progress) {
		if p.Waiting != "" {
			waiting = append(waiting, p.Waiting+": "+p.Last)
		}
	}
	out, err := lane.Run(testContext(t), plan.Batch{Steps: []plan.Step{
		{Key: "a", Ops: []plan.Operation{
			steps.Command{Label: "later", Script: "(sleep 0.4; : >" + dir + "/flag) >/dev/null 2>&1 &"},
			steps.WaitFor{What: "the flag", Queries: []plan.Query{q}, Until: here, Timeout: 10 * time.Second, Interval: 50 * time.Millisecond},
			steps.WriteFile{Path: dir + "/after", Content: []byte("x"), Mode: 0o600}}},
	}}, on)
	if err != nil || out[0].Failed != -1 || read(t, dir+"/after") != "x" {
		t.Fatalf("%+v %v", out, err)
	}
	if len(waiting) == 0 || waiting[0] != "the flag: flag is absent" {
		t.Errorf("%q", waiting)
	}
	never := steps.WaitFor{What: "godot", Queries: []plan.Query{q}, Until: func(plan.Facts) (bool, string) { return false, "a tree" }, Timeout: 300 * time.Millisecond, Interval: 50 * time.Millisecond, Hint: "Look down the road.", Logs: "no-such-service"}
	out, err = lane.Run(testContext(t), plan.Batch{Steps: []plan.Step{
		{Key: "a", Ops: []plan.Operation{never}},
		{Key: "b", After: []int{0}, Ops: []plan.Operation{steps.Command{Label: "no", Script: "touch " + dir + "/no"}}},
		{Key: "c", Ops: []plan.Operation{steps.Command{Label: "yes", Script: "touch " + dir + "/yes"}}},
	}}, on)
	if err != nil {
		t.Fatal(err)
	}
	wantText(t, out[0].Err, "waited 300ms for godot; last state: a tree. Look down the road.")
	if !out[1].Skipped || out[2].Failed != -1 || out[2].Skipped {
		t.Errorf("%+v", out)
	}
	if _, err := os.Stat(dir + "/yes"); err != nil {
		t.Error(err)
	}
	// Stop ends a wait and starts nothing more.
	stop := make(chan struct{})
	time.AfterFunc(200*time.Millisecond, func() { close(stop) })
	never.Timeout = time.Minute
	began := time.Now()
	out, err = lane.Run(testContext(t), plan.Batch{Stop: stop, Steps: []plan.Step{
		{Key: "a", Ops: []plan.Operation{never}}, {Key: "b", Ops: []plan.Operation{steps.Command{Label: "no", Script: "touch " + dir + "/no"}}}}}, on)
	if err != nil || out[0].Failed != 0 || !out[1].Skipped || time.Since(began) > 10*time.Second {
		t.Errorf("%+v %v", out, err)
	}
	if _, err := os.Stat(dir + "/no"); err == nil {
		t.Error("something was started after the stop")
	}
}

// Cancelling ends what runs on the host, children and processes in groups and
// sessions of their own included.
func TestCancelKills(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]string{"second session": "", "MaxSessions 1": "MaxSessions 1"} {
		t.Run(name, func(t *testing.T) { cancelled(t, startSSHD(t, config).target()) })
	}
}

func cancelled(t *testing.T, target Target) {
	t.Helper()
	l := lanes(t, target, Options{})
	lane := open(t, l)
	mark := fmt.Sprintf("%d.5", 100000+time.Now().UnixNano()%100000)
	ctx, cancel := context.WithCancel(testContext(t))
	started := make(chan struct{}, 1)
	go func() {
		<-started
		cancel()
	}()
	_, err := lane.Run(ctx, plan.Batch{Steps: []plan.Step{{Key: "a", Ops: []plan.Operation{
		steps.Command{Label: "sleep for long", Script: "timeout 300 sleep " + mark + " & setsid sh -c 'trap \"\" TERM; sleep " + mark + "; :' & sleep 0.2; echo go; sleep " + mark}}}}},
		func(p plan.Progress) {
			if p.Line == "go" {
				started <- struct{}{}
			}
		})
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	wantText(t, err, "sleep for long", "was stopped")
	// A process that was killed takes a moment to go.
	if left := sh(t, "for i in 1 2 3 4 5 6 7 8 9; do pgrep -f '[s]leep "+mark+"' >/dev/null || exit 0; sleep 0.1; done; ps -ef | grep '[s]leep "+mark+"' || :"); left != "" {
		t.Errorf("processes stayed behind: %s", left)
	}
	// The lane is of use again.
	if _, err := lane.Read(testContext(t), []plan.Query{steps.Clock{}}); err != nil {
		t.Error(err)
	}
}

func TestHugeAndBinaryOutput(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "Banner @banner")
	writeFile(t, s.dir+"/banner", strings.Repeat("no trespassing\n", 50))
	l := lanes(t, s.target(), Options{})
	lane := open(t, l)
	q := steps.Output{Script: `head -c 5000000 /dev/zero >&2; printf 'a\000b\377\n'; exit 4`}
	r, err := lane.Read(testContext(t), []plan.Query{q})
	if err != nil {
		t.Fatal(err)
	}
	f, _ := q.In(r.Facts)
	if f.Status != 4 || !bytes.Equal(f.Stdout, []byte("a\x00b\xff\n")) || len(f.Stderr) != 5000000 {
		t.Errorf("status %d, stdout %q, %d bytes of stderr", f.Status, f.Stdout, len(f.Stderr))
	}
}

func TestForwardingForbidden(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "AllowTcpForwarding no")
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b := new(bytes.Buffer)
		_, _ = b.ReadFrom(r.Body)
		fmt.Fprintf(w, "%s %s %s", r.Method, b, r.Header.Get("X-Who"))
	}))
	defer web.Close()
	lane := open(t, lanes(t, s.target(), Options{}))
	post := steps.HTTP{Method: "POST", URL: web.URL, Body: "a \"quoted\"\\ 'body'\n", Headers: map[string]string{"X-Who": "it's me"}}
	tcp := steps.TCP{Address: web.Listener.Addr().String(), Send: "GET / HTTP/1.0\r\n\r\n"}
	shut := steps.TCP{Address: fmt.Sprintf("127.0.0.1:%d", closedPort(t))}
	silent := steps.TCP{Address: tcp.Address}
	for range 2 {
		r, err := lane.Read(testContext(t), []plan.Query{post, tcp, shut, silent, steps.Clock{}})
		if err != nil {
			t.Fatal(err)
		}
		if f, _ := post.In(r.Facts); f.Status != 200 || string(f.Body) != "POST a \"quoted\"\\ 'body'\n it's me" {
			t.Errorf("%+v %q", f, f.Body)
		}
		if f, _ := tcp.In(r.Facts); !f.Open || !strings.Contains(string(f.Answer), "GET") {
			t.Errorf("%+v %q", f, f.Answer)
		}
		if f, _ := shut.In(r.Facts); f.Open || f.Error == "" || !f.Refused {
			t.Errorf("%+v", f)
		}
		if f, _ := silent.In(r.Facts); !f.Open || len(f.Answer) > 0 {
			t.Errorf("%+v", f)
		}
	}
}
