package minimal

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/asn1"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	templates "github.com/clusterform/clusterform/images/entrypoint/rules"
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
		{name: "app/kubeconfig", text: "users:\n- user: {token: word}"},
		{name: "app/.s3cfg", text: "secret_key = word"},
		{name: "etc/apt/auth.conf.d/own.conf", text: "machine apt.example login me password word"},
		{name: "app/parser.py", text: `START = "` + begin + `"`},
		{name: "app/node_modules/a/test/key.pem", text: key},
		{name: "lib/.git/config", text: "url = https://git.example:8443/a"},
		{name: "lib/prod.env", text: "DB_PASSWORD=$FROM_OUTSIDE\nTOKEN=\nPORT=80"},
	}, []f{{name: "app/.wh.deleted"}}), Options{})
	want := `warning credential /app/.git/config
warning credential /app/.s3cfg
warning credential /app/account.json
warning credential /app/both.pem
warning credential /app/deleted
warning credential /app/kubeconfig
warning credential /app/prod.env
warning credential /etc/apt/auth.conf.d/own.conf
`
	if got := shown(only(r.Findings, Credential)); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestBinaryKeys(t *testing.T) {
	der := func(data []byte, err error) string {
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	oid := func(id ...int) string { return der(asn1.Marshal(asn1.ObjectIdentifier(id))) }
	bag := func(kind int) string { return "\x30\x82\x09\x00" + oid(1, 2, 840, 113549, 1, 12, 10, 1, kind) }
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for content, want := range map[string]bool{
		der(x509.MarshalPKCS8PrivateKey(key)):        true,
		der(x509.MarshalECPrivateKey(key)):           true,
		der(x509.MarshalPKIXPublicKey(key.Public())): false,

		bag(1): true, bag(2): true,
		bag(3):          false, // certificates
		"code" + bag(2): false,

		"\xfe\xed\xfe\xed" + oid(1, 3, 6, 1, 4, 1, 42, 2, 17, 1, 1): true,
		"\xce\xce\xce\xce" + oid(1, 3, 6, 1, 4, 1, 42, 2, 19, 1):    true,
		"\xfe\xed\xfe\xed" + "X.509":                                false,
	} {
		if hasSecret("/app/server", []byte(content)) != want {
			t.Errorf("%q: want %v", content, want)
		}
	}
}

func TestCredentialsInVariables(t *testing.T) {
	spec, err := templates.Spec{Templates: []templates.Template{{Name: "a", Source: "/a", Target: "/run/a",
		Variables: []templates.Variable{{Name: "SMTP_PASS", Default: new("hunter2")}, {Name: "UNSET_TOKEN"}}}}}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	env := []string{"DB_PASSWORD=hunter2", "DATABASE_URL=postgres://app:hunter2@db/app", "DEMO_TOKEN=hunter2",
		"ALLOW_EMPTY_PASSWORD=yes", "PASSWORD_FILE=name", "GPG_KEY=A035C8", "API_TOKEN=", "TLS_PRIVATE_KEY=/run/key",
		"UPSTREAM=http://db:80/a@b"}
	img := image(t, v1.Config{Env: env}, []f{{name: templates.SpecPath[1:], text: string(spec)}})
	img, err = mutate.Append(img, mutate.Addendum{History: v1.History{EmptyLayer: true,
		CreatedBy: `RUN |2 V=1 NPM_TOKEN=hunter2 /bin/sh -c GH_TOKEN="$(cat /run/secrets/gh)" npm ci # buildkit`}})
	if err != nil {
		t.Fatal(err)
	}
	found := only(check(t, img, Options{Ignore: []string{"credential:$DEMO_TOKEN"}}).Findings, Credential)
	want := `warning credential $DATABASE_URL
warning credential $DB_PASSWORD
warning credential $NPM_TOKEN
warning credential $SMTP_PASS
`
	if got := shown(found); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	for _, finding := range found {
		if strings.Contains(finding.String(), "hunter2") {
			t.Errorf("the finding repeats the secret: %s", finding)
		}
	}
}
