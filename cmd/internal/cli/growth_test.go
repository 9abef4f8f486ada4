package cli

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty/function"
	"golang.org/x/tools/txtar"

	"github.com/clusterform/clusterform/hcl/eval/functions"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/all"
)

// growthRows returns the rows of testdata/growth.txt, whose heading explains them.
func growthRows(t testing.TB) (rows []txtar.File, excused []string) {
	table, err := txtar.ParseFile("testdata/growth.txt")
	if err != nil {
		t.Fatal(err)
	}
	var parts []string
	for _, f := range table.Files {
		f.Data = []byte(strings.NewReplacer(parts...).Replace(string(f.Data)))
		switch {
		case strings.HasPrefix(f.Name, "@"):
			parts = append(parts, f.Name+"\n", string(f.Data))
		case f.Name == "excused":
			for line := range strings.Lines(string(f.Data)) {
				patterns, _, _ := strings.Cut(line, ":")
				excused = append(excused, strings.Fields(patterns)...)
			}
		default:
			rows = append(rows, f)
		}
	}
	return rows, excused
}

var repeatedText = regexp.MustCompile(`(?s)«.*?»`)

// grown returns what makes the first plan of a row at a size.
func grown(t testing.TB, row txtar.File, size int) func() {
	text := repeatedText.ReplaceAllStringFunc(string(row.Data), func(part string) string {
		var out strings.Builder
		for i := 1; i <= size; i++ {
			out.WriteString(strings.NewReplacer("«", "", "»", "", "#", fmt.Sprint(i),
				"§", fmt.Sprint(i/250, ".", i%250+1), "¶", fmt.Sprint(10000+i)).Replace(part))
		}
		return out.String()
	})
	dir := t.TempDir()
	for file := range strings.SplitSeq("main.cf.hcl\n"+text, "\n== ") {
		name, content, _ := strings.Cut(file, "\n")
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(content+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	args := []string{"plan", "-imaginary", dir}
	if strings.Contains(text, "// validate") {
		args = []string{"validate", dir}
	}
	return func() {
		var errs bytes.Buffer
		w := World{Args: args, Stdin: strings.NewReader(""), Stdout: io.Discard, Stderr: &errs}
		if code := Main(context.Background(), w); code != exitOK {
			t.Fatalf("exit code %d:\n%.1500s", code, &errs)
		}
	}
}

// TestGrowth compares what further instances allocate at two sizes. It must not run beside other tests.
func TestGrowth(t *testing.T) {
	rows, _ := growthRows(t)
	for _, row := range rows {
		t.Run(row.Name, func(t *testing.T) {
			cost := func(size int) float64 {
				run := grown(t, row, size)
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				run()
				runtime.ReadMemStats(&after)
				return float64(after.Mallocs - before.Mallocs)
			}
			cost(1) // reads the tables
			const noise = 2000
			more, most := 20, 12.0
			if bytes.Contains(row.Data, []byte("// pairs")) {
				more, most = 4, 100
			}
			one := cost(1)
			if small, large := cost(1+more)-one, cost(1+10*more)-one; large > most*small+noise {
				t.Errorf("%d more take %.0f allocations, and ten times that %.1f times as many",
					more, small, large/small)
			}
		})
	}
}

var growthSize = flag.Int("growth", 1000, "the larger size of BenchmarkGrowth")

// BenchmarkGrowth has the times and bytes of the rows, which also show loops that allocate nothing.
func BenchmarkGrowth(b *testing.B) {
	rows, _ := growthRows(b)
	for _, row := range rows {
		for _, size := range []int{*growthSize / 10, *growthSize} {
			b.Run(fmt.Sprintf("%s/%d", strings.Fields(row.Name)[0], size), func(b *testing.B) {
				b.ReportAllocs()
				run := grown(b, row, size)
				for b.Loop() {
					run()
				}
			})
		}
	}
}

func TestAllThatRepeatsHasARowOfGrowth(t *testing.T) {
	rows, covered := growthRows(t)
	for _, row := range rows {
		covered = append(covered, strings.Fields(row.Name)...)
	}
	need := func(name string) {
		if !slices.ContainsFunc(covered, func(pattern string) bool { is, _ := path.Match(pattern, name); return is }) {
			t.Errorf("testdata/growth.txt has no row for %s", name)
		}
	}
	var walk func(string, *providers.Schema)
	walk = func(name string, s *providers.Schema) {
		for _, nested := range slices.Sorted(maps.Keys(s.Blocks)) {
			if !s.Blocks[nested].Single {
				need(name + "." + nested)
			}
			walk(name+"."+nested, s.Blocks[nested].Schema)
		}
	}
	for _, p := range all.Providers() {
		for _, b := range p.Blocks {
			need(b.Type)
			walk(b.Type, providers.SchemaOf(b.New()))
		}
	}
	for name, f := range functions.Table(functions.Env{}) {
		if f.VarParam() != nil || slices.ContainsFunc(f.Params(), takesMany) {
			need(name + "()")
		}
	}
}

func takesMany(p function.Parameter) bool { return !p.Type.IsPrimitiveType() }
