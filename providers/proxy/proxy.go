// Package proxy has the block proxy: HAProxy, and a follower that keeps its servers equal to the
// ready tasks of routed apps.
//
// This file describes the two daemons. settle.go makes each proxy's table of the routes of all apps,
// and routes.go is the resource that puts it in force. forecast.go finds what a plan does to
// addresses, and dns.go begins the name server. What runs on the hosts starts at the package follower.
package proxy

import (
	cryptotls "crypto/tls"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/onhost"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/providers/tls"
	"github.com/clusterform/clusterform/steps"
)

// Provider returns the provider of proxies that follow platforms of these kinds.
func Provider(kinds ...app.Kind) providers.Provider {
	const doc = "HAProxy, which routes requests to the ready tasks of apps, and a follower that tracks the tasks"
	block := providers.Define("proxy", doc, true,
		func(in *providers.Instance, b *Block) (providers.Expansion, diag.List) { return b.expand(in, kinds) })
	return providers.Provider{Name: "proxy", Blocks: []providers.Block{block}, Settle: settle, Effects: effectsOn}
}

// Block is the schema of proxy.
type Block struct {
	Platforms     providers.Attr[providers.Refs]       `cf:"platforms,required" doc:"platforms whose apps the proxy serves, such as [marathon.main]"`
	Groups        providers.Attr[providers.StringList] `cf:"groups" doc:"also serve routes with one of these groups, and apps with one of these groups in marathon-lb's HAPROXY_GROUP label; \"*\" means all apps"`
	Strict        providers.Attr[bool]                 `cf:"strict" doc:"serve a port with labels for marathon-lb only if HAPROXY_n_ENABLED is true, like its --strict-mode"`
	HTTPSByHost   providers.Attr[bool]                 `cf:"https_by_host" doc:"HAPROXY_n_BIND_OPTIONS closes its virtual hosts for all apps; set it if marathon-lb ran with --group-https-by-vhost"`
	IgnoreLabels  providers.Attr[providers.StringList] `cf:"ignore_labels" doc:"unsupported labels of marathon-lb or Traefik that don't restrict access, so that their ports get routes; * matches any text"`
	Address       providers.Attr[string]               `cf:"address" doc:"IP address to listen on; default: 0.0.0.0. \"::\" includes IPv6"`
	Port          providers.Attr[int]                  `cf:"port" doc:"port for HTTP; default: 80"`
	HealthPort    providers.Attr[int]                  `cf:"health_port" doc:"port on which /_haproxy_health_check responds, for an upstream load balancer"`
	HealthDelay   providers.Attr[providers.Duration]   `cf:"health_delay" doc:"how long the upstream load balancer needs to notice a change of the health check; default: 10s"`
	Timeout       providers.Attr[providers.Duration]   `cf:"timeout" doc:"idle timeout for clients and tasks during a request; default: 1m"`
	DrainTimeout  providers.Attr[providers.Duration]   `cf:"drain_timeout" doc:"how long apply waits for the connections to an app that leaves a route; default: 30s"`
	Source        providers.Attr[providers.Ref]        `cf:"source" doc:"package_source of HAProxy; default: the hosts' own repositories"`
	Version       providers.Attr[string]               `cf:"version" doc:"version of the package haproxy; default: \">= 2.6\""`
	MetricsPort   providers.Attr[int]                  `cf:"metrics_port" doc:"port on which /metrics responds, for Prometheus; may be the same as health_port"`
	AccessLog     providers.Attr[bool]                 `cf:"access_log" doc:"log requests to /var/log/clusterform-proxy/access.log instead of the journal; a change restarts HAProxy"`
	Trusted       providers.Attr[providers.StringList] `cf:"trusted_balancers" doc:"IP addresses and networks of the upstream load balancers, whose X-Forwarded headers identify the client"`
	ProxyProtocol providers.Attr[bool]                 `cf:"proxy_protocol" doc:"the trusted load balancers pass the client address with the PROXY protocol instead of headers"`
	Lines         *linesBlock                          `cf:"haproxy,block" doc:"your own lines for HAProxy's configuration; appended to clusterform's lines"`
	Logins        []loginBlock                         `cf:"login,block" doc:"credentials with which the follower reads a Marathon API, instead of the credentials in that Marathon's login block"`
	HTTPS         *httpsBlock                          `cf:"tls,block" was:"https" doc:"serve all routes with a host over HTTPS, too"`
	DNS           *dnsBlock                            `cf:"dns,block" doc:"serve Mesos-DNS and DC/OS names for the apps of all the proxy's platforms"`
	Rollout       *rolling.Block                       `cf:"rollout,block" doc:"how many hosts change at a time, and in which order"`
}

