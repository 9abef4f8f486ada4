package rig

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/kernel"
)

// Daemon is a running buildkitd or dockerd.
type Daemon struct {
	Address string // unix://…
	Root    string // its state
	cmd     *exec.Cmd
	done    chan error
	log     *buffer
}

// buffer is written to by a process and read by a test.
type buffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

// StartDaemon starts a buildkitd of its own in a directory of the rig. It ends
// with Stop, at the latest with the process that started it.
func (r *Rig) StartDaemon(ctx context.Context, name string) (*Daemon, error) {
	return r.startBuilder(ctx, name, "unix://"+filepath.Join(r.Dir, name, "buildkitd.sock"))
}

// StartDaemonTLS starts a buildkitd that listens on a port of the loopback address
// and wants certificates that this authority signed.
func (r *Rig) StartDaemonTLS(ctx context.Context, name string, port int, ca, cert, key string) (*Daemon, error) {
	address := fmt.Sprintf("tcp://127.0.0.1:%d", port)
	return r.startBuilder(ctx, name, address, "--tlscacert", ca, "--tlscert", cert, "--tlskey", key)
}

func (r *Rig) startBuilder(ctx context.Context, name, address string, args ...string) (*Daemon, error) {
	root, config := filepath.Join(r.Dir, name, "root"), filepath.Join(r.Dir, name, "buildkitd.toml")
	if err := errors.Join(os.MkdirAll(root, 0o700), os.WriteFile(config, []byte(r.DaemonConfig()), 0o600)); err != nil {
		return nil, err
	}
	return start(ctx, root, address, r.Tools.Buildkitd, append(args, "--config", config, "--root", root,
		"--addr", address, "--oci-worker=true", "--containerd-worker=false", "--oci-worker-binary=runc")...)
}

// StartDocker starts a Docker daemon of its own in a directory of the rig, which
// touches neither the machine's network nor its packet filter: containers have the
// host's network or none.
func (r *Rig) StartDocker(ctx context.Context, name string) (*Daemon, error) {
	program, err := exec.LookPath("dockerd")
	if err != nil {
		return nil, fmt.Errorf("%w (in Debian the package docker.io)", err)
	}
	return r.startDocker(ctx, name, program)
}

// StartDocker26 is StartDocker with the Docker of Debian 13.
func (r *Rig) StartDocker26(ctx context.Context, name string) (*Daemon, error) {
	dir, err := docker26(ctx, r.note)
	if err != nil {
		return nil, err
	}
	return r.startDocker(ctx, name, "env", "PATH="+dir+":"+os.Getenv("PATH"), "dockerd")
}

func (r *Rig) startDocker(ctx context.Context, name string, command ...string) (*Daemon, error) {
	dir := filepath.Join(r.Dir, name)
	root, address := filepath.Join(dir, "root"), "unix://"+filepath.Join(dir, "docker.sock")
	if err := os.MkdirAll(root, 0o700); err != nil {
		return nil, err
	}
	config := filepath.Join(dir, "daemon.json")
	if err := os.WriteFile(config, []byte("{}"), 0o600); err != nil {
		return nil, err
	}
	command = append(command, "--host", address, "--data-root", root, "--exec-root", filepath.Join(dir, "exec"),
		"--pidfile", filepath.Join(dir, "docker.pid"), "--config-file", config,
		"--bridge=none", "--iptables=false", "--ip-forward=false", "--ip-masq=false")
	d, err := start(ctx, root, address, command[0], command[1:]...)
	if err != nil {
		return nil, err
	}
	// The daemon listens before it is ready, but only answers when it is.
	c := http.Client{Timeout: 2 * time.Minute, Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", filepath.Join(dir, "docker.sock"))
	}}}
	pong, err := c.Get("http://docker/_ping")
	if err != nil {
		return nil, errors.Join(fmt.Errorf("dockerd does not answer: %w\n%s", err, d.log), d.Stop())
	}
	return d, pong.Body.Close()
}

// start runs a daemon until it listens.
func start(ctx context.Context, root, address, program string, args ...string) (*Daemon, error) {
	d := &Daemon{Address: address, Root: root, done: make(chan error, 1), log: &buffer{}}
	d.cmd = exec.Command(program, args...)
	d.cmd.Stdout, d.cmd.Stderr = d.log, d.log
	d.cmd.SysProcAttr = kernel.EndWithParent(&syscall.SysProcAttr{Setpgid: true}, syscall.SIGTERM)
	started := make(chan error)
	go func() {
		// The kernel signals the daemon when the thread that started it ends, so keep that
		// thread.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := d.cmd.Start()
		started <- err
		if err == nil {
			d.done <- d.cmd.Wait()
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	deadline := time.Now().Add(60 * time.Second)
	for {
		network, at, _ := strings.Cut(d.Address, "://")
		c, err := net.Dial(network, at)
		if err == nil {
			return d, c.Close()
		}
		select {
		case err := <-d.done:
			return nil, fmt.Errorf("%s ended: %w\n%s", filepath.Base(program), err, d.log)
		case <-ctx.Done():
			return nil, errors.Join(context.Cause(ctx), d.Stop())
		case <-time.After(20 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			return nil, errors.Join(fmt.Errorf("%s does not answer:\n%s", filepath.Base(program), d.log), d.Stop())
		}
	}
}

// DaemonConfig is the settings of a buildkitd that uses the rig's registry.
func (r *Rig) DaemonConfig() string {
	return fmt.Sprintf("[registry.%q]\n  http = true\n", r.Registry.Host)
}

// Kill ends the daemon as a crash would.
func (d *Daemon) Kill() error {
	if err := syscall.Kill(-d.cmd.Process.Pid, syscall.SIGKILL); err != nil {
		return err
	}
	<-d.done
	d.done <- nil
	return nil
}

// Stop ends the daemon and unmounts what a killed one left. It is an error when the
// daemon had ended by itself.
func (d *Daemon) Stop() error {
	var ended error
	select {
	case err := <-d.done:
		if err != nil {
			ended = fmt.Errorf("it ended by itself: %w; the last it wrote:\n%s", err, lastLines(d.log.String(), 30))
		}
	default:
		if err := d.cmd.Process.Signal(syscall.SIGTERM); err != nil {
			return err
		}
		select {
		case <-d.done:
		case <-time.After(20 * time.Second):
			if err := syscall.Kill(-d.cmd.Process.Pid, syscall.SIGKILL); err != nil {
				return err
			}
			<-d.done
		}
	}
	d.done <- nil // a second Stop finds it ended
	for _, m := range mountsBelow(filepath.Dir(d.Root)) {
		if err := kernel.Detach(m); err != nil {
			return errors.Join(ended, fmt.Errorf("unmounting %s: %w", m, err))
		}
	}
	return ended
}

func lastLines(text string, n int) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// CPU returns the time that the daemon and its ended children have used. Source: proc_pid_stat(5).
func (d *Daemon) CPU() (used time.Duration) {
	const tick = 10 * time.Millisecond
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", d.cmd.Process.Pid)) // an ended daemon uses none
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	for i := 11; i < min(15, len(fields)); i++ {
		ticks, _ := strconv.Atoi(string(fields[i]))
		used += time.Duration(ticks) * tick
	}
	return used
}

// Log is what the daemon wrote.
func (d *Daemon) Log() string { return d.log.String() }

// Buildctl runs buildctl with the daemon.
func (r *Rig) Buildctl(ctx context.Context, args ...string) (string, error) {
	return run(ctx, "", nil, r.Tools.Buildctl, append([]string{"--addr", r.Daemon.Address}, args...)...)
}
