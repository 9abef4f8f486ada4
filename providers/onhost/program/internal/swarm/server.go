package swarm

import (
	"bytes"
	"cmp"
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
)

const (
	// interval is the time between two readings while a proxy listens. Docker has no events for the tasks
	// of other nodes, and stops a task 2 s after it has decided to.
	interval = 250 * time.Millisecond
	// patience is how long a reading may take. Without a quorum, a manager hangs for 20 s.
	patience = 4 * time.Second
)

// Serve runs a relay. Its arguments are the address to listen on, Docker's socket, and a directory with
// a Client in each file. The files are read for every request.
func Serve(args []string) error {
	if len(args) != 3 {
		return errors.New("usage: relay ADDRESS SOCKET DIRECTORY")
	}
	server := http.Server{Addr: args[0], Handler: newRelay(args[1], args[2]), ReadHeaderTimeout: patience,
		IdleTimeout: time.Minute}
	return server.ListenAndServe()
}

type server struct {
	engine  http.Client
	clients string

	mu   sync.Mutex
	at   time.Time // of the end of the last reading
	apps []byte
	err  error
	// inputs are the answers that apps was made of.
	inputs [3][]byte
}

func newRelay(socket, clients string) *server {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	return &server{engine: http.Client{Transport: &http.Transport{DialContext: dial}}, clients: clients}
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case !s.admits(r):
		http.Error(w, "this host isn't a proxy of the swarm", http.StatusForbidden)
		return
	case r.Method == http.MethodGet && r.URL.Path == portsPath:
		s.servePorts(w, r)
		return
	case r.Method != http.MethodGet || r.URL.Path != appsPath && r.URL.Path != eventsPath:
		http.NotFound(w, r)
		return
	}
	apps, err := s.read()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	if r.URL.Path == appsPath {
		_, _ = w.Write(apps) // the client asks again
		return
	}
	for line := "\n"; err == nil; {
		_, _ = io.WriteString(w, line) // Flush reports it
		if http.NewResponseController(w).Flush() != nil {
			return
		}
		began := time.Now()
		before := apps
		if apps, err = s.read(); bytes.Equal(apps, before) {
			// A slow manager gets fewer requests.
			time.Sleep(min(max(interval, time.Since(began)), time.Second))
			line = "\n"
		} else {
			line = "changed\n"
		}
	}
}

func (s *server) admits(r *http.Request) bool {
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	files, _ := filepath.Glob(filepath.Join(s.clients, "*.json"))
	return slices.ContainsFunc(files, func(file string) bool {
		var c relay.Client
		if text, err := os.ReadFile(file); err != nil || json.Unmarshal(text, &c) != nil {
			return false
		}
		if c.Authorization != "" {
			return subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte(c.Authorization)) == 1
		}
		return slices.ContainsFunc(c.Addresses, func(name string) bool {
			addresses, _ := net.DefaultResolver.LookupHost(r.Context(), name)
			return slices.Contains(addresses, from)
		})
	})
}

// read returns all apps in JSON. Clients that ask at about the same time share one reading.
func (s *server) read() ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.at) < interval/2 {
		return s.apps, s.err
	}
	defer func() { s.at = time.Now() }()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var inputs [3][]byte
	// Tasks come first, so that their services and nodes are known.
	for i, path := range []string{`/tasks?filters={"desired-state":["running"]}`, "/services", "/nodes"} {
		if inputs[i], s.err = s.get(ctx, path); s.err != nil {
			return nil, s.err
		}
	}
	if !slices.EqualFunc(inputs[:], s.inputs[:], bytes.Equal) {
		var apps []service
		if apps, s.err = appsOf(inputs[0], inputs[1], inputs[2]); s.err != nil {
			return nil, s.err
		}
		s.inputs = inputs
		s.apps, s.err = json.Marshal(apps)
	}
	return s.apps, s.err
}

