package take

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan/codec"
)

// This file finds what somebody added to a distribution. It was added on purpose, even if no probe uses it.

var (
	// ownPlaces are where people put the files of their apps. Source: the Filesystem Hierarchy Standard 3.0.
	ownPlaces = []string{"/*", "/{home,opt,root,srv}/*", "/usr/local/{bin,etc,lib,sbin,share}/*", "/usr/src/*",
		"/var/www"}
	// packagePlaces also have such files, among those of packages.
	packagePlaces = []string{"/{etc,run,var}/*", "/var/{cache,lib,log,spool}/*", "/usr/{bin,lib,sbin,share}/*"}
	// byproducts are what the installations of Debian and Alpine, and the tools of a build, leave in these places.
	byproducts = []string{"/etc/{*-,.pwd.lock,environment,fstab,motd,networks,opt,profile,shells,sub?id,apk}",
		"/etc/{ca-certificates.conf,locale.gen,mailcap,papersize}", "/run/adduser", "/usr/sbin/{initctl,policy-rc.d}",
		"/var/{mail,lib/{apt,dpkg,shells.state}}", "/var/log/{*.log,?tmp,faillog,lastlog}", "/var/cache/fontconfig",
		"/root/.{bashrc,profile,bash_history,cache,conda,gnupg,npm,wget-hsts}"}
	// prepared are directories that installations make for the administrator, who may leave them empty.
	prepared = []string{"/usr/local/{lib,share}/*"}
)

// smallPlace is the size up to which an added file or directory is kept without being used.
const smallPlace = 5 << 20

// takeAdded takes the small places that somebody added.
func (a *advisor) takeAdded() {
	for _, n := range a.addedPlaces() {
		if !a.satisfies(Access{Use: Opens, Path: n.path}) && sizeOf(a.find(n.path)) <= smallPlace {
			a.addPath(n.path)
		}
	}
}

// addedPlaces returns the entries of ownPlaces and packagePlaces that somebody added.
func (a *advisor) addedPlaces() (places []*node) {
	add := func(patterns []string, isAdded func(*node) bool) {
		for _, pattern := range patterns {
			for _, file := range a.glob(pattern) {
				if a.servesApps(file) && isAdded(a.entry(file)) {
					places = append(places, a.entry(file))
				}
			}
		}
	}
	add(ownPlaces, func(n *node) bool { return !matches(prepared, n.path) || sizeOf(a.find(n.path)) > 0 })
	if slices.ContainsFunc(a.packages.packages, func(p *pkg) bool { return !p.isConda() }) {
		add(packagePlaces, func(n *node) bool { return n.Link == "" && !a.isListed(n) })
	}
	return places
}

// servesApps reports whether a path leads to files that one app may have for itself.
func (a *advisor) servesApps(file string) bool {
	n := a.find(file)
	if n == nil || !n.Mode.IsRegular() && !n.Mode.IsDir() || n.path == "/root" || a.isShared(n) {
		return false
	}
	return !minimal.Covers(slices.Concat(incidental, tried, byproducts), file)
}

// loginFiles are what the modules of PAM read. Without them PAM refuses every account, also for a login by key or a
// job of cron. Sources: pam_unix(8), pam_env(8) and pam_limits(8).
var loginFiles = []string{"/etc/shadow", "/etc/security"}

// takeLogins completes an image with PAM. The added users also get their shells.
func (a *advisor) takeLogins() {
	if services := a.find("/etc/pam.d"); services == nil || !a.present(services) || !a.switchesUser {
		return
	}
	for _, file := range loginFiles {
		if a.lacks(file) {
			a.addPath(file)
		}
	}
	table := a.text("/etc/passwd")
	system := systemUsers(table)
	for line := range strings.Lines(table) {
		f := strings.Split(strings.TrimSpace(line), ":")
		if len(f) == 7 && !slices.Contains(system, f[0]) {
			a.cover([]Access{{Use: Executes, Path: f[6]}}, true)
		}
	}
}

// Omission is a package or a place that somebody added to a stage, and of which a step takes nothing.
type Omission struct {
	Name string // a place begins with a slash
	Size int64
	// Expected says that UsedOnly would take it without any probe, or that a taken script starts it.
	Expected bool
}

func (o Omission) String() string {
	if path.IsAbs(o.Name) {
		return fmt.Sprintf("%s (%s)", o.Name, codec.Size(o.Size))
	}
	return fmt.Sprintf("the package %s (%s)", o.Name, codec.Size(o.Size))
}

// omitted leaves out the tools of a build, and what the step excludes.
func (s *selection) omitted() (out []Omission) {
	defer func(dirs []string) { s.layer.Path = dirs }(s.layer.Path) // looking for programs adds to it
	a := advisor{selection: s}
	started := map[*node]bool{}
	for _, x := range a.usesOfOwnScripts(map[*node]bool{}) {
		started[s.find(x.Path)] = true
	}
	used, _ := s.usedPackages()
	for _, p := range a.chosenPackages() {
		if slices.Contains(used, p) || p.kind() != "" {
			continue
		}
		o := Omission{Name: p.name}
		for _, file := range p.files {
			if a.lacksWorking(file) {
				o.Size += s.entry(file).bytes()
				o.Expected = o.Expected || started[s.find(file)]
			}
		}
		if o.Size > 0 && !slices.Contains(out, o) {
			out = append(out, o)
		}
	}
	for _, n := range a.addedPlaces() {
		if !a.present(n) && !s.excluded(n.path) {
			size := sizeOf(s.find(n.path))
			out = append(out, Omission{n.path, size, size <= smallPlace && !strings.HasPrefix(n.Name, ".")})
		}
	}
	return out
}
