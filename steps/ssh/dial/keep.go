package dial

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// keeper leaves connections to hosts for later runs: when this run ends, the installed ssh logs in
// to them once more and shares its connection (ControlPersist in ssh_config(5)). It ends by itself
// when nobody has used the connection for a while.
type keeper struct {
	period time.Duration // 0 keeps none
	ssh    map[string]*exec.Cmd
}

// socket is where the connection to a host is shared that earlier runs have kept; "" if this run
// keeps none. Its name stands for everything that decides who logs in where and how, so that a
// run with other settings logs in anew.
func (k *keeper) socket(h *host) string {
	if k.period == 0 || len(h.jumps) > 0 || h.command != "" {
		return ""
	}
	dir, err := socketDir()
	if err != nil {
		return ""
	}
	sum := sha256.Sum256([]byte(strings.Join(append(h.sshArgs(), h.set.HostName), "\x00")))
	return filepath.Join(dir, hex.EncodeToString(sum[:8]))
}

// socketDir is a directory that nobody else can enter.
func socketDir() (string, error) {
	base := os.Getenv("XDG_RUNTIME_DIR")
	if base == "" {
		var err error
		if base, err = os.UserCacheDir(); err != nil {
			return "", err
		}
	}
	dir := filepath.Join(base, "clusterform", "ssh")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	if info, err := os.Lstat(dir); err != nil || !info.IsDir() || info.Mode().Perm()&0o077 != 0 {
		return "", errors.Join(err, fmt.Errorf("%s must be a directory that only you can enter", dir))
	}
	return dir, nil
}

// later notes that ssh can log in to a host without asking anybody.
func (k *keeper) later(h *host) {
	path := k.socket(h)
	if path == "" {
		return
	}
	// An ssh that only kept the connection would stay forever if another one were faster. This one
	// runs a command, and ends after it unless it shares its connection.
	args := slices.Concat(h.sshArgs(), []string{"-o", "ControlMaster=auto", "-o", "ControlPath=" + literal(path),
		"-o", fmt.Sprintf("ControlPersist=%d", max(1, int(k.period.Seconds()))), "-n", "-T", "--", h.set.HostName, "true"})
	if k.ssh == nil {
		k.ssh = map[string]*exec.Cmd{}
	}
	k.ssh[path] = exec.Command("ssh", args...)
}

// start logs in to the hosts, and doesn't wait for that.
// If ssh can't be started, the next run logs in itself.
func (k *keeper) start() {
	for _, cmd := range k.ssh {
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // it outlives this program and its terminal
		if cmd.Start() == nil {
			_ = cmd.Process.Release()
		}
	}
	k.ssh = nil
}

// sshArgs are the settings of a host for ssh, which must not read its own files: those of the
// configuration override them. It never asks and accepts known host keys only.
func (h *host) sshArgs() []string {
	args := []string{"-F", os.DevNull, "-l", h.user(), "-p", strconv.Itoa(h.set.Port)}
	set := func(name, value string) {
		if value != "" {
			args = append(args, "-o", name+"="+value)
		}
	}
	for _, p := range h.identities {
		args = append(args, "-i", literal(p))
	}
	for _, p := range h.certs {
		set("CertificateFile", quoted(p))
	}
	known := make([]string, len(h.known))
	for i, p := range h.known {
		known[i] = quoted(p)
	}
	set("UserKnownHostsFile", strings.Join(known, " "))
	set("GlobalKnownHostsFile", os.DevNull)
	set("RevokedHostKeys", quoted(h.set.RevokedHostKeys))
	set("HostKeyAlias", h.set.HostKeyAlias)
	set("HostKeyAlgorithms", h.set.HostKeyAlgorithms)
	set("StrictHostKeyChecking", "yes")
	set("BatchMode", "yes")
	set("PreferredAuthentications", "publickey")
	if h.only {
		set("IdentitiesOnly", "yes")
	}
	switch {
	case h.set.NoAgent:
		set("IdentityAgent", "none")
	case h.set.IdentityAgent != "":
		set("IdentityAgent", quoted(h.set.IdentityAgent))
	}
	set("BindAddress", h.set.BindAddress)
	set("AddressFamily", map[string]string{"tcp4": "inet", "tcp6": "inet6"}[h.set.AddressFamily])
	set("ConnectTimeout", strconv.Itoa(max(1, int(h.timeout.Seconds()))))
	set("ServerAliveInterval", strconv.Itoa(max(1, int(h.alive.Seconds()))))
	set("ServerAliveCountMax", strconv.Itoa(h.aliveMax))
	return args
}

// literal keeps ssh from expanding a path.
func literal(path string) string { return strings.ReplaceAll(path, "%", "%%") }

// quoted is literal for a setting that ssh splits into words.
func quoted(path string) string {
	if path == "" {
		return ""
	}
	return `"` + literal(path) + `"`
}
