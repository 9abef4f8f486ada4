package process

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// The notes of this file are about a daemon that starts. A plan has them only if its change brings them about.

// advise adds the notes that don't already hold for the running daemon.
func (p *Preflight) advise(c *plan.Change, now Running, f plan.Facts) {
	if !c.IsChange() {
		return
	}
	if p.Want["zk"] != "" || strings.HasPrefix(p.Want["master"], "zk://") {
		c.Guards = append(c.Guards, zooKeeperReaders{})
	}
	if p.Of != release.Agent {
		return
	}
	sys, _ := steps.System{}.In(f)
	if !now.Read {
		c.Notes = append(c.Notes, p.advice(sys)...)
		return
	}
	running := *p
	running.Want = now.Flags
	standing := running.advice(sys)
	isNew := func(note string) bool { return !slices.Contains(standing, note) }
	c.Notes = slices.Concat(c.Notes, providers.Filter(p.advice(sys), isNew), p.pullTimeout(now.Flags))
}

// advice is what an operator should know about an agent with these flags.
func (p *Preflight) advice(sys steps.SystemFact) []string {
	var notes []string
	if sys.Enforcing && p.docker() != "" {
		notes = append(notes, "SELinux is enforcing on this host: if the Docker engine runs with --selinux-enabled "+
			"(the default of CentOS 7's docker package, in /etc/sysconfig/docker), tasks can't access their sandbox")
	}
	for _, name := range p.Added {
		if slices.Contains(strings.Split(p.Want["isolation"], ","), name) {
			notes = append(notes, fmt.Sprintf("added the isolator %s, which images need", name))
		}
	}
	return append(notes, p.isolatorNotes()...)
}

// pullTimeout names the change of a running agent's timeout that the configuration doesn't show.
func (p *Preflight) pullTimeout(running map[string]string) []string {
	const flag = "executor_registration_timeout"
	was := cmp.Or(running[flag], "1mins")
	if !p.PullTimeout || sameFlag(flag, was, p.Want[flag]) {
		return nil
	}
	return []string{fmt.Sprintf("%s changes from %s to %s, because it includes the time to pull images; "+
		"set it in flags to choose another value", flag, was, p.Want[flag])}
}

func (p *Preflight) isolatorNotes() []string {
	var notes []string
	for _, i := range p.isolators() {
		if i.Build != "" {
			notes = append(notes, fmt.Sprintf("the isolator %s is unknown to agents that were built without %s",
				i.Name, i.Build))
		}
		if i.Program != "" {
			notes = append(notes, fmt.Sprintf("the isolator %s needs the program %s on the host", i.Name, i.Program))
		}
		if i.Note != "" {
			notes = append(notes, fmt.Sprintf("isolator %s: %s", i.Name, i.Note))
		}
	}
	if slices.Contains(strings.Split(p.Want["containerizers"], ","), "docker") {
		if _, set := p.Want["executor_registration_timeout"]; !set {
			notes = append(notes, "executor_registration_timeout is 1mins, "+
				"which includes pulling images: 5mins is safer")
		}
	}
	return notes
}

var curl = steps.File{Path: "/usr/bin/curl"}

// LacksCurl reports whether a host is known to have no curl after the plan. Executors run it for HTTP health checks
// (src/checks/checker_process.cpp), and packages of Mesos depend only on its library.
func LacksCurl(q *plan.Inquiry, lane string) bool {
	comes := slices.ContainsFunc(q.PlannedOn(lane), func(c plan.Planned) bool {
		return slices.ContainsFunc(c.Change.Ops, installsCurl)
	})
	if comes {
		return false
	}
	facts, _ := q.Ask(lane, curl)
	have, read := curl.In(facts)
	return read && have.Kind == steps.Absent
}

func installsCurl(op plan.Operation) bool {
	install, _ := op.(steps.Install)
	return slices.ContainsFunc(install.Packages, func(p steps.PackageSpec) bool { return p.Name == "curl" })
}

// zooKeeperReaders names the undeclared programs on a host that follow a change of /etc/mesos/zk. The start scripts
// of Marathon and Chronos read it, unless they are given the masters.
type zooKeeperReaders struct{}

func (zooKeeperReaders) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	changes := slices.ContainsFunc(q.PlannedOn(lane), func(c plan.Planned) bool {
		return slices.Contains(steps.FilesOf(c.Change.Ops), ZooKeeperPath)
	})
	if !changes {
		return nil
	}
	for _, name := range []string{"Marathon", "Chronos"} {
		service := strings.ToLower(name)
		program := steps.File{Path: "/usr/bin/" + service}
		facts, _ := q.Ask(lane, program)
		if have, read := program.In(facts); read && have.Kind != steps.Absent && !declares(q, lane, service) {
			q.Note(fmt.Sprintf("%s on this host also reads %s, and picks up its change when it restarts",
				name, ZooKeeperPath))
		}
	}
	return nil
}

// declares reports whether the configuration has a service on a host.
func declares(q *plan.Inquiry, lane, service string) bool {
	return slices.ContainsFunc(q.DeclaredOn(lane), func(r *plan.Resource) bool {
		claim := r.Spec.Claim()
		return claim.Kind == "service" && claim.ID == service
	})
}
