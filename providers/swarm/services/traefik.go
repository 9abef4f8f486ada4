package services

import (
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/providers/swarm"
)

// Many swarms have a Traefik that no block declares. It takes logins and allowed networks from the labels of services.

var (
	// traefikScope matches the part of a label that names a router or a middleware of Traefik 2.
	traefikScope = lazy.Compile(`^traefik\.(http|tcp|udp)\.(routers|middlewares|services)\.[^.]+\.`)
	// With further items, the lists of protections admit fewer clients, and those of entrances more.
	protectionList = lazy.Compile(`\.middlewares$`)
	entranceList   = lazy.Compile(`\.(entrypoints|sourcerange|whitelistsourcerange|tags)$`)
	clientRule     = lazy.Compile(`\b(ClientIP|Headers?(Regexp)?)\([^)]*\)`)
)

func traefikLabels(spec object) map[string]string {
	return swarm.TraefikLabels(as[map[string]string](get(spec, "Labels")),
		as[map[string]string](get(spec, container+"Labels")))
}

// sharesRule reports whether Traefik sends the same requests to two services.
func sharesRule(a, b map[string]string) bool {
	for name, rule := range a {
		if strings.HasSuffix(name, ".rule") && slices.Contains(slices.Collect(maps.Values(b)), rule) {
			return true
		}
	}
	return false
}

var traefikProtectionLost = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "An app loses a label of Traefik that may restrict access, such as a middleware, or gains entry points or " +
		"allowed networks. Or a new app has the rule of a service without its protections."}

// unprotected returns the effect of Traefik serving a spec in place of others.
func (a App) unprotected(want object, olds ...object) []plan.Effect {
	var lost []string
	for _, old := range olds {
		lost = append(lost, lostLabels(traefikLabels(old), traefikLabels(want))...)
	}
	if lost == nil {
		return nil
	}
	return []plan.Effect{traefikProtectionLost.On("the routes of Traefik to "+a.name,
		"they lose or weaken "+strings.Join(providers.SortedSet(lost), ", ")+", which may restrict access",
		"Keep these labels, or remove all labels of the router.")}
}

// lostLabels names the labels that may restrict access before, and do so less or not at all afterwards.
func lostLabels(before, after map[string]string) (lost []string) {
	if len(after) == 0 || (table.Settings{}).ReadLabels(after, 0, 0).DisabledBy != "" {
		return nil
	}
	for _, name := range (table.Settings{}).ReadLabels(before, 0, 0).Unknown {
		weaker := func(next string) bool { return admitsMore(name, before[name], after[next]) }
		if slices.ContainsFunc(counterparts(name, before, after), weaker) {
			lost = append(lost, name)
		}
	}
	return lost
}

// counterparts returns the names that a label has afterwards. A router that ends may go on as any of the new ones, and
// Traefik disables a router whose middleware has ended.
func counterparts(name string, before, after map[string]string) (names []string) {
	scopes := func(labels map[string]string) []string {
		return providers.SortedSet(providers.Map(slices.Collect(maps.Keys(labels)), traefikScope.FindString))
	}
	scope := traefikScope.FindString(name)
	if scope == "" || slices.Contains(scopes(after), scope) {
		return []string{name}
	}
	for _, next := range scopes(after) {
		if strings.Contains(scope, ".routers.") && strings.Contains(next, ".routers.") &&
			!slices.Contains(scopes(before), next) {
			names = append(names, next+strings.TrimPrefix(name, scope))
		}
	}
	return names
}

// admitsMore compares two values of a label; "" stands for none. Other passwords or addresses are no loss.
func admitsMore(name, before, after string) bool {
	items := func(list string) []string {
		return strings.FieldsFunc(list, func(c rune) bool { return c == ',' || c == ' ' })
	}
	switch {
	case strings.HasSuffix(name, ".rule"):
		return slices.ContainsFunc(clientRule.FindAllString(before, -1), func(condition string) bool {
			return !strings.Contains(after, condition)
		})
	case after == "", strings.EqualFold(before, "true") && !strings.EqualFold(after, "true"):
		return before != ""
	case protectionList.MatchString(name):
		kept := items(after)
		return slices.ContainsFunc(items(before), func(item string) bool { return !slices.Contains(kept, item) })
	case entranceList.MatchString(name):
		return slices.ContainsFunc(items(after), func(item string) bool {
			within := table.Network(item).IsValid() && table.Admits(items(before), item)
			return !within && !slices.Contains(items(before), item)
		})
	}
	return false
}
