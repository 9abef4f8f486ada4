package minimal

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

func TestPrograms(t *testing.T) {
	sh := f{name: "bin/sh", text: "#!/bin/sh\n", mode: 0o755}
	env := f{name: "usr/bin/env", text: "#!/bin/sh\n", mode: 0o755}
	for name, c := range map[string]struct {
		config v1.Config
		files  []f
		want   string // findings, then what one of them must say
		says   string
	}{
		"nothing to start":      {v1.Config{}, []f{sh}, "warning program \n", "command line"},
		"not there":             {v1.Config{Entrypoint: []string{"/app"}}, []f{sh, {name: "srv/app", text: "x"}}, "error program /app\n", "There is /srv/app."},
		"not in PATH":           {v1.Config{Cmd: []string{"app"}, Env: []string{"PATH=/bin"}}, []f{{name: "srv/app", text: "#!/srv/app", mode: 0o755}}, "error program app\n", "PATH (/bin)"},
		"in PATH":               {v1.Config{Cmd: []string{"sh"}}, []f{sh}, "", ""},
		"relative":              {v1.Config{Cmd: []string{"./sh"}, WorkingDir: "/bin"}, []f{sh}, "", ""},
		"link to nothing":       {v1.Config{Cmd: []string{"/app"}}, []f{{name: "app", link: "opt/app"}}, "error program /app\nnote dangling-link /app\n", "a link to /opt/app"},
		"a directory":           {v1.Config{Cmd: []string{"/srv"}}, []f{{name: "srv/"}}, "error program /srv\n", "not a file"},
		"not executable":        {v1.Config{Cmd: []string{"/app"}}, []f{sh, {name: "app", text: "#!/bin/sh\n"}}, "error program /app\n", "mode 0644"},
		"no format":             {v1.Config{Cmd: []string{"/app"}}, []f{{name: "app", text: "echo hello\n", mode: 0o755}}, "error program /app\n", "neither an ELF"},
		"interpreter missing":   {v1.Config{Cmd: []string{"/app"}}, []f{sh, {name: "app", text: "#! /usr/bin/python3 -u\n", mode: 0o755}}, "error script-interpreter /app\n", "/usr/bin/python3"},
		"interpreter by env":    {v1.Config{Cmd: []string{"/app"}}, []f{sh, env, {name: "app", text: "#!/usr/bin/env -S python3 -u\n", mode: 0o755}}, "error script-interpreter /app\n", "python3"},
		"env finds it":          {v1.Config{Cmd: []string{"/app"}}, []f{sh, env, {name: "app", text: "#!/usr/bin/env sh\n", mode: 0o755}}, "", ""},
		"Windows line ends":     {v1.Config{Cmd: []string{"/app"}}, []f{sh, {name: "app", text: "#!/bin/sh\r\necho\r\n", mode: 0o755}}, "error script-interpreter /app\n", "carriage return"},
		"shell form":            {v1.Config{Cmd: []string{"/bin/sh", "-c", "exec /app --flag"}}, []f{sh}, "error program /app\n", "shell starts"},
		"shell that is missing": {v1.Config{Cmd: []string{"/bin/sh", "-c", "echo"}}, []f{env}, "error program /bin/sh\nnote script-interpreter", "not in the image"},
		"health check":          {v1.Config{Cmd: []string{"sh"}, Healthcheck: &v1.HealthConfig{Test: []string{"CMD", "curl", "-f"}}}, []f{sh}, "warning program curl\n", "health check"},
		"argument":              {v1.Config{Entrypoint: []string{"sh", "/app"}}, []f{sh, {name: "app", text: "#!/bin/nothing\n", mode: 0o755}}, "warning script-interpreter /app\n", "/bin/nothing"},
	} {
		found := only(check(t, image(t, c.config, c.files), Options{}).Findings, "program", "script-interpreter", "dangling-link", "interpreter", "library")
		if s := shown(found); !strings.HasPrefix(c.want, s) || s == "" && c.want != "" {
			t.Errorf("%s: got\n%swant\n%s", name, s, c.want)
		} else if s != "" && !strings.Contains(found[0].Why, c.says) {
			t.Errorf("%s: %q is not in %q", name, c.says, found[0].Why)
		}
	}
}

