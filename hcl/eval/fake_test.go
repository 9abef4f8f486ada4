package eval

import (
	"fmt"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
)

// fakeSpec claims something and does nothing.
type fakeSpec struct{ claim plan.Claim }

func (fakeSpec) Queries() []plan.Query          { return nil }
func (fakeSpec) Diff(plan.Input) plan.Change    { return plan.NoChange() }
func (f fakeSpec) Claim() plan.Claim            { return f.claim }
func fakeClaim(kind, id string) plan.Spec       { return fakeSpec{plan.Claim{Kind: kind, ID: id}} }
func fakeOrphan(c plan.Orphan) plan.Spec        { return fakeSpec{c.Claim} }
func lanes(in *providers.Instance) (l []string) { return names(in.On) }

func names(hs []*providers.Host) (out []string) {
	for _, h := range hs {
		out = append(out, h.Name)
	}
	return out
}

type fakeFile struct {
	Path    providers.Attr[string]            `cf:"path,required" doc:"where"`
	Content providers.Attr[providers.Text]    `cf:"content" doc:"what"`
	Mode    providers.Attr[providers.Mode]    `cf:"mode" doc:"mode"`
	Owner   providers.Attr[string]            `cf:"owner" doc:"owner"`
	Tags    providers.Attr[map[string]string] `cf:"tags" doc:"tags"`
	Any     providers.Attr[cty.Value]         `cf:"any" doc:"anything"`
	Key     providers.Attr[secret.Text]       `cf:"key" doc:"always secret"`
	Hidden  providers.Attr[bool]              `cf:"sensitive" doc:"whether the content is secret"`
}

type fakeDropIn struct {
	Name string `cf:",label"`
}

type fakeSource struct {
	Deb []fakeDeb `cf:"deb,block"`
}

type fakeDeb struct {
	URL    providers.Attr[string] `cf:"url,required"`
	SHA256 providers.Attr[string] `cf:"sha256"`
}

type fakeZooKeeper struct {
	Hosts providers.Attr[providers.Hosts] `cf:"hosts,required"`
}

type fakeMesos struct {
	Version   providers.Attr[string]        `cf:"version,required"`
	Source    providers.Attr[providers.Ref] `cf:"source"`
	ZooKeeper providers.Attr[providers.Ref] `cf:"zookeeper,required"`
	Masters   *fakeMasters                  `cf:"masters,block"`
	Agents    []fakeAgents                  `cf:"agents,block"`
	SSL       *fakeSSL                      `cf:"ssl,block"`
	Creds     []fakeCredential              `cf:"credential,block"`
	ACLs      []fakeACL                     `cf:"acl,block"`
	Rollout   *fakeRollout                  `cf:"rollout,block"`
}

type fakeMasters struct {
	Hosts  providers.Attr[providers.Hosts]   `cf:"hosts,required"`
	Quorum providers.Attr[int]               `cf:"quorum"`
	Flags  providers.Attr[map[string]string] `cf:"flags"`
}

type fakeAgents struct {
	Name           string                               `cf:",label"`
	Range          diag.Range                           `cf:",range"`
	Hosts          providers.Attr[providers.Hosts]      `cf:"hosts,required"`
	Containerizers providers.Attr[providers.StringList] `cf:"containerizers"`
	Isolators      providers.Attr[providers.StringList] `cf:"isolators"`
	Attributes     providers.Attr[map[string]string]    `cf:"attributes"`
	Resources      providers.Attr[cty.Value]            `cf:"resources"`
	Flags          providers.Attr[map[string]string]    `cf:"flags"`
}

type fakeSSL struct {
	Certificate providers.Attr[providers.Text] `cf:"certificate"`
	Key         providers.Attr[providers.Text] `cf:"key"`
}

type fakeCredential struct {
	Name   string                         `cf:",label"`
	Secret providers.Attr[providers.Text] `cf:"secret,required"`
}

type fakeACL struct {
	Action     string                               `cf:",label"`
	Principals providers.Attr[providers.StringList] `cf:"principals"`
	Roles      providers.Attr[providers.StringList] `cf:"roles"`
}

