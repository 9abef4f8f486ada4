package swarm

import (
	"encoding/json"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

func TestDrainNamesMissingBindSource(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1", "w1"))
	t.objects["/containers/json"] = []fields{{}}
	t.serve("web", "w1").mounts = []mount{{Type: "bind", Source: "/srv/conf", ReadOnly: true}}
	t.refuses("m1 lacks /srv/conf", swarmOf("m1", "w1", "drained = [host.w1]"))
}

func TestOnlyLocalImagesAreMissed(t *testing.T) {
	s := &Swarm{}
	key := s.local("/images/web/json").Key()
	for _, c := range []struct {
		image  string
		status int
		want   bool
	}{{`{"Id":"1"}`, 404, true}, {`{"Id":"1"}`, 200, false},
		{`{"Id":"1","RepoDigests":["web@sha256:0"]}`, 404, false}} {
		q := &plan.Inquiry{Known: map[string]plan.Facts{
			"a": {key: steps.HTTPFact{Status: 200, Body: []byte(c.image)}},
			"b": {key: steps.HTTPFact{Status: c.status}},
		}}
		if got := s.lacksImage(q, "web", "a", "b"); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestDrainNamesTakenPortsAndMissingNetworks(t *testing.T) {
	s := &Swarm{}
	f := plan.Facts{s.local("/networks/vlan").Key(): steps.HTTPFact{Status: 404}}
	for path, body := range map[string]string{
		"/networks/n1":     `{"ConfigFrom": {"Network": "vlan"}}`,
		"/networks/n2":     `{}`,
		"/containers/json": `[{"Names": ["/dns"], "Ports": [{"PublicPort": 53, "Type": "udp"}]}]`,
	} {
		f[s.local(path).Key()] = steps.HTTPFact{Status: 200, Body: []byte(body)}
	}
	for _, udp := range []bool{false, true} {
		f[daemon.Port{UDP: udp}.Sockets().Key()] = steps.OutputFact{Stdout: []byte("00000000:0035\n")}
	}
	for _, c := range []struct{ network, protocol, want string }{
		{"n1", "tcp", "b lacks the config-only network vlan"},
		{"n2", "udp", "dns uses port 53/udp on b"},
		{"n2", "tcp", "a program listens on port 53 on b"},
		{"n2", "sctp", ""},
	} {
		var spec ServiceSpec
		text := `{"Name": "web", "TaskTemplate": {"Networks": [{"Target": "` + c.network + `"}]}, "EndpointSpec":
			{"Ports": [{"PublishMode": "host", "PublishedPort": 53, "Protocol": "` + c.protocol + `"}]}}`
		if err := json.Unmarshal([]byte(text), &spec); err != nil {
			t.Fatal(err)
		}
		q := &plan.Inquiry{Known: map[string]plan.Facts{"a": f, "b": f}}
		if got := s.obstacle(q, spec, "a", "b"); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestTagIsAnotherImageElsewhere(t *testing.T) {
	s := &Swarm{Nodes: []Node{{Name: "b", Address: "10.0.0.2"}}}
	var spec ServiceSpec
	spec.TaskTemplate.ContainerSpec.Image = "web"
	var other node
	other.Status.Addr = "10.0.0.2"
	for id, want := range map[string]int{"1": 0, "2": 1} {
		q := &plan.Inquiry{Known: map[string]plan.Facts{"a": {}, "b": {}}}
		respond(q.Known["a"], s.askImage("web"), `{"Id": "1"}`)
		respond(q.Known["b"], s.askImage("web"), `{"Id": "`+id+`"}`)
		if effects := s.otherImages(q, spec, "a", nodes{other}); len(effects) != want {
			t.Errorf("with the image %s: %+v", id, effects)
		}
	}
}

func TestBindSourceMustBeUsable(t *testing.T) {
	var spec ServiceSpec
	spec.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "bind", Source: "/conf"}}
	file, exists := steps.File{Path: "/conf"}.Key(), steps.Output{Script: "[ -e " + steps.Quote("/conf") + " ]"}.Key()
	for _, c := range []struct {
		kind   steps.Kind
		status int
		want   string
	}{{steps.Regular, 0, ""}, {steps.Dir, 0, "/conf is a directory on b"}, {steps.Symlink, 0, ""},
		{steps.Symlink, 1, "b lacks /conf"}} {
		q := &plan.Inquiry{Known: map[string]plan.Facts{"a": {file: steps.FileFact{Kind: steps.Regular}},
			"b": {file: steps.FileFact{Kind: c.kind}, exists: steps.OutputFact{Status: c.status}}}}
		if got := new(Swarm).obstacle(q, spec, "a", "b"); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
