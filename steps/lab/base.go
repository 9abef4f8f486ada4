package lab

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// recipe must change whenever buildBase makes something else from the same input.
const recipe = "2"

// basePackages are what a host needs to boot, be reached and be administered.
var basePackages = []string{"openssh-server", "sudo", "iproute2", "procps", "ca-certificates"}

// initPackages are those of the init system.
func initPackages(sysv bool) []string {
	if sysv {
		return []string{"sysvinit-core", "initscripts"}
	}
	return []string{"systemd", "systemd-sysv", "dbus"}
}

// baseInput is everything a base depends on; its digest is the base's key.
type baseInput struct {
	Recipe   string
	Suite    string
	SysV     bool `json:",omitempty"`
	Packages []string
	Hollow   []string `json:",omitempty"`
	Offers   []string `json:",omitempty"`
	Kernel   string   `json:",omitempty"` // package with a kernel for virtual machines
	Sources  string
	Apt      []string          // settings, one statement each
	CAs      map[string]string // certificates the machine trusts besides the usual ones, by file name
	Keys     map[string]string // key files named in Sources, by path
}

func (b baseInput) key() string {
	data, err := json.Marshal(b)
	if err != nil {
		panic(err) // strings and maps of strings always marshal
	}
	sum := sha256.Sum256(data)
	return b.Suite + "-" + hex.EncodeToString(sum[:6])
}

// gatherBase reads from the machine what a base is made from.
func gatherBase(ctx context.Context, spec BaseSpec) (baseInput, error) {
	in := baseInput{Recipe: recipe, CAs: map[string]string{}, Keys: map[string]string{}}
	release, err := os.ReadFile("/etc/os-release")
	if err != nil {
		return in, err
	}
	machine := osRelease(string(release))["VERSION_CODENAME"]
	in.Suite = spec.Suite
	if in.Suite == "" {
		in.Suite = machine
	}
	all, err := machineSources("/etc/apt")
	if err != nil {
		return in, err
	}
	kept := archiveOnly(all, machine, in.Suite, listOrigin)
	if spec.Sources != "" {
		kept = parseDeb822(spec.Sources)
	}
	if len(kept) == 0 {
		return in, fail("No package source for the lab", "None of the %d entries in /etc/apt/sources.list and /etc/apt/sources.list.d is one of the Debian or Ubuntu archive for %q; hosts could not be made from them. Add the archive's entry for this release.", len(all), machine)
	}
	in.Sources = renderSources(kept)
	in.SysV = spec.SysV
	in.Packages = slices.Concat(initPackages(spec.SysV), basePackages, spec.Packages)
	in.Hollow, in.Offers = spec.Hollow, spec.Offers
	if spec.kernel {
		in.Kernel = kernelOf(in.Sources)
		in.Packages, in.Hollow = append(in.Packages, in.Kernel), slices.Concat(in.Hollow, []string{noInitrd})
	}
	for _, s := range kept {
		if !strings.HasPrefix(s.SignedBy, "/") {
			continue
		}
		for _, f := range strings.FieldsFunc(s.SignedBy, func(r rune) bool { return r == ',' || r == ' ' }) {
			data, err := os.ReadFile(f)
			if err != nil {
				return in, err
			}
			in.Keys[f] = string(data)
		}
	}
	cas, err := filepath.Glob("/usr/local/share/ca-certificates/*.crt")
	if err != nil {
		return in, err
	}
	for _, f := range cas {
		data, err := os.ReadFile(f)
		if err != nil {
			return in, err
		}
		in.CAs[filepath.Base(f)] = string(data)
	}
	dump, err := run(ctx, 20*time.Second, "", "apt-config", "dump")
	if err != nil {
		return in, err
	}
	in.Apt = proxySettings(dump)
	for _, scheme := range []string{"http", "https"} {
		if proxy := os.Getenv(scheme + "_proxy"); proxy != "" && !strings.Contains(proxy, `"`) {
			in.Apt = append(in.Apt, fmt.Sprintf("Acquire::%s::Proxy %q;", scheme, proxy))
		}
	}
	return in, nil
}

// chooseBase sets the base file system of a lab. A lab with hosts keeps the one
// it has: files a host changed are kept as differences to it.
func chooseBase(ctx context.Context, spec Spec, s *State, note func(stage, detail string)) error {
	in, err := gatherBase(ctx, spec.Base)
	if err != nil {
		return err
	}
	if len(s.Hosts) == 0 {
		s.SysV = spec.Base.SysV
		s.Base, err = ensureBase(ctx, spec, in, note)
		return err
	}
	if _, err := os.Stat(s.Base); err != nil {
		return fail("Base of the lab is gone", "The hosts of lab %q stand on %s, which was deleted. Take the lab down and make it again.", s.Name, s.Base)
	}
	if name := filepath.Base(filepath.Dir(s.Base)); !strings.HasPrefix(name, in.key()+"-") {
		note("note", fmt.Sprintf("the lab keeps the base it was made from (%s), although another suite, other packages or sources are wanted now; take it down to have them", name))
	}
	return nil
}

