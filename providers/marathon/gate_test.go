package marathon

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// answers are those of a host to the queries of a gate: of its instance, of the masters and of systemd.
type answers struct {
	instance steps.HTTPFact
	masters  string
	service  string
}

func (a answers) to(qs []plan.Query) plan.Facts {
	facts := plan.Facts{}
	for _, q := range qs {
		switch q.(type) {
		case steps.HTTP:
			facts[q.Key()] = a.instance
		case steps.Ask:
			facts[q.Key()] = steps.HTTPFact{Status: 200, Body: []byte(a.masters)}
		case steps.Output:
			facts[q.Key()] = steps.OutputFact{Stdout: []byte(a.service)}
		}
	}
	return facts
}

func leading(master string) steps.HTTPFact {
	const info = `{"leader": "10.0.0.11:8080", "frameworkId": "f-1", "marathon_config": {"mesos_leader_ui_url": %s}}`
	return steps.HTTPFact{Status: 200, Body: fmt.Appendf(nil, info, master)}
}

func exited(restarts, status int, logged string) string {
	const text = "Result=exit-code\nNRestarts=%d\nExecMainStatus=%d\nSubState=auto-restart\nLogged=%s\n"
	return fmt.Sprintf(text, restarts, status, logged)
}

const (
	registered = `{"frameworks": [{"id": "f-1", "name": "marathon", "active": true, "connected": true}]}`
	nobody     = `{"frameworks": []}`
	refusal    = "[2027-01-02 02:30:00,123] WARN  Error: Master refused authentication"
)

func changedGate(t *testing.T, a args) steps.WaitFor {
	_, resources := good(t, 1, cluster(), block(1, "1.10.26", a))
	return gateOf(t, resources).Diff(plan.Input{Changed: []string{"service"}}).Ops[0].(steps.WaitFor)
}

// The wait ends at the first exit that no restart cures, and at the third of any other.
func TestGateNamesTheCause(t *testing.T) {
	w := changedGate(t, args{"mesos": "mesos.prod"})
	for _, c := range []struct{ service, want string }{
		{"NRestarts=9\nExecMainStatus=106\nSubState=running\n", ""},
		{exited(5, 106, refusal), "status 106, because the masters refuse its secret (Error: Master refused"},
		{exited(5, 137, refusal), "status 137, because the masters refuse its secret"},
		{exited(5, 106, "Error: Role 'x' is not allowed"), "the masters reject the framework (Error: Role 'x' is not"},
		{exited(5, 107, "java.lang.UnsatisfiedLinkError: no mesos"), "can't load libmesos"},
		{exited(5, 110, ""), "deleteall /marathon/state/instance"},
		{exited(6, 103, ""), ""},
		{exited(6, 255, ""), ""},
		{exited(7, 100, ""), "status 100, because it can't connect to ZooKeeper"},
		{strings.Replace(exited(7, 9, ""), "exit-code", "signal", 1), "killed by signal 9"},
	} {
		next := w.Call().Next
		next(answers{service: "NRestarts=5\nSubState=running\n"}.to(w.Queries), steps.Turn{})
		got := next(answers{service: c.service}.to(w.Queries), steps.Turn{}).Fail
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("after\n%sthe wait fails with %q, want %q", c.service, got, c.want)
		}
	}
}

// Where the masters aren't declared, their answer to the registration counts, not the stored id.
func TestGateNeedsRegistration(t *testing.T) {
	w := changedGate(t, nil)
	for master, want := range map[string]bool{"null": false, `"http://m1:5050/"`: true} {
		if ok, last := w.Until(answers{instance: leading(master)}.to(w.Queries)); ok != want {
			t.Errorf("with the master %s: %v, %s", master, ok, last)
		}
	}
}

// A standby with a new password forwards it to a leader that still has the old one.
func TestGateOfStandbyWithNewPassword(t *testing.T) {
	w := changedGate(t, args{"mesos": "mesos.prod"})
	for _, c := range []struct {
		via, masters string
		want         bool
	}{{"1.1 m2:8080", registered, true}, {"", registered, false}, {"1.1 m2:8080", nobody, false}} {
		denied := steps.HTTPFact{Status: 401, Header: http.Header{"X-Marathon-Via": {c.via}}}
		if ok, last := w.Until(answers{instance: denied, masters: c.masters}.to(w.Queries)); ok != c.want {
			t.Errorf("%+v: %v, %s", c, ok, last)
		}
	}
}

func TestPeerReachesTheAnnouncedName(t *testing.T) {
	_, resources := good(t, 2, block(2, "1.10.26", args{"hostnames": `{ m1 = "one.example" }`}))
	peer := plan.Facts{steps.Service{Name: software.Name}.Key(): steps.ServiceFact{Active: "active"}}
	in := plan.Input{Changed: []string{"service"}, Lanes: map[string]plan.Facts{"m2": peer}}
	there := gateOf(t, resources).Diff(in).Ops[1].(steps.Delegate)
	for _, open := range []bool{true, false} {
		facts := plan.Facts{steps.TCP{Address: "one.example:8080"}.Key(): steps.TCPFact{Open: open}}
		if ok, _ := there.Ops[0].(steps.WaitFor).Until(facts); ok != open || there.Lane != "m2" {
			t.Errorf("on %s, a port that is open (%v) passes: %v", there.Lane, open, ok)
		}
	}
}

// No gate would notice that a standby has a secret that the masters lack.
func TestNewSecretNeedsTheMasters(t *testing.T) {
	_, resources := good(t, 2, cluster(credential("marathon")),
		block(2, "1.10.26", args{"mesos": "mesos.prod", "credential": str("marathon")}))
	at := slices.IndexFunc(resources, func(r *plan.Resource) bool {
		return r.Addr == `marathon.main.instance["m2"].service`
	})
	service := resources[at]
	in := plan.Input{Facts: conformance.NewHost().Answer(service.Spec.Queries()), Changed: service.Triggers, Partial: true}
	in.Missing = plan.Missing{}
	service.Spec.Diff(in)
	wanted := in.Missing["m1"][0]
	for secret, refused := range map[string]bool{"old": true, "sesame-marathon": false} {
		file := fmt.Appendf(nil, `{"credentials": [{"principal": "marathon", "secret": %q}]}`, secret)
		in.Lanes = map[string]plan.Facts{"m1": {wanted.Key(): steps.FileFact{Content: file}}}
		if c := service.Spec.Diff(in); c.Unsafe() != refused {
			t.Errorf("the master has %q: %+v", secret, c.Refusal)
		}
	}
}

func TestStatusTakesTheMastersWord(t *testing.T) {
	_, resources := good(t, 1, cluster(), block(1, "1.10.26", args{"mesos": "mesos.prod"}))
	g := gateOf(t, resources).(plan.StatusReporter)
	for want, a := range map[string]answers{
		"":                               {instance: leading(`"m1"`), masters: registered},
		"the masters have no connection": {instance: leading(`"m1"`), masters: nobody},
		"the masters refuse its secret":  {service: exited(3, 106, refusal)},
	} {
		got := ""
		for _, f := range g.Status(plan.Input{Lane: "m1", Facts: a.to(g.StatusQueries())})[0].Findings {
			got += f.Problem
		}
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("status finds %q, want %q", got, want)
		}
	}
}
