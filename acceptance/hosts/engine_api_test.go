//go:build acceptance

package hosts

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
	"github.com/clusterform/clusterform/steps/lab"
	"github.com/clusterform/clusterform/steps/ssh"
)

const engineOnlyHCL = `
package "docker" {
  on   = [host.h]
  name = "docker.io"
}

service "docker" {
  on         = [host.h]
  running    = true
  depends_on = [package.docker]
}
`

// catContainer runs the host's cat in an empty image.
const catContainer = `{"Image": "empty", "Cmd": ["/bin/cat"], "OpenStdin": true, "HostConfig": {"NetworkMode": "none",
	"Binds": ["/usr:/usr:ro", "/bin:/bin:ro", "/lib:/lib:ro", "/lib64:/lib64:ro"]}}`

// TestAcceptanceEngineAPI uses the API client on the socket of a real Docker engine. sshd opens the
// socket for root; a user with sudo reaches it through a command.
func TestAcceptanceEngineAPI(t *testing.T) {
	suite.InTurn(t)
	s := suite.NewLabFrom(t, lab.Spec{Name: "accengineapi", InstallTools: true, Base: suite.SmallBase,
		Hosts: []lab.HostSpec{{Name: "h", Containers: true}}})
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": engineOnlyHCL})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.On(t, s, "h", "tar -cT /dev/null | docker import - empty")
	for user, command := range map[string]string{"root": "", lab.UserOps: "docker system dial-stdio"} {
		t.Run(user, func(t *testing.T) {
			lanes := ssh.New(map[string]ssh.Target{"h": {Address: s.Hosts[0].Address.String(), User: user, Sudo: true,
				Identities: []string{s.IdentityFile}, KnownHosts: []string{s.KnownHosts}, ConfigFile: os.DevNull}},
				ssh.Options{})
			defer lanes.Close()
			engine := steps.API{Servers: []steps.Server{
				{URL: "http://gone", Socket: steps.Socket{Host: "h", Path: "/run/no-engine.sock"}},
				{URL: "http://h", Socket: steps.Socket{Host: "h", Path: "/run/docker.sock", Command: command}},
			}}
			useEngine(t, &api.Failover{Lanes: lanes, Names: []string{"h"}}, engine, user)
		})
	}
}

func useEngine(t *testing.T, c *api.Failover, engine steps.API, name string) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	get := func(path string) steps.Ask { return steps.Ask{API: engine, Path: path, Timeout: time.Minute} }
	post := func(path, body string) steps.Ask {
		q := get(path)
		q.Method, q.ContentType, q.Body = http.MethodPost, "application/json", body
		return q
	}

	ping := get("/_ping")
	reading, err := c.Read(ctx, []plan.Query{ping})
	check(err)
	if f, _ := ping.In(reading.Facts); string(f.Body) != "OK" || f.Header.Get("Api-Version") == "" {
		t.Fatalf("ping: %+v", f)
	}
	events, err := c.Stream(ctx, get("/events"))
	check(err)

	// The path of the second request has the id that the first one made.
	inspect := get("/containers/" + name + "/json")
	var container struct {
		ID    string
		State struct{ Running bool }
	}
	next := func(f plan.Facts, _ steps.Turn) steps.Move {
		answer, _ := inspect.In(f)
		q := post("/containers/create?name="+name, catContainer)
		if answer.Succeeded() && json.Unmarshal(answer.Body, &container) == nil {
			q = post("/containers/"+container.ID+"/start", "")
		}
		if container.State.Running {
			return steps.Move{Done: true}
		}
		return steps.Move{Send: &q}
	}
	start := steps.Call{What: "start the container", Watch: []plan.Query{inspect}, Next: next}
	out, err := c.Run(ctx, plan.Batch{Steps: []plan.Step{{Ops: []plan.Operation{start}}}}, func(plan.Progress) {})
	check(err)
	check(out[0].Err)
	var event struct {
		Action string
		Actor  struct{ ID string }
	}
	for all := json.NewDecoder(events); event.Action != "start" || event.Actor.ID != container.ID; {
		check(all.Decode(&event))
	}

	created, err := c.Send(ctx, post("/containers/"+name+"/exec",
		`{"Cmd": ["/usr/bin/tr", "a-z", "A-Z"], "AttachStdin": true, "AttachStdout": true}`))
	check(err)
	var exec struct{ ID string }
	check(json.Unmarshal(created.Body, &exec))
	attach := post("/exec/"+exec.ID+"/start", "{}")
	attach.Headers = map[string]string{"Connection": "Upgrade", "Upgrade": "tcp"}
	stream, err := c.Stream(ctx, attach)
	check(err)
	_, err = fmt.Fprint(stream, "hello")
	check(err)
	check(stream.CloseWrite())
	const frame = "\x01\x00\x00\x00\x00\x00\x00\x05" // five bytes of standard output
	if got, err := io.ReadAll(stream); string(got) != frame+"HELLO" {
		t.Errorf("exec: %q %v", got, err)
	}
}
