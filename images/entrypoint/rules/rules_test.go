package rules_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

func TestSpecSurvivesItsEncoding(t *testing.T) {
	spec := rules.Spec{Templates: []rules.Template{
		{Name: "server.properties", Source: "/.clusterform/0", Target: "/etc/app/server.properties", Variables: []rules.Variable{
			{Name: "BIND_ADDRESS"}, {Name: "PORT", Default: new("80")}, {Name: "EMPTY", Default: new("")},
			{Name: "ODD", Default: new(" a\\n\n\\\r\xff \"'$X\n")},
		}},
		{Name: "two words\nand a line", Source: "/a b", Target: "/c\\d\ne", Mode: 0o640, Owner: "app:staff"},
		{Name: "q", Source: "/q", Target: "/r", Quoting: rules.YAML, Variables: []rules.Variable{
			{Name: "A", Quoting: rules.URL, File: true}, {Name: "B"},
		}},
	}}
	encoded, err := spec.Encode()
	if err != nil {
		t.Fatal(err)
	}
	want := "clusterform templates 1\ntemplate server.properties\nsource /.clusterform/0\ntarget /etc/app/server.properties\n" +
		"required BIND_ADDRESS\ndefault PORT 80\ndefault EMPTY \ndefault ODD  a\\\\n\\n\\\\\r\xff \"'$X\\n\n" +
		"template two words\\nand a line\nsource /a b\ntarget /c\\\\d\\ne\nmode 640\nowner app:staff\n" +
		"template q\nsource /q\ntarget /r\nquoting yaml\nrequired A\nquoting url\nfrom file\nrequired B\n"
	if diff := cmp.Diff(want, string(encoded)); diff != "" {
		t.Errorf("encoding (-want +got):\n%s", diff)
	}
	decoded, err := rules.Decode(encoded)
	if diff := cmp.Diff(spec, decoded); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

func TestDecodeRefusesWhatItDoesNotKnow(t *testing.T) {
	const start = "clusterform templates 1\n"
	for data, want := range map[string]string{
		"":                                   "another version",
		"clusterform templates 2\n":          "another version",
		start + "template a":                 "cut off",
		start + "source /a\n":                "not understood: source /a",
		start + "template\n":                 "not understood: template",
		start + "template a\nsize 1\n":       "not understood: size 1",
		start + "template a\ndefault A\n":    "not understood: default A",
		start + "template a\ndefault A=1\n":  "not understood: default A=1",
		start + "template a\\\n":             "not understood",
		start + "template a\\t\n":            "not understood",
		start + "template a\nsource /b\n":    "\"\" is not the absolute path",
		start + "template a\ndefault  1\n":   "not the absolute path",
		start + "template a\nrequired A B\n": "not the absolute path",
	} {
		if _, err := rules.Decode([]byte(data)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", data, err, want)
		}
	}
	if spec, err := rules.Decode([]byte(start)); err != nil || len(spec.Templates) != 0 {
		t.Errorf("no templates: %v, %v", spec, err)
	}
}

func TestValidate(t *testing.T) {
	good := func() rules.Template { return rules.Template{Name: "t", Source: "/in", Target: "/etc/out"} }
	for want, change := range map[string]func(*rules.Template){
		"":                                        func(*rules.Template) {},
		"no usable name":                          func(t *rules.Template) { t.Name = "" },
		"its quoting is unknown":                  func(t *rules.Template) { t.Quoting = "ini" },
		"rendered over itself":                    func(t *rules.Template) { t.Target = "/in" },
		`"out" is not the absolute path`:          func(t *rules.Template) { t.Target = "out" },
		`"/" is not the absolute path`:            func(t *rules.Template) { t.Target = "/" },
		`"/etc/" is not the absolute path`:        func(t *rules.Template) { t.Target = "/etc/" },
		`"/a/../in" is not the absolute path`:     func(t *rules.Template) { t.Target = "/a/../in" },
		`"/./in" is not the absolute path`:        func(t *rules.Template) { t.Source = "/./in" },
		`"//in" is not the absolute path`:         func(t *rules.Template) { t.Source = "//in" },
		"\"/a\x00b\" is not the absolute path":    func(t *rules.Template) { t.Source = "/a\x00b" },
		`"" cannot be the name of a variable`:     func(t *rules.Template) { t.Variables = []rules.Variable{{}} },
		`"A-B" cannot be the name of a variable`:  func(t *rules.Template) { t.Variables = []rules.Variable{{Name: "A-B"}} },
		`"1A" cannot be the name of a variable`:   func(t *rules.Template) { t.Variables = []rules.Variable{{Name: "1A"}} },
		`"_cf_x" cannot be the name of a variabl`: func(t *rules.Template) { t.Variables = []rules.Variable{{Name: "_cf_x"}} },
		"variable A is listed twice":              func(t *rules.Template) { t.Variables = []rules.Variable{{Name: "A"}, {Name: "A"}} },
		"NUL byte": func(t *rules.Template) {
			t.Variables = []rules.Variable{{Name: "A", Default: new("\x00")}}
		},
	} {
		template := good()
		change(&template)
		spec := rules.Spec{Templates: []rules.Template{template}}
		err := spec.Validate()
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
		if _, encoded := spec.Encode(); (encoded == nil) != (err == nil) {
			t.Errorf("Encode says %v, Validate %v", encoded, err)
		}
	}
	twice := rules.Spec{Templates: []rules.Template{good(), good()}}
	twice.Templates[1].Name, twice.Templates[1].Source = "u", "/other"
	if err := twice.Validate(); err == nil || !strings.Contains(err.Error(), `template "t" is rendered to /etc/out too`) {
		t.Errorf("two templates, one target: %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("clusterform templates 1\ntemplate a\nsource /a\ntarget /b\nrequired A\ndefault B c\\n\\\\\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		spec, err := rules.Decode(data)
		if err != nil {
			return
		}
		encoded, err := spec.Encode()
		if err != nil || !bytes.Equal(encoded, data) && len(spec.Templates) > 0 && !sameOrder(spec, encoded) {
			t.Fatalf("%v: %q became %q", err, data, encoded)
		}
	})
}

// sameOrder holds when encoding again gives the same: lines inside a template may
// have stood in another order, or twice, in what was decoded.
func sameOrder(spec rules.Spec, encoded []byte) bool {
	again, err := rules.Decode(encoded)
	return err == nil && cmp.Equal(spec, again)
}
