package eval

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// configurations of a size, by how the resources come about.
func forEachConfig(hosts, blocks int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "host \"h\" {\n  for_each = { for i in range(%d) : format(\"h%%05d\", i) => cidrhost(\"10.0.0.0/8\", i + 1) }\n  address  = each.value\n}\n", min(hosts, 1000))
	// range() yields at most 1024 numbers, so larger sets are products.
	if hosts > 1000 {
		b.Reset()
		fmt.Fprintf(&b, "locals {\n  numbers = flatten([for i in range(%d) : [for j in range(1000) : i * 1000 + j]])\n}\n", hosts/1000)
		b.WriteString("host \"h\" {\n  for_each = { for i in local.numbers : format(\"h%05d\", i) => cidrhost(\"10.0.0.0/8\", i + 1) }\n  address  = each.value\n}\n")
	}
	for i := range blocks {
		fmt.Fprintf(&b, "file \"f%d\" {\n  for_each = host.h\n  on       = each.value\n  path     = \"/etc/f%d\"\n  content  = \"host ${each.key} at ${each.value.address}\\n\"\n  mode     = \"0644\"\n}\n", i, i)
	}
	return b.String()
}

func onConfig(hosts, blocks int) string {
	c := forEachConfig(hosts, blocks)
	c = strings.ReplaceAll(c, "  for_each = host.h\n", "")
	c = strings.ReplaceAll(c, "on       = each.value", "on       = host.h")
	return strings.ReplaceAll(c, "host ${each.key} at ${each.value.address}", "the same")
}

func plainConfig(lines int) string {
	var b strings.Builder
	b.WriteString("host \"h\" {\n  address = \"10.0.0.1\"\n}\n")
	for i := 0; 7*i < lines-3; i++ {
		fmt.Fprintf(&b, "file \"f%d\" {\n  on      = host.h\n  path    = \"/etc/f%d\"\n  content = \"%s ${host.h.name}\"\n  mode    = \"0644\"\n  owner   = \"root\"\n}\n", i, i, strings.Repeat("x", i%40))
	}
	return b.String()
}

func benchmarkLoad(b *testing.B, config string, resources int) {
	dir := b.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(config), 0o644); err != nil {
		b.Fatal(err)
	}
	o := Options{Dir: dir, Providers: fakeProviders()}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	b.ResetTimer()
	for range b.N {
		res, ds := Load(o)
		if ds.HasErrors() || len(res.Desired.Resources) != resources {
			b.Fatalf("%d resources, %v", len(res.Desired.Resources), ds[:min(len(ds), 3)])
		}
	}
	b.StopTimer()
	runtime.ReadMemStats(&after)
	n := float64(b.N * resources)
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/n, "ns/resource")
	b.ReportMetric(float64(after.TotalAlloc-before.TotalAlloc)/n, "B/resource")
}

func BenchmarkForEach(b *testing.B) {
	for _, hosts := range []int{1000, 10000} {
		b.Run(fmt.Sprintf("%dx30", hosts), func(b *testing.B) { benchmarkLoad(b, forEachConfig(hosts, 30), hosts*30) })
	}
}

func BenchmarkOn(b *testing.B) {
	for _, hosts := range []int{1000, 10000} {
		b.Run(fmt.Sprintf("%dx30", hosts), func(b *testing.B) { benchmarkLoad(b, onConfig(hosts, 30), hosts*30) })
	}
}

// BenchmarkValidate loads a directory of a thousand lines.
func BenchmarkValidate(b *testing.B) { benchmarkLoad(b, plainConfig(1000), 143) }

// BenchmarkList loads a variable of the type list(string). Ten times the elements must take about ten times as long.
func BenchmarkList(b *testing.B) {
	for _, n := range []int{3000, 30000} {
		var config strings.Builder
		config.WriteString(plainConfig(10) + "variable \"names\" {\n  type = list(string)\n  default = [\n")
		for i := range n {
			fmt.Fprintf(&config, "    \"name-%05d\",\n", i)
		}
		config.WriteString("  ]\n}\n")
		b.Run(fmt.Sprint(n), func(b *testing.B) { benchmarkLoad(b, config.String(), 1) })
	}
}
