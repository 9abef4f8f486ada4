package histories

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/acceptance/world"
)

// The hosts. m1 runs ZooKeeper, the master and the Marathon "main". m2 runs the Marathon "spare",
// Metronome and the proxy.
var (
	agents = []string{"a1", "a2", "a3", "a4"}
	hosts  = append([]string{"m1", "m2"}, agents...)
)

// releases is the number of archives; each holds the one file release-N.
const releases = 3

// config holds what steps change in the configuration. The numbers select values.
type config struct {
	agents                                          []string
	timeout, rack, master, zookeeper, banner, files int
	badFlag                                         string // of the agents, "" for none
	apps                                            map[string]app
	jobs                                            map[string]job

	tree    int    // m2 has the directory of the release before this number; 0 for none yet
	hooks   bool   // commands note each turn of an agent
	proxy   bool   // m1 runs the proxy "edge"
	names   bool   // it has a name server
	adopted string // the file that adopt wrote, "" for a new cluster

	greeting string // the value in secretFile, "" for no file
}

type app struct {
	platform, version string
	attempt           string // tells broken versions apart
	instances         int
	port              int    // fixed; 0 for any
	route             string // needs a port
	moving            bool   // it also runs on the other Marathon
}

// otherMarathon has the second Marathon for the first one.
var otherMarathon = map[string]string{"main": "spare", "spare": "main"}

// runsAs reports whether the app is declared on the platform in an id.
func (a app) runsAs(id string) bool { return a.moving || strings.HasPrefix(id, a.platform+"/") }

type job struct {
	version int
	cron    string
}

func firstConfig() config {
	return config{
		agents: agents[:3],
		apps: map[string]app{
			"web":  {platform: "main", version: "1", instances: 3},
			"shop": {platform: "main", version: "1", instances: 2, port: 31080, route: "shop.example.com"},
		},
		jobs: map[string]job{"report": {1, "0 2 * * *"}},
	}
}

// All apps, routes and jobs that steps may declare.
var (
	appNames   = []string{"web", "shop", "api", "blog"}
	routeNames = []string{"shop.example.com", "store.example.com", "blog.example.com"}
	jobNames   = []string{"report", "sweep"}
)

func (c config) clone() config {
	c.agents, c.apps, c.jobs = slices.Clone(c.agents), maps.Clone(c.apps), maps.Clone(c.jobs)
	return c
}

// expected returns what a configuration decides. "" stands for something that must not exist.
func (c config) expected(s world.Site) snapshot {
	out := snapshot{}
	setFlag := func(host, name, value string) {
		k := key{flagOf, host, name}
		out[k], out[k.file()] = value, value
		if slices.Contains(c.retired(), host) {
			out[k.file()] = handMadeAgent.files[k.file().name]
		}
	}
	for _, h := range hosts {
		member := slices.Contains(c.agents, h)
		out[key{fileOf, h, "/etc/banner"}] = when(member || !isAgent(h), fmt.Sprint("banner ", c.banner))
		if isAgent(h) {
			setFlag(h, "executor_registration_timeout", when(member, fmt.Sprint(5+c.timeout, "mins")))
			setFlag(h, "attributes/rack", when(member, fmt.Sprint("r", c.rack)))
			for _, flag := range []string{world.BrokenFlag, world.UselessFlag} {
				setFlag(h, flag, when(member && c.badFlag == flag, world.BrokenValue))
			}
		}
	}
	setFlag("m1", "max_completed_frameworks", strconv.Itoa(50+c.master))
	out[key{fileOf, "m1", world.ZooCfg + " maxClientCnxns"}] = strconv.Itoa(60 + c.zookeeper)
	out[secretKey] = c.secretContent()
	for n := range releases {
		name := fmt.Sprint("release-", n)
		out[key{fileOf, "m2", "/opt/site/" + name}] = when(n == c.files, name)
		if c.tree > 0 {
			out[key{fileOf, "m2", "/opt/tree/" + name}] = when(n+1 == c.tree, name)
			out[key{fileOf, "m2", "/opt/tree/index"}] = fmt.Sprint("release-", c.tree-1)
		}
	}
	for _, r := range routeNames {
		out[key{routeOf, "m2", r}] = ""
	}
	var servers []string
	for _, name := range appNames {
		a := c.apps[name]
		for platform := range world.Marathons {
			for field, value := range map[string]string{"version": a.version, "instances": strconv.Itoa(a.instances),
				"limits": when(!s.NoLimits, "64"), "owner": "test"} {
				out[key{appOf, platform + "/" + name, field}] = when(a.runsAs(platform+"/"), value)
			}
		}
		if a.route != "" {
			out[key{routeOf, "m2", a.route}] = name
			for _, h := range c.agents {
				servers = append(servers, fmt.Sprint(s.Addresses[h], ":", a.port))
			}
		}
	}
	out[key{fileOf, "m2", world.ProxyCfg}] = set(servers)
	for _, name := range jobNames {
		j, declared := c.jobs[name]
		out[key{jobOf, "m2", name}] = when(declared, fmt.Sprintf("echo %d at %s", j.version, j.cron))
	}
	return out
}

