package all

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/providers"
)

// Some blocks take on, some hosts, and some an argument for each role. In every block and nested
// block, the error for the wrong word names the right ones.
func TestWrongWordForHosts(t *testing.T) {
	kinds := config.Kinds{}
	kinds.AddProviders(Providers())
	checked := map[string]bool{}

	// around is the block, with %s in place of its arguments.
	var check func(path, around string, s *providers.Schema, right []string)
	check = func(path, around string, s *providers.Schema, right []string) {
		for name, a := range s.Attrs {
			if a.Type == "hosts" {
				right = append(right, name+" = …")
			}
		}
		for typ, nested := range s.Blocks {
			if _, ok := nested.Schema.Attrs["hosts"]; ok {
				right = append(right, typ+" { hosts = … }")
			}
			header := typ + strings.Repeat(` "x"`, nested.Labels)
			check(path+"."+typ, fmt.Sprintf(around, header+" {\n%s\n}"), nested.Schema, nil)
		}
		for _, wrong := range []string{"on", "hosts"} {
			if len(right) == 0 || slices.Contains(right, wrong+" = …") {
				continue
			}
			checked[path+" "+wrong] = true
			files := fstest.MapFS{"main.cf.hcl": {Data: fmt.Appendf(nil, around, wrong+" = host.a")}}
			_, ds := config.Load(config.Source{FS: files}, kinds)
			var said string
			for _, d := range ds {
				said += d.Detail + "\n"
			}
			for _, form := range right {
				name, _, _ := strings.Cut(form, " ")
				if !strings.Contains(said, form) || strings.Contains(said, fmt.Sprintf("%q is required", name)) {
					t.Errorf("%s with %s: want one error that names %s, got\n%s", path, wrong, form, said)
				}
			}
		}
	}
	for typ, kind := range kinds {
		var right []string
		if kind.Hosts {
			right = []string{"on = …"}
		}
		check(typ, typ+" \"x\" {\n%s\n}\n", providers.SchemaOf(kind.Of), right)
	}
	for _, c := range []string{"proxy hosts", "zookeeper on", "mesos on", "mesos.agents on", "swarm hosts"} {
		if !checked[c] {
			t.Errorf("%s wasn't checked", c)
		}
	}
}

// Blocks without hosts name their platform, and blocks with several roles name the main ones first.
func TestPlacementHints(t *testing.T) {
	kinds := config.Kinds{}
	kinds.AddProviders(Providers())
	for typ, want := range map[string]string{"app": "Write platform = …", "job": "Write platform = …",
		"manifest": "Write cluster = …", "swarm": "Write managers = … or workers = …"} {
		for _, wrong := range []string{"on", "hosts"} {
			files := fstest.MapFS{"main.cf.hcl": {Data: fmt.Appendf(nil, `%s "x" { %s = host.a }`, typ, wrong)}}
			_, ds := config.Load(config.Source{FS: files}, kinds)
			if !strings.Contains(fmt.Sprint(ds), want) || strings.Contains(fmt.Sprint(ds), `"platform" is required`) {
				t.Errorf("%s with %s: want one error with %q, got %v", typ, wrong, want, ds)
			}
		}
	}
}
