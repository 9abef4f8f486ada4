// Package services runs apps on Docker Swarm: it implements app.Platform with the API of the managers.
//
// An app becomes the spec of a service (translate.go). It is compared with the engine's answer in a
// normal form (normal.go), because Swarm replaces all tasks when a spec differs only in a default.
// Swarm remembers only one earlier spec, so this package stores earlier versions in configs
// (versions.go). Start reading at Platform.Accept, then App.Compare and deploy.go.
//
// It must not import hcl, cmd or steps/ssh.
package services

import (
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/swarm"
)

// Keys of a claim's data, besides those of the swarm.
const (
	nameKey      = "service"
	sensitiveKey = "sensitive"
)

// Swarms are the swarms of one evaluation, with what their apps share.
type Swarms struct {
	handles  sync.Map // *swarm.Swarm, by the address of its block
	declared sync.Map // Platform, by declaration
	probed   sync.Map // true, by the address of a swarm's block whose apps need the probe
}

// Kind is Docker Swarm as a kind of platform.
func (m *Swarms) Kind() app.Kind {
	return app.Kind{
		Takes: takes, Runs: app.Apps, Block: "swarm", Schema: &Block{}, Recognise: recognise, Left: m.left,
		Export: compose, Usual: usual, Check: check, Without: without, Terms: terms,
		Doc: "Swarm-specific settings",
		Lacks: "Swarm has no schedules, and starts a job again whenever its definition changes. " +
			"Without such a platform, start the job from a systemd timer on a host.",
		Of: func(handle any) app.Platform {
			if s, ok := handle.(*swarm.Swarm); ok {
				return Platform{s, m}
			}
			return nil
		},
	}
}

// left prefers the declared swarm to the one in the claim, whose managers may have been replaced.
func (m *Swarms) left(platform string, c plan.Orphan) app.Workload {
	if c.Data[nameKey] == "" {
		return nil
	}
	a := App{Platform: Platform{swarm.Restore(c), m}, name: c.Data[nameKey], timeout: app.Deadline, abandoned: true}
	if s, ok := m.handles.Load(platform); ok && a.swarm.Owner == s.(*swarm.Swarm).Owner {
		a.swarm, a.abandoned = s.(*swarm.Swarm), false
	}
	return a
}

// Platform is a swarm.
type Platform struct {
	swarm  *swarm.Swarm
	shared *Swarms
}

var _ app.AppPlatform = Platform{}

func (p Platform) Reach() ([]string, string) { return p.swarm.Managers, p.swarm.Ready }

// BaseImage implements app.Based.
func (p Platform) BaseImage() string { return p.swarm.BaseImage }

// App is a service of a swarm.
type App struct {
	Platform
	name string
	// text is the spec in JSON. It has sensitive values, and names instead of the ids of networks,
	// secrets and configs.
	text secret.Text
	// public are the variables whose values may show, and sensitive those that are declared as sensitive.
	public, sensitive []string
	// implied are the fields of the normal form that follow from other settings.
	implied []string
	stores  []string    // see Stores
	ownPort bool        // the swarm block sets the variable PORT
	login   secret.Text // the header X-Registry-Auth
	timeout time.Duration
	// acceptsGaps says that the declaration chooses the order of updates, even if that means downtime.
	acceptsGaps bool
	// statesOverlap says that the declaration sets overlap, to either value.
	statesOverlap bool
	exclusive     bool     // it must not run twice
	disposable    []string // mount points
	// native says that it does without the variables of Marathon, and so without the addresses from Mesos.
	native bool
	// restores is the version that the spec was copied from, "" for a declared one.
	restores string
	// abandoned says that its block is gone, and that of its swarm too.
	abandoned bool
}

var _ app.App = App{}

// spec returns a copy of the spec.
func (a App) spec() object {
	out := object{}
	_ = json.Unmarshal([]byte(a.text.Reveal()), &out) // an app whose block is gone has none
	return out
}

func (a App) Name() string { return a.name }

// WithName implements app.Renamer.
func (a App) WithName(name string) app.Workload {
	a.name = name
	return a
}

func (a App) Declared() string { return a.text.Reveal() }

// Stores implements app.Storing.
func (a App) Stores() []string { return a.stores }

func (a App) Images() []string { return []string{text(a.spec(), container+"Image")} }

func (a App) Data() map[string]string {
	out := a.swarm.Data()
	if out[nameKey] = a.name; len(a.sensitive) > 0 {
		out[sensitiveKey] = strings.Join(a.sensitive, " ")
	}
	return out
}

// is reports whether a claim is about this service in the swarm with an id, whatever the name of the
// swarm's block was.
func (a App) is(c plan.Claim, cluster string) bool {
	if c.Data[nameKey] != a.name {
		return false
	}
	if c.Cluster() != "" && cluster != "" {
		return c.Cluster() == cluster
	}
	return a.sharesManager(swarm.Restore(plan.Orphan{Claim: c}))
}

// Inherits implements plan.Heir.
func (a App) Inherits(c plan.Claim, f plan.Facts) bool { return a.is(c, a.swarm.ID(f)) }

func (p Platform) sharesManager(other *swarm.Swarm) bool {
	return slices.ContainsFunc(other.Managers, func(host string) bool { return slices.Contains(p.swarm.Managers, host) })
}

// reaches reports whether an app of the platform has found the swarm with an id.
func (p Platform) reaches(cluster string, lanes map[string]plan.Facts) bool {
	return cluster != "" && slices.ContainsFunc(p.swarm.Managers, func(host string) bool {
		return p.swarm.ID(lanes[host]) == cluster
	})
}

// declaration identifies a declared service.
type declaration struct{ block, service string }

// redeclared reports whether the service of a removed block is declared through another block of its swarm.
func (a App) redeclared(cluster string, lanes map[string]plan.Facts) bool {
	if a.text.IsSet() {
		return false
	}
	for key, value := range a.shared.declared.Range {
		if d := key.(declaration); d.service != a.name || d.block == a.swarm.Name {
			continue
		}
		if p := value.(Platform); p.sharesManager(a.swarm) || p.reaches(cluster, lanes) {
			return true
		}
	}
	return false
}
