package builder

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/containerd/platforms"
	"golang.org/x/sys/unix"

	"github.com/clusterform/clusterform/plan/limits"
)

// Finding is one thing that was looked at on this machine.
type Finding struct {
	Name string `json:"name"`
	// State is "ok", "missing" (something else may do) or "bad" (this way is
	// closed).
	State string `json:"state"`
	Text  string `json:"text"`
	Do    string `json:"do,omitempty"`
}

const (
	stateOK      = "ok"
	stateMissing = "missing"
	stateBad     = "bad"
)

// Doctor says which ways to a builder are open on this machine and what closes the
// others; c is the builder that was found, or tried says why there is none.
func (f *Finder) Doctor(c *Conn, tried *NotFound) []Finding {
	var list []Finding
	if c != nil {
		text := c.Address + " answers"
		if c.daemon != nil {
			text = "started for the run, and it answers"
		}
		list = append(list, Finding{"builder", stateOK, text, ""}, emulation(c))
	} else {
		for _, a := range tried.tried {
			list = append(list, Finding{"builder " + a.address, stateBad, a.answer, ""})
		}
	}
	list = append(list, f.programs()...)
	if os.Getuid() != 0 {
		list = append(list, f.rootless()...)
	}
	return append(list, cgroups(), sockets(), f.overlay())
}

func emulation(c *Conn) Finding {
	var all []string
	for _, p := range c.runs() {
		all = append(all, platforms.FormatAll(p))
	}
	f := Finding{"platforms", stateOK, "it runs programs for " + strings.Join(all, ", "), ""}
	if !strings.Contains(f.Text, "arm64") || !strings.Contains(f.Text, "amd64") {
		f.Do = "For other platforms, install qemu-user-static with binfmt on its machine (packages qemu-user-static and binfmt-support on Debian)."
	}
	return f
}

// programs are what a builder that is started for the run is made of.
func (f *Finder) programs() []Finding {
	var out []Finding
	one := func(name, use, do string, names ...string) {
		if p, err := f.look(names...); err == nil {
			out = append(out, Finding{name, stateOK, p, ""})
			return
		}
		out = append(out, Finding{name, stateMissing, "none on PATH: " + use, do})
	}
	one("buildkitd", "clusterform can't start a builder for the run", "Install BuildKit (github.com/moby/buildkit), or set BUILDKIT_HOST to a running builder.", "buildkitd")
	one("runtime", "a buildkitd started here can't run steps", "Install runc (package runc on Debian).", "runc", "buildkit-runc", "crun")
	one("git", "SOURCE_DATE_EPOCH can't be taken from the last commit", "Install git, or set SOURCE_DATE_EPOCH.", "git")
	return out
}

// rootless is what a buildkitd without root needs.
func (f *Finder) rootless() []Finding {
	var out []Finding
	if _, err := f.look("rootlesskit"); err == nil {
		out = append(out, Finding{"rootlesskit", stateOK, "it is on PATH", ""})
	} else {
		out = append(out, Finding{"rootlesskit", stateMissing, "it isn't on PATH, and buildkitd needs it to run without root", "Install rootlesskit (package rootlesskit on Debian)."})
	}
	out = append(out, userNamespaces())
	for _, h := range []string{"newuidmap", "newgidmap"} {
		p, err := f.look(h)
		f := Finding{h, stateOK, p, ""}
		if err != nil {
			f = Finding{h, stateBad, "it isn't on PATH, so that a user namespace is limited to one user", "Install it (package uidmap on Debian)."}
		} else if info, err := os.Stat(p); err == nil && info.Mode()&os.ModeSetuid == 0 {
			f.State, f.Text, f.Do = stateMissing, p+" has neither the setuid bit nor, apparently, the capability it needs", "Reinstall the package uidmap."
		}
		out = append(out, f)
	}
	who := "this user"
	if u, err := user.Current(); err == nil {
		who = u.Username
	}
	for _, file := range []string{"/etc/subuid", "/etc/subgid"} {
		n := subordinate(file, who)
		f := Finding{file, stateOK, fmt.Sprintf("%s has %d of them", who, n), ""}
		if n < 65536 {
			f.State, f.Do = stateBad, fmt.Sprintf("As root: usermod --add-subuids 100000-165535 --add-subgids 100000-165535 %s", who)
		}
		out = append(out, f)
	}
	return out
}

