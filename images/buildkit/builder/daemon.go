package builder

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/gofrs/flock"
	"github.com/pelletier/go-toml/v2"

	"github.com/clusterform/clusterform/images/buildkit/registry"
)

// daemon is a buildkitd that was started for the run.
type daemon struct {
	cmd  *exec.Cmd
	done chan struct{} // closed when it has ended
	lock *flock.Flock
	root int    // number of the directory that it keeps things in
	run  string // directory of the socket, removed at the end
	log  *tail
}

// maxRoots is how many runs can build at a time with a buildkitd of their own.
const maxRoots = 16

// errBusy says that other runs use all directories in which a daemon may keep its data.
var errBusy = fmt.Errorf("%d other runs are building with their own buildkitd", maxRoots)

// Others starts a daemon for each directory that earlier ones left, one after the other, and calls
// do with it. It skips the directory of c, and those that other runs use. If c wasn't started for
// the run, it does nothing.
func (f *Finder) Others(ctx context.Context, c *Conn, say func(string), do func(*Conn) error) error {
	if c.daemon == nil {
		return nil
	}
	for i := c.daemon.root + 1; i < maxRoots; i++ {
		if _, err := os.Stat(filepath.Join(f.roots(), fmt.Sprint(i))); err != nil {
			continue
		}
		other, err := f.start(ctx, say, i, i+1)
		if errors.Is(err, errBusy) {
			continue
		}
		if err != nil {
			return err
		}
		err = do(other)
		other.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *Finder) roots() string { return filepath.Join(f.Cache, "buildkit") }

// start starts the buildkitd on PATH. Its cache stays in one of the directories from first to
// last-1, so that the next run finds it.
func (f *Finder) start(ctx context.Context, say func(string), first, last int) (*Conn, error) {
	program, err := f.look("buildkitd")
	if err != nil {
		return nil, errors.New("there is no buildkitd on PATH")
	}
	if os.Getuid() != 0 {
		if _, err := f.look("rootlesskit"); err != nil {
			return nil, fmt.Errorf("%s is installed, but without root it needs rootlesskit, which isn't on PATH", program)
		}
		for _, helper := range []string{"newuidmap", "newgidmap"} {
			if _, err := f.look(helper); err != nil {
				return nil, fmt.Errorf("%s is installed, but without root it needs %s, which isn't on PATH (package uidmap on Debian)", program, helper)
			}
		}
	}
	runtime, err := f.look("runc", "buildkit-runc", "crun")
	if err != nil {
		return nil, fmt.Errorf("%s is installed, but it needs runc or crun on PATH to run steps", program)
	}
	d := &daemon{done: make(chan struct{}), log: &tail{max: 16 << 10}}
	root, err := d.takeRoot(f.roots(), first, last)
	if err != nil {
		return nil, err
	}
	config, err := f.config()
	if err == nil {
		d.run, err = os.MkdirTemp("", "clusterform-buildkit-")
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(d.run, "buildkitd.toml"), config, 0o600)
	}
	if err != nil {
		d.release()
		return nil, err
	}
	socket := "unix://" + filepath.Join(d.run, "buildkitd.sock")
	args := []string{"--config", filepath.Join(d.run, "buildkitd.toml"), "--root", root, "--addr", socket,
		"--containerd-worker=false", "--oci-worker=true", "--oci-worker-binary", runtime}
	if os.Getuid() != 0 {
		kit, _ := f.look("rootlesskit")
		args = append([]string{"--net=host", program, "--rootless"}, args...)
		if mounts, err := os.ReadFile("/proc/self/mountinfo"); err == nil && procIsCovered(string(mounts)) {
			args = append(args, "--oci-worker-no-process-sandbox")
		}
		program = kit
	}
	if say != nil {
		say("starting " + filepath.Base(program))
	}
	// It is not tied to ctx: an interrupted build ends in an orderly way first.
	d.cmd = exec.Command(program, args...)
	d.cmd.Stdout, d.cmd.Stderr = d.log, d.log
	d.cmd.Env = os.Environ()
	if os.Getuid() != 0 {
		d.cmd.Env = append(d.cmd.Env, f.userEnv(d.run)...)
	}
	// The daemon has its own process group, so that ^C at the terminal reaches only clusterform,
	// which then stops the daemon. If clusterform is killed, the kernel ends the daemon too.
	d.cmd.SysProcAttr = attributes()
	started := make(chan error, 1)
	go d.supervise(started)
	if err := <-started; err != nil {
		d.release()
		return nil, err
	}
	deadline := time.Now().Add(30 * time.Second)
	for {
		c, err := f.dialer(socket)(ctx)
		if err == nil {
			c.daemon = d
			return c, nil
		}
		select {
		case <-d.done:
			d.release()
			return nil, fmt.Errorf("%s ended at once: %s", program, d.log.last())
		case <-ctx.Done():
			d.stop()
			return nil, context.Cause(ctx)
		case <-time.After(25 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			d.stop()
			return nil, fmt.Errorf("%s was started but doesn't answer: %s", program, d.log.last())
		}
	}
}

// userEnv returns variables that a rootless buildkitd needs. A login session sets them, but a
// pipeline may not. If USER is missing or root, buildkitd assumes that it runs as root.
func (f *Finder) userEnv(run string) []string {
	var out []string
	if f.Env("XDG_RUNTIME_DIR") == "" {
		out = append(out, "XDG_RUNTIME_DIR="+run)
	}
	if name := f.Env("USER"); name == "" || name == "root" {
		out = append(out, fmt.Sprintf("USER=user%d", os.Getuid()))
	}
	return out
}

// procIsCovered reports whether something is mounted over parts of /proc, as in a container. The
// kernel then doesn't let users without root mount their own /proc, so steps can only run among
// the processes of the user.
func procIsCovered(mountinfo string) bool {
	for line := range strings.Lines(mountinfo) {
		if f := strings.Fields(line); len(f) > 4 && strings.HasPrefix(f[4], "/proc/") && f[4] != "/proc/sys/fs/binfmt_misc" {
			return true
		}
	}
	return false
}

// takeRoot finds a directory that no other run's daemon uses.
func (d *daemon) takeRoot(base string, first, last int) (string, error) {
	if err := os.MkdirAll(base, 0o700); err != nil {
		return "", err
	}
	for i := first; i < last; i++ {
		d.lock = flock.New(filepath.Join(base, fmt.Sprintf("%d.lock", i)))
		ok, err := d.lock.TryLock()
		if err != nil {
			return "", err
		}
		if ok {
			d.root = i
			return filepath.Join(base, fmt.Sprint(i)), nil
		}
	}
	return "", errBusy
}

// stop sends the daemon SIGTERM, and SIGKILL if it still runs after 10 seconds.
func (d *daemon) stop() {
	for _, s := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		select {
		case <-d.done:
		default:
			_ = syscall.Kill(-d.cmd.Process.Pid, s)
		}
		select {
		case <-d.done:
			d.release()
			return
		case <-time.After(10 * time.Second):
		}
	}
	d.release()
}

