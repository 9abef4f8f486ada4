package kubernetes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps/kube"
)

// Ingress controllers and load balancers take their settings from annotations. On an Ingress, one that no table here
// knows may restrict access.

const (
	loadBalancer     = "LoadBalancer"
	everybody        = "0.0.0.0/0"
	rangesAnnotation = "service.beta.kubernetes.io/load-balancer-source-ranges"
)

var (
	// restricting matches the annotations for logins, networks, client certificates, HTTPS, and the snippets,
	// middlewares and plugins that may do any of that.
	restricting = lazy.Compile(`/(auth-(type|url|tls-secret)|(ip_)?(white|allow|deny|black)-?list.*|` +
		`inbound-cidrs|.*ssl-redirect|.*-snippet|router\.middlewares|plugins)$`)
	// allowList and denyList match those whose values are networks, separated by commas.
	allowList = lazy.Compile(`/((ip_)?(white|allow)-?list.*|inbound-cidrs)$`)
	denyList  = lazy.Compile(`/(deny|black)-?list.*$`)
	// placing matches those that choose the network or the firewall of a load balancer, so that any other value may
	// admit more clients. Sources: the pages of AWS, Azure, Google Cloud, Oracle, OpenStack and MetalLB on Services.
	placing = lazy.Compile(`(?i)/.*(internal|private|scheme|security-groups|address-pool|subnets?|acl-|` +
		`firewall|allowed-|deny-all|disable-public)`)
	// privateValue and publicValue match values that say where a load balancer is, whatever their annotation is.
	privateValue = lazy.Compile(`(?i)\b(internal|private|intranet)\b`)
	publicValue  = lazy.Compile(`(?i)^(|false|external|public|internet(-facing)?)$`)
	// switchValue matches values that turn a feature on or off.
	switchValue = lazy.Compile(`(?i)^(true|false|on|off|yes|no)$`)
	// certificate matches those with which a load balancer ends TLS.
	certificate = lazy.Compile(`/.*(ssl-cert|certificate-id|tls-secret)`)
	// harmless matches the records of tools, and the settings for timeouts, buffers, balancing and checks.
	harmless = lazy.Compile(`^(clusterform[./]|(kubectl\.kubernetes\.io|meta\.helm\.sh|cert-manager\.io|` +
		`external-dns\.alpha\.kubernetes\.io|argocd\.argoproj\.io|prometheus\.io)/)|` +
		`(^|/)(description|.*timeout.*|proxy-(body-size|buffer.*|next-upstream.*)|affinity.*|session-cookie-.*|` +
		`load-balance|upstream-hash-by|healthcheck-.*)$`)
)

// protections names what is known to restrict access to an Ingress.
func protections(ingress kube.Object) (names []string) {
	for key, value := range ingress.Part("metadata.annotations") {
		if restricting.MatchString(key) && value != "false" && value != "" {
			names = append(names, key)
		}
	}
	route := ingress.Part("spec.tls")
	if len(ingress.Items("spec.tls")) > 0 || route != nil {
		names = append(names, "TLS")
	}
	if route != nil && route["insecureEdgeTerminationPolicy"] != "Allow" {
		names = append(names, "the Route's ssl-redirect")
	}
	return providers.SortedSet(names)
}

// waived reports whether an annotation names the authority for client certificates, while another one admits clients
// without any. ingress-nginx demands them by default.
func waived(ingress kube.Object, key string) bool {
	prefix, found := strings.CutSuffix(key, "/auth-tls-secret")
	mode := ingress.Annotation(prefix + "/auth-tls-verify-client")
	return found && (mode == "off" || strings.HasPrefix(mode, "optional"))
}

// lostProtections names what restricts access to an Ingress, or may do so, and not to the next one.
func lostProtections(old, next kube.Object) (lost []string) {
	kept := protections(next)
	before := old.Part("metadata.annotations")
	after := next.Part("metadata.annotations")
	for _, name := range protections(old) {
		if !slices.Contains(kept, name) || admitsMore(name, networksIn(before[name]), networksIn(after[name])) ||
			waived(next, name) && !waived(old, name) {
			lost = append(lost, name)
		}
	}
	for key, value := range before {
		_, stays := after[key]
		isSwitch := switchValue.MatchString(old.Annotation(key))
		known := restricting.MatchString(key) || harmless.MatchString(key) || places(key, old.Annotation(key))
		if !known && (!stays || isSwitch && after[key] != value) {
			lost = append(lost, key+" (unknown; it may restrict access)")
		}
	}
	// Another controller may listen elsewhere, and ignores the annotations of this one.
	class := classOf(old)
	if class != "" && class != classOf(next) && (kept != nil || privateValue.MatchString(class)) {
		lost = append(lost, "the class "+class)
	}
	if next != nil && kindOf(old) != kindOf(next) {
		lost = append(lost, gates(old)...)
	}
	return providers.SortedSet(append(lost, misplaced(old, next)...))
}