func userNamespaces() Finding {
	f := Finding{"user namespaces", stateOK, "they may be made", ""}
	for _, k := range []struct{ file, bad, do string }{
		{"/proc/sys/user/max_user_namespaces", "0", "As root: sysctl -w user.max_user_namespaces=28633"},
		{"/proc/sys/kernel/unprivileged_userns_clone", "0", "As root: sysctl -w kernel.unprivileged_userns_clone=1"},
		{"/proc/sys/kernel/apparmor_restrict_unprivileged_userns", "1", "As root: sysctl -w kernel.apparmor_restrict_unprivileged_userns=0, or give rootlesskit an AppArmor profile that allows them"},
	} {
		if b, err := limits.ReadSmall(k.file); err == nil && strings.TrimSpace(string(b)) == k.bad {
			return Finding{f.Name, stateBad, fmt.Sprintf("%s is %s, which disables them for users", k.file, k.bad), k.do}
		}
	}
	return f
}

// subordinate counts the ids that a user may map.
func subordinate(file, who string) int {
	text, _ := limits.ReadSmall(file) // without it there are none
	n := 0
	for line := range strings.SplitSeq(string(text), "\n") {
		parts := strings.Split(line, ":")
		if len(parts) == 3 && (parts[0] == who || parts[0] == strconv.Itoa(os.Getuid())) {
			if c, err := strconv.Atoi(parts[2]); err == nil {
				n += c
			}
		}
	}
	return n
}

func cgroups() Finding {
	if b, err := os.ReadFile("/sys/fs/cgroup/cgroup.controllers"); err == nil {
		return Finding{"cgroups", stateOK, "version 2, with " + strings.TrimSpace(string(b)), ""}
	}
	if list, err := os.ReadDir("/sys/fs/cgroup"); err == nil && len(list) > 0 {
		f := Finding{"cgroups", stateOK, "version 1", ""}
		if os.Getuid() != 0 {
			f.State, f.Do = stateMissing, "With version 1, steps of a rootless builder have no resource limits; boot with systemd.unified_cgroup_hierarchy=1 for version 2."
		}
		return f
	}
	return Finding{"cgroups", stateMissing, "/sys/fs/cgroup is empty: steps run without resource limits", "Mount it: mount -t cgroup2 none /sys/fs/cgroup"}
}

// sockets are those of builders that run here, and whether this user may open them.
func sockets() Finding {
	f := Finding{"sockets", stateMissing, "no buildkitd or dockerd listens here", ""}
	for _, p := range []string{"/run/buildkit/buildkitd.sock", "/var/run/docker.sock"} {
		info, err := os.Stat(p)
		if err != nil {
			continue
		}
		if unix.Access(p, unix.W_OK) == nil {
			return Finding{f.Name, stateOK, p + " may be opened", ""}
		}
		f.State, f.Text = stateBad, fmt.Sprintf("%s exists (%s), but this user can't open it", p, info.Mode())
		f.Do = "Add the user to the group of the socket (docker, buildkit) and log in again."
	}
	return f
}

// overlay says where the builder's cache is, and whether the kernel supports overlayfs, without
// which layers are copied.
func (f *Finder) overlay() Finding {
	dir := filepath.Join(f.Cache, "buildkit")
	b, err := os.ReadFile("/proc/filesystems")
	switch {
	case err != nil:
		return Finding{"overlayfs", stateMissing, "can't check whether the kernel supports it", ""}
	case !strings.Contains(string(b), "overlay"):
		return Finding{"overlayfs", stateMissing, "the kernel doesn't support it, or hasn't loaded it: layers in " + dir + " are copied, which takes time and disk space", "As root: modprobe overlay; or install fuse-overlayfs."}
	}
	return Finding{"overlayfs", stateOK, "layers are kept in " + dir, ""}
}
