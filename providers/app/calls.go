package app

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/graph"
	"github.com/clusterform/clusterform/providers"
)

// A report knows who calls whom from two sides. A workload has settings with the feature Address, and the texts of
// another one have a Mention with the same key.

// Call is the use of an address of another app.
type Call struct {
	To plan.Addr
	// Address is as the callee declares it, and Setting is the caller's field that has it.
	Address, Setting string
	// Ends says that the move ends the address.
	Ends bool
	// Dependency says that the app only declares that it needs the other one. Address is then that app's name.
	Dependency bool
}

// text is a string in a block.
type text struct {
	name  string
	at    diag.Range
	value string
}

// silent are the arguments and blocks that call nobody.
var silent = []string{"platform", "after", "name", "dns_name", "vips", "description", "route", moveBlock}

// textsOf returns all strings of a block, also those in an attribute json, without the nested blocks of some types.
func textsOf(b providers.Body, prefix string, without []string) (out []text) {
	for _, name := range slices.Sorted(maps.Keys(b.Attrs)) {
		a := b.Attrs[name]
		if slices.Contains(silent, name) {
			continue
		}
		walk(prefix+name, a.Value, func(path, value string) {
			key := strings.TrimPrefix(path, prefix+name+".")
			out = append(out, text{path, cmp.Or(a.Items[key], a.At), value})
		})
	}
	for _, n := range b.Blocks {
		if !slices.Contains(silent, n.Type) && !slices.Contains(without, n.Type) {
			name := strings.Join(append([]string{n.Type}, n.Labels...), ".")
			out = append(out, textsOf(n.Body, prefix+name+".", nil)...)
		}
	}
	return withPorts(out)
}

var (
	hostVariable = regexp.MustCompile(`^((?:.+\.)?env\.\w+_)(?i:HOST|HOSTNAME|ADDR|ADDRESS|SERVER)$`)
	hostAndPort  = regexp.MustCompile(`^[\w.-]+:\d{1,5}$`)
)

// withPorts adds the port in a variable such as DB_PORT to the host in DB_HOST.
func withPorts(texts []text) []text {
	for i, t := range texts {
		m := hostVariable.FindStringSubmatch(t.name)
		if m == nil || t.value == "0.0.0.0" {
			continue
		}
		port, _ := providers.First(texts, func(other text) bool { return strings.EqualFold(other.name, m[1]+"PORT") })
		if address := t.value + ":" + port.value; hostAndPort.MatchString(address) {
			texts[i].value = address
		}
	}
	return texts
}

// walk finds the strings of a value. A list of strings is one text, as in a command line.
func walk(path string, v cty.Value, found func(path, value string)) {
	v, _ = v.Unmark()
	var inner ctyjson.SimpleJSONValue
	switch all := entries(v); {
	case v.IsNull() || !v.IsKnown():
	case v.Type() == cty.String && strings.HasSuffix(path, ".json") &&
		json.Unmarshal([]byte(v.AsString()), &inner) == nil:
		walk(strings.TrimSuffix(path, ".json"), inner.Value, found)
	case v.Type() == cty.String:
		found(path, v.AsString())
	case v.Type() == cty.Number && strings.Contains(path, "env."): // as adopt writes DB_PORT
		found(path, v.AsBigFloat().Text('g', 10))
	case path == "image" && all != nil: // an image block
		walk(path, all["ref"], found)
	case all != nil:
		for _, name := range slices.Sorted(maps.Keys(all)) {
			walk(path+"."+name, all[name], found)
		}
	case isList(v):
		var words []string
		for _, item := range elements(v) {
			walk(path, item, func(_, value string) { words = append(words, value) })
		}
		found(path, strings.Join(words, " "))
	}
}

// mentions finds the names of other kinds of platforms. It never quotes a text, which may be sensitive.
func (d *declaration) mentions(texts []text) (out []Finding) {
	texts = slices.Clone(texts)
	for i, t := range texts {
		_, texts[i].value = d.lookUp(t)
	}
	for _, k := range d.kinds {
		for _, m := range k.Mentions {
			for _, t := range texts {
				if k.Block != d.kind.Block && m.Fit != Same && m.isIn(t) {
					s := Setting{Name: t.name, At: t.at, Fit: m.Fit, Says: m.Says, Guess: true, Key: m.Pattern.String(),
						Framework: m.Framework}
					out = append(out, Finding{Setting: s, mention: true})
				}
			}
		}
	}
	return out
}

func (m Mention) isIn(t text) bool {
	return m.Field != nil && m.Field.MatchString(t.name) || len(m.matches(t.value)) > 0
}

func (m Mention) matches(text string) [][]string {
	return slices.DeleteFunc(m.Pattern.FindAllStringSubmatch(text, -1), func(match []string) bool {
		return m.Except != nil && m.Except.MatchString(match[0])
	})
}

// ofRoutes finds the host names of routes, which outlive a move.
var ofRoutes = Mention{Pattern: regexp.MustCompile(`[\w-]+(\.[\w-]+)+`),
	Keys: func(match []string) []string { return []string{"host " + strings.ToLower(match[0])} }}

// PortKey is the key of a port on the proxies.
func PortKey(port any) string { return fmt.Sprint("port ", port) }

// party is an app or a job of a report.
type party struct {
	*Outlook
	written *declaration
	texts   []text
	// addresses have a key, and as their value a text for people. Those that are kept outlive the move.
	addresses, kept []Setting
	// dependencies has as its value the ids of the apps and groups that it needs.
	dependencies Setting
	// routes are those that proxies get after the move.
	routes []Routed
}

