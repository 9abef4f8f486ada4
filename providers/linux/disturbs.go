package linux

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// disturbs implements plan.Desired.Disturbs for services and packages.
func disturbs(q *plan.Inquiry, p plan.Planned, part plan.Claim) bool {
	if part.Kind == "package" {
		return p.Change.Risk.Level >= plan.Restart && slices.Contains(packagesOf(p.Change.Ops), packageOf(part))
	}
	if part.Data["running"] != "true" { // daemons claim their services under several kinds
		return false
	}
	return slices.ContainsFunc(stoppedBy(p), func(name string) bool {
		member, runs := resolveUnit(q, p.Lane, cmp.Or(part.Data[ServiceName], part.ID))
		stopped, _ := resolveUnit(q, p.Lane, name)
		return runs && stopped == member
	})
}

// resolveUnit returns the service manager's own name for a service, and whether it may be running.
func resolveUnit(q *plan.Inquiry, lane, name string) (unit string, runs bool) {
	ask := steps.Service{Name: name}
	f, _ := q.Facts(lane, ask)
	have, read := ask.In(f)
	return cmp.Or(have.Unit, strings.TrimSuffix(name, ".service")), have.Running() || !read || have.Error != ""
}

// packagesOf returns the packages that operations install or remove, without their architectures.
func packagesOf(ops []plan.Operation) (names []string) {
	for _, op := range ops {
		switch op := op.(type) {
		case steps.Install:
			for _, p := range op.Packages {
				names = append(names, p.Name)
			}
		case steps.Uninstall:
			names = append(names, op.Names...)
		}
	}
	for i, name := range names {
		names[i], _, _ = strings.Cut(name, ":")
	}
	return names
}

// stoppedBy returns the services that a change stops or restarts.
func stoppedBy(p plan.Planned) (names []string) {
	if command, ok := p.Spec.(Command); ok {
		return stoppedByScript(command.Script)
	}
	for _, op := range p.Change.Ops {
		if do, ok := op.(steps.ServiceDo); ok && (do.Verb == steps.Stop || do.Verb == steps.RestartIt) {
			names = append(names, do.Name)
		}
	}
	return names
}

// stopCommands match the usual commands that stop or restart services. The group has the names.
var stopCommands = []*regexp.Regexp{
	// systemctl(1)
	regexp.MustCompile(`\bsystemctl(?: +-\S+)* +(?:stop|restart|try-restart|condrestart) ([^;&|<>)\n]+)`),
	regexp.MustCompile(`\bsystemctl(?: +-\S+)* +(?:disable|mask) +--now ([^;&|<>)\n]+)`),
	// service(8), invoke-rc.d(8)
	regexp.MustCompile(`(?:\bservice +|\binvoke-rc\.d +|/etc/init\.d/)(\S+) +(?:stop|restart|try-restart)\b`),
}

var (
	shellComment = regexp.MustCompile(`(?m)(^|\s)#.*`)
	// literalUnit leaves out options, variables, patterns and templates.
	literalUnit = regexp.MustCompile(`^\w[\w.:-]*(@\w[\w.:-]*)?$`)
)

// stoppedByScript returns the services that a script stops or restarts by their literal names.
func stoppedByScript(script string) (names []string) {
	script = shellComment.ReplaceAllString(script, "")
	for _, command := range stopCommands {
		for _, match := range command.FindAllStringSubmatch(script, -1) {
			for word := range strings.FieldsSeq(match[1]) {
				if name := strings.Trim(word, `"'`); literalUnit.MatchString(name) {
					names = append(names, name)
				}
			}
		}
	}
	return names
}
