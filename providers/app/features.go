package app

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Platforms don't know each other. The one that a workload leaves describes it in features
// (Kind.Describe), and the one that it moves to has a row for each feature (Kind.Takes).

// Feature is something that a workload asks of its platform.
type Feature string

// The features of the arguments that all platforms have.
const (
	NoImage       Feature = "no image"
	Containers    Feature = "several containers"
	CPUShare      Feature = "share of the CPUs"
	NoMemory      Feature = "default memory"
	Disk          Feature = "disk space"
	SecretValue   Feature = "sensitive variable"
	ChosenPort    Feature = "port that the platform chooses"
	HostPort      Feature = "fixed host port"
	RoutedPort    Feature = "route"
	NetworkCheck  Feature = "HTTP or TCP health check"
	HarmlessCheck Feature = "health check that never replaces a task"
	HostVolume    Feature = "directory of the host"
	LocalData     Feature = "data in a directory of the host"
	Persistent    Feature = "persistent volume"
	Scheduled     Feature = "schedule"
)

// The features of the platforms' own blocks. Comments say what is in Setting.Key and Setting.Value.
const (
	User           Feature = "user"         // name or number
	Terminal       Feature = "terminal"     // true
	CPULimit       Feature = "CPU limit"    // number
	MemoryLimit    Feature = "memory limit" // megabytes, or "unlimited"
	GPUs           Feature = "GPUs"         // number
	Fetch          Feature = "files fetched at the start"
	StoredSecret   Feature = "secret from the platform's store"
	ExternalVolume Feature = "external volume"
	Privileged     Feature = "privileged container"
	Capability     Feature = "added capability"               // name
	EngineOption   Feature = "option of the container engine" // name, value
	AlwaysPull     Feature = "image pulled at every start"
	Network        Feature = "named network" // name
	StopGrace      Feature = "time to stop"  // duration, as text
	Backoff        Feature = "growing delay between restarts"
	Retries        Feature = "failed runs that are tried again"
	Unreachable    Feature = "wait for unreachable hosts"
	StopOrder      Feature = "order of scaling down"
	Role           Feature = "role for resources"
	Dependencies   Feature = "order of deployments"
	Readiness      Feature = "readiness check"
	OtherChecks    Feature = "check that a health block can't express"
	ServicePort    Feature = "service port" // number
	LabelledRoute  Feature = "route in labels"
	StopFirst      Feature = "update that stops tasks first"       // part of the tasks that may be down, from 0 to 1
	StartFirst     Feature = "update that starts tasks first"      // part of the tasks that may be added
	PerHost        Feature = "most tasks on a host"                // number
	PerAttribute   Feature = "most tasks for a value of a label"   // label, number
	OnHost         Feature = "named host"                          // name
	NotOnHost      Feature = "excluded host"                       // name
	AttributeIs    Feature = "hosts with a label"                  // label, value
	AttributeIsNot Feature = "hosts without a label"               // label, value
	HostPattern    Feature = "hosts chosen by a pattern"           // label, regular expression
	Together       Feature = "all tasks with one value of a label" // label
	SpreadHosts    Feature = "tasks spread over hosts"
	Spread         Feature = "tasks spread over a label" // label
)

// Setting is one thing that is declared of a workload.
type Setting struct {
	Name string // as the user finds it in the block
	At   diag.Range
	// Feature is "" if Common says it all, or if no other platform has anything like it.
	Feature Feature
	Key     string
	Value   any // a string, a float64 or a bool
	// Common is the same setting in the arguments that all platforms have.
	Common providers.Body
}

// Fit says how well something moves. A higher one is worse.
type Fit int

const (
	Same Fit = iota
	Differs
	Impossible
)

// Equal is what a platform does for a feature.
type Equal struct {
	Fit Fit
	// Says is the difference, or the reason and the remedy, in full sentences.
	Says string
	// Argument is what must be set for it in the platform's own block, with dots after nested blocks;
	// "" for nothing. Value returns its value, or a list of what it must contain; default: Setting.Value.
	Argument string
	Value    func(Setting) any
}

// Mention is a name that doesn't move. It is found in text, so it is never more than a warning.
type Mention struct {
	Pattern *regexp.Regexp
	Equal
}

// described is a spec that lists its features, and the texts that may have mentions.
type described interface {
	describe(*description)
}

type description struct {
	block           diag.Range
	settings, texts []Setting
}

func (d *description) add(has bool, f Feature, name string, at diag.Range) {
	if has {
		d.settings = append(d.settings, Setting{Name: name, At: at, Feature: f})
	}
}

func (d *description) text(name string, at diag.Range, text string) {
	d.texts = append(d.texts, Setting{Name: name, At: at, Value: text})
}

func (s *Spec) describe(d *description) {
	if len(s.Containers) > 0 {
		d.add(true, Containers, "container", s.Containers[0].Range)
	} else {
		d.add(!s.Image.Set, NoImage, "image", d.block)
		d.add(!s.Memory.Set, NoMemory, "memory", d.block)
	}
	for _, g := range s.programs() {
		g.describe(d)
	}
	for _, v := range s.Volumes {
		d.add(v.Host.Set, HostVolume, fmt.Sprintf("volume %q", v.Path), v.Range)
		d.add(v.keepsData(), LocalData, fmt.Sprintf("volume %q", v.Path), v.Range)
		d.add(v.Size.Set, Persistent, fmt.Sprintf("volume %q", v.Path), v.Range)
	}
}

func (s *JobSpec) describe(d *description) {
	d.add(!s.Image.Set, NoImage, "image", d.block)
	s.Task.describe(d)
	for _, v := range s.Volumes {
		d.add(true, HostVolume, fmt.Sprintf("volume %q", v.Path), v.Range)
	}
	if s.Schedule != nil {
		d.add(true, Scheduled, "schedule", s.Schedule.Range)
	}
}

func (g *Program) describe(d *description) {
	g.Task.describe(d)
	for _, p := range g.Ports {
		d.add(!p.Container.Set && !p.Host.Set, ChosenPort, fmt.Sprintf("port %q", p.Name), p.Range)
		d.add(p.Host.Set, HostPort, fmt.Sprintf("port %q", p.Name), p.Host.At)
		d.add(p.Route != nil, RoutedPort, fmt.Sprintf("route of port %q", p.Name), p.Range)
	}
	if h := g.Health; h != nil {
		d.add(!h.Command.Set, NetworkCheck, "health", h.Range)
		d.add(h.Failures.Set && h.Failures.V == 0, HarmlessCheck, "health.failures", h.Failures.At)
		d.text("health.command", h.Command.At, h.Command.V)
	}
}

func (t *Task) describe(d *description) {
	d.add(t.CPUs.V > 0, CPUShare, "cpus", t.CPUs.At)
	d.add(t.Disk.V > 0, Disk, "disk", t.Disk.At)
	d.add(t.Env.V.Sensitive, SecretValue, "env", t.Env.At)
	d.text("command", t.Command.At, fmt.Sprint(t.Command.V.Line, t.Command.V.Args))
	for _, name := range slices.Sorted(maps.Keys(t.Env.V.Values)) {
		d.text("env."+name, t.Env.Item(name), t.Env.V.Values[name])
	}
}
