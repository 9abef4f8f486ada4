package take

import (
	"strings"
	"testing"
)

var server = debian.plus(memory{
	"/usr/bin/server": program(""), "/usr/bin/admin": program(""), "/etc/server/main.conf": "port 80",
	"/etc/init.d/server": "#!/bin/sh\n", "/usr/share/server/a/page": "page", "/usr/bin/setup": "#!/bin/sh\n",
	"/usr/share/other/data": "data", "/usr/lib/python3/dist-packages/z.py": "import ctypes",
	dpkgStatus: "Package: server\nDepends: server-data (= 1), other\n\nPackage: server-data\nSource: server (1)\n\n" +
		"Package: other\n\nPackage: python3-z\nArchitecture: all\nDepends: libz1 (>= 1)\n\nPackage: libz1\n",
	dpkgInfo + "/server.list": "/etc/server\n/etc/server/main.conf\n/etc/init.d/server\n/usr/bin/server\n" +
		"/usr/bin/admin\n/usr/bin/setup\n",
	dpkgInfo + "/server-data.list": "/usr/share/server/a/page\n",
	dpkgInfo + "/other.list":       "/usr/share/other/data\n",
	dpkgInfo + "/python3-z.list":   "/usr/lib/python3/dist-packages/z.py\n",
	dpkgInfo + "/libz1.list":       lib + "libz.so.1\n",
})

func TestWarnsOfWhatStaysBehind(t *testing.T) {
	for _, c := range []struct {
		request Request
		want    string
	}{
		{Request{Programs: list("server")}, "taken:\n    /etc/server\n    /usr/share/server\n\n"},
		{Request{Programs: list("server"), Paths: list("/etc/server"), Exclude: list("/usr/share/server")}, ""},
		{Request{Packages: list("server")}, "scripts:\n    /usr/bin/setup needs /bin/sh\n\n"},
		{Request{Packages: list("server"), Programs: list("sh")}, ""},
		{Request{Packages: list("server"), Exclude: list("/usr/bin/setup")}, ""},
	} {
		got := ""
		for _, w := range mustSelect(t, c.request, stage(server), Target{}).Warnings {
			got += w.Detail
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", &c.request, got, c.want)
		}
	}
}

func TestTakesWhatHeadersDontName(t *testing.T) {
	from := server.plus(memory{
		"/usr/bin/perl": program(""), "/usr/share/perl/5.36/strict.pm": "1;",
		"/usr/bin/git": program(""), "/usr/lib/git-core/git-remote-https": program(""),
		"/usr/bin/tclsh": program("libtcl8.6.so"), lib + "libtcl8.6.so": library(""),
		"/usr/share/tcltk/tcl8.6/init.tcl": "init",
		"/usr/bin/file":                    program("libmagic.so.1"), lib + "libmagic.so.1": library(""),
		"/usr/share/misc/magic.mgc": "magic",
		"/etc/nsswitch.conf":        "passwd: extrausers", lib + "libnss_extrausers.so.2": library(""),
		"/var/lib/extrausers/passwd": "bob",
		"/usr/sbin/nginx":            program(""), "/usr/lib/nginx/modules/ngx_http_lua_module.so": library(""),
		"/usr/share/lua/5.1/resty/core.lua": "core", "/usr/bin/python3.11": program(""),
		"/etc/passwd": "www-data:x:33:33::/:/bin/sh\n", "/etc/group": "www-data:x:33:\n",
		"/var/run": "-> /run", "/run/stale": "left by the build",
	})
	for name, want := range map[string]string{
		"perl": "/usr/share/perl/5.36/strict.pm", "git": "/usr/lib/git-core/git-remote-https",
		"tclsh": "/usr/share/tcltk/tcl8.6/init.tcl", "file": "/usr/share/misc/magic.mgc",
		"sh": "/var/lib/extrausers/passwd", "/usr/sbin/nginx": "/usr/share/lua/5.1/resty/core.lua",
		"python3.11": lib + "libz.so.1.2",
	} {
		if got, _ := made(t, from, mustSelect(t, Request{Programs: list(name)}, stage(from), Target{})); got[want] == "" {
			t.Errorf("%s comes without %s", name, want)
		}
	}
	nginx := Request{Programs: list("/usr/sbin/nginx"), With: list("user")}
	got, _ := made(t, from, mustSelect(t, nginx, stage(from), Target{}))
	if got["/var/run"] == "" || got["/run/stale"] != "" {
		t.Error("nginx needs an empty /var/run for its process id")
	}
	for _, file := range []string{"/etc/passwd", "/etc/group"} {
		if record(got[file], "www-data") == nil || record(got[file], defaultID) == nil {
			t.Errorf("%s is %q", file, got[file])
		}
	}
}

func TestLibrariesThatDifferAtTheirEndConflict(t *testing.T) {
	with := func(end string) memory {
		return debian.plus(memory{"/usr/bin/app": program("libz.so.1"),
			lib + "libz.so.1.2": library("") + strings.Repeat(" ", 2*headSize) + end})
	}
	_, err := Select(&Request{Programs: list("app")}, stage(with("a")), Target{Files: with("b")})
	if err == nil || !strings.Contains(err.Error(), "Conflicting file") {
		t.Errorf("got %v", err)
	}
}
