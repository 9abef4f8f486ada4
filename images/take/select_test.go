package take

import (
	"debug/elf"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/diag"
)

var alpine = memory{
	"/lib/ld-musl-x86_64.so.1": so{}.file(),
	"/usr/lib/libz.so.1":       so{needs: "libc.musl-x86_64.so.1"}.file(),
	"/usr/bin/app":             so{interp: "/lib/ld-musl-x86_64.so.1", needs: "libz.so.1 libc.musl-x86_64.so.1"}.file(),
	"/etc/alpine-release":      "3.20.0",
	"/lib/apk/db/installed": "P:musl\nV:1.2\nF:lib\nR:ld-musl-x86_64.so.1\n\nP:zlib\nV:1.3\nF:usr/lib\nR:libz.so.1\n\n" +
		"P:busybox\nV:1.36\nF:bin\nR:busybox\n\n",
}

var packaged = debian.plus(memory{
	"/usr/bin/app": program("libz.so.1"), "/etc/os-release": "-> ../usr/lib/os-release", "/usr/lib/os-release": "ID=debian",
	"/usr/share/doc/zlib1g/copyright": "zlib", "/usr/share/doc/tool/NEWS": "news", "/usr/bin/tool": program(""),
	dpkgStatus: "Package: zlib1g\nStatus: install ok installed\nArchitecture: amd64\n\n" +
		"Package: tool\nStatus: install ok installed\n\nPackage: all\nStatus: install ok installed\nDepends: tool\n\n" +
		"Package: gone\nStatus: deinstall ok config-files\n",
	dpkgInfo + "/zlib1g:amd64.list":    "/.\n/lib\n/lib/x86_64-linux-gnu/libz.so.1.2\n",
	dpkgInfo + "/zlib1g:amd64.md5sums": "0a  lib/x86_64-linux-gnu/libz.so.1.2\n0b  usr/share/doc/zlib1g/changelog.gz\n",
	dpkgInfo + "/tool.list":            "/.\n/bin\n/bin/tool\n/usr\n/usr/share\n/usr/share/doc/tool/NEWS\n",
	dpkgInfo + "/all.list":             "/.\n/usr\n",
})

var python = debian.plus(memory{
	"/usr/bin/python3": "-> python3.11", "/usr/bin/python3.11": program(""),
	"/usr/lib/python3.11/os.py": "os", "/usr/lib/python3.11/test/a.py": "test",
	"/usr/lib/python3.11/lib-dynload/_ssl.so": library("libcrypto.so.3"),
	"/usr/lib/python3.11/lib-dynload/_dbm.so": library("libabsent.so.1"),
	"/usr/lib/python3.11/sitecustomize.py":    "-> /etc/python3.11/site.py", "/etc/python3.11/site.py": "site",
	lib + "libcrypto.so.3":               so{soname: "libcrypto.so.3"}.file() + `OPENSSLDIR: "/usr/lib/ssl"`,
	"/etc/ssl/certs/ca-certificates.crt": "authorities",
})

const pythonFiles = glibc + ` /usr/bin/python3 /usr/bin/python3.11 /usr/lib/python3.11/os.py /etc/python3.11/site.py
	/usr/lib/python3.11/lib-dynload/_ssl.so /usr/lib/python3.11/lib-dynload/_dbm.so /usr/lib/python3.11/sitecustomize.py ` +
	lib + "libcrypto.so.3"

