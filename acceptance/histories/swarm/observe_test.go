//go:build acceptance

package swarm

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/observer"
)

// observation is what clients and the docker command see.
type observation struct {
	// precious is the part of all that only a run with -allow may lose.
	all, precious observer.Snapshot
	holder        map[string]string // the host of each program with data
	open          int               // addresses
}

// ports are those of the bystanders.
var ports = []int{8090, 8091, 8092}

// settled fails until all nodes are ready and all services have their tasks.
const settled = `set -e
nodes=$(docker node ls --format '{{.Status}} {{.ManagerStatus}}')
services=$(docker service ls --format '{{.Replicas}} {{.Name}}')
! printf '%s\n' "$nodes" "$services" | grep -Ev '^Ready (Leader|Reachable|$)|^([0-9]+)/\1 '`

// readData prints the data that running containers see. A volume that stays behind doesn't count.
const readData = `set -e
for name in keeper ledger db; do
  for c in $(docker ps -qf volume=${name}data); do printf '%s ' $name; docker exec $c cat /data/index.html; done
done`

// readObjects prints a line for each foreign object, with the value of the stack's variable.
const readObjects = `docker secret ls --format '{{.Name}}' | grep theirs
docker network ls --format '{{.Name}}' | grep shop_
docker service inspect -f '{{.Spec.Name}} {{join .Spec.TaskTemplate.ContainerSpec.Env " "}}' shop_cart
docker service inspect -f '{{.Spec.Name}}' ledger; :`

func (w *world) observe() (observation, error) {
	o := observation{all: observer.Snapshot{}, precious: observer.Snapshot{}, holder: map[string]string{}}
	if _, err := harness.On(w.t.Context(), w.lab, "s1", settled); err != nil {
		return o, err
	}
	for _, h := range w.lab.Hosts {
		out, err := harness.On(w.t.Context(), w.lab, h.Name, readData)
		if err != nil {
			return o, err
		}
		for line := range strings.Lines(out) {
			name, content, _ := strings.Cut(line, " ")
			if o.holder[name] != "" {
				return o, fmt.Errorf("%s runs twice", name)
			}
			o.holder[name] = h.Name
			o.precious.Data(observer.Thing{Name: name + "data", Resource: "app." + name}, []byte(content))
		}
	}
	for line := range strings.Lines(w.on("s1", readObjects)) {
		words := strings.Fields(line)
		o.precious.Object(observer.Thing{Name: words[0], Resource: "app." + words[0]},
			map[string]string{"env.CURRENCY": fmt.Sprint(slices.Contains(words, "CURRENCY=EUR"))})
	}
	w.observeEngine(o, "s1")
	w.observeEngine(o, "s2")
	w.observeAddresses(&o)
	maps.Copy(o.all, o.precious)
	return o, nil
}

func (w *world) observeEngine(o observation, host string) {
	const file = "/etc/docker/daemon.json"
	line, text, _ := strings.Cut(w.on(host, "ps -ww -o args= -p $(cat /run/docker.pid); cat "+file), "\n")
	var keys map[string]any
	check(w.t, json.Unmarshal([]byte(text), &keys))
	// The engine also uses this socket without the option.
	line = strings.Replace(line, "--containerd=/run/containerd/containerd.sock", "", 1)
	record := func(name string, settings []string, byHand string) {
		thing := observer.Thing{Name: name, Host: host, Resource: "swarm.main"}
		o.all.Settings(thing, settings)
		if slices.Contains(settings, byHand) {
			o.precious.Settings(thing, []string{byHand})
		}
	}
	record("dockerd", strings.Fields(line)[1:], "--shutdown-timeout=21")
	record(file, slices.Collect(maps.Keys(keys)), "max-concurrent-downloads")
}

// observeAddresses counts an address as open if any host serves it.
func (w *world) observeAddresses(o *observation) {
	client := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	probe := func(name string, port int) {
		for _, h := range w.lab.Hosts {
			request, err := http.NewRequest(http.MethodGet, fmt.Sprintf("http://%s:%d/", h.Address, port), nil)
			check(w.t, err)
			request.Host = "web.test"
			if observer.Probe(client, request, "", "") == observer.Open {
				o.precious.Address(observer.Thing{Name: name}, observer.Open)
				o.open++
				return
			}
		}
	}
	for _, port := range ports {
		probe(fmt.Sprint("port ", port), port)
	}
	probe("http://web.test/", 80)
}
