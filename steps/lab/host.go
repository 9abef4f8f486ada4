package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// furnishing is what every host of a lab gets besides the base.
type furnishing struct {
	authorizedKey string // public key line
	password      string // of UserOpsPassword
	passwordHash  string // in the form of /etc/shadow
	resolvConf    string
	hosts         []Host
}

// layers are the directories of a host that make an overlay of the base.
var layers = []string{"upper", "work", "root"}

// clearLayers removes the files that an interrupted setup left.
func clearLayers(dir string) error {
	return errors.Join(os.RemoveAll(filepath.Join(dir, "upper")), os.RemoveAll(filepath.Join(dir, "work")))
}

// mountLayers mounts the base at a host's root, with the host's own files over it.
func mountLayers(s *State, h Host) error {
	dir := hostDir(s.Dir, h.Name)
	for _, d := range layers {
		if err := os.MkdirAll(filepath.Join(dir, d), 0o755); err != nil {
			return err
		}
	}
	return mountOverlay(s.Base, filepath.Join(dir, "upper"), filepath.Join(dir, "work"), filepath.Join(dir, "root"))
}

// ownFiles writes the files that a host doesn't share with the others.
func ownFiles(ctx context.Context, root string, h Host, f furnishing) error {
	if err := hostKeys(ctx, root, h); err != nil {
		return err
	}
	if err := writeIn(root, "/etc/hostname", h.Name+"\n", 0o644); err != nil {
		return err
	}
	if err := writeIn(root, "/etc/resolv.conf", f.resolvConf, 0o644); err != nil {
		return err
	}
	if err := updateHosts(root, f.hosts); err != nil {
		return err
	}
	if err := setPassword(root, UserOpsPassword, f.passwordHash); err != nil {
		return err
	}
	for _, user := range []string{"root", UserOps, UserOpsPassword} {
		if err := authorize(root, user, f.authorizedKey); err != nil {
			return err
		}
	}
	return nil
}

// hostKeys makes the keys of a host's SSH server.
func hostKeys(ctx context.Context, root string, h Host) error {
	for _, kind := range []string{"ed25519", "ecdsa"} {
		key := filepath.Join(root, "etc/ssh/ssh_host_"+kind+"_key")
		if _, err := run(ctx, time.Minute, "", "ssh-keygen", "-q", "-t", kind, "-N", "", "-C", "root@"+h.Name, "-f", key); err != nil {
			return err
		}
	}
	return nil
}

func removeIfThere(path string) error {
	if err := os.Remove(path); err != nil && !os.IsNotExist(err) {
		return err
	}
	return nil
}

func updateHosts(root string, hosts []Host) error {
	path := filepath.Join(root, "etc/hosts")
	before, err := os.ReadFile(path)
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	after := etcHosts(string(before), hosts)
	if after == string(before) {
		return nil
	}
	return replaceFile(path, []byte(after), 0o644)
}

// account returns the fields of a user in a file such as /etc/passwd.
func account(root, file, user string) ([]string, string, error) {
	data, err := os.ReadFile(filepath.Join(root, file))
	if err != nil {
		return nil, "", err
	}
	for line := range strings.SplitSeq(string(data), "\n") {
		if f := strings.Split(line, ":"); f[0] == user && len(f) > 6 {
			return f, string(data), nil
		}
	}
	return nil, "", fmt.Errorf("user %q is missing in the base's %s", user, file)
}

func setPassword(root, user, hash string) error {
	f, text, err := account(root, "etc/shadow", user)
	if err != nil {
		return err
	}
	old := strings.Join(f, ":")
	f[1] = hash
	path := filepath.Join(root, "etc/shadow")
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	// Write in place, so that the file keeps its owner and group.
	return os.WriteFile(path, []byte(strings.Replace(text, old, strings.Join(f, ":"), 1)), info.Mode())
}

// authorize lets the lab's key log in as a user.
func authorize(root, user, key string) error {
	f, _, err := account(root, "etc/passwd", user)
	if err != nil {
		return err
	}
	var uid, gid int
	if _, err := fmt.Sscan(f[2], &uid); err != nil {
		return err
	}
	if _, err := fmt.Sscan(f[3], &gid); err != nil {
		return err
	}
	dir := filepath.Join(root, f[5], ".ssh")
	file := filepath.Join(dir, "authorized_keys")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(file, []byte(key), 0o600); err != nil {
		return err
	}
	return errors.Join(os.Chown(dir, uid, gid), os.Chown(file, uid, gid))
}

