package take

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan/diag"
)

// This file asks the package database for what ELF headers and the table of runtimes don't say.

// forHosts are the parts of packages that serve a whole machine or a person at a shell.
var forHosts = []string{
	"/{,usr/}lib/{systemd,udev,mime,sysusers.d,tmpfiles.d}",
	"/etc/{init,init.d,default,cron.*,logrotate.d,apparmor.d,ufw,skel,profile.d,bash*}",
	"/usr/share/{*-completion,zsh,fish,applications,menu,icons,pixmaps,doc-base,debianutils,apport,binfmts}",
	"/usr/include", "/usr/share/initramfs-tools", "/etc/{rsyslog.d,emacs,rmt}",
	"/etc/{bindresvport.blacklist,ld.so.conf*}", "/usr/share/libc-bin",
}

// notOpened are files that programs don't open although their package has them: other commands, and
// libraries, which come by the headers that name them.
var notOpened = []string{"/{,usr/}{bin,sbin}", "/{,usr/}lib/{,*-linux-*/}lib*.so*", "/usr/libexec/coreutils"}

var libraryFiles = []string{"/{,usr/}lib/{,*-linux-*/}lib*.so.*"}

// source is the name of the project that a package was built from.
func (p *pkg) source() string {
	name, _, _ := strings.Cut(cmp.Or(field(p.paragraph, "Source"), field(p.paragraph, "o"), p.name), " ")
	return name
}

// dependencies returns the installed packages that a package names as its dependencies.
func (d *database) dependencies(p *pkg) []*pkg {
	return d.named(field(p.paragraph, "Depends") + field(p.paragraph, "D"))
}

// named returns the installed packages in a list of relations.
func (d *database) named(relations string) (out []*pkg) {
	separates := func(r rune) bool { return strings.ContainsRune(" \n,|:=<>~@", r) }
	words := strings.FieldsFunc(relations, separates)
	for _, other := range d.packages {
		if slices.Contains(words, other.name) {
			out = append(out, other)
		}
	}
	return out
}

// parts returns a package with its direct and indirect dependencies from the same source.
func (d *database) parts(p *pkg) []*pkg {
	parts := []*pkg{p}
	for i := 0; i < len(parts); i++ {
		for _, other := range d.dependencies(parts[i]) {
			if other.source() == p.source() && !slices.Contains(parts, other) {
				parts = append(parts, other)
			}
		}
	}
	return parts
}

// boundLibraries takes the libraries that packages without machine code depend on. Their scripts
// load them by name, as Python's ctypes does.
func (s *selection) boundLibraries() {
	used, _ := s.usedPackages()
	for _, p := range used {
		if p.arch != "all" {
			continue
		}
		c := cause{why: "library of the package " + p.name, rank: linked, at: s.request.At, optional: true}
		for _, d := range s.packages.dependencies(p) {
			for _, file := range d.files {
				if strings.HasPrefix(d.name, "lib") && minimal.Covers(libraryFiles, file) {
					s.add(file, c)
				}
			}
		}
	}
}

// librarySettings takes the files in /etc that a library's own project installs, and that the library names. Most
// libraries silently use other defaults without them: OpenLDAP, for example, trusts no authority.
func (s *selection) librarySettings() {
	used, has := s.usedPackages()
	for _, p := range used {
		libraries := slices.DeleteFunc(slices.Clone(p.files), func(file string) bool {
			return !has[file] || !minimal.Covers(libraryFiles, file)
		})
		isRuntime := slices.ContainsFunc(libraries, func(file string) bool { return minimal.RuntimesOf(file) != nil })
		if len(libraries) == 0 || isRuntime {
			continue
		}
		for _, file := range s.leftSettings(p.source()) {
			for _, library := range libraries {
				if n := s.find(library); s.contains(n, placeOf(file)) && s.contains(n, path.Base(file)) {
					s.add(file, cause{why: "settings of " + library, rank: linked, at: s.request.At, optional: true})
				}
			}
		}
	}
}

// mediaTypes takes the table of media types for programs that name it. Servers in Go know only a few types without it.
func (s *selection) mediaTypes() {
	const table = "/etc/mime.types"
	for _, n := range s.programs {
		if s.lacks(table) && s.contains(n, table) {
			s.add(table, cause{why: "media types of " + n.path, rank: linked, at: s.request.At, optional: true})
		}
	}
}

