package minimal

import (
	"fmt"
	"path"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/clusterform/clusterform/plan/lazy"
)

// Runtime is software that opens files which its ELF headers don't name. Its lists are patterns of
// paths, in which $1 and $2 stand for the groups of the expression that recognises it.
type Runtime struct {
	Name string
	// Core are libraries that it loads at each start.
	Core []string
	// Files are its standard library, plugins and settings. Those that don't exist are skipped.
	Files []string
	// Omit are parts of Files that running apps don't need.
	Omit []string
	// Users are the accounts that it may switch to when it starts as root.
	Users []string

	file *lazy.Regexp // the path of its program or library, or of a link to that
	tmp  bool         // it usually writes to /tmp
}

// multiarch is the optional directory of Debian's libraries, such as /x86_64-linux-gnu.
const multiarch = `(?:/[^/]+-linux-[^/]+)?`

// zones come with the runtimes that have none of their own, so that TZ works.
const zones, otherZones = "/usr/share/zoneinfo", "/usr/share/zoneinfo/{right,posix,localtime}"

// The layouts are those of Debian 12's packages, and of each project's own installation.
var runtimes = []Runtime{
	{Name: "Java", file: lazy.Compile(`^(.*)/lib/(?:[^/]+/)?(?:jli/)?libjli\.so$`), tmp: true,
		Core:  []string{"$1/lib/server/libjvm.so", "$1/lib/*/server/libjvm.so", "$1/lib/libjava.so"},
		Files: []string{"$1/lib", "$1/conf", "$1/release", "$1/legal", "$1/jre/lib", "/etc/mime.types"},
		Omit:  []string{"$1/lib/src.zip", "$1/lib/ct.sym"}},
	{Name: "Java's fonts", file: lazy.Compile(`/libfontmanager\.so$`),
		Files: []string{"/usr/{lib,lib64,lib/*-linux-*}/libfontconfig.so.1"}},
	// Wheels rename the library. The npm packages of sharp and of Skia have it built in.
	{Name: "Fontconfig",
		file:  lazy.Compile(`/(?:(?:libfontconfig(?:-\w+)?|libvips-cpp)\.so\.[\d.]+|skia[^/]*\.node)$`),
		Files: []string{"/etc/fonts", "/usr/{,local/}share/fonts"}},
	{Name: "Python", file: lazy.Compile(`^(.*)/(?:bin/|lib(?:64)?` + multiarch + `/lib)(python\d\.\d+t?)(?:\.so.*)?$`),
		Files: []string{"$1/{lib,lib64,local/lib}/$2", "$1/lib/python3/dist-packages", "/etc/mime.types", zones},
		Omit: []string{"$1/{lib,lib64}/$2/{test,idlelib,ensurepip,tkinter,turtledemo,lib2to3,config-*}",
			"$1/{lib,lib64}/$2/lib-dynload/{_tkinter.*,_test*,_ctypes_test.*,xxlimited*}",
			"$1/**/{site,dist}-packages/{pip,pip-*}", otherZones}},
	{Name: "Python", file: lazy.Compile(`^(.*)/bin/python[\d.]*$`), // a virtual environment
		Files: []string{"$1/pyvenv.cfg", "$1/lib/python*/site-packages"},
		Omit:  []string{"$1/lib/python*/site-packages/{pip,pip-*}"}},
	// Debian moves some built-in modules out of the library.
	{Name: "Node", file: lazy.Compile(`^(.*)/lib` + multiarch + `/libnode\.so.*$`),
		Files: []string{"$1/share/nodejs/{acorn,acorn-walk,cjs-module-lexer,minimatch}/{package.json,lexer.js,dist}",
			"$1/share/nodejs/undici/{package.json,undici-fetch.js,lib/llhttp}"}},
	{Name: "Ruby", file: lazy.Compile(`^(.*)/lib(?:64)?` + multiarch + `/libruby[-.\d]*\.so.*$`),
		Files: []string{"$1/{lib,lib64,lib/*-linux-*,share}/{ruby,rubygems-integration}", "/var/lib/gems", "$1/bundle",
			zones},
		Omit: []string{"$1/lib/ruby/*/rdoc/generator/template", "{$1/lib/ruby,/var/lib}/gems/*/{cache,doc}",
			"$1/bundle/{cache,doc}", otherZones}},
	// Debian's PHP reads the time zones of the system, and fails without them.
	{Name: "PHP", file: lazy.Compile(`^(.*)/s?bin/php(?:-fpm)?[\d.]*$`),
		Files: []string{"$1/{lib,lib64}/php*/{[0-9]*,extensions,modules}", "{,$1}/etc/php*", zones,
			"/var/lib/php/sessions"},
		Omit: []string{"$1/lib/php/[0-9]*/build", otherZones, "/var/lib/php/sessions/?*"}},
	{Name: "PHP-FPM", file: lazy.Compile(`^(.*)/sbin/php-fpm[\d.]*$`),
		Files: []string{"{,$1}/var/log", "/run/php"},
		Omit:  []string{"{,$1}/var/log/?*", "/run/php/?*"}},
	{Name: "nginx", file: lazy.Compile(`^(.*)/sbin/nginx$`), tmp: true,
		Files: []string{"/etc/nginx", "$1/{lib,lib64,share}/nginx/modules", "$1/share/nginx/html",
			"/var/{lib,cache,log}/nginx", "{,/var}/run", zones},
		Omit:  []string{"$1/lib/nginx/modules/*-debug.so", "/var/log/nginx/*.log.*", "/run/?*", otherZones},
		Users: []string{"www-data", "nginx", "nobody"}},
	{Name: "nginx's Lua module", file: lazy.Compile(`^(.*)/lib(?:64)?/nginx/modules/ngx_\w+_lua_module\.so$`),
		Files: []string{"$1/{share,lib,lib/*-linux-*}/lua/5.1", "$1/share/luajit-*"}},
	{Name: "Perl", file: lazy.Compile(`^(.*)/bin/perl[\d.]*$`),
		Files: []string{"$1/{,local/}{share,lib,lib/*-linux-*}/{perl,perl5,perl-base}", "/etc/perl"},
		Omit:  []string{"$1/**/*.pod", "$1/**/CORE"}},
	{Name: "Tcl", file: lazy.Compile(`^(.*)/lib(?:64)?` + multiarch + `/lib(tcl\d\.\d+)\.so.*$`),
		Files: []string{"$1/{lib,share,share/tcltk}/$2"}},
	{Name: "Git", file: lazy.Compile(`^(.*)/bin/git$`),
		Files: []string{"$1/{lib,libexec}/git-core/git{,-remote-http,-remote-https}", "$1/share/git-core/templates"}},
	{Name: "libmagic", file: lazy.Compile(`^(.*)/lib(?:64)?` + multiarch + `/libmagic\.so.*$`),
		Files: []string{"$1/share/{misc,file}/magic.mgc", "/etc/magic"}},
	// Without policy.xml, ImageMagick has no limits, and reads the files and URLs that its input names.
	{Name: "ImageMagick", file: lazy.Compile(`^((.*)/lib(?:64)?` + multiarch + `)/libMagickCore-[^/]+\.so.*$`),
		Files: []string{"$1/ImageMagick-*/{modules,config}-*", "{/etc,$2/etc,$2/share}/ImageMagick-*"}},
	// Without its tables, Poppler drops Chinese, Japanese and Korean text, and still succeeds.
	{Name: "Poppler", file: lazy.Compile(`^(.*)/lib(?:64)?` + multiarch + `/libpoppler\.so.*$`),
		Files: []string{"$1/share/poppler"}},
	{Name: "the name service extrausers", file: lazy.Compile(`/libnss_extrausers\.so.*$`),
		Files: []string{"/var/lib/extrausers/{passwd,group}"}},
	{Name: "OpenSSL", file: lazy.Compile(`^(.*)/libcrypto\.so\.[\d.]+$`),
		Files: []string{"$1/ossl-modules", "/{usr/lib/ssl,etc/ssl,etc/pki/tls}/openssl.cnf"}},
	// Each mechanism, even PLAIN, is a plugin. The settings beside them may have passwords.
	{Name: "Cyrus SASL", file: lazy.Compile(`^(.*)/libsasl2\.so\.[\d.]+$`), Files: []string{"$1/sasl2/*.so*"}},
	// Alpine keeps the data of ICU in a file.
	{Name: "ICU", file: lazy.Compile(`^(.*)/lib/libicudata\.so.*$`), Files: []string{"$1/share/icu/*/*.dat"}},
	{Name: "ncurses", file: lazy.Compile(`/lib(?:tinfo|ncursesw?)\.so\.[\d.]+$`),
		Files: []string{"/{etc,lib,usr/lib}/terminfo/*/{dumb,linux,vt100,xterm,xterm-256color}"}},
}

