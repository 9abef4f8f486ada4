package report

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/graph"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// A report knows who calls whom from two sides. A workload has settings with the feature Address, and the texts of
// another one have a Mention with the same key.

// Call is the use of an address of another app.
type Call struct {
	To plan.Addr
	// Address is as the callee declares it, and Setting is the caller's field that has it.
	Address, Setting string
	// At is the place of that field.
	At diag.Range
	// Ends says that the move ends the address.
	Ends bool
	// Dependency says that the app only declares that it needs the other one. Address is then that app's name.
	Dependency bool
}

// ofRoutes finds the host names of routes, which outlive a move.
var ofRoutes = app.Mention{Pattern: lazy.Compile(`[\w-]+(\.[\w-]+)+`),
	Keys: func(match []string) []string { return []string{"host " + strings.ToLower(match[0])} }}

// party is an app or a job of a report.
type party struct {
	*Outlook
	written *app.Declaration
	texts   []app.Text
	// addresses have a key, and as their value a text for people. Those that are kept outlive the move.
	addresses, kept []app.Setting
	// dependencies has as its value the ids of the apps and groups that it needs.
	dependencies app.Setting
	// routes are those that proxies get after the move.
	routes []app.Routed
	// general are its differences that hold for the whole cluster.
	general []app.Equal
}

// answer is an address with its owner.
type answer struct {
	app.Setting
	owner int
	ends  bool
}

var useRoute = app.Advise("Give the app that is called a route, and let its callers use that.")

// connect finds the calls, and names an address that ends as work on both sides.
func connect(all []party, ks app.Kinds) {
	connectByDirectory(all)
	answers := map[string][]answer{}
	for i, p := range all {
		for _, s := range p.kept {
			answers[s.Key] = append(answers[s.Key], answer{s, i, false})
		}
		for _, s := range p.addresses {
			if !slices.ContainsFunc(p.kept, func(kept app.Setting) bool { return kept.Key == s.Key }) {
				answers[s.Key] = append(answers[s.Key], answer{s, i, true})
			}
		}
	}
	mentions := []app.Mention{ofRoutes}
	for _, k := range ks {
		mentions = append(mentions, providers.Filter(k.Mentions, func(m app.Mention) bool { return m.Keys != nil })...)
	}
	callers := map[[2]string][]string{} // by the callee and the address
	remedies := map[[2]string]app.Advice{}
	for i, p := range all {
		for _, t := range p.texts {
			for _, m := range mentions {
				for _, a := range p.answersTo(m, t, answers) {
					a.Keep = p.written.Fitting(cmp.Or(m.Keep, a.Keep, useRoute))
					if a.owner != i && p.call(t, all[a.owner].Addr, a) {
						key := [2]string{string(all[a.owner].Addr), fmt.Sprint(a.Value)}
						callers[key] = append(callers[key], string(p.Addr))
						remedies[key] = cmp.Or(m.Keep, remedies[key], a.Keep)
					}
				}
			}
		}
	}
	for _, p := range all {
		for _, s := range p.addresses {
			key := [2]string{string(p.Addr), fmt.Sprint(s.Value)}
			if names := callers[key]; names != nil {
				p.drop(func(f app.Finding) bool {
					return f.Feature == app.Address && f.Value == s.Value && f.Fit == app.Differs
				})
				name := fmt.Sprintf("%s, called by %s", s.Value, strings.Join(providers.SortedSet(names), ", "))
				p.add(app.Setting{Name: name, At: s.At, Given: s.Value}.Judged(
					app.Work("Others use an address of it that ends with the move.", remedies[key])))
			}
		}
	}
	nameFrameworkCallers(all)
	for _, p := range all {
		p.addDependencies(all)
	}
	setWaves(all)
}

// addDependencies records the apps of its platform that it needs, unless it is known to call them.
func (p party) addDependencies(all []party) {
	ids, _ := p.dependencies.Value.([]any)
	for _, id := range ids {
		prefix := path.Join("/", fmt.Sprint(id)) + "/"
		for _, other := range all {
			needed := other.Platform == p.Platform && other.Addr != p.Addr && strings.HasPrefix(other.Name+"/", prefix)
			if needed && !slices.ContainsFunc(p.Calls, func(c Call) bool { return c.To == other.Addr }) {
				p.Calls = append(p.Calls,
					Call{To: other.Addr, Address: other.Name, Setting: p.dependencies.Name, Dependency: true})
			}
		}
	}
}

// nameFrameworkCallers adds work for the calls whose address outlives the move, but leads to a framework.
func nameFrameworkCallers(all []party) {
	frameworks := map[plan.Addr]bool{}
	for _, p := range all {
		frameworks[p.Addr] = slices.ContainsFunc(p.Findings, func(f app.Finding) bool { return f.Framework })
	}
	for _, p := range all {
		for _, c := range p.Calls {
			if frameworks[c.To] && !c.Ends {
				p.add(app.Setting{Name: fmt.Sprintf("%s, for %s of %s", c.Setting, c.Address, c.To),
					At: c.At, Given: c.Address}.Judged(app.Work("It calls a framework, which ends with Mesos.",
					app.Advise("Let the callers of %s call its replacement, or give that the same address.", c.To))))
			}
		}
	}
}