// leftSettings returns the files in /etc that the image lacks, of the packages from one source. It leaves out those
// that not everybody may read.
func (s *selection) leftSettings(source string) (files []string) {
	for _, file := range s.packages.filesOf(source) {
		if strings.HasPrefix(file, "/etc/") && s.mayMiss(file) && s.find(file).Mode&0o004 != 0 {
			files = append(files, file)
		}
	}
	return files
}

// filesOf returns the files of all packages from one source.
func (d *database) filesOf(source string) (files []string) {
	for _, p := range d.packages {
		if p.source() == source {
			files = append(files, p.files...)
		}
	}
	return files
}

// lacks reports whether the image won't have a file of the stage, although nothing excludes it.
func (s *selection) lacks(file string) bool {
	n := s.find(file)
	_, taken := s.taken[n]
	return n != nil && !taken && !s.excluded(file) && !s.excluded(n.path) && s.target.find(file) == nil
}

// leftover is a file or directory that stays behind, although a taken file may need it.
type leftover struct {
	path string
	// line says that for a warning.
	line string
}

// warnOfLeftovers names the settings, plugins, data and interpreters that stay behind.
func (s *selection) warnOfLeftovers() {
	const choice = "Add those that the app needs to paths, and the others to exclude."
	warn := func(at diag.Range, summary, heading string, left []leftover, remedy string) {
		var lines []string
		for _, l := range left {
			lines = appendOnce(lines, l.line)
		}
		if lines != nil {
			s.warnf(at, summary, "%s:\n    %s\n\n%s", heading, strings.Join(lines, "\n    "), remedy)
		}
	}
	r := s.request
	warn(r.Programs.At, "Program may lack helpers", "These programs aren't taken", s.leftHelpers(),
		"Add those that the app needs to programs, and the others to exclude.")
	for program, left := range s.leftOfPrograms {
		warn(r.Programs.At, "Program may lack files", program.path+" is packaged with files that aren't taken", left,
			"Add those that it needs to paths, and the others to exclude.")
	}
	warn(r.At, "Libraries may lack plugins", "These directories have plugins that aren't taken", s.leftPlugins(), choice)
	warn(r.Packages.At, "Packages may lack files", "These packages depend on files that aren't taken", s.leftData(),
		choice)
	warn(r.Packages.At, "Scripts can't run", "The image lacks the interpreters of these scripts", s.leftInterpreters(),
		"Add the scripts that the app runs to programs. To do without an interpreter, add it to exclude.")
}

// leftOfPrograms yields the settings, plugins and data that are packaged with each named program.
func (s *selection) leftOfPrograms(yield func(*node, []leftover) bool) {
	used, _ := s.usedPackages()
	for _, p := range slices.DeleteFunc(used, (*pkg).isConda) {
		i := slices.IndexFunc(s.programs, func(n *node) bool {
			return slices.Contains(p.files, n.path) || slices.Contains(p.files, strings.TrimPrefix(n.path, "/usr"))
		})
		if i < 0 {
			continue
		}
		var left []leftover
		for _, place := range s.leftBehind(p) {
			left = append(left, leftover{place, place})
		}
		if !yield(s.programs[i], left) {
			return
		}
	}
}

// helpers are programs that a runtime starts for some of its features only, so that few tests show
// their lack. Sources: git-clone(1), git-push(1), githooks(5), and git(1) on GIT_SSH_COMMAND.
var helpers = []struct{ of, program, feature string }{
	{"git", "git-upload-pack", "cloning and fetching from a path"},
	{"git", "git-receive-pack", "pushing to a path"},
	{"git", "sh", "local remotes, hooks, aliases and GIT_SSH_COMMAND"},
}

// leftHelpers returns the helpers of the named programs.
func (s *selection) leftHelpers() (left []leftover) {
	for _, h := range helpers {
		isNamed := slices.ContainsFunc(s.request.Programs.List, func(name string) bool { return path.Base(name) == h.of })
		for _, dir := range dirList(s.stage.Path) {
			if file := path.Join(dir, h.program); isNamed && s.find(file) != nil {
				if !s.willHave(file) && !s.excluded(file) {
					left = append(left, leftover{file, file + ": " + h.of + " needs it for " + h.feature})
				}
				break
			}
		}
	}
	return left
}

// leftBehind returns the places with files that the image lacks, of a package and of its
// dependencies from the same source. If one of them has a known runtime, the runtime's row decides.
func (s *selection) leftBehind(p *pkg) (places []string) {
	for _, part := range s.packages.parts(p) {
		for _, file := range part.files {
			if minimal.RuntimesOf(file) != nil && !s.lacks(file) {
				return nil
			}
			if s.mayMiss(file) {
				places = appendOnce(places, placeOf(file))
			}
		}
	}
	slices.Sort(places)
	return places
}

