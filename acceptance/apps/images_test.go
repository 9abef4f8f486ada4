package apps

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/translate"
	"github.com/clusterform/clusterform/providers/image"
)

var _ app.Built = (*image.Handle)(nil)

const imagesAndPlatforms = `
swarm "main" { managers = host.m1 }
kubernetes "main" { context = "none" }
package_source "metronome" {
  archive {
    url    = "https://mirror.example.com/metronome.tgz"
    sha256 = "0000000000000000000000000000000000000000000000000000000000000000"
    prefix = "/opt/metronome"
  }
}
metronome "main" {
  open = true
  source  = package_source.metronome
  hosts   = host.m1
  version = "0.6.48"
  mesos   = mesos.prod
}
image "base" {
  from = "debian:12"
  env  = { REGION = "eu" }
  template "upstream" {
    content   = "$UPSTREAM $REGION $${LEVEL:-info} $CLUSTERFORM_NAMESERVER"
    to        = "/run/web/upstream"
    variables = ["UPSTREAM", "REGION", "LEVEL", "CLUSTERFORM_NAMESERVER"]
  }
}
image "site" {
  for_each = {
    listens    = "listen $PORT;"
    advertises = "listen $BIND; tell $HOST:$PORT;"
    binds      = "bind $${BIND:-127.0.0.1}\nport 80"
    proxies    = "listen 80; pass http://api:$APP_PORT;"
    odd        = "accept $MQTT"
    fixed      = "listen 80; say $PORT;"
  }
  from   = image.base
  format = "docker"
  tags   = ["registry.example.com/${each.key}:1"]
  template "conf" {
    content   = each.value
    to        = "/run/web/conf"
    variables = { PORT = { default = "80" }, HOST = { default = "" }, MQTT = { default = "80" } }
  }
}
image "node" {
  from = "debian:12"
  env  = { PORT = "80" }
  tags = ["registry.example.com/node:1"]
}
image "minimal" {
  for_each = { bare = ["python3"], shell = ["python3", "/bin/sh"] }
  from     = "scratch"
  take {
    from     = "python:3.11"
    programs = each.value
  }
  entrypoint = ["python3", "/server.py"]
  tags       = ["registry.example.com/${each.key}:1"]
}
image "file" {
  dockerfile {}
  tags = ["registry.example.com/file:1"]
}
image "derived" {
  from = image.minimal["bare"]
  tags = ["registry.example.com/derived:1"]
}
image "exposed" {
  for_each   = { own = ["/app"], fixed = ["/app", "-p", "80"], inherited = null }
  from       = "debian:12"
  expose     = [80]
  entrypoint = each.value
  tags       = ["registry.example.com/${each.key}:2"]
}
`

