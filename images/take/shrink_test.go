package take

import (
	"strings"
	"testing"
)

func installed(name, more string) string { return "Package: " + name + "\n" + more + "\n\n" }

func wantOmitted(t *testing.T, got []Omission, want string) {
	t.Helper()
	var names []string
	for _, o := range got {
		names = append(names, o.Name)
	}
	if strings.Join(names, " ") != want {
		t.Errorf("omitted are %v, want %s", got, want)
	}
}

func TestShrink(t *testing.T) {
	fat := webStage.plus(memory{
		"/usr/bin/start":  "#!/bin/sh\n# zip\nif [ -n \"$A\" ]; then echo \"$(id)\"; fi\nexec web\n",
		"/usr/bin/web":    program(""),
		"/usr/bin/webctl": "#!/bin/sh\n. web-setup\n", "/usr/bin/web-setup": "wrapper; zip\n",
		"/usr/share/modules/1/a": "a",
		"/app/page.html":         "p", "/app/other.html": "o",
		dpkgStatus: installed("coreutils", "Priority: required\nPre-Depends: libz1 (>= 1)") +
			installed("web", "Priority: optional") +
			installed("zip", "Priority: optional") + installed("libz1", "Priority: optional") +
			installed("libunused1", "Priority: optional"),
		dpkgInfo + "/coreutils.list": "/usr/bin/id\n/usr/bin/wrapper\n", dpkgInfo + "/zip.list": "/usr/bin/zip\n",
		dpkgInfo + "/web.list":         "/usr/bin/web\n/usr/bin/webctl\n",
		dpkgInfo + "/libunused1.list":  lib + "libunused.so.1\n/etc/web\n/etc/enabled\n/usr/lib/web\n/var/log/web\n",
		dpkgInfo + "/libz1.list":       lib + "libz.so.1.2\n",
		"/var/lib/apt/extended_states": installed("libunused1", "Auto-Installed: 1"),
	})
	start := Start{Programs: []string{"start"}, Workdir: "/app"}
	keep, unused, err := Original{Stage: stage(fat), Start: start, User: "web",
		Accesses: accesses("exec /usr/bin/start\nexec /usr/bin/web\nopen /usr/share/modules/1/b")}.UsedOnly()
	if err != nil {
		t.Fatal(err)
	}
	wantLines(t, keep, `programs = ["web"] packages = ["coreutils", "web"] `+
		`paths = ["/app", "/home/web", "/srv/\\{a\\}", "/usr/bin/web-setup", "/usr/share/modules"] `+
		`with = ["config", "timezones"]`)
	wantOmitted(t, unused, "zip")

	small, _ := made(t, fat, mustSelect(t, *keep.Completed(start), stage(fat), Target{User: "web"}))
	for _, file := range []string{"/usr/bin/start", "/usr/bin/webctl", "/app/other.html", "/etc/passwd", "/tmp"} {
		if small[file] != fat[file] {
			t.Errorf("%s is %q", file, small[file])
		}
	}
	if contents, err := ContentsOf(small); err != nil || strings.Join(contents.Packages, " ") != "coreutils web" {
		t.Errorf("%+v, %v", contents, err)
	}
}

func TestShrinkConda(t *testing.T) {
	const python = "/opt/env/lib/python3.12"
	fat := debian.plus(memory{"/opt/env/conda-meta": "/", "/opt/env/bin/python3.12": program(""), python + "/os.py": "o",
		python + "/test/a.py": "a", python + "/tkinter/a.py": "a", "/opt/env/share/zoneinfo/CET": "TZif"})
	keep, _, err := Original{Stage: stage(fat), Start: Start{Programs: []string{"/opt/env/bin/python3.12"}},
		Accesses: accesses("open " + python + "/os.py\nopen " + python + "/tkinter/a.py")}.UsedOnly()
	if err != nil {
		t.Fatal(err)
	}
	wantLines(t, keep, `paths = ["`+python+`/tkinter", "/opt/env/share/zoneinfo"] with = ["config"]`)
}

