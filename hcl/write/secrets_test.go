package write

import (
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/providers"
)

var inCommand = place{within: []string{"app", "command"}}

func TestShellWithASecretBecomesAVariable(t *testing.T) {
	for _, line := range []string{
		"exec redis-server --requirepass oats --port 6380",
		"redis-server --requirepass=oats",
		"redis-server --requirepass '$oats'",
		`redis-server --requirepass "${PASSWORD:-oats}"`,
		"cd /app && ./serve --db-password='oats'",
		"PGPASSWORD=oats psql",
		"cd /app;export API_TOKEN='rolled oats';./serve",
		"env DB_PASS=oats ./serve",
		`JAVA_OPTS="-Xmx1g -Ddb.password=oats" ./serve`,
		"exec /usr/bin/mysqldump -uroot -poats shop | gzip >shop.gz",
		"mysqladmin -h mongo -p'oats' ping",
		`[ "$(redis-cli -a oats ping)" = PONG ]`,
		`su app -c "sh -c 'PGPASSWORD=oats psql'"`,
		`curl -f -u "$USER":oats http://localhost/`,
		`: "${DB_PASSWORD:=oats}"; serve`,
		`curl -H "Authorization: Bearer oats" http://localhost/`,
		"serve \\\n  --password \\\n  oats\n",
		"cat >my.cnf <<EOF\n[client]\npassword=oats\nEOF\n",
		"curl -fsSu ann:oats http://localhost/",
		`curl -d '{"user":"ann","password":"oats"}' http://localhost/`,
		"wget --header='X-Api-Key: oats' http://localhost/",
		"serve --master-key oats",
		"serve --pwd=oats",
		`dotnet shop.dll "Server=db;Uid=ann;Pwd=oats;"`,
		"serve --basic_auth=ann:oats",
		"serve --dsn 'ann:oats@tcp(db:3306)/shop'",
		"REDISCLI_AUTH=oats redis-cli ping",
		`echo "masterauth oats" >>redis.conf`,
		"serve # --password oats",
		"serve --password oats 'unclosed",
	} {
		var w writer
		text := w.value(cty.StringVal(line), inCommand)
		if text != "nonsensitive(var.app_command)" || w.variables[0].value != line {
			t.Errorf("%s is written as %s, with the variables %v", line, text, w.variables)
		}
	}
}

func TestShellWithoutASecretStays(t *testing.T) {
	for _, line := range []string{
		`redis-server --requirepass "$PASSWORD" redis.conf`,
		`sh -c 'PGPASSWORD=$PASSWORD psql -p5432'`,
		"TOKEN_FILE=$MESOS_SANDBOX/token serve --password ${PASSWORD:?missing}",
		"serve --token=$(cat /run/token)",
		"serve --password '/run/secrets/db' --no-password",
		"export TOKEN; PASSWORD_FILE=/run/secrets/db MODE=fast serve",
		"mysqladmin -p$PASSWORD ping && mkdir -p data",
		`curl --user-agent probe -H "Authorization: Bearer $TOKEN" http://localhost/`,
		`PWD=/app serve --pwd /app "Uid=ann;Pwd=$PASSWORD;"`,
		`ls my\ files`,
		"Ann's app (no password)",
	} {
		var w writer
		if text := w.value(cty.StringVal(line), inCommand); text != quoted(line) {
			t.Errorf("%s is written as %s", line, text)
		}
	}
}

