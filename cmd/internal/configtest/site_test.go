package configtest

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/cmd/internal/mirror"
	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/linux"
)

const cluster = `
variable "agents" { default = 20 }
host "m1" { address = "10.0.0.11" }
host "a" {
  count   = var.agents
  address = cidrhost("10.0.1.0/24", 10 + count.index)
}
zookeeper "main" { hosts = host.m1 }
mesos "prod" {
  version   = "1.11.0"
  zookeeper = zookeeper.main
  hostnames = { m1 = "m1.example.com", a7 = "a7.example.com" }
  masters { hosts = host.m1 }
  agents "default" {
    hosts          = host.a
    containerizers = ["docker", "mesos"]
    resources      = { cpus = 8, ports = "31000-32000" }
  }
  # more
}
marathon "main" {
  hosts   = host.m1
  version = "1.10.26"
  mesos   = mesos.prod
}
`

// adapted prepares a test file, and evaluates its last run on machines in 10.77.0.0/16.
func adapted(t *testing.T, configuration, test string) (*file, *eval.Result) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(configuration), 0o600); err != nil {
		t.Fatal(err)
	}
	parsed, ds := config.ParseTest([]byte(test), "main.cftest.hcl")
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	tests := &Tests{Options: run.Options{Options: eval.Options{Dir: dir, Providers: all.Providers()}}}
	f := tests.open(parsed)
	if f.prepare(t.Context()); f.failed != nil {
		t.Fatal(f.failed.Diagnostics)
	}
	f.machines = &Machines{Network: netip.MustParsePrefix("10.77.0.0/16"), Address: func(host string) string {
		if i := slices.Index(f.site.hostNames(), host); i >= 0 {
			return fmt.Sprint("10.77.0.", 11+i)
		}
		return ""
	}}
	o, _ := f.forRun(len(parsed.Runs) - 1)
	res, ds := run.Load(t.Context(), o.Options)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	return f, res
}

// declared returns all that a block asks for, as text.
func declared(res *eval.Result, block string) (text string) {
	for _, r := range res.Desired.Resources {
		if file, is := r.Spec.(linux.File); is && r.Addr.Block() == block {
			text += string(file.Content) + file.Secret.Reveal()
		} else if d, is := r.Spec.(plan.Digester); is && r.Addr.Block() == block {
			text += d.Digest()
		}
	}
	return text
}

func want(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if lacks, negated := strings.CutPrefix(part, "!"); strings.Contains(text, lacks) == negated {
			t.Errorf("want %q in:\n%s", part, text)
		}
	}
}

func TestAgentsShrink(t *testing.T) {
	f, res := adapted(t, cluster+`
file "everywhere" {
  for_each = { for h in host.a : h.name => h }
  on       = each.value
  path     = "/etc/motd"
  content  = each.key
}
file "special" {
  on      = host.a[17]
  path    = "/etc/special"
  content = "x"
}
app "web" {
  platform  = marathon.main
  command   = "serve"
  instances = 40
  cpus      = 2
}
app "db" {
  platform = marathon.main
  command  = "store"
  marathon { constraints = [["hostname", "IS", "10.0.1.15"]] }
}
app "batch" {
  platform  = marathon.main
  command   = "work"
  instances = var.agents
  marathon { constraints = [["hostname", "LIKE", "10.0.1.1[01]"]] }
}`, `
lab {
  isolated   = true
  max_agents = 3
}
run "before" {}
run "more agents" {
  variables { agents = 30 }
}`)
	hosts := []string{"a0", "a1", "a10", "a11", "a12", "a17", "a20", "a21", "a22", "a5", "m1"}
	if !slices.Equal(f.site.hostNames(), hosts) || !slices.Equal(res.Members(), hosts) {
		t.Errorf("machines %v, members %v", f.site.hostNames(), res.Members())
	}
	for _, r := range res.Desired.Resources {
		if !slices.Contains(hosts, r.Lane) {
			t.Errorf("%s is on %s", r.Addr, r.Lane)
		}
	}
	for _, m := range f.site.wanted() {
		if isAgent := m.Name != "m1"; m.Agent != isAgent || (m.Cgroups.Version == 1) != isAgent {
			t.Errorf("%+v", m)
		}
	}
	want(t, declared(res, "app.web"), `"instances":2`)
	want(t, declared(res, "app.batch"), f.machines.Address("a0")+"|"+f.machines.Address("a1"))
	want(t, declared(res, "app.db"), f.machines.Address("a5"))
	want(t, strings.Join(f.site.notes(), "\n"), "from 30 hosts to 10", "aren't tested: app.batch.instances.",
		"at most 2 tasks", "capacity isn't tested")
}

func TestSmallClusterStaysAsItIs(t *testing.T) {
	f, res := adapted(t, cluster+`
app "web" {
  platform  = marathon.main
  command   = "serve"
  instances = 5
  memory    = "16MB"
}`, "lab { max_agents = 20 }\nrun \"all\" {}")
	if notes := f.site.notes(); len(res.Members()) != 21 || len(notes) > 0 {
		t.Errorf("%v, %v", res.Members(), notes)
	}
	want(t, declared(res, "app.web"), `"instances":5`)
}

