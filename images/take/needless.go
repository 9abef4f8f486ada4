package take

import (
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret/guess"
)

// This file lists what a running app is known not to need. Everything else stays in a shrunk image.

// The kinds are the words of the argument without.
const (
	documentation    = "documentation"
	caches           = "caches"
	headers          = "headers"
	staticLibraries  = "static-libraries"
	buildTools       = "build-tools"
	packageManager   = "package-manager"
	unneededPackages = "unneeded-packages"
	credentials      = "credentials"
)

// Credentials is the kind whose files are always named, however small they are.
const Credentials = credentials

// Kinds returns all words of the argument without.
func Kinds() []string {
	return []string{documentation, caches, headers, staticLibraries, buildTools, packageManager, unneededPackages,
		credentials}
}

// needlessPackages are patterns of names in Debian, Ubuntu, Alpine and conda-forge. The first row that fits counts.
var needlessPackages = []struct {
	kind  string
	names []string
}{
	{packageManager, []string{"apt", "apt-{utils,transport-https}", "apk-tools", bootstrapper}},
	{buildTools, []string{"build-{essential,base}", "{gcc,g++,cpp,gfortran,clang}{,-[0-9],-[0-9][0-9]}{,-*-linux-*}",
		"binutils{,-*}", "make", "cmake{,-data}", "ninja-build", "meson", "auto{conf,make,tools-dev}", "libtool{,-bin}",
		"pkg{-config,conf,conf-bin}", "bison", "flex", "dpkg-dev", "fakeroot", "rpcsvc-proto", "fortify-headers",
		"lib{gcc,stdc++,gfortran,objc,clang-common,clang-rt}-*dev", "libc-dev{-bin,tools}", "rustc", "rust", "cargo",
		"libstd-rust-dev", "go", "golang{,-1.[0-9][0-9]}{,-go,-src,-doc}",
		"conda/{gcc,gxx,gfortran,binutils}{,_*}", "conda/{c,cxx,fortran}-compiler", "conda/{compilers,make,cmake}",
		"conda/{sysroot,kernel-headers,libgcc-devel,libstdcxx-devel}_*"}},
	{headers, []string{"*-dev", "linux-headers"}},
}

// bootstrapper does its work while Debian is installed. apt doesn't mark what it brings as automatic.
const bootstrapper = "usrmerge"

var (
	// perlPackages come with the tools of a build. Packages that need more than perl-base say so.
	perlPackages = []string{"perl", "perl-modules-*", "libperl[0-9]*", "lib*-perl"}
	// expectedLibraries are linked by code in archives, such as jars, whose headers we don't read.
	expectedLibraries = []string{"libstdc++{,6}", "libgcc{,1,-s1}", "lib{gomp,atomic}{,1}", "zlib{,1g}",
		"lib{ssl,crypto}[0-9]*"}
	// compilers read headers and static libraries, and start the other tools of a build.
	compilers = []string{"cc", "c++", "{,*-}{gcc,g++,gfortran}{,-[0-9]*}", "clang{,++}{,-[0-9]*}", "tcc", "go", "cargo",
		"rustc"}
	// compilingModules are packages of PyPI that start a C compiler while they run. Source: their manuals.
	compilingModules = []string{"triton", "pytensor", "aesara", "theano", "cmdstanpy", "httpstan", "pycuda"}
)

// needlessPlace is a row of files. Sources: the Filesystem Hierarchy Standard 3.0, Debian Policy 12.3 (no package
// may need /usr/share/doc), and the manuals of the tools.
type needlessPlace struct {
	kind string
	// places are patterns. ~ is each home directory, and $ each environment of conda.
	places []string
	// only chooses among their files; nil is all.
	only func(*subtraction, *node) bool
	// readers are programs for which the files stay, if the app starts one.
	readers []string
}