func TestConnectionStrings(t *testing.T) {
	for text, want := range map[string]bool{
		"Server=db; UID=ann; PWD=oats":                true,
		"Server=db; Password = oats":                  true,
		"AccountName=ann;AccountKey=oats==":           true,
		"Endpoint=sb://bus/;SharedAccessKey=oats=":    true,
		"ann:oats@tcp(db:3306)/shop":                  true,
		"ann:oats@unix(/run/db.sock)/shop":            true,
		"ann:oats@(db:3306)/":                         true,
		"ann:oats@/shop":                              true,
		"jdbc:oracle:thin:ann/oats@db:1521:shop":      true,
		"smtp://ann@example.org:oats@mail:587":        true,
		"postgres://ann:rolled/oats@db/shop":          true,
		"https://oats0123456789abcdef@forge/shop.git": true,

		"Server=db;Uid=ann;Pwd=;":                  false,
		"ann@tcp(db:3306)/shop":                    false,
		"jdbc:oracle:thin:@//db:1521/shop":         false,
		"jdbc:oracle:thin:/@(DESCRIPTION=)":        false,
		"http://web:8080/users/ann@example.org":    false,
		"http://[fd00:a::1]/users/ann@example.org": false,
		"https://ann@forge:8443/shop.git":          false,
		"registry:5000/shop:v1@sha256:0123abcd":    false,
	} {
		for where, value := range map[string]cty.Value{
			"the environment": cty.ObjectVal(map[string]cty.Value{"DATABASE": cty.StringVal(text)}),
			"arguments":       cty.TupleVal([]cty.Value{cty.StringVal("serve"), cty.StringVal(text)}),
			"a shell command": cty.StringVal("serve --db '" + text + "'"),
		} {
			var w writer
			written := w.value(value, place{within: inCommand.within, texts: true})
			if hidden := !strings.Contains(written, text); hidden != want {
				t.Errorf("%s in %s is written as %s", text, where, written)
			}
		}
	}
}

func TestOnlyTheSecretArgumentBecomesAVariable(t *testing.T) {
	for words, want := range map[string]string{
		"CMD,mysqladmin,-poats,ping":   `["CMD", "mysqladmin", nonsensitive(var.app_command), "ping"]`,
		"redis-cli,-a,$oats,ping":      `["redis-cli", "-a", nonsensitive(var.app_command), "ping"]`,
		"env,PASSWORD=$oats,serve":     `["env", nonsensitive(var.app_command), "serve"]`,
		"sh,-c,PASSWORD=oats serve":    `["sh", "-c", nonsensitive(var.app_command)]`,
		"sh,-c,PASSWORD=$OTHER serve":  `["sh", "-c", "PASSWORD=$OTHER serve"]`,
		"httpd,-p,localhost:80,-a,all": `["httpd", "-p", "localhost:80", "-a", "all"]`,
	} {
		var w writer
		arguments := cty.TupleVal(providers.Map(strings.Split(words, ","), cty.StringVal))
		if got := w.value(arguments, inCommand); got != want {
			t.Errorf("%s is written as %s", words, got)
		}
	}
}

func TestArgumentsOfAnEntrypoint(t *testing.T) {
	type platform struct {
		Entrypoint providers.Attr[providers.StringList] `cf:"entrypoint"`
	}
	type app struct {
		Image   providers.Attr[string]               `cf:"image"`
		Command providers.Attr[providers.StringList] `cf:"command"`
		Swarm   []platform                           `cf:"swarm,block"`
	}
	var w writer
	for _, c := range []struct{ image, entrypoint, want string }{
		{"tools:1", "/usr/bin/curl", `["-u", nonsensitive(var.app_command)]`},
		{"registry:5000/tools/curl:8", "", `["-u", nonsensitive(var.app_command)]`},
		{"tools:1", "serve", `["-u", "ann:staff"]`},
	} {
		var body, swarm providers.Body
		swarm.SetList("entrypoint", strings.Fields(c.entrypoint), "")
		body.SetText("image", c.image, "")
		body.SetList("command", []string{"-u", "ann:staff"}, "")
		body.Block("swarm", swarm)
		var text strings.Builder
		w.block(&text, providers.SchemaOf(app{}), providers.NestedBlock{Type: "app", Body: body}, nil)
		if !strings.Contains(text.String(), c.want) {
			t.Errorf("%s is missing in\n%s", c.want, &text)
		}
	}
}
