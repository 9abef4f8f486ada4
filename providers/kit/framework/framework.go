// Package framework is what Marathon and Metronome have in common on their hosts. Both are Java
// programs that talk to Mesos through libmesos, keep their state in ZooKeeper and elect a
// leader there, to which the other instances forward requests. Metronome contains Marathon as a
// library, and takes most of its flags under other names.
//
// Their differences are data, one Software for each. Start reading there, then at New and
// Expand. The package imports neither the daemons of providers/mesos nor anything of SSH or
// HCL.
package framework

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/providers/tls"
	"github.com/clusterform/clusterform/providers/zookeeper"
	"github.com/clusterform/clusterform/steps"
)

// Instance is one of several on different hosts.
type Instance struct {
	Host     *providers.Host
	ip       string // that libmesos listens on, "" where it isn't known
	address  string
	hostname string // that it announces
}

// prefix begins the addresses of its parts.
func (i Instance) prefix() string { return fmt.Sprintf("instance[%q].", i.Host.Name) }

// Framework is an expanded block.
type Framework struct {
	// HasAuthenticator says that a declared plugin checks the clients of the API.
	HasAuthenticator bool

	*Software
	Addr      string // of the block
	Version   *version.Version
	Instances []Instance
	Mesos     *mesos.Handle // nil with master
	Tenant    *mesos.Tenant // nil with master
	API       steps.API
	Role      string
	// Key is nil unless the secret closes the API.
	Key *providers.Key
	// Flags are those of every instance.
	Flags Flags
	// Scheduler reads its apps or jobs. Expand adds the names.
	Scheduler daemon.Scheduler
	// Migrates reports whether the declared version rewrites the stored data of an older
	// version, which can't read the data afterwards. Older refuses versions that can't read the
	// stored data; Former refuses settings that the framework can't change to from those that
	// it runs with. Each is nil if no such rules are known.
	Migrates func(from *version.Version) bool
	Older    func(host string, runs *version.Version) (problem string)
	Former   func(was map[string]string) (problem string)
	// StartTask has the operations that make the leader start a test task; nil for none.
	StartTask []plan.Operation

	zk         providers.Text // zk://…/marathon
	principal  string
	secret     bool             // it authenticates
	needs      []reach.Server   // whom it connects to
	services   []string         // the blocks of these servers
	clients    *rolling.Clients // of its ensemble, nil if that isn't declared here
	password   secret.Text
	port       int
	failover   time.Duration
	heap       providers.Size
	java       []string
	implied    map[string]bool // see impliedBy
	variables  map[string]string
	start      time.Duration
	src        *source.Source
	libmesos   *source.Source            // nil for that of the cluster
	brought    map[string]*plan.Resource // see library.bring
	stores     map[string]*tls.Store     // keystores by host, nil without TLS
	ca         *tls.Authority            // that signs them, if they come from the secret
	tenant     *zookeeper.Tenant         // nil if it needs no login there
	access     *daemon.Access
	trustStore string
	trusted    map[string]linux.File // the CA of a certificate block, by part
	backups    string                // directory for copies of the stored data, "" for none

	declaredHosts map[string]*providers.Host
	plugins       map[string]linux.File // by name
	pluginConf    *linux.File
}

// New reads the part of a block that all frameworks share.
func New(in *providers.Instance, block Embedder, s *Software) (*Framework, diag.List) {
	b := block.shared()
	f := &Framework{
		Software: s, Addr: string(in.Addr), Role: b.Role.Or("*"), principal: cmp.Or(b.Credential.V, b.Principal.Or(s.Name)), secret: b.Credential.Set,
		port: b.HTTPPort.Or(s.Port), failover: b.FailoverTimeout.Or(providers.Duration{Duration: 7 * 24 * time.Hour}).Duration,
		implied: impliedBy(b), declaredHosts: in.World.Hosts,
		heap: b.Heap.Or(512 << 20), java: b.JavaOptions.V,
		start: b.StartTimeout.Or(providers.Duration{Duration: 5 * time.Minute}).Duration,
	}
	v, err := version.NewVersion(b.Version.V)
	switch {
	case err != nil:
		return f, diag.Errorf(b.Version.At, "Not a version", "%q isn't a version of %s. Write one such as %q.", b.Version.V, s.Title, s.Newest)
	case v.LessThan(s.Oldest):
		return f, diag.Errorf(b.Version.At, "Version is not supported", "%s %s isn't supported; the oldest supported version is %s.", s.Title, v, s.Oldest)
	}
	if f.Version = v; s.HasLogin {
		f.Key = in.Key(b.Open)
	}
	ds := f.pick(in, b)
	more := f.find(in, b)
	ds = append(append(ds, more...), f.findSource(in, b)...)
	if ds.HasErrors() {
		return f, ds
	}
	f.access = f.newAccess(in, b)
	f.Flags, more = s.read(b.Flags, v)
	f.assign(block)
	ds = append(append(ds, more...), f.typed(in, b)...)
	f.variables, more = s.environment(b.Environment)
	ds = append(ds, more...)
	return f, append(ds, f.findLibrary(in, b)...)
}