// mayMiss reports whether the image lacks a packaged file that a running program may open.
func (s *selection) mayMiss(file string) bool {
	idle := minimal.ForReaders(file) || minimal.Covers(forHosts, file) || minimal.Covers(notOpened, file) ||
		strings.HasPrefix(file, "/usr/share/doc/") || strings.HasPrefix(file, "/usr/share/licenses/")
	return !idle && s.lacks(file) && s.find(file).Mode.IsRegular()
}

// pluginFiles are the places of plugins: directories beside the libraries.
var pluginFiles = []string{"/{,usr/}lib/*-linux-*/*/**/*.so{,.*}"}

// optionalPlugins need no warning: with = ["charsets"] takes glibc's, and Kerberos works without SPAKE.
var optionalPlugins = []string{"/**/{gconv,audit}", "/**/krb5/plugins/preauth/spake.so"}

// leftPlugins returns the directories of plugins in which a taken library looks.
func (s *selection) leftPlugins() (left []leftover) {
	used, has := s.usedPackages()
	for _, p := range used {
		dirs := s.pluginDirs(p.source())
		for _, file := range p.files {
			if dirs == nil || !has[file] || !minimal.Covers(libraryFiles, file) || minimal.RuntimesOf(file) != nil {
				continue
			}
			// A project also has plugins for other software, so only directories that the library names count.
			for _, dir := range dirs {
				if s.contains(s.find(file), withoutUsr(dir)) {
					left = append(left, leftover{dir, dir + " for " + path.Base(file)})
				}
			}
		}
	}
	return left
}

// pluginDirs returns the directories with plugins that the image lacks, of the packages from one source.
func (s *selection) pluginDirs(source string) (dirs []string) {
	for _, file := range s.packages.filesOf(source) {
		plugin := strings.Contains(file, ".so") && minimal.Covers(pluginFiles, file)
		if plugin && !minimal.Covers(optionalPlugins, file) && s.lacks(file) {
			dirs = appendOnce(dirs, placeOf(file))
		}
	}
	return dirs
}

// installers are dependencies that only the scripts of an installation use.
var installers = []string{"adduser", "debconf", "ucf", "init-system-helpers", "ssl-cert"}

// leftData returns the files of the packages of data that whole packages depend on, if nothing of them is taken.
func (s *selection) leftData() (left []leftover) {
	used, _ := s.usedPackages()
	for _, p := range used {
		if !slices.Contains(s.request.Packages.List, p.name) {
			continue
		}
		for _, d := range s.packages.dependencies(p) {
			needsPerl := strings.HasSuffix(d.name, "-perl") && !s.willHave("/usr/bin/perl")
			if d.arch != "all" || needsPerl || slices.Contains(used, d) || slices.Contains(installers, d.name) {
				continue
			}
			for _, file := range d.files {
				if s.mayMiss(file) {
					left = append(left, leftover{placeOf(file), placeOf(file) + " of " + d.name})
				}
			}
		}
	}
	return left
}

// placeOf shortens a path to the first name below the directories that all packages share.
func placeOf(file string) string {
	shared := []string{"/*", "/usr/*", "/var/*", "/lib/*-linux-*", "/usr/lib/*-linux-*"}
	for {
		dir := path.Dir(file)
		if slices.ContainsFunc(shared, func(p string) bool { ok, _ := path.Match(p, dir); return ok }) {
			return file
		}
		file = dir
	}
}

// leftInterpreters returns those of the scripts in whole packages. Taking them would put a shell or Perl into
// most images.
func (s *selection) leftInterpreters() (left []leftover) {
	for _, p := range s.packages.packages {
		if !slices.Contains(s.request.Packages.List, p.name) {
			continue
		}
		for _, file := range p.files {
			n := s.find(file)
			if _, taken := s.taken[n]; !taken || !mayBeObject(n) || n.object() != nil || minimal.Covers(forHosts, file) {
				continue
			}
			for _, name := range s.interpreters(n) {
				file, dirs := name, dirList(s.stage.Path)
				if i := slices.IndexFunc(dirs, func(dir string) bool { return s.find(dir+"/"+name) != nil }); i >= 0 {
					file = path.Join(dirs[i], name)
				}
				if path.IsAbs(file) && s.lacks(file) {
					left = append(left, leftover{file, n.path + " needs " + name})
				}
			}
		}
	}
	return left
}
