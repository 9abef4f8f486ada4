package entrypoint_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/plan/sample"
)

// root makes the file system of an image FROM scratch: the program, the spec, the
// templates and a static app.
func root(t *testing.T, spec entrypoint.Spec, files map[string]string) string {
	dir := t.TempDir()
	encoded, err := spec.Encode()
	if err != nil {
		t.Fatal(err)
	}
	program := bytesFor(t, own())
	app, err := os.ReadFile(probe(t))
	if err != nil {
		t.Fatal(err)
	}
	put := func(path string, content []byte, mode os.FileMode) {
		path = filepath.Join(dir, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := writeFile(path, content, mode); err != nil {
			t.Fatal(err)
		}
	}
	put(entrypoint.ProgramPath, program, 0o755)
	put(entrypoint.SpecPath, encoded, 0o444)
	put("/app", app, 0o755)
	for path, content := range files {
		put(path, []byte(content), 0o444)
	}
	// The directories above belong to one test only, but another user must pass.
	for up := dir; up != os.TempDir() && up != "/"; up = filepath.Dir(up) {
		os.Chmod(up, 0o755)
	}
	return dir
}

// in runs the image's entrypoint inside its own root, as a user. As root on this
// machine that is chroot; otherwise a user namespace, where only user 0 exists.
func in(t *testing.T, dir string, uid uint32, env []string, command ...string) *exec.Cmd {
	argv := entrypoint.Command(command...)
	cmd := &exec.Cmd{Path: argv[0], Args: argv, Env: env, Dir: "/"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: dir, Credential: &syscall.Credential{Uid: uid, Gid: uid}}
	if os.Getuid() != 0 {
		if uid != 0 {
			t.Skip("another user needs root on this machine")
		}
		cmd.SysProcAttr = &syscall.SysProcAttr{
			Chroot: dir, Cloneflags: syscall.CLONE_NEWUSER,
			UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
			GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
		}
	}
	return cmd
}

func TestFromScratch(t *testing.T) {
	port := "80"
	spec := entrypoint.Spec{Templates: []entrypoint.Template{
		{Name: "server.properties", Source: "/.clusterform/0", Target: "/etc/app/server.properties", Variables: []entrypoint.Variable{{Name: "PORT", Default: &port}, {Name: "BIND_ADDRESS"}}},
		{Name: "nginx", Source: "/.clusterform/1", Target: "/run/nginx.conf", Variables: []entrypoint.Variable{{Name: "HOST"}, {Name: "BIND_ADDRESS"}}},
	}}
	dir := root(t, spec, map[string]string{
		"/.clusterform/0": "port = ${PORT}\nbind_address = ${BIND_ADDRESS}\n",
		"/.clusterform/1": "try_files $uri ${HOST};",
	})
	_, stderr, status := run(in(t, dir, 0, nil, "/app", "exit", "0"))
	want := `entrypoint: template "server.properties": not set and without a default: BIND_ADDRESS
entrypoint: template "nginx": not set and without a default: HOST, BIND_ADDRESS
entrypoint: the app was not started
`
	if status != rules.StatusMissing || stderr != want {
		t.Errorf("status %d\n got %s\nwant %s", status, stderr, want)
	}
	for _, gone := range []string{"/etc", "/run"} {
		if _, err := os.Stat(dir + gone); err == nil {
			t.Errorf("%s was made though a variable is missing", gone)
		}
	}
	env := []string{"BIND_ADDRESS=0.0.0.0", "HOST=h", "PROBE_FILE=/etc/app/server.properties"}
	stdout, stderr, status := run(in(t, dir, 0, env, "/app", "exit", "5"))
	if status != 5 || !strings.Contains(stdout, `file "port = 80\nbind_address = 0.0.0.0\n" <nil>`) {
		t.Errorf("status %d: %s%s", status, stdout, stderr)
	}
	if got, err := os.ReadFile(dir + "/run/nginx.conf"); string(got) != "try_files $uri h;" {
		t.Errorf("%v: %q", err, got)
	}
	// A container that is started again renders again.
	env[0] = "BIND_ADDRESS=::1"
	if stdout, _, status := run(in(t, dir, 0, env, "/app", "exit", "5")); status != 5 || !strings.Contains(stdout, "bind_address = ::1") {
		t.Errorf("the second start: status %d: %s", status, stdout)
	}
}

func TestAnotherUser(t *testing.T) {
	spec := entrypoint.Spec{Templates: []entrypoint.Template{
		{Name: "mine", Source: "/in", Target: "/data/sub/out"},
		{Name: "not mine", Source: "/in", Target: "/etc/out"},
	}}
	ok := entrypoint.Spec{Templates: spec.Templates[:1]}
	dir := root(t, ok, map[string]string{"/in": "text"})
	if err := os.Mkdir(dir+"/data", 0o755); err != nil {
		t.Fatal(err)
	}
	if os.Getuid() == 0 {
		if err := os.Chown(dir+"/data", 1234, 1234); err != nil {
			t.Fatal(err)
		}
	}
	stdout, stderr, status := run(in(t, dir, 1234, []string{"PROBE_FILE=/data/sub/out"}, "/app", "exit", "0"))
	if status != 0 || !strings.Contains(stdout, `file "text" <nil>`) {
		t.Fatalf("status %d: %s%s", status, stdout, stderr)
	}
	info, err := os.Stat(dir + "/data/sub/out")
	if err != nil || info.Mode() != 0o600 || info.Sys().(*syscall.Stat_t).Uid != 1234 {
		t.Errorf("%v: mode %v, %+v", err, info.Mode(), info.Sys())
	}

	dir = root(t, spec, map[string]string{"/in": "text", "/etc/other": ""})
	os.Mkdir(dir+"/data", 0o777)
	os.Chmod(dir+"/data", 0o777)
	_, stderr, status = run(in(t, dir, 1234, nil, "/app", "exit", "0"))
	want := `entrypoint: template "not mine": cannot write /etc/out: /etc: permission denied. ` +
		"The container runs as user 1234: let that user own the directory in the image, or render to a directory for this file alone and mount a tmpfs there\n"
	if status != rules.StatusUnwritable || stderr != want {
		t.Errorf("status %d\n got %s\nwant %s", status, stderr, want)
	}
	// A directory that cannot be made is named itself.
	spec.Templates[1].Target = "/etc/a/b/out"
	dir = root(t, spec, map[string]string{"/in": "text", "/etc/other": ""})
	os.Mkdir(dir+"/data", 0o777)
	os.Chmod(dir+"/data", 0o777)
	if _, stderr, status := run(in(t, dir, 1234, nil, "/app", "exit", "0")); status != rules.StatusUnwritable || !strings.Contains(stderr, "cannot write /etc/a/b/out: /etc/a: permission denied") {
		t.Errorf("status %d: %s", status, stderr)
	}
	// A template that only root can read.
	os.Chmod(dir+"/in", 0o400)
	_, stderr, status = run(in(t, dir, 1234, nil, "/app", "exit", "0"))
	if status != rules.StatusUnreadable || !strings.Contains(stderr, "entrypoint: template \"mine\": cannot read /in: permission denied\nentrypoint: template \"not mine\": cannot read /in: permission denied\n") {
		t.Errorf("status %d: %s", status, stderr)
	}
}

// TestReadOnly renders in a root that is mounted read-only, in a mount namespace
// of its own so that nothing is left behind.
func TestReadOnly(t *testing.T) {
	unshare := sample.Need(t, "unshare")
	sample.Need(t, "mount")
	spec := entrypoint.Spec{Templates: []entrypoint.Template{{Name: "one", Source: "/in", Target: "/etc/out"}}}
	dir := root(t, spec, map[string]string{"/in": "text", "/etc/other": ""})
	// Debian gives ordinary users no sbin in their PATH.
	const script = `mount --bind "$0" "$0" && mount -o remount,bind,ro "$0" && PATH=$PATH:/usr/sbin exec chroot "$0" "$@"`
	cmd := exec.Command(unshare, "-rm", "sh", "-c", script, dir, entrypoint.ProgramPath, "/app", "exit", "0")
	_, stderr, status := run(cmd)
	if strings.Contains(stderr, "unshare") {
		t.Skipf("this machine gives no user namespace: %s", stderr)
	}
	want := "entrypoint: template \"one\": cannot write /etc/out: /etc: read-only file system. Render to a directory for this file alone and mount a tmpfs there\n"
	if status != rules.StatusUnwritable || stderr != want {
		t.Errorf("status %d\n got %s\nwant %s", status, stderr, want)
	}
}

func TestTargetsInTheWay(t *testing.T) {
	for name, start := range forms(t) {
		t.Run(name, func(t *testing.T) {
			spec := one(t, "new")
			target := spec.Templates[0].Target
			// What was there is replaced as a whole, with its mode; a link is replaced,
			// not followed.
			elsewhere := filepath.Join(filepath.Dir(target), "elsewhere")
			os.WriteFile(elsewhere, []byte("old"), 0o644)
			if err := os.Symlink(elsewhere, target); err != nil {
				t.Fatal(err)
			}
			if _, stderr, status := run(start(t, spec, nil, "/bin/true")); status != 0 {
				t.Fatalf("status %d: %s", status, stderr)
			}
			old, _ := os.ReadFile(elsewhere)
			info, err := os.Lstat(target)
			if err != nil || info.Mode() != defaultMode() || string(old) != "old" {
				t.Errorf("%v: %v, and the file behind the link is %q", err, info.Mode(), old)
			}
			os.Remove(target)
			os.Mkdir(target, 0o755)
			if _, stderr, status := run(start(t, spec, nil, "/bin/true")); status != rules.StatusUnwritable || !strings.Contains(stderr, "cannot write "+target) {
				t.Errorf("a directory in the way: status %d: %s", status, stderr)
			}
			spec.Templates[0].Target = elsewhere + "/out"
			if _, stderr, status := run(start(t, spec, nil, "/bin/true")); status != rules.StatusUnwritable || !strings.Contains(stderr, "cannot write "+elsewhere+"/out") {
				t.Errorf("a file in the way of the directory: status %d: %s", status, stderr)
			}
			entries, _ := os.ReadDir(filepath.Dir(target))
			if len(entries) != 3 {
				t.Errorf("something was left: %v", entries)
			}
			spec.Templates[0].Source += "x"
			spec.Templates = append(spec.Templates, entrypoint.Template{Name: "two", Source: target, Target: "/x", Variables: []entrypoint.Variable{{Name: "A"}}})
			os.Remove(target)
			os.WriteFile(target, nil, 0o644)
			_, stderr, status := run(start(t, spec, nil, "/bin/true"))
			if status != rules.StatusUnreadable || !strings.Contains(stderr, "template \"one\": cannot read "+spec.Templates[0].Source) || !strings.Contains(stderr, "template \"two\": not set and without a default: A\n") {
				t.Errorf("no template and no variable: status %d: %s", status, stderr)
			}
		})
	}
}

func TestUmaskDoesNotMatter(t *testing.T) {
	app := probe(t)
	spec := one(t, "text")
	cmd := program(own())(t, spec, []string{"PATH=/bin:/usr/bin"}, app, "exit", "0")
	shell := exec.Command("/bin/sh", append([]string{"-c", `umask 0777; exec "$@"`, "sh"}, cmd.Args...)...)
	stdout, stderr, status := run(shell)
	if info, err := os.Stat(spec.Templates[0].Target); status != 0 || err != nil || info.Mode() != defaultMode() {
		t.Errorf("status %d, %v: %s", status, err, stderr)
	}
	if !strings.Contains(stdout, "umask 777\n") {
		t.Errorf("the app has another umask: %s", stdout)
	}
}

func TestSpecFile(t *testing.T) {
	dir := t.TempDir()
	path := install(t, own())
	damaged := filepath.Join(dir, "damaged")
	os.WriteFile(damaged, []byte("clusterform templates 1\nnonsense\n"), 0o644)
	for spec, want := range map[string]struct {
		status int
		says   string
	}{
		damaged:                        {rules.StatusSpec, "entrypoint: " + damaged + ", which lists the templates of this image, is damaged: this line is not understood: nonsense\n"},
		filepath.Join(dir, "none"):     {rules.StatusUnreadable, "cannot read " + dir + "/none, which lists the templates of this image: no such file or directory\n"},
		dir:                            {rules.StatusUnreadable, "is a directory"},
		filepath.Join(damaged, "x"):    {rules.StatusUnreadable, "not a directory"},
		"testdata/no/templates.spec":   {rules.StatusUnreadable, "no such file"},
		filepath.Join(dir, "a\nb", ""): {rules.StatusUnreadable, "no such file"},
	} {
		if _, stderr, status := run(exec.Command(path, "-spec", spec, "/bin/true")); status != want.status || !strings.Contains(stderr, want.says) {
			t.Errorf("%q: status %d, want %d: %s", spec, status, want.status, stderr)
		}
	}
}

func TestHugeTemplate(t *testing.T) {
	sample.Omit(t)
	const lines = 1_000_000
	line := "a line of some fifty bytes, $A and ${A} and $uri\x00\r\n"
	spec := one(t, strings.Repeat(line, lines), entrypoint.Variable{Name: "A"})
	if _, stderr, status := run(program(own())(t, spec, []string{"A=value"}, "/bin/true")); status != 0 {
		t.Fatalf("status %d: %s", status, stderr)
	}
	got, err := os.ReadFile(spec.Templates[0].Target)
	want := strings.Repeat("a line of some fifty bytes, value and value and $uri\x00\r\n", lines)
	if err != nil || len(got) != len(want) || !bytes.Equal(got, []byte(want)) {
		t.Errorf("%v: %d bytes, want %d", err, len(got), len(want))
	}
}

// TestFullDisk renders to a file system that is too small: the app must not start
// with half a file.
func TestFullDisk(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("a small file system needs root")
	}
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=64k"); err != nil {
		t.Skipf("no tmpfs can be mounted: %v", err)
	}
	defer syscall.Unmount(dir, 0)
	spec := one(t, strings.Repeat("x", 1<<20))
	spec.Templates[0].Target = dir + "/out"
	_, stderr, status := run(program(own())(t, spec, nil, "/bin/true"))
	if want := fmt.Sprintf("cannot write %s: %s: no space left on device\n", dir+"/out", dir+"/out"); status != rules.StatusUnwritable || !strings.Contains(stderr, want) {
		t.Errorf("status %d: %s", status, stderr)
	}
	if entries, _ := os.ReadDir(dir); len(entries) != 0 {
		t.Errorf("left behind: %v", entries)
	}
}

