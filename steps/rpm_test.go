package steps

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"
)

// Yum of CentOS 7 fails where a file is of a version that is there, or an older one.
func TestRPMFiles(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{
			"yum": `for f; do :; done; n=${f##*/}; n=${n%.rpm}; was=$(cat "$ROOT/installed")
echo "yum $2 $n" >>"$LOG"
case $2:$n in
*:*broken*) echo "Error: Package: $n Requires: x" >&2; exit 1 ;;
install:a-[01]*) echo "$f: does not update installed package."; echo "Error: Nothing to do" >&2; exit 1 ;;
downgrade:a-3*) echo "Only Upgrade available on package: a-3-1"; exit ;;
esac
echo "$n" >"$ROOT/installed"`,
			"rpm": `for f; do :; done; n=${f##*/}; n=${n%.rpm}
case $1 in
-qp) echo "$n" ;;
-q) [ "$(cat "$ROOT/installed")" = "$n" ] ;;
-U) echo "rpm $2 $n" >>"$LOG" ;;
esac`})
		h.env[0] = "PATH=" + h.bin + ":" + tools(t, h)
		h.env = append(h.env, "ROOT="+h.root)
		h.write(t, "etc/x", "", 0o644)
		for _, c := range []struct{ file, log, refused string }{
			{"a-2-1", "yum install a-2-1\n", ""},
			{"a-2-1", "rpm --replacepkgs a-2-1\n", ""},
			{"a-1-1", "yum install a-1-1\nyum downgrade a-1-1\n", ""},
			{"a-3-1-broken", "", "Requires: x"},
		} {
			if c.file == "a-2-1" && c.refused == "" && strings.HasPrefix(c.log, "yum") {
				h.write(t, "installed", "nothing", 0o644)
			}
			o := h.do(t, sh, Install{Packages: []PackageSpec{{Name: "a", File: "/x/" + c.file + ".rpm"}}, Downgrade: true})
			if log := h.log(t); (o.Err != nil) != (c.refused != "") || o.Err != nil && !strings.Contains(o.Err.Error(), c.refused) || c.log != "" && log != c.log {
				t.Errorf("%s: %v\n%s", c.file, o.Err, log)
			}
		}
	})
}

// Rpm puts a packaged file in the place of one that was changed, and brings back one that was
// removed. A purge leaves nothing of a package.
func TestConfigurationOfRPM(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{
			"yum": `cd "$ROOT/etc"
# Change times have the kernel's ticks, and a real package manager takes many of them.
touch ../begun
until touch ../now; [ -n "$(find ../now -cnewer ../begun)" ]; do :; done
case "$*" in
*install*) mv app.conf app.conf.rpmsave; echo new >app.conf; echo new >gone.conf; echo new >noreplace.conf.rpmnew ;;
*remove*) mv app.conf app.conf.rpmsave; rm -f noreplace.conf ;;
esac`,
			"rpm": `case $1 in -qc) printf '/etc/app.conf\n/etc/gone.conf\n/etc/noreplace.conf\n' ;; -e) exit 0 ;; esac`})
		h.env[0] = "PATH=" + h.bin + ":" + tools(t, h)
		h.env = append(h.env, "ROOT="+h.root)
		for _, f := range []string{"app.conf", "noreplace.conf", "other.rpmsave"} {
			h.write(t, "etc/"+f, "changed", 0o644)
		}
		old := time.Now().Add(-time.Hour)
		os.Chtimes(h.root+"/etc/app.conf", old, old)
		must(t, h.do(t, sh, Install{Packages: []PackageSpec{{Name: "app"}}, Downgrade: true}))
		if got := names(t, h.root+"/etc"); got != "app.conf noreplace.conf other.rpmsave" || mustRead(t, h.root+"/etc/app.conf") != "changed" {
			t.Errorf("%s: %s", got, mustRead(t, h.root+"/etc/app.conf"))
		}
		if st, err := os.Stat(h.root + "/etc/app.conf"); err != nil || time.Since(st.ModTime()) > time.Minute {
			t.Error("a service that was restarted with the packaged file would not be restarted again")
		}
		must(t, h.do(t, sh, Uninstall{Names: []string{"app"}, Purge: true}))
		if got := names(t, h.root+"/etc"); got != "other.rpmsave" {
			t.Error(got)
		}
	})
}

func TestLockOfANameWithSigns(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"dnf": `case "$*" in *list*) printf 'gcc-c++-0:11.4.1-3.el9.*\n' ;; *) echo "$*" >>"$LOG" ;; esac`})
		h.env[0] = "PATH=" + h.bin + ":" + tools(t, h)
		must(t, h.do(t, sh, Hold{Name: "gcc-c++", Hold: true}, Hold{Name: "gcc-c++"}, Hold{Name: "gcc"}))
		if log := h.log(t); log != "-q versionlock delete gcc-c++\n" {
			t.Error(log)
		}
	})
}

func TestLocksOfDnf5(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{
			"dnf": `case "$*" in *list*) echo 'Package name: held' ;; *) echo "$*" >>"$LOG" ;; esac`,
			"rpm": `for p in held excluded; do echo "P|$p|install ok installed|1-1|noarch|1"; done`})
		h.env[0] = "PATH=" + h.bin + ":" + tools(t, h)
		const lock = "[[packages]]\nname = %q\n[[packages.conditions]]\nkey = \"evr\"\ncomparator = %q\n"
		h.write(t, "etc/dnf/versionlock.toml", fmt.Sprintf(lock+lock, "held", "=", "excluded", "!="), 0o644)
		facts := h.ask(t, sh, Package{Name: "held"}, Package{Name: "excluded"})
		for name, want := range map[string]bool{"held": true, "excluded": false} {
			if got, _ := (Package{Name: name}).In(facts); got.Held != want {
				t.Errorf("%s: %+v", name, got)
			}
		}
		must(t, h.do(t, sh, Hold{Name: "held", Hold: true}, Hold{Name: "held"}))
		if log := h.log(t); log != "-q versionlock delete held\n" {
			t.Error(log)
		}
	})
}

