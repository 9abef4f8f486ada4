package chronos

import (
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/mesos/survey"
)

// Chronos often runs in a container or as an app, so only the masters know where it is.

// roots are those of the API in version 3, and before it.
var roots = []string{"/v1/scheduler", "/scheduler"}

func registered(s *providers.Survey) []survey.Framework {
	return providers.Filter(survey.Frameworks(s), func(f survey.Framework) bool {
		return strings.Contains(strings.ToLower(f.Name), blockName)
	})
}

// candidates returns the APIs that a framework may have.
func candidates(f survey.Framework) (out []*Platform) {
	for _, root := range roots {
		if p := at(strings.TrimSuffix(f.URL, "/") + root); p.api.Servers != nil {
			p.hosts, out = []string{f.Via}, append(out, p)
		}
	}
	return out
}

func askNothing(*providers.Survey, string) []plan.Query { return nil }

var servers = &providers.Recognise{Ask: askNothing, AskLast: askServers, Find: findServers}

func askServers(s *providers.Survey) map[string][]plan.Query {
	out := map[string][]plan.Query{}
	for _, f := range registered(s) {
		for _, p := range candidates(f) {
			out[f.Via] = append(out[f.Via], p.all())
		}
	}
	return out
}

func findServers(s *providers.Survey) (out []providers.Found) {
	for _, f := range registered(s) {
		all := candidates(f)
		at := slices.IndexFunc(all, func(p *Platform) bool { _, why := p.list(s.Facts[f.Via]); return why == "" })
		if at < 0 {
			s.Omit(nil, "the jobs of the framework "+f.Name, "its API doesn't answer without a login at the address "+
				"that it gave the masters. Declare it in a chronos block")
			continue
		}
		found := providers.Found{Labels: []string{"main"}, Handle: all[at]}
		if len(out) > 0 {
			found.Labels[0] = fmt.Sprint("main", len(out)+1)
		}
		found.Body.SetText("url", all[at].url, "")
		found.Body.Set("via", providers.HostsNamed(all[at].hosts), "")
		out = append(out, found)
	}
	return out
}

var jobs = &providers.Recognise{Ask: askNothing, Find: findJobs}

func findJobs(s *providers.Survey) (out []providers.Found) {
	labels := map[string]bool{}
	for _, server := range s.Found(blockName) {
		p := server.Handle.(*Platform)
		all, _ := p.list(s.Facts[p.hosts[0]]) // findServers has read it
		slices.SortFunc(all, func(a, b object) int { return strings.Compare(text(a["name"]), text(b["name"])) })
		for _, def := range all {
			label := definition.LabelFor("job", text(def["name"]), labels)
			found := providers.Found{Labels: []string{label}}
			found.Body = blockOf(def, p.hosts[0]+":"+label+".json")
			found.Body.Set("platform", providers.RefTo(server.Address()), "")
			out = append(out, found)
		}
	}
	return out
}

// blockOf returns the arguments of a job. Its variables stay out of json, because some may be secrets.
func blockOf(def object, at string) (b providers.Body) {
	env := map[string]string{}
	for name, v := range definition.Member(normal(def), "env") {
		env[name] = text(v)
	}
	b.SetSecrets("env", env, at, providers.LikelySecret)
	rest := definition.Copied(def)
	delete(rest, "environmentVariables")
	definition.Trim(rest, func() bool {
		return rest["schedule"] == def["schedule"] && rest["epsilon"] == def["epsilon"] &&
			!slices.ContainsFunc(differing(rest, def), func(field string) bool { return field != "env" })
	})
	var own providers.Body
	own.SetText("json", codec.JSON(rest, jsontext.WithIndent("  "))+"\n", at)
	b.Block(blockName, own)
	return b
}
