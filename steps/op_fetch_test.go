package steps

import (
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/sample"
)

func TestFetchAndUnpack(t *testing.T) {
	sample.Need(t, "curl")
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		src := filepath.Join(dir, "src")
		os.MkdirAll(filepath.Join(src, "top", "sub"), 0o755)
		os.WriteFile(filepath.Join(src, "top", "sub", "f g"), []byte("packed"), 0o640)
		os.WriteFile(filepath.Join(src, "top", ".dot"), []byte("dot"), 0o600)
		if out, err := exec.Command("tar", "-czf", dir+"/a.tar.gz", "-C", src, "top").CombinedOutput(); err != nil {
			t.Fatalf("%v %s", err, out)
		}
		archive := mustRead(t, dir+"/a.tar.gz")
		hits := 0
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			hits++
			if r.URL.Path != "/a b" {
				http.NotFound(w, r)
				return
			}
			w.Write([]byte(archive))
		}))
		defer srv.Close()
		sum := sha256.Sum256([]byte(archive))
		f := Fetch{URL: srv.URL + "/a%20b", Path: dir + "/b.tgz", Digest: hex.EncodeToString(sum[:]), Mode: 0o640}
		must(t, do(t, sh, dir, f, f))
		if st, _ := os.Stat(f.Path); st.Mode() != 0o640 || mustRead(t, f.Path) != archive || hits != 1 {
			t.Errorf("%v, %d requests", st.Mode(), hits)
		}
		over := f
		over.Path, over.Backup = dir+"/old", true
		must(t, do(t, sh, dir, WriteFile{Path: over.Path, Content: []byte("old"), Mode: 0o600}, over, Restore{Path: over.Path}))
		if mustRead(t, over.Path) != "old" {
			t.Error("what a download replaced was not kept")
		}
		os.Remove(over.Path)
		bad := f
		bad.Digest, bad.Path = strings.Repeat("0", 64), dir+"/c"
		if o := do(t, sh, dir, bad); o.Failed != 0 || !strings.Contains(o.Err.Error(), "instead of") {
			t.Errorf("%+v", o)
		}
		bad = f
		bad.URL, bad.Path = srv.URL+"/none", dir+"/c"
		if o := do(t, sh, dir, bad); o.Failed != 0 || !strings.Contains(o.Err.Error(), "the download failed") {
			t.Errorf("%+v", o)
		}
		must(t, do(t, sh, dir, Unpack{Archive: f.Path, Dir: dir + "/to/x", Strip: 1}, Unpack{Archive: f.Path, Dir: dir + "/to"}))
		if mustRead(t, dir+"/to/x/sub/f g") != "packed" || mustRead(t, dir+"/to/x/.dot") != "dot" || names(t, dir+"/to") != "top x" {
			t.Errorf("%s", names(t, dir+"/to"))
		}
		// A link to a directory on another disk stays, and what is in the archive goes there.
		disk := dir + "/to/disk"
		os.Mkdir(disk, 0o755)
		os.Mkdir(dir+"/to/y", 0o755)
		os.Symlink(disk, dir+"/to/y/sub")
		must(t, do(t, sh, dir, Unpack{Archive: f.Path, Dir: dir + "/to/y", Strip: 1}))
		if to, err := os.Readlink(dir + "/to/y/sub"); to != disk || mustRead(t, disk+"/f g") != "packed" {
			t.Errorf("the link became %q: %v", to, err)
		}
		if names(t, dir) != "a.tar.gz b.tgz src state to" {
			t.Errorf("left: %s", names(t, dir))
		}
	})
}

