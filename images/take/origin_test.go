package take

import (
	"maps"
	"slices"
	"testing"

	"github.com/clusterform/clusterform/images/minimal"
)

// layered returns the files of each origin.
func layered(t *testing.T, from memory, r Request) map[string]memory {
	t.Helper()
	out, seen := map[string]memory{}, map[string]bool{}
	for _, p := range mustSelect(t, r, stage(from), Target{}).Parts {
		out[p.Origin] = madePart(t, from, p, minimal.Reasons{})
		for file := range out[p.Origin] {
			if seen[file] {
				t.Errorf("%s is in two layers", file)
			}
			seen[file] = true
		}
		if p.KeepsTimes != (p.Origin == "app" && len(out[p.Origin]) > 0) {
			t.Errorf("the layer %s keeps times: %v", p.Origin, p.KeepsTimes)
		}
	}
	return out
}

const stdlib = "/usr/lib/python3.11/"

var pythonApp = debian.plus(memory{
	"/usr/bin/python3": "-> python3.11", "/usr/bin/python3.11": program("libz.so.1"), stdlib + "os.py": "os",
	stdlib + "site-packages/pg.so": library("libpq.so"), lib + "libpq.so": library("libz.so.1"),
	"/srv/app/main.py": "main", "/srv/app/node_modules/a/index.js": "a",
	"/srv/app/lib/a.jar": "a", "/srv/app/b.jar": "b",
	"/srv/app/env/pyvenv.cfg": "a", "/srv/app/vendor/autoload.php": "a", "/srv/app/web/vendor/a.js": "a",
	"/srv/app/tool.so": library("libown.so"), lib + "libown.so": library(""),
})

func TestLayersByOrigin(t *testing.T) {
	got := layered(t, pythonApp, Request{Programs: list("python3"), Paths: list("/srv/app"), With: list("user")})
	for origin, want := range map[string]string{
		"C library": glibc,
		"runtime": "/usr/bin/python3 /usr/bin/python3.11 " + stdlib + "os.py " +
			lib + "libz.so.1 " + lib + "libz.so.1.2",
		"dependencies": stdlib + "site-packages/pg.so " + lib + "libpq.so /etc/passwd /etc/group /srv/app/lib/a.jar " +
			"/srv/app/node_modules/a/index.js /srv/app/env/pyvenv.cfg /srv/app/vendor/autoload.php",
		"programs": lib + "libown.so",
		"app":      "/srv/app/main.py /srv/app/b.jar /srv/app/web/vendor/a.js /srv/app/tool.so",
	} {
		t.Run(origin, func(t *testing.T) { wantFiles(t, got[origin], want) })
	}
}

func TestLowerLayersDontDependOnTheApp(t *testing.T) {
	whole := layered(t, pythonApp, Request{Programs: list("python3"), Paths: list("/srv/app /usr/bin")})
	bare := layered(t, pythonApp.plus(memory{stdlib + "site-packages/pg.so": ""}), Request{Programs: list("python3")})
	shell := layered(t, pythonApp, Request{Programs: list("/usr/bin/sh")})
	if !maps.Equal(whole["runtime"], bare["runtime"]) {
		t.Errorf("the runtimes differ: %v", slices.Sorted(maps.Keys(whole["runtime"])))
	}
	if !maps.Equal(whole["C library"], shell["C library"]) {
		t.Errorf("the C libraries differ: %v", slices.Sorted(maps.Keys(shell["C library"])))
	}
}

func TestOwnProgramIsApartFromItsPackagedLibraries(t *testing.T) {
	from := debian.plus(memory{"/app/server": program("libz.so.1"), "/app/page.html": "a",
		dpkgStatus: "Package: zlib\n", dpkgInfo + "/zlib.list": lib + "libz.so.1\n" + lib + "libz.so.1.2\n"})
	got := layered(t, from, Request{Programs: list("/app/server"), Paths: list("/app")})
	wantFiles(t, got["dependencies"], lib+"libz.so.1 "+lib+"libz.so.1.2 "+dpkgRecords+"/zlib")
	wantFiles(t, got["programs"], "/app/server")
	wantFiles(t, got["app"], "/app/page.html")
}

// Two versions of a page must differ in their times, or they would have the same ETag.
func TestPagesOfAServerBelongToTheApp(t *testing.T) {
	from := debian.plus(memory{"/usr/sbin/nginx": program(""), "/usr/share/nginx/html/index.html": "a"})
	got := layered(t, from, Request{Programs: list("/usr/sbin/nginx")})
	wantFiles(t, got["app"], "/usr/share/nginx/html/index.html")
}