type fakeRollout struct {
	MaxUnavailable providers.Attr[string]             `cf:"max_unavailable"`
	Canary         providers.Attr[int]                `cf:"canary"`
	DrainTimeout   providers.Attr[providers.Duration] `cf:"drain_timeout"`
}

// fakeProviders are enough of the real ones to load examples.
func fakeProviders() []providers.Provider {
	file := providers.Define("file", "A file.", true, func(in *providers.Instance, f *fakeFile) (providers.Expansion, diag.List) {
		var x providers.Expansion
		for _, l := range lanes(in) {
			x.Resources = append(x.Resources, in.Resource("", l, fakeClaim("file", f.Path.V)))
		}
		return x, nil
	})
	service := providers.Define("service", "A service.", true, func(in *providers.Instance, f *struct {
		Unit  providers.Attr[string]               `cf:"unit"`
		On    providers.Attr[providers.StringList] `cf:"restart_on"`
		Parts []fakeDropIn                         `cf:"drop_in,block"`
	}) (providers.Expansion, diag.List) {
		x := providers.Expansion{Exports: map[string]cty.Value{"unit": cty.StringVal(f.Unit.Or(in.Label))}}
		for _, l := range lanes(in) {
			x.Resources = append(x.Resources, in.Resource("", l, fakeClaim("service", f.Unit.Or(in.Label))))
			for _, d := range f.Parts {
				x.Resources = append(x.Resources, in.Resource(fmt.Sprintf("drop_in[%q]", d.Name), l, fakeClaim("drop_in", d.Name)))
			}
		}
		return x, nil
	})
	source := providers.Define("package_source", "Packages.", false, func(in *providers.Instance, s *fakeSource) (providers.Expansion, diag.List) {
		return providers.Expansion{Handle: s}, nil
	})
	zk := providers.Define("zookeeper", "An ensemble.", false, func(in *providers.Instance, z *fakeZooKeeper) (providers.Expansion, diag.List) {
		x := providers.Expansion{Handle: z, Exports: map[string]cty.Value{"url": cty.StringVal("zk://" + in.Label)}}
		for _, h := range z.Hosts.V {
			x.Resources = append(x.Resources, in.Resource(fmt.Sprintf("server[%q]", h), h, fakeClaim("service", "zookeeper")))
		}
		return x, nil
	}).Exporting(map[string]string{"url": "its address"})
	mesos := providers.Define("mesos", "A cluster.", false, func(in *providers.Instance, m *fakeMesos) (providers.Expansion, diag.List) {
		x := providers.Expansion{
			Exports:  map[string]cty.Value{"name": cty.StringVal(in.Label)},
			Deferred: map[string]providers.Deferred{"leader_url": {Type: cty.String}},
		}
		if _, ok := in.World.Handles[m.ZooKeeper.V.ID].(*fakeZooKeeper); !ok {
			return x, diag.Errorf(m.ZooKeeper.At, "Invalid value", "A zookeeper block is needed here, and %s is none.", m.ZooKeeper.V.ID)
		}
		if m.Masters != nil {
			if q := m.Masters.Quorum; q.Set && q.V*2 <= len(m.Masters.Hosts.V) {
				return x, diag.Errorf(q.At, "Quorum doesn't match the number of masters", "%d masters need more than %d.", len(m.Masters.Hosts.V), q.V)
			}
			for _, h := range m.Masters.Hosts.V {
				x.Resources = append(x.Resources, in.Resource(fmt.Sprintf("master[%q]", h), h, fakeClaim("service", "mesos-master")))
			}
		}
		for _, g := range m.Agents {
			for _, h := range g.Hosts.V {
				x.Resources = append(x.Resources, in.Resource(fmt.Sprintf("agent[%q]", h), h, fakeClaim("service", "mesos-slave")))
			}
		}
		return x, nil
	}).Exporting(map[string]string{"name": "its label", "leader_url": "who leads"})
	return []providers.Provider{{
		Name: "fake", Blocks: []providers.Block{file, service, source, zk, mesos},
		Orphans: map[string]func(plan.Orphan) plan.Spec{"file": fakeOrphan},
	}}
}