// pick makes an instance for each declared host.
func (f *Framework) pick(in *providers.Instance, b *Block) diag.List {
	hosts, ds := daemon.Hosts(in, b.Hosts, f.Title, "instance")
	for _, h := range hosts {
		n := h.Name
		i := Instance{Host: h, address: cmp.Or(b.Addresses.V[n], h.Internal())}
		if ip, _, err := in.World.IPv4(i.address); err == nil {
			i.ip = ip
		}
		i.hostname = cmp.Or(b.Hostnames.V[n], i.address)
		f.Instances = append(f.Instances, i)
		f.API.Servers = append(f.API.Servers, steps.Server{URL: "http://" + net.JoinHostPort(i.address, strconv.Itoa(f.port)), Names: []string{net.JoinHostPort(i.hostname, strconv.Itoa(f.port))}})
	}
	return ds
}

// find takes the addresses of masters and ZooKeeper from the blocks referred to.
func (f *Framework) find(in *providers.Instance, b *Block) diag.List {
	switch {
	case b.Mesos.Set == b.Master.Set:
		return diag.Errorf(b.Master.Place(in.Range), "One of mesos and master", "%s registers with the masters of a mesos block (mesos = mesos.prod) or with others (master = \"zk://…\"): write exactly one of them.", f.Title)
	case b.Mesos.Set:
		h, ok := in.World.Handles[b.Mesos.V.ID].(*mesos.Handle)
		if !ok {
			return diag.Errorf(b.Mesos.At, "Not a Mesos cluster", "mesos must refer to a mesos block; %s isn't one.", b.Mesos.V.ID)
		}
		f.Mesos, f.needs = h, h.Servers()
	case b.Credential.Set:
		return diag.Errorf(b.Credential.At, "Credential without a mesos block", "credential names a credential block of the mesos block, and there is none. Refer to it with mesos = mesos.NAME.")
	}
	f.services = []string{cmp.Or(b.ZooKeeper.V.ID, b.Mesos.V.Refers("zookeeper")), b.Mesos.V.ID}
	path := b.ZKPath.Or("/" + f.Name)
	if !strings.HasPrefix(path, "/") || strings.HasSuffix(path, "/") || strings.ContainsAny(path, " \t\n,") || strings.Contains(path, "//") {
		return diag.Errorf(b.ZKPath.At, "Not a path in ZooKeeper", "zk_path must be an absolute path such as /%s, without a slash at its end; this is %q.", f.Name, path)
	}
	masters := f.master(b)
	if b.ZooKeeper.Set {
		h, ok := in.World.Handles[b.ZooKeeper.V.ID].(*zookeeper.Handle)
		if !ok {
			return diag.Errorf(b.ZooKeeper.At, "Not a ZooKeeper ensemble", "zookeeper must refer to a zookeeper block; %s isn't one.", b.ZooKeeper.V.ID)
		}
		f.zk, f.clients = providers.PlainText(h.URL(path)), h.Clients
		f.logIn(h, path)
		f.needs = append(f.needs, h.Servers()...)
		return nil
	}
	ensemble, ok := strings.CutPrefix(masters.Reveal(), "zk://")
	if !ok {
		return diag.Errorf(b.Master.Place(b.Mesos.Place(in.Range)), "No ZooKeeper", "%s keeps its %s in ZooKeeper, and the masters are found without one. Refer to an ensemble: zookeeper = zookeeper.NAME.", f.Title, f.Keeps)
	}
	ensemble, at, _ := strings.Cut(ensemble, "/")
	if "/"+at == path {
		return diag.Errorf(b.ZKPath.Place(in.Range), "Path is in use", "The masters use %s of this ensemble. Choose another zk_path.", path)
	}
	f.zk = providers.PlainText("zk://" + ensemble + path)
	f.zk.Sensitive = masters.Sensitive
	if f.Mesos == nil {
		f.needs = zookeeper.ServersOf(masters.Reveal())
	} else {
		f.clients = f.Mesos.ZooKeeperClients()
		f.logIn(f.Mesos.Ensemble(), path)
	}
	return nil
}

// logIn adds a login to the address in ZooKeeper, if the secret closes the ensemble.
func (f *Framework) logIn(ensemble *zookeeper.Handle, path string) {
	if f.tenant = ensemble.Tenant(f.Name, path); f.tenant != nil {
		f.zk = f.tenant.URL()
	}
}

// master returns the address at which the framework finds the leading master.
func (f *Framework) master(b *Block) providers.Text {
	switch {
	case f.Mesos == nil:
		m := b.Master.V
		m.Sensitive = m.Sensitive || strings.Contains(m.Reveal(), "@") // a password for ZooKeeper
		return m
	case f.Mesos.ZK.Reveal() == "": // a single master without ZooKeeper
		return providers.PlainText(f.Mesos.Masters[0])
	}
	return f.Mesos.ZK
}