const isolated = "lab { isolated = true }\nvariables { agents = 8 }\nrun \"applies\" {}"

func TestAddressesMove(t *testing.T) {
	f, res := adapted(t, cluster+`
file "addresses" {
  on      = host.m1
  path    = "/etc/addresses"
  content = "10.0.0.11:2181 10.0.0.111 1.10.0.0.11 10.0.1.0/24 10.0.0.11/32 0.0.0.0/0 10.9.0.0/16 ${host.m1.address}"
}
file "secret" {
  on      = host.m1
  path    = "/etc/secret"
  content = sensitive("postgres://shop:sesame@10.0.0.11/shop")
}`, isolated)
	m1 := f.machines.Address("m1")
	want(t, declared(res, "file.addresses"),
		fmt.Sprintf("%s:2181 10.0.0.111 1.10.0.0.11 10.77.0.0/16 %[1]s/32 0.0.0.0/0 10.9.0.0/16 %[1]s", m1))
	want(t, declared(res, "file.secret"), "sesame@"+m1)
	want(t, res.Secrets.Redact(declared(res, "file.secret")), "!sesame")
	want(t, f.site.hostsFile(f.machines, nil), m1+" m1.example.com\n")
}

func TestOnlyDownloadsLeave(t *testing.T) {
	f, res := adapted(t, cluster+`
repository "own" {
  on = host.m1
  apt {
    urls    = ["https://packages.example.com/debian"]
    suites  = ["bookworm"]
    trusted = true
  }
}
builder "far" { address = "tcp://builder.example.com:1234" }
image "web" {
  builder = builder.far
  from    = "debian:12"
  tags    = ["registry.example.com:5000/web:1"]
  cache "registry" { ref = "registry.example.com:5000/web:cache" }
  output "oci" { path = "out" }
}
app "web" {
  platform = marathon.main
  image    = image.web
  env      = { uri = "https://api.example.com/", image = "evil.example.com/x" }
  marathon { fetch = [{ uri = "http://files.example.com/web.tgz" }, { uri = "http://10.0.0.11:8000/own.tgz" }] }
}
app "cache" {
  platform = marathon.main
  image    = "redis:7"
}
probe "outside" {
  on  = host.m1
  url = "https://www.example.com/"
}
probe "inside" {
  on  = host.m1
  url = "http://m1.example.com:5050/health"
  wait_on = [mesos.prod]
}`, isolated)
	names, ports := f.site.served(netip.MustParseAddr("10.77.0.1"))
	if got := fmt.Sprint(names, ports); got != "[files.example.com packages.example.com registry-1.docker.io "+
		"registry.example.com] [10.77.0.1:443 10.77.0.1:80 10.77.0.1:5000]" {
		t.Error(got)
	}
	sources := providers.Map(f.site.sources, func(s mirror.Source) string { return fmt.Sprint(s.URL, " ", s.Tree) })
	want(t, strings.Join(sources, "\n"), "/debian true", "/web.tgz false")
	built := run.Images(res)[0]
	if len(built.Product.Caches) > 0 || len(built.Product.Outputs) != 1 || built.Builder.Address != "" {
		t.Errorf("%+v on %+v", built.Product, built.Builder)
	}
	want(t, strings.Join(f.site.notes(), "\n"), "without these blocks: cache, output", "builder.far is replaced",
		"instead of registry.example.com:5000", "probe.outside is left out", "!probe.inside")
}

// The example's certificate names 10.0.0.11 and *.example.com, but no address of these agents.
func TestCertificateIsIssuedAgain(t *testing.T) {
	text, err := os.ReadFile("../../../examples/tls/tls/cert.pem")
	if err != nil {
		t.Fatal(err)
	}
	f, res := adapted(t, cluster, isolated)
	a := &adapter{site: f.site, moved: map[string]string{"10.0.0.11": res.Hosts["m1"].Address}}
	issue := func() (leaf *x509.Certificate, roots *x509.CertPool) {
		original := providers.Value{Value: cty.StringVal(string(text))}
		tls := providers.Body{Attrs: map[string]providers.Value{"certificate": original, "ca": original}}
		if roots = x509.NewCertPool(); !a.reissue(tls, &providers.World{Hosts: res.Hosts}) {
			t.Fatal("it wasn't issued")
		}
		roots.AppendCertsFromPEM([]byte(tls.Attrs["ca"].Value.AsString()))
		return certificatesIn(tls.Attrs["certificate"].Value)[0], roots
	}
	leaf, roots := issue()
	for host, named := range map[string]bool{"m1": true, "a7": true, "a6": false} {
		address := res.Hosts[host].Address
		_, err := leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: address, CurrentTime: leaf.NotBefore})
		if (err == nil) != named {
			t.Errorf("%s: %v", host, err)
		}
	}
	if again, _ := issue(); !again.Equal(leaf) {
		t.Error("each evaluation has another certificate, so no plan would be empty")
	}
}

