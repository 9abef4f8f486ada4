package minimal

// rule is one sort of thing that a finished image does not need. A file breaks it
// when it is below one of the directories and its name fits one of the names. Links
// and empty files do not count: they cost nothing, and some of them are looked for.
type rule struct {
	name string
	// dirs may have "*" for a part of the path; none stands for everywhere.
	dirs []string
	// names are globs of the last part of the path; none stands for all files.
	names []string
	// except are globs of names that are right there.
	except  []string
	why, do string
}

// programs are the directories with commands.
var programs = []string{"/bin", "/sbin", "/usr/bin", "/usr/sbin", "/usr/local/bin", "/usr/local/sbin", "/usr/lib/jvm/*/bin", "/opt/*/bin", "/usr/local/go/bin", "/usr/local/cargo/bin"}

const (
	whyBuild  = "It's needed to build the app, not to run it. It makes the image larger, and helps attackers."
	doStage   = "Build in a separate stage, and copy only the result into the final stage."
	whyCache  = "It's the cache of a package manager or build tool, which doesn't run again in this image."
	doMount   = "Mount a cache at that directory in the step, or delete it in the same step."
	whyLocale = "Translations are only used when LANG or LC_ALL selects them."
	whyRead   = "It's documentation, which no program of the image opens."
	doPath    = "Exclude it in the package manager (path-exclude of dpkg, tsflags=nodocs of rpm), delete it in the step that installs it, or copy only what's needed into the final stage."
)

