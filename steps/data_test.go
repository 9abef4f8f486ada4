package steps

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"
)

// Within double quotes, dash 0.5.8 takes the single quotes of a pattern literally.
func TestPatternsOfOldDash(t *testing.T) {
	quotedPattern := regexp.MustCompile(`\$\{\w+[%#][^}]*'`)
	for name, text := range library() {
		for line := range strings.Lines(text) {
			for _, at := range quotedPattern.FindAllStringIndex(line, -1) {
				command := line[strings.LastIndex(line[:at[0]], "$(")+1 : at[0]]
				if strings.Count(command, `"`)%2 == 1 {
					t.Errorf("%s: use [x] instead of 'x' in: %s", name, line)
				}
			}
		}
	}
}

func TestSearch(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, nil)
		for name, age := range map[string]time.Duration{"a/old": 2, "mark": 1, ".b c/d/new": 0, "a/new.pyc": 0} {
			h.write(t, "data/"+name, "", 0o644)
			if err := os.Chtimes(h.root+"/data/"+name, time.Time{}, time.Now().Add(-age*time.Hour)); err != nil {
				t.Fatal(err)
			}
		}
		dir := h.root + "/data"
		must(t, h.do(t, sh, MakeDir{Path: dir + "/empty/too"}))
		for q, want := range map[Search]string{
			{Dir: dir, Depth: 1}:                       "/.b c,/a,/mark",
			{Dir: dir, Depth: 2, After: dir + "/mark"}: "/.b c/d",
			{Dir: dir + "/a"}:                          "/a",
			{Dir: dir + "/empty"}:                      "",
			{Dir: dir + "/missing"}:                    "",
		} {
			if got := strings.ReplaceAll(strings.Join(q.Holders(h.ask(t, sh, q)), ","), dir, ""); got != want {
				t.Errorf("%+v: %q, want %q", q, got, want)
			}
		}
		if h.do(t, sh, SetAside{Path: dir + "/a", To: dir + "/empty"}).Err == nil {
			t.Error("a directory was moved to a name that is taken")
		}
	})
}

func TestUnpackKeepsReplacedFiles(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, nil)
		for name, text := range map[string]string{"src/a b/page": "new", "src/same": "x", "src/more": "y",
			"www/a b/page": "theirs", "www/same": "x", "www/other": "z"} {
			h.write(t, name, text, 0o644)
		}
		op := Unpack{Archive: h.root + "/x.tgz", Dir: h.root + "/www", Strip: 1, Aside: h.root + "/aside"}
		if out, err := exec.Command("tar", "-czf", op.Archive, "-C", h.root, "src").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		must(t, h.do(t, sh, op, op))
		got := []string{names(t, op.Aside), mustRead(t, op.Aside+"/a b/page"), mustRead(t, op.Dir+"/a b/page")}
		if strings.Join(got, ",") != "a b,theirs,new" {
			t.Errorf("%q", got)
		}
	})
}

func TestUpgradesThatAptKeepsBack(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"apt-get": `printf '%s\n' 'The following packages have been kept back:' \
  '  a b' '  c' 'The following packages will be upgraded:' '  d' 'Inst d [1] (2 own [all])'`})
		var op Upgrade
		f := h.ask(t, sh, op.Query())
		if pending, err := op.Pending(f); len(pending) != 1 || fmt.Sprint(op.KeptBack(f)) != "[a b c]" {
			t.Errorf("%+v, and %q: %v", pending, op.KeptBack(f), err)
		}
	})
}

func TestUpgradeWithYum(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"rpm": `[ "$1" = -qac ] && echo /etc/removed || echo 1-1`, "yum": `
case "$*" in *check-update)
  printf '\nconf.noarch  2-1  own\nObsoleting Packages\nnew.noarch\n       3-1  own\n    old.noarch  1-1  @own\n'
  case "$*" in *=eng-ce*) ;; *) printf 'eng-ce.noarch  2-1  own\n    eng.noarch  1-1\n        @own\n' ;; esac
  exit 100
esac
echo "$*" >>"$LOG"; echo packaged >"$ROOT/etc/declared"; echo packaged >"$ROOT/etc/removed"`})
		h.env[0] = "PATH=" + h.bin + ":" + tools(t, h)
		h.env = append(h.env, "ROOT="+h.root)
		h.write(t, "etc/declared", "ours", 0o644)
		op := Upgrade{Keep: []string{"eng"}, Files: []string{h.root + "/etc", h.root + "/etc/declared"}}
		f := h.ask(t, sh, op.Query())
		if pending, err := op.Pending(f); len(pending) != 2 || pending[0].Field != "conf" || pending[1].Field != "new" {
			t.Errorf("%+v: %v", pending, err)
		}
		if got := fmt.Sprint(op.Obsolete(f)); got != "[deletes the package old: new 3-1 obsoletes version 1-1]" {
			t.Error(got)
		}
		must(t, h.do(t, sh, op))
		if log := h.log(t); log != "-y --exclude=eng --exclude=eng-ce update\n" {
			t.Error(log)
		}
		if got := names(t, h.root+"/etc") + ": " + mustRead(t, op.Files[1]); got != "declared: ours" {
			t.Error(got)
		}
	})
}