// publicKeys reads the public host keys of a host.
func publicKeys(s *State, host string) ([]string, error) {
	files, err := filepath.Glob(filepath.Join(hostDir(s.Dir, host), "upper/etc/ssh/ssh_host_*_key.pub"))
	if err != nil {
		return nil, err
	}
	var keys []string
	for _, f := range files {
		data, err := os.ReadFile(f)
		if err != nil {
			return nil, err
		}
		keys = append(keys, string(data))
	}
	return keys, nil
}

// boot starts the supervisor of a host that isn't running.
func boot(s *State, h Host) error {
	script := scriptPath(s.Dir, h.Name)
	err := errors.Join(
		// Left by a container that was ended; systemd-nspawn of systemd 255 and
		// later refuses to start over a mount of its own.
		removeNspawnTraces(machineName(s.Name, h.Name)),
		replaceFile(script, []byte(runScript(s, h, hostGroups(s.Name, h.Name))), 0o755),
	)
	if err != nil {
		return err
	}
	_, err = startDetached(supervisorLock(s.Dir, h.Name), consolePath(s.Dir, h.Name), "/bin/sh", script)
	return err
}

// startDetached starts a process that outlives this one. The returned channel reports the end
// of the process while this one lives.
//
// The process holds the lock from before it exists until it ends. So later runs know about it,
// even if this one is killed at any moment. It has the lock as descriptor 3 and must not pass
// it on.
func startDetached(lockFile, logFile, name string, args ...string) (<-chan error, error) {
	alive, err := os.OpenFile(lockFile, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	defer alive.Close()
	if ok, err := own(alive); !ok {
		return nil, errors.Join(err, fmt.Errorf("%s is locked by a process that runs already", lockFile))
	}
	log, err := os.OpenFile(logFile, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command(locate(name), args...)
	cmd.Dir = "/"
	// Pass nothing of the caller's environment: it would stay readable in /proc for as long as
	// the lab lives, and systemd-nspawn acts on some of it.
	cmd.Env = []string{"PATH=" + searchPath, "LC_ALL=C.UTF-8"}
	cmd.Stdout, cmd.Stderr = log, log
	cmd.ExtraFiles = []*os.File{alive}
	detach(cmd)
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }() // or it stays a zombie while this process lives
	return ended, nil
}

// awaitSSH waits until the SSH server of a host greets.
func awaitSSH(ctx context.Context, s *State, h Host, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		last := greeted(ctx, h)
		if last == nil {
			return nil
		}
		if up, err := running(s.Dir, h.Name); err != nil {
			return err
		} else if !up {
			return failHost(h.Name, "Host ended while it booted", "Host %q of lab %q stopped before its SSH server answered. Its console, kept in %s, ends with:\n%s", h.Name, s.Name, consolePath(s.Dir, h.Name), consoleTail(s, h))
		}
		select {
		case <-ctx.Done():
			return failHost(h.Name, "Host did not come up", "The SSH server of host %q (%s) did not answer within %s; the last try gave: %v. Its console, kept in %s, ends with:\n%s", h.Name, h.Address, limit, last, consolePath(s.Dir, h.Name), consoleTail(s, h))
		case <-time.After(75 * time.Millisecond):
		}
	}
}

// greeted connects to a host's SSH port and reads the beginning of its greeting.
func greeted(ctx context.Context, h Host) error {
	conn, err := (&net.Dialer{Timeout: 2*time.Second + 2*h.Delay}).DialContext(ctx, "tcp", net.JoinHostPort(h.Address.String(), "22"))
	if err != nil {
		return err
	}
	defer conn.Close()
	// A virtual machine without KVM takes seconds to start a process.
	conn.SetDeadline(time.Now().Add(20*time.Second + 2*h.Delay))
	buf := make([]byte, 4)
	if n, err := conn.Read(buf); err != nil {
		return err
	} else if string(buf[:n]) != "SSH-" {
		return fmt.Errorf("port 22 answered %q", buf[:n])
	}
	return nil
}

func consoleTail(s *State, h Host) string {
	data, err := os.ReadFile(consolePath(s.Dir, h.Name))
	if err != nil {
		return "    " + err.Error()
	}
	return lastLines(string(data), 15)
}
