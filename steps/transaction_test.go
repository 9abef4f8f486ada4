package steps

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// packagesHost is a host whose apt-get installs all or nothing. A package that is named
// in no-such is unknown; one that is named in no-setup is unpacked and cannot be set up,
// and no call of apt-get ends well as long as it is so.
func packagesHost(t *testing.T) *fakeHost {
	t.Helper()
	h := newFakeHost(t, map[string]string{
		"apt-get": `case " $* " in *--version*) echo "apt 2.6.1 (amd64)"; exit ;; *" -s "* | *--download-only*) exit ;; esac
l= s=0
for a; do case $a in -* | install | update | *::*) ;; *) l="$l $a" ;; esac; done
echo "apt-get$l" >>"$LOG"
for a in $l; do
	if grep -q -x "${a%%=*}" "$ROOT/no-such"; then echo "E: Unable to locate package $a" >&2; exit 100; fi
	case "$(cat "$ROOT/held" 2>/dev/null)" in *" ${a%%=*} "*) echo "E: Held packages were changed" >&2; exit 100 ;; esac
done
for a in $l; do
	v=${a#*=}; n=${a%%=*}; [ "$v" != "$a" ] || v=1-1
	if grep -q -x "$n" "$ROOT/no-setup"; then state=half-configured; else state=installed; echo "Setting up $n ($v) ..."; fi
	echo "install ok $state|$v" >"$ROOT/db/$n"
done
! grep -q half-configured "$ROOT"/db/* || { echo "E: Sub-process dpkg returned an error code (1)" >&2; exit 100; }`,
		"apt-cache":  "echo Package: some",
		"apt-mark":   `case $1 in hold) echo " $2 " >>"$ROOT/held" ;; unhold) grep -v " $2 " "$ROOT/held" >"$ROOT/h"; mv "$ROOT/h" "$ROOT/held" ;; esac; echo "apt-mark $*" >>"$LOG"`,
		"dpkg":       `[ "$1" = --audit ] || grep -l half-configured "$ROOT"/db/* >/dev/null && exit 1; exit 0`,
		"dpkg-query": `for n; do :; done; cat "$ROOT/db/$n"`,
		"fuser":      "exit 1",
	})
	h.env = append(h.env, "ROOT="+h.root)
	for _, f := range []string{"db/x", "etc/x", "no-such", "no-setup", "held"} {
		h.write(t, f, "", 0o644)
	}
	return h
}

// batch carries out a step for each list of operations.
func (h *fakeHost) batch(t *testing.T, sh []string, all ...[]plan.Operation) []plan.Outcome {
	t.Helper()
	var b plan.Batch
	for _, ops := range all {
		b.Steps = append(b.Steps, plan.Step{Key: ops[0].Describe(), Ops: ops})
	}
	m, decode, err := CompileBatch(b, testPaths(h.root))
	if err != nil {
		t.Fatal(err)
	}
	m.Vars["cf_root"] = h.root
	return decode(send(t, sh, m, h.env...))
}

func installation(name, version string) Install {
	return Install{Packages: []PackageSpec{{Name: name, Version: version}}, Refresh: true}
}