// Yum breaks lines after 80 columns, also where nobody reads them.
func TestWrappedCandidates(t *testing.T) {
	got, _ := decodeCandidates(`Available Packages
mesosphere-zookeeper.x86_64
                       3.4.6-0.1.20141204175332.centos7               mesosphere
mesos.x86_64           1.10.0-2.0.1                                   mesosphere
mesos.x86_64           1.11.0-2.0.1.20200824175332.centos7.and.longer
                                                                      mesosphere
`)
	want := map[string][]string{"mesosphere-zookeeper": {"3.4.6-0.1.20141204175332.centos7"}, "mesos": {"1.11.0-2.0.1.20200824175332.centos7.and.longer", "1.10.0-2.0.1"}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%q", got)
	}
}

// If no package has a name, the answer lists those that provide it: vim of EL is vim-enhanced.
func TestProvidersOfDnf(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"rpm": "exit 1", "dnf": `case "$*" in
"-q -C --showduplicates list all -- "*) printf 'Available Packages\nmesos.x86_64  1-1  r\n' ;;
"-q -C repoquery --whatprovides vim "*) printf 'vim-enhanced\n\nvim-enhanced\n\nvim-x\n' ;;
*repoquery*mesos*) echo asked-in-vain ;;
esac`})
		h.env[0] = "PATH=" + h.bin + ":" + tools(t, h)
		q, r := Package{Name: "vim", Candidate: true}, Package{Name: "mesos", Candidate: true}
		facts := h.ask(t, sh, q, r)
		vim, _ := q.In(facts)
		mesos, _ := r.In(facts)
		if strings.Join(vim.Providers, " ") != "vim-enhanced vim-x" || len(vim.Available)+len(mesos.Providers) != 0 || len(mesos.Available) != 1 {
			t.Errorf("%+v %+v", vim, mesos)
		}
	})
}

// Yum and dnf remove with a package whatever needs it, and ask nobody when told -y.
func TestRPMsOfOthersStay(t *testing.T) {
	for _, manager := range []string{"yum", "dnf"} {
		eachShell(t, func(t *testing.T, sh []string) {
			h := newFakeHost(t, map[string]string{
				manager: `case "$*" in *userinstalled*) printf 'base\ntheir-tool\n\n'; exit ;; esac; echo "$*" >>"$LOG"`,
				"rpm": `[ "$1" = -e ] || exit 0
need() { printf '\t%s is needed by (installed) %s\n' "$1" "$2" >&2; }
case $4 in
base) need base their-tool-1.0-1.el7.x86_64; need libbase.so their-tool-1.0-1.el7.x86_64; need base ours-2-1.noarch ;;
free) case " $* " in *" free-extras-1.0-1.el7.x86_64 "*) ;; *) need free free-extras-1.0-1.el7.x86_64 ;; esac ;;
deep) case " $* " in
	*" their-tool-"*) ;;
	*" free-extras-"*) need free-extras their-tool-1.0-1.el7.x86_64 ;;
	*) need deep free-extras-1.0-1.el7.x86_64 ;;
	esac ;;
esac
exit 1`})
			h.env[0] = "PATH=" + h.bin + ":" + tools(t, h)
			h.write(t, "state/c/ledger.json", ledgerWith("package", "ours"), 0o600)
			h.write(t, "var/lib/yum/yumdb/t/0a1b-their-tool-1.0-1.el7-x86_64/reason", "user", 0o644)
			h.write(t, "var/lib/yum/yumdb/f/0a1b-free-extras-1.0-1.el7-x86_64/reason", "dep", 0o644)
			for _, name := range []string{"base", "deep"} { // deep is needed by what their-tool needs
				o := h.do(t, sh, Uninstall{Names: []string{name}})
				if log := h.log(t); o.Err == nil || !strings.Contains(o.Err.Error(), "This would also remove their-tool") || log != "" {
					t.Errorf("%s, %s: %v\n%s", manager, name, o.Err, log)
				}
			}
			must(t, h.do(t, sh, Uninstall{Names: []string{"free"}}))
			if log := h.log(t); !strings.HasSuffix(log, " remove free\n") {
				t.Errorf("%s: %s", manager, log)
			}
		})
	}
}

func TestProvidersOfYum(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"rpm": "exit 1", "yum": `case "$*" in *"provides -- vim")
printf '2:vim-enhanced-7.4.629-8.el7_9.x86_64 : An editor - for all\nRepo        : base\nProvides    : vim = 7.4-8\n'
esac`})
		h.env[0] = "PATH=" + h.bin + ":" + tools(t, h)
		q := Package{Name: "vim", Candidate: true}
		if vim, _ := q.In(h.ask(t, sh, q)); strings.Join(vim.Providers, " ") != "vim-enhanced" {
			t.Errorf("%+v", vim)
		}
	})
}

func TestPackagesThatAnRPMObsoletes(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"yum": `[ "$*" = "-C --assumeno install -- eng-ce-2" ] || exit
printf 'Installing:\n eng-ce   noarch   2-1   own   6 k\n     replacing  eng.io.noarch 1-1\n\nTransaction Summary\n'
exit 1`})
		h.env[0] = "PATH=" + h.bin + ":" + tools(t, h)
		q := Casualties{Name: "eng-ce", Install: true, Version: "2"}
		if found, _ := q.In(h.ask(t, sh, q)); strings.Join(found.Obsolete, " ") != "eng.io" {
			t.Errorf("%+v", found)
		}
	})
}