// RuntimesOf returns the runtimes that a file belongs to, with the groups in their patterns
// replaced.
func RuntimesOf(file string) []Runtime {
	var out []Runtime
	for _, r := range runtimes {
		groups := r.file.FindStringSubmatch(file)
		if groups == nil {
			continue
		}
		var pairs []string
		for i, text := range groups {
			pairs = append(pairs, fmt.Sprint("$", i), literal.Replace(text))
		}
		fill := func(patterns []string) (filled []string) {
			for _, p := range patterns {
				filled = append(filled, strings.NewReplacer(pairs...).Replace(p))
			}
			return filled
		}
		r.Core, r.Files, r.Omit = fill(r.Core), fill(r.Files), fill(r.Omit)
		out = append(out, r)
	}
	return out
}

// literal turns a path into a pattern that matches only that path.
var literal = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `]`, `\]`, `{`, `\{`, `}`, `\}`)

// Covers reports whether a pattern matches a path or one of the directories above it.
func Covers(patterns []string, file string) bool {
	for _, p := range patterns {
		if MayMatch(p, file) && (doublestar.MatchUnvalidated(p, file) || doublestar.MatchUnvalidated(p+"/**", file)) {
			return true
		}
	}
	return false
}

// MayMatch reports whether a path has each plain word of a pattern. That spares most paths the slow match.
func MayMatch(pattern, file string) bool {
	start, depth := 0, 0
	for i := range len(pattern) {
		switch c := pattern[i]; c {
		case '\\', '[':
			return true
		case '/', '*', '?', '{', '}':
			if depth == 0 && !strings.Contains(file, pattern[start:i]) {
				return false
			}
			if start = i + 1; c == '{' {
				depth++
			} else if c == '}' {
				depth--
			}
		}
	}
	return strings.Contains(file, pattern[start:])
}