// retired returns the adopted agents that are no longer declared. They get their original files back.
func (c config) retired() []string {
	return slices.DeleteFunc(slices.Clone(firstConfig().agents), func(h string) bool {
		return c.adopted == "" || slices.Contains(c.agents, h)
	})
}

func isAgent(host string) bool { return slices.Contains(agents, host) }

// set returns words in order, each once.
func set(words []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(words))), " ")
}

// task is the command of all apps. It starts slowly, and then answers with its name and version.
const task = `[ "$VERSION" != broken ] || exec sleep 9999; sleep $STARTUP; exec perl -MIO::Socket::INET -e '` +
	`$SIG{PIPE} = "IGNORE";` +
	`$s = IO::Socket::INET->new(LocalPort => $ENV{PORT_HTTP}, Listen => 64, ReuseAddr => 1) or die;` +
	`while ($c = $s->accept) { while (<$c>) { last if /^\r?$/ }` +
	`print $c "HTTP/1.0 200 OK\r\n\r\n$ENV{MARATHON_APP_ID} $ENV{VERSION}"; close $c }'`

const clusterHCL = `
clusterform { name = "test" }

locals {
  agents = [AGENTS]
}

zookeeper "main" {
  open = true
  hosts                  = host.m1
  heap                   = "128MB"
  max_client_connections = ZOOKEEPER
}

mesos "prod" {
  open = true
  version   = "MESOS"
  source    = package_source.mesos
  zookeeper = zookeeper.main

  masters {
    hosts = host.m1
    flags = { max_completed_frameworks = "MASTER" }
  }

  agents "default" {
    hosts          = local.agents
    containerizers = ["mesos"]
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
    attributes     = { rack = "RACK" }
    resources      = { cpus = 4, mem = "2GB", disk = "1GB", ports = "10000-32000" }
    flags          = { systemd_enable_support = "false", executor_registration_timeout = "TIMEOUT"BROKEN }
    start_timeout  = "LIMIT"
  }

  rollout {
    drain_timeout = "2m"HOOKS
  }
}

marathon "main" {
  open = true
  hosts   = host.m1
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  flags   = { max_instances_per_offer = 1 }
}

marathon "spare" {
  open = true
  hosts   = host.m2
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  role    = "spare"
  zk_path = "/spare"
  flags   = { framework_name = "spare" }
}

file "banner" {
  on      = concat([host.m1, host.m2], local.agents)
  path    = "/etc/banner"
  content = "banner BANNER\n"
}

archive "site" {
  on        = host.m2
  path      = "/opt/site"
  file      = "FILES"
  exclusive = true
}

module "discovery" {
  source = "clusterform://discovery"
  hosts  = [host.m2]
  agents = local.agents
  routes = concat(ROUTES)
}
`

const metronomeHCL = `
metronome "main" {
  open = true
  hosts   = host.m2
  version = "0.6.48"
  source  = package_source.metronome
  mesos   = mesos.prod
}
`

const proxyHCL = `
proxy "edge" {
  on        = host.m1
  platforms = [marathon.main, marathon.spare]
  groups    = ["external"]
%s}
`

const nameServerHCL = `
  dns {
    networks  = [host.m1.address]
    resolvers = []
    ttl       = "1s"
  }
`