// Packages of several resources are installed by one call of apt-get, and what belongs to
// one of them is done for it.
func TestPackagesAreInstalledInOneTransaction(t *testing.T) {
	needRoot(t)
	eachShell(t, func(t *testing.T, sh []string) {
		h := packagesHost(t)
		out := h.batch(t, sh,
			[]plan.Operation{installation("a", "")},
			[]plan.Operation{installation("b", "2-1"), Hold{Name: "b", Hold: true}},
			[]plan.Operation{plain(h.root+"/c.deb", "c"), Install{Packages: []PackageSpec{{Name: "c", File: h.root + "/c.deb"}}, Refresh: true}, Remove{Path: h.root + "/c.deb"}},
		)
		for _, o := range out {
			must(t, o)
		}
		if got, want := h.log(t), "apt-get a b=2-1 "+h.root+"/c.deb\napt-mark hold b\n"; got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
		if _, err := os.Stat(h.root + "/c.deb"); err == nil {
			t.Error("the file of c is still there")
		}
		// Those that are held stay so.
		h.write(t, "held", " x \n y \n", 0o644)
		upgrade := func(name string) []plan.Operation {
			o := installation(name, "3")
			o.Downgrade, o.Hold = true, []string{name}
			return []plan.Operation{Hold{Name: name}, o}
		}
		for _, o := range h.batch(t, sh, upgrade("x"), upgrade("y")) {
			must(t, o)
		}
		if log := h.log(t); strings.Count(log, "apt-get") != 1 || mustRead(t, h.root+"/held") != " x \n y \n" {
			t.Errorf("%s\nheld: %s", log, mustRead(t, h.root+"/held"))
		}
	})
}

// A package that cannot be installed is named, and keeps no other away.
func TestOnePackageFailsAlone(t *testing.T) {
	for _, c := range []struct{ file, log string }{
		{"no-such", "apt-get a bad b=2\napt-get a\napt-get bad\napt-get b=2\n"},
		{"no-setup", "apt-get a bad b=2\napt-mark manual a\napt-get bad\napt-mark manual b\n"}, // a and b are there
	} {
		eachShell(t, func(t *testing.T, sh []string) {
			h := packagesHost(t)
			h.write(t, c.file, "bad\n", 0o644)
			upgrade := installation("b", "2")
			upgrade.Hold = []string{"b"}
			out := h.batch(t, sh, []plan.Operation{installation("a", "")}, []plan.Operation{installation("bad", "")}, []plan.Operation{Hold{Name: "b"}, upgrade})
			if out[0].Err != nil || out[2].Err != nil || out[1].Err == nil || !strings.HasPrefix(out[1].Err.Error(), "install bad: E: ") {
				t.Errorf("%s: %+v", c.file, out)
			}
			log := strings.Split(h.log(t), "\n")
			log = slices.DeleteFunc(log, func(l string) bool { return strings.Contains(l, "hold") })
			if got := strings.Join(log, "\n"); got != c.log || mustRead(t, h.root+"/held") != " b \n" {
				t.Errorf("%s: held %q, log\n%s", c.file, mustRead(t, h.root+"/held"), got)
			}
			// Another one can be installed while that one is broken.
			if out := h.batch(t, sh, []plan.Operation{installation("late", "")}); out[0].Err != nil {
				t.Error(out[0].Err)
			}
		})
	}
}

// A step that fails before its installation doesn't keep other steps from theirs.
func TestPackageWithoutItsFile(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := packagesHost(t)
		missing := filepath.Join(h.root, "none", "c.deb")
		out := h.batch(t, sh, []plan.Operation{plain(missing, "c"), installation("c", "")}, []plan.Operation{installation("a", "")}, []plan.Operation{installation("b", "")})
		if out[0].Failed != 0 || out[1].Err != nil || out[2].Err != nil || h.log(t) != "apt-get a\napt-get b\n" {
			t.Errorf("%+v", out)
		}
	})
}

func TestLinesOfATransaction(t *testing.T) {
	parts := []Part{{Names: []string{"jq"}}, {Names: []string{"libc-bin", "tree"}}}
	at := 0
	for _, c := range []struct {
		line string
		want int
	}{{"Reading package lists...", 0}, {"Get:2 http://x bookworm/main amd64 tree amd64 2.1.0-1 [52.3 kB]", 1}, {"Fetched 5 kB", 1},
		{"Setting up jq (1.6-2.1) ...", 0}, {"Processing triggers for libc-bin (2.36) ...", 1}, {"Setting up jq-tools (1) ...", 1}} {
		if at = About(parts, c.line, at); at != c.want {
			t.Errorf("%s: %d", c.line, at)
		}
	}
}
