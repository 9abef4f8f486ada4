package source

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/kit/distro"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// linuxOnly are arguments with which Mesos' configure fails on OS X (configure.ac: isolators
// that need Linux, and the libraries for them).
var linuxOnly = lazy.Compile(`^--(?:with-network-isolator|enable-(?:port-mapping|network-ports|xfs-disk|seccomp)-?isolator|with-(?:nl|xfs|libseccomp))(?:=|$)`)

// kegs are the Homebrew packages that arguments of configure need. Homebrew installs them
// outside of the compiler's paths.
var kegs = map[string]struct{ formula, place string }{
	"--enable-ssl":      {"openssl", "--with-ssl"},
	"--enable-libevent": {"libevent", "--with-libevent"},
}

// Recipe returns the build as commands to enter by hand on a distribution of the table, which
// must support builds. The commands do what Diff does there, except for the packing. On OS X,
// there is no other way to build.
func (s Build) Recipe(row distro.Row) string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("# %s, built by hand on %s", s.Name, row.Name)
	if row.Note != "" {
		line("# %s.", diag.Capitalize(row.Note))
	}
	needs, configure := row.Build, row.Configure
	if s.Packages != nil && !row.BuildOnly {
		needs, configure = s.Packages, nil
	}
	if s.Script != "" {
		if needs = s.Packages; len(needs) > 0 {
			line("\n%s %s", install(row), strings.Join(needs, " "))
		}
		s.recipeArchive(line, row)
		line("cd .. && mkdir out && export OUT=\"$PWD/out\"\n%s", strings.TrimSpace(s.Script))
		line("sudo mkdir -p %s && sudo cp -R \"$OUT/.\" %[1]s", shellescape.Quote(s.Prefix))
		return b.String()
	}
	var args, left []string
	for _, a := range s.arguments(configure) {
		if row.BuildOnly && linuxOnly.MatchString(a) {
			left = append(left, a)
			continue
		}
		args = append(args, shellescape.Quote(a))
		keg, has := kegs[a]
		if !has || !row.BuildOnly || slices.ContainsFunc(s.Configure, func(o string) bool { return strings.HasPrefix(o, keg.place+"=") }) {
			continue
		}
		needs = append(slices.Clone(needs), keg.formula)
		args = append(args, keg.place+`="$(brew --prefix `+keg.formula+`)"`)
	}
	if len(needs) > 0 {
		line("\n%s %s", install(row), strings.Join(needs, " "))
	}
	s.recipeArchive(line, row)
	if len(left) > 0 {
		line("# For Linux alone, and left out here: %s", strings.Join(left, " "))
	}
	line("../configure %s", strings.Join(args, " "))
	jobs := fmt.Sprint(s.Jobs)
	switch {
	case s.Jobs == 0 && row.BuildOnly:
		jobs = `"$(sysctl -n hw.ncpu)"`
	case s.Jobs == 0:
		jobs = `"$(nproc)"`
	}
	line("make -j %s V=0", jobs)
	if s.Check {
		line("make check")
	}
	line("sudo make install")
	if len(row.Run) > 0 {
		line("\n# Hosts that only run what was built need:")
		line("%s %s", install(row), strings.Join(row.Run, " "))
	}
	return b.String()
}

// recipeArchive fetches, checks and unpacks the source, and goes to where it is
// built.
func (s Build) recipeArchive(line func(string, ...any), row distro.Row) {
	archive := path.Base(linux.FileName(s.Upload, s.URL))
	if s.Upload != nil {
		line("\n# The archive is the workstation's %s: copy it here first.", s.Upload.Local)
	} else {
		line("\ncurl -fL -o %s %s", shellescape.Quote(archive), shellescape.Quote(s.URL))
	}
	sum := "sha256sum -c -"
	if row.BuildOnly {
		sum = "shasum -a 256 -c -"
	}
	line("echo %s | %s", steps.Quote(s.Digest+"  "+archive), sum)
	dir := s.Name + "-build"
	line("mkdir -p %s/build && tar -xf %s -C %[1]s --strip-components=1 && cd %[1]s/build",
		dir, shellescape.Quote(archive))
}

// install is the command that installs packages there.
func install(row distro.Row) string {
	switch row.Packages {
	case "apt":
		return "sudo apt-get update && sudo apt-get install -y"
	case "brew":
		return "brew install"
	}
	return "sudo " + row.Packages + " install -y"
}