type httpsBlock struct {
	Range        diag.Range                          `cf:",range"`
	Port         providers.Attr[int]                 `cf:"port" doc:"default: 443"`
	Certificates providers.Attr[providers.StringMap] `cf:"certificates" doc:"PEM texts by any name, each with a certificate, its chain and its private key. The first by name is the fallback for host names that no certificate covers"`
	Authority    providers.Attr[providers.Ref]       `cf:"signed_by" was:"authority" doc:"a certificate block with is_ca, which signs a certificate for the hosts of all route blocks"`
}

type linesBlock struct {
	Global   providers.Attr[string] `cf:"global" doc:"lines for the global section"`
	Defaults providers.Attr[string] `cf:"defaults" doc:"lines for the defaults section"`
	Frontend providers.Attr[string] `cf:"frontend" doc:"lines for each frontend that serves HTTP"`
	Backend  providers.Attr[string] `cf:"backend" doc:"lines for the backend of each HTTP route"`
}

type loginBlock struct {
	Platform providers.Attr[providers.Ref] `cf:"platform,required" doc:"one of the proxy's platforms"`
	User     providers.Attr[string]        `cf:"user,required" doc:"name of a user who may read all apps, pods and events"`
	Password providers.Attr[secret.Text]   `cf:"password,required" doc:"password of that user"`
}

// proxy is an expanded block.
type proxy struct {
	addr        plan.Addr
	settings    table.Settings
	healthDelay time.Duration
	platforms   []string
	followed    map[string]app.AppPlatform // by address
	access      []feed.Access
	needs       []string // keys of the platforms' resources
	writable    []string // platforms whose own login can change apps
	numbering   []string // platforms that choose service ports
	// hostNames are those of all app.Feed.
	hostNames map[string][]string
	// hostsByName has the declared hosts by all their names and addresses.
	hostsByName map[string]string
	// dns and directory are nil without a dns block.
	dns       *nameServer
	directory *directory

	pkg          linux.Package
	from         *source.Source
	certificates map[string]string
	signer       *tls.Signer
	// signed and tables are resources that settle completes.
	signed, protections, tables []*plan.Resource
}

func (b *Block) expand(in *providers.Instance, kinds []app.Kind) (providers.Expansion, diag.List) {
	p := &proxy{addr: in.Addr, platforms: providers.SortedSet(b.Platforms.V.IDs)}
	p.hostsByName = map[string]string{}
	for name, h := range in.World.Hosts {
		for _, other := range h.Names() {
			p.hostsByName[other] = name
		}
	}
	feeds, ds := p.follow(in, b, kinds)
	from, more := daemon.Source(in, b.Source)
	p.from, p.pkg = from, from.Package("haproxy", b.Version.Or(">= "+minimum.Proxy.From))
	p.pkg.Risk = plan.Risk{Level: plan.Reload}
	ds = slices.Concat(ds, more, p.logIn(b.Logins), p.listen(b), p.trust(b), p.ownLines(b.Lines), p.secure(in, b.HTTPS),
		p.answer(in, b.DNS))
	if ds.HasErrors() {
		return providers.Expansion{}, ds
	}
	var hosts []string
	x, more := daemon.Roll(in, followerService, b.Rollout, func(d *daemon.Daemon) {
		hosts = append(hosts, d.Host)
		p.describe(d)
	})
	for _, host := range hosts {
		early, r := in.Resource("protections", host, comingProtections{}), in.Resource("routes", host, routes{proxy: p})
		early.Needs, early.Words.Generated = append([]string{p.follower(host)}, p.needs...), true
		r.Needs = append([]string{early.Key(), p.routedApps()}, early.Needs...)
		p.protections, p.tables = append(p.protections, early), append(p.tables, r)
	}
	x.Resources = slices.Concat(feeds.Resources, x.Resources, p.protections, p.tables)
	x.Groups = append(x.Groups, feeds.Groups...)
	x.Resources = append(x.Resources, p.nameResources(in, hosts)...)
	return x, append(ds, more...)
}