// TestProgramsOfAnEntrypoint follows what an entrypoint that only prepares the
// start is told to start.
func TestProgramsOfAnEntrypoint(t *testing.T) {
	img := image(t, v1.Config{Entrypoint: []string{"/init", "--"}, Cmd: []string{"server"}},
		[]f{{name: "init", text: "#!/init\n", mode: 0o755}})
	if s := shown(only(check(t, img, Options{}).Findings, "program")); s != "error program server\n" {
		t.Error(s)
	}
}

func TestToolsOfTheTemplateScript(t *testing.T) {
	files := []f{{name: ".clusterform/entrypoint", text: "#!/bin/sh\n", mode: 0o755}}
	for name := range strings.FieldsSeq("sh chmod chown id mkdir mv rm") {
		files = append(files, f{name: "bin/" + name, text: "#!/bin/sh\n", mode: 0o755})
	}
	img := image(t, v1.Config{Entrypoint: []string{"/.clusterform/entrypoint", "--", "sh"}}, files)
	if s := shown(only(check(t, img, Options{}).Findings, "program")); s != "warning program mktemp\n" {
		t.Error(s)
	}
}

const hello = "#include <stdio.h>\nint main(){puts(\"hello\");return 0;}\n"

// TestSharedLibraries takes real programs apart: each image has everything that they need, except
// what the case removes.
func TestSharedLibraries(t *testing.T) {
	interp := machineFile(t, "/lib64/ld-linux-x86-64.so.2")
	libc := machineFile(t, "/lib/x86_64-linux-gnu/libc.so.6", "/lib64/libc.so.6")
	app := f{name: "app", text: compile(t, hello), mode: 0o755}
	static := f{name: "app", text: compile(t, hello, "-static"), mode: 0o755}
	dir := t.TempDir()
	lib := compile(t, "int answer(){return 42;}\n", "-shared", "-fPIC", "-Wl,-soname,libanswer.so.1", "-nostdlib")
	if err := os.WriteFile(filepath.Join(dir, "libanswer.so"), []byte(lib), 0o600); err != nil {
		t.Fatal(err)
	}
	const asks = "int answer();\nint main(){return answer();}\n"
	link := func(args ...string) f {
		return f{name: "opt/app/bin/app", text: compile(t, asks, append([]string{"-L" + dir, "-lanswer"}, args...)...), mode: 0o755}
	}
	plain, origin := link(), link("-Wl,-rpath,$ORIGIN/../lib")
	at := func(p string) f { return f{name: p + "/libanswer.so.1", text: lib, mode: 0o644} }
	// A libc of an earlier release: the newest version it defines is one that does
	// not exist, so that nothing finds what it was linked with.
	aged := f{name: libc.name, mode: 0o755, text: strings.ReplaceAll(libc.text, "GLIBC_2.2.5\x00", "GLIBC_2.0.5\x00")}
	for name, c := range map[string]struct {
		files []f
		want  string
		says  string
	}{
		"static":                {files: []f{static}},
		"all there":             {files: []f{app, interp, libc}},
		"no loader":             {files: []f{app, libc}, want: "error interpreter /app\n", says: "/lib64/ld-linux-x86-64.so.2"},
		"no libc":               {files: []f{app, interp}, want: "error library /app\n", says: "libc.so.6"},
		"nothing":               {files: []f{app}, want: "error interpreter /app\nerror library /app\n", says: "\"no such file or directory\""},
		"loader of musl":        {files: []f{app, {name: "lib/ld-musl-x86_64.so.1", text: interp.text, mode: 0o755}}, want: "error interpreter /app\n", says: "has musl"},
		"library nowhere":       {files: []f{plain, interp, libc}, want: "error library /opt/app/bin/app\n", says: "libanswer.so.1"},
		"library anywhere":      {files: []f{plain, interp, libc, at("opt/app/lib")}},
		"started by a link":     {files: []f{{name: "usr/bin/app", link: "/opt/app/bin/app"}, origin, interp, libc, at("opt/app/lib")}},
		"library of other kind": {files: []f{plain, interp, libc, {name: "usr/lib/libanswer.so.1", text: "not a library"}}, want: "error library /opt/app/bin/app\n", says: "libanswer.so.1"},
		"libc too old":          {files: []f{app, interp, aged}, want: "error library-version /app\n", says: "GLIBC_2.2.5"},
		"not reached":           {files: []f{static, {name: "usr/bin/other", text: plain.text, mode: 0o755}, interp, libc}, want: "note library /usr/bin/other\n", says: "libanswer.so.1"},
	} {
		entry := "/" + c.files[0].name
		r := check(t, image(t, v1.Config{Entrypoint: []string{entry}}, c.files), Options{})
		found := only(r.Findings, "program", "interpreter", "library", "library-version", "architecture")
		if s := shown(found); s != c.want {
			t.Errorf("%s: got\n%swant\n%s", name, s, c.want)
		} else if s != "" && !strings.Contains(found[0].Why, c.says) {
			t.Errorf("%s: %q is not in %q", name, c.says, found[0].Why)
		}
	}
}

