package apps

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// sandbox is the directory that a task writes to. The task's agent serves its files.
type sandbox struct {
	task, host string
	container  string    // of a pod
	api        steps.API // of the agent
	directory  string
	id         string // of the container in Mesos
	at         int    // how much of the file was read; -1 at first
}

// page is how many bytes an agent returns per request (Mesos src/files/files.cpp).
const page = 16 * 4096

func (a App) Logs(ask app.Ask, file string, last int) (func() ([]app.LogChunk, error), error) {
	boxes, err := a.sandboxes(ask)
	if err != nil {
		return nil, err
	}
	if err := each(ask, boxes, file, func(b *sandbox, size int, _ string) { b.at = max(0, size-last) }); err != nil {
		return nil, err
	}
	return func() ([]app.LogChunk, error) {
		var out []app.LogChunk
		err := each(ask, boxes, file, func(b *sandbox, _ int, text string) {
			if b.at += len(text); text != "" {
				out = append(out, app.LogChunk{Task: b.task, Host: b.host, Container: b.container, Text: []byte(text)})
			}
		})
		return out, err
	}, nil
}

// each reads the next part of a file in every sandbox. If nothing was read yet, the offset is
// the size of the file.
func each(ask app.Ask, boxes []*sandbox, file string, take func(b *sandbox, offset int, text string)) error {
	read := func(b *sandbox) steps.Ask {
		q := url.Values{"path": {b.directory + "/" + file}, "offset": {fmt.Sprint(b.at)}, "length": {fmt.Sprint(page)}}
		return steps.Ask{API: b.api, Path: "/files/read?" + q.Encode()}
	}
	var all []plan.Query
	for _, b := range boxes {
		all = append(all, read(b))
	}
	f, err := ask(all...)
	if err != nil {
		return err
	}
	for _, b := range boxes {
		var part struct {
			Data   string
			Offset int
		}
		if why, _ := operator.Read(f, read(b), &part); why != "" {
			return fmt.Errorf("the agent %s doesn't show %s of %s: %s", b.host, file, b.task, why)
		}
		take(b, part.Offset, part.Data)
	}
	return nil
}

// sandboxes returns the sandboxes of the running tasks. Marathon knows the tasks, the masters
// know the agents, and the agents know the directories.
func (a App) sandboxes(ask app.Ask) ([]*sandbox, error) {
	f, err := ask(a.ask(infoPath), a.tasks())
	if err != nil {
		return nil, err
	}
	running, err := a.running(f)
	if err != nil {
		return nil, err
	}
	agents := a.agents
	if len(agents.API.Servers) == 0 { // the cluster isn't declared here
		flags := a.info(f)
		if flags == nil {
			return nil, errors.New("the leading master isn't known: Marathon doesn't show its flags")
		}
		agents = steps.Ask{API: steps.API{Servers: []steps.Server{{URL: strings.TrimSuffix(flags.Master, "/")}}}, Path: "/slaves"}
	}
	if f, err = ask(agents); err != nil {
		return nil, err
	}
	var masters message.Agents
	if why, _ := operator.Read(f, agents, &masters); why != "" {
		return nil, errors.New(why)
	}
	addresses := map[string]string{}
	for _, s := range masters.Slaves {
		addresses[s.ID] = s.Address()
	}
	scheme, _, _ := strings.Cut(agents.API.Servers[0].URL, "://")
	var out []*sandbox
	for _, t := range running {
		if at := addresses[t.SlaveID]; at != "" {
			api := steps.API{Servers: []steps.Server{{URL: scheme + "://" + at}}, Authorization: agents.API.Authorization, TLS: agents.API.TLS}
			out = append(out, &sandbox{task: t.ID, host: t.Host, container: t.container, api: api, at: -1})
		}
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("no task of %s runs", a.id)
	}
	return out, locate(ask, out)
}

// locate finds the directories of sandboxes.
func locate(ask app.Ask, boxes []*sandbox) error {
	state := func(b *sandbox) steps.Ask { return steps.Ask{API: b.api, Path: "/state"} }
	var all []plan.Query
	for _, b := range boxes {
		all = append(all, state(b))
	}
	f, err := ask(all...)
	if err != nil {
		return err
	}
	for _, b := range boxes {
		var agent message.State
		if why, _ := operator.Read(f, state(b), &agent); why != "" {
			return fmt.Errorf("the agent %s doesn't show its tasks: %s", b.host, why)
		}
		if b.directory, b.id = agent.Sandbox(b.task); b.directory == "" {
			return fmt.Errorf("the agent %s doesn't know the task %s", b.host, b.task)
		}
	}
	return nil
}
