package zookeeper

import (
	"fmt"
	"path"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// Apache's binary archive has only programs. clusterform adds what Debian's package has beside them, so that the same
// unit starts both.

// archive takes the place of the name of a package.
const archive = "(archive)"

// environmentText has the class path of bin/zkEnv.sh. The archive's conf has the settings for logging.
const environmentText = heading + `ZOOCFG=` + confDir + `/zoo.cfg
CLASSPATH=%s
ZOOMAIN=org.apache.zookeeper.server.quorum.QuorumPeerMain
ZOO_LOG_DIR=/var/log/zookeeper
JAVA=java
`

func checkArchive(b *Block, s *source.Source) (ds diag.List) {
	if s.Prefix == source.DefaultPrefix || s.Strip != 1 {
		ds = diag.Errorf(b.Source.At, "Invalid settings for ZooKeeper's archive", "Apache's archive has its files in "+
			`one directory, and needs a prefix of its own. Set prefix = "/opt/zookeeper" and strip = 1 in %s.`, s.Addr)
	}
	if b.Package.Set || b.Version.Set || b.Service.V == "package" {
		ds = append(ds, diag.Errorf(b.Source.At, "Setting has no effect", "An archive has one version of ZooKeeper, "+
			"and no service. Remove package, version and service.")...)
	}
	return ds
}

// unpack adds the programs, and what they need.
func (e *ensemble) unpack(d *daemon.Daemon, src *source.Source) {
	java := d.Add("java", javaRuntime{})
	group := d.Add("group", linux.Group{Name: e.user, System: true})
	user := d.Add("user", linux.User{Name: e.user, System: true, Group: e.user, Shell: "/sbin/nologin"}, group.Key())
	java.Preinstall = true
	d.Needs = []string{java.Key(), user.Key(), d.RestartOn(d.Programs(src, source.Program{})).Key()}
	d.Directory("config_dir", linux.Directory{Path: path.Dir(confDir)})
	d.Directory("conf_dir", linux.Directory{Path: confDir})
	classes := steps.Quote(src.Prefix + "/conf:" + src.Prefix + "/lib/*")
	d.Settings("environment", linux.File{Path: confDir + "/environment",
		Content: fmt.Appendf(nil, environmentText, classes)}).Words.Generated = true
}

// javaRuntime installs the distribution's Java on a host that has none. It stays when the block is removed, like any
// dependency.
type javaRuntime struct{}

var askJava = steps.Output{Script: "command -v java"}

func (javaRuntime) Queries() []plan.Query { return []plan.Query{askJava, steps.System{}} }

// Claim implements plan.Spec: nothing is owned.
func (javaRuntime) Claim() plan.Claim { return plan.Claim{} }

func (javaRuntime) Diff(in plan.Input) plan.Change {
	if found, _ := askJava.In(in.Facts); len(found.Stdout) > 0 {
		return plan.NoChange()
	}
	name := "java-headless"
	if sys, _ := (steps.System{}).In(in.Facts); sys.Packages == "apt" {
		name = "default-jre-headless"
	}
	return plan.Change{Action: plan.Create, Deltas: []plan.Delta{{Field: "package", After: name}},
		Why: []string{"ZooKeeper needs Java"},
		Ops: []plan.Operation{steps.Install{Packages: []steps.PackageSpec{{Name: name}}, Refresh: true, NoStart: true}}}
}