func TestSelect(t *testing.T) {
	const zlib = " " + lib + "libz.so.1 " + lib + "libz.so.1.2"
	app := Request{Programs: list("app")}
	for _, c := range []struct {
		name    string
		request Request
		from    memory
		want    string
	}{
		{"libraries and their links", app, debian.plus(memory{"/usr/bin/app": program("libz.so.1")}),
			"/usr/bin/app" + zlib + glibc},
		{"static program", app, debian.plus(memory{"/usr/bin/app": so{}.file()}), "/usr/bin/app"},
		{"script", app, debian.plus(memory{"/usr/bin/app": "#!/usr/bin/env -S A=b sh -e\n", "/usr/bin/env": program("")}),
			"/bin /usr/bin/app /usr/bin/env /usr/bin/sh" + glibc},
		{"RPATH is inherited, and beats the system", app, debian.plus(memory{
			"/usr/bin/app": "-> /opt/bin/app", "/opt/bin/app": so{interp: ld, rpath: "$ORIGIN/../lib", needs: "liba.so"}.file(),
			"/opt/lib/liba.so": library("libz.so.1"), "/opt/lib/libz.so.1": library("")}),
			"/usr/bin/app /opt/bin/app /opt/lib/liba.so /opt/lib/libz.so.1" + glibc},
		{"RUNPATH isn't inherited", app, debian.plus(memory{
			"/usr/bin/app":     so{interp: ld, runpath: "/opt/lib", needs: "liba.so"}.file(),
			"/opt/lib/liba.so": library("libz.so.1"), "/opt/lib/libz.so.1": library("")}),
			"/usr/bin/app /opt/lib/liba.so" + zlib + glibc},
		{"library of another machine", app, debian.plus(memory{"/usr/bin/app": program("libz.so.1"),
			"/usr/lib/aarch64-linux-gnu/libz.so.1": so{machine: elf.EM_AARCH64}.file()}), "/usr/bin/app" + zlib + glibc},
		{"ld.so.cache", app, debian.plus(memory{"/usr/bin/app": program("liba.so"),
			"/usr/local/lib/liba.so": library(""), loaderCache: cacheOf("/usr/local/lib/liba.so")}),
			"/usr/bin/app /usr/local/lib/liba.so /etc/ld.so.cache" + glibc},
		{"name services and threads", app, debian.plus(memory{
			"/usr/bin/app":       so{interp: ld, needs: "libc.so.6", symbols: "pthread_cancel"}.file(),
			"/etc/nsswitch.conf": "hosts: mdns [NOTFOUND=return] absent # nis\n", lib + "libgcc_s.so.1": library(""),
			lib + "libnss_mdns.so.2": library("libz.so.1"), lib + "libnss_nis.so.2": library("")}),
			"/usr/bin/app /etc/nsswitch.conf " + lib + "libnss_mdns.so.2 " + lib + "libgcc_s.so.1" + zlib + glibc},
		{"musl", app, alpine,
			"/usr/bin/app /usr/lib/libz.so.1 /lib/ld-musl-x86_64.so.1 /lib/apk/db/installed /etc/alpine-release"},
		{"addons", Request{Paths: list("/srv"), Exclude: list("/**/*.md")}, debian.plus(memory{
			"/srv/a.node": library("libz.so.1"), "/srv/README.md": "text", "/srv/log": "-> /dev/stdout", "/srv/up": "-> ..",
			"/srv/musl.node": so{needs: "libc.musl-x86_64.so.1"}.file(), "/srv/loop": "-> loop", "/srv/self": "-> .",
			"/srv/arm.node": so{machine: elf.EM_AARCH64, needs: "libabsent.so"}.file()}),
			"/srv/a.node /srv/musl.node /srv/arm.node /srv/log /srv/up /srv/loop /srv/self /lib " +
				lib + "libc.so.6 " + lib + "ld-linux-x86-64.so.2" + zlib},
		{"Python", Request{Programs: list("python3")}, python, pythonFiles},
		{"certificates", Request{Programs: list("python3"), With: list("certificates")}, python,
			pythonFiles + " /etc/ssl/certs/ca-certificates.crt /usr/lib/ssl/cert.pem"},
		{"Java", Request{Programs: list("/jre/bin/java")}, debian.plus(memory{
			"/jre/bin/java":      so{interp: ld, rpath: "$ORIGIN/../lib", needs: "libjli.so"}.file(),
			"/jre/lib/libjli.so": library(""), "/jre/lib/server/libjvm.so": library("libz.so.1"),
			"/jre/lib/libjava.so": library("libjvm.so"), "/jre/lib/src.zip": "zip", "/jre/bin/javac": program("")}),
			"/jre/bin/java /jre/lib/libjli.so /jre/lib/server/libjvm.so /jre/lib/libjava.so" + zlib + glibc},
		{"records", app, packaged, "/usr/bin/app /etc/os-release /usr/lib/os-release /usr/share/doc/zlib1g/copyright " +
			dpkgRecords + "/zlib1g " + dpkgRecords + "/zlib1g.md5sums" + zlib + glibc},
		{"package", Request{Packages: list("tool")}, packaged,
			"/bin /usr/bin/tool /etc/os-release /usr/lib/os-release " + dpkgRecords + "/tool" + glibc},
		{"user and tmp", Request{With: list("user tmp")}, debian, "/etc/passwd /etc/group /tmp"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, reasons := made(t, c.from, mustSelect(t, c.request, stage(c.from), Target{}))
			wantFiles(t, got, c.want)
			for file := range got {
				if reasons.Of(file) == "" && file != "/tmp" {
					t.Errorf("%s has no reason", file)
				}
			}
		})
	}
}

