package run

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/ssh"
)

// Hosts are the lanes of a configuration's hosts, for one run.
type Hosts interface {
	plan.Lanes
	// LockStatus tells who holds the lock of a host; BreakLock frees it and
	// tells who held it.
	LockStatus(ctx context.Context, host string) (plan.LockState, error)
	BreakLock(ctx context.Context, host string) (plan.LockState, error)
	// Close ends every session in an orderly way.
	Close()
}

// HostOptions say how to reach hosts.
type HostOptions struct {
	// Ask gets a passphrase, password or code from the user. It is nil if the run can't ask.
	Ask func(ctx context.Context, question string, echo bool) (string, error)
	// Keep leaves connections open for later runs, until they are unused for so long.
	Keep time.Duration
	// ReadTimeout is that of ssh.Options.
	ReadTimeout time.Duration
}

// SSH are the hosts of a configuration over SSH.
func SSH(res *eval.Result, o HostOptions) (Hosts, diag.List) {
	targets := map[string]ssh.Target{}
	var ds diag.List
	checked := map[string]bool{"": true, "none": true}
	for _, name := range slices.Sorted(maps.Keys(res.Hosts)) {
		h := res.Hosts[name]
		targets[name] = target(h, cmp.Or(h.Dir, res.Dir))
		if file := targets[name].ConfigFile; !checked[file] && !strings.HasPrefix(file, "~") {
			checked[file] = true
			if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
				ds = append(ds, diag.Warnf(h.SSH.ConfigFile.At, "SSH configuration is missing", "%s doesn't exist, "+
					"so the hosts that use it are unreachable. Correct config_file, or remove it.", file)...)
			}
		}
	}
	login := func(block providers.SSH) ssh.Target { return target(&providers.Host{SSH: block}, res.Dir) }
	return ssh.New(targets, ssh.Options{Name: res.Name, Secrets: res.Secrets, Left: login(res.SSH),
		OtherLogins: providers.Map(res.OtherSSH, login), Prompt: o.Ask, Keep: o.Keep, ReadTimeout: o.ReadTimeout}), ds
}

// target takes the connection settings of a host block. Relative paths are
// relative to the configuration, so that it works from any directory.
func target(h *providers.Host, dir string) ssh.Target {
	path := func(p string) string {
		if p == "" || p == "none" || filepath.IsAbs(p) || strings.HasPrefix(p, "~") {
			return p
		}
		return filepath.Join(dir, p)
	}
	paths := func(list []string) []string {
		var out []string
		for _, p := range list {
			out = append(out, path(p))
		}
		return out
	}
	s := h.SSH
	t := ssh.Target{
		Name: h.Name, Address: h.Address, Port: s.Port.V, User: s.User.V,
		Identities: paths(s.Identity.V), Certificate: path(s.Certificate.V),
		Password: s.Password.V, Passphrase: s.Passphrase.V,
		Sudo: s.Sudo.V, SudoUser: s.SudoUser.V, SudoPassword: s.SudoPassword.V,
		ProxyJump: s.ProxyJump.V, KnownHosts: paths(s.KnownHosts.V), HostKeyCheck: s.HostKeyCheck.V,
		ConfigFile: path(s.ConfigFile.V), ConnectTimeout: s.ConnectTimeout.V.Duration, KeepAlive: s.KeepAlive.V.Duration,
	}
	if s.IdentitiesOnly.Set {
		t.IdentitiesOnly = &s.IdentitiesOnly.V
	}
	return t
}
