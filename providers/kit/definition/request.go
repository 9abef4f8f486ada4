package definition

import (
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Revealed returns a value as JSON with its sensitive values, for the body of a request.
func Revealed(v any, hidden map[string]secret.Text) string {
	var pairs []string
	for name, v := range hidden {
		pairs = append(pairs, string(Encoded(Withheld(name))), string(Encoded(v.Reveal())))
	}
	return strings.NewReplacer(pairs...).Replace(string(Encoded(v)))
}

// Images returns the container images that a definition names.
func Images(v any) (refs []string) {
	switch v := v.(type) {
	case JSON:
		for _, k := range slices.Sorted(maps.Keys(v)) {
			if ref, ok := v[k].(string); ok && k == "image" {
				refs = append(refs, ref)
			}
			refs = append(refs, Images(v[k])...)
		}
	case []any:
		for _, x := range v {
			refs = append(refs, Images(x)...)
		}
	}
	return refs
}

// Keys of a claim's data.
const NameKey, ServersKey, SecretsKey = "name", "servers", "sensitive"

// Data implements app.Workload.Data for a definition on the servers of an API.
func Data(name string, api steps.API, hidden map[string]secret.Text) map[string]string {
	urls := providers.Map(api.Servers, func(s steps.Server) string { return s.URL })
	data := map[string]string{NameKey: name, ServersKey: strings.Join(urls, " ")}
	if len(hidden) > 0 {
		data[SecretsKey] = strings.Join(slices.Sorted(maps.Keys(hidden)), " ")
	}
	return data
}

// Servers returns those in the data of a claim.
func Servers(c plan.Claim) []steps.Server {
	return providers.Map(strings.Fields(c.Data[ServersKey]), func(u string) steps.Server { return steps.Server{URL: u} })
}

// On reports whether a claim names one of the servers of an API.
func On(api steps.API, c plan.Claim) bool {
	urls := strings.Fields(c.Data[ServersKey])
	return slices.ContainsFunc(api.Servers, func(s steps.Server) bool { return slices.Contains(urls, s.URL) })
}

// Declared implements app.Workload.Declared.
func Declared(def JSON, hidden map[string]secret.Text) string {
	var out strings.Builder
	out.WriteString(string(Encoded(def)))
	for _, name := range slices.Sorted(maps.Keys(hidden)) {
		out.WriteString("\n" + name + "=" + hidden[name].Reveal())
	}
	return out.String()
}

// Owner returns the configuration that a definition is labelled for, "" for none.
func Owner(def JSON) string {
	name, _ := Member(def, "labels")[OwnerLabel].(string)
	return name
}
