package from

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/providers"
)

func TestSecretsKeepTheirBytes(t *testing.T) {
	const document = `{"accent": "cafe\u0301", "binary": "\ufffd\u0001", "plain": "caf"}`
	for _, x := range []struct{ output, format, field, want string }{
		{"caf\u00e9\n", "text", "", "caf\u00e9"},
		{"cafe\u0301\n", "text", "", "combining accents"},
		{"first\ncafe\u0301\n", "line", "", "first"},
		{"key: cafe\u0301\n", "yaml", "key", "combining accents"},
		{"\xff\x00\n", "text", "", "isn't UTF-8"},
		{"\xff\x00\n", "base64", "", "/wAK"},
		{document, "json", "accent", "combining accents"},
		{document, "json", "binary", "binary data"},
		{document, "json", "plain", "caf"},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "output"), []byte(x.output), 0o600); err != nil {
			t.Fatal(err)
		}
		f := &config.From{
			Command: providers.Attr[providers.StringList]{V: []string{"cat", "output"}, Set: true},
			Format:  providers.Attr[string]{V: x.format, Set: true},
			Field:   providers.Attr[providers.StringList]{V: strings.Fields(x.field), Set: x.field != ""},
		}
		v, ds := new(Reader).Read(t.Context(), f, dir, false)
		if ds != nil && !strings.Contains(ds[0].Detail, x.want) || ds == nil && v.AsString() != x.want {
			t.Errorf("%+q gives %#v, %v", x, v, ds)
		}
	}
}