func classOf(ingress kube.Object) string {
	return cmp.Or(ingress.Text("spec.ingressClassName"), ingress.Annotation("kubernetes.io/ingress.class"))
}

// places reports whether an annotation keeps a load balancer from some clients.
func places(key, value string) bool {
	return !harmless.MatchString(key) && !restricting.MatchString(key) && !publicValue.MatchString(value) &&
		(placing.MatchString(key) || privateValue.MatchString(value))
}

// misplaced names the annotations that place a load balancer, and that the next object lacks or changes.
func misplaced(old, next kube.Object) (lost []string) {
	for key := range old.Part("metadata.annotations") {
		if places(key, old.Annotation(key)) && !strings.EqualFold(old.Annotation(key), next.Annotation(key)) {
			lost = append(lost, key)
		}
	}
	return lost
}

// lostByBalancer names what restricts access to a Service, and not to the load balancer of the next one.
func lostByBalancer(old, next kube.Object) []string {
	if next.Text("spec.type") != loadBalancer {
		return nil
	}
	lost := misplaced(old, next)
	for key := range old.Part("metadata.annotations") {
		if certificate.MatchString(key) && next.Annotation(key) == "" {
			lost = append(lost, key)
		}
	}
	if class := old.Text("spec.loadBalancerClass"); class != "" && class != next.Text("spec.loadBalancerClass") {
		lost = append(lost, "loadBalancerClass")
	}
	name, before := sourceRanges(old)
	if _, after := sourceRanges(next); !slices.Contains(before, everybody) && !covers(before, after) {
		lost = append(lost, name)
	}
	return providers.SortedSet(lost)
}

// sourceRanges returns the networks that a load balancer admits, and the setting that has them. Source:
// GetLoadBalancerSourceRanges in pkg/api/v1/service.
func sourceRanges(service kube.Object) (setting string, networks []string) {
	if networks = texts(service.Get("spec.loadBalancerSourceRanges")); networks != nil {
		return "loadBalancerSourceRanges", networks
	}
	return rangesAnnotation, networksIn(cmp.Or(service.Annotation(rangesAnnotation), everybody))
}

// texts returns the items of a list of strings.
func texts(list any) []string {
	items, _ := list.([]any)
	return providers.Map(items, func(item any) string { return strings.TrimSpace(fmt.Sprint(item)) })
}

func networksIn(value any) []string {
	return strings.FieldsFunc(fmt.Sprint(value), func(c rune) bool { return c == ',' || c == ' ' || c == '\n' })
}

// admitsMore reports whether the new networks of an annotation admit further clients.
func admitsMore(annotation string, before, after []string) bool {
	return allowList.MatchString(annotation) && !covers(before, after) ||
		denyList.MatchString(annotation) && !covers(after, before)
}

// covers reports whether some networks contain all of some others.
func covers(outer, inner []string) bool {
	return !slices.ContainsFunc(inner, func(n string) bool {
		within := len(outer) > 0 && table.Network(n).IsValid() && table.Admits(outer, n)
		return !within && !slices.Contains(outer, n)
	})
}

const enforceLabel = "pod-security.kubernetes.io/enforce"

// podSecurityLevels are the Pod Security Standards that forbid something, the strictest last.
var podSecurityLevels = []string{"baseline", "restricted"}

var namespaceIsUnconfined = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "A namespace enforces a weaker Pod Security Standard."}

// unconfined returns the effect of a namespace that admits more pods than before.
func (t transition) unconfined() []plan.Effect {
	level := t.before.Label(enforceLabel)
	if slices.Index(podSecurityLevels, t.after.Label(enforceLabel)) >= slices.Index(podSecurityLevels, level) {
		return nil
	}
	return []plan.Effect{namespaceIsUnconfined.On(t.before.Title(), "it loses the Pod Security Standard "+level,
		"Keep the label "+enforceLabel+".")}
}
