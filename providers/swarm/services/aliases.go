package services

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// Services find each other by their names and aliases, on the networks that they share.

type attachment struct {
	Target  string
	Aliases []string
}

func attachments(spec object) []attachment { return as[[]attachment](get(spec, template+"Networks")) }

// namesFor returns the names by which the tasks of a client find those of a spec.
func namesFor(client, spec object) (names []string) {
	for _, a := range attachments(spec) {
		if slices.ContainsFunc(attachments(client), func(b attachment) bool { return a.Target == b.Target }) {
			names = append(append(names, text(spec, "Name")), a.Aliases...)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// mentions reports whether the variables or the command of a spec have a host name.
func mentions(spec object, name string) bool {
	words := encoded([]any{get(spec, container+"Env"), get(spec, container+"Args"), get(spec, container+"Command")})
	return regexp.MustCompile(`[^\w.-]` + regexp.QuoteMeta(name) + `[^\w.=-]`).MatchString(words)
}

// nameEffects names the services that no longer find one whose spec changes, and those whose names it also gets.
// They need no consent, because the same plan may change these services.
func nameEffects(services []service, have, want object) (effects []plan.Effect) {
	for _, other := range services {
		if other.name() == text(have, "Name") {
			continue
		}
		before, after := namesFor(other.Spec, have), namesFor(other.Spec, want)
		for _, name := range before {
			if !slices.Contains(after, name) && mentions(other.Spec, name) {
				effects = append(effects, plan.Effect{Kind: plan.Breaks, Object: "the service " + other.name(),
					Detail: fmt.Sprintf("it uses the name %s, which no longer leads to this app", name)})
			}
		}
		for _, name := range namesFor(want, other.Spec) {
			if slices.Contains(after, name) && !slices.Contains(before, name) {
				effects = append(effects, plan.Effect{Kind: plan.TakesOver, Object: "the name " + name,
					Detail: "the service " + other.name() + " has it too, so clients reach both"})
			}
		}
	}
	return effects
}

func (a App) nameEffects(f plan.Facts, have, want object) []plan.Effect {
	services, _ := read[[]service](a.Platform, f, a.everything().services) // Compare reports the errors
	names, _ := a.networkNames(f)
	services = slices.Clone(services)
	for i := range services {
		services[i].Spec = named(services[i].Spec, names)
	}
	return nameEffects(services, have, want)
}
