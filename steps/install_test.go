package steps

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
)

// If the mirror no longer has a package, the lists are refreshed and the installation is tried
// again, once. After other failures it isn't.
func TestInstallFromOldLists(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := aptHost(t, "2.6.1", `case "$*" in
*update*) touch "$ROOT/updated" ;;
*script*) case "$*" in *--download-only*) ;; *) exit 100 ;; esac ;;
*install*) [ -e "$ROOT/updated" ] || { echo "E: Failed to fetch: 404" >&2; exit 100; } ;;
esac`)
		must(t, h.do(t, sh, Install{Packages: []PackageSpec{{Name: "a"}}, Refresh: true}))
		if log := h.log(t); strings.Count(log, " update ") != 1 {
			t.Error(log)
		}
		o := h.do(t, sh, Install{Packages: []PackageSpec{{Name: "script"}}, Refresh: true})
		if log := h.log(t); o.Err == nil || strings.Contains(log, " update ") {
			t.Errorf("%v: %s", o.Err, log)
		}
	})
}

// ledgerWith is a ledger as it is written, with one thing.
func ledgerWith(kind, id string) string {
	l := ledger.Ledger{Schema: ledger.Schema,
		Owned: map[string]plan.Entry{"x": {Claim: plan.Claim{Kind: kind, ID: id}}}}
	return string(l.Bytes())
}

// Packages that somebody asked for aren't removed because others are installed or removed.
func TestPackagesOfOthersStay(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		for _, c := range []struct{ gone, refused string }{
			{"brought", ""}, {"ours", ""}, {"brought asked:amd64", "remove asked, which"},
		} {
			h := aptHost(t, "2.6.1", `case "$*" in *--no-remove*) exit 100 ;; esac`)
			h.write(t, "state/c/ledger.json", ledgerWith("package", "ours"), 0o600)
			h.write(t, "simulate", "for p in "+c.gone+`; do echo "Remv $p [1]"; done`, 0o644)
			for _, op := range []plan.Operation{Uninstall{Names: []string{"in"}}, Install{Packages: []PackageSpec{{Name: "new"}}}} {
				out := h.do(t, sh, op)
				if (out.Err != nil) != (c.refused != "") || out.Err != nil && !strings.Contains(out.Err.Error(), c.refused) {
					t.Errorf("%s when %s would go: %v", op.Describe(), c.gone, out.Err)
				}
				if log := h.log(t); strings.Contains(log, "apt-get remove in") && c.refused != "" {
					t.Errorf("%s was carried out:\n%s", op.Describe(), log)
				}
			}
		}
	})
}