func TestReasonsAndRecords(t *testing.T) {
	app := Request{Programs: list("app")}
	got, reasons := made(t, packaged, mustSelect(t, app, stage(packaged), Target{}))
	if why := reasons.Of(lib + "libz.so.1.2"); why != "library of /usr/bin/app" {
		t.Errorf("the reason is %q", why)
	}
	if sums := got[dpkgRecords+"/zlib1g.md5sums"]; sums != "0a  lib/x86_64-linux-gnu/libz.so.1.2\n" {
		t.Errorf("the checksums are %q", sums)
	}
	again, _ := made(t, got, mustSelect(t, app, stage(got), Target{}))
	if again[dpkgRecords+"/zlib1g"] != "Package: zlib1g\nStatus: install ok installed\nArchitecture: amd64\n" {
		t.Errorf("a take from the result loses the record: %q", again[dpkgRecords+"/zlib1g"])
	}
	earlier := Target{Files: memory{"/lib/apk/db/installed": "P:earlier\n\n"}}
	got, _ = made(t, alpine, mustSelect(t, app, stage(alpine), earlier))
	names := regexp.MustCompile(`P:\w+`).FindAllString(got["/lib/apk/db/installed"], -1)
	if !slices.Equal(names, []string{"P:earlier", "P:musl", "P:zlib"}) {
		t.Errorf("apk's database has %v", names)
	}
}

func TestEnvironment(t *testing.T) {
	from := stage(debian.plus(memory{"/opt/bin/app": program("liba.so"), "/opt/lib/liba.so": library("")}))
	from.Path, from.LibraryPath = "/usr/bin:/opt/bin", "/opt/lib"
	l := mustSelect(t, Request{Programs: list("app")}, from, Target{})
	if !slices.Equal(l.Path, []string{"/opt/bin"}) || !slices.Equal(l.LibraryPath, []string{"/opt/lib"}) {
		t.Errorf("PATH gets %v, and LD_LIBRARY_PATH %v", l.Path, l.LibraryPath)
	}
}

func TestUser(t *testing.T) {
	from := memory{"/etc/passwd": "nginx:x:101:102:web:/var/www:/bin/sh\n", "/etc/group": "www:x:102:\n"}
	for user, want := range map[string]string{
		"":        "app:x:65532:65532::/:/sbin/nologin app:x:65532:",
		"web":     "web:x:65532:65532::/:/sbin/nologin app:x:65532:",
		"1000:50": "app:x:1000:50::/:/sbin/nologin app:x:50:",
		"nginx":   "nginx:x:101:102::/:/sbin/nologin www:x:102:",
	} {
		got, _ := made(t, from, mustSelect(t, Request{With: list("user")}, stage(from), Target{User: user}))
		if lines := strings.Fields(got["/etc/passwd"])[1] + " " + strings.Fields(got["/etc/group"])[1]; lines != want {
			t.Errorf("user %q gives %s", user, lines)
		}
	}
}

