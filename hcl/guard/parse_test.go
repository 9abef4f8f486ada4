package guard

import (
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

func TestNesting(t *testing.T) {
	many := strings.Repeat
	for name, c := range map[string]struct {
		text func(n int) string
		flat bool
	}{
		"parentheses":  {text: func(n int) string { return "x = " + many("(", n) + "1" + many(")", n) }},
		"lists":        {text: func(n int) string { return "x = " + many("[", n) + many("]", n) }},
		"blocks":       {text: func(n int) string { return many("b {\n", n) + many("}\n", n) }},
		"negations":    {text: func(n int) string { return "x = " + many("!", n) + "true" }},
		"sums":         {text: func(n int) string { return "x = (" + many("1 +\n", n) + "1)" }},
		"conditions":   {text: func(n int) string { return "x = " + many("a ? b : ", n) + "c" }},
		"indexes":      {text: func(n int) string { return "x = a" + many("[i]", n) }},
		"strings":      {text: func(n int) string { return "x = " + many(`"${`, n) + "1" + many(`}"`, n) }},
		"directives":   {text: func(n int) string { return `x = "` + many("%{if a}", n) + many("%{endif}", n) + `"` }},
		"long list":    {func(n int) string { return "x = [" + many("[-1], ", n) + "]" }, true},
		"long object":  {func(n int) string { return "x = {\n" + many("a = -1 # why\n", n) + "}" }, true},
		"long string":  {func(n int) string { return `x = "` + many("(${-a}%{if a}%{endif}", n) + `"` }, true},
		"long heredoc": {func(n int) string { return "x = <<E\n" + many("((\n", n) + "E" }, true},
	} {
		for _, n := range []int{Deepest / 3, 3 * Deepest} {
			_, ds := Config([]byte(c.text(n)+"\n"), "a.cf.hcl")
			refused := len(ds) == 1 && ds[0].Summary == "Nested too deeply" && ds[0].Subject.Start.Line > 0
			if want := n > Deepest && !c.flat; refused != want || !want && ds.HasErrors() {
				t.Errorf("%s, %d times: %v", name, n, ds)
			}
		}
	}
	deep := []byte(many("[", 3*Deepest))
	_, json := JSON(deep, "a.cf.json")
	_, expression := Expression(deep, "-var")
	_, template := Template(append([]byte("${"), deep...), "a.tpl")
	for _, text := range []string{json.Error(), expression.Error(), template.Error()} {
		if !strings.Contains(text, "Nested too deeply") {
			t.Error(text)
		}
	}
}

func TestNestingAtTheEndOfALargeFile(t *testing.T) {
	const blocks = 50000
	text := strings.Repeat("b {\n  x = 1\n}\n", blocks) + "x = " + strings.Repeat("[", 3*Deepest)
	most := 0
	ds := nesting([]byte(text), "a", func(src []byte, name string, at hcl.Pos) (hclsyntax.Tokens, hcl.Diagnostics) {
		most = max(most, len(src))
		return hclsyntax.LexConfig(src, name, at)
	})
	if len(ds) != 1 || ds[0].Subject.Start.Line != 3*blocks+1 || most > len(text)/2 {
		t.Errorf("after a piece of %d bytes: %v", most, ds)
	}
}

func TestSpaceAfterHeredocMarker(t *testing.T) {
	_, ds := Config([]byte("a = <<-EOT \n  x\n  EOT\n"), "main.cf.hcl")
	if len(ds) != 1 || ds[0].Summary != "Space after a heredoc marker" {
		t.Errorf("got %v", ds)
	}
}
