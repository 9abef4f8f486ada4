package kubernetes

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

// Feed gives a proxy block a service account that can only read where apps run. Hosts of the proxy that aren't nodes
// also get the routes to the pods of a bridge network.
func (c *Cluster) Feed(proxy *providers.Instance) (app.Feed, diag.List) {
	in := *proxy
	in.Addr += plan.Addr(fmt.Sprintf(".access[%q]", c.Lane))
	name := "clusterform-proxy-" + plan.Hash(fmt.Append(nil, c.Owner, " ", c.Namespace, " ", proxy.Addr))[:10]
	named := func(version, kind string, fields kube.Object) kube.Object {
		o := kube.Ref{Kind: kube.Kind{APIVersion: version, Name: kind}, Namespace: c.Namespace, Name: name}.New()
		maps.Copy(o, fields.Clone())
		return o
	}
	const rbac = "rbac.authorization.k8s.io"
	rules := providers.Map(slices.Sorted(maps.Keys(feed.KubernetesReads)), func(group string) kube.Object {
		return kube.Object{"apiGroups": []string{group}, "resources": feed.KubernetesReads[group],
			"verbs": []string{"list", "watch"}}
	})
	token := named("v1", "Secret", kube.Object{"type": "kubernetes.io/service-account-token"})
	token.Make("metadata.annotations")["kubernetes.io/service-account.name"] = name
	account, ds := c.objects(&in, &manifestBlock{}, []kube.Object{named("v1", "ServiceAccount", nil),
		named(rbac+"/v1", "ClusterRole", kube.Object{"rules": rules}), token,
		named(rbac+"/v1", "ClusterRoleBinding", kube.Object{
			"roleRef":  kube.Object{"apiGroup": rbac, "kind": "ClusterRole", "name": name},
			"subjects": []kube.Object{{"kind": "ServiceAccount", "namespace": c.Namespace, "name": name}}})})
	out := app.Feed{Kind: feed.Kubernetes, Resources: account, Login: func(file linux.File) plan.Spec {
		return login{file: file, cluster: c, token: token.Ref()}
	}}
	for _, h := range proxy.On {
		key := "routes to pods on " + h.Name
		if c.installed == nil || !c.installed.Bridged || c.NodePorts || in.World.Handles[key] != nil {
			continue
		} else if _, isNode := c.installed.Node(h.Name); !isNode {
			d := daemon.New(&in, h.Name, "network_", "", "")
			in.World.Handles[key] = c.installed.Network(d)
			out.Resources = append(out.Resources, d.Resources()...)
		}
	}
	return out, ds
}

// login is the file with the token of a proxy. Only the cluster can make the token, so the operation fetches it.
type login struct {
	file    linux.File // without content
	cluster *Cluster
	token   kube.Ref
}

func (l login) present() steps.File { return steps.File{Path: l.file.Path, Digest: true} }

func (l login) Queries() []plan.Query { return []plan.Query{l.present()} }

func (l login) Digest() string { return l.file.Path }

func (l login) Claim() plan.Claim {
	c := l.file.Claim()
	delete(c.Data, "sha256")
	return c
}

// secrets is a list that the token's own resource asks for.
func (l login) secrets() kube.List { return Owned(l.token.Kind, l.token.Namespace, l.cluster.Owner) }

// content is "" until the cluster has made the token.
func (l login) content(f plan.Facts) string {
	found, _ := l.secrets().In(f)
	server, _ := kube.Server{}.In(f)
	token, _ := base64.StdEncoding.DecodeString(found.ByName[l.token.Name].Text("data.token"))
	if len(token) == 0 {
		return ""
	}
	a := feed.Access{URLs: []string{server.URL}, CA: server.CA, ServerName: server.Name,
		Authorization: "Bearer " + string(token)}
	if own := l.cluster.installed; own != nil {
		a.URLs = nil
		for _, n := range own.Nodes[:len(own.ControlPlanes)] {
			a.URLs = append(a.URLs, "https://"+n.APIAddress())
		}
	}
	text, _ := json.Marshal(feed.KubernetesLogin{Access: a, Namespace: l.cluster.Namespace}) // strings only
	return string(text) + "\n"
}

func (l login) Diff(in plan.Input) plan.Change {
	have, _ := l.present().In(in.Facts)
	there := in.Lanes[l.cluster.Lane]
	c := plan.Change{Action: plan.Create, Deltas: []plan.Delta{{Field: "content", Secrecy: plan.Secret}}}
	switch _, read := l.secrets().In(there); {
	case have.Kind == steps.Absent:
	case !read || have.Digest == plan.Hash([]byte(l.content(there))):
		return plan.NoChange()
	default:
		c.Action, c.Why = plan.Update, []string{"the token or the servers of the cluster have changed"}
	}
	ask := []plan.Query{l.secrets(), kube.Server{}}
	made := steps.WaitFor{What: "the token of the proxy", Queries: ask,
		Until: func(f plan.Facts) (bool, string) { return l.content(f) != "", "the cluster hasn't made it yet" }}
	c.Ops = []plan.Operation{steps.Delegate{What: "write " + l.file.Path, Lane: l.cluster.Lane,
		Ops: []plan.Operation{made}, Ask: ask, Then: func(f plan.Facts) (plan.Operation, error) {
			return steps.WriteFile{Path: l.file.Path, Secret: secret.New(l.content(f)), Mode: 0o600,
				Owner: l.file.Owner}, nil
		}}}
	return c
}