func TestTargetKeepsWhatItHas(t *testing.T) {
	from := debian.plus(memory{"/usr/bin/app": program(""), "/etc/nsswitch.conf": "hosts: dns", "/etc/app": "new"})
	to := debian.plus(memory{"/etc/nsswitch.conf": "hosts: files", "/etc/app": "old"})
	got, _ := made(t, from, mustSelect(t, Request{Programs: list("app"), Paths: list("/etc/app")}, stage(from), Target{Files: to}))
	wantFiles(t, got, "/usr/bin/app /etc/app")
}

func TestErrors(t *testing.T) {
	app := Request{Programs: list("app")}
	with := func(content string) memory { return debian.plus(memory{"/usr/bin/app": content}) }
	for _, c := range []struct {
		request  Request
		from, to memory
		want     string
	}{
		{Request{Programs: list("apps")}, with(program("")), nil, `no program "apps" in PATH .* Did you mean "app"`},
		{app, nil, nil, `no program "app"`},
		{app, with(program("liba.so")), nil, `/usr/bin/app needs liba.so, .* Install`},
		{app, with(program("liba.so")).plus(memory{"/opt/liba.so": library(""), "/etc/ld.so.conf": "/opt"}), nil, `needs liba.so`},
		{app, with(so{interp: "/lib/ld-musl-x86_64.so.1"}.file()), nil, `needs the loader /lib/ld-musl`},
		{app, with(so{machine: elf.EM_AARCH64}.file()), nil, `is for AARCH64, but the image is for amd64`},
		{app, with("#!/bin/bash\n"), nil, `no program "/bin/bash", the interpreter of /usr/bin/app`},
		{app, with("#!/usr/bin/app\n"), nil, `neither an ELF program nor a script`},
		{app, with(program("")[:60]), nil, `neither an ELF program nor a script`},
		{Request{Programs: list("sh"), Exclude: list("/usr/bin")}, debian, nil, `exclude matches /usr/bin/sh`},
		{Request{Paths: list("/srv")}, debian.plus(memory{"/srv/a.node": library("liba.so")}), nil, `a.node needs liba.so`},
		{Request{Paths: list("/srv/*")}, debian, nil, `Nothing in stage build matches "/srv/\*"`},
		{Request{Packages: list("gone")}, packaged, nil, `"gone" isn't installed`},
		{Request{Packages: list("all")}, packaged, nil, `It depends on: tool`},
		{Request{Packages: list("tool")}, debian, nil, `no database of dpkg or apk`},
		{Request{With: list("timezones")}, debian, nil, `Install the package tzdata`},
		{app, with(program("")), debian.plus(memory{lib + "libc.so.6": "older"}), `has another .*/libc.so.6`},
		{app, with(program("")), memory{"/lib/a": "a"}, `/lib is a link to usr/lib in stage build, but a directory`},
		{app, alpine, debian, `/lib is a directory in stage build, but a link`},
	} {
		to := Target{}
		if c.to != nil {
			to.Files = c.to
		}
		_, err := Select(&c.request, stage(c.from), to)
		ds, _ := errors.AsType[diag.List](err)
		if len(ds) == 0 || !regexp.MustCompile(c.want).MatchString(ds[0].Detail) {
			t.Errorf("want %q, got %v", c.want, err)
		}
	}
}

func TestCheck(t *testing.T) {
	for want, r := range map[string]Request{
		"names nothing":               {Exclude: list("/a")},
		"must be a name in PATH":      {Programs: list("bin/app")},
		"write /**/NAME":              {Programs: list("app"), Exclude: list("*.md")},
		"absolute path below /":       {Paths: list("/")},
		"isn't a valid pattern":       {Paths: list("/a[")},
		`Did you mean "certificates"`: {With: list("certificate")},
	} {
		if ds := r.Check(); len(ds) != 1 || !strings.Contains(ds[0].Detail, want) {
			t.Errorf("want %q, got %v", want, ds)
		}
	}
}

// broken loses its connection when a library is read.
type broken struct{ memory }

