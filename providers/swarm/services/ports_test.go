package services

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/swarm"
	"github.com/clusterform/clusterform/steps"
)

// portChange has the bodies of an app before and after a change, and its effects on ports, whatever their nodes.
// A new app has no before.
type portChange struct{ before, after, want string }

func (c portChange) check(t *testing.T) {
	t.Helper()
	e, name := withDatabase(t), ""
	add(e, "/networks", object{"Id": "i", "Name": "inner", "Internal": true})
	if c.before != "" {
		name = "name = \"plain\"\n"
		e.service("plain")["Spec"] = declare(t, name+c.before).spec()
	}
	var got []string
	for _, effect := range e.state(declare(t, name+c.after), plan.Input{}).Effects {
		if strings.Contains(effect.Object, "port ") && !strings.Contains(effect.Object, " on ") {
			got = append(got, strings.TrimSuffix(effect.Name()+": "+effect.Needs, ": "))
		}
	}
	if strings.Join(got, "; ") != c.want {
		t.Errorf("%+v: %q", c, got)
	}
}

func TestInternalNetworksClosePorts(t *testing.T) {
	const (
		fixed  = "port \"http\" { host = 8081 }\n"
		picked = "port \"http\" { container = 80 }\n"
		inner  = `swarm { networks = ["inner"] }`
	)
	for _, c := range []portChange{
		{fixed, fixed + inner, "closes port 8081: access"},
		{picked, picked + inner, "closes the host port for container port 80: access"},
		{fixed, inner, "closes port 8081"},
		{fixed, fixed + `swarm { networks = ["inner", "bridge"] }`, ""},
		{fixed, fixed + "swarm {\nnetworks = [\"inner\"]\npublish_mode = \"ingress\"\n}", ""},
		{fixed + inner, "cpus = 0.1\n" + fixed + inner, ""},
		{fixed + inner, fixed, "opens port 8081"},
		{"", fixed + inner, "drops port 8081"},
	} {
		c.check(t)
	}
}

func TestHostNetworkOpensPorts(t *testing.T) {
	const host, bridge = `swarm { networks = ["host"] }`, `swarm { networks = ["bridge"] }`
	for _, c := range []portChange{
		{bridge, host, "opens every undeclared port of plain: access"},
		{host, bridge, "closes every undeclared port of plain"},
		{host, "cpus = 0.1\n" + host, "closes any undeclared port of plain"},
		{"", host, "opens every undeclared port of web"},
	} {
		c.check(t)
	}
}

func TestEachPublishedPortIsNamed(t *testing.T) {
	const (
		tcp    = "port \"tcp\" { host = 53 }\n"
		udp    = "port \"udp\" {\nhost = 53\nprotocol = \"udp\"\n}\n"
		picked = "port \"http\" { container = 80 }\n"
	)
	for _, c := range []portChange{
		{tcp + udp, udp, "closes port 53"},
		{tcp, tcp + udp, "opens port 53/udp"},
		{tcp, tcp + picked, "opens the host port for container port 80"},
		{tcp + picked, tcp, "closes the host port for container port 80"},
	} {
		c.check(t)
	}
}

func TestProgramHasAHostPort(t *testing.T) {
	const port = "port \"http\" { host = 8081 }\n"
	const udp, inHost = "port \"dns\" {\nhost = %d\nprotocol = \"udp\"\n}\n", `swarm { networks = ["host"] }`
	sockets := plan.Facts{
		daemon.Port{}.Sockets().Key():          steps.OutputFact{Stdout: []byte("00000000:1F91")},
		daemon.Port{UDP: true}.Sockets().Key(): steps.OutputFact{Stdout: []byte("00000000:0035")},
	}
	for body, want := range map[string]string{
		port:                            "",
		port + "overlap = false":        "breaks port 8081 on s1",
		port + inHost:                   "breaks port 8081 on s1",
		fmt.Sprintf(udp, 53) + inHost:   "breaks port 53/udp on s1",
		fmt.Sprintf(udp, 8081) + inHost: "",
	} {
		a := declare(t, body)
		f, _ := captured(t).ask(a.Queries()...)
		v, _ := a.view(f, a.everything())
		a.swarm.Nodes = []swarm.Node{{Name: "s1", Address: eligible(a.spec(), v.nodes)[0].Address()}}
		q := &plan.Inquiry{Known: map[string]plan.Facts{"s1": sockets}}
		effects := a.listeners(f, app.State{Replacing: true}, v, a.spec()).Effects(q, "")
		if got := needed(effects); got != want || body == port && len(effects) != 1 {
			t.Errorf("%s: %+v", body, effects)
		}
	}
}

func TestSecondHostPortOfOneContainerPort(t *testing.T) {
	const (
		first  = "port \"a\" {\ncontainer = 80\nhost = 8081\n}\n"
		second = "port \"b\" {\ncontainer = 80\nhost = 8082\n}\n"
	)
	for _, c := range []portChange{
		{first, first + second, "closes port 8081: access; opens port 8082"},
		{first, second + first, "drops port 8082: drops"},
		{first + second, "cpus = 0.1\n" + first + second, ""},
		{first, first + strings.Replace(second, "80\n", "80\nprotocol = \"udp\"\n", 1), "opens port 8082/udp"},
	} {
		c.check(t)
	}
}

func TestOldTaskHoldsThePortsOfTheHost(t *testing.T) {
	const (
		onHost  = "swarm { networks = [\"host\"] }\n"
		checked = "health { command = \"true\" }\n"
		closes  = "closes any undeclared port of plain"
	)
	for body, want := range map[string]string{
		onHost:                                 closes,
		onHost + checked:                       closes + ": access",
		onHost + checked + "overlap = false\n": "",
		checked:                                "",
	} {
		portChange{body, body + "cpus = 0.1", want}.check(t)
	}
}
