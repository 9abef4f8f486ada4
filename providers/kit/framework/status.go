package framework

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// An instance that doesn't lead forwards every request, so its answer is about the leader. That
// it answers at all tells something about the instance itself: it listens, has a session with
// ZooKeeper, knows the leader and reaches it. So each instance is asked at its own address. The
// service manager tells whether its process runs with the declared settings.

// leader asks an instance who leads; it answers with an error page when it doesn't know.
func (f *Framework) leader(i Instance) steps.HTTP { return f.ask(i, f.Leader) }

// asked returns a question, with the queries that tell where the instance listens now.
func (f *Framework) asked(q steps.HTTP) []plan.Query {
	out := []plan.Query{q, pastFile(f.EnvironmentPath()), steps.Service{Name: f.Name}}
	if f.Directory != "" {
		for _, flag := range []string{"http_port", "https_port", "ssl_keystore_path"} {
			out = append(out, pastFile(f.Directory+"/"+flag))
		}
	}
	return out
}

// listener finds the port on which an instance listens until it restarts with the declared one.
// Asked at the declared port, the instance would seem not to lead.
type listener struct {
	of *Software
	// secured says that the declared port is that of HTTPS. An instance may not have it yet, or no
	// longer after it was restored.
	secured bool
}

var _ steps.Daemon = listener{}

func (l listener) Listens(facts plan.Facts) (host, port string) {
	past := l.of.past(facts)
	if port = past["http_port"]; l.secured && past["ssl_keystore_path"] != "" {
		port = past["https_port"]
	}
	if _, err := strconv.Atoi(port); err != nil { // it is closed
		port = ""
	}
	return "", port
}

func (f *Framework) info(i Instance) steps.HTTP { return f.ask(i, f.Info) }

func (f *Framework) ask(i Instance, path string) steps.HTTP {
	server := f.API.Servers[f.index(i)]
	address, secured := strings.CutPrefix(server.URL, "https://")
	if secured && f.API.TLS.CA != "" {
		address = "http://" + address // TLS is tried first; see steps.TLS
	} else {
		address = server.URL
	}
	return steps.HTTP{URL: address + path, Authorization: f.API.Authorization, Credentials: f.API.Credentials,
		TLS: f.API.TLS, Daemon: listener{f.Software, secured}}
}

func (f *Framework) index(i Instance) int {
	return slices.IndexFunc(f.Instances, func(x Instance) bool { return x.Host == i.Host })
}

// said is what an instance answers about the whole framework.
type said struct {
	Leader      string `json:"leader"` // host:port
	FrameworkID string `json:"frameworkId"`
	// Master is null until a master has accepted the registration of the leader's present process.
	// The id proves nothing, because it is kept in ZooKeeper.
	Config struct {
		Master json.RawMessage `json:"mesos_leader_ui_url"`
	} `json:"marathon_config"`
}

// answer reads what an instance said; why says what is wrong with it.
func (f *Framework) answer(i Instance, facts plan.Facts, q steps.HTTP) (out said, why string) {
	out, err := q.Decode[said](facts)
	switch a, ok := q.In(facts); {
	case !ok:
		why = "not asked"
	case a.Error != "":
		why = a.Error
	case a.Status == http.StatusUnauthorized:
		why = "it rejects the user and password of the login block (401)"
	case a.Status == http.StatusForbidden:
		why = "its authorizer forbids clusterform's request (403)"
	case a.Status == http.StatusNotFound:
		why = "no instance leads"
	case a.Status != http.StatusOK:
		why = fmt.Sprintf("HTTP status %d: no instance leads, or the one that does isn't ready", a.Status)
	case err != nil:
		why = "the answer is unreadable"
	case f.Headers:
		out.Leader = cmp.Or(a.Header.Get("X-Leader"), f.API.Servers[f.index(i)].Names[0])
	}
	return out, why
}

// leading returns the host:port of the leader, according to the instance on a host.
func (f *Framework) leading(host string, facts plan.Facts) string {
	i, ok := f.on(host)
	if !ok {
		return ""
	}
	out, _ := f.answer(i, facts, f.leader(i))
	return out.Leader
}

// leads reports whether the instance on a host is the one that leads.
func (f *Framework) leads(host string, facts plan.Facts) bool {
	name, _, _ := net.SplitHostPort(f.leading(host, facts)) // "" matches no instance
	i, ok := f.on(host)
	return ok && (name == i.hostname || name == i.address)
}