func (b broken) Read(file string, offset, length int64) ([]byte, error) {
	if strings.HasPrefix(file, lib) {
		return nil, os.ErrClosed
	}
	return b.memory.Read(file, offset, length)
}

func TestLostBuilderIsNoMissingLibrary(t *testing.T) {
	if _, err := Select(&Request{Programs: list("sh")}, stage(broken{debian}), Target{}); !errors.Is(err, os.ErrClosed) {
		t.Errorf("the error is %v", err)
	}
}

func FuzzObject(f *testing.F) {
	f.Add(program("libz.so.1"))
	f.Fuzz(func(t *testing.T, content string) {
		tree := newTree(memory{"/a": content})
		if o := tree.entry("/a").object(); o != nil && !strings.HasPrefix(content, elf.ELFMAG) {
			t.Errorf("%q is read as an object", content)
		}
	})
}

// machine is the file system of this machine.
type machine struct{}

func (machine) List(dir string) (out []Entry, err error) {
	entries, err := os.ReadDir(dir)
	if os.IsPermission(err) { // the tests also run without root
		return nil, nil
	}
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			link, _ := os.Readlink(filepath.Join(dir, e.Name())) // "" for other files
			out = append(out, Entry{Name: e.Name(), Mode: info.Mode(), Size: info.Size(), Link: link})
		}
	}
	return out, err
}

func (machine) Read(file string, offset, length int64) ([]byte, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return data[offset : offset+length], nil
}

func TestAgreesWithTheLoader(t *testing.T) {
	said, err := exec.Command("ldd", "/bin/ls").Output()
	if err != nil {
		t.Skip("ldd is not installed")
	}
	from := Stage{Name: "this machine", Files: machine{}, Architecture: runtime.GOARCH}
	var actions []Action
	for _, p := range mustSelect(t, Request{Programs: list("/bin/ls")}, from, Target{}).Parts {
		actions = append(actions, p.Actions...)
	}
	for _, file := range regexp.MustCompile(`/\S+`).FindAllString(string(said), -1) {
		real, err := filepath.EvalSymlinks(file)
		if err != nil || !slices.ContainsFunc(actions, func(a Action) bool { return a.Kind == Copy && a.Path == real }) {
			t.Errorf("%s isn't taken (%v)", file, err)
		}
	}
}

func TestLocaleOfTheStage(t *testing.T) {
	const archive = "/usr/lib/locale/locale-archive"
	files := debian.plus(memory{archive: "a",
		"/usr/bin/java": so{interp: ld, needs: "libc.so.6", symbols: "setlocale"}.file()})
	from := stage(files)
	from.Locale = []string{"LANG=en_US.UTF-8"}
	for _, c := range []struct {
		program   string
		own, want bool
	}{{"java", false, true}, {"java", true, false}, {"sh", false, false}} {
		layer := mustSelect(t, Request{Programs: list(c.program)}, from, Target{HasLocale: c.own})
		if got, _ := made(t, files, layer); (got[archive] != "") != c.want || (layer.Env != nil) != c.want {
			t.Errorf("%+v: the archive is %q, and the variables are %v", c, got[archive], layer.Env)
		}
	}
}

// Distroless has /lib as a directory, with the files that packages list there.
func TestTargetWithoutMergedUsr(t *testing.T) {
	const short = "/lib/x86_64-linux-gnu/"
	listed := []string{ld, short + "ld-linux-x86-64.so.2", short + "libc.so.6",
		short + "libz.so.1", short + "libz.so.1.2"}
	files := debian.plus(memory{"/usr/bin/app": program("libz.so.1"), dpkgStatus: installed("libs", "Version: 1"),
		dpkgInfo + "/libs.list": strings.Join(listed, "\n")})
	target := memory{}
	for _, file := range listed[:3] {
		target[file] = files["/usr"+file]
	}
	got, _ := made(t, files, mustSelect(t, Request{Programs: list("app")}, stage(files), Target{Files: target}))
	wantFiles(t, got, "/usr/bin/app "+dpkgRecords+"/libs "+strings.Join(listed[3:], " "))
}
