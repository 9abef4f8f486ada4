package swarm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"maps"
	"net"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
)

// The paths of a relay. Only managers answer the first two.
const (
	appsPath   = "/v1/apps"
	eventsPath = "/v1/events"
	portsPath  = "/v1/ports"
)

const (
	// nodeTimeout is less than the 2 s in which a proxy must learn that a task stops.
	nodeTimeout = time.Second
	// nodeAttempts is how many reads fail for a node whose relay doesn't answer. It may be restarting, and
	// the follower keeps its last answer. After that, the node is asked once in nodeInterval.
	nodeAttempts = 5
	nodeInterval = 10 * time.Second
)

type source struct {
	managers *feed.Client
	access   feed.Access
	port     string // of all relays
	// numbers are those of the bindings of the last read; 0 for a port that its node doesn't publish.
	numbers map[taskPort]int
	nodes   map[string]*nodeRelay // by address
}

// nodeRelay is the relay of a node, with its last answer.
type nodeRelay struct {
	client   *feed.Client
	asked    time.Time
	ports    relay.TaskPorts
	err      error
	failures int
}

// New returns the source that reads the relays of a swarm.
func New(a feed.Access) (feed.Source, error) {
	if len(a.URLs) == 0 {
		return nil, errors.New("the swarm has no managers")
	}
	first, err := url.Parse(a.URLs[0])
	if err != nil {
		return nil, err
	}
	client, err := feed.NewClient(a)
	return &source{managers: client, access: a, port: first.Port(), nodes: map[string]*nodeRelay{}}, err
}

func (s *source) Watch(ctx context.Context, changed func()) error {
	return s.managers.Watch(ctx, eventsPath, "text/plain", patience+time.Second, changed)
}

func (s *source) Read(ctx context.Context) ([]feed.App, error) {
	services, err := fetch[[]service](ctx, s.managers, appsPath)
	if err != nil {
		return nil, err
	}
	if err := s.askNodes(ctx, s.remember(services)); err != nil {
		return nil, err
	}
	var apps []feed.App
	for _, x := range services {
		for _, b := range x.Bindings {
			if number := s.numbers[b.taskPort]; b.Number == 0 && number != 0 {
				address := net.JoinHostPort(b.Node, strconv.Itoa(number))
				x.Endpoints = append(x.Endpoints, feed.Endpoint{Port: b.Port, Address: address, Ready: true})
			}
		}
		apps = append(apps, x.App)
	}
	return apps, nil
}

// remember keeps the numbers of the serving tasks. It returns the ports without one, by node.
func (s *source) remember(services []service) map[string][]taskPort {
	numbers := map[taskPort]int{}
	unknown := map[string][]taskPort{}
	for _, x := range services {
		for _, b := range x.Bindings {
			switch earlier, known := s.numbers[b.taskPort]; {
			case b.Number != 0:
				numbers[b.taskPort] = b.Number
			case known:
				numbers[b.taskPort] = earlier
			default:
				unknown[b.Node] = append(unknown[b.Node], b.taskPort)
			}
		}
	}
	s.numbers = numbers
	return unknown
}

// askNodes learns the numbers of ports from the relays of their nodes.
func (s *source) askNodes(ctx context.Context, unknown map[string][]taskPort) error {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	maps.DeleteFunc(s.nodes, func(address string, _ *nodeRelay) bool { return unknown[address] == nil })
	var wg sync.WaitGroup
	for address := range unknown {
		n := s.node(address)
		wg.Go(func() { n.ask(ctx) })
	}
	wg.Wait()
	var errs []error
	for address, n := range s.nodes {
		if n.failures <= nodeAttempts {
			errs = append(errs, n.err)
		}
		for _, p := range unknown[address] {
			if ports, runs := n.ports[p.Task]; runs {
				s.numbers[p] = relay.PublishedAmong(relay.Port{Protocol: "tcp", TargetPort: p.Target}, ports)
			}
		}
	}
	return errors.Join(errs...)
}

func (s *source) node(address string) *nodeRelay {
	if s.nodes[address] == nil {
		access := s.access
		access.URLs = []string{"http://" + net.JoinHostPort(address, s.port)}
		client, _ := feed.NewClient(access) // New has accepted its certificates
		s.nodes[address] = &nodeRelay{client: client}
	}
	return s.nodes[address]
}

func (n *nodeRelay) ask(ctx context.Context) {
	if n.failures > nodeAttempts && time.Since(n.asked) < nodeInterval {
		return
	}
	n.asked = time.Now()
	n.ports, n.err = fetch[relay.TaskPorts](ctx, n.client, portsPath)
	if n.err == nil {
		n.failures = 0
		return
	}
	n.err = fmt.Errorf("the managers have lost the ports of tasks, and their node doesn't tell them: %w", n.err)
	if n.failures++; n.failures > nodeAttempts {
		log.Printf("%v; these tasks get no requests", n.err)
	}
}

func fetch[T any](ctx context.Context, from *feed.Client, path string) (v T, err error) {
	body, err := from.Get(ctx, path, "application/json")
	if err != nil {
		return v, err
	}
	defer body.Close()
	err = json.NewDecoder(body).Decode(&v)
	return v, err
}