// A directory that an archive is unpacked into anew is the old one until the new one
// is complete, and the old one can be put back.
func TestUnpackAnew(t *testing.T) {
	needRoot(t)
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		app := dir + "/opt/it's"
		pack := func(version string) string {
			os.MkdirAll(dir+"/src/top/bin", 0o755)
			os.WriteFile(dir+"/src/top/bin/app", []byte(version), 0o755)
			os.WriteFile(dir+"/src/top/"+version, nil, 0o600)
			if out, err := exec.Command("tar", "-czf", dir+"/"+version+".tgz", "-C", dir+"/src", "top").CombinedOutput(); err != nil {
				t.Fatalf("%v %s", err, out)
			}
			os.RemoveAll(dir + "/src")
			return dir + "/" + version + ".tgz"
		}
		unpack := func(version string) Unpack {
			return Unpack{Archive: pack(version), Dir: app, Strip: 1, Anew: true, Owner: "daemon", Group: "daemon", Mark: version + "\n"}
		}
		is := func(version string) {
			t.Helper()
			if got := names(t, app); got != TreeMark+" "+TreeFiles+" bin "+version || mustRead(t, app+"/"+TreeMark) != version+"\n" || mustRead(t, app+"/bin/app") != version {
				t.Errorf("%s is not there, but %s", version, got)
			}
			if f, _ := (File{Path: app + "/bin/app"}).In(ask(t, sh, File{Path: app + "/bin/app"}).Facts); f.Owner != "daemon" {
				t.Errorf("%+v", f)
			}
			if got := names(t, dir+"/opt"); got != "it's" {
				t.Errorf("left beside it: %s", got)
			}
		}
		must(t, do(t, sh, dir, unpack("one")))
		is("one")
		must(t, do(t, sh, dir, Restore{Path: app}))
		if got := names(t, dir+"/opt"); got != "" {
			t.Errorf("what was not there came back as %s", got)
		}
		must(t, do(t, sh, dir, unpack("one"), Remove{Path: testPaths(dir).Backup, Recursive: true}, SetMeta{Path: app, Mode: 0o750, SetMode: true}))
		running, err := os.Open(app + "/bin/app")
		if err != nil {
			t.Fatal(err)
		}
		defer running.Close()
		bad := unpack("two")
		if err := os.WriteFile(bad.Archive, []byte("no archive"), 0o600); err != nil {
			t.Fatal(err)
		}
		if o := do(t, sh, dir, bad); o.Err == nil || !strings.Contains(o.Err.Error(), "previous content is unchanged") {
			t.Errorf("%+v", o)
		}
		is("one")
		// One that died between the two renames.
		must(t, do(t, sh, dir, Command{Script: "mv '" + dir + "'/opt/it*s '" + dir + "/opt/.it'\\''s.clusterform-tmp-1.old'"}))
		if o := do(t, sh, dir, bad); o.Err == nil {
			t.Errorf("%+v", o)
		}
		is("one")
		must(t, do(t, sh, dir, unpack("two"), unpack("three")))
		is("three")
		if st, err := os.Stat(app); err != nil || st.Mode().Perm() != 0o750 {
			t.Errorf("%v %v", st.Mode(), err)
		}
		if b, err := io.ReadAll(running); err != nil || string(b) != "one" {
			t.Errorf("what is open there became %q %v", b, err)
		}
		must(t, do(t, sh, dir, Restore{Path: app, Touch: true}))
		is("one")
	})
}

func TestUnpackPackage(t *testing.T) {
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		t.Skip("no dpkg-deb")
	}
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, nil)
		h.write(t, "src/DEBIAN/control", "Package: x\nVersion: 1\nArchitecture: all\n", 0o644)
		h.write(t, "src/usr/lib/libx.so", "packed", 0o644)
		op := Unpack{Archive: h.root + "/x.deb", Dir: h.root + "/opt/x", Anew: true, Mark: "m"}
		if out, err := exec.Command("dpkg-deb", "-b", h.root+"/src", op.Archive).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		must(t, h.do(t, sh, op, op))
		if got := mustRead(t, op.Dir+"/usr/lib/libx.so"); got != "packed" {
			t.Errorf("%q", got)
		}
	})
}