// rules are tried in this order; a file counts for the first one that it breaks.
// The places are those of the Filesystem Hierarchy Standard 3.0 and of the tools'
// own manuals.
var rules = []rule{
	{name: "compiler", dirs: programs, why: whyBuild, do: doStage,
		names: []string{"cc", "c89*", "c99*", "c++*", "cpp", "cpp-[0-9]*", "gcc", "gcc-*", "g++", "g++-*", "gfortran*", "gccgo*", "clang", "clang-[0-9]*", "clang++*", "tcc",
			"*-linux-*-gcc*", "*-linux-*-g++*", "*-linux-*-cpp*", "*-linux-*-gfortran*",
			"go", "gofmt", "rustc", "cargo", "rustup", "ghc", "ghc-[0-9]*", "javac", "jlink", "jpackage", "jdeps", "jmod", "javadoc", "kotlinc", "scalac", "swiftc", "tsc"}},
	{name: "compiler", why: whyBuild, do: doStage,
		dirs: []string{"/usr/lib/gcc", "/usr/libexec/gcc", "/usr/lib/gcc-cross", "/usr/lib/llvm-*", "/usr/lib/clang", "/usr/local/go", "/usr/lib/go-*", "/usr/share/go-*", "/usr/lib/go",
			"/usr/local/cargo", "/usr/local/rustup", "/root/.cargo", "/root/.rustup", "/usr/lib/rustlib", "/usr/lib/jvm/*/jmods", "/usr/lib/jvm/*/include", "/opt/*/jmods"}},
	{name: "build-tool", dirs: programs, why: whyBuild, do: doStage,
		names: []string{"make", "gmake", "cmake", "ctest", "ninja", "meson", "autoconf", "autoreconf", "autoheader", "automake*", "aclocal*", "libtool*", "bison", "yacc", "flex", "m4", "pkg-config", "pkgconf",
			"as", "ld", "ld.bfd", "ld.gold", "ld.lld", "ld.mold", "gold", "ar", "nm", "ranlib", "objdump", "objcopy", "readelf", "strip", "*-linux-*-as", "*-linux-*-ld*", "*-linux-*-ar", "*-linux-*-nm", "*-linux-*-objdump", "*-linux-*-objcopy", "*-linux-*-readelf", "*-linux-*-ranlib", "*-linux-*-strip", "*-linux-*-gold", "*-linux-*-gprof", "dwp", "*-linux-*-dwp",
			"mvn", "gradle", "ant", "sbt", "bazel", "dpkg-buildpackage", "dpkg-shlibdeps", "dpkg-source", "rpmbuild", "gdb", "gdbserver", "strace", "ltrace", "valgrind"}},
	{name: "build-tool", why: whyBuild, do: doStage,
		dirs: []string{"/usr/share/maven", "/usr/share/maven-repo", "/usr/share/gradle", "/usr/share/ant", "/usr/share/cmake*", "/usr/share/autoconf", "/usr/share/automake*", "/usr/share/aclocal", "/usr/share/libtool", "/usr/share/bison", "/usr/lib/*/ldscripts", "/opt/maven", "/opt/gradle"}},
	{name: "version-control", dirs: programs, names: []string{"git", "git-*", "svn", "svnadmin", "hg", "bzr"}, why: whyBuild, do: doStage},
	{name: "version-control", dirs: []string{"/usr/lib/git-core", "/usr/libexec/git-core", "/usr/share/git-core"}, why: whyBuild, do: doStage},
	{name: "package-cache", dirs: []string{"/var/lib/apt/lists", "/var/cache/apt", "/var/cache/apk", "/etc/apk/cache", "/var/cache/dnf", "/var/cache/libdnf5", "/var/cache/yum", "/var/cache/zypp", "/var/cache/pacman", "/var/lib/pacman/sync"},
		except: []string{"lock"}, why: whyCache, do: doMount},
	{name: "download-cache", dirs: []string{"/root/.cache", "/home/*/.cache", "/var/cache/pip", "/root/.npm", "/home/*/.npm", "/root/.yarn", "/usr/local/share/.cache", "/root/.m2", "/home/*/.m2", "/root/.gradle", "/home/*/.gradle", "/root/.ivy2", "/root/.sbt",
		"/root/go/pkg", "/go/pkg", "/root/.nuget", "/root/.composer", "/root/.bundle", "/usr/local/bundle/cache", "/var/cache/man", "/var/cache/fontconfig"}, why: whyCache, do: doMount},
	{name: "documentation", dirs: []string{"/usr/share/doc", "/usr/share/man", "/usr/share/info", "/usr/share/gtk-doc", "/usr/share/help", "/usr/share/lintian", "/usr/share/bug", "/usr/local/share/doc", "/usr/local/share/man", "/usr/local/share/info", "/usr/local/man", "/usr/lib/jvm/*/man"},
		// Licences ask for the text to go with the program.
		except: []string{"copyright", "COPYING*", "LICENSE*", "LICENCE*", "NOTICE*"}, why: whyRead, do: doPath},
	{name: "locales", dirs: []string{"/usr/share/locale", "/usr/share/i18n", "/usr/lib/locale/*_*"}, except: []string{"locale.alias"}, why: whyLocale, do: doPath},
	{name: "locales", dirs: []string{"/usr/lib/locale"}, names: []string{"locale-archive"}, why: whyLocale, do: doPath},
	{name: "headers", dirs: []string{"/usr/include", "/usr/local/include"}, why: "Only a compiler reads header files.", do: doStage},
	{name: "static-library", dirs: []string{"/usr/lib", "/lib", "/lib64", "/usr/lib64", "/usr/local/lib", "/opt"},
		names: []string{"*.a", "*.o", "*.pc"}, why: "Only a linker reads it.", do: doStage},
	{name: "debug-file", dirs: []string{"/usr/lib/debug", "/usr/src"}, why: "Only a debugger reads it.", do: doStage},
	{name: "test-suite", dirs: []string{"/usr/lib/python3*/test", "/usr/local/lib/python3*/test", "/usr/lib/python3*/idlelib", "/usr/local/lib/python3*/idlelib"}, why: "Programs don't need the tests of the language's standard library.", do: doPath},
	{name: "log", dirs: []string{"/var/log"}, why: "It's a log of the build, and differs with each build.", do: "Delete it in the step that writes it."},
	{name: "temporary-file", dirs: []string{"/tmp", "/var/tmp"}, why: "It was left by a step of the build.", do: "Mount a tmpfs at that directory in the step, or delete it in the same step."},
	{name: "left-over", dirs: []string{"/var/lib/dpkg", "/var/cache/debconf", "/var/lib/ucf"}, names: []string{"*-old", "*.old"}, why: "It's a backup that a package manager made of a replaced file.", do: "Delete it in the step that installs packages."},
	{name: "left-over", dirs: []string{"/etc"}, names: []string{"passwd-", "group-", "shadow-", "gshadow-", "subuid-", "subgid-", "*.dpkg-old", "*.dpkg-dist", "*.dpkg-new", "*.rpmsave", "*.rpmnew", "*.ucf-old"}, why: "It's a backup that a package manager made of a replaced file.", do: "Delete it in the step that installs packages."},
	{name: "package-manager", dirs: programs, names: []string{"apt", "apt-get", "apt-cache", "apt-mark", "dpkg", "dpkg-deb", "rpm", "yum", "dnf", "microdnf", "apk", "zypper", "pacman", "pip", "pip3", "pip3.*", "npm", "npx", "gem", "composer"},
		why: "Packages are installed when the image is built, not in its containers.", do: "Copy what's needed into a final stage that begins with scratch or an image without a package manager."},
}