// ensureBase returns the directory of a base file system for the input, building
// it when none is cached or the cached one is too old, and notes that the lab
// stands on it.
func ensureBase(ctx context.Context, spec Spec, in baseInput, note func(stage, detail string)) (string, error) {
	if err := sweepBuilds(spec.Cache); err != nil {
		return "", err
	}
	// Several runs may build bases at the same time, but deleting from the cache needs it
	// alone.
	cache, err := share(ctx, filepath.Join(spec.Cache, "lock"), func() { note("base", "waiting for another run that clears the cache") })
	if err != nil {
		return "", err
	}
	defer cache.release()
	bases := filepath.Join(spec.Cache, "bases")
	lock, err := acquire(ctx, filepath.Join(bases, in.key()+".lock"), func() { note("base", "waiting for another run that builds this base") })
	if err != nil {
		return "", err
	}
	defer lock.release()
	chosen, built := newestBase(bases, in.key())
	if chosen != "" && time.Since(built) < spec.Base.MaxAge {
		note("base", "cached "+filepath.Base(chosen))
	} else {
		note("base", "building "+in.key()+" with mmdebstrap; this takes half a minute or more")
		fresh, err := buildBase(ctx, bases, in)
		switch {
		case err == nil:
			note("base", "built "+filepath.Base(fresh))
			removeOldBases(bases, in.key(), fresh)
			chosen = fresh
		case chosen != "" && ctx.Err() == nil:
			note("note", fmt.Sprintf("the base could not be built anew (%v); the one of %s is used", err, built.Format(time.DateOnly)))
		default:
			return "", fmt.Errorf("building the base file system: %w", err)
		}
	}
	return filepath.Join(chosen, "rootfs"), writeIn(chosen, "/used-by/"+spec.Name, spec.Dir, 0o644)
}

// newestBase finds the youngest finished base for a key; directories are named
// KEY-UNIXTIME.
func newestBase(bases, key string) (string, time.Time) {
	var dir string
	var at int64
	entries, _ := os.ReadDir(bases)
	for _, e := range entries {
		rest, ok := strings.CutPrefix(e.Name(), key+"-")
		if n, err := strconv.ParseInt(rest, 10, 64); ok && err == nil && n > at {
			dir, at = filepath.Join(bases, e.Name()), n
		}
	}
	return dir, time.Unix(at, 0)
}

// removeOldBases deletes earlier builds for a key that no lab uses.
func removeOldBases(bases, key, keep string) {
	entries, _ := os.ReadDir(bases)
	for _, e := range entries {
		dir := filepath.Join(bases, e.Name())
		if strings.HasPrefix(e.Name(), key+"-") && dir != keep && len(baseUsers(dir)) == 0 {
			os.RemoveAll(dir)
		}
	}
}

// baseUsers lists the labs that stand on a base and still exist.
func baseUsers(base string) []string {
	var out []string
	notes, _ := os.ReadDir(filepath.Join(base, "used-by"))
	for _, n := range notes {
		dir, err := os.ReadFile(filepath.Join(base, "used-by", n.Name()))
		if err != nil {
			continue
		}
		if _, err := os.Stat(filepath.Join(string(dir), markerName)); err == nil {
			out = append(out, n.Name())
		}
	}
	return out
}

// dropBase strikes a lab off the users of all bases.
func dropBase(cache, lab string) error {
	notes, err := filepath.Glob(filepath.Join(cache, "bases", "*", "used-by", lab))
	errs := []error{err}
	for _, n := range notes {
		errs = append(errs, os.Remove(n))
	}
	return errors.Join(errs...)
}

// purgeCache deletes all bases, unless a lab stands on one.
func purgeCache(ctx context.Context, cache string) error {
	if _, err := os.Stat(cache); os.IsNotExist(err) {
		return nil
	}
	lock, err := acquire(ctx, filepath.Join(cache, "lock"), nil)
	if err != nil {
		return err
	}
	defer lock.release()
	bases := filepath.Join(cache, "bases")
	all, err := os.ReadDir(bases)
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	var users []string
	for _, e := range all {
		users = append(users, baseUsers(filepath.Join(bases, e.Name()))...)
	}
	if len(users) > 0 {
		slices.Sort(users)
		return fail("Base cache in use", "%s was kept because labs stand on it: %s. Take them down first.", cache, strings.Join(slices.Compact(users), ", "))
	}
	clearBuilds(bases)
	return errors.Join(os.RemoveAll(bases), lock.file.Close(), os.Remove(lock.path), os.Remove(cache))
}

