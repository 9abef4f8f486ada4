package framework

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// The settings that a framework has run with restrict the next ones. For example, Mesos doesn't
// allow a framework to change its principal.

// Path returns the framework's path in ZooKeeper.
func (f *Framework) Path() string { return pathOf(f.zk.Reveal()) }

func pathOf(zk string) string {
	_, rest, _ := strings.Cut(withoutLogin(zk), "/")
	return "/" + rest
}

// withoutLogin returns the servers and the path of an address in ZooKeeper.
func withoutLogin(zk string) string {
	zk = strings.TrimPrefix(zk, "zk://")
	return zk[strings.LastIndex(zk, "@")+1:]
}

// pastFile asks for a file in which a host has flags now.
func pastFile(p string) steps.File { return steps.File{Path: p, Content: 32 << 10} }

// kept are the flags whose former values matter.
var kept = []string{"http_port", "https_port", "ssl_keystore_path", "mesos_authentication_principal", "mesos_role",
	"failover_timeout", "?disable_http", "zk", "master", "framework_name", "env_vars_prefix"}

// Former returns the value that one of these flags has on the host; ran is false for a new instance.
func (s Role) Former(facts plan.Facts, flag string) (value string, ran bool) {
	past := s.f.past(facts)
	return past[flag], past != nil
}

func (s *Software) asksPast() []plan.Query {
	qs := []plan.Query{pastFile(s.EnvironmentPath()), pastFile(s.SecretsPath()), steps.Service{Name: s.Name}}
	if s.HasLogin {
		qs = append(qs, s.trustedCA())
	}
	if s.Directory != "" {
		for _, name := range kept {
			qs = append(qs, pastFile(s.Directory+"/"+name))
		}
	}
	return qs
}

// past returns the flags that a host has now. It is nil if the framework has never run with
// any: the host has only the package's files, or the run that installed it was interrupted.
func (s *Software) past(facts plan.Facts) map[string]string {
	service, _ := steps.Service{Name: s.Name}.In(facts)
	out, ran := map[string]string{}, service.Running()
	env, _ := pastFile(s.EnvironmentPath()).In(facts)
	secrets, _ := pastFile(s.SecretsPath()).In(facts)
	text := string(env.Content) + "\n" + string(secrets.Content)
	for line := range strings.Lines(text) { // a line that no shell understands hides no other
		for name, value := range linux.Assignments(line, func(string) string { return "" }) {
			if flag, ok := strings.CutPrefix(name, s.prefix()); ok {
				out[strings.ToLower(flag)] = value
			}
		}
	}
	for name, own := range s.Names {
		if v, ok := out[own]; ok {
			out[name] = v
		}
	}
	user := out["mesos_user"]
	if delete(out, "mesos_user"); len(out) > 0 { // the package sets mesos_user
		if service.Running() && service.Restarts == 0 { // one that has crashed may need its former user back
			out["mesos_user"] = user
		}
		return out // files in the flag directory are leftovers that nobody reads
	}
	for _, name := range kept {
		if x, _ := pastFile(s.Directory + "/" + name).In(facts); x.Kind == steps.Regular {
			out[strings.TrimPrefix(name, "?")] = strings.TrimSpace(string(x.Content))
		}
	}
	if out["zk"] == "" && !ran { // zk is written last
		return nil
	}
	return out
}

// beginsAnew reports whether the instance on a host gets another path in ZooKeeper. It is a new
// framework then, and nothing of its past restricts it.
func (f *Framework) beginsAnew(facts plan.Facts) bool {
	zk := f.past(facts)["zk"]
	return zk != "" && pathOf(zk) != f.Path()
}

// formerPath finds the apps or jobs that a framework forgets when it leaves a path in ZooKeeper.
type formerPath struct {
	f    *Framework
	path string
}

func (p formerPath) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	return p.f.forgotten(q, lane, fmt.Sprintf("below %s in ZooKeeper", p.path),
		fmt.Sprintf("To keep them, set zk_path = %q.", p.path))
}

var workloadsForgotten = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When: "Marathon or Metronome gets another `zk_path`, or a ZooKeeper with none of the former servers, while " +
		"it has apps or jobs, or is down."}

// forgotten is the effect of a start without the apps or jobs in a place.
func (f *Framework) forgotten(q *plan.Inquiry, lane, place, remedy string) []plan.Effect {
	api := f.Asked()
	api.Proxied = true
	workloads, unknown := f.listAll(q, lane, api)
	var names []string
	for _, w := range workloads {
		names = append(names, w.ID)
	}
	if unknown != "" {
		names = []string{"them (they can't be listed now)"}
	}
	if len(names) == 0 {
		return nil
	}
	return []plan.Effect{workloadsForgotten.On(fmt.Sprintf("the %s %s", f.Keeps, place),
		fmt.Sprintf("%s starts without %s; their tasks lose their routes, and end after failover_timeout",
			f.Title, diag.Listed(names, 10)), remedy)}
}

// refusePast refuses a change of the principal, and changes that the framework's Former
// refuses.
func (f *Framework) refusePast(facts map[string]plan.Facts) *plan.Refusal {
	for _, host := range slices.Sorted(slices.Values(f.Hosts())) {
		was := f.past(facts[host])
		unit, _ := steps.Service{Name: f.Name}.In(facts[host])
		_, hasPrincipal := was["mesos_authentication_principal"]
		env, _ := pastFile(f.EnvironmentPath()).In(facts[host])
		purged := !unit.Running() && !hasPrincipal && env.Kind == steps.Absent && !f.directory()
		if was == nil || purged || f.beginsAnew(facts[host]) {
			continue
		}
		if p := was["mesos_authentication_principal"]; p != f.principal {
			return plan.Impossiblef("Mesos doesn't allow a framework to change its principal, and %s would end with status 106: it runs %s, and %s is declared. Keep it with principal = %q, or let a new %[1]s begin without %[5]s under another zk_path.", f.Title, orNone(p), orNone(f.principal), p, f.Keeps)
		}
		if f.Former != nil {
			if why := f.Former(was); why != "" {
				return plan.Unsafe(why)
			}
		}
	}
	return nil
}

func orNone(principal string) string {
	if principal == "" {
		return "without a principal"
	}
	return fmt.Sprintf("with %q", principal)
}
