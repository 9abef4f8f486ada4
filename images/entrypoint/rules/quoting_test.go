package rules_test

import (
	"encoding/json"
	"encoding/xml"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/google/go-cmp/cmp"
	"github.com/pelletier/go-toml/v2"
	"go.yaml.in/yaml/v3"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// values break or change a file that has them unquoted.
var values = []string{
	"", "plain", `a"b`, `p\tq`, `\`, "it's", "no # way", "no", "null", "~", "0123", "1e3", "0x1F", "1:30", " both ",
	"one\nadmin: true", "tab\there", "\r\n", "\x01\x7f\u0085\u2028\ufeff", "a: b", "- x", "[x], {y}", "&a *b !c | > % @",
	"$HOME $(echo x) `echo y` ${V}", "*", "a;b|c&", "<a>&amp;]]>--", "p@ss:w/o?r#d%41+", "grüße 日本 🔑", "\xff", "\x00",
}

// fill renders a text with the variable V. Other variables have their defaults.
func fill(template rules.Template, text, value string) (string, *rules.Failure) {
	if template.Variables == nil {
		template.Variables = []rules.Variable{{Name: "V"}}
	}
	lookup := func(name string) (string, bool) { return map[string]string{"V": value}[name], name == "V" }
	out, failure := template.Fill([]byte(text), rules.Container{Lookup: lookup})
	return string(out), failure
}

// parser returns what a real parser reads in a text.
type parser func(text string) (any, error)

func fromJSON(text string) (v any, err error) {
	err = json.Unmarshal([]byte(text), &v)
	return v, err
}

func fromYAML(text string) (v any, err error) {
	err = yaml.Unmarshal([]byte(text), &v)
	return v, err
}

func fromTOML(text string) (v any, err error) {
	err = toml.Unmarshal([]byte(text), &v)
	return v, err
}

func fromEnv(text string) (any, error) {
	v, err := dotenv.UnmarshalWithLookup(text, nil)
	if err != nil {
		return nil, err
	}
	sourced, err := fromShell(text + "\nprintf '<%s>' \"$A\" \"$B\" \"$C\"")
	return []any{v["A"], v["B"], v["C"], len(v), sourced}, err
}

func fromXML(text string) (any, error) {
	var v struct {
		A    string `xml:"a,attr"`
		B    string `xml:"b,attr"`
		Text string `xml:",chardata"`
	}
	err := xml.Unmarshal([]byte(text), &v)
	return []any{v.A, v.B, v.Text}, err
}

func fromShell(text string) (any, error) {
	var all []any
	for _, shell := range []string{"sh", "bash"} {
		out, err := exec.Command(shell, "-c", text).CombinedOutput()
		if err != nil {
			return string(out), err
		}
		all = append(all, string(out))
	}
	return all, nil
}

func fromURL(text string) (any, error) {
	u, err := url.Parse(text)
	if err != nil {
		return nil, err
	}
	password, _ := u.User.Password()
	return []any{password, u.Host, u.Path, u.Query().Get("q"), u.Fragment}, nil
}

// placeholder is a value that needs no quoting anywhere.
const placeholder = "PLACEHOLDER"

// withValue replaces the placeholder in all strings of a parsed document.
func withValue(document any, value string) any {
	switch d := document.(type) {
	case string:
		return strings.ReplaceAll(d, placeholder, value)
	case []any:
		var out []any
		for _, item := range d {
			out = append(out, withValue(item, value))
		}
		return out
	case map[string]any:
		out := map[string]any{}
		for key, item := range d {
			out[strings.ReplaceAll(key, placeholder, value)] = withValue(item, value)
		}
		return out
	}
	return document
}

// place is a template with the values that it must accept. It may refuse others, but not change them.
type place struct {
	quoting rules.Quoting
	parse   parser
	text    string
	accepts func(value string) bool
}

func anyBytes(string) bool { return true }

func withoutNUL(value string) bool { return !strings.Contains(value, "\x00") }

func oneLine(value string) bool {
	return utf8.ValidString(value) && !strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r > '~' })
}

func lines(value string) bool { return oneLine(strings.ReplaceAll(value, "\n", "")) }

func word(value string) bool { return value == "plain" }

var places = []place{
	{rules.JSON, fromJSON, `{"a": "$V", "b\"": ["\\", "x${V}y", ${V}], "k$V": ${V}}`, utf8.ValidString},
	{rules.YAML, fromYAML, "# it's $V\na: \"$V\" # \"$V\nb: ${V}\nc: it's \"x\"\nd: http://$V:80/$V # e\nk$V: 1\n",
		utf8.ValidString},
	{rules.YAML, fromYAML, "---\n- $V\n- [$V, x$V, {a: $V, \"b\":$V}]\n- &n !!str $V\n- a:\n    $V\n  b: $V\n- [\n  $V\n  ]\n",
		utf8.ValidString},
	{rules.YAML, fromYAML, "a: $V\r\n\r\nb:\r\n  - $V\r\n", utf8.ValidString},
	{rules.YAML, fromYAML, "a: |\n  \"it's\n\n  b: # c\nd: $V\ne: >\nf: $V\ng: \"two\n  lines $V.\"", utf8.ValidString},
	{rules.YAML, fromYAML, "a: 'it''s $V'\n", oneLine},
	{rules.YAML, fromYAML, "- a: |\n    x $V.\n      # $V.\n  b: $V\n- |2\n    <$V>\n", lines},
	{rules.YAML, fromYAML, "a: |\n  $V.\n  z\n", word},
	{rules.YAML, fromYAML, "a: >-\n  x $V.\n  y\n", oneLine},
	{rules.YAML, fromYAML, "a: one <$V>\n  two \"<$V>\"\nb: 1\n", word},
	{rules.Shell, fromShell, `printf '<%s>' $V "$V" '$V' a${V}b "it's $V" 'say "$V' \' x#$V`, withoutNUL},
	{rules.Shell, fromShell, "n=1 A=$V\n(printf '<%s>' \"$A\" \"$n${V}\" $n${V} \"$(printf %s. \"$V\" $V)\" ${#n} $((1<<2)) $V)",
		withoutNUL},
	{rules.Shell, fromShell, "# it's $V\ncat <<-'END'\n\"\n\tEND\nprintf '<%s>' $V", oneLine},
	{rules.Shell, fromShell, "cat <<END\n<$V>\nEND\necho \"`echo .$V.`\" \"${x:-.$V.}\"", word},
	{rules.XML, fromXML, `<?xml version="1.0"?><!-- it's $V --><x a="$V" b='>$V'>"$V<![CDATA[<$V]]></x>`, lines},
	{rules.TOML, fromTOML, "# it's $V\na = \"$V\" # \"\nb = ${V}\nc = ['x\\$V', {d = \"\\\"$V\"}]\n" +
		"e = \"\"\"a\"b\n<$V>\"\"\"\"\n[t.\"k$V\"]\nf = '''it's'''\ng = ${V}", utf8.ValidString},
	{rules.TOML, fromTOML, "a = '''<$V>'''", word},
	{rules.Env, fromEnv, "# it's a=$V\nA=$V # c\n\nexport B=\"x $V\"\nC='$V'", func(value string) bool {
		return lines(value) && !strings.ContainsAny(value, `$\'`) || value == `p\tq` || value == "it's"
	}},
	{rules.Env, fromEnv, "A=1\nB=\"${A}$V\"", word},
	{rules.URL, fromURL, "postgres://app:$V@db/$V?q=$V&r=1#$V", anyBytes},
}

// check compares the parsed file with that for a harmless value.
func (p place) check(t *testing.T, value string) {
	t.Helper()
	harmless := strings.NewReplacer("$n${V}", "${n}"+placeholder, " ${V}", ` "`+placeholder+`"`,
		"${V}", placeholder, "$V", placeholder)
	want, err := p.parse(harmless.Replace(p.text))
	if err != nil {
		t.Fatalf("%q: %v", p.text, err)
	}
	text, failure := fill(rules.Template{Quoting: p.quoting}, p.text, value)
	if failure != nil {
		if p.accepts(value) {
			t.Errorf("%q with %q: %s", p.text, value, failure.Text)
		}
		return
	}
	got, err := p.parse(text)
	if diff := cmp.Diff(withValue(want, value), got); err != nil || diff != "" {
		t.Errorf("%q with %q is\n%s\n%v (-want +got):\n%s", p.text, value, text, err, diff)
	}
}

func TestParsersReadTheValues(t *testing.T) {
	for _, p := range places {
		for _, value := range values {
			p.check(t, value)
		}
	}
}

// The suite of the Java example has the real reader.
func TestProperties(t *testing.T) {
	got, _ := fill(rules.Template{Quoting: rules.Properties}, `a\=b=$V`, " s\\t#=\nü🔑")
	if want := `a\=b=\ s\\t\#\=\u000A\u00FC\uD83D\uDD11`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzQuoting(f *testing.F) {
	f.Add(`a"b # c`)
	f.Fuzz(func(t *testing.T, value string) {
		for _, p := range places {
			// The letter keeps the value from being a number, and shells are too slow.
			if p.quoting != rules.Shell {
				p.check(t, value+"z")
			}
		}
	})
}

// FuzzScanners: no template makes the entrypoint crash or hang.
func FuzzScanners(f *testing.F) {
	for _, p := range places {
		f.Add(p.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, q := range rules.Quotings {
			out, failure := fill(rules.Template{Quoting: q}, text, placeholder)
			if failure != nil || !strings.Contains(text, "$") && out != text {
				t.Errorf("as %s: %v, %q", q, failure, out)
			}
		}
	})
}

func TestQuotedBytes(t *testing.T) {
	own := func(q rules.Quoting) []rules.Variable {
		return []rules.Variable{{Name: "V", Quoting: q}, {Name: "W", Default: new("a: b")}}
	}
	for _, c := range []struct {
		template          rules.Template
		text, value, want string
	}{
		{rules.Template{Quoting: rules.YAML}, `[$V, "$V", ${V}s]`, "80", `[80, "80", "80s"]`},
		{rules.Template{Quoting: rules.JSON}, `[$V, -$V]`, "0.5", `[0.5, -0.5]`},
		{rules.Template{Quoting: rules.JSON}, `[$V]`, "true", `[true]`},
		{rules.Template{Quoting: rules.YAML}, `a: ${V:-[1, 2]}`, "", `a: [1, 2]`},
		{rules.Template{Quoting: rules.YAML, Variables: own(rules.None)}, `[$V, $W]`, "1, 2", `[1, 2, "a: b"]`},
		{rules.Template{Quoting: rules.YAML, Variables: own(rules.URL)}, `a: $V`, "@ ", `a: "%40%20"`},
		{rules.Template{Variables: own(rules.JSON)}, "# \"\na = \"$V\" $W", `"`, "# \"\na = \"\\\"\" a: b"},
		{rules.Template{}, `a: "$V"`, `"`, `a: """`},
	} {
		if got, failure := fill(c.template, c.text, c.value); got != c.want {
			t.Errorf("%q with %q is %q instead of %q: %v", c.text, c.value, got, c.want, failure)
		}
	}
}
