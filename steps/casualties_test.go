package steps

import (
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// simulatingApt knows no package "later" and no version 9. Its chrony conflicts with timesyncd.
const simulatingApt = `echo simulate >>"$LOG"
for a; do case $a in
  later) echo "E: Unable to locate package later" >&2; status=100 ;;
  *=9) echo "E: Version '9' for '${a%=*}' was not found" >&2; status=100 ;;
esac; done
[ -z "${status-}" ] || exit "$status"
case " $* " in *" chrony "*) echo "Remv timesyncd [1]" ;; esac`

func TestAptIsAskedOnceForAllNewPackages(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"apt-get": simulatingApt, "apt-cache": ":", "apt-mark": ":"})
		for packages, calls := range map[string]int{
			"curl": 1, "curl jq=1 git": 1, "later jq=9": 1, "curl later jq=9 git": 2,
			"chrony": 1, "curl chrony git": 4, "later chrony": 4,
		} {
			var qs []plan.Query
			for spec := range strings.FieldsSeq(packages) {
				name, version, _ := strings.Cut(spec, "=")
				qs = append(qs, Casualties{Name: name, Version: version, Install: true})
			}
			facts := h.ask(t, sh, qs...)
			for _, q := range qs {
				ask := q.(Casualties)
				found, read := ask.In(facts)
				if !read || slices.Equal(found.Automatic, []string{"timesyncd"}) != (ask.Name == "chrony") {
					t.Errorf("%s of %s: %+v", ask.Name, packages, found)
				}
			}
			if got := strings.Count(h.log(t), "simulate"); got != calls {
				t.Errorf("%s: apt-get ran %d times, want %d", packages, got, calls)
			}
		}
	})
}