func TestOldFilesAmongThoseOfAnArchive(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, nil)
		dir := h.root + "/www"
		write := func(name, text string) {
			h.write(t, name, text, 0o644)
			if err := os.Chtimes(h.root+"/"+name, time.Time{}, time.Now().Add(-time.Hour)); err != nil {
				t.Fatal(err)
			}
		}
		unpack := func(op Unpack) {
			op.Archive = h.root + "/x.tgz"
			if out, err := exec.Command("tar", "-czf", op.Archive, "-C", h.root+"/src", ".").CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			must(t, h.do(t, sh, op))
		}
		added := func() string {
			q := Search{Dir: dir, After: dir + "/" + TreeMark}
			found, _ := q.In(h.ask(t, sh, q))
			return strings.Join(found.Files, ",")
		}
		write("src/page", "1")
		unpack(Unpack{Dir: dir, Anew: true, Mark: "1"})
		write("www/a b/rows", "theirs")
		if got := added(); got != dir+"/a b/rows" {
			t.Errorf("added: %q", got)
		}
		write("src/page", "2")
		write("src/a b/rows", "2")
		unpack(Unpack{Dir: dir, Aside: h.root + "/aside"})
		if got := names(t, h.root+"/aside") + ":" + mustRead(t, h.root+"/aside/a b/rows"); got != "a b:theirs" {
			t.Errorf("copies: %q", got)
		}
	})
}

func TestSpellingsOfRecursiveRemoval(t *testing.T) {
	h := newFakeHost(t, nil)
	h.write(t, "srv/db/rows", "", 0o644)
	for options, want := range map[string]bool{"-rf": true, "-f -R": true, "--force --recursive": true, "--force": false} {
		h.write(t, "var/lib/dpkg/info/db.postrm", "rm "+options+" /srv/db; rm -r /none\n", 0o644)
		out, err := exec.Command("sh", "-c", Library("cf_purged")+"cf_root="+Quote(h.root)+"; cf_purged db").Output()
		if err != nil || (string(out) == "directory /srv/db\n") != want {
			t.Errorf("%s: %q, %v", options, out, err)
		}
	}
}

func modeOf(t *testing.T, p string) os.FileMode {
	t.Helper()
	info, err := os.Stat(p)
	if err != nil {
		t.Fatal(err)
	}
	return info.Mode() &^ os.ModeDir
}

func TestUnpackKeepsModesOfDirectories(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, nil)
		for _, name := range []string{"src/a b/sample", "src/new/page", "www/a b/password"} {
			h.write(t, name, "", 0o644)
		}
		sh1(t, "cd "+h.root+" && chmod 751 src src/* && chmod 750 www && chmod 700 www/* && tar -czf x.tgz -C src .")
		for _, dir := range []string{"/www", "/fresh"} {
			must(t, h.do(t, sh, Unpack{Archive: h.root + "/x.tgz", Dir: h.root + dir, Aside: h.root + "/aside"}))
		}
		for name, want := range map[string]os.FileMode{"www": 0o750, "www/a b": 0o700, "www/new": 0o751,
			"fresh/a b": 0o751} {
			if got := modeOf(t, h.root+"/"+name); got != want {
				t.Errorf("%s has the mode %o, want %o", name, got, want)
			}
		}
	})
}

func TestDirectoriesLoseSetGroupID(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		sh1(t, "cd "+dir+" && mkdir old && chmod 2770 . old")
		must(t, do(t, sh, t.TempDir(), MakeDir{Path: dir + "/new", Mode: 0o755},
			SetMeta{Path: dir + "/old", Mode: 0o755, SetMode: true}))
		for _, name := range []string{"/old", "/new"} {
			if got := modeOf(t, dir+name); got != 0o755 {
				t.Errorf("%s has the mode %v", name, got)
			}
		}
	})
}