func (d *daemon) release() {
	if d.run != "" {
		_ = os.RemoveAll(d.run)
	}
	_ = d.lock.Unlock()
}

// config is the configuration of a daemon that is started for the run. It has the declared
// registries, merged with what the builder's own config says about them, such as mirrors.
// Registries on this machine use plain HTTP, as in every client.
func (f *Finder) config() ([]byte, error) {
	doc := map[string]any{}
	if f.Decl.Config != "" {
		if err := toml.Unmarshal([]byte(f.Decl.Config), &doc); err != nil {
			return nil, fmt.Errorf("the builder's config is unreadable: %w", err)
		}
	}
	if _, own := doc["insecure-entitlements"]; !own {
		// Steps that ask for the host's network get it: the recipe and the daemon
		// are the same user's.
		doc["insecure-entitlements"] = []string{"network.host"}
	}
	hosts, ok := doc["registry"].(map[string]any)
	if !ok {
		hosts = map[string]any{}
	}
	for _, r := range f.Decl.Registries {
		h, ok := hosts[r.Host].(map[string]any)
		if !ok {
			h = map[string]any{}
		}
		if r.Plain || registry.IsLoopback(r.Host) {
			h["http"] = true
		}
		if r.Insecure {
			h["insecure"] = true
		}
		if r.CA != "" {
			file := filepath.Join(f.roots(), "certificates", "ca-"+fileSafe(r.Host)+".pem")
			if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
				return nil, err
			}
			if err := os.WriteFile(file, []byte(r.CA), 0o600); err != nil {
				return nil, err
			}
			own, _ := h["ca"].([]any)
			h["ca"] = append(own, file)
		}
		hosts[r.Host] = h
	}
	for _, h := range f.loopbacks {
		if _, declared := hosts[h]; !declared {
			hosts[h] = map[string]any{"http": true}
		}
	}
	if len(hosts) > 0 {
		doc["registry"] = hosts
	}
	return toml.Marshal(doc)
}

func fileSafe(s string) string {
	return strings.Map(func(r rune) rune {
		if r == '/' || r == ':' || r < ' ' {
			return '_'
		}
		return r
	}, s)
}
