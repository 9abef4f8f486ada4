package daemon_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

func Provider() providers.Provider {
	block := providers.Define("memcached", "A memcached server", true, expand) // true: it takes `on`
	return providers.Provider{Name: "memcached", Blocks: []providers.Block{block}}
}

type block struct {
	Source  providers.Attr[providers.Ref] `cf:"source" doc:"package_source of the package"`
	Version providers.Attr[string]        `cf:"version" doc:"version of the package"`
	Memory  providers.Attr[int]           `cf:"memory" doc:"megabytes for items; default: 64"`
	Rollout *rolling.Block                `cf:"rollout,block" doc:"how many servers restart at a time"`
}

func expand(in *providers.Instance, b *block) (providers.Expansion, diag.List) {
	from, ds := daemon.Source(in, b.Source)
	settings := fmt.Appendf(nil, "-u memcache\n-l 127.0.0.1\n-m %d\n", b.Memory.Or(64))
	x, more := daemon.Roll(in, "memcached", b.Rollout, func(d *daemon.Daemon) {
		d.Install(from, from.Package("memcached", b.Version.V))
		d.Settings("conf", linux.File{Path: "/etc/memcached.conf", Content: settings})
		d.Service.Check = daemon.Check{Address: "127.0.0.1:11211"}
		d.Run("service")
	})
	return x, append(ds, more...)
}

// TestManual keeps the examples of the manual true: its Go code is the code above, and both the Go
// and the HCL version install the daemon and roll a change.
func TestManual(t *testing.T) {
	page, err := os.ReadFile("../../../docs/internals/extending.md")
	if err != nil {
		t.Fatal(err)
	}
	example := func(language string) string {
		_, section, _ := strings.Cut(string(page), "## Adding a daemon")
		_, text, _ := strings.Cut(section, "```"+language+"\n")
		text, _, _ = strings.Cut(text, "```")
		return text
	}
	if own, _ := os.ReadFile("example_test.go"); example("go") == "" || !strings.Contains(string(own), example("go")) {
		t.Error("the Go code in docs/internals/extending.md isn't that of this file")
	}
	for _, blocks := range []string{"memcached \"x\" {\non = host.cache\nmemory = 64\n}", example("hcl")} {
		f := newFleet(t, "")
		for _, h := range f.hosts {
			h.Offers["memcached"] = []string{"1.6.18-1"}
			h.Services["memcached"] = conformance.Service{Active: "inactive", Enabled: "disabled"}
			h.Remote = func(*conformance.Host, plan.Query) any { return steps.TCPFact{Open: true} }
		}
		for _, step := range [][2]string{{"64", "a+b+c"}, {"128", "a b c"}} {
			text := strings.NewReplacer("host.cache", "[host.a, host.b, host.c]", "64", step[0]).Replace(blocks)
			d, ds := evaluate(t, text)
			if ds.HasErrors() {
				t.Fatal(ds)
			}
			if batches, errors := f.run(d, plan.Options{}); batches != step[1] || errors != "" {
				t.Errorf("%s\nbatches %q, want %q; %s", text, batches, step[1], errors)
			}
		}
	}
}