// TestStartedAgain checks that a file which is there already stays only when
// nothing about it differs.
func TestStartedAgain(t *testing.T) {
	spec := one(t, "a=$A", entrypoint.Variable{Name: "A"})
	target := spec.Templates[0].Target
	inode := func() uint64 {
		if _, stderr, status := run(program(own())(t, spec, []string{"A=1"}, "/bin/true")); status != 0 {
			t.Fatalf("status %d: %s", status, stderr)
		}
		info, err := os.Lstat(target)
		content, _ := os.ReadFile(target)
		if err != nil || info.Mode() != defaultMode() || string(content) != "a=1" {
			t.Fatalf("%v: %v %q", err, info.Mode(), content)
		}
		return info.Sys().(*syscall.Stat_t).Ino
	}
	first := inode()
	if inode() != first {
		t.Error("the file was written again though it was right")
	}
	hold, err := os.Open(target) // keeps the number of the file from being used again
	if err != nil {
		t.Fatal(err)
	}
	defer hold.Close()
	for name, change := range map[string]func() error{
		"other text":   func() error { return os.WriteFile(target, []byte("a=2"), 0) },
		"longer":       func() error { return os.WriteFile(target, []byte("a=1 "), 0) },
		"empty":        func() error { return os.Truncate(target, 0) },
		"mode":         func() error { return os.Chmod(target, 0o640) },
		"another name": func() error { return os.Link(target, target+".link") },
		"a link to a file like it": func() error {
			return errors.Join(os.Rename(target, target+".moved"), os.Symlink(target+".moved", target))
		},
	} {
		before := inode()
		keep, _ := os.Open(target)
		if err := change(); err != nil {
			t.Fatal(err)
		}
		if inode() == before {
			t.Errorf("%s: the file was left as it is", name)
		}
		keep.Close()
	}
}
