package ssh

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// output runs a script through a lane and returns what it printed.
func output(t *testing.T, h plan.Lane, script string) string {
	t.Helper()
	q := steps.Output{Script: script}
	r, err := h.Read(testContext(t), []plan.Query{q})
	if err != nil {
		t.Fatal(err)
	}
	f, _ := q.In(r.Facts)
	return strings.TrimSpace(string(f.Stdout))
}

func TestJumps(t *testing.T) {
	t.Parallel()
	far, mid, near := startSSHD(t, ""), startSSHD(t, ""), startSSHD(t, "")
	dir := t.TempDir()
	kh := writeFile(t, filepath.Join(dir, "kh"), read(t, far.known())+read(t, mid.known())+read(t, near.known()))
	conf := writeFile(t, filepath.Join(dir, "conf"), fmt.Sprintf(`
Host near
  HostName 127.0.0.1
  Port %d
  User root
  IdentityFile %s
Host mid
  HostName 127.0.0.1
  Port %d
  User root
  IdentityFile %s
  ProxyJump near
Host far
  HostName 127.0.0.1
  Port %d
  User root
  IdentityFile %s
  ProxyJump near,mid
Host *
  UserKnownHostsFile %s
  GlobalKnownHostsFile none
  IdentitiesOnly yes
  IdentityAgent none
`, near.port, near.client, mid.port, mid.client, far.port, far.client, kh))
	target := Target{Name: "m1", Address: "far", ConfigFile: conf}
	if got := output(t, open(t, lanes(t, target, Options{})), "echo $SSH_CONNECTION"); !strings.HasSuffix(got, fmt.Sprint(" ", far.port)) {
		t.Errorf("%q", got)
	}
	if strings.Count(near.logged(), "Accepted publickey") != 1 || strings.Count(mid.logged(), "Accepted publickey") != 1 {
		t.Errorf("the way did not lead through both:\n%s\n%s", near.logged(), mid.logged())
	}
	direct := target
	direct.ProxyJump = "none"
	mustReach(t, direct)
	if n := strings.Count(near.logged(), "Accepted publickey"); n != 1 {
		t.Errorf("ProxyJump none went through the jump host")
	}
	// Many hosts behind one jump host share the connection to it.
	many := map[string]Target{}
	for i := range 8 {
		name := fmt.Sprint("h", i)
		many[name] = Target{Name: name, Address: "far", ConfigFile: conf}
	}
	l := New(many, Options{Name: "jumptest"})
	defer l.Close()
	var wg sync.WaitGroup
	for name := range many {
		wg.Go(func() {
			h, err := l.Open(testContext(t), name)
			if err == nil {
				_, err = h.Read(testContext(t), nil)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if n := strings.Count(mid.logged(), "Accepted publickey"); n != 2 {
		t.Errorf("8 hosts made %d connections to their jump host", n-1)
	}
	// A jump host that cuts its connections is passed again.
	h, err := l.Open(testContext(t), "h0")
	if err != nil {
		t.Fatal(err)
	}
	near.cut()
	eventually(t, "the connection is seen to have ended", func() bool {
		c := h.(*lane)
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.sess.Err() != nil
	})
	if got := output(t, h, "echo again"); got != "again" {
		t.Errorf("%q", got)
	}
	// The hop that fails is named, with its own reason.
	writeFile(t, near.dir+"/authorized_keys", "")
	wantText(t, reach(t, target), "because its jump host", "near", "accepted none of these keys", near.client)
	writeFile(t, near.dir+"/authorized_keys", read(t, near.client+".pub"))
	gone := target
	gone.Port = closedPort(t)
	wantText(t, reach(t, gone), "The jump host mid", "can't connect to", fmt.Sprint(gone.Port))
	// A jump host that is declared itself is reached as declared.
	d := near.target()
	d.Name, d.KnownHosts = "bastion", []string{kh}
	via := far.target()
	via.ProxyJump, via.KnownHosts = "bastion", []string{kh}
	l2 := New(map[string]Target{"bastion": d, "m1": via}, Options{Name: "jumptest"})
	defer l2.Close()
	if got := output(t, open(t, l2), "echo $SSH_CONNECTION"); !strings.HasSuffix(got, fmt.Sprint(" ", far.port)) {
		t.Errorf("%q", got)
	}
	circle := writeFile(t, filepath.Join(dir, "circle"), "Host a\n ProxyJump b\nHost b\n ProxyJump a\n")
	wantText(t, reach(t, Target{Name: "m1", Address: "a", ConfigFile: circle}), "form a loop")
	unknown := target
	unknown.KnownHosts = []string{writeFile(t, filepath.Join(dir, "kh2"), read(t, mid.known())+read(t, near.known()))}
	wantText(t, reach(t, unknown), "Unknown host key", fmt.Sprintf("ssh-keyscan -p %d 127.0.0.1, run on mid.", far.port))
}

func TestProxyCommand(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "")
	dir := t.TempDir()
	conf := writeFile(t, filepath.Join(dir, "conf"), fmt.Sprintf("Host *\n ProxyCommand bash -c 'exec 3<>/dev/tcp/%%h/%%p; cat <&3 & cat >&3; kill $!'\n"))
	target := s.target()
	target.ConfigFile = conf
	mustReach(t, target)
	writeFile(t, conf, "ProxyCommand echo no way to %h >&2; exit 3\n")
	wantText(t, reach(t, target), "ProxyCommand", "no way to 127.0.0.1")
	target.ProxyJump = "none"
	mustReach(t, target)
}

func TestUnreachable(t *testing.T) {
	t.Parallel()
	needSSHD(t)
	base := Target{Name: "m1", Address: "127.0.0.1", Port: closedPort(t), User: "root", ConfigFile: "none", ConnectTimeout: 300 * time.Millisecond}
	wantText(t, openError(t, base, Options{}), "refused the connection", "m1 (root@127.0.0.1", "Check the address and the port")
	base.ConfigFile = writeFile(t, filepath.Join(t.TempDir(), "silent"), "ProxyCommand sleep 60\n")
	wantText(t, openError(t, base, Options{}), "No SSH server answered", "300ms")
	// Whoever asks again gets the same answer, and no second attempt.
	l := New(map[string]Target{"m1": base}, Options{})
	defer l.Close()
	for range 2 {
		var lost *plan.UnreachableError
		if _, err := l.Open(testContext(t), "m1"); !errors.As(err, &lost) {
			t.Errorf("%v", err)
		}
	}
	if n := l.Stats()["m1"].Dials; n > 1 {
		t.Errorf("%d attempts", n)
	}
	base.Address, base.ConfigFile = "no-such-host.invalid", "none"
	base.ConnectTimeout = 10 * time.Second
	wantText(t, openError(t, base, Options{}), "no-such-host.invalid can't be resolved")
	// An early drop, as MaxStartups makes it, is tried again.
	s := startSSHD(t, "")
	drops := 2
	flaky, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer flaky.Close()
	go func() {
		for {
			c, err := flaky.Accept()
			if err != nil {
				return
			}
			if drops--; drops >= 0 {
				c.Close()
				continue
			}
			go relay(c, s.addr())
		}
	}()
	target := s.target()
	target.KnownHosts = []string{writeFile(t, filepath.Join(t.TempDir(), "kh"), "127.0.0.1 "+s.hostKey["ed25519"]+"\n")}
	target.Port = flaky.Addr().(*net.TCPAddr).Port
	mustReach(t, target)
}

func relay(c net.Conn, to string) {
	d, err := net.Dial("tcp", to)
	if err != nil {
		c.Close()
		return
	}
	go func() { _, _ = io.Copy(d, c); d.Close() }()
	_, _ = io.Copy(c, d)
	c.Close()
}

// A host that stops answering is given up after its keep-alives, and the error
// says what it was doing.
func TestHungHost(t *testing.T) {
	t.Parallel()
	s := startSSHD(t, "")
	target := s.target()
	target.KeepAlive = 200 * time.Millisecond
	h := open(t, lanes(t, target, Options{}))
	if _, err := h.Read(testContext(t), nil); err != nil {
		t.Fatal(err)
	}
	l := h.(*lane)
	shell, _ := l.sess.Shell()
	server := sh(t, fmt.Sprintf("ps -o ppid= -p %d", shell.PID))
	time.AfterFunc(300*time.Millisecond, func() { sh(t, "kill -STOP "+server) })
	defer sh(t, "kill -CONT "+server)
	_, err := l.Run(testContext(t), plan.Batch{Steps: []plan.Step{{Key: "a", Ops: []plan.Operation{steps.Command{Label: "sleep on", Script: "sleep 7"}}}}}, ignore)
	if err == nil {
		t.Fatal("no error")
	}
	wantText(t, err, "hasn't answered for", "sleep on")
}

func uploads(t *testing.T, target Target) {
	t.Helper()
	dir := t.TempDir()
	content := make([]byte, 12<<20)
	for i := range content {
		content[i] = byte(i*7 + i>>11)
	}
	local := filepath.Join(dir, "local")
	if err := os.WriteFile(local, slices.Concat([]byte("before"), content, []byte("after")), 0o600); err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(content)
	digest := hex.EncodeToString(sum[:])
	up := &steps.Upload{Local: local, At: int64(len("before")), Digest: digest, Size: int64(len(content))}
	l := lanes(t, target, Options{})
	h := open(t, l)
	write := func(to string) plan.Batch {
		return plan.Batch{Steps: []plan.Step{{Key: "a", Ops: []plan.Operation{steps.WriteFile{Path: to, Upload: up, Mode: 0o644}}}}}
	}
	do := func(to string) {
		t.Helper()
		out, err := h.Run(testContext(t), write(to), ignore)
		if err != nil {
			t.Fatal(err)
		}
		if out[0].Err != nil {
			t.Fatal(out[0].Err)
		}
		if got := sh(t, "sha256sum <"+to); !strings.HasPrefix(got, digest) {
			t.Errorf("%s: %s", to, got)
		}
	}
	to := filepath.Join(dir, "to")
	do(to)
	if l.Stats()["m1"].BytesOut < int64(len(content)) && l.Stats()["m1"].Dials == 1 {
		t.Error("it was not sent")
	}
	stage := stageDir(target.User, filepath.Base(l.paths.Dir))
	if got := sh(t, "ls -d "+stage+"* 2>/dev/null || :"); got != "" {
		t.Errorf("left behind: %s", got)
	}
	// What cannot be uploaded fails its own step only.
	other := filepath.Join(dir, "other")
	b := write(filepath.Join(dir, "never"))
	b.Steps[0].Ops[0] = steps.WriteFile{Path: filepath.Join(dir, "never"), Upload: &steps.Upload{Local: dir + "/absent", Digest: strings.Repeat("0", 64)}}
	b.Steps = append(b.Steps, plan.Step{Key: "b", Ops: []plan.Operation{steps.WriteFile{Path: other, Content: []byte("x"), Mode: 0o600}}})
	out, err := h.Run(testContext(t), b, ignore)
	if err != nil || out[0].Err == nil || out[1].Err != nil || read(t, other) != "x" {
		t.Errorf("%+v %v", out, err)
	}
	wantText(t, out[0].Err, dir+"/absent")
	sent := l.Stats()["m1"].BytesOut
	do(to)
	if more := l.Stats()["m1"].BytesOut - sent; more > 1<<20 {
		t.Errorf("%d bytes were sent again", more)
	}
}

func TestUploads(t *testing.T) {
	eachWayForFiles(t, func(t *testing.T, s *sshd) { uploads(t, s.target()) })
}

// Two configurations upload the same file to a host at the same time, as the same user. The one that
// is done first leaves the other's upload alone.
func TestUploadsOfTwoConfigurations(t *testing.T) {
	target := startSSHD(t, "").target()
	dir := t.TempDir()
	local := writeFile(t, filepath.Join(dir, "local"), "content")
	up := &steps.Upload{Local: local, Digest: fmt.Sprintf("%x", sha256.Sum256([]byte("content"))), Size: 7}
	write := func(to string) plan.Batch {
		return plan.Batch{Steps: []plan.Step{{Key: "a", Ops: []plan.Operation{steps.WriteFile{Path: filepath.Join(dir, to), Upload: up, Mode: 0o644}}}}}
	}
	one, two := lanes(t, target, Options{}), lanes(t, target, Options{})
	two.paths = steps.PathsFor("other", "")
	two.paths.Dir = one.paths.Dir + "-other"
	first := open(t, one).(*lane)
	stage, failed, err := first.upload(testContext(t), write("one"), func(int, string) {})
	if err != nil || len(failed) > 0 {
		t.Fatal(failed, err)
	}
	t.Cleanup(func() { os.RemoveAll(stage) })
	if out, err := open(t, two).Run(testContext(t), write("two"), ignore); err != nil || out[0].Err != nil {
		t.Fatal(out, err)
	}
	if got := read(t, filepath.Join(stage, up.Digest)); got != "content" {
		t.Errorf("the upload of the first is %q", got)
	}
}

// A connection that dies in the middle of an upload leaves the old file, and the
// next run goes on where it ended.
func TestUploadInterrupted(t *testing.T) {
	for name, config := range map[string]string{"SFTP": "Subsystem sftp internal-sftp", "commands": ""} {
		t.Run(name, func(t *testing.T) { interruptedUpload(t, startSSHD(t, config)) })
	}
}

func interruptedUpload(t *testing.T, s *sshd) {
	dir := t.TempDir()
	to := writeFile(t, filepath.Join(dir, "to"), "old")
	content := strings.Repeat("0123456789abcdef", 2<<20) // 32 MB
	local := writeFile(t, filepath.Join(dir, "local"), content)
	sum := sha256.Sum256([]byte(content))
	up := &steps.Upload{Local: local, Digest: hex.EncodeToString(sum[:]), Size: int64(len(content))}
	b := plan.Batch{Steps: []plan.Step{{Key: "a", Ops: []plan.Operation{steps.WriteFile{Path: to, Upload: up, Mode: 0o644}}}}}
	first := lanes(t, s.target(), Options{})
	h := open(t, first)
	stage := stageDir("root", filepath.Base(first.paths.Dir))
	t.Cleanup(func() { os.RemoveAll(stage) })
	part := filepath.Join(stage, up.Digest+".part")
	go func() {
		for end := time.Now().Add(time.Minute); time.Now().Before(end); {
			if st, err := os.Stat(part); err == nil && st.Size() > 8<<20 {
				break
			}
			time.Sleep(time.Millisecond)
		}
		h.(*lane).conn.Client.Conn.Close()
	}()
	_, err := h.Run(testContext(t), b, ignore)
	if _, ok := errors.AsType[*LostError](err); !ok {
		t.Fatalf("%T %v", err, err)
	}
	if read(t, to) != "old" {
		t.Error("the old file is gone")
	}
	second := lanes(t, s.target(), Options{})
	out, err := open(t, second).Run(testContext(t), b, ignore)
	if err != nil || out[0].Err != nil {
		t.Fatal(err, out)
	}
	if read(t, to) != content {
		t.Error("the new file is not whole")
	}
	if sent := second.Stats()["m1"].BytesOut; sent > 30<<20 {
		t.Errorf("%d MB were sent after the resumption", sent>>20)
	}
}