// follower returns the key of that service on a host.
func (p *proxy) follower(host string) string { return plan.Key(p.addr+".follower", host) }

// routedApps names the barrier of the apps that the proxy serves.
func (p *proxy) routedApps() string { return "apps of " + string(p.addr) }

// follow asks each platform how it is reached, and returns what they need on their hosts.
func (p *proxy) follow(in *providers.Instance, b *Block, kinds []app.Kind) (all app.Feed, ds diag.List) {
	if len(p.platforms) == 0 || len(b.Platforms.V.Paths) > 0 {
		return all, diag.Errorf(b.Platforms.At, "No platform", "platforms needs references, such as [marathon.main].")
	}
	p.followed, p.hostNames = map[string]app.AppPlatform{}, map[string][]string{}
	for _, id := range p.platforms {
		var platform app.AppPlatform
		for _, k := range kinds {
			if found, ok := k.Of(in.World.Handles[id]).(app.AppPlatform); ok {
				platform = found
			}
		}
		if platform == nil {
			ds = append(ds, diag.Errorf(b.Platforms.At, "Not a platform", "%s can't run apps. Remove it here.", id)...)
			continue
		}
		p.followed[id] = platform
		f, more := platform.Feed(in)
		all.Resources, all.Groups = append(all.Resources, f.Resources...), append(all.Groups, f.Groups...)
		for name, addresses := range f.HostNames {
			p.hostNames[name] = providers.SortedSet(slices.Concat(p.hostNames[name], addresses))
		}
		a := accessTo(id, f)
		if f.Writes {
			p.writable = append(p.writable, id)
		}
		if f.ServicePorts {
			p.numbering = append(p.numbering, id)
		}
		if f.Login != nil {
			a.Login = fmt.Sprintf("%s/login-%.12s.json", table.ConfigDir, plan.Hash([]byte(id)))
			all.Resources = append(all.Resources, logins(in, a, f)...)
		}
		p.access, ds = append(p.access, a), append(ds, more...)
	}
	for _, r := range all.Resources {
		p.needs = append(p.needs, r.Key())
	}
	return all, ds
}

// logIn gives the follower its own users, so that the proxy's hosts don't have those that can change apps.
func (p *proxy) logIn(blocks []loginBlock) (ds diag.List) {
	seen := map[string]bool{}
	for _, b := range blocks {
		id := b.Platform.V.ID
		switch at := slices.IndexFunc(p.access, func(a feed.Access) bool { return a.Name == id }); {
		case at < 0:
			ds = append(ds, diag.Errorf(b.Platform.At, "Proxy doesn't follow the platform",
				"Add %s to platforms, or remove this login.", id)...)
		case !slices.Contains(p.writable, id):
			ds = append(ds, diag.Errorf(b.Platform.At, "Login isn't needed",
				"The follower gets its own access to %s, which can only read. Remove this login.", id)...)
		case seen[id]:
			ds = append(ds, diag.Errorf(b.Platform.At, "Duplicate login", "%s has another login. Remove one.", id)...)
		default:
			p.access[at].Authorization = steps.Basic(b.User.V, b.Password.V).Reveal()
		}
		seen[id] = true
	}
	return ds
}

// logins returns the files with which the followers log in to a platform. They read them without a restart.
func logins(in *providers.Instance, a feed.Access, f app.Feed) []*plan.Resource {
	return providers.Map(in.On, func(h *providers.Host) *plan.Resource {
		spec := f.Login(linux.File{Path: a.Login, Owner: followerUser})
		r := in.Resource(fmt.Sprintf("login[%q]", a.Name), h.Name, spec)
		r.Needs = append(providers.Map(f.Resources, (*plan.Resource).Key), plan.Key(in.Addr+".follower", h.Name))
		return r
	})
}

func accessTo(platform string, f app.Feed) feed.Access {
	t := f.API.TLS
	a := feed.Access{Name: platform, Kind: f.Kind, Authorization: f.API.Authorization.Reveal(), CA: t.CA,
		Certificate: t.Certificate, Key: t.Key.Reveal(), ServerName: t.ServerName, Lenient: t.Lenient}
	for _, s := range f.API.Servers {
		if t.TriesTLS() {
			s.URL = strings.Replace(s.URL, "http://", "https://", 1)
		}
		a.URLs, a.Aliases = append(a.URLs, s.URL), append(a.Aliases, s.Names...)
	}
	return a
}