func TestWrongArchitecture(t *testing.T) {
	img := image(t, v1.Config{Entrypoint: []string{"/app"}}, []f{{name: "app", mode: 0o755, text: strings.Replace(compile(t, hello, "-static"), "\x02\x00\x3e\x00", "\x02\x00\xb7\x00", 1)}})
	found := only(check(t, img, Options{}).Findings, "architecture")
	if len(found) != 1 || found[0].Severity != Error || !strings.Contains(found[0].Why, "for amd64, but this program is for arm64") {
		t.Errorf("%v", found)
	}
}

func TestData(t *testing.T) {
	tls := compile(t, "const char *where = \"/etc/ssl/certs/ca-certificates.crt\";\nint main(){return where[0];}\n", "-static")
	plain := compile(t, "int main(){return 0;}\n", "-nostdlib", "-static", "-Wl,-e,main")
	for name, c := range map[string]struct {
		app   string
		env   string
		files []f
		want  string
	}{
		"nothing needed":      {app: plain},
		"certificates needed": {app: tls, want: "note ca-certificates /etc/ssl/certs/ca-certificates.crt\n"},
		"certificates there":  {app: tls, files: []f{{name: "etc/ssl/certs/ca-certificates.crt", text: "x"}}},
		"certificates by env": {app: tls, env: "SSL_CERT_FILE=/certs/own.pem"},
		"zone set":            {app: plain, env: "TZ=Europe/Berlin", want: "warning time-zones /usr/share/zoneinfo/Europe/Berlin\n"},
		"zone there":          {app: plain, env: "TZ=Europe/Berlin", files: []f{{name: "usr/share/zoneinfo/Europe/Berlin", text: "TZif"}}},
		"UTC":                 {app: plain, env: "TZ=UTC"},
		"Java's certificates": {app: plain, files: []f{{name: "usr/lib/jvm/j/lib/security/cacerts", link: "/etc/ssl/certs/java/cacerts"}}, want: "warning dangling-link /usr/lib/jvm/j/lib/security/cacerts\n"},
		"links to be mounted": {app: plain, files: []f{{name: "etc/mtab", link: "../proc/self/mounts"}, {name: "dev/fd", link: "/proc/self/fd"}}},
	} {
		files := append([]f{{name: "app", text: c.app, mode: 0o755}}, c.files...)
		img := image(t, v1.Config{Entrypoint: []string{"/app"}, Env: []string{c.env}}, files)
		var found []Finding
		for _, x := range only(check(t, img, Options{}).Findings, "ca-certificates", "time-zones", "dangling-link") {
			if name == "certificates needed" && x.Rule == "time-zones" {
				continue // a static libc names the zones too
			}
			found = append(found, x)
		}
		if s := shown(found); s != c.want && !(strings.HasPrefix(name, "certificates") && strings.HasSuffix(s, "time-zones /usr/share/zoneinfo\n")) {
			t.Errorf("%s: got\n%swant\n%s", name, s, c.want)
		}
	}
}

func TestPreloadedLibraries(t *testing.T) {
	config := v1.Config{Env: []string{"LD_PRELOAD=/lib/a.so:/lib/b.so libc.so"}}
	img := image(t, config, []f{{name: "lib/a.so", text: "a"}})
	got := shown(only(check(t, img, Options{}).Findings, "library"))
	if got != "warning library /lib/b.so\nwarning library libc.so\n" {
		t.Errorf("got\n%s", got)
	}
}
