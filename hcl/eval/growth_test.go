package eval

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"
)

// TestGrowth compares allocations at two sizes. N is the size, local.l a list of so many texts, and host.h has so many
// hosts.
func TestGrowth(t *testing.T) {
	const each = "file \"f\" {\nfor_each = host.h\non = each.value\npath = \"/f\"\ncontent = %s\n}"
	rows := []string{
		fmt.Sprintf(each, `"${each.key} of ${length(host.h)}"`),
		fmt.Sprintf(each, `{ for name, h in host.h : name => upper(name) }[each.key]`),
		fmt.Sprintf(each, `jsondecode(jsonencode({ for name in keys(host.h) : name => name }))[each.key]`),
	}
	for _, call := range []string{"toset(local.l)", "tolist(local.l)", "distinct(local.l)", "sort(local.l)",
		"compact(local.l)", `join(",", local.l)`, "setunion(local.l, local.l)", "chunklist(local.l, 2)",
		"zipmap(local.l, local.l)", "tomap({ for x in local.l : x => x })", "[for x in local.l : length(local.l)]"} {
		rows = append(rows, "output \"x\" { value = "+call+" }")
	}
	for _, row := range rows {
		cost := func(n int) float64 {
			text := strings.ReplaceAll(`locals { l = [for i in range(N) : "a${i}"] }
host "h" {
  for_each = { for i in range(N) : "h${i}" => cidrhost("10.0.0.0/8", i + 1) }
  address  = each.value
}
`, "N", fmt.Sprint(n))
			if strings.HasPrefix(row, "output") {
				text, _, _ = strings.Cut(text, "host")
			}
			files := fstest.MapFS{"main.cf.hcl": {Data: []byte(text + row + "\n")}}
			return testing.AllocsPerRun(1, func() {
				_, ds := Load(Options{Files: func(string) fs.FS { return files }, Providers: fakeProviders()})
				if ds.HasErrors() {
					t.Fatalf("%s: %v", row, ds)
				}
			})
		}
		if small, large := cost(100), cost(1000); large > 12*small {
			t.Errorf("ten times the input takes %.0f times the allocations:\n%s", large/small, row)
		}
	}
}
