package take

import (
	"strings"
	"testing"
)

// accesses reads lines of a use and a path; "search" is a lookup along a list of directories.
func accesses(text string) (out []Access) {
	for line := range strings.Lines(strings.TrimSpace(text)) {
		use, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		a := Access{Use: Use(use), Path: file, Found: true}
		if use == "search" {
			a = Access{Use: Examines, Path: file, Searched: true}
		}
		out = append(out, a)
	}
	return out
}

func wantLines(t *testing.T, r *Request, want string) {
	t.Helper()
	if got := strings.Join(strings.Fields(strings.Join(r.Lines(), " ")), " "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

var webStage = debian.plus(memory{
	"/usr/bin/id": program(""), "/usr/bin/zip": program("libz.so.1"), "/usr/bin/wrapper": "#!/bin/sh\n",
	"/etc/web/mods/a.ini": "a", "/etc/web/mods/b.ini": "b", "/etc/enabled/a.ini": "-> ../web/mods/a.ini",
	"/usr/lib/web/a.so": library("libz.so.1"), "/usr/lib/web/broken.so": library("libgone.so.1"),
	"/etc/ld.so.cache": "cache", "/etc/passwd": "web:x:33:33::/home/web:/bin/sh\n", "/etc/group": "web:x:33:\n",
	"/etc/shadow": "web:!:\n", "/etc/localtime": "-> /usr/share/zoneinfo/UTC", "/usr/share/zoneinfo/UTC": "TZif\nUTC0\n",
	"/usr/share/zoneinfo/right/UTC": "TZif", "/var/log/web": "/", "/tmp": "/", "/home/web/notes": "n",
	lib + "lua/z.so": "-> ../libz.so.1",
	"/srv/{a}/$x":    "x", "/opt/env/conda-meta": "/", "/opt/env/share/one/a": "a", "/opt/env/share/two/b": "b",
})

func TestSuggest(t *testing.T) {
	shell, _ := made(t, webStage, mustSelect(t, Request{Programs: list("sh")}, stage(webStage), Target{}))
	delete(shell, "/bin")
	for name, c := range map[string]struct {
		trace, exclude string
		failed         bool
		want           string
	}{
		"programs bring their libraries": {trace: "exec /usr/bin/zip\nopen /lib/x86_64-linux-gnu/libz.so.1",
			want: `programs = ["zip"]`},
		"a failed search":     {trace: "search /usr/bin/id\nsearch /bin/id", want: `programs = ["id"]`},
		"a successful search": {trace: "search /bin/sh\nexec /usr/bin/sh"},
		"a missing link":      {trace: "exec /bin/sh", want: `programs = ["sh"]`},
		"a library by name":   {trace: "open /lib/x86_64-linux-gnu/libz.so.1", want: `paths = ["` + lib + `libz.so.1"]`},
		"links to settings":   {trace: "open /etc/enabled/a.ini", want: `paths = ["/etc/enabled", "/etc/web"]`},
		"plugins": {trace: "open /usr/lib/web/a.so\nopen " + lib + "libz.so.1",
			want: `paths = ["/usr/lib/web"] exclude = ["/usr/lib/web/broken.so"]`},
		"a plugin that is a link": {trace: "open " + lib + "lua/z.so", want: `paths = ["` + lib + `lua"]`},
		"extras": {trace: "open /usr/share/zoneinfo/UTC\nopen /usr/share/zoneinfo/right\ndir /tmp",
			want: `with = ["timezones", "tmp"]`},
		"a directory for logs": {trace: "dir /var/log/web\ndir /usr/lib", want: `paths = ["/var/log/web"]`},
		"conda":                {trace: "open /opt/env/share/one/a", want: `paths = ["/opt/env/share/one"]`},
		"special characters":   {trace: "open /srv/{a}/$x", want: `paths = ["/srv/\\{a\\}"]`},
		"what every app tries": {
			trace: "open /etc/ld.so.cache\nopen /etc/localtime\nopen /etc/passwd\nstat /home/web\nopen /gone"},
		"after a failure": {trace: "open /etc/passwd\nopen /etc/shadow\nstat /home/web", failed: true,
			want: `paths = ["/etc/passwd", "/home/web"]`},
		"excluded": {trace: "open /etc/web/mods/b.ini", exclude: "/etc/web"},
	} {
		t.Run(name, func(t *testing.T) {
			lacks := Lacks{Stage: stage(webStage), Image: shell, Accesses: accesses(c.trace), Exclude: list(c.exclude).List,
				Failed: c.failed}
			got, err := lacks.Suggest()
			if err != nil {
				t.Fatal(err)
			}
			wantLines(t, got, c.want)
			if c.want != "" {
				mustSelect(t, *got, stage(webStage), Target{})
			}
		})
	}
}

// Without its list of character sets, glibc opens no module.
func TestSuggestCharsets(t *testing.T) {
	files := debian.plus(memory{lib + "gconv/gconv-modules": "list", "/usr/bin/id": program(""),
		"/usr/bin/iconv": so{interp: ld, needs: "libc.so.6", symbols: "iconv_open"}.file()})
	for program, want := range map[string]string{"iconv": `with = ["charsets"]`, "id": ""} {
		got, err := Lacks{Stage: stage(files), Accesses: accesses("open " + lib + "gconv/gconv-modules"),
			Loaded: accesses("exec /usr/bin/" + program)}.Suggest()
		if err != nil {
			t.Fatal(err)
		}
		wantLines(t, got, want)
	}
}

func TestProgramsGetTmp(t *testing.T) {
	for _, c := range []struct {
		r    Request
		want bool
	}{
		{Request{Programs: list("sh")}, true},
		{Request{Programs: list("sh"), Exclude: list("/tmp")}, false},
		{Request{Paths: list("/etc/web")}, false},
	} {
		files, _ := made(t, webStage, mustSelect(t, *c.r.Completed(Start{}), stage(webStage), Target{}))
		if (files["/tmp"] != "") != c.want {
			t.Errorf("%v: /tmp is %q", c.r.Lines(), files["/tmp"])
		}
	}
}

func TestHelpersOfGitAreNamed(t *testing.T) {
	git := debian.plus(memory{"/usr/bin/git": program(""), "/usr/bin/git-upload-pack": "-> git"})
	warnings := mustSelect(t, Request{Programs: list("git"), Exclude: list("/usr/bin/sh")}, stage(git), Target{}).Warnings
	if len(warnings) != 1 || strings.Count(warnings[0].Detail, "/usr/bin/") != 1 ||
		!strings.Contains(warnings[0].Detail, "/usr/bin/git-upload-pack") {
		t.Errorf("%v", warnings)
	}
}

func TestParseTrace(t *testing.T) {
	got, err := ParseTrace("gap\nopen false true \"/a b\\nc\"\n")
	want := Access{Use: Opens, Path: "/a b\nc", Searched: true}
	if err != nil || got.Gap != "gap" || got.Accesses[0] != want {
		t.Errorf("%+v, %v", got, err)
	}
}