func (s *server) get(ctx context.Context, path string) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://docker"+path, nil)
	if err != nil {
		return nil, err
	}
	r.URL.RawQuery = r.URL.Query().Encode()
	answer, err := s.engine.Do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the engine answered %s", answer.Status)
	}
	return io.ReadAll(answer.Body)
}

// labelled is the part of a task's spec that names its ports.
type labelled struct {
	ContainerSpec struct{ Labels map[string]string }
}

// appsOf reads Docker's lists. It leaves out tasks that are to stop, so the proxies drain them.
func appsOf(taskList, serviceList, nodeList []byte) (apps []service, err error) {
	var tasks []relay.Task[labelled]
	var nodes []relay.NodeStatus
	var services []struct {
		ID        string
		CreatedAt time.Time
		Spec      struct {
			Name         string
			Labels       map[string]string
			TaskTemplate labelled
			Mode         struct{ Replicated *struct{ Replicas int } }
		}
		Endpoint struct{ Ports []relay.Port }
	}
	err = errors.Join(json.Unmarshal(taskList, &tasks), json.Unmarshal(serviceList, &services),
		json.Unmarshal(nodeList, &nodes))
	addresses, byService := map[string]string{}, map[string][]relay.Task[labelled]{}
	for _, n := range nodes {
		if n.Status.State != "down" { // after an election, all nodes are unknown for a while
			addresses[n.ID] = n.Address()
		}
	}
	slices.SortFunc(tasks, func(a, b relay.Task[labelled]) int { return cmp.Compare(a.ID, b.ID) })
	for _, t := range tasks {
		byService[t.ServiceID] = append(byService[t.ServiceID], t)
	}
	for _, s := range services {
		a := service{Name: s.Spec.Name, Labels: s.Spec.Labels, Wanted: len(byService[s.ID])}
		a.Created = s.CreatedAt
		if r := s.Spec.Mode.Replicated; r != nil {
			a.Wanted = r.Replicas
		}
		ports := relay.Named(s.Spec.TaskTemplate.ContainerSpec.Labels, s.Endpoint.Ports)
		for _, p := range ports {
			a.Ports = append(a.Ports, feed.Port{Name: p.Name})
		}
		for _, t := range byService[s.ID] {
			if t.Serves() || t.Status.State == "starting" { // it runs, and hasn't passed its check yet
				a.Tasks = append(a.Tasks, feed.Task{Host: addresses[t.NodeID], Ready: t.Serves()})
			}
			own := relay.Named(t.Spec.ContainerSpec.Labels, s.Endpoint.Ports)
			for i, p := range own {
				if p.Name != "" && !renamed(own, ports, i) { // an old task may have other ports
					i = slices.Index(a.Ports, feed.Port{Name: p.Name})
				}
				host := addresses[t.NodeID]
				if !t.Serves() || p.Protocol != "tcp" || host == "" || i < 0 || i >= len(a.Ports) {
					continue
				}
				number := t.Published(p, s.Endpoint.Ports)
				a.Bindings = append(a.Bindings, binding{taskPort{t.ID, p.TargetPort}, i, host, number})
				e := feed.Endpoint{Port: i, Address: net.JoinHostPort(host, strconv.Itoa(number)), Ready: true}
				if number != 0 && !slices.Contains(a.Endpoints, e) {
					a.Endpoints = append(a.Endpoints, e)
				}
			}
		}
		apps = append(apps, a)
	}
	slices.SortFunc(apps, func(a, b service) int { return cmp.Compare(a.Name, b.Name) })
	return apps, err
}

// renamed reports whether the port of a task with this index only has another name in its service.
func renamed(task, service []relay.Port, i int) bool {
	has := func(ports []relay.Port, name string) bool {
		return slices.ContainsFunc(ports, func(p relay.Port) bool { return p.Name == name })
	}
	return i < len(service) && task[i].TargetPort == service[i].TargetPort &&
		!has(service, task[i].Name) && !has(task, service[i].Name)
}
