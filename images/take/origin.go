package take

import (
	"path"
	"slices"

	"github.com/clusterform/clusterform/images/minimal"
)

// origin says which layer gets a file. Lower layers change less often, and a file that has several
// causes goes to the lowest. So a layer doesn't depend on what is asked for above it.
type origin int

const (
	cLibrary     origin = iota - 2 // what every program needs: the loader, libc and its name services
	runtimeFiles                   // named programs of packages and known runtimes, with all that they bring
	dependencies                   // the default: packages, extras, records, and what the app has installed
	ownPrograms                    // other named programs, and libraries without a package
	appFiles                       // paths and scripts
)

func (o origin) String() string {
	return [...]string{"C library", "runtime", "dependencies", "programs", "app"}[o-cLibrary]
}

var (
	// installDirs are where pip, npm and RubyGems install packages. A runtime may contain them.
	installDirs = []string{"site-packages", "dist-packages", "node_modules", "gems"}
	// environmentFiles mark the directory of a virtual environment, or of one of conda.
	environmentFiles = []string{"pyvenv.cfg", "conda-meta"}
	// jarDirs are where Maven, Gradle, Spring Boot and servlet containers put the jars of others.
	jarDirs = []string{"lib", "libs", "dependency"}
	// siteDirs belong to the app although a server or its package brings them. Their files keep their times.
	siteDirs = []string{"/etc/nginx", "/usr/share/nginx/html", "/usr/local/share/nginx/html", "/var/www"}
)

// of returns a cause whose files go to the layer of an origin.
func (c cause) of(o origin) cause {
	c.origin = o
	return c
}

// programOrigin is the origin of a named program, or of an interpreter.
func (s *selection) programOrigin(n *node) origin {
	switch {
	case s.packaged(n) || minimal.RuntimesOf(n.path) != nil:
		return runtimeFiles
	case n.object() != nil:
		return ownPrograms
	}
	return appFiles
}

// needsOrigin is the origin of the libraries and files that an object needs.
func needsOrigin(p pending) origin {
	if within(p.node, isInstallDir) {
		return dependencies
	}
	return min(p.cause.origin, ownPrograms)
}

// originOf returns the layer of a taken file.
func (s *selection) originOf(n *node) origin {
	brought := s.origins[n]
	switch {
	case within(n, isSiteDir), s.archivesClasses && path.Ext(n.Name) == ".jar" && brought >= dependencies:
		return appFiles
	case within(n, isInstallDir):
		return dependencies
	case brought > dependencies && s.packaged(n):
		return dependencies
	case brought == appFiles && (within(n, isEnvironment) || isForeignJar(n)):
		return dependencies
	}
	return brought
}

// within reports whether a node, or a directory above it, is of a kind.
func within(n *node, is func(*node) bool) bool {
	for ; n.parent != nil; n = n.parent {
		if is(n) {
			return true
		}
	}
	return false
}

func isSiteDir(n *node) bool { return slices.Contains(siteDirs, n.path) }

func isInstallDir(n *node) bool { return n.Mode.IsDir() && slices.Contains(installDirs, n.Name) }

func isEnvironment(n *node) bool {
	has := func(name string) bool { return n.child(name) != nil }
	return slices.ContainsFunc(environmentFiles, has) || n.Name == "vendor" && has("autoload.php") // Composer
}

func isForeignJar(n *node) bool {
	return path.Ext(n.Name) == ".jar" && within(n, func(dir *node) bool { return slices.Contains(jarDirs, dir.Name) })
}

// packaged reports whether a package lists a file. Settings and state don't count: users change them.
func (s *selection) packaged(n *node) bool {
	changes := within(n, func(dir *node) bool { return dir.path == "/etc" || dir.path == "/var" })
	return s.isListed(n) && !changes
}

func (s *selection) isListed(n *node) bool {
	if s.listed == nil {
		s.listed = map[string]bool{}
		for _, p := range s.packages.packages {
			for _, file := range p.files {
				s.listed[withoutUsr(file)] = true
			}
		}
	}
	return s.listed[withoutUsr(n.path)]
}
