package amount

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/providertest/attrtest"
)

func TestDeclared(t *testing.T) {
	for _, c := range []struct{ name, in, want, bad string }{
		{"cpus", "4", "4", ""}, {"cpus", "0.5", "0.5", ""}, {"cpus", "four", "", "number"}, {"cpus", "2GB", "", "number"},
		{"mem", "14GB", "14336", ""}, {"mem", "512", "512", ""}, {"mem", "512 MB", "512", ""}, {"mem", "10KB", "", "less than one"}, {"mem", "lots", "", "megabytes"},
		{"disk", "2TB", "2097152", ""}, {"mem(prod)", "1GB", "1024", ""}, {"cpus(*)", "1", "1", ""},
		{"ports", "31000-32000", "[31000-32000]", ""}, {"ports", "[31000-31999, 33000-33999]", "[31000-31999,33000-33999]", ""},
		{"ports", "31000", "", "ranges"}, {"ports", "32000-31000", "", "must not be greater than"}, {"ports", "31000-70000", "", "65535"},
		{"bugs", "{a,b}", "{a,b}", ""}, {"licences", "7", "7", ""}, {"licences", "a b", "", "a number, ranges"}, {"cp us", "4", "", "isn't a resource"},
	} {
		got, ds := Declared(attrtest.Map(3, map[string]string{c.name: c.in}))
		if c.bad != "" {
			if len(ds) != 1 || !strings.Contains(ds[0].Detail, c.bad) || ds[0].Subject.Start.Line != 4 {
				t.Errorf("%s = %q: %v, want an error with %q on line 4", c.name, c.in, ds, c.bad)
			}
			continue
		}
		if len(ds) > 0 || got[c.name] != c.want {
			t.Errorf("%s = %q is %q %v, want %q", c.name, c.in, got[c.name], ds, c.want)
		}
	}
}

// As Mesos reads values (src/common/values.cpp, stout's numify.hpp).
func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"1e3": "1000", " 4 . 5": "4.5", "5.": "5", ".5": "0.5", "+2": "2", "0x10": "16", "1.23456": "1.235",
		"1_000": "", "r 1": "", "1e": "", "0x1.8": "", "[1 - 3, 4-5]": "[1-5]", "{a, b}": "{a,b}",
	} {
		if got := Parse(text); got.Show() != want || want == "" && (got.Kind != Text || got.Text != strings.ReplaceAll(text, " ", "")) {
			t.Errorf("%q is %+v", text, got)
		}
	}
}

func TestPlusAndMinus(t *testing.T) {
	for _, c := range []struct{ a, b, minus, plus string }{
		{"2", "0.5", "1.5", "2.5"}, {"0.3", "0.1", "0.2", "0.4"}, {"1", "1", "0", "2"}, {"1", "2", "-1", "3"},
		{"[1-10]", "[4-5,10-12]", "[1-3,6-9]", "[1-12]"}, {"[1-10]", "[1-10]", "[]", "[1-10]"}, {"[5-6]", "[1-2]", "[5-6]", "[1-2,5-6]"},
		{"{a,b}", "{b,c}", "{a}", "{a,b,c}"},
	} {
		a, b := Parse(c.a), Parse(c.b)
		if got := Minus(a, b); got.Show() != strings.Trim(c.minus, " ") && !(got.Kind == Scalar && Number(got.Scalar) == c.minus) {
			t.Errorf("%s - %s = %s, want %s", c.a, c.b, got.Show(), c.minus)
		}
		if got := Plus(a, b).Show(); got != c.plus {
			t.Errorf("%s + %s = %s, want %s", c.a, c.b, got, c.plus)
		}
		if !Minus(a, a).None() || Plus(Value{}, a).Show() != a.Show() || Minus(a, Value{}).Show() != a.Show() {
			t.Errorf("%s by itself", c.a)
		}
	}
}
