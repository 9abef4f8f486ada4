package linux

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// disturbs implements plan.Desired.Disturbs for services, packages and paths.
func disturbs(q *plan.Inquiry, p plan.Planned, part plan.Claim) bool {
	switch {
	case part.Kind == "package":
		return p.Change.Risk.Level >= plan.Restart && slices.Contains(packagesOf(p.Change.Ops), packageOf(part))
	case path.IsAbs(part.ID):
		return replacesPath(q, p, part.ID)
	case part.Data["running"] == "true": // daemons claim their services under several kinds
		service := cmp.Or(part.Data[ServiceName], part.ID)
		return stopsService(q, p, service) || removesUserOf(q, p, service)
	}
	return false
}

// replacesPath reports whether a change replaces what is at a path: under another name, or by changing a link to one
// of its directories.
func replacesPath(q *plan.Inquiry, p plan.Planned, part string) bool {
	if p.Change.Action == plan.Create {
		return false
	}
	changed := placeOf(p.Spec)
	link := changed.Kind == "symlink"
	// Following links costs a round trip, so a file must at least have the same name.
	candidate := link || path.IsAbs(changed.ID) && path.Base(changed.ID) == path.Base(part)
	if !candidate {
		return false
	}
	replaced, used := resolvePath(q, p.Lane, changed.ID), resolvePath(q, p.Lane, part)
	return replaced == used || link && inside(used, replaced)
}

// resolvePath follows all links in a path. It returns the path itself if the host can't.
func resolvePath(q *plan.Inquiry, lane, name string) string {
	ask := steps.Output{Script: "readlink -f " + steps.Quote(name)}
	f, _ := q.Ask(lane, ask)
	resolved, _ := ask.In(f)
	return cmp.Or(resolved.String(), name)
}

// stopsService reports whether a change stops or restarts a running service.
func stopsService(q *plan.Inquiry, p plan.Planned, service string) bool {
	return slices.ContainsFunc(stoppedBy(p), func(name string) bool {
		member, runs := resolveUnit(q, p.Lane, service)
		if isPattern(name) {
			return runs && matchesUnit(name, member)
		}
		stopped, _ := resolveUnit(q, p.Lane, name)
		return runs && stopped == member
	})
}

// removesUserOf reports whether a change removes the user as whom a service runs.
func removesUserOf(q *plan.Inquiry, p plan.Planned, service string) bool {
	return slices.ContainsFunc(p.Change.Ops, func(op plan.Operation) bool {
		do, is := op.(steps.UserDo)
		return is && do.Absent && runsAs(q, p.Lane, service, do.Name)
	})
}

func runsAs(q *plan.Inquiry, lane, service, user string) bool {
	askService, askUser := steps.Service{Name: service}, steps.User{Name: user}
	f, _ := q.Ask(lane, askService, askUser)
	running, _ := askService.In(f)
	account, _ := askUser.In(f)
	if running.MainPID == 0 || !account.Exists {
		return false
	}
	// The line has the real, effective, saved and file system's ids: proc_pid_status(5).
	askIDs := steps.Output{Script: "grep ^Uid: /proc/" + strconv.Itoa(running.MainPID) + "/status"}
	f, _ = q.Ask(lane, askIDs)
	ids, _ := askIDs.In(f)
	return slices.Contains(strings.Fields(ids.String()), strconv.Itoa(account.UID))
}

// resolveUnit returns the service manager's own name for a service, and whether it may be running.
func resolveUnit(q *plan.Inquiry, lane, name string) (unit string, runs bool) {
	ask := steps.Service{Name: name}
	f, _ := q.Ask(lane, ask)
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

// stoppedBy returns the services that a change stops, restarts, or keeps from starting again.
func stoppedBy(p plan.Planned) (names []string) {
	if link, ok := p.Spec.(Symlink); ok && link.Target == "/dev/null" && path.Ext(link.Path) == ".service" {
		return []string{path.Base(link.Path)} // that masks the unit
	}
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
