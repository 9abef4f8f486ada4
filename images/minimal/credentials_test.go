package minimal

import (
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

func TestCredentialsByContent(t *testing.T) {
	const begin = "-----BEGIN " + "PRIVATE KEY-----"
	body := strings.Repeat("A", 64)
	key := begin + "\n" + body
	r := check(t, image(t, v1.Config{}, []f{
		{name: "app/both.pem", text: strings.Repeat("certificate\n", 100) + key},
		{name: "app/account.json", text: `{"private_key": "` + begin + `\n` + body + `"}`},
		{name: "app/deleted", text: key},
		{name: "app/.git/config", text: "url = https://me:word@git.example/a"},
		{name: "app/prod.env", text: "DB_PASSWORD=word"},
		{name: "app/parser.py", text: `START = "` + begin + `"`},
		{name: "app/node_modules/a/test/key.pem", text: key},
		{name: "lib/.git/config", text: "url = https://git.example:8443/a"},
		{name: "lib/prod.env", text: "DB_PASSWORD=$FROM_OUTSIDE\nTOKEN=\nPORT=80"},
	}, []f{{name: "app/.wh.deleted"}}), Options{})
	want := `warning credential /app/.git/config
warning credential /app/account.json
warning credential /app/both.pem
warning credential /app/deleted
warning credential /app/prod.env
`
	if got := shown(only(r.Findings, Credential)); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