const appHCL = `
app %q {
  platform  = marathon.%s
  command   = %q
  env       = { VERSION = %q, ATTEMPT = "a%s", STARTUP = "%.0f" }
  instances = %d
  cpus      = 0.1
  memory    = "32MiB"
  timeout   = %q

  port "http" {%s}

  marathon {
    healthChecks = [ # a health block would wait 15 s for the first check
      { protocol = "MESOS_HTTP", path = "/", portIndex = 0, delaySeconds = 0, intervalSeconds = %.0f },
    ]
    upgradeStrategy = { minimumHealthCapacity = 0.5, maximumOverCapacity = %d }
    %s
  }
  %s
}
`

const jobHCL = `
job %q {
  platform = metronome.main
  command  = "echo %d"
  cpus     = 0.1
  memory   = "32MiB"

  schedule { cron = %q }
}
`

// otherHCL is a second configuration on the same hosts.
const otherHCL = `
clusterform { name = "other" }

file "other" {
  on      = [host.m1, host.a1]
  path    = "/etc/other.conf"
  content = "%d\n"
}
`

const treeHCL = `
directory "tree" {
  on             = host.m2
  path           = "/opt/tree"
  source         = %q
  exclusive      = true
  remove_unknown = true
}
`

var packageFiles = regexp.MustCompile(`source += package_source\.(mesos|marathon)`)

func (c config) hcl(s world.Site) string {
	var members, routes []string
	for _, h := range c.agents {
		members = append(members, "host."+h)
	}
	var blocks strings.Builder
	for _, name := range slices.Sorted(maps.Keys(c.apps)) {
		a, port, over := c.apps[name], "", 1
		if a.route != "" {
			port, over = fmt.Sprintf("\n    host = %d\n    route { host = %q }\n  ", a.port, a.route), 0
			routes = append(routes, "app."+name+".routes")
		}
		fmt.Fprintf(&blocks, appHCL, name, a.platform, task, a.version, a.attempt, s.Startup.Seconds(), a.instances,
			s.Timeout(a.version == world.Broken), port, s.Interval.Seconds(), over,
			when(!s.NoLimits, "resourceLimits = { mem = 64 }"),
			when(a.moving, "move { to = marathon."+otherMarathon[a.platform]+" }"))
	}
	for _, name := range slices.Sorted(maps.Keys(c.jobs)) {
		fmt.Fprintf(&blocks, jobHCL, name, c.jobs[name].version, c.jobs[name].cron)
	}
	flag := ""
	if c.badFlag != "" {
		flag = fmt.Sprintf(", %s = %q", c.badFlag, world.BrokenValue)
	}
	cluster := strings.NewReplacer("AGENTS", strings.Join(members, ", "), "ZOOKEEPER", strconv.Itoa(60+c.zookeeper),
		"MESOS", s.Mesos, "MASTER", strconv.Itoa(50+c.master), "RACK", fmt.Sprint("r", c.rack),
		"TIMEOUT", fmt.Sprint(5+c.timeout, "mins"), "BROKEN", flag,
		"HOOKS", when(c.hooks, fmt.Sprintf("\nbefore = \"%[1]snote before\"\nafter = \"%[1]snote after\"", world.Note)),
		"LIMIT", s.Timeout(c.badFlag == world.BrokenFlag).String(),
		"BANNER", strconv.Itoa(c.banner), "FILES", s.Archives[c.files], "ROUTES", strings.Join(routes, ", "),
	).Replace(clusterHCL)
	if !s.NoJobs {
		cluster += metronomeHCL
	}
	if c.adopted != "" && s.Repositories { // another source would reinstall the daemons, and end their baseline
		cluster = packageFiles.ReplaceAllString(cluster, "")
	}
	if c.adopted != "" {
		cluster = edited(c.adopted, cluster)
	}
	if c.tree > 0 {
		cluster += fmt.Sprintf(treeHCL, s.Archives[c.tree-1]+unpacked)
	}
	cluster += when(c.proxy, fmt.Sprintf(proxyHCL, when(c.names, nameServerHCL)))
	return s.HCL(append([]string{"m1", "m2"}, c.agents...)) + s.Sources + cluster + blocks.String() + c.secretBlock()
}

// when returns a value if a condition holds, and otherwise "".
func when(exists bool, value string) string {
	if exists {
		return value
	}
	return ""
}
