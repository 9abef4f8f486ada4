package apps

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	mesosagent "github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/offers"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/workload"
)

// waiting is an app with tasks that have yet to start, as /v2/queue lists it.
type waiting struct {
	App, Pod struct{ ID string }
	Count    int
	Since    string
	Delay    struct{ TimeLeftSeconds int }
	Summary  struct {
		Last []struct {
			Reason   string
			Declined int // agents
		} `json:"rejectSummaryLastOffers"`
	} `json:"processedOffersSummary"`
}

// queued returns the queue's entry for the app; Count is 0 where there is none.
func (a App) queued(f plan.Facts) waiting {
	answer, _ := a.queue().Decode[struct{ Queue []waiting }](f)
	w, _ := providers.First(answer.Queue, func(w waiting) bool { return cmp.Or(w.App.ID, w.Pod.ID) == a.id })
	return w
}

// decline is a reason for which Marathon doesn't use the offer of an agent.
type decline struct {
	says string
	// asks returns what the app asks for; it may be nil.
	asks              func(def object) string
	advice, attribute string
}

func lacking(attribute, resource string) decline {
	asks := func(def object) string { return "a task needs " + offers.Amount(resource, takes(def, resource)) }
	return decline{"without enough free " + attribute, asks,
		"See which apps have it (clusterform app list), add agents, or lower instances or", attribute}
}

func field(name string) func(object) string {
	return func(def object) string {
		if def[name] == nil {
			return ""
		}
		return string(encoded(def[name]))
	}
}

func portsAsked(def object) string { return strings.Trim(fmt.Sprint(hostPorts(def)), "[]") }

// declines are by the names in /v2/queue.
var declines = map[string]decline{
	"UnfulfilledRole": {"without resources for its role", field("acceptedResourceRoles"),
		"Reserve resources for the role, or change", "acceptedResourceRoles"},
	"UnfulfilledConstraint": {"excluded by its constraints", field("constraints"),
		"Add suitable agents, lower instances, or change", "constraints"},
	"NoCorrespondingReservationFound": {says: "without the reservation of its volume",
		advice: "Bring back the agent that has its volume"},
	"AgentMaintenance":   {says: "under maintenance", advice: "End the maintenance: clusterform undrain HOST"},
	"InsufficientCpus":   lacking("cpus", "cpus"),
	"InsufficientMemory": lacking("memory", "mem"),
	"InsufficientDisk":   lacking("disk", "disk"),
	"InsufficientGpus":   lacking("gpus", "gpus"),
	"InsufficientPorts": {"without its ports free", portsAsked,
		"Add ports to resources of the agents, lower instances, or change", "port"},
	"DeclinedScarceResources": {says: "with gpus, kept for apps that need them", advice: "Add agents without gpus"},
}

// declined says why Marathon has declined the last offers for a definition; the zero value where nothing is known. The
// advice is for the last reason, whose agents have passed the other tests.
func (a App) declined(f plan.Facts, def object) (why app.Reason) {
	var parts []string
	for _, r := range a.queued(f).Summary.Last {
		if r.Declined == 0 {
			continue
		}
		d := declines[r.Reason]
		part := providers.Count(r.Declined, "agent") + " " + cmp.Or(d.says, "("+r.Reason+")")
		if d.asks != nil && d.asks(def) != "" {
			part += " (" + d.asks(def) + ")"
		}
		parts, why.Advice, why.Attribute = append(parts, part), d.advice, d.attribute
	}
	why.Text = strings.Join(parts, ", ")
	return why
}

// obstacle says why the next task of an app finds no place. Marathon knows only the offers that it gets, so the reasons
// of the masters come first. It returns the zero value if neither knows one.
func (a App) obstacle(o app.Observer, f plan.Facts, now shown) app.Reason {
	why := a.declined(f, now.def)
	role := cmp.Or(text(now.def["role"]), a.role())
	agents := a.listedAgents(f) // the masters have a report of their own
	fitting, unsuitable := shapeOf(now.def, role).Suitable(agents)
	demand := offers.Demand{Role: role, Agents: map[string]bool{}, Needs: map[string]float64{}}
	for _, r := range resources {
		demand.Needs[r] = takes(now.def, r)
	}
	for _, g := range fitting {
		demand.Agents[g.ID] = !now.excludes(g, agents)
	}
	market := a.market(o.Ask, &demand)
	if text, advice := market.Withheld(demand); text != "" {
		return app.Reason{Text: "waiting: " + text, Advice: advice}
	}
	if len(agents) > 0 && unsuitable != "" {
		fact, _, _ := strings.Cut(unsuitable, ". ") // a remedy may follow
		why.Text = "no agent can run it: " + fact
	} else if shortage := market.Shortage(demand); shortage != "" {
		why.Text = cmp.Or(why.Text, "no offers") + "; " + shortage
	}
	if reserved := market.Reserved(demand); reserved != "" && why.Text != "" && why.Attribute != "constraints" {
		why.Text += "; reserved for other roles: " + reserved
	}
	if why.Text == "" {
		return why
	}
	if market.LacksAgents(demand) || len(agents) < len(a.declared.Hosts) {
		why.Lacks = a.agentService()
	}
	if why.Attribute == "disk" && hasPersistent(now.def) {
		why.Advice = "Add disk to the agents, or declare the app under a new name with a smaller"
		why.Attribute = "volume"
	}
	why.Text, why.Advice = "waiting: "+why.Text, cmp.Or(why.Advice, "Add agents, or scale down other apps")
	return why
}

// excludes reports whether a fixed port or a constraint UNIQUE keeps another task of the app off an agent.
func (s shown) excludes(g agent, all []agent) bool {
	if slices.ContainsFunc(hostPorts(s.def), func(port int) bool { return workload.InRanges(port, g.Used.Ports) }) {
		return true
	}
	for _, c := range constraintsOf(s.def) {
		own, _ := workload.FieldOf(g, c[0])
		shares := func(other agent) bool {
			value, _ := workload.FieldOf(other, c[0])
			return value == own && slices.ContainsFunc(s.Tasks, func(t task) bool {
				return t.SlaveID == other.ID && t.State == "TASK_RUNNING" && !s.isOld(t.Version)
			})
		}
		if c[1] == "UNIQUE" && slices.ContainsFunc(all, shares) {
			return true
		}
	}
	return false
}

// market reads who gets the offers of the cluster, and sets the framework of a demand. It is empty without answers.
func (a App) market(ask app.Ask, d *offers.Demand) (none offers.Market) {
	cluster, framework, err := a.cluster(ask)
	if err != nil {
		return none
	}
	masters := operator.Masters{API: cluster.Masters}
	f, err := ask(offers.Queries(masters)...)
	if err != nil {
		return none
	}
	d.Framework = framework
	return offers.Read(f, masters)
}

// agentService is app.Reason.Lacks for tasks that need more of their cluster.
func (p Platform) agentService() []string {
	if p.Mesos == nil {
		return nil
	}
	return []string{p.Mesos.Name, mesosagent.ServiceOf(p.Mesos.Name)}
}