// answersTo returns the addresses that a text has. The finding of the mention keeps only the matches that no other app
// explains.
func (p party) answersTo(m app.Mention, t app.Text, answers map[string][]answer) (out []answer) {
	var unexplained [][]string
	for _, match := range m.Matches(t.Value) {
		var found []answer
		for _, key := range m.Keys(match) {
			found = append(found, providers.Filter(answers[key], func(a answer) bool { return a.fits(match[0]) })...)
		}
		out = append(out, found...)
		isOwn := func(a answer) bool { return slices.ContainsFunc(p.addresses, a.is) }
		if found == nil || slices.ContainsFunc(found, isOwn) {
			unexplained = append(unexplained, match)
		}
	}
	isMention := func(f app.Finding) bool { return f.Name == t.Name && f.Key == m.Pattern.String() }
	switch at := slices.IndexFunc(p.Findings, isMention); {
	case at < 0 || out == nil:
	case unexplained == nil:
		p.drop(isMention)
	default:
		p.Findings[at].Given = t.Quote(unexplained)
	}
	return out
}

var statedPort = lazy.Compile(`:\d+$`)

// fits reports whether a caller may mean this address. If both state a port, that decides.
func (a answer) fits(called string) bool {
	own, asked := statedPort.FindString(fmt.Sprint(a.Value)), statedPort.FindString(called)
	return own == "" || asked == "" || own == asked
}

// call records one, and reports whether it is new and its address ends.
func (p party) call(t app.Text, to plan.Addr, a answer) bool {
	c := Call{To: to, Address: fmt.Sprint(a.Value), Setting: t.Name, At: t.At, Ends: a.ends}
	if slices.Contains(p.Calls, c) || p.shares(t, a) {
		return false
	}
	p.Calls = append(p.Calls, c)
	if a.ends {
		p.add(app.Setting{Name: fmt.Sprintf("%s, for %s of %s", t.Name, a.Value, to), At: t.At, Given: a.Value}.
			Judged(app.Work("It uses an address that ends when one of the two moves.", a.Keep)))
	}
	return a.ends
}

// shares reports whether a text has the address of another app because it is also the workload's own. The host of a
// route counts only in labels: in a variable, it may lead to the path of the other app.
func (p party) shares(t app.Text, a answer) bool {
	return slices.ContainsFunc(p.addresses, a.is) ||
		strings.Contains("."+t.Name, ".labels.") && slices.ContainsFunc(p.kept, a.is)
}

func (a answer) is(s app.Setting) bool { return s.Key == a.Key }

func (o *Outlook) drop(is func(app.Finding) bool) {
	o.Findings, o.Fit = slices.DeleteFunc(o.Findings, is), app.Same
	for _, f := range o.Findings {
		o.Fit = max(o.Fit, f.Fit)
	}
}

// setWaves puts each workload into the wave after those that it calls. Those that call each other share one.
func setWaves(all []party) {
	g, index := graph.New(len(all)), map[plan.Addr]int{}
	for i, p := range all {
		index[p.Addr] = i
	}
	for i, p := range all {
		p.Wave = 1
		for _, c := range p.Calls {
			g.Edge(i, index[c.To])
		}
	}
	reaches := make([][]bool, len(all))
	for i := range all {
		reaches[i] = g.Reach(i)
	}
	for changed := true; changed; {
		changed = false
		for i, p := range all {
			for _, callee := range g.Next(i) {
				least := all[callee].Wave
				if !reaches[callee][i] && !all[callee].There {
					least++
				}
				if p.Wave < least {
					p.Wave, changed = least, true
				}
			}
		}
	}
}

// connectByDirectory records the calls to addresses of a directory, and takes these out of the texts.
func connectByDirectory(all []party) {
	parties := map[plan.Addr]party{}
	for _, p := range all {
		parties[p.Addr] = p
	}
	for _, p := range all {
		for i, t := range p.texts {
			found, rest := p.written.LookUp(t)
			p.texts[i].Value = rest
			for _, l := range found {
				for _, app := range l.Apps {
					p.callKept(t, l, parties[app])
				}
			}
		}
	}
}

func (p party) callKept(t app.Text, l app.Lookup, callee party) {
	c := Call{To: callee.Addr, Address: l.Address, Setting: t.Name, At: t.At, Ends: l.Fit == app.Impossible}
	if slices.Contains(p.Calls, c) {
		return
	}
	p.add(l.Finding(t))
	if callee.Addr != p.Addr {
		p.Calls = append(p.Calls, c)
		callee.add(app.Setting{Name: fmt.Sprintf("%s, called by %s", l.Address, p.Addr), At: callee.written.In.Range,
			Given: l.Address}.Judged(l.Equal))
	}
}