// keptAddresses returns those of the routes and service ports in a translated block.
func (d *declaration) keptAddresses(b providers.Body) (out []Setting) {
	s := new(Spec)
	_ = providers.Decode(b, s) // the report has named its errors
	for _, g := range s.programs() {
		for _, p := range g.Ports {
			if d.keepsPort(p.Service.V) {
				out = append(out, Setting{Key: PortKey(p.Service.V), Value: PortKey(p.Service.V)})
			}
			for _, r := range p.Routes {
				for _, host := range r.inTable().Hosts {
					if net.ParseIP(host) == nil { // all service ports have the proxy's IP address too
						out = append(out, Setting{Key: "host " + host, Value: host})
					}
				}
				if r.Listen.Set {
					out = append(out, Setting{Key: PortKey(r.Listen.V), Value: PortKey(r.Listen.V)})
				}
			}
		}
	}
	return out
}

// answer is an address with its owner.
type answer struct {
	Setting
	owner int
	ends  bool
}

// connect finds the calls, and names an address that ends as work on both sides.
func connect(all []party, ks kinds) {
	connectByDirectory(all)
	answers := map[string][]answer{}
	for i, p := range all {
		for _, s := range p.kept {
			answers[s.Key] = append(answers[s.Key], answer{s, i, false})
		}
		for _, s := range p.addresses {
			if !slices.ContainsFunc(p.kept, func(kept Setting) bool { return kept.Key == s.Key }) {
				answers[s.Key] = append(answers[s.Key], answer{s, i, true})
			}
		}
	}
	mentions := []Mention{ofRoutes}
	for _, k := range ks {
		mentions = append(mentions, providers.Filter(k.Mentions, func(m Mention) bool { return m.Keys != nil })...)
	}
	callers := map[[2]string][]string{} // by the callee and the key
	remedies := map[[2]string]string{}
	for i, p := range all {
		for _, t := range p.texts {
			for _, m := range mentions {
				for _, a := range p.answersTo(m, t, answers) {
					a.Keep = cmp.Or(m.Keep, a.Keep)
					if a.owner != i && p.call(t, all[a.owner].Addr, a) {
						key := [2]string{string(all[a.owner].Addr), a.Key}
						callers[key] = append(callers[key], string(p.Addr))
						remedies[key] = cmp.Or(m.Keep, remedies[key], a.Keep)
					}
				}
			}
		}
	}
	for _, p := range all {
		for _, s := range p.addresses {
			key := [2]string{string(p.Addr), s.Key}
			if names := callers[key]; names != nil {
				p.drop(func(f Finding) bool { return f.Feature == Address && f.Key == s.Key && f.Fit == Differs })
				name := fmt.Sprintf("%s, called by %s", s.Value, strings.Join(providers.SortedSet(names), ", "))
				p.add(Setting{Name: name, At: s.At, Fit: Impossible, Says: "Others use an address of it that ends " +
					"with the move. " + cmp.Or(remedies[key], "Give it a route, and let them use that first.")})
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
		frameworks[p.Addr] = slices.ContainsFunc(p.Findings, func(f Finding) bool { return f.Framework })
	}
	for _, p := range all {
		for _, c := range p.Calls {
			if frameworks[c.To] && !c.Ends {
				p.add(Setting{Name: fmt.Sprintf("%s, for %s of %s", c.Setting, c.Address, c.To),
					At: p.written.in.Range, Fit: Impossible, Says: "It calls a framework, which ends with Mesos. " +
						"Let it call the replacement, or give that the same address."})
			}
		}
	}
}

// answersTo returns the addresses that a text has. If other apps explain all matches, the finding of the mention goes.
func (p party) answersTo(m Mention, t text, answers map[string][]answer) (out []answer) {
	matches := m.matches(t.value)
	explained := len(matches) > 0
	for _, match := range matches {
		var found []answer
		for _, key := range m.Keys(match) {
			found = append(found, answers[key]...)
		}
		out = append(out, found...)
		explained = explained && found != nil
	}
	others := !slices.ContainsFunc(out, func(a answer) bool { return slices.ContainsFunc(p.addresses, a.is) })
	if explained && others {
		p.drop(func(f Finding) bool { return f.Name == t.name && f.Key == m.Pattern.String() })
	}
	return out
}

// call records one, and reports whether it is new and its address ends.
func (p party) call(t text, to plan.Addr, a answer) bool {
	c := Call{To: to, Address: fmt.Sprint(a.Value), Setting: t.name, Ends: a.ends}
	if slices.Contains(p.Calls, c) || p.shares(t, a) {
		return false
	}
	p.Calls = append(p.Calls, c)
	if a.ends {
		p.add(Setting{Name: fmt.Sprintf("%s, for %s of %s", t.name, a.Value, to), At: t.at, Fit: Impossible,
			Says: "It uses an address that ends when one of the two moves. " +
				cmp.Or(a.Keep, "Use a route of the other app instead.")})
	}
	return a.ends
}

// shares reports whether a text has the address of another app because it is also the workload's own. The host of a
// route counts only in labels: in a variable, it may lead to the path of the other app.
func (p party) shares(t text, a answer) bool {
	return slices.ContainsFunc(p.addresses, a.is) ||
		strings.Contains("."+t.name, ".labels.") && slices.ContainsFunc(p.kept, a.is)
}

func (a answer) is(s Setting) bool { return s.Key == a.Key }

func (o *Outlook) drop(is func(Finding) bool) {
	o.Findings, o.Fit = slices.DeleteFunc(o.Findings, is), Same
	if len(o.Findings) > 0 {
		o.Fit = o.Findings[0].Fit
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