var needlessPlaces = []needlessPlace{
	{kind: documentation, only: (*subtraction).isPackagedManual,
		places: []string{"/usr/share/{doc,doc-base,gtk-doc,lintian,bug}", "$/share/{doc,gtk-doc}"}},
	{kind: documentation, only: (*subtraction).isPackagedManual, readers: []string{"man", "info"},
		places: []string{"/usr/share/{man,info}", "/usr/lib/jvm/*/man", "$/{man,share/man,share/info}"}},
	{kind: caches, readers: []string{"apt", "apt-get", "apt-cache"}, places: []string{"/var/lib/apt/lists"}},
	{kind: caches, places: []string{"/var/cache/{apt,apk,dnf,libdnf5,yum}", "/var/{cache/debconf,lib/dpkg}/*-old",
		"/var/log/{apt,dpkg.log,alternatives.log,bootstrap.log}", "/var/cache/ldconfig", "~/.npm/_logs",
		"~/.cache/{pip,pipenv,node-gyp,yarn,composer,pypoetry/cache,pypoetry/artifacts}", "~/.{composer,bundle}/cache",
		"/usr/local/share/.cache/yarn", "/{usr/local/bundle,var/lib/gems/*,usr/local/lib/ruby/gems/*}/cache",
		"$/pkgs", "/opt/conda/pkgs", "~/{.conda,.mamba,micromamba,.local/share/mamba}/pkgs"}},
	{kind: caches, readers: []string{"npx"}, places: []string{"~/.npm/_cacache"}},
	{kind: caches, readers: []string{"uv", "uvx"}, places: []string{"~/.cache/uv"}},
	{kind: caches, readers: []string{"go"}, places: []string{"~/.cache/go-build", "~/go/pkg/mod", "/go/pkg/mod"}},
	{kind: caches, readers: []string{"cargo"}, places: []string{"~/.cargo/registry", "/usr/local/cargo/registry"}},
	{kind: headers, only: (*subtraction).isHeader, readers: []string{"cpp"},
		places: []string{"/usr/{,local/}include", "$/include"}},
	{kind: staticLibraries, only: (*subtraction).isArchive, places: []string{"/usr/{,local/}lib{,64}", "$/lib"}},
	{kind: buildTools, places: []string{"/usr/local/go/{api,bin,doc,misc,pkg,src,test}", "/usr/local/rustup/toolchains",
		"~/.rustup/toolchains"}},
	{kind: buildTools, readers: []string{"jlink", "jmod", "jpackage"},
		places: []string{"/{usr/lib/jvm,opt/java}/*/{jmods,lib/src.zip}"}},
	{kind: credentials, only: (*subtraction).hasLogin, places: []string{"/etc/apt/auth.conf{,.d}", "/etc/pip.conf",
		"~/.{npmrc,yarnrc,pypirc}", "~/.{pip,config/pip}/pip.conf", "~/.{composer,config/composer}/auth.json",
		"~/.{gem,cargo}/credentials{,.toml}"}},
	{kind: credentials, only: (*subtraction).hasLogin, readers: []string{"mvn", "mvnw", "gradle", "gradlew"},
		places: []string{"~/.m2/settings.xml", "~/.gradle/gradle.properties"}},
	// Apps read these too.
	{kind: credentials, only: (*subtraction).isClosedToApp, readers: []string{"sudo"},
		places: []string{"/root/.{netrc,git-credentials,ssh/id_*,docker/config.json,aws/credentials}"}},
}

// kind returns the word in without that removes a package, or "".
func (p *pkg) kind() string {
	for _, row := range needlessPackages {
		if matches(row.names, p.name) {
			return row.kind
		}
	}
	return ""
}

var (
	licenceName = lazy.Compile(`(?i)copyright|copying|licen[cs]e|notice|/legal/`)
	loginText   = lazy.Compile(`(?i)_auth|token|password|api_key|oauth|://[^/\s]+@`)
	placeholder = lazy.Compile(`\$\{[\w.?]+\}`)
)

// isPackagedManual leaves out the documentation that somebody has added, or installed by name.
func (s *subtraction) isPackagedManual(n *node) bool {
	p := s.owner[n]
	if p == nil || !n.Mode.IsRegular() || licenceName.MatchString(n.path) {
		return false
	}
	return p.automatic || !strings.HasSuffix(p.name, "-doc") && field(p.paragraph, "Section") != "doc"
}

// isHeader leaves out pyconfig.h, which Python's sysconfig reads.
func (s *subtraction) isHeader(n *node) bool {
	endings := []string{".h", ".hh", ".hpp", ".hxx", ".ipp", ".tcc"}
	return slices.Contains(endings, path.Ext(n.Name)) && n.Name != "pyconfig.h"
}

func (s *subtraction) isArchive(n *node) bool {
	return path.Ext(n.Name) == ".a" && strings.HasPrefix(s.head(n), "!<arch>\n")
}

func (s *subtraction) hasLogin(n *node) bool {
	return slices.ContainsFunc(strings.Split(s.content(n), "\n"), isLogin)
}

func isLogin(line string) bool { return loginText.MatchString(line) && !placeholder.MatchString(line) }

// startSettings have a setting on each line, and also say how the app starts. Source: npmrc(5).
var startSettings = []string{".npmrc", ".yarnrc"}

// keepSettings writes such files again, without their logins.
func (s *subtraction) keepSettings() {
	for n, kind := range s.gone {
		if kind != credentials || !slices.Contains(startSettings, n.Name) {
			continue
		}
		lines := slices.DeleteFunc(strings.Split(s.content(n), "\n"), func(line string) bool {
			return isLogin(line) || guess.Text(line)
		})
		if rest := strings.Join(lines, "\n"); strings.TrimSpace(rest) != "" {
			s.written[n.path] = generated{rest, "settings without their logins"}
		}
	}
}

func (s *subtraction) isClosedToApp(n *node) bool {
	user, _, _ := strings.Cut(s.user, ":")
	isClosed := func(n *node) bool { return n.UID == 0 && n.Mode&0o055 == 0 }
	return !slices.Contains([]string{"", "0", "root"}, user) && within(n, isClosed)
}

// isStale reports whether a file is bytecode that is bound to the time of its source (PEP 552). With an epoch,
// Python would reject it. The first file of a directory stands for all.
func (s *subtraction) isStale(n *node) bool {
	module, _, _ := strings.Cut(n.Name, ".")
	if !isBytecodeDir(n.parent) || path.Ext(n.Name) != ".pyc" || n.parent.parent.child(module+".py") == nil {
		return false
	}
	head := s.head(n.parent.children()[0])
	return len(head) > 4 && head[4]&1 == 0
}

func isBytecodeDir(n *node) bool { return n.Name == "__pycache__" }
