package apt

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"
)

// server has files by URL.
type server map[string]string

var errMissing = errors.New("it isn't there")

func digest(text string) string {
	h := sha256.Sum256([]byte(text))
	return hex.EncodeToString(h[:])
}

func (s server) Get(_ context.Context, url, want string) (string, int64, error) {
	text, ok := s[url]
	switch {
	case !ok:
		return "", 0, errMissing
	case want != "" && digest(text) != want:
		return "", 0, errors.New("another digest")
	}
	return digest(text), int64(len(text)), nil
}

func (s server) Open(sum string) (io.ReadCloser, error) {
	for _, text := range s {
		if digest(text) == sum {
			return io.NopCloser(strings.NewReader(text)), nil
		}
	}
	return nil, errMissing
}

func (s server) Missing(err error) bool { return errors.Is(err, errMissing) }

// listed has a package on each line: name, version, and further fields after semicolons.
var listed = stanzasOf(`web 2.0-1; Pre-Depends: init (>= 1); Depends: libc (>= 2), mta | mail-agent, awk,\n tool:any
web 1.0-3
init 1:0.5
libc 2.1; Depends: base
base 1; Depends: libc
postfix 3; Provides: mail-agent
gawk 5; Priority: optional; Provides: awk (= 5)
mawk 1; Priority: required; Provides: awk
libc-dev 2.1; Depends: libc (= 2.1)
tool 1; Multi-Arch: allowed
pinned 1; Depends: lib
lib 1
lib 2
either 1; Depends: first | second
first 1; Depends: gone
second 1
breaks 1; Breaks: old (<< 2)
old 2`, "Filename: pool/NAME.deb")

func stanzasOf(lines, field string) (out string) {
	for line := range strings.Lines(lines) {
		name, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		out += fmt.Sprintf("Package: %s\nArchitecture: amd64\n%s\nVersion: %s\n\n", name,
			strings.ReplaceAll(field, "NAME", name), strings.NewReplacer("; ", "\n", `\n`, "\n").Replace(rest))
	}
	return out
}

func shell(script string) (string, error) {
	cmd := exec.Command("sh")
	cmd.Stdin = strings.NewReader(script)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestResolve(t *testing.T) {
	if _, err := exec.LookPath("apt-get"); err != nil {
		t.Skip(err)
	}
	s := server{"http://my_mirror:81/debian/dists/stable/InRelease": "Origin: Test\nSHA256:\n " + digest(listed) +
		" 1 main/binary-amd64/Packages\n", "http://my_mirror:81/debian/dists/stable/main/binary-amd64/Packages": listed}
	r := Repository{URI: "http://my_mirror:81/debian", Suite: "stable", Components: []string{"main"}, Trusted: true}
	_, list, err := r.Read(t.Context(), s, "amd64")
	if err != nil {
		t.Fatal(err)
	}
	has := func(lines string) State { return State{Status: stanzasOf(lines, "Status: install ok installed")} }
	pin := func(name, by string, priority int) State {
		return State{Preferences: fmt.Sprintf("Package: %s\nPin: %s\nPin-Priority: %d\n", name, by, priority)}
	}
	own := Local("Package: own\nVersion: 1\nArchitecture: all\nDepends: tool, elsewhere (>= 2)\n")
	for _, c := range []struct {
		state         State
		partial       bool
		install, want string
	}{
		{State{}, false, "web", "base=1 init=1:0.5 libc=2.1 mawk=1 postfix=3 tool=1 web=2.0-1"},
		{has("libc 2.0\nlibc-dev 2.0; Depends: libc (= 2.0)"), false, "libc", "base=1 libc-dev=2.1 libc=2.1"},
		{State{}, false, "pinned", "lib=2 pinned=1"},
		{pin("lib", "version 1", 1001), false, "pinned", "lib=1 pinned=1"},
		{pin("lib", "release o=Test,c=main", -1), false, "pinned", "Depends: lib but it is not installable"},
		{pin("lib", "origin my_mirror", -1), false, "pinned", "Depends: lib but it is not installable"},
		{State{}, false, "either", "either=1 second=1"},
		{has("old 1"), false, "breaks", "breaks=1 old=2"},
		{State{}, false, "own=1", "Depends: elsewhere (>= 2) but it is not installable"},
		{State{}, true, "own=1", "tool=1"},
	} {
		request := Request{c.state, []string{c.install}}
		answers, err := NewCatalog(list, "amd64", c.partial).Resolve([]Request{request}, []*Package{own}, shell)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, p := range answers[0].Packages {
			got = append(got, p.String())
		}
		slices.Sort(got)
		if strings.Join(got, " ") != c.want && !strings.Contains(answers[0].Problem, c.want) {
			t.Errorf("%+v: got %s%s", c, got, answers[0].Problem)
		}
	}
}

// signed signs a release file that names a list.
func signed(t *testing.T, e *openpgp.Entity, list string) string {
	t.Helper()
	var out bytes.Buffer
	w, err := clearsign.Encode(&out, e.PrivateKey, nil)
	if err == nil {
		_, err = fmt.Fprintf(w, "Origin: test\nArchitectures: amd64\nSHA256:\n %s %d main/binary-amd64/Packages.gz\n %s %d main/binary-amd64/Packages\n", digest("gone"), 4, digest(list), len(list))
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestRepository(t *testing.T) {
	ours, err := openpgp.NewEntity("ours", "", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	other, err := openpgp.NewEntity("other", "", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	key := func(e *openpgp.Entity) []byte {
		var b bytes.Buffer
		if err := e.Serialize(&b); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	s := server{"http://x/debian/dists/stable/InRelease": signed(t, ours, listed), "http://x/debian/dists/stable/main/binary-amd64/Packages": listed}
	r := Repository{URI: "http://x/debian/", Suite: "stable", Components: []string{"main"}, Key: key(ours)}
	files, list, err := r.Read(t.Context(), s, "amd64")
	if err != nil {
		t.Fatal(err)
	}
	if len(files) != 2 || files[1].URL != "http://x/debian/dists/stable/main/binary-amd64/Packages" {
		t.Errorf("files: %+v", files)
	}

	c := NewCatalog(list, "amd64", false)
	if v := fmt.Sprint(c.Versions("web")); v != "[2.0-1 1.0-3]" {
		t.Errorf("versions: %s", v)
	}
	if got := c.Find("web", "1.0"); got != "web=1.0-3" {
		t.Errorf("version 1.0 is %s", got)
	}
	if list[0].URL != "http://x/debian/pool/web.deb" {
		t.Errorf("it is at %s", list[0].URL)
	}

	r.Key = key(other)
	if _, _, err := r.Read(t.Context(), s, "amd64"); err == nil || !strings.Contains(err.Error(), "isn't signed with the declared key") {
		t.Errorf("with another key: %v", err)
	}
	s["http://x/debian/dists/stable/main/binary-amd64/Packages"] += "\n"
	r.Key = nil
	if _, _, err := r.Read(t.Context(), s, "amd64"); err == nil {
		t.Error("a list with another digest was read")
	}
}