// An app works with the image block that it runs, or validate says why not. Apps that work stay as they are.
func TestAppsKnowTheirImage(t *testing.T) {
	const (
		site      = "image = image.site[\"listens\"]\n"
		works     = site + "env = { UPSTREAM = \"a\" }\n"
		port      = "port \"http\" { container = 80 }\n"
		published = "port \"http\" {\ncontainer = 80\nhost = 31080\n}\n"
		admin     = "port \"admin\" { container = 9000 }\n"
		own       = "image = image.exposed[\"own\"]\n"
		bare      = "image = image.derived\n"
		readOnly  = "kubernetes { container_spec = { securityContext = { readOnlyRootFilesystem = true } } }\n"
		volume    = "volume \"/run/web\" { host = \"/tmp/web\" }\n"
		all       = "marathon swarm kubernetes"
		corrected = `"PORT":"80"|"PORT=80"|"name":"PORT","value":"80"`
		rendering = `exec /.clusterform/entrypoint -- /bin/sh -c 'exec web /run/web/conf'`
	)
	other := func(name string) string { return strings.Replace(works, "listens", name, 1) }
	for _, c := range []struct {
		name, platforms, body string
		warning, has, lacks   string // patterns
	}{
		{"variable", all + " metronome", site, `Required variable.*needs UPSTREAM\. `, "", ""},
		{"by tag", all, `image = image.site["listens"].tag`, `Required variable.*needs UPSTREAM\. `, "", ""},
		{"by text", all, `image = "registry.example.com/listens:1"`, `Required variable.*needs UPSTREAM\. `, "", ""},
		{"other tag", all, `image = "registry.example.com/listens:0"`, "", "", ""},
		{"a name isn't corrected", "marathon", strings.Replace(works, "]", "].tag", 1) + port, "PORT isn't", "", corrected},
		{"variable is set", all + " metronome", works, "", "", ""},
		{"sensitive variable", all, site + "env = { UPSTREAM = var.token }\n" + published, "", corrected, ""},
		{"own block", "marathon", site + `marathon { env = { UPSTREAM = "a" } }`, "", "", ""},
		{"own block", "swarm", site + `swarm { env = { UPSTREAM = "a" } }`, "", "", ""},
		{"secret", "kubernetes", site + `kubernetes { env_secrets = ["a"] }`, "", "", ""},
		{"variable of the pod", "marathon kubernetes", "env = { UPSTREAM = \"a\" }\ncontainer \"a\" {\n" + site +
			"cpus = 1\nmemory = \"64MB\"\n" + port + "}", "", "", ""},
		{"pod", "marathon kubernetes", "container \"a\" {\n" + site + "cpus = 1\nmemory = \"64MB\"\n}", "UPSTREAM", "", ""},

		{"port of the host", "marathon", works + port, "", corrected, ""},
		{"port of the container", "swarm kubernetes", works + port, "", corrected, ""},
		{"fixed port of the host", all, works + published, "", corrected, ""},
		{"same port", "marathon", works + strings.Replace(published, "31080", "80", 1), "", "", corrected},
		{"no port of the host", "marathon", works + port + `marathon { networks = [{ name = "n" }] }`, "", "", corrected},
		{"advertised", all, other("advertises") + published, "", "", corrected},
		{"listens by number", all, other("fixed") + published, "", "", corrected},
		{"other default", "marathon", works + `port "http" { container = 8080 }`, `a port of the host instead of 8080`, "", "PORT"},
		{"declared", all, site + "env = { UPSTREAM = \"a\", PORT = \"81\" }\n" + port, `81 instead of 80`, "", corrected},
		{"declared in own block", "swarm", works + port + `swarm { env = { PORT = "81" } }`, `81 instead of 80`, "", corrected},
		{"variable of the image", all, "image = image.node\n" + published, `31080 instead of 80`, "", corrected},
		{"other default follows", "swarm kubernetes", works + `port "http" { container = 8080 }`, "",
			`"PORT=8080"|"name":"PORT","value":"8080"`, ""},
		{"later port", "marathon", works + admin + port, "", corrected, ""},
		{"later port", "swarm kubernetes", works + admin + port, `9000 instead of 80`, "", corrected},
		{"chosen port", all, site + "env = { UPSTREAM = \"a\", PORT = \"9000\" }\n" + admin + port, "", "", corrected},
		{"program may read PORT", all, own + published, `31080 instead of 80`, "", corrected},
		{"program may read PORT of any host", "marathon", own + port, `a port of the host instead of 80`, "", corrected},
		{"program gets its port", "swarm kubernetes", own + port, "", corrected, ""},
		{"program is told its port", all, own + published + `env = { PORT = "80" }`, "", corrected, ""},
		{"program has a fixed port", all, `image = image.exposed["fixed"]` + "\n" + published, "", "", corrected},
		{"program of the base", all, `image = image.exposed["inherited"]` + "\n" + published, "", "", corrected},
		{"not exposed", all, own + `port "http" { container = 8080 }`, `port 80, but.* 8080`, "", ""},
		{"own line", all, own + published + `command = "app -p $${PORT:-80}"`, `31080 instead of 80`, "", ""},
		{"own line has the port", all, own + published + `command = "app -p 80"`, "", "", ""},
		{"own list", all, "image = image.exposed[\"inherited\"]\ncommand = [\"node\"]\n" + published,
			`31080 instead of 80`, "", ""},
		{"program is told another port", all, own + port + `env = { PORT = "81" }`, `81 instead of 80`, "", ""},
		{"variable of the port", all, own + published + "env = { PORT = \"80\" }\ncommand = \"app -p $PORT_HTTP\"",
			`PORT_HTTP will be 31080 instead of 80`, "", ""},
		{"variable of a picked port", "marathon", own + port + `command = "app $PORT0"`, `PORT0 will be`, "", ""},
		{"variable of a picked port", "swarm kubernetes", own + port + `command = "app $PORT0"`, "", "", ""},
		{"variable is advertised", all, own + published + `command = "app -p 80 -tell $PORT0"`, "", "", ""},
		{"a later port is exposed", "swarm kubernetes", own + admin + port, `9000 instead of 80`, "", ""},
		{"a later port is the default", "swarm kubernetes", own + port + admin + `command = "app $${PORT:-9000}"`,
			`80 instead of 9000`, "", ""},
		{"own arguments", "marathon", "image = image.exposed[\"inherited\"]\n" + port +
			`marathon { json = jsonencode({ args = ["node"] }) }`, `host instead of 80`, "", ""},
		{"no number", all, own + `port "http" {}`, `made for the port 80`, "", ""},
		{"no number, but PORT", all, works + `port "http" {}`, "", "", ""},
		{"no number, but a variable", all, own + "command = \"app -p $PORT_HTTP\"\nport \"http\" {}", "", "", ""},
		{"no number, but that of the host", all, own + `port "http" { host = 80 }`, "", "", ""},
		{"no PORT in a pod", "marathon", "container \"a\" {\n" + works +
			"cpus = 1\nmemory = \"64MB\"\nport \"http\" {}\n}", `made for the port 80`, "", ""},
		{"own fields", "marathon", works + "marathon {\nnetworks = [{ mode = \"container/bridge\" }]\n" +
			"container = { portMappings = [{ containerPort = 80 }] }\n}", `host instead of 80`, "", corrected},
		{"Dockerfile", all, "image = image.file\n" + published, `31080 instead of 80`, "", corrected},
		{"Dockerfile has another port", all, "image = image.file\n" + admin, `port 80, but.* 9000`, "", ""},
		{"the number is a client's", all, own + published + `env = { API = "http://api:80", DB_PORT = "80" }`,
			`31080 instead of 80`, "", ""},
		{"another variable has the port", all, own + published + `env = { SERVER_PORT = "80" }`, "", "", ""},
		{"the image's command is replaced", all, "image = image.exposed[\"fixed\"]\ncommand = \"node\"\n" + published,
			`31080 instead of 80`, "", ""},
		{"the command has another port", all, own + port + `command = "app --bind 0.0.0.0:81"`,
			`made for the port 81`, "", ""},
		{"the line sets the variable", all, own + published + `command = "export PORT=80; app -p $PORT"`, "", "", ""},
		{"the variable is declared", all, own + published + "env = { PORT0 = \"80\" }\ncommand = \"app -p $PORT0\"",
			"", "", ""},
		{"no such port", all, own + port + `command = "app -p $PORT_WEB"`, `PORT_WEB will be empty`, "", ""},
		{"a later port has the route", "swarm kubernetes", bare + admin +
			"port \"http\" {\ncontainer = 80\nroute { host = \"a.example.com\" }\n}", `9000 instead of 80`, "", ""},
		{"a list has a variable", all, own + port + "env = { PORT = \"80\" }\ncommand = [\"-p\", \"$PORT\"]",
			"isn't replaced", "", ""},
		{"a list for a shell", all, own + port + "env = { PORT = \"80\" }\ncommand = [\"sh\", \"-c\", \"a $PORT\"]",
			"", "", ""},
		{"another listener has the exposed port", all, own + "command = \"app -p $PORT -l :80\"\n" +
			"port \"web\" {\ncontainer = 81\nhost = 31081\n}\n" + port, `31081 instead of 81`, "", ""},
		{"a list for java", all, own + port + `command = ["java", "-Dserver.port=$PORT"]`, "isn't replaced", "", ""},
		{"a variable has a variable", all, own + port + `env = { WEB_PORT = "$PORT0" }`, "value of WEB_PORT", "", ""},
		{"loopback", all, own + port + `command = "php -S localhost:80"`, "only on loopback", "", ""},
		{"loopback by an option", all, own + port + `command = "a --host 127.0.0.1 -p 80"`, "only on loopback", "", ""},
		{"loopback for another port", all, own + port + `command = "a -l :80 -l localhost:81"`, "", "", ""},
		{"loopback in a template", all, other("binds") + port, "only on loopback", "", ""},
		{"the port of an upstream", all, "image = image.site[\"proxies\"]\n" + admin +
			`env = { UPSTREAM = "a", APP_PORT = "9000" }`, "made for the port 80", "", ""},
		{"address of the host", all, own + published + `command = "a -b $HOST:80"`, "HOST isn't", "", ""},
		{"address of the pod", "kubernetes", own + port + `command = "a -b $HOST:80"`, "", "", ""},
		{"declared address", all, own + published + "command = \"a -b $HOST:80\"\nenv = { HOST = \"0.0.0.0\" }",
			"", "", ""},
		{"reference of Kubernetes", all, own + port + `env = { WEB_PORT = "$(PORT)" }`, "value of WEB_PORT", "", ""},
		{"reference in own fields", "kubernetes", own + port +
			`kubernetes { container_spec = { args = ["-p", "$(PORT)"] } }`, "", "", ""},
		{"one of two ports", all, own + port + admin + `command = "a -p 80 -p 443"`, "443, but.* 9000", "", ""},
		{"a variable moves the port", all, "image = image.site[\"odd\"]\n" + port +
			`env = { UPSTREAM = "a", MQTT = "81" }`, "81, but requests go to 80", "", ""},
		{"loopback by a key", all, own + port + `command = "a 80 --server.address=localhost"`, "on loopback", "", ""},
		{"loopback by a variable", all, own + port + `env = { A_LISTEN_HOST = "127.0.0.1" }`, "on loopback", "", ""},
		{"loopback of a client", all, own + port + `env = { PORT = "80", DB_HOST = "127.0.0.1" }`, "", "", ""},
		{"two variables", "marathon", own + port + admin + `command = "a $PORT0 $PORT1"`, "PORT0.*PORT1", "", ""},
		{"nothing is exposed", all, bare + published, `31080 instead of 80`, "", ""},
		{"no port", all, own, "", "", ""},
		{"own fields of the host's network", "marathon", own + `marathon { portDefinitions = [{ port = 0 }] }`,
			"made for the port 80", "", ""},

		{"no shell in a Dockerfile", all, "image = image.file\ncommand = \"app\"", "needs a shell", "", ""},
		{"no shell for own fields", "marathon", bare + `marathon { json = jsonencode({ cmd = "app" }) }`,
			"needs a shell", "", ""},
		{"no shell for an own check", "marathon", bare + `marathon { json = jsonencode({ healthChecks = [` +
			`{ protocol = "COMMAND", command = { value = "true" } }] }) }`, "needs a shell", "", ""},
		{"no shell", all + " metronome", bare + `command = "python3 a.py"`, "needs a shell.*no task starts", "", ""},
		{"no shell for the check", all, bare + `health { command = "true" }`, "needs a shell.*healthy", "", ""},
		{"no shell for readiness", "kubernetes", bare + "kubernetes {\nreadiness { command = \"true\" }\n}",
			"needs a shell.*readiness", "", ""},
		{"shell is taken", all, "image = image.minimal[\"shell\"]\ncommand = \"python3 a.py\"", "", "", ""},
		{"arguments", all, bare + `command = ["--verbose"]`, "", "", ""},
		{"program twice", all, bare + `command = ["python3", "worker.py"]`, "repeats the entrypoint", "", ""},
		{"read-only", "swarm", works + `swarm { read_only = true }`, "tmpfs at /run/web", "", ""},
		{"read-only", "marathon", works + `marathon { container = { docker = { parameters = [` +
			`{ key = "read-only", value = "true" }] } } }`, "tmpfs at /run/web", "", ""},
		{"read-only", "kubernetes", works + readOnly, "tmpfs at /run/web", "", ""},
		{"read-only with a volume", "swarm", works + volume + `swarm { read_only = true }`, "", "", ""},
		{"read-only with a volume", "kubernetes", works + volume + readOnly, "", "", ""},

		{"line needs a template", all + " metronome", works + `command = "exec web /run/web/conf"`, "", rendering, ""},
		{"line has a quoted semicolon", all, works + `command = "web /run/web/conf -g 'daemon off;'"`, "",
			"clusterform/entry", ""},
		{"line writes the file", all, works + `command = "echo > /run/web/conf; web"`, "Templates aren't rendered", "", "clusterform/entry"},
		{"volume has the file", all, works + "command = \"web /run/web/conf\"\nvolume \"/run/web\" { host = \"/etc/web\" }",
			"Templates aren't rendered", "", "clusterform/entry"},
		{"other line with a port", "marathon", works + port + `command = "tell $PORT"`, "PORT isn't", "", corrected},
		{"other line", all + " metronome", site + `command = "migrate"`, "Templates aren't rendered", "", "clusterform/entry"},
		{"line renders", all, works + `command = "exec /.clusterform/entrypoint -- web"`, "", "", ""},
		{"list", all + " metronome", works + `command = ["web", "/run/web/conf"]`, "", "", "clusterform/entry"},
		{"entrypoint", "swarm", works + `swarm { entrypoint = ["web"] }`, "Templates aren't rendered", "", ""},
		{"entrypoint", "kubernetes", works + `kubernetes { entrypoint = ["web"] }`, "Templates aren't rendered", "", ""},
	} {
		for _, platform := range sample.Of(strings.Fields(c.platforms), 1) {
			t.Run(c.name+" on "+platform, func(t *testing.T) {
				block := "app \"a\" {\n"
				if platform == "metronome" {
					block = "job \"a\" {\ncpus = 1\nmemory = \"64MB\"\n"
				}
				res, ds := loadApps(t, fmt.Sprintf("%s%splatform = %s.main\n%s\n}\n", imagesAndPlatforms, block, platform, c.body))
				if ds.HasErrors() {
					t.Fatal(ds)
				}
				warnings, declared := "", ""
				for _, d := range ds {
					if strings.Contains(d.Detail, "image.") {
						warnings += d.Summary + ": " + d.Detail
					}
				}
				for _, r := range res.Desired.Resources {
					switch spec := r.Spec.(type) {
					case app.Resource:
						declared = spec.App.Declared()
					case app.JobResource:
						declared = spec.Job.Declared()
					}
				}
				found := func(pattern, text string) bool { return regexp.MustCompile(pattern).MatchString(text) }
				if (c.warning == "") != (warnings == "") || !found(c.warning, warnings) {
					t.Errorf("want the warning %q, got %q", c.warning, warnings)
				}
				if declared == "" || !found(c.has, declared) || c.lacks != "" && found(c.lacks, declared) {
					t.Errorf("want %q without %q, got %s", c.has, c.lacks, declared)
				}
			})
		}
	}
}

func TestExportsHaveTheCorrections(t *testing.T) {
	res, ds := loadApps(t, imagesAndPlatforms+`app "a" {
  platform = marathon.main
  image    = image.site["listens"]
  command  = "exec web /run/web/conf"
  env      = { UPSTREAM = "a" }
  port "http" {
    container = 80
    host      = 31080
  }
}`)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	port := regexp.MustCompile(`\bPORT(\s+value)?: "80"`)
	for _, format := range []string{"kubernetes", "compose"} {
		text, ds := translate.ExportAll(res.Desired.Resources, app.Target{To: format},
			func(*plan.Resource) bool { return true })
		if !port.MatchString(text) || !strings.Contains(text, "/.clusterform/entrypoint --") {
			t.Errorf("%s: want PORT = 80 and the renderer, got %s %v", format, text, ds)
		}
	}
}
