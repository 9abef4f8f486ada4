package steps

import (
	"encoding/base64"
	"os"
	"strings"
	"testing"
)

// Apt before 1.1 passes over a .sources, and over Signed-By: Ubuntu 14.04, Debian 8.
func TestSourcesForOldApt(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := aptHost(t, "1.0.1ubuntu2", "")
		list, key := "/etc/apt/sources.list.d/m.sources", h.root+"/etc/apt/keyrings/m.asc"
		h.write(t, list, "Types: deb deb-src\nURIs: http://x/ubuntu\nSuites: trusty trusty-testing\nComponents: main extra\nArchitectures: amd64 i386\nSigned-By: "+key+"\n", 0o644)
		h.write(t, "/etc/apt/sources.list.d/flat.sources", "Types: deb\nURIs: http://y/\nSuites: ./\nTrusted: yes\n", 0o644)
		h.write(t, "/etc/apt/sources.list.d/gone.sources.list", "deb http://gone/ x main\n", 0o644)
		h.write(t, "/etc/apt/sources.list.d/other.list", "", 0o644)
		h.write(t, "/etc/apt/trusted.gpg.d/gone.sources.gpg", "", 0o644)
		binary := "\x99\x01\x00key\x00\xff of some length, so that it takes more than a line of text in base64 form"
		text := base64.StdEncoding.EncodeToString([]byte(binary))
		h.write(t, "/etc/apt/keyrings/m.asc", "A key\n-----BEGIN PGP PUBLIC KEY BLOCK-----\nVersion: GnuPG v1\n\n"+text[:64]+"\n"+text[64:]+"\n=AbCd\n-----END PGP PUBLIC KEY BLOCK-----\n", 0o644)
		must(t, h.do(t, sh, RefreshPackages{Source: list}))
		want := ""
		for _, kind := range []string{"deb", "deb-src"} {
			for _, suite := range []string{"trusty", "trusty-testing"} {
				want += kind + " [ arch=amd64,i386 ] http://x/ubuntu " + suite + " main extra\n"
			}
		}
		if got := mustRead(t, h.root+list+".list"); got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
		if got := mustRead(t, h.root+"/etc/apt/sources.list.d/flat.sources.list"); got != "deb [ trusted=yes ] http://y/ ./\n" {
			t.Errorf("%q", got)
		}
		ring := h.root + "/etc/apt/trusted.gpg.d/m.sources.gpg"
		if got := mustRead(t, ring); got != binary {
			t.Errorf("key %q", got)
		}
		if got := names(t, h.root+"/etc/apt/sources.list.d"); got != "flat.sources flat.sources.list m.sources m.sources.list other.list" {
			t.Error(got)
		}
		// A key that is no text, and a repository that is removed.
		h.write(t, "/etc/apt/keyrings/m.asc", binary+"2", 0o644)
		must(t, h.do(t, sh, RefreshPackages{Source: list}))
		if got := mustRead(t, ring); got != binary+"2" {
			t.Errorf("key %q", got)
		}
		os.Remove(h.root + list)
		must(t, h.do(t, sh, RefreshPackages{}))
		if got := names(t, h.root+"/etc/apt/sources.list.d") + names(t, h.root+"/etc/apt/trusted.gpg.d"); got != "flat.sources flat.sources.list other.list" {
			t.Error(got)
		}
		h = aptHost(t, "1.2.10", "")
		h.write(t, list, "Types: deb\n", 0o644)
		must(t, h.do(t, sh, RefreshPackages{Source: list}))
		if got := names(t, h.root+"/etc/apt/sources.list.d"); got != "m.sources" {
			t.Error(got)
		}
		key = h.root + "/key"
		h.write(t, "key", "-----BEGIN PGP PUBLIC KEY BLOCK-----\n", 0o644)
		h.write(t, list, "Types: deb\nSigned-By: "+key+"\n", 0o644)
		if o := h.do(t, sh, RefreshPackages{Source: list}); o.Err == nil || !strings.Contains(o.Err.Error(), "ASCII-armoured keys such as "+key) {
			t.Errorf("%v", o.Err)
		}
	})
}

// The files of apt are told with the ledgers that have them.
func TestSources(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := aptHost(t, "2.6.1", "")
		dir := "/etc/apt/sources.list"
		h.write(t, dir, "deb http://x/ a main\n\n# more\n", 0o644)
		h.write(t, dir+".d/a.list", "deb http://y/ a main", 0o644)
		h.write(t, dir+".d/b.sources", "Types: deb\n", 0o644)
		h.write(t, dir+".d/c.disabled", "Types: deb\n", 0o644)
		h.write(t, "/var/lib/clusterform/one/ledger.json", ledgerWith("package", "x"), 0o600)
		h.write(t, "/var/lib/clusterform/two/ledger.json", ledgerWith("repository", dir+".d/b.sources"), 0o600)
		q := Sources()
		q.Script = "cf_root=" + h.root + "\n" + q.Script
		got, _ := q.In(h.ask(t, sh, q))
		want := "=/etc/apt/sources.list\n deb http://x/ a main\n \n # more\n=/etc/apt/sources.list.d/a.list\n deb http://y/ a main\n" +
			"=/etc/apt/sources.list.d/b.sources\n Types: deb\n/var/lib/clusterform/two/ledger.json-\"id\": \"/etc/apt/sources.list.d/b.sources\",\n"
		if text := strings.ReplaceAll(string(got.Stdout), h.root, ""); text != want || got.Status != 0 {
			t.Errorf("%d %s\n%s", got.Status, text, got.Stderr)
		}
	})
}

// Two sources with two keys for one repository make apt fail completely: the last change is
// reverted, and what it replaced is restored.
func TestRefreshWithUnreadableSources(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := aptHost(t, "2.6.1", `[ ! -e "$ROOT/new.sources" ] || { printf "E: Conflicting values\nE: more\n" >&2; exit 100; }`)
		h.write(t, "old.list", "old", 0o644)
		list, old := h.root+"/new.sources", h.root+"/old.list"
		o := h.do(t, sh, Remove{Path: old, Backup: true}, WriteFile{Path: list, Content: []byte("x"), Mode: 0o644, Backup: true},
			RefreshPackages{Source: list, Changed: []string{old, list}})
		if o.Err == nil || !strings.Contains(o.Err.Error(), "Apt cannot read its sources with "+list) || !strings.Contains(o.Err.Error(), "Conflicting values") {
			t.Errorf("%v", o.Err)
		}
		if _, err := os.Stat(list); err == nil || mustRead(t, old) != "old" {
			t.Errorf("%v %q", err, mustRead(t, old))
		}
	})
}
