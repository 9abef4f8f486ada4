package kubernetes

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps/kube"
)

// Ingress controllers take their settings from annotations. One that no table here knows may restrict access.

var (
	// restricting matches the annotations for logins, networks, client certificates, HTTPS, and the snippets,
	// middlewares and plugins that may do any of that.
	restricting = regexp.MustCompile(`/(auth-(type|url|tls-secret)|(white|allow|deny|black)-?list.*|inbound-cidrs|` +
		`.*ssl-redirect|.*-snippet|router\.middlewares|plugins)$`)
	// allowList and denyList match those whose values are networks, separated by commas.
	allowList = regexp.MustCompile(`/((white|allow)-?list.*|inbound-cidrs)$`)
	denyList  = regexp.MustCompile(`/(deny|black)-?list.*$`)
	// harmless matches the records of tools, and the settings for timeouts, buffers, balancing and checks.
	harmless = regexp.MustCompile(`^(clusterform[./]|(kubectl\.kubernetes\.io|meta\.helm\.sh|cert-manager\.io|` +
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
	if len(ingress.Items("spec.tls")) > 0 {
		names = append(names, "TLS")
	}
	return providers.SortedSet(names)
}

// lostProtections names what restricts access to an Ingress, or may do so, and not to the next one.
func lostProtections(old, next kube.Object) (lost []string) {
	kept := protections(next)
	before := old.Part("metadata.annotations")
	after := next.Part("metadata.annotations")
	for _, name := range protections(old) {
		if !slices.Contains(kept, name) || admitsMore(name, networksIn(before[name]), networksIn(after[name])) {
			lost = append(lost, name)
		}
	}
	for key, value := range before {
		_, stays := after[key]
		isSwitch := value == "true" || value == "false"
		if !restricting.MatchString(key) && !harmless.MatchString(key) && (!stays || isSwitch && after[key] != value) {
			lost = append(lost, key+" (unknown; it may restrict access)")
		}
	}
	return providers.SortedSet(lost)
}

func networksIn(value any) []string {
	return strings.FieldsFunc(fmt.Sprint(value), func(c rune) bool { return c == ',' || c == ' ' || c == '\n' })
}

// admitsMore reports whether the new networks of an annotation admit further clients.
func admitsMore(annotation string, before, after []string) bool {
	covers := func(outer, inner []string) bool {
		return !slices.ContainsFunc(inner, func(n string) bool {
			return !slices.Contains(outer, n) && !(table.Network(n).IsValid() && table.Admits(outer, n))
		})
	}
	return allowList.MatchString(annotation) && !covers(before, after) ||
		denyList.MatchString(annotation) && !covers(after, before)
}
