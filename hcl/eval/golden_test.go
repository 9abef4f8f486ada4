package eval

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"
	"golang.org/x/tools/txtar"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

var update = flag.Bool("update", false, "write the goldens anew")

// TestGolden loads every archive of testdata. Its files are the configuration;
// the file want is what Load gave: diagnostics with their positions, then
// resources, outputs and hosts. Lines of the comment that start with a hyphen
// set options.
func TestGolden(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(paths) == 0 {
		t.Fatal("no archives", err)
	}
	for _, p := range paths {
		if p, err = filepath.Abs(p); err != nil { // the archives run in a directory of their own
			t.Fatal(err)
		}
		t.Run(strings.TrimSuffix(filepath.Base(p), ".txtar"), func(t *testing.T) {
			a, err := txtar.ParseFile(p)
			if err != nil {
				t.Fatal(err)
			}
			got := runArchive(t, a)
			if again := runArchive(t, a); again != got {
				t.Fatalf("two runs differ:\n%s\n----\n%s", got, again)
			}
			for i, f := range a.Files {
				if f.Name != "want" {
					continue
				}
				if string(f.Data) != got && !*update {
					t.Errorf("got:\n%s\nwant:\n%s", got, f.Data)
				}
				a.Files = append(a.Files[:i], a.Files[i+1:]...)
				break
			}
			if *update {
				a.Files = append(a.Files, txtar.File{Name: "want", Data: []byte(got)})
				if err := os.WriteFile(p, txtar.Format(a), 0o644); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

func runArchive(t *testing.T, a *txtar.Archive) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "site")
	for _, f := range a.Files {
		if f.Name == "want" {
			continue
		}
		p := filepath.Join(dir, filepath.FromSlash(f.Name))
		if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(p, f.Data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	o := Options{Dir: ".", Providers: fakeProviders(), Version: "1.2.3", Values: true}
	o.Environ = []string{"HOME=/home/ops"}
	o.Fetch = served(t, dir)
	resolved := map[string]string{}
	var exprs []string
	for line := range strings.SplitSeq(string(a.Comment), "\n") {
		word, rest, _ := strings.Cut(line, " ")
		name, value, _ := strings.Cut(rest, "=")
		switch word {
		case "-var":
			o.Vars = append(o.Vars, Var{Name: name, Value: value})
		case "-var-file":
			o.Vars = append(o.Vars, Var{File: filepath.Join(dir, rest)})
		case "-env":
			o.Environ = append(o.Environ, name+"="+value)
		case "-resolve":
			resolved[name] = value
		case "-allow-missing":
			o.AllowMissing = true
		case "-eval":
			exprs = append(exprs, rest)
		}
	}
	res, ds := Load(o)
	var b strings.Builder
	writeDiags(&b, ds)
	if len(res.Missing) > 0 {
		fmt.Fprintf(&b, "missing %s\n", strings.Join(res.Missing, " "))
	}
	if d := res.Desired; d != nil {
		writeDesired(&b, res)
		for _, x := range exprs {
			v, ds := res.Eval(x)
			fmt.Fprintf(&b, "eval %s\n", x)
			if writeDiags(&b, ds); !ds.HasErrors() {
				fmt.Fprintf(&b, "  %#v\n", v)
			}
		}
		if len(resolved) > 0 {
			var names []string
			for _, o := range res.Outputs {
				names = append(names, o.Name)
			}
			outs, ds := res.Resolve(names, func(a plan.Addr, attr string) (cty.Value, bool) {
				v, ok := resolved[string(a)+"."+attr]
				return cty.StringVal(v), ok
			})
			writeDiags(&b, ds)
			for _, o := range outs {
				fmt.Fprintf(&b, "resolved %s = %#v\n", o.Name, o.Value)
			}
		}
	}
	return strings.ReplaceAll(b.String(), dir, "$DIR")
}

func writeDiags(b *strings.Builder, ds diag.List) {
	for _, d := range ds {
		fmt.Fprintf(b, "%s: %s\n", d.Severity, d.Summary)
		if d.Subject != nil {
			fmt.Fprintf(b, "  at %s-%d,%d", d.Subject, d.Subject.End.Line, d.Subject.End.Column)
			if d.Within != "" {
				fmt.Fprintf(b, " in %s", d.Within)
			}
			b.WriteString("\n")
		}
		for l := range strings.SplitSeq(d.Detail, "\n") {
			if l != "" {
				fmt.Fprintf(b, "  %s\n", l)
			}
		}
	}
}

func writeDesired(b *strings.Builder, res *Result) {
	d := res.Desired
	hosts := make([]string, 0, len(res.Hosts))
	for n := range res.Hosts {
		hosts = append(hosts, n)
	}
	sort.Strings(hosts)
	for _, n := range hosts {
		h := res.Hosts[n]
		fmt.Fprintf(b, "host %s %s %s port=%d user=%s labels=%v at %s\n", n, h.Addr, h.Address, h.SSH.Port.V, h.SSH.User.V, h.Labels, d.HostSource[n])
	}
	for _, r := range d.Resources {
		c := r.Spec.Claim()
		fmt.Fprintf(b, "resource %s %s:%s at %s in %s\n", r.Key(), c.Kind, c.ID, r.Source, strings.Join(r.In, " "))
		if len(r.Needs) > 0 {
			fmt.Fprintf(b, "  needs %s\n", strings.Join(r.Needs, " "))
		}
		if r.PreventDestroy || len(r.IgnoreChanges) > 0 {
			fmt.Fprintf(b, "  prevent_destroy=%v ignore_changes=%v\n", r.PreventDestroy, r.IgnoreChanges)
		}
	}
	for _, p := range d.Protected {
		fmt.Fprintf(b, "protected %s at %s in %s\n", p.Addr, p.Source, p.Within)
	}
	for _, o := range res.Outputs {
		fmt.Fprintf(b, "output %s sensitive=%v %#v\n", o.Name, o.Sensitive, o.Value)
	}
	for _, x := range res.Deferred {
		fmt.Fprintf(b, "deferred %s %s\n", x.Addr, x.Attr)
	}
	if len(d.Checks) > 0 {
		b.WriteString("checks:\n")
		writeDiags(b, d.Checks)
	}
}
