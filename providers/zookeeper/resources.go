package zookeeper

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/providers/tls"
	"github.com/clusterform/clusterform/steps"
)

func findSource(in *providers.Instance, b *Block) (*source.Source, diag.List) {
	s, ds := daemon.Source(in, b.Source)
	switch {
	case s == nil:
		return nil, ds
	case s.Kind == source.Archive:
		return s, checkArchive(b, s)
	case s.Bare():
		return nil, diag.Errorf(b.Source.At, "Unsuitable package source", "ZooKeeper is installed from a package or "+
			"from Apache's archive, but %s has a %s block. Use a source with apt, yum, deb, rpm or archive, or remove "+
			"source to use the hosts' own repositories.", b.Source.V.ID, s.Kind)
	case s.FilePackage != "" && s.FilePackage != b.Package.V && !strings.Contains(s.FilePackage, "zookeeper"):
		return nil, diag.Errorf(b.Source.At, "Not a package of ZooKeeper", "The package of %s is %s. If it does contain ZooKeeper, set package = %q.", b.Source.V.ID, s.FilePackage, s.FilePackage)
	}
	return s, nil
}

// resources describes one server.
func (e *ensemble) resources(in *providers.Instance, b *Block, host *providers.Host, src *source.Source) []*plan.Resource {
	me, _ := e.member(host.Name)
	d := daemon.New(in, host.Name, fmt.Sprintf("server[%q].", host.Name), string(in.Addr), e.service)
	var pkg *plan.Resource
	if e.pkg == archive {
		e.unpack(d, src)
	} else if e.pkg != "" {
		pkg = d.Install(src, src.Package(e.pkg, b.Version.V))
	}
	for i, dir := range slices.Compact([]string{e.dataDir, e.dataLogDir}) {
		// Only the package knows the owner of its own directory.
		if dir != "" && (e.user != "" || dir != defaultDataDir) {
			d.Directory([]string{"data_dir", "data_log_dir"}[i],
				linux.Directory{Path: dir, Mode: 0o750, Owner: e.user, Group: e.ownerGroup(),
					RemoveAll: true, Keeps: true})
		}
	}
	linked := e.dataDir == defaultDataDir && e.layout.linked
	d.Settings("myid", myID{ID: me.id, DataDir: e.dataDir, LogDir: e.dataLogDir, Linked: linked, config: in.World.Name})
	account := e.account(b, me)
	account.Private = host.Private
	e.access.Accounts, d.Service.Access = []*daemon.Account{account}, e.access
	e.addCertificate(d, me)
	cfg := d.Settings("zoo_cfg", e.zooCfg(me))
	cfg.Refuse(e.refuse(host.Name))
	e.guardKeys(cfg, pkg, me)
	if e.binds(me) != "" || len(e.servers) > 1 && keysIn(e.zooCfgOf(me))[listenOnAll] != "true" {
		daemon.RequireAddress(cfg, me.address)
	}
	account.File(cfg, e.zooCfg(me), zooCfgSettings)
	main := e.file
	if e.pkg != "" {
		main = e.startFiles(d, account)
	}
	if pkg != nil {
		minimum.ZooKeeper.Guard(cfg, pkg)
	}
	role := voter{cfg: e.running(), own: srvr(me.client), spare: e.spare(me), dirs: dataDirs(e.dataDir, e.dataLogDir),
		copies: e.copies(me, cfg.Key()), ensemble: e, host: host.Name, service: &d.Service.Service, scripted: !e.unit}
	d.Service.Role, d.Service.Errors, d.Service.Data = role, e.daemon().Errors, e.data(host.Name)
	d.Service = d.Service.With(e.store(string(in.Addr), me), in.World.Name)
	d.Service.Peers = daemon.Peers{e.file: func(text string) string {
		return withServers(text, string(e.zooCfgOf(me)))
	}}
	given := e.readStores(in, d)
	service := d.Run("service")
	account.Process(service, e.startOfServer(), main)
	e.guardService(service, me)

	qs, until := e.healthy(me)
	wait := steps.WaitFor{
		What:    fmt.Sprintf("ZooKeeper on %s to serve", host.Name),
		Checks:  "it serves",
		Queries: qs, Until: until, Timeout: e.start, Logs: e.service,
		Hint: fmt.Sprintf("Servers serve when %d of %d run and can reach each other on ports %d and %d.",
			rolling.Quorum(len(e.servers)), len(e.servers), e.peerPort, e.electionPort),
	}
	d.Gate("gate", gate{host: host.Name, own: srvr(me.client), others: e.rejoined(me), ensemble: e,
		ports: e.ports(me), wait: wait, stores: given, closes: e.closeRoot(me)}, string(in.Addr)+".ready")
	if e.key != nil {
		d.Seal(e.seal(in, me), string(in.Addr)+".ready")
	}
	return d.Resources()
}

// startFiles adds the files that say how a server starts, and returns the path of the one with its heap.
func (e *ensemble) startFiles(d *daemon.Daemon, account *daemon.Account) string {
	if options, has := e.optionsFile(); has {
		account.File(d.Settings("options", options), options, setting.Shell)
	}
	name, heap := e.heapFile()
	if e.unit {
		account.File(d.Unit(heap), heap, setting.Unit)
		d.QuietDropIn("out_of_memory", linux.File{Path: unitPath + ".d/00-clusterform-memory.conf",
			Content: []byte(endWithoutHeap), Parents: true})
		d.Service.Args, d.Service.WithoutSystemd = []string{"-Xmx" + javaHeap(e.heap)}, withoutSystemd
	} else {
		account.File(d.Settings(name, heap), heap, setting.Shell)
	}
	return heap.Path
}

