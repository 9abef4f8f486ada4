package take

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/minimal"
)

// This file asks the package database for what ELF headers and the table of runtimes don't say.

// forHosts are the parts of packages that serve a whole machine or a person at a shell.
var forHosts = []string{
	"/{,usr/}lib/{systemd,udev,mime,sysusers.d,tmpfiles.d}",
	"/etc/{init,init.d,default,cron.*,logrotate.d,apparmor.d,ufw,skel,profile.d,bash*}",
	"/usr/share/{*-completion,zsh,fish,applications,menu,icons,pixmaps,doc-base,debianutils,apport,binfmts}",
	"/usr/include", "/usr/share/initramfs-tools", "/etc/rsyslog.d",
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

// warnOfLeftFiles names the settings, plugins and data that are packaged with a program and stay behind.
func (s *selection) warnOfLeftFiles() {
	s.warnOfHelpers()
	used, _ := s.usedPackages()
	for _, p := range used {
		i := slices.IndexFunc(s.programs, func(n *node) bool {
			return slices.Contains(p.files, n.path) || slices.Contains(p.files, strings.TrimPrefix(n.path, "/usr"))
		})
		if i < 0 {
			continue
		}
		if left := s.leftBehind(p); left != nil {
			s.warnf(s.request.Programs.At, "Program may lack files", "%s is packaged with files that aren't taken:\n    %s\n\n"+
				"Add those that it needs to paths, and the others to exclude.", s.programs[i].path, strings.Join(left, "\n    "))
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

// warnOfHelpers names the helpers of the named programs that stay behind.
func (s *selection) warnOfHelpers() {
	var lines []string
	for _, h := range helpers {
		isNamed := slices.ContainsFunc(s.request.Programs.List, func(name string) bool { return path.Base(name) == h.of })
		for _, dir := range dirList(s.stage.Path) {
			if file := path.Join(dir, h.program); isNamed && s.find(file) != nil {
				if !s.willHave(file) && !s.excluded(file) {
					lines = append(lines, file+": "+h.of+" needs it for "+h.feature)
				}
				break
			}
		}
	}
	if lines != nil {
		s.warnf(s.request.Programs.At, "Program may lack helpers", "These programs aren't taken:\n    %s\n\n"+
			"Add those that the app needs to programs, and the others to exclude.", strings.Join(lines, "\n    "))
	}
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

// warnOfPlugins names the plugins that stay behind although a taken library looks for them.
func (s *selection) warnOfPlugins() {
	used, has := s.usedPackages()
	var lines []string
	for _, p := range used {
		dirs := s.leftPlugins(p.source())
		for _, file := range p.files {
			if dirs == nil || !has[file] || !minimal.Covers(libraryFiles, file) || minimal.RuntimesOf(file) != nil {
				continue
			}
			// A project also has plugins for other software, so only directories that the library names count.
			for _, dir := range dirs {
				if s.contains(s.find(file), withoutUsr(dir)) {
					lines = appendOnce(lines, dir+" for "+path.Base(file))
				}
			}
		}
	}
	if lines != nil {
		s.warnf(s.request.At, "Libraries may lack plugins",
			"These directories have plugins that aren't taken:\n    %s\n\n"+
				"Add those that the app needs to paths, and the others to exclude.", strings.Join(lines, "\n    "))
	}
}

// leftPlugins returns the directories with plugins that the image lacks, of the packages from one source.
func (s *selection) leftPlugins(source string) (dirs []string) {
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

// warnOfDependencies names the packages of data that whole packages depend on, if nothing of them is taken.
func (s *selection) warnOfDependencies() {
	used, _ := s.usedPackages()
	var lines []string
	for _, p := range used {
		if !slices.Contains(s.request.Packages.List, p.name) {
			continue
		}
		for _, d := range s.packages.dependencies(p) {
			if d.arch != "all" || slices.Contains(used, d) || slices.Contains(installers, d.name) {
				continue
			}
			for _, file := range d.files {
				if s.mayMiss(file) {
					lines = appendOnce(lines, placeOf(file)+" of "+d.name)
				}
			}
		}
	}
	if lines != nil {
		s.warnf(s.request.Packages.At, "Packages may lack files", "These packages depend on files that aren't taken:\n"+
			"    %s\n\nAdd those that the app needs to paths, and the others to exclude.", strings.Join(lines, "\n    "))
	}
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

// warnOfScripts names the scripts of whole packages whose interpreter the image lacks. Taking it would
// put a shell or Perl into most images.
func (s *selection) warnOfScripts() {
	var lines []string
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
				lacking := func(dir string) bool { return s.lacks(path.Join(dir, name)) }
				if path.IsAbs(name) && s.lacks(name) || slices.ContainsFunc(dirList(s.stage.Path), lacking) {
					lines = appendOnce(lines, n.path+" needs "+name)
				}
			}
		}
	}
	if lines != nil {
		s.warnf(s.request.Packages.At, "Scripts can't run", "The image lacks the interpreters of these scripts:\n    %s\n\n"+
			"Add the scripts that the app runs to programs, and the others to exclude.", strings.Join(lines, "\n    "))
	}
}
