package eval

import (
	"fmt"
	"io/fs"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
)

// chain returns local values of which each is made from the one before it.
func chain(first, next string) string {
	text := "v0 = " + first + "\n"
	for i := range 80 {
		text += fmt.Sprintf("v%d = %s\n", i+1, strings.ReplaceAll(next, "V", fmt.Sprint("local.v", i)))
	}
	return text
}

// Values past a limit are refused with their place, before they take much memory.
func TestLimitsOfValues(t *testing.T) {
	const thousand, megabyte = "r = range(1000)\n", "m = format(\"%1000000s\", \"\")\n"
	for _, c := range [][2]string{
		{thousand + `x = [for a in local.r : [for b in local.r : [for c in local.r : 1]]]`, "Too many repetitions"},
		{thousand + `x = "%{for a in local.r}%{for b in local.r}%{for c in local.r}.%{endfor}%{endfor}%{endfor}"`,
			"Too many repetitions"},
		{thousand + megabyte + `x = [for a in local.r : local.m]`, "32 MB of text"},
		{thousand + megabyte + `x = join(local.m, local.r)`, "32 MB of text"},
		{megabyte + `x = replace(local.m, " ", local.m)`, "32 MB of text"},
		{chain(`"ab"`, `"${V}${V}"`), "32 MB of text"},
		{chain(`[true]`, `[V, V]`), "1000000 items"},
		{`x = yamldecode("a: &a [*a, *a]")`, "1000 levels"},
		{`x = format("%9999999999s", "")`, "32 MB of text"},
		{`x = indent(9999999999, "\n")`, "32 MB of text"},
		{`x = "a${1e999999}"`, "20,000 digits"},
		{`x = split("", format("%6000000s", ""))`, "1000000 items"},
		{`x = jsondecode(replace(format("%2000s", ""), " ", "["))`, "1000 levels"},
		{`x = jsondecode("[${replace(format("%9000000s", ""), " ", "1,")}1]")`, "1000000 items"},
		{`x = csvdecode(replace(format("%9000000s", ""), " ", "1\n"))`, "1000000 items"},
		{`x = yamldecode(replace(format("%7000000s", ""), " ", "- 1\n"))`, "1000000 items"},
		{"x = <<E\n" + strings.Repeat("a\n", 100_000) + "E", "at most 50000 lines"},
		{thousand + `x = [for a in range(100) : [for b in [for c in local.r : c] : b]]`, ""},
	} {
		locals, want := c[0], c[1]
		files := fstest.MapFS{"main.cf.hcl": {Data: []byte("locals {\n" + locals + "\n}\n")}}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, ds := Load(Options{Files: func(string) fs.FS { return files }})
		runtime.ReadMemStats(&after)
		if ds.HasErrors() != (want != "") || want != "" &&
			(len(ds) != 1 || ds[0].Subject == nil || !strings.Contains(ds[0].Error(), want)) {
			t.Errorf("%.80s: want %q, got %.300v", locals, want, ds.Err())
		}
		if mb := (after.TotalAlloc - before.TotalAlloc) >> 20; mb > 500 {
			t.Errorf("%.80s: allocated %d MB", locals, mb)
		}
	}
}