// exports returns the attributes for other blocks: those that the configuration tells, and
// those that only running instances know.
func (f *Framework) exports(in *providers.Instance) (map[string]cty.Value, map[string]providers.Deferred) {
	urls := providers.Map(f.API.Servers, func(s steps.Server) cty.Value { return cty.StringVal(s.URL) })
	return map[string]cty.Value{"name": cty.StringVal(in.Label), "version": cty.StringVal(f.Version.Original()), "role": cty.StringVal(f.Role), "urls": cty.ListVal(urls)},
		map[string]providers.Deferred{"leader_url": {
			Type: cty.String, Lanes: f.Hosts(),
			Queries: func(lane string) []plan.Query {
				return f.asked(f.leader(f.Instances[slices.Index(f.Hosts(), lane)]))
			},
			Value: func(lane string, facts plan.Facts) (cty.Value, bool) {
				scheme, _, _ := strings.Cut(f.API.Servers[0].URL, "//")
				leader := f.leading(lane, facts)
				return cty.StringVal(scheme + "//" + leader), leader != ""
			},
		}}
}

// health judges an instance by its own answer. If the masters were asked too, they must count a leader's framework.
func (f *Framework) health(in plan.Input) plan.Health {
	host, facts, h := in.Lane, in.Facts, plan.Health{State: plan.Serves}
	if service, asked := (steps.Service{Name: f.Name}).In(facts); asked && !service.Running() {
		return h.As(plan.Down, "its service isn't running")
	}
	i, declared := f.on(host)
	if !declared {
		return h
	}
	own, asked := f.leader(i).In(facts)
	_, why := f.answer(i, facts, f.leader(i))
	switch {
	case !asked:
		return h
	case own.Late:
		return f.silent(i, in, why)
	case own.Error != "" && !own.Taken && !f.switchesProtocol(facts):
		return h.As(plan.Down, why)
	case own.Error != "", own.Denied():
		return h.As(plan.Unclear, why)
	case why != "":
		return h.As(plan.Waits, why)
	}
	h.Leads = f.leads(host, facts)
	if _, asked := f.info(i).In(facts); !asked || !h.Leads {
		return h
	}
	if works, why := f.works(i, facts); !works && f.removed(i, facts) {
		return h.As(plan.Down, why)
	} else if !works {
		return h.As(plan.Waits, why)
	}
	return h
}

// silent judges an instance that gave no answer in time. If it answers a probe, it waits for the leader.
func (f *Framework) silent(i Instance, in plan.Input, why string) plan.Health {
	facts := in.Facts
	probe := linux.Probe(f.leader(i), facts)
	h := plan.Health{Why: why}
	if answer, _ := probe.In(facts); answer.Open && !answer.Late {
		h.State = plan.Waits
	}
	return f.daemon().Silent(h, in, probe)
}

// switchesProtocol reports whether an instance has yet to change between HTTP and HTTPS.
func (f *Framework) switchesProtocol(facts plan.Facts) bool {
	was := f.past(facts)
	value, set := was[f.NoHTTP[0]]
	return was != nil && (set && value == f.NoHTTP[1]) != strings.HasPrefix(f.API.Servers[0].URL, "https:")
}

// group restarts one instance after the other, the leader last. If the leader restarted
// earlier, an instance that has yet to restart could take over. With this order there is one
// election, and when a new version migrates the stored data, no instance of the old version is
// left.
func (f *Framework) group(in *providers.Instance) *plan.Group {
	service := steps.Service{Name: f.Name}
	return &plan.Group{
		Name: string(in.Addr), Source: in.Range, Size: len(f.Instances), What: "instances", Outage: "but tasks keep running",
		Health: f.health,
		Ask: func(lane string) []plan.Query {
			qs := []plan.Query{service}
			if i, ok := f.on(lane); ok {
				qs = append(qs, f.asked(f.leader(i))...)
			}
			return qs
		},
		Decide: func(ms []plan.Member, _ map[string]plan.Facts) plan.Decision {
			var stopped, silent, serving []rolling.Server
			for _, m := range ms {
				s := rolling.Of(m)
				s.Leads = f.leads(m.Lane, m.Facts)
				switch have, _ := service.In(m.Facts); {
				case s.Serving:
					serving = append(serving, s)
				case have.Running(): // it may listen on an address that nobody has asked
					silent = append(silent, s)
				default:
					stopped = append(stopped, s)
				}
			}
			var b rolling.Batches
			if slices.ContainsFunc(ms, func(m plan.Member) bool { return m.Changing && f.runsWithOtherKeys(m.Facts) }) {
				b.Together(slices.Concat(stopped, silent, serving))
				return plan.Decision{Batches: b}
			}
			b.Together(stopped)
			b.OneByOne(slices.Concat(silent, rolling.LeaderLast(serving)))
			return plan.Decision{Batches: b, Need: min(1, len(f.Instances)-1), Leader: rolling.Leader(serving)}
		},
	}
}
