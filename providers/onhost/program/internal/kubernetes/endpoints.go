// Package kubernetes reads the Services and EndpointSlices of apps for the follower of a proxy.
//
// It is compiled into the follower, so it imports only the standard library and package feed.
package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

// An EndpointSlice has the labels of its Service. The budget of an app tells how many pods it wants, without the right
// to read its definition.
var (
	ofApps       = "?labelSelector=" + url.QueryEscape("clusterform.owner,app.kubernetes.io/component=app")
	servicesPath = "/api/v1/services" + ofApps
	slicesPath   = "/apis/discovery.k8s.io/v1/endpointslices" + ofApps
	budgetsPath  = "/apis/policy/v1/poddisruptionbudgets" + ofApps
)

const (
	nodesPath = "/api/v1/nodes"
	// silence is more than two of the bookmarks that a watch gets once a minute.
	silence = 150 * time.Second
)

type source struct {
	path  string
	tasks bool // see feed.Access

	mu     sync.Mutex
	text   []byte
	login  feed.KubernetesLogin
	client *feed.Client

	addresses map[string]string // of nodes, by name; only Read uses it
	listed    time.Time
}

// New returns the source for a cluster. It reads the login when it needs it, so that may be written or replaced later.
func New(a feed.Access) (feed.Source, error) { return &source{path: a.Login, tasks: a.Tasks}, nil }

func (s *source) connect() (*feed.Client, string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	text, err := os.ReadFile(s.path)
	if err != nil {
		return nil, "", fmt.Errorf("the proxy has no login for it yet: %w", err)
	}
	if s.client == nil || !bytes.Equal(text, s.text) {
		s.text, s.login, s.client = text, feed.KubernetesLogin{}, nil
		if err = json.Unmarshal(text, &s.login); err == nil {
			s.client, err = feed.NewClient(s.login.Access)
		}
	}
	return s.client, s.login.Namespace, err
}

func (s *source) Watch(ctx context.Context, changed func()) error {
	client, _, err := s.connect()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 2)
	for _, path := range []string{servicesPath, slicesPath} {
		go func() {
			ended <- client.Watch(ctx, path+"&watch=true&allowWatchBookmarks=true", "application/json", silence, changed)
		}()
	}
	return <-ended
}

type metadata struct {
	Namespace, Name     string
	Labels, Annotations map[string]string
}

func (m metadata) app() [2]string {
	return [2]string{m.Namespace, cmp.Or(m.Labels["kubernetes.io/service-name"], m.Name)}
}

type port struct {
	Name, Protocol string
	Port, NodePort int
}

// object has the fields of all kinds that Read lists.
type object struct {
	Metadata  metadata
	Spec      struct{ Ports []port }
	Ports     []port
	Endpoints []endpoint
	Status    struct {
		ExpectedPods int
		Addresses    []struct{ Type, Address string }
	}
}

type endpoint struct {
	Addresses  []string
	NodeName   string
	Conditions struct{ Ready *bool } // it is false while a pod stops; nil means true
}

func (e endpoint) ready() bool { return e.Conditions.Ready == nil || *e.Conditions.Ready }

func list(ctx context.Context, client *feed.Client, path string) ([]object, error) {
	body, err := client.Get(ctx, path, "application/json")
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var all struct{ Items *[]object }
	if err := json.NewDecoder(body).Decode(&all); err != nil || all.Items == nil {
		return nil, errors.Join(errors.New("its answer isn't a list"), err)
	}
	return *all.Items, nil
}

func (s *source) Read(ctx context.Context) ([]feed.App, error) {
	client, namespace, err := s.connect()
	var lists [3][]object
	for i, path := range []string{servicesPath, budgetsPath, slicesPath} {
		if err == nil {
			lists[i], err = list(ctx, client, path)
		}
	}
	wanted, parts := map[[2]string]int{}, map[[2]string][]object{}
	for _, budget := range lists[1] {
		wanted[budget.Metadata.app()] = budget.Status.ExpectedPods
	}
	for _, slice := range lists[2] {
		parts[slice.Metadata.app()] = append(parts[slice.Metadata.app()], slice)
	}
	var apps []feed.App
	for _, service := range lists[0] {
		id := service.Metadata.app()
		a := feed.App{Name: id[1], Wanted: wanted[id]}
		if id[0] != namespace {
			a.Name = id[0] + "/" + id[1]
		}
		toPods := service.Metadata.Annotations[feed.ToPodsAnnotation] != ""
		for i, p := range service.Spec.Ports {
			a.Ports = append(a.Ports, feed.Port{Name: p.Name})
			if (p.NodePort != 0 || s.tasks) && err == nil {
				err = s.findNodes(ctx, client, parts[id])
			}
			a.Endpoints = append(a.Endpoints, s.endpoints(i, p, parts[id], toPods)...)
		}
		if s.tasks {
			a.Tasks = s.pods(parts[id])
		}
		apps = append(apps, a)
	}
	return apps, err
}

// pods returns those of a Service. Their host ports are on their nodes.
func (s *source) pods(parts []object) (out []feed.Task) {
	for _, part := range parts {
		for _, e := range part.Endpoints {
			out = append(out, feed.Task{Host: s.addresses[e.NodeName], Ready: e.ready()})
		}
	}
	return out
}

// endpoints returns the pods behind the port of a Service, or with a node port the nodes that run them.
func (s *source) endpoints(index int, p port, parts []object, toPods bool) (out []feed.Endpoint) {
	at := map[string]int{}
	for _, part := range parts {
		target := slices.IndexFunc(part.Ports, func(x port) bool { return x.Name == p.Name && x.Protocol == "TCP" })
		for _, e := range part.Endpoints {
			if target < 0 || len(e.Addresses) == 0 {
				continue
			}
			host, number := e.Addresses[0], part.Ports[target].Port
			var published string
			if node := s.addresses[e.NodeName]; p.NodePort != 0 {
				published = net.JoinHostPort(node, strconv.Itoa(p.NodePort))
				if !toPods {
					host, number = node, p.NodePort
				}
			}
			address := net.JoinHostPort(host, strconv.Itoa(number))
			if _, seen := at[address]; !seen {
				at[address] = len(out)
				out = append(out, feed.Endpoint{Port: index, Address: address, Published: published})
			}
			if host != "" && e.ready() {
				out[at[address]].Ready = true
			}
		}
	}
	return out
}

// findNodes lists the nodes if a pod runs on an unknown one, and otherwise once a minute: that list is large.
func (s *source) findNodes(ctx context.Context, client *feed.Client, parts []object) error {
	unknown := slices.ContainsFunc(parts, func(part object) bool {
		return slices.ContainsFunc(part.Endpoints, func(e endpoint) bool { return s.addresses[e.NodeName] == "" })
	})
	if age := time.Since(s.listed); age < time.Second || age < time.Minute && !unknown {
		return nil
	}
	nodes, err := list(ctx, client, nodesPath)
	if err != nil {
		return err
	}
	s.addresses, s.listed = map[string]string{}, time.Now()
	for _, n := range nodes {
		for _, a := range n.Status.Addresses {
			if a.Type == "InternalIP" && s.addresses[n.Metadata.Name] == "" {
				s.addresses[n.Metadata.Name] = a.Address
			}
		}
	}
	return nil
}