// sweepBuilds removes what a killed build left, unless one is running.
func sweepBuilds(cache string) error {
	bases := filepath.Join(cache, "bases")
	if _, err := os.Stat(bases); err != nil {
		return nil
	}
	lock, err := tryAcquire(filepath.Join(cache, "lock"))
	if lock == nil {
		return err
	}
	defer lock.release()
	clearBuilds(bases)
	return nil
}

// unfinishedBuilds lists what killed builds left. It finds nothing while another run holds the
// cache's lock: a run that builds a base first removes earlier attempts.
func unfinishedBuilds(cache string) ([]string, error) {
	pattern := filepath.Join(cache, "bases", ".build-*")
	if found, err := filepath.Glob(pattern); len(found) == 0 {
		return nil, err
	}
	lock, err := tryAcquire(filepath.Join(cache, "lock"))
	if lock == nil {
		return nil, err
	}
	defer lock.release()
	return filepath.Glob(pattern) // list again: the build that was seen may have ended well
}

// clearBuilds removes what a killed build left. The caller holds the cache's
// lock, so no build is running.
func clearBuilds(bases string) {
	left, _ := filepath.Glob(filepath.Join(bases, ".build-*"))
	for _, dir := range left {
		if unmountBelow(dir) == nil {
			os.RemoveAll(dir)
		}
	}
}

func buildBase(ctx context.Context, bases string, in baseInput) (_ string, err error) {
	tmp, err := os.MkdirTemp(bases, ".build-")
	if err != nil {
		return "", err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, unmountBelow(tmp))
			os.RemoveAll(tmp)
		}
	}()
	if err := os.Chmod(tmp, 0o755); err != nil {
		return "", err
	}
	root := filepath.Join(tmp, "rootfs")
	args := []string{"--format=directory", "--skip=cleanup/apt/lists"}
	for _, name := range in.Hollow {
		deb, err := hollowPackage(ctx, tmp, name)
		if err != nil {
			return "", err
		}
		args = append(args, fmt.Sprintf(`--essential-hook=cp %s "$1/hollow.deb" && chroot "$1" dpkg --install /hollow.deb && rm "$1/hollow.deb"`, deb))
	}
	if err := bootstrap(ctx, in, tmp, root, args...); err != nil {
		return "", err
	}
	if err := furnish(ctx, root, in); err != nil {
		return "", err
	}
	if in.Kernel != "" {
		if err := makeBootable(ctx, tmp, root); err != nil {
			return "", err
		}
	}
	done := filepath.Join(bases, fmt.Sprintf("%s-%d", in.key(), time.Now().Unix()))
	return done, os.Rename(tmp, done)
}

// hollowPackage makes a package that has a name and a high version, and nothing
// else.
func hollowPackage(ctx context.Context, dir, name string) (deb string, err error) {
	tree := filepath.Join(dir, "hollow-"+name)
	control := "Package: " + name + "\nVersion: 99:0\nArchitecture: all\nMaintainer: clusterform lab\nDescription: counts as installed\n"
	if err := writeIn(tree, "/DEBIAN/control", control, 0o644); err != nil {
		return "", err
	}
	_, err = run(ctx, time.Minute, "", "dpkg-deb", "-Zgzip", "--root-owner-group", "--build", tree, tree+".deb")
	return tree + ".deb", err
}

// writeIn writes a file below a root directory, replacing what is there.
func writeIn(root, path, text string, mode os.FileMode) error {
	full := filepath.Join(root, path)
	if err := os.MkdirAll(filepath.Dir(full), 0o755); err != nil {
		return err
	}
	return replaceFile(full, []byte(text), mode)
}

// draftPrefix begins the names of files that are being written.
const draftPrefix = ".lab-"

// replaceFile writes a file beside its place and moves it there, so that a
// reader sees the old or the new one. A symbolic link is replaced, not followed.
func replaceFile(path string, data []byte, mode os.FileMode) error {
	tmp, err := os.CreateTemp(filepath.Dir(path), draftPrefix+"*")
	if err != nil {
		return err
	}
	_, err = tmp.Write(data)
	if err = errors.Join(err, tmp.Chmod(mode), tmp.Close()); err == nil {
		err = os.Rename(tmp.Name(), path)
	}
	if err != nil {
		os.Remove(tmp.Name())
	}
	return err
}
