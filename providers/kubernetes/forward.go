package kubernetes

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

const forwardKind = "kubernetes-zones"

// The objects of CoreDNS, as in "Customizing DNS Service" of Kubernetes.
const coreDNS = "coredns"

var (
	dnsSettings = kube.List{Kind: kube.Kind{APIVersion: "v1", Name: "ConfigMap"}, Namespace: "kube-system",
		Name: coreDNS}
	dnsServers = kube.List{Kind: kube.Kind{APIVersion: "apps/v1", Name: "Deployment"}, Namespace: "kube-system",
		Name: coreDNS}
)

// Forward makes the cluster's CoreDNS ask a proxy for some zones.
func (c *Cluster) Forward(proxy *providers.Instance, zones, servers []string) []*plan.Resource {
	if c.ownDNS {
		return nil
	}
	r := c.resource(proxy, fmt.Sprintf("zones[%q]", c.Lane), forward{owner: c.Owner, zones: zones, servers: servers})
	r.Needs = []string{c.Lane}
	return []*plan.Resource{r}
}

// forward is a section of the Corefile, the rest of which belongs to others. Without zones, it is to be removed.
type forward struct {
	owner          string
	zones, servers []string
}

func removeForward(c plan.Orphan) plan.Spec { return forward{owner: c.ID} }

func (s forward) Queries() []plan.Query { return []plan.Query{dnsSettings, dnsServers} }
func (s forward) Claim() plan.Claim     { return plan.Claim{Kind: forwardKind, ID: s.owner} }
func (s forward) Digest() string        { return s.section() }

// mark is an unused zone in the server block of a configuration. Unlike a comment, it survives an upgrade by kubeadm,
// which parses the file and writes it again.
func (s forward) mark() string {
	return fmt.Sprintf("clusterform-%.8s.invalid", plan.Hash([]byte(s.owner)))
}

// section has no cache, so that answers don't outlive their TTL.
func (s forward) section() string {
	if s.zones == nil {
		return ""
	}
	return fmt.Sprintf("%s:53 %s:53 {\n    errors\n    forward . %s\n}\n", strings.Join(s.zones, ":53 "), s.mark(),
		strings.Join(s.servers, " "))
}

// split returns the section that the Corefile has, and the rest.
func (s forward) split(corefile string) (section, rest string) {
	own := lazy.Compile(`(?m)^[^\n{}#]*` + regexp.QuoteMeta(s.mark()) + `:53\s*\{([^{}]|\{[^{}]*\})*\}\n?`)
	return strings.Join(own.FindAllString(corefile, -1), ""), own.ReplaceAllString(corefile, "")
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// obstacle says why the section can't be added to the rest of a Corefile.
func (s forward) obstacle(rest string) string {
	const remedy = " To forward the zones yourself, set forward_names = false in the kubernetes block."
	for _, zone := range s.zones {
		if rest == "" {
			return "The cluster has no Corefile in the ConfigMap coredns of kube-system." + remedy
		}
		served := lazy.Compile(`(?mi)^([^#{\n]*[ \t,/])?` + regexp.QuoteMeta(zone) + `\.?(:53)?([ \t,][^{\n]*)?\{`)
		if served.MatchString(rest) {
			return fmt.Sprintf("The Corefile already has a block for %s, and CoreDNS doesn't start with two. "+
				"Remove it.%s", zone, remedy)
		}
	}
	return ""
}

// loaded returns the annotation of CoreDNS's pods that says which section they have started with.
func (s forward) loaded() (name string, value any) {
	if s.zones != nil {
		value = plan.Hash([]byte(s.section()))
	}
	return Bookkeeping + s.mark(), value
}

func (s forward) restarted(deployment kube.Object) bool {
	name, value := s.loaded()
	return deployment == nil || deployment.Part("spec.template.metadata.annotations")[name] == value
}

func (s forward) Diff(in plan.Input) plan.Change {
	settings, asked := dnsSettings.In(in.Facts)
	servers, _ := dnsServers.In(in.Facts)
	have, rest := s.split(settings.ByName[coreDNS].Text("data.Corefile"))
	delta := plan.Delta{Field: "Corefile", Before: oneLine(have), After: oneLine(s.section())}
	c := plan.Change{Action: plan.Update, Deltas: []plan.Delta{delta}, Risk: plan.Risk{Level: plan.Reload},
		Notes: []string{"the pods of CoreDNS are replaced in a rolling update"}}
	switch why := s.obstacle(rest); {
	case !asked:
		return plan.Change{Action: plan.Unknown}
	case why != "" && settings.Path != "": // a cluster that is yet to be installed has no kinds
		return plan.Change{Action: plan.None, Refusal: plan.Impossible(why)}
	case delta.Before == delta.After && s.restarted(servers.ByName[coreDNS]):
		return plan.NoChange()
	case s.zones == nil:
		c.Action = plan.Delete
	case have == "":
		c.Action = plan.Create
	case delta.Before == delta.After:
		c.Deltas, c.Why = nil, []string{"CoreDNS may not have loaded its settings"}
	}
	c.Ops = []plan.Operation{steps.Call{What: "change the zones of CoreDNS", Watch: s.Queries(), Next: s.next,
		Timeout: 10 * time.Minute, Hint: "Look at its pods: kubectl -n kube-system describe deployment coredns"}}
	return c
}

// next restarts CoreDNS, because nothing tells when its pods have reloaded a changed file.
func (s forward) next(f plan.Facts, t steps.Turn) steps.Move {
	settings, _ := dnsSettings.In(f)
	servers, _ := dnsServers.In(f)
	configMap, deployment := settings.ByName[coreDNS], servers.ByName[coreDNS]
	have, rest := s.split(configMap.Text("data.Corefile"))
	patch := kube.Object{}
	switch why := s.obstacle(rest); {
	case t.Expired:
		return steps.Move{}
	case why != "":
		return steps.Move{Needs: why}
	case oneLine(have) != oneLine(s.section()):
		patch.Set("metadata.resourceVersion", configMap.Text("metadata.resourceVersion"))
		patch.Set("data.Corefile", strings.TrimSuffix(rest, "\n")+"\n"+s.section())
		return steps.Move{Send: settings.Patch(coreDNS, patch)}
	case !s.restarted(deployment):
		name, value := s.loaded()
		patch.Make("spec.template.metadata.annotations")[name] = value
		return steps.Move{Send: servers.Patch(coreDNS, patch)}
	case deployment == nil || s.zones == nil:
		return steps.Move{Done: true}
	}
	lacks, _ := progress(deployment)
	return steps.Move{Done: lacks == "", State: lacks}
}