func TestReferenceShowsTheRehearsal(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/tests.md")
	if err != nil {
		t.Fatal(err)
	}
	tests := &Tests{Options: run.Options{Options: eval.Options{Dir: t.TempDir()}}}
	file, ds := tests.Rehearse(t.Context(), Rehearsal{From: "main", MaxAgents: 3})
	if ds != nil {
		t.Fatal(ds)
	}
	want(t, string(page), "```hcl\n"+string(file.Source)+"```")
}

func TestUnchangedCommitWithPaths(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is missing")
	}
	dir, cache := t.TempDir(), t.TempDir()
	const main = cluster + `
file "motd" {
  on     = host.m1
  path   = "/etc/motd"
  source = "${path.module}/main.cf.hcl"
}`
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(main), 0o600); err != nil {
		t.Fatal(err)
	}
	git := exec.CommandContext(t.Context(), "sh", "-c",
		"git init -q && git add . && git -c user.name=t -c user.email=t@example.com commit -qm one")
	git.Dir = dir
	if out, err := git.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	tests := &Tests{Options: run.Options{Options: eval.Options{Dir: dir, Providers: all.Providers()},
		Env: func(name string) string { return map[string]string{"XDG_CACHE_HOME": cache}[name] }}}
	parsed, _ := tests.Rehearse(t.Context(), Rehearsal{From: "HEAD", MaxAgents: 3})
	f := tests.open(parsed)
	defer f.versions.remove()
	if ds := f.versions.find(t.Context(), dir, f.Runs); ds != nil {
		t.Fatal(ds)
	}
	if !f.isUnchanged(t.Context()) {
		t.Error("the directory of the checkout counts as a change")
	}
}

func TestUnchangedVersions(t *testing.T) {
	const main = cluster + `
file "motd" {
  on     = host.m1
  path   = "/etc/motd"
  source = "motd"
}
image "web" {
  from = "scratch"
  copy {
    source = "site"
    to     = "/"
  }
}
app "web" {
  platform = marathon.main
  command  = "serve"
  env      = { KEY = sensitive(file("key")) }
}
probe "outside" {
  on  = host.m1
  url = "https://www.example.com/"
}`
	before := map[string]string{"main.cf.hcl": main, "motd": "hello", "site": "one", "key": "sesame-1", "README": ""}
	for _, edit := range []struct {
		file, old, new string
		unchanged      bool
	}{
		{"README", "", "words", true},
		{"main.cf.hcl", "", "# a comment\n\n", true},
		{"main.cf.hcl", "serve", "serve -v", false},
		{"main.cf.hcl", "10.0.0.11", "10.0.0.12", false},
		{"main.cf.hcl", "www.", "api.", false},
		{"main.cf.hcl", "", "{", false},
		{"motd", "h", "H", false},
		{"site", "one", "two", false},
		{"key", "1", "2", false},
	} {
		old, now := t.TempDir(), t.TempDir()
		for name, text := range before {
			edited := text
			if name == edit.file {
				edited = strings.Replace(text, edit.old, edit.new, 1)
			}
			err := errors.Join(os.WriteFile(filepath.Join(old, name), []byte(text), 0o600),
				os.WriteFile(filepath.Join(now, name), []byte(edited), 0o600))
			if err != nil {
				t.Fatal(err)
			}
		}
		cache := t.TempDir()
		tests := &Tests{Options: run.Options{Options: eval.Options{Dir: now, Providers: all.Providers()},
			Env: func(name string) string { return map[string]string{"XDG_CACHE_HOME": cache}[name] }}}
		parsed, _ := tests.Rehearse(t.Context(), Rehearsal{From: old, MaxAgents: 3})
		f := tests.open(parsed)
		if ds := f.versions.find(t.Context(), now, f.Runs); ds != nil {
			t.Fatal(ds)
		}
		if f.isUnchanged(t.Context()) != edit.unchanged {
			t.Errorf("%+v", edit)
		}
	}
}

func TestImagesAreAskedFor(t *testing.T) {
	f, _ := adapted(t, strings.Replace(cluster, "resources ", `docker {
  daemon = { insecure-registries = ["http://plain.example.com:5000", "192.0.2.0/24"] }
}
resources `, 1)+`
image "web" {
  from = "scratch"
  tags = ["registry.example.com/web:2"]
}
app "any" {
  for_each = { built = image.web.ref, old = "registry.example.com/web:1", own = "10.0.0.11:5000/own:1" }
  platform = marathon.main
  image    = each.value
}
app "off" {
  platform  = marathon.main
  image     = "plain.example.com:5000/off:1"
  instances = 0
}`, isolated)
	asked := map[string]bool{}
	for name, use := range f.site.images {
		if !f.site.isPushed(name) {
			asked[name] = use.idle
		}
	}
	if got := fmt.Sprint(asked); got != "map[plain.example.com:5000/off:1:true registry.example.com/web:1:false]" {
		t.Error(got)
	}
	plain := map[string]bool{"plain.example.com:5000": true, "plain.example.com": false, "192.0.2.7:80": true}
	for host, want := range plain {
		if slices.ContainsFunc(f.site.plain, func(entry string) bool { return coversRegistry(entry, host) }) != want {
			t.Errorf("%s: %v", host, f.site.plain)
		}
	}
}
