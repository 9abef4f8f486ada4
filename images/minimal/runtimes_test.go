package minimal

import (
	"os"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// shared compiles a library that needs only the named ones.
func shared(t *testing.T, name, source string, needs ...string) string {
	t.Helper()
	args := []string{"-shared", "-nostdlib", "-Wl,--no-as-needed,-soname," + name}
	for _, need := range needs {
		file := t.TempDir() + "/" + need
		if err := os.WriteFile(file, []byte(shared(t, need, "")), 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, file)
	}
	return compile(t, source, args...)
}

func TestLibrariesOfTheJVM(t *testing.T) {
	img := image(t, v1.Config{Entrypoint: []string{"/jre/bin/java"}}, []f{
		{name: "/jre/bin/java", text: shared(t, "java", "", "libjli.so"), mode: 0o755},
		{name: "/jre/lib/libjli.so", text: shared(t, "libjli.so", "")},
		{name: "/jre/lib/server/libjvm.so", text: shared(t, "libjvm.so", "", "libstdc++.so.6")},
		{name: "/jre/lib/libjsound.so", text: shared(t, "libjsound.so", "", "libasound.so.2")},
	})
	got := shown(only(check(t, img, Options{}).Findings, "library", "temporary-directory"))
	want := "error library /jre/lib/server/libjvm.so\nwarning library /jre/lib/libjsound.so\nwarning temporary-directory /tmp\n"
	if got != want {
		t.Errorf("the findings are:\n%s", got)
	}
}

func TestAuthoritiesWhereOpenSSLReads(t *testing.T) {
	const extension = "/usr/lib/python3.11/lib-dynload/_ssl.so"
	python := []f{
		{name: "/usr/bin/python3.11", text: shared(t, "python", ""), mode: 0o755},
		{name: extension, text: shared(t, "_ssl.so", `char a[] = "SSL_CTX_set_default_verify_paths";`, "libcrypto.so.3")},
		{name: "/etc/ssl/certs/ca-certificates.crt", text: "authorities"},
	}
	crypto := f{name: "/usr/lib/libcrypto.so.3", text: shared(t, "libcrypto.so.3", `char a[] = "OPENSSLDIR: \"/usr/lib/ssl\"";`)}
	for name, c := range map[string]struct {
		more []f
		env  []string
		want string
	}{
		"no library":  {want: "warning library " + extension + "\n"},
		"only bundle": {more: []f{crypto}, want: "warning ca-certificates /usr/lib/ssl/cert.pem\n"},
		"variable":    {more: []f{crypto}, env: []string{"SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt"}},
		"link":        {more: []f{crypto, {name: "/usr/lib/ssl/cert.pem", link: "/etc/ssl/certs/ca-certificates.crt"}}},
		"hashes":      {more: []f{crypto, {name: "/usr/lib/ssl/certs/02265526.0", text: "authority"}}},
	} {
		img := image(t, v1.Config{Entrypoint: []string{"python3.11"}, Env: c.env}, python, c.more)
		if got := shown(only(check(t, img, Options{}).Findings, "library", "ca-certificates")); got != c.want {
			t.Errorf("%s: the findings are:\n%s", name, got)
		}
	}
}

func TestFilesHaveReasons(t *testing.T) {
	img := image(t, v1.Config{}, []f{
		{name: ReasonsDir + "/a.json", text: `{"/srv": "path /srv", "/srv/lib/a.so": "library of /app"}`},
		{name: "/srv/index", text: "a"}, {name: "/srv/lib/a.so", text: "a"},
	}, []f{{name: "/srv/later", text: "a"}})
	var got []string
	for _, file := range check(t, img, Options{Files: true}).Files[1:] {
		got = append(got, file.Path+": "+file.Why)
	}
	if text := strings.Join(got, ", "); text != "/srv/index: path /srv, /srv/later: step 2, /srv/lib/a.so: library of /app" {
		t.Error(text)
	}
}

func TestReasonsCoverTheLayersOfTheirStep(t *testing.T) {
	const text = `{"/srv": "path /srv"}`
	img := image(t, v1.Config{}, []f{{name: "/srv/before", text: "a"}}, []f{{name: "/srv/lib", text: "a"}},
		[]f{{name: ReasonsFile([]byte(text), 2), text: text}})
	files := check(t, img, Options{Files: true}).Files
	if before, lib := files[1], files[2]; before.Why != "step 1" || lib.Why != "path /srv" {
		t.Error(files)
	}
}

// libltdl opens plugins, such as ImageMagick's coders, through these files.
func TestLibtoolArchivesAreNeeded(t *testing.T) {
	img := image(t, v1.Config{}, []f{{name: "usr/lib/coders/png.la", text: "dlname='png.so'"}})
	if found := only(check(t, img, Options{}).Findings, "static-library"); len(found) > 0 {
		t.Errorf("got %s", shown(found))
	}
}