// typed sets the flags that attributes stand for.
func (f *Framework) typed(in *providers.Instance, b *Block) diag.List {
	var ds diag.List
	if f.port < 1 || f.port > 65535 {
		ds = append(ds, diag.Errorf(b.HTTPPort.At, "Not a port", "Ports go from 1 to 65535; this is %d.", f.port)...)
	}
	if b.Credential.Set && b.Principal.Set {
		ds = append(ds, diag.Errorf(b.Principal.At, "Two principals", "credential names the principal already. Leave principal out.")...)
	}
	credential := b.Credential
	if f.Mesos != nil && f.Mesos.Derives(f.principal) {
		credential, f.secret = providers.Defaulted(credential, f.principal), true
	}
	if f.Mesos != nil && f.principal == "" && f.Mesos.Authenticates() {
		ds = append(ds, diag.Errorf(b.Principal.At, f.Title+" can't authenticate", "The masters of %s reject "+
			"frameworks without a principal, and Mesos doesn't let a framework get one. Set frameworks = false in the "+
			"authentication block there.", f.Mesos.Name)...)
	} else if f.Mesos != nil && !f.secret && f.Mesos.Authenticates() {
		ds = append(ds, diag.Errorf(b.Mesos.At, f.Title+" must authenticate", "The masters of %s reject frameworks without a credential. Declare a credential block there and name it here: credential = %q.", f.Mesos.Name, f.principal)...)
	}
	f.Flags.setText("master", f.master(b))
	f.Flags.setText("zk", f.zk)
	f.Flags.Set("http_port", strconv.Itoa(f.port))
	f.Flags.Set("mesos_role", f.Role)
	f.backUp()
	if _, ok := f.Flags["mesos_user"]; !ok && !f.directory() {
		f.Flags.Set("mesos_user", "root") // as the packages have it: otherwise tasks run as the framework's own user
	}
	if f.Mesos != nil {
		f.Tenant = f.Mesos.Tenant(f.Addr, f.principal, f.Role, cmp.Or(f.Flags["mesos_user"].Value, "root"))
	}
	if f.principal != "" {
		f.Flags.Set("mesos_authentication_principal", f.principal)
	}
	if f.secret {
		var more diag.List
		f.password, more = f.Mesos.Secret(credential)
		ds = append(ds, more...)
		f.Flags.Set("mesos_authentication_secret_file", f.secretPath())
		f.authenticate()
	}
	ds = append(ds, f.addPlugins(in, b.Plugins)...)
	return append(ds, f.serveTLS(in, b.TLS)...)
}

// Expand makes the resources of all instances, and one for the data that they keep.
func (f *Framework) Expand(in *providers.Instance) providers.Expansion {
	x := providers.Expansion{Groups: []*plan.Group{f.group(in)}}
	x.Reporters = []*plan.Resource{f.access.Reporter(in)}
	f.Scheduler.Name = f.Addr
	f.Scheduler.Framework = f.frameworkName()
	f.Scheduler.Path = f.Path()
	if f.Mesos != nil {
		f.Scheduler.Cluster = f.Mesos.Name
	}
	for _, i := range f.Instances {
		x.Resources = append(x.Resources, f.resources(in, i)...)
	}
	if f.Mesos != nil {
		f.Mesos.Declare(declared{f, slices.Clone(x.Resources)})
	}
	kept := in.Resource(f.Keeps, f.Hosts()[0], stored{f.Software, f.Path(), f.frameworkName(), f.failover})
	kept.Via, kept.Needs = f.Hosts()[1:], []string{f.Ready()}
	x.Resources = append(x.Resources, kept)
	x.Exports, x.Deferred = f.exports(in)
	if f.clients != nil {
		f.clients.Add(client{f})
	}
	f.Describe(nil)
	return x
}

// Describe tells the cluster of the framework who describes its apps; nil if it has none.
func (f *Framework) Describe(p workload.Platform) {
	if f.Mesos != nil {
		f.Mesos.Register(workload.Framework{Addr: f.Addr, Name: f.frameworkName(), Platform: p})
	}
}

// frameworkName is the name under which it registers.
func (f *Framework) frameworkName() string { return cmp.Or(f.Flags["framework_name"].Value, f.Name) }

// Hosts are those of the instances, in order.
func (f *Framework) Hosts() []string {
	return providers.Map(f.Instances, func(i Instance) string { return i.Host.Name })
}

// on returns the instance on a host.
func (f *Framework) on(host string) (Instance, bool) {
	return providers.First(f.Instances, func(i Instance) bool { return i.Host.Name == host })
}

// Ready is the barrier that is done when an instance leads.
func (f *Framework) Ready() string { return f.Addr + ".ready" }
