package apps

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

func (a App) Tasks() plan.Query { return a.tasks() }

func (a App) tasks() steps.Ask {
	if isPod(a.def) {
		return a.one()
	}
	return a.ask(a.path() + "/tasks")
}

// located is a task with the place where it runs.
type located struct {
	ID, Host, State, SlaveID string
	Ports                    []int
	container                string // of a pod
}

// running reads the answer to Tasks.
func (a App) running(f plan.Facts) ([]located, error) {
	answer, _ := a.tasks().In(f)
	if why := problem(answer); why != "" {
		return nil, errors.New(why)
	}
	var view struct {
		podStatus
		Tasks []located
	}
	err := json.Unmarshal(answer.Body, &view)
	return slices.DeleteFunc(append(view.Tasks, view.tasks()...), func(t located) bool { return t.State != "TASK_RUNNING" }), err
}

// URLs implements app.App. A pod has one for each container with a port.
func (a App) URLs(f plan.Facts) ([]string, bool) {
	tasks, err := a.running(f)
	var out []string
	for _, t := range tasks {
		if len(t.Ports) > 0 {
			out = append(out, "http://"+net.JoinHostPort(t.Host, strconv.Itoa(t.Ports[0])))
		}
	}
	slices.Sort(out)
	return out, err == nil
}

// labels are those by which Traefik 2.4 and later finds the route of a port (its manual,
// providers/marathon and routing/providers/marathon). index is the port's among those of the
// app.
func labels(id string, index int, p app.Port) map[string]string {
	if p.Route == nil {
		return nil
	}
	name := app.RouteName(id, p.Name)
	rule := fmt.Sprintf("Host(`%s`)", p.Route.Host.V)
	if path := p.Route.Path.V; path != "" && path != "/" {
		rule += fmt.Sprintf(" && PathPrefix(`%s`)", path)
	}
	router, service := "traefik.http.routers."+name, "traefik.http.services."+name
	return map[string]string{
		"traefik.enable":                      "true",
		router + ".rule":                      rule,
		router + ".service":                   name,
		service + ".loadbalancer.server.port": fmt.Sprintf("index:%d", index),
	}
}
