package zookeeper

import (
	"maps"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// Servers before 3.5.3 may have kept a log and never a snapshot. Later versions fail to start
// with such data unless snapshot.trust.empty allows it (3.5.6 and later;
// FileTxnSnapLog.restore, ZOOKEEPER-3056). They write a snapshot when they start. After that
// the key is removed again, because it would hide a real loss of data (zookeeperAdmin.md).

const trustEmpty = "snapshot.trust.empty"

// onlyLogs reports whether a host has transactions and no snapshot.
func (e *ensemble) onlyLogs(f plan.Facts) bool {
	logs := false
	for _, dir := range versionDirs(e.dataDir, e.dataLogDir) {
		l, _ := steps.Listing{Path: dir}.In(f)
		for _, x := range l.Entries {
			if strings.HasPrefix(x.Name, "snapshot.") {
				return false
			}
			logs = logs || strings.HasPrefix(x.Name, "log.")
		}
	}
	return logs
}

// since reports whether a version of the package is that release or a later one. A version that
// can't be read counts as later.
func since(v, release string) bool {
	have, err := version.NewVersion(linux.UpstreamVersion(v))
	return err != nil || have.GreaterThanOrEqual(version.Must(version.NewVersion(release)))
}

// comes returns the version of a host's package after the plan, "" if it isn't known, and
// whether the plan changes it.
func comes(pkg linux.Package, f plan.Facts) (v string, changes bool) {
	have, _ := pkg.Queries()[0].(steps.Package).In(f)
	for _, d := range pkg.Diff(plan.Input{Facts: f}).Deltas {
		if d.Field == "version" {
			return d.After, true
		}
	}
	return have.Version, false
}

// stage is a state of the ensemble on the way to the declared one, in which zoo.cfg has
// other keys.
type stage struct {
	title, why string
	config     map[string]string
}

// with is the ensemble with other keys in zoo.cfg.
func (e *ensemble) with(config map[string]string) *ensemble {
	then := *e
	then.extra, then.secret = config, e.secret || keys().hides(config)
	return &then
}

// trusting lets servers start without a snapshot in the first of the stages, or in an
// additional one. If all servers have a snapshot, the stages stay as they are. packages are the
// package specs by host.
func (e *ensemble) trusting(in *providers.Instance, b *Block, stages []stage, packages map[string]linux.Package, facts map[string]plan.Facts) ([]stage, diag.List) {
	if e.extra[trustEmpty] == "true" || e.pkg == "" {
		return stages, nil
	}
	first := stage{config: e.extra}
	rest := stages
	if len(stages) > 0 {
		first, rest = stages[0], stages[1:]
	}
	first.config = maps.Collect(maps.All(first.config))
	first.config[trustEmpty] = "true"
	then := e.with(first.config)
	needed := false
	for _, s := range e.servers {
		f := facts[s.host]
		if f == nil || !e.onlyLogs(f) {
			continue
		}
		v, changes := "", true // an archive doesn't tell its version
		if e.pkg != archive {
			v, changes = comes(packages[s.host], f)
		}
		switch cfg, _ := e.running().In(f); {
		case !since(v, "3.5.3"):
			continue
		case !since(v, "3.5.6"):
			return nil, diag.Errorf(b.Version.Place(in.Range), "ZooKeeper would not start", "The server on %s has a transaction log and no snapshot, as 3.4 leaves it. ZooKeeper %s doesn't start with that. Install 3.5.6 or later.", s.host, v)
		case !changes && then.declares(cfg) && e.serving(f):
			return nil, diag.Errorf(b.Config.Place(in.Range), "ZooKeeper has no snapshot yet", "The server on %s was upgraded and has written no snapshot so far. Without %s it wouldn't start again. Set it in config until there is a file snapshot.* in %s/version-2: config = { %q = true }.", s.host, trustEmpty, e.dataDir, trustEmpty)
		}
		needed = true
	}
	if !needed {
		return stages, nil
	}
	first.title = strings.TrimPrefix(first.title+"; servers start without a snapshot", "; ")
	first.why = strings.TrimSpace(first.why + " ZooKeeper 3.4 may have kept a log and no snapshot, with which later versions don't start. In this pass they do (" + trustEmpty + "), and write one.")
	return append([]stage{first}, rest...), nil
}

// pass returns the pass that brings the hosts to a stage.
func (e *ensemble) pass(in *providers.Instance, b *Block, src *source.Source, hosts []*providers.Host, s stage) (plan.Pass, diag.List) {
	then := e.with(s.config)
	p := plan.Pass{Title: s.title, Why: s.why, Groups: []*plan.Group{then.group(in)}}
	if src != nil {
		src = src.Again()
	}
	for _, h := range hosts {
		p.Resources = append(p.Resources, then.resources(in, b, h, src)...)
	}
	return p, then.readable(in, b)
}

// sequence has the passes before the declared state.
func (e *ensemble) sequence(in *providers.Instance, b *Block, src *source.Source, hosts []*providers.Host, declared []*plan.Resource) *plan.Sequence {
	packages := map[string]linux.Package{}
	for _, r := range declared {
		if p, ok := r.Spec.(linux.Package); ok {
			packages[r.Lane] = p
		}
	}
	q := e.readersFirst(in)
	readers := q.Passes
	q.Passes = func(facts map[string]plan.Facts) ([]plan.Pass, diag.List) {
		out, ds := readers(facts)
		stages, more := e.trusting(in, b, e.quorumStages(packages, facts), packages, facts)
		ds = append(ds, more...)
		from := e
		if e.clientsMove(facts) {
			from = e.with(e.extra)
			from.unbound = true
			stages = append(stages, stage{"clients learn the private addresses", "Servers that listen only on their " +
				"private address would lose their clients. In this pass they still listen on all.", e.extra})
		}
		for _, s := range stages {
			p, more := from.pass(in, b, src, hosts, s)
			out, ds = append(out, p), append(ds, more...)
		}
		return out, ds
	}
	return q
}