// secure reads the certificates.
func (p *proxy) secure(in *providers.Instance, b *httpsBlock) (ds diag.List) {
	if b == nil {
		return nil
	}
	if len(b.Certificates.V.Values) == 0 && !b.Authority.Set {
		return diag.Errorf(b.Range, "HTTPS without a certificate", "Set certificates, signed_by, or both.")
	}
	p.signer, ds = tls.SignerOf(in, b.Authority)
	p.certificates = b.Certificates.V.Values
	for _, name := range slices.Sorted(maps.Keys(p.certificates)) {
		text := p.certificates[name]
		in.World.Secrets.Add(secret.New(text))
		if !table.IsHostName(name) || len(name) > 200 {
			ds = append(ds, diag.Errorf(b.Certificates.At, "Invalid name of a certificate", "%q becomes a file name. "+
				"Use lower case letters, digits, dots and dashes.", name)...)
		} else if _, err := cryptotls.X509KeyPair([]byte(text), []byte(text)); err != nil {
			ds = append(ds, diag.Errorf(b.Certificates.At, "Unusable certificate", "%q is unusable: %s. It must be "+
				"PEM text with the certificate first, then its chain and its private key.", name, err)...)
		}
	}
	return ds
}

// The follower has its own user, so that HAProxy, which faces the clients, can't read the credentials
// of platforms. It is in HAProxy's group to reach its socket and to check its certificates.
const (
	followerService = "clusterform-follower"
	haproxyService  = "clusterform-haproxy"
	followerUser    = followerService
	haproxyUser     = "haproxy" // the package makes it, and a group with this name
	followerPath    = onhost.Dir + "/follower"
	certificatesDir = table.ConfigDir + "/" + table.CertificatesDir
)

// unit is the same for both daemons apart from the lines in the middle.
func unit(service, description, user, lines string) linux.File {
	path := "/etc/systemd/system/" + service + ".service"
	return linux.File{Path: path, Content: fmt.Appendf(nil, `# Made by clusterform.
[Unit]
Description=%s
After=network-online.target
Wants=network-online.target
StartLimitIntervalSec=0

[Service]
User=%s
Group=haproxy
%s
RuntimeDirectory=%s
AmbientCapabilities=CAP_NET_BIND_SERVICE
NoNewPrivileges=true
Restart=always
RestartSec=1

[Install]
WantedBy=multi-user.target
`, description, user, lines, service)}
}

// HAProxy starts with the follower's last file, so it serves after a reboot whatever else is down.
const (
	haproxyFiles = "-f " + table.ConfigDir + "/haproxy.cfg -f " + table.StateDir
	haproxyLines = `Type=notify
ExecStart=/usr/sbin/haproxy -Ws ` + haproxyFiles + ` -S ` + table.MasterPath + `,mode,660
ExecReload=/usr/sbin/haproxy -c -q ` + haproxyFiles + `
ExecReload=/bin/kill -USR2 $MAINPID
KillMode=mixed
SuccessExitStatus=143`
	haproxyConfig = "# Made by clusterform. The routes are in " + table.StateDir + ".\n" +
		"global\n  stats socket /run/" + haproxyService + "/admin.sock mode 660 level admin\n"
)

func jsonOf(v any) []byte {
	text, _ := json.MarshalIndent(v, "", "  ") // strings and numbers only
	return append(text, '\n')
}

