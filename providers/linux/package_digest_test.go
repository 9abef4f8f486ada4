package linux

import (
	"archive/tar"
	"bytes"
	"errors"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/arfile"
	"github.com/clusterform/clusterform/steps"
)

// archive makes a tar archive of names and contents in turn.
func archive(t *testing.T, parts ...string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for i := 0; i < len(parts); i += 2 {
		if err := w.WriteHeader(&tar.Header{Name: parts[i], Mode: 0o644, Size: int64(len(parts[i+1]))}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write([]byte(parts[i+1])); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// The digest is the one that a host with this package answers: TestPackageContents in steps has
// the same files.
func TestContentsOfDeb(t *testing.T) {
	const installed = "bd47bf5ce6e6d187d821fb1e436c2022cae3597728147a6af8be3943b3c6d807"
	control := []string{"./control", "Package: a\nVersion: 1.2-3\n", "./md5sums", "60b725f10c9c85c70d97880dfe8191b3  usr/share/a\n", "./postinst", "#!/bin/sh\n"}
	conffiles := []string{"./conffiles", "/etc/b.conf\nremove-on-upgrade /etc/old.conf\n/etc/a.conf\n"}
	for _, c := range []struct {
		name          string
		control, data []byte
		same, known   bool
	}{
		{"as installed", archive(t, append(control, conffiles...)...), archive(t, "./etc/b.conf", "b", "./etc/a.conf", "x", "./usr/share/a", "a\n"), true, true},
		{"changed configuration file", archive(t, append(control, conffiles...)...), archive(t, "./etc/b.conf", "b", "./etc/a.conf", "y", "./usr/share/a", "a\n"), false, true},
		{"changed script", archive(t, append(append(control[:4:4], "./postinst", "#!/bin/bash\n"), conffiles...)...), archive(t, "./etc/b.conf", "b", "./etc/a.conf", "x"), false, true},
		{"missing configuration file", archive(t, append(control, conffiles...)...), archive(t, "./etc/b.conf", "b"), false, false},
		{"without checksums", archive(t, control[:2]...), archive(t), false, false},
	} {
		packed := arfile.Deb(arfile.Member{Name: "control.tar", Content: c.control},
			arfile.Member{Name: "data.tar", Content: c.data})
		m, err := ReadPackageFile(write(t, "a.deb", packed))
		if err != nil || (m.Contents == installed) != c.same || (m.Contents != "") != c.known {
			t.Errorf("%s: %+v, %v", c.name, m, err)
		}
		if _, err := ReadPackageFile(write(t, "cut.deb", packed[:len(packed)-2])); !errors.Is(err, errCutOff) {
			t.Errorf("%s, cut off: %v", c.name, err)
		}
	}
}

// A host with the declared version gets the declared file if it has another build. If nobody
// knows which build it has, it stays as it is.
func TestOtherBuilds(t *testing.T) {
	local := Package{Name: "p", Source: &steps.Upload{Local: "p.deb", Digest: "new"}, FileVersion: "1-1", Contents: "c"}
	plain := local
	plain.Contents = "" // a .deb without checksums
	remote := Package{Name: "p", URL: "https://x.example/p.deb", Digest: "new", FileVersion: "1-1"}
	owned := func(digest string) *plan.Claim { return &plan.Claim{Data: map[string]string{"sha256": digest}} }
	mark := func(digest string) steps.FileFact {
		return steps.FileFact{Kind: steps.Regular, Digest: plan.Hash([]byte(digest + "\n"))}
	}
	for _, c := range []struct {
		name     string
		p        Package
		contents string
		mark     steps.FileFact
		in       plan.Input
		installs bool
	}{
		{"another build", local, "b", steps.FileFact{}, plan.Input{Owned: owned("old")}, true},
		{"another build that nobody remembers", local, "b", steps.FileFact{}, plan.Input{}, true},
		{"same contents in another file", local, "c", steps.FileFact{}, plan.Input{Owned: owned("old")}, false},
		{"unknown contents", local, "", steps.FileFact{}, plan.Input{Owned: owned("old")}, false},
		{"marked", remote, "", mark("new"), plan.Input{Owned: owned("old")}, false},
		{"marked as another", remote, "", mark("old"), plan.Input{Owned: owned("new")}, true},
		{"no mark, the same in the ledger", remote, "", steps.FileFact{}, plan.Input{Owned: owned("new")}, false},
		{"no mark, another in the ledger", remote, "", steps.FileFact{}, plan.Input{Owned: owned("old")}, true},
		{"no mark, nothing in the ledger", remote, "", steps.FileFact{}, plan.Input{Owned: owned("")}, false},
		{"no mark, no ledger", plain, "", steps.FileFact{}, plan.Input{}, false},
		{"without checksums, marked as another", plain, "", mark("old"), plan.Input{}, true},
	} {
		c.in.Facts = plan.Facts{
			c.p.query().Key(): steps.PackageFact{Version: "1-1", Contents: c.contents},
			steps.File{Path: c.p.mark(), Digest: true}.Key(): c.mark,
		}
		if got := c.p.Diff(c.in); got.IsChange() != c.installs {
			t.Errorf("%s: %s %v", c.name, got.Action, got.Why)
		}
	}
}