// ownerGroup is the group of the server's files. Only packages are known to make one for their user.
func (e *ensemble) ownerGroup() string {
	if e.pkg == "" {
		return ""
	}
	return e.user
}

func (e *ensemble) zooCfg(me member) linux.File {
	text := e.zooCfgOf(me)
	if e.secret {
		return linux.File{Path: e.file, Secret: secret.New(string(text)), Mode: 0o600,
			Owner: e.user, Group: e.ownerGroup(), Heading: cfgHeading}
	}
	return linux.File{Path: e.file, Content: text, Heading: cfgHeading, Reader: e.ownerGroup()}
}

// running asks for the zoo.cfg on a host. The answer has the text unless it is the one that servers
// with IP addresses share: the order of a rollout depends on it.
func (e *ensemble) running() steps.File {
	sum := plan.Hash(e.render(e.name, e.servers))
	return steps.File{Path: e.file, Digest: true, Content: 32 << 10, Unless: sum}
}

// declares reports whether an answer to running is the declared file of a server.
func (e *ensemble) declares(cfg steps.FileFact) bool {
	return slices.ContainsFunc(e.servers, func(s member) bool {
		return e.zooCfg(s).WithHeading(cfg).Digest == plan.Hash(e.zooCfgOf(s))
	})
}

func (e *ensemble) member(host string) (member, bool) {
	return providers.First(e.servers, func(s member) bool { return s.host == host })
}

// unitPath overrides the service that systemd makes of an init script. With this unit, systemd
// restarts a server that died, and the server logs to the journal; the packages' script stays
// "active" after its server died.
const unitPath = "/etc/systemd/system/zookeeper.service"

// logging has the jars that Debian's class path lacks (Debian 12, 3.8.0-11+deb12u2). Without
// them slf4j drops all messages, and the server logs nothing. Java ignores files that are
// missing or listed twice.
const logging = "/usr/share/java/slf4j-log4j12.jar:/usr/share/java/log4j-1.2.jar"

// unitText starts the server with the settings of Debian's environment file. systemd passes a
// doubled dollar to the shell as a single one.
const unitText = `# Made by clusterform.
[Unit]
Description=ZooKeeper
After=network-online.target
Wants=network-online.target

[Service]
User=%s
Group=%s
ExecStart=/bin/sh -c '. /etc/zookeeper/conf/environment; exec "$$JAVA" -cp "$$CLASSPATH:` + logging + `" -Xmx%s $$JAVA_OPTS -Dzookeeper.log.dir="$$ZOO_LOG_DIR" -Dzookeeper.root.logger=INFO,CONSOLE "$$ZOOMAIN" "$$ZOOCFG"'
SuccessExitStatus=143
Restart=always
RestartSec=5
LimitNOFILE=16384

[Install]
WantedBy=multi-user.target
`

// endWithoutHeap ends a server that has run out of memory, as bin/zkServer.sh does, so that systemd starts it again.
// Otherwise it can keep its ports open, and answer nobody.
const endWithoutHeap = `# Made by clusterform.
[Service]
Environment="JAVA_TOOL_OPTIONS=-XX:OnOutOfMemoryError='kill -9 %%p'"
`

// gate waits for the ensemble and its clients after a server changed. A plan asks a server about
// itself only; the wait asks all of them.
type gate struct {
	host string
	own  steps.TCP
	wait steps.WaitFor
	// others waits for the rest of the ensemble, as far as it served when the lanes were
	// read.
	others func(lanes map[string]plan.Facts) []plan.Operation

	ensemble *ensemble
	ports    reach.Ports
	stores   []tls.GivenStore
	// closes are the operations that close data which the server may have got anew.
	closes []plan.Operation
}

func (g gate) Queries() []plan.Query { return []plan.Query{g.own} }
func (g gate) Claim() plan.Claim     { return plan.Claim{} }

func (g gate) Diff(in plan.Input) plan.Change {
	if len(in.Changed) > 0 {
		ops := slices.Concat([]plan.Operation{g.wait}, g.others(in.Lanes), g.closes, g.ensemble.clients.Back(in))
		for i, op := range ops { // the server's log says why it turns its peers or clients away
			if wait, ok := op.(steps.WaitFor); ok {
				wait.Logs = g.wait.Logs
				ops[i] = wait
			}
		}
		return plan.Change{Action: plan.Wait, Ops: ops, Why: []string{"its server changes"}}
	}
	have, ok := g.own.In(in.Facts)
	if !ok {
		return plan.Change{Action: plan.Unknown}
	}
	c := plan.NoChange()
	switch ParseMode(have.Answer) {
	case "":
		c.Notes = append(c.Notes, "the server isn't serving: "+lastSeen(have))
	case Silent:
		c.Notes = append(c.Notes, "the server runs, but it is unknown whether it serves: its zoo.cfg doesn't allow the word srvr")
	}
	return c
}