// describe adds the daemons of one host. Only a change of HAProxy's unit interrupts traffic: the
// follower restarts beside it, and reloads it.
func (p *proxy) describe(d *daemon.Daemon) {
	const settle = 500 * time.Millisecond
	d.Service.Settle, d.Service.WithoutSystemd = settle, func(s steps.SystemFact) string {
		return "A proxy needs systemd, and this host runs " + s.Init + ". Use another host."
	}
	pkg := d.Package("package", p.from, p.pkg)
	minimum.Proxy.Guard(pkg, pkg)
	user := d.Add("user", linux.User{Name: followerUser, System: true, Group: haproxyUser,
		Shell: "/usr/sbin/nologin"}, pkg.Key())
	user.Guards = append(user.Guards, confined{}) // the user changes only on a new host
	d.Needs = []string{user.Key()}
	d.Directory("config_dir", linux.Directory{Path: table.ConfigDir})
	d.Directory("state_dir", linux.Directory{Path: table.StateDir, Mode: 0o750, Owner: followerUser, Group: haproxyUser,
		RemoveAll: true})

	lines := haproxyLines
	if p.settings.AccessLog {
		lines += "\nStandardOutput=append:" + accessLog + "\nStandardError=journal"
		others := len(d.Resources())
		describeLog(d)
		for _, r := range d.Resources()[others:] {
			r.Words.Generated = true
		}
	}

	h := d.Fork("haproxy_", d.Group, haproxyService)
	base := h.Settings("config", linux.File{Path: table.ConfigDir + "/haproxy.cfg", Content: []byte(haproxyConfig)})
	h.Unit(unit(haproxyService, "HAProxy of clusterform", haproxyUser, lines)).Words.Generated = true
	h.Reads(pkg.Key())
	h.Service.ReloadOn, h.Service.ReloadWatch, h.Service.Watch = []string{pkg.Key(), base.Key()}, h.Service.Watch, nil
	haproxy := h.Run("")

	program := d.Add("program", onhost.File{Path: followerPath})
	program.Words.Explain, program.Words.Undo = explainProgram, plan.Explainer(undoProgram).Undo
	d.Reads(program.Key(), followerPath)
	settings := d.Settings("settings", linux.File{Path: settingsPath, Content: jsonOf(p.settings)})
	platforms := d.Settings("platforms", linux.File{Path: platformsPath,
		Secret: secret.New(string(jsonOf(p.access))), Owner: followerUser})
	settings.Words.Explain = daemon.ExplainContent(p.explainSettings)
	settings.Words.Undo = plan.Explainer(undoSettings).Undo
	platforms.Words.Explain = daemon.ExplainContent(p.explainPlatforms)
	platforms.Asks = append(platforms.Asks, p.presentPlatforms())
	if p.settings.HTTPSPort != 0 {
		p.describeCertificates(d)
	}
	start := "ExecStart=" + followerPath + " follow" + when(p.dns != nil, "\nFileDescriptorStoreMax=16")
	d.Unit(unit(followerService, "Follower of clusterform's proxy", followerUser, start)).Words.Generated = true
	d.Service.Check = daemon.Check{Command: followerPath + " check", What: "HAProxy runs its configuration"}
	d.Service.Role, d.Service.Provides = besideHAProxy{p}, reach.Proxy(d.Host)
	d.Run("follower", haproxy.Key())
}

const (
	logDir    = "/var/log/clusterform-proxy"
	accessLog = logDir + "/access.log"
	// HAProxy can't open its standard output again, so logrotate copies the file.
	rotation = "# Made by clusterform.\n" + accessLog +
		" {\n  daily\n  rotate 14\n  compress\n  missingok\n  notifempty\n  copytruncate\n}\n"
)

func describeLog(d *daemon.Daemon) {
	d.Directory("log_dir", linux.Directory{Path: logDir, Mode: 0o750, Group: "adm"})
	logrotate := d.Add("logrotate", linux.Package{Name: "logrotate"})
	d.Add("log_rotation", linux.File{Path: "/etc/logrotate.d/clusterform-proxy", Content: []byte(rotation)},
		logrotate.Key())
}

func (p *proxy) describeCertificates(d *daemon.Daemon) {
	d.Directory("certificates", linux.Directory{Path: certificatesDir, Mode: 0o750, Group: haproxyUser})
	for _, name := range slices.Sorted(maps.Keys(p.certificates)) {
		d.Settings(fmt.Sprintf("certificate[%q]", name), linux.File{Path: certificatesDir + "/given-" + name + ".pem",
			Secret: secret.New(p.certificates[name]), Mode: 0o640, Group: haproxyUser})
	}
	if p.signer != nil {
		const path = certificatesDir + "/signed"
		c := p.signer.Issued(d.Host)
		c.Path, c.Chain, c.KeyPath, c.KeyMode, c.Group = path+".crt", path+".pem", path+".pem.key", 0o640, haproxyUser
		p.signed = append(p.signed, d.Settings("signed_certificate", c))
	}
}
