//go:build acceptance

package swarm

import "text/template"

// The registry of this image refuses connections at once, so that a task doesn't wait for it.
const image = "127.0.0.1:1/busybox:1"

// serve gives each new volume another content.
const serve = `mkdir -p /data; [ -e /data/index.html ] || hostname >/data/index.html; ` +
	`trap exit TERM; httpd -f -h /data -p 80 & wait`

// engineByHand runs on each host before clusterform arrives.
const engineByHand = `set -e
mkdir -p /etc/docker /run/image/bin
echo '{"max-concurrent-downloads": 7}' >/etc/docker/daemon.json
echo 'DOCKER_OPTS=--shutdown-timeout=21' >>/etc/default/docker
systemctl restart docker
cd /run/image
cp /bin/busybox bin/
for p in sh cat hostname httpd mkdir; do ln -s busybox bin/$p; done
tar -c . | docker import - ` + image

// bystanders runs on one manager.
const bystanders = `set -e
docker run -d --name keeper --restart always -v keeperdata:/data -p 8090:80 ` + image + ` sh -c '` + serve + `'
echo sesame | docker secret create theirs -
docker service create -d --name ledger --no-resolve-image --endpoint-mode dnsrr --secret theirs \
  --mount src=ledgerdata,dst=/data -p mode=host,published=8091,target=80 ` + image + ` sh -c '` + serve + `'
docker stack deploy --resolve-image never -c - shop <<'END'
version: "3.8"
services:
  cart:
    image: ` + image + `
    command: [sh, -c, '` + serve + `']
    environment: {CURRENCY: EUR, UNSET: null}
    healthcheck: {retries: 3}
    ports: [{mode: host, published: 8092, target: 80}]
    deploy: {endpoint_mode: dnsrr}
END`

const proxyHost = "s1"

// config is what steps change of the configuration.
type config struct {
	Version, Uploads, Attempts, Names, Edition int
	WithoutDB, WithoutS3, Drained, Cart        bool
	Constrained, Broken, Labelled, Moved       bool
	OneManager                                 bool
	// Zone has the hosts with the label zone=a.
	Zone string
	// Adopted are the app blocks that adopt wrote.
	Adopted string
}

var configText = template.Must(template.New("").Parse(`
clusterform { name = "history" }

swarm "main" {
  managers = [host.s1, {{if .OneManager}}]
  workers  = [{{end}}host.s2, {{if not .WithoutS3}}host.s3{{end}}]
  drained  = [{{if .Drained}}host.s2{{end}}]
  {{if .Labelled}}labels = { s2 = { disk = "ssd" } }{{end}}
  {{with .Zone}}labels = { for name in split(" ", "{{.}}") : name => { zone = "a" } }{{end}}
  docker {
    {{with .Uploads}}daemon = { max-concurrent-uploads = {{.}} }{{end}}
    {{with .Attempts}}options = ["--max-download-attempts={{.}}"]{{end}}
  }
  secret "word" { value = "sesame-{{.Version}}" }
}

proxy "edge" {
  on        = host.` + proxyHost + `
  platforms = [swarm.main]
}

locals {
  image = "` + image + `"
  serve = "` + serve + `"
}

app "web" {
  platform  = swarm.main
  image     = local.image
  command   = {{if .Broken}}"exit 1"{{else}}local.serve{{end}}
  labels    = { edition = "{{.Edition}}" }
  instances = 2
  port "http" {
    container = 80
    {{if .Moved}}
    route { host = "www.test" }
    {{else}}
    route { host = "web.test" }
    route {
      host     = "web.test"
      path     = "/admin"
      networks = ["192.0.2.0/24"]
    }
    {{end}}
  }
  swarm {
    secret "word" {}
    {{if .Constrained}}constraints = ["node.role==manager"]{{end}}
  }
}

{{if not .WithoutDB}}
app "db" {
  platform  = swarm.main
  name      = "db{{.Names}}"
  image     = local.image
  command   = local.serve
  env       = { VERSION = "{{.Version}}" }
  instances = 1
  overlap   = false
  swarm {
    volume "/data" { name = "dbdata" }
  }
}
{{end}}

{{if .Adopted}}
{{.Adopted}}
{{else if .Cart}}
app "shop_cart" {
  platform = swarm.main
  name     = "shop_cart"
  image    = local.image
  command  = local.serve
}
{{end}}
`))
