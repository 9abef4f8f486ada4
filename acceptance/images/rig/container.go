package rig

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/kernel"
)

// Container is an image that was unpacked, and that runc runs in the network of
// the machine.
type Container struct {
	ID     string
	Bundle string
	// Root is the file system: the image's below, what the container writes above.
	Root  string
	state string
	cmd   *exec.Cmd
	done  chan struct{}
	out   *buffer
}

// Unpack makes a container of an OCI layout. env is added to what the image sets;
// args take the place of the image's command where there are any. An image is
// unpacked once, and its containers share it.
func (r *Rig) Unpack(ctx context.Context, layout, tag string, env []string, args ...string) (*Container, error) {
	index, err := os.ReadFile(filepath.Join(layout, "index.json"))
	if err != nil {
		return nil, err
	}
	lower := filepath.Join(r.Dir, fmt.Sprintf("unpacked-%x", sha256.Sum256(append(index, tag...))))
	if _, err := os.Stat(lower); err != nil {
		if _, err := run(ctx, "", nil, "umoci", "unpack", "--image", layout+":"+tag, lower); err != nil {
			return nil, err
		}
	}
	dir, err := os.MkdirTemp(r.Dir, "container-")
	if err != nil {
		return nil, err
	}
	c := &Container{ID: filepath.Base(dir), Bundle: dir, Root: filepath.Join(dir, "rootfs"), state: filepath.Join(dir, "state"), done: make(chan struct{}), out: &buffer{}}
	upper, work := filepath.Join(dir, "upper"), filepath.Join(dir, "work")
	for _, d := range []string{c.Root, upper, work} {
		if err := os.Mkdir(d, 0o755); err != nil {
			return nil, err
		}
	}
	layers := "lowerdir=" + filepath.Join(lower, "rootfs") + ",upperdir=" + upper + ",workdir=" + work
	if err := kernel.Mount("overlay", c.Root, layers); err != nil {
		return nil, fmt.Errorf("mounting the container's file system: %w", err)
	}
	return c, c.configure(filepath.Join(lower, "config.json"), env, args)
}

// capabilities are those that Docker gives to containers (Docker's documentation, "Runtime
// privilege and Linux capabilities"): servers that start as root switch users with them.
var capabilities = []string{"CAP_AUDIT_WRITE", "CAP_CHOWN", "CAP_DAC_OVERRIDE", "CAP_FOWNER", "CAP_FSETID", "CAP_KILL", "CAP_MKNOD",
	"CAP_NET_BIND_SERVICE", "CAP_NET_RAW", "CAP_SETFCAP", "CAP_SETGID", "CAP_SETPCAP", "CAP_SETUID", "CAP_SYS_CHROOT"}

// configure edits the runtime's settings as umoci wrote them.
func (c *Container) configure(from string, env, args []string) error {
	config, err := readSettings(from)
	if err != nil {
		return err
	}
	process, linux := config.part("process"), config.part("linux")
	process["terminal"] = false
	process["capabilities"] = map[string]any{"bounding": capabilities, "effective": capabilities, "permitted": capabilities}
	all, _ := process["env"].([]any)
	for _, e := range env {
		all = append(all, e)
	}
	process["env"] = all
	if len(args) > 0 {
		process["args"] = args
	}
	var namespaces []any
	list, _ := linux["namespaces"].([]any)
	for _, n := range list {
		if m, _ := n.(map[string]any); m["type"] != "network" && m["type"] != "user" {
			namespaces = append(namespaces, n)
		}
	}
	linux["namespaces"] = namespaces
	linux["cgroupsPath"] = "/clusterform-images/" + c.ID
	delete(linux, "uidMappings")
	delete(linux, "gidMappings")
	return config.write(c.settingsFile())
}

// settings are a runtime's config.json.
type settings map[string]any

func (c *Container) settingsFile() string { return filepath.Join(c.Bundle, "config.json") }

func readSettings(file string) (settings, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var s settings
	if err := json.Unmarshal(data, &s); err != nil {
		return nil, err
	}
	if s.part("process") == nil || s.part("linux") == nil || s.part("root") == nil {
		return nil, errors.New("the runtime's settings lack process, linux or root")
	}
	return s, nil
}

func (s settings) part(name string) map[string]any {
	part, _ := s[name].(map[string]any)
	return part
}

func (s settings) write(file string) error {
	data, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return os.WriteFile(file, data, 0o600)
}

// Start runs the container's program.
func (c *Container) Start() error {
	c.cmd = exec.Command("runc", "--root", c.state, "run", "--bundle", c.Bundle, c.ID)
	c.cmd.Stdout, c.cmd.Stderr = c.out, c.out
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := c.cmd.Start(); err != nil {
		return err
	}
	go func() { c.cmd.Wait(); close(c.done) }()
	return nil
}

// Wait returns the exit status of the program and what it wrote.
func (c *Container) Wait(ctx context.Context) (int, string, error) {
	select {
	case <-c.done:
		return c.cmd.ProcessState.ExitCode(), c.out.String(), nil
	case <-ctx.Done():
		return -1, c.out.String(), errors.Join(context.Cause(ctx), c.Remove())
	}
}

// Answers waits until the program takes connections on a port of the loopback
// address.
func (c *Container) Answers(ctx context.Context, port int) error {
	for {
		conn, err := net.DialTimeout("tcp", fmt.Sprintf("127.0.0.1:%d", port), time.Second)
		if err == nil {
			return conn.Close()
		}
		select {
		case <-c.done:
			return fmt.Errorf("the program ended with status %d: %s", c.cmd.ProcessState.ExitCode(), c.out)
		case <-ctx.Done():
			return fmt.Errorf("port %d: %w; the program wrote: %s", port, err, c.out)
		case <-time.After(30 * time.Millisecond):
		}
	}
}

// Signal sends the program a signal, as a runtime does that stops it.
func (c *Container) Signal(ctx context.Context, name string) error {
	_, err := run(ctx, "", nil, "runc", "--root", c.state, "kill", c.ID, name)
	return err
}

// Exec runs another program in the running container.
func (c *Container) Exec(ctx context.Context, args ...string) (string, error) {
	return run(ctx, "", nil, "runc", append([]string{"--root", c.state, "exec", c.ID}, args...)...)
}

// Remove ends the program if it runs still, and deletes the container.
func (c *Container) Remove() error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	var errs []error
	if c.cmd != nil {
		out, err := run(ctx, "", nil, "runc", "--root", c.state, "delete", "--force", c.ID)
		if err != nil && !strings.Contains(out, "does not exist") {
			errs = append(errs, err)
		}
		<-c.done
	}
	if err := kernel.Detach(c.Root); err != nil {
		return errors.Join(append(errs, err)...)
	}
	return errors.Join(append(errs, os.RemoveAll(c.Bundle))...)
}

// FreePort is a port of the loopback address that nothing listens on.
func FreePort() (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	return l.Addr().(*net.TCPAddr).Port, l.Close()
}
