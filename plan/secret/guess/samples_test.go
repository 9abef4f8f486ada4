package guess_test

import (
	"io/fs"
	"slices"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/clusterform/clusterform/hcl/write"
	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/plantest"
	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Each sample is NAME=VALUE.
var (
	secrets = []string{
		"DB_PASSWORD=oats", "PGPASSWORD=oats", "PASSWORD_ADMIN=oats", "MYSQL_PWD=oats", "DB_PW=oats", "SMTP_PASS=oats",
		"PASSPHRASE=oats", "SSHPASS=oats", "APIKEY=oats", "apiKey=oats", "STRIPE_KEY=oats", "KEY=oats",
		"AWS_SECRET_ACCESS_KEY=oats", "SECRET_KEY_BASE=oats", "DJANGO_SALT=oats", "GITHUB_TOKEN=oats",
		"REDIS_AUTH=oats", "REDISCLI_AUTH=oats", "RABBITMQ_ERLANG_COOKIE=oats", "http_credentials=ann:oats",
		"zookeeper.DigestAuthenticationProvider.superDigest=ann:oats", "HAPROXY_0_AUTH=staff:ann:oats",

		"DATABASE=postgres://ann:oats@db/shop",
		"DATABASE=jdbc:mysql://db/shop?user=ann&password=oats",
		"DATABASE=jdbc:oracle:thin:ann/oats@db:1521:shop",
		"DATABASE=Server=db;Uid=ann;Pwd=oats;",
		"DB_DSN=shop:oats@tcp(db:3306)/shop",
		"MOUNT=username=ann%oats,vers=3.0",
		"ALERTS=https://hooks.slack.com/services/T000/B000/oatsoatsoats",
		"ARCHIVE=https://files.example.com/shop.tgz?X-Amz-Expires=600&X-Amz-Signature=oats",
		"FORGE=ghp_" + strings.Repeat("oats", 9),
		"USERS=ann:$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/",

		"JAVA_OPTS=-Xmx1g -Ddb.password=oats",
		"START=redis-server --requirepass oats",
		"START=mysqladmin -poats ping",
		`START=["curl","-u","ann:oats","http://web/"]`,
		`SETTINGS={"user": "ann", "password": "oats"}`,
	}
	ordinary = []string{
		"DB_HOST=db.example.com", "SUPPORT_MAIL=help@example.com", "LOG_DIR=/var/log/shop", "PWD=/srv/shop",
		"COMMIT=3f786850e387550fdab836ed7e6dc881de23001b", "BUILD=0b5e2c1a-7c1d-4f55-9a51-3f1f3c0d9b11",
		"IMAGE=registry:5000/shop:v1@sha256:" + strings.Repeat("0a", 32),
		"IMAGE=docker://shop:v1@sha256:" + strings.Repeat("0a", 32),
		"IMAGE=tools/auth-token:v3", "UPSTREAM=http://token:8080/users/ann@example.org", "FORGE=git@forge:shop.git",
		"MASTER=zk://m1:2181,m2:2181/mesos", "DATABASE=postgres://ann@db/shop",

		"PASSWORD_FILE=password.txt", "TLS_PRIVATE_KEY=/run/key", "credentials=file:///etc/mesos/credentials",
		"DB_PASSWORD=${FROM_OUTSIDE}", "ALLOW_EMPTY_PASSWORD=yes", "TOKEN_URL=https://login.example.com/token",
		"TOKEN_TTL=86400", "MAX_TOKENS=100000", "TOKENIZER=bert", "SECRET_NAME=shop", "GPG_KEY=A035C8",
		"ROUTING_KEY=orders", "SMTP_AUTH=login", "BYPASS=cache", "KEYBOARD=de",

		"JAVA_OPTS=-Xmx1g -Djavax.net.ssl.trustStore=/etc/ssl/store",
		"START=mkdir -p data && psql -U postgres", `SETTINGS={"name": "a", "secret": true}`,
		"START=docker login --password-stdin registry",
	}
)

// judges are the places that look for secrets.
var judges = map[string]func(t *testing.T, name, value string) bool{
	"adopt":              adoptMovesIt,
	"a plan":             planHidesIt,
	"a daemon's setting": settingIsSecret,
	"a daemon's file":    fileStaysPrivate,
	"an image":           imageIsReported,
}

func TestSamples(t *testing.T) {
	for _, sample := range slices.Concat(secrets, ordinary) {
		name, value, _ := strings.Cut(sample, "=")
		for place, isSecret := range judges {
			want := slices.Contains(secrets, sample)
			if got := isSecret(t, name, value); got != want {
				t.Errorf("%s takes %s for a secret: %v", place, sample, got)
			}
		}
	}
}

func adoptMovesIt(_ *testing.T, name, value string) bool {
	type app struct {
		Env providers.Attr[map[string]string] `cf:"env"`
	}
	found := providers.Found{Type: "app", Labels: []string{"shop"}}
	found.Body.SetMap("env", map[string]string{name: value}, "")
	ssh := providers.SchemaOf(providers.SSH{})
	files := write.Configuration{Name: "test", Blocks: []providers.Found{found},
		Kinds: map[string]*providers.Schema{"app": providers.SchemaOf(app{}), "host": ssh, "ssh": ssh}}.Files()
	return slices.ContainsFunc(files, func(f write.File) bool { return strings.Contains(f.Content, "sensitive ") })
}

// variable is a thing whose delta is that of an app's variable.
type variable struct{ plantest.Thing }

func (v variable) Diff(in plan.Input) plan.Change {
	c := v.Thing.Diff(in)
	c.Deltas[0].Field = "env." + v.Name
	return c
}

func planHidesIt(t *testing.T, name, value string) bool {
	r := plantest.NewThing("a", name, value)
	r.Spec = variable{r.Spec.(plantest.Thing)}
	p := plantest.MustMake(t, plantest.Declare(r), plantest.NewWorld("a"), plan.Options{})
	return p.Outline().Items[0].Deltas[0].After == ""
}

func settingIsSecret(_ *testing.T, name, value string) bool {
	return setting.Key(name, value).LikelySecret()
}

func fileStaysPrivate(_ *testing.T, name, value string) bool {
	file := linux.File{Path: "/etc/default/shop", Content: []byte(name + "='" + value + "'\n")}.OfDaemon("test")
	have := steps.FileFact{Kind: steps.Regular, Mode: 0o600}
	ops := file.Diff(plan.Input{Facts: plan.Facts{file.Queries()[0].Key(): have}}).Ops
	return ops[len(ops)-1].(steps.WriteFile).Mode == fs.FileMode(have.Mode)
}

func imageIsReported(t *testing.T, name, value string) bool {
	img, err := mutate.Config(empty.Image, v1.Config{Env: []string{name + "=" + value}})
	if err != nil {
		t.Fatal(err)
	}
	report, err := minimal.Check(t.Context(), img, minimal.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(report.Findings, func(f minimal.Finding) bool { return f.Rule == minimal.Credential })
}

func TestFiles(t *testing.T) {
	for text, want := range map[string]bool{
		"[client]\npassword = oats\n":                                             true,
		"db:\n  user: ann\n  password: oats\n":                                    true,
		"port 6379\nrequirepass oats\n":                                           true,
		`{"auths": {"r": {"auth": "YW5uOm9hdHM="}}}`:                              true,
		"#!/bin/sh\ncurl -H 'Authorization: Bearer oats' http://web/\n":           true,
		"-----BEGIN " + "PRIVATE KEY-----\n" + strings.Repeat("A", 64) + "\n":     true,
		"-----BEGIN CERTIFICATE-----\n" + strings.Repeat("A", 64) + "\n":          false,
		"passwd: files systemd\nhosts: files dns\n":                               false,
		"ann ALL=(ALL) NOPASSWD: ALL\n":                                           false,
		"PasswordAuthentication no\nPermitRootLogin prohibit-password\n":          false,
		"location / {\n  proxy_pass http://web;\n}\n":                             false,
		"token = read_token()\nif password == other:\n  secret = env[\"X\"]\n":    false,
		"#!/bin/sh\nprintf 'Password: '\nread word\nPGPASSWORD=$word psql\n":      false,
		"secret:\n  secretName: shop\ntolerations:\n- key: gpu\ntopologyKey: a\n": false,
		"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoq ann@desk\n":     false,
	} {
		if got := guess.Text(text); got != want {
			t.Errorf("%q has a secret: %v", text, got)
		}
	}
}

// The fields of APIs often name a secret without holding it.
func TestFieldsThatReferToSecrets(t *testing.T) {
	for _, field := range []string{"secrets", "secrets.db.source", "volumes[tls].secret.secretName", "key_path",
		"env.DB_PASSWORD.valueFrom.secretKeyRef.key", "imagePullSecrets[0].name", "tolerations[0].key"} {
		if guess.Setting(field, "shop") {
			t.Errorf("%s counts as a secret", field)
		}
	}
}

// A new row must not change the mode of a file that a released version wrote, and neither must a new exception.
func TestReleasedGuessStays(t *testing.T) {
	for name, want := range map[string][2]bool{
		"DB_PASSWORD": {true, true}, "TOKEN_URL": {true, true}, "GPG_KEY": {true, true},
		"APIKEY": {false, true}, "PASSPHRASE": {false, true}, "DB_PW": {false, false}, "REDIS_AUTH": {false, false},
	} {
		if got := [2]bool{guess.Released(name, "oats"), guess.ReleasedForDaemons(name, "oats")}; got != want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func FuzzText(f *testing.F) {
	for _, sample := range secrets {
		f.Add(sample)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if found := guess.Secrets(text); len(found) > 0 && !guess.Text(text) || slices.Contains(found, "") {
			t.Errorf("%q has the secrets %q", text, found)
		}
	})
}