// Probes use a small part of an app. Each case is something that a later request needs.
func TestShrinkKeepsWhatNoProbeUses(t *testing.T) {
	base := debian.plus(memory{"/usr/bin/app": program(""), "/usr/bin/gzip": program(""),
		dpkgInfo + "/dash.list": "/bin/sh\n", dpkgInfo + "/perl-base.list": "/usr/bin/perl\n",
		dpkgInfo + "/gzip.list": "/bin/gzip\n", dpkgInfo + "/app.list": "/usr/bin/app\n/usr/bin/app-tool\n"})
	status := installed("gzip", "Essential: yes") + installed("dash", "Essential: yes") +
		installed("perl-base", "Essential: yes") + installed("app", "Depends: libz-dev, zip")
	for name, c := range map[string]struct {
		files        memory
		more         string // in the status of dpkg
		keep, unused string
	}{
		"without a shell, there are no tools": {keep: `with = ["config"]`},
		"a shell brings its tools": {files: memory{"/usr/bin/app": program("") + "/bin/sh\x00"},
			keep: `programs = ["sh"] packages = ["gzip"] with = ["config"]`},
		"character sets": {files: memory{lib + "gconv/CP1252.so": library(""),
			"/usr/bin/app": so{interp: ld, needs: "libc.so.6", symbols: "iconv_open"}.file()},
			keep: `with = ["charsets", "config"]`},
		"a library that a module loads by name": {more: installed("libz-dev", "Priority: required"),
			files: memory{lib + "libz.so": "-> libz.so.1", dpkgInfo + "/libz-dev.list": lib + "libz.so\n"},
			keep:  `paths = ["` + lib + `libz.so"] with = ["config"]`},
		"what somebody added": {
			files: memory{"/etc/shop/users": "u", "/var/lib/shop/uploads": "/", "/home/git/.ssh/authorized_keys": "k",
				"/etc/passwd-": "p", "/root/.bashrc": "b", "/usr/local/share/fonts": "/",
				"/srv/maps/world": strings.Repeat("w", smallPlace+1)},
			keep:   `paths = ["/etc/shop", "/home/git", "/var/lib/shop"] with = ["config"]`,
			unused: "/srv/maps"},
		"the commands of a script that didn't run": {
			files: memory{"/opt/jobs/pack.sh": "flock x; gzip y\n", "/usr/bin/flock": program(""),
				dpkgInfo + "/util-linux.list": "/usr/bin/flock\n"},
			more: installed("util-linux", "Essential: yes"),
			keep: `programs = ["gzip"] paths = ["/opt/jobs"] with = ["config"]`},
		"other names": {files: memory{"/usr/local/bin/shop": "-> /usr/bin/app", "/usr/bin/store": "-> app"},
			keep: `paths = ["/usr/local/bin/shop"] with = ["config", "links"]`},
		"tools behind a metapackage": {
			more: installed("coreutils", "Essential: yes") + installed("uutils", "Essential: yes"),
			files: memory{"/usr/bin/app": program("") + "/bin/sh\x00", "/usr/bin/cat": program(""),
				dpkgInfo + "/uutils.list": "/usr/bin/cat\n"},
			keep: `programs = ["sh"] packages = ["gzip", "uutils"] with = ["config"]`},
		"credentials of the build": {files: memory{"/root/.npmrc": "_authToken=a"},
			keep: `with = ["config"] exclude = ["/root/.npmrc"]`},
		"logins": {
			files: memory{"/usr/bin/app": so{interp: ld, needs: "libc.so.6", symbols: "getpwnam setuid"}.file(),
				"/etc/pam.d/app": "a", "/etc/passwd": "git:x:1000:1000::/:/bin/sh\n", "/etc/shadow": "git:!:\n"},
			keep: `programs = ["sh"] paths = ["/etc/pam.d", "/etc/shadow"] with = ["config"]`},
		"a large interpreter is named once": {
			files: memory{"/usr/bin/app-tool": "#!/usr/bin/perl\n", "/usr/bin/perl": program("")},
			keep:  `packages = ["app"] with = ["config"] exclude = ["/usr/bin/perl"]`},
	} {
		t.Run(name, func(t *testing.T) {
			fat, start := base.plus(c.files).plus(memory{dpkgStatus: status + c.more}), Start{Programs: []string{"app"}}
			keep, unused, err := Original{Stage: stage(fat), Start: start,
				Accesses: accesses("exec /usr/bin/app")}.UsedOnly()
			if err != nil {
				t.Fatal(err)
			}
			wantLines(t, keep, c.keep)
			wantOmitted(t, unused, c.unused)
			if warnings := mustSelect(t, *keep.Completed(start), stage(fat), Target{}).Warnings; warnings != nil {
				t.Errorf("each build warns: %v", warnings)
			}
		})
	}
}

func TestPackagesOfConda(t *testing.T) {
	record := func(name, requested string, files ...string) string {
		return `{"name": "` + name + `", "requested_spec": "` + requested + `", "files": ["` +
			strings.Join(files, `", "`) + `"]}`
	}
	const env = "/opt/env/"
	fat := debian.plus(memory{env + "bin/app": program(""), env + "share/app/table": "t", env + "include/app.h": "h",
		env + "bin/jq": program(""), env + "bin/other": program(""),
		env + "conda-meta/app-1.json":   record("app", "app", "bin/app", "share/app/table", "include/app.h"),
		env + "conda-meta/jq-1.json":    record("jq", "jq", "bin/jq"),
		env + "conda-meta/other-1.json": record("other", "None", "bin/other")})
	start := Start{Programs: []string{env + "bin/app"}}
	keep, unused, err := Original{Stage: stage(fat), Start: start,
		Accesses: accesses("exec " + env + "bin/app")}.UsedOnly()
	if err != nil {
		t.Fatal(err)
	}
	wantLines(t, keep, `packages = ["conda/app"] with = ["config"]`)
	wantOmitted(t, unused, "conda/jq")
	small, _ := made(t, fat, mustSelect(t, *keep.Completed(start), stage(fat), Target{}))
	for file, want := range map[string]bool{"share/app/table": true, "conda-meta/app-1.json": true,
		"include/app.h": false, "conda-meta/jq-1.json": false} {
		if (small[env+file] != "") != want {
			t.Errorf("%s is %q", file, small[env+file])
		}
	}
}
