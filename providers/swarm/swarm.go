// Package swarm makes Docker engines a swarm, and keeps it one: its managers and workers, and its
// networks, secrets and configs.
//
// Every host joins as a worker, and managers are promoted afterwards. So the manager token, which
// is worth root on every host, is never used. The worker token and the unlock key exist only in the
// answers that a running steps.Call sees.
//
// It must not import the packages that run apps on a swarm. Start reading at Swarm.
package swarm

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/steps"
)

// OwnerLabel marks what a configuration made in a swarm. Its value is the configuration's name.
const OwnerLabel = "clusterform.owner"

// Swarm is a declared swarm, and the handle of a swarm block.
type Swarm struct {
	Name  string // address of the block
	Owner string // name of the configuration
	// Managers are the hosts that reach the API, in order.
	Managers []string
	// Nodes are the managers, followed by the workers.
	Nodes []Node
	// Ready is the barrier that is done when all nodes, networks, secrets and configs are as declared.
	Ready string
	// RelayPort and RelayToken are those of the server that tells proxies the ports of tasks.
	RelayPort  int
	RelayToken secret.Text
	// Proxies are the hosts of the declared proxies that follow the swarm.
	Proxies []string
	// BaseImage is for the apps without an image, "" for none.
	BaseImage string

	socket  steps.Socket   // without a host
	engines *docker.Engine // nil after Restore
	objects []object
	others  []*Swarm // the further blocks of the configuration, which may reach the same swarm
	rules   rules
}

// Node is a declared manager or worker.
type Node struct {
	Name    string // of its host
	Address string // that it advertises
	Manager bool
	Drained bool
	Labels  map[string]string
}

// API is that of the managers. Any host can ask it.
func (s *Swarm) API() steps.API { return s.Engines(s.Managers...) }

// Engines is the API of the first of these hosts whose engine answers.
func (s *Swarm) Engines(hosts ...string) steps.API {
	var a steps.API
	for _, host := range hosts {
		socket := s.socket
		socket.Host = host
		// The URL only names the server, and the name of a host may be any text.
		a.Servers = append(a.Servers, steps.Server{URL: "http://" + plan.Hash([]byte(host))[:12], Socket: socket})
	}
	return a
}

// Data is what a claim must store for Restore.
func (s *Swarm) Data() map[string]string {
	managers, _ := json.Marshal(s.Managers) // strings only
	socket, _ := json.Marshal(s.socket)
	return map[string]string{"swarm": s.Name, "managers": string(managers), "socket": string(socket)}
}

// Restore returns the swarm of a claim whose block may be gone. It knows only how to reach the API.
func Restore(c plan.Orphan) *Swarm {
	s := &Swarm{Name: c.Data["swarm"], Owner: c.Configuration}
	// Requests report an API without servers.
	_ = json.Unmarshal([]byte(c.Data["managers"]), &s.Managers)
	_ = json.Unmarshal([]byte(c.Data["socket"]), &s.socket)
	return s
}

// requestTimeout is longer than the 20 s after which a manager without a quorum gives up.
const requestTimeout = 30 * time.Second

// Get returns a query. A path without a version asks the newest API of the engine.
func Get(api steps.API, path string) steps.Ask {
	return steps.Ask{API: api, Path: path, Timeout: requestTimeout}
}

// Post returns a request with a body in JSON.
func Post(api steps.API, path string, body any) steps.Ask {
	text, err := json.Marshal(body)
	if err != nil {
		panic("swarm: a request can't be marshalled: " + err.Error())
	}
	q := Get(api, path)
	q.Method, q.ContentType, q.Body = http.MethodPost, "application/json", string(text)
	return q
}

// Delete returns a request that deletes an object.
func Delete(api steps.API, path string) steps.Ask {
	q := Get(api, path)
	q.Method = http.MethodDelete
	return q
}

// Read is steps.Ask.DecodeCopy with the engine's reasons.
func Read[T any](f plan.Facts, q steps.Ask) (T, error) {
	v, err := q.DecodeCopy[T](f)
	return v, explained(err, q)
}

// Shared is Read for an answer that many diffs look at. Nobody may change its result.
func Shared[T any](f plan.Facts, q steps.Ask) (T, error) {
	v, err := q.Decode[T](f)
	return v, explained(err, q)
}

func explained(err error, q steps.Ask) error {
	switch e := err.(type) {
	case nil:
		return nil
	case steps.NoAnswerError:
		return errors.New(withoutURL(e.Error(), q.API))
	case steps.StatusError:
		refusal, _ := steps.DecodePart[struct{ Message string }]([]byte(e.Body)) // the status remains
		return fmt.Errorf("the engine answered %d: %s", e.Status, refusal.Message)
	case steps.UnreadableError:
		return fmt.Errorf("the engine's answer is invalid: %w", e.Err)
	}
	return errors.New("the engine wasn't asked")
}

// IfSilent marks an effect as assumed if one of the requests wasn't made, or got no answer in time. An engine that is
// stopped or has no quorum answers at once, and planning again doesn't help.
func IfSilent(e plan.Effect, f plan.Facts, requests ...plan.Query) plan.Effect {
	for _, q := range requests {
		switch answer, asked := f[q.Key()].(steps.HTTPFact); {
		case !asked:
			return e.Assumed(hostIsSilent)
		case answer.Late:
			return e.Assumed("the engine didn't answer within " + requestTimeout.String())
		}
	}
	return e
}

const hostIsSilent = "the host didn't answer"

// withoutURL replaces the URLs of servers in a message with the names of their hosts.
func withoutURL(message string, api steps.API) string {
	for _, s := range api.Servers {
		message = strings.ReplaceAll(message, s.URL, s.Socket.Host)
	}
	return strings.TrimPrefix(message, steps.OwnHost+": ")
}

// IPVS is asked on every node. Without IPVS, ingress ports and virtual IPs refuse connections while
// their services look healthy.
func IPVS() steps.Output {
	return steps.Output{Script: "[ -e /proc/net/ip_vs ] || PATH=$PATH:/sbin:/usr/sbin modprobe -qn ip_vs"}
}

// LacksIPVS reports whether a node answered that its kernel has no IPVS.
func LacksIPVS(f plan.Facts) bool {
	answer, asked := IPVS().In(f)
	return asked && !answer.Late && answer.Status != 0
}