// runtimes follows what the programs that were reached load while they run.
func (c *chain) runtimes(s Severity) {
	var found []Runtime
	for _, d := range c.objects() {
		if c.reached[d.node] && !c.followed[d.node] {
			c.followed[d.node] = true
			found = append(found, RuntimesOf(d.path)...)
		}
	}
	for _, r := range found {
		for _, d := range c.objects() {
			if !c.reached[d.node] && Covers(r.Core, d.path) {
				c.reached[d.node] = true
				c.program(d, s)
			}
		}
		c.plugins(r)
		if r.tmp && !c.t.exists("/tmp") {
			c.add(Warning, "temporary-directory", "/tmp",
				fmt.Sprintf("The image has no /tmp, where %s usually writes temporary files.", r.Name),
				`Add "tmp" to with in the take step, or mount a tmpfs there.`)
		}
	}
}

// plugins warns about each library that the plugins of a runtime lack.
func (c *chain) plugins(r Runtime) {
	for _, d := range c.objects() {
		if c.reached[d.node] || c.optional[d.node] || !d.object.runsOn(c.t.config.Architecture) {
			continue
		}
		if !Covers(r.Files, d.path) || Covers(r.Omit, d.path) {
			continue
		}
		c.optional[d.node] = true
		for _, m := range c.lacks(d, "") {
			c.add(Warning, m.rule, d.path, fmt.Sprintf("%s %s fails when the app uses this file.", m.why, r.Name),
				"Copy the program with a take step from a stage that has the library. "+
					"If the app doesn't use the file, exclude it.")
		}
	}
}

// IsClassArchive reports whether a file is an app's archive of Java classes, which records the times of its jars. The
// runtime's own archives record none. Sources: JEP 310 and JEP 483.
func IsClassArchive(file string) bool {
	dir := path.Base(path.Dir(file))
	isOfRuntime := strings.HasPrefix(path.Base(file), "classes") && (dir == "server" || dir == "client")
	return path.Ext(file) == ".aot" || path.Ext(file) == ".jsa" && !isOfRuntime
}
