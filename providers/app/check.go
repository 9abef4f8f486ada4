package app

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
)

var (
	hostName      = lazy.Compile(`^([a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?\.)*[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$`)
	routePath     = lazy.Compile("^/[^\\s`]*$")
	containerName = lazy.Compile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)
)

// check finds what no platform would take.
func (s *Spec) check(in *providers.Instance) diag.List {
	ports, names := map[string]bool{}, map[string]bool{}
	ds := s.Program.check(in, in.Body, ports)
	errorf := func(at diag.Range, summary, detail string, args ...any) {
		ds = append(ds, diag.Errorf(at, summary, detail, args...)...)
	}
	for i := range s.Containers {
		switch c := &s.Containers[i]; {
		case names[c.Name]:
			errorf(c.Range, "Duplicate container", "There is another container %q in this app. Container names must be unique.", c.Name)
		case !containerName.MatchString(c.Name):
			errorf(c.Range, "Invalid container name", "%q isn't a valid name. Use up to 63 lower case letters and digits, with dashes between them.", c.Name)
		default:
			names[c.Name] = true
			ds = append(ds, c.check(in, c.Body(in.Body), ports)...)
			if !c.Image.Set {
				ds = append(ds, c.WithoutContainer()...)
			}
		}
	}
	for _, v := range s.Volumes {
		ds = append(ds, s.checkVolume(v)...)
	}
	if s.Instances.Set && s.Instances.V < 0 {
		errorf(s.Instances.At, "Negative number", "instances can't be less than 0.")
	}
	for _, id := range s.After.V.IDs {
		if _, ok := in.World.Handles[id].(*Handle); !ok {
			errorf(s.After.At, "Not an app", "after needs apps, and %s isn't one. Use depends_on for other blocks.", id)
		}
	}
	for _, path := range s.After.V.Paths {
		errorf(s.After.At, "Not an app", "after needs references to apps, such as app.db, not the path %q.", path)
	}
	return ds
}

// WithoutContainer returns the errors of the ports of a program that has no image.
func (g *Program) WithoutContainer() (ds diag.List) {
	for _, p := range g.Ports {
		if p.Container.Set {
			ds = append(ds, diag.Errorf(p.Container.At, "No container", "The task has no container of its own without "+
				"an image, so it can't have a port in one. Remove container.")...)
		}
	}
	return ds
}

// check checks a program, which is written in b. taken has the names of the app's other ports.
func (g *Program) check(in *providers.Instance, b providers.Body, taken map[string]bool) diag.List {
	ds := g.Task.check(in, b)
	errorf := func(at diag.Range, summary, detail string, args ...any) {
		ds = append(ds, diag.Errorf(at, summary, detail, args...)...)
	}
	own := map[string]bool{}
	for _, p := range g.Ports {
		switch {
		case taken[p.Name]:
			errorf(p.Range, "Duplicate port", "There is another port %q in this app. Port names must be unique.", p.Name)
		case p.Protocol.Set && p.Protocol.V != "tcp" && p.Protocol.V != "udp":
			errorf(p.Protocol.At, "Unknown protocol", "protocol must be \"tcp\" or \"udp\", not %q.", p.Protocol.V)
		}
		for _, r := range p.Routes {
			ds = append(ds, r.check(p)...)
		}
		ds = append(ds, p.checkVIPs()...)
		for _, n := range []providers.Attr[int]{p.Container, p.Host, p.Service} {
			if n.Set && (n.V < 1 || n.V > 65535) {
				errorf(n.At, "Invalid port", "A port is a number from 1 to 65535, not %d.", n.V)
			}
		}
		taken[p.Name], own[p.Name] = true, true
	}
	if h := g.Health; h != nil {
		if h.HTTP.Set && h.Command.Set {
			errorf(h.Range, "Two health checks in one", "Set http or command, not both.")
		}
		if h.Port.Set && !own[h.Port.V] && h.Number(g.Ports) == 0 {
			errorf(h.Port.At, "Unknown port", "There is no port %q beside this health check.%s", h.Port.V, diag.DidYouMean(h.Port.V, slices.Sorted(maps.Keys(own))))
		}
		if h.TLS.V && !h.HTTP.Set {
			errorf(h.TLS.At, "TLS without a path", "tls applies to a check with http. Set http, or remove tls.")
		}
		if h.HTTP.Set && !strings.HasPrefix(h.HTTP.V, "/") {
			errorf(h.HTTP.At, "Invalid path", "http is a path and must start with a slash, such as \"/health\".")
		}
	}
	return ds
}

// check finds what no platform would take, notes secrets, and pins the image. b is what is
// written in the task's block.
func (t *Task) check(in *providers.Instance, b providers.Body) diag.List {
	var ds diag.List
	if in.World.Secrets != nil {
		for _, v := range t.SecretEnv(b) {
			in.World.Secrets.Add(v)
		}
	}
	for name, size := range map[string]providers.Attr[providers.Size]{"memory": t.Memory, "disk": t.Disk} {
		if size.V > 0 && size.V < 1<<20 {
			ds = append(ds, diag.Errorf(size.At, "Size without a unit", "%s is only %d bytes. Write a unit, such as \"32MB\".", name, size.V)...)
		}
	}
	if t.CPUs.Set && t.CPUs.V < 0 {
		ds = append(ds, diag.Errorf(t.CPUs.At, "Negative number", "cpus can't be less than 0.")...)
	}
	if t.Pin.V && !t.Image.Set {
		ds = append(ds, diag.Errorf(t.Pin.At, "Nothing to pin", "pin needs image beside it. Set image, or remove pin.")...)
	}
	t.pin(in)
	return ds
}

// pin adds the digest to the name of the image, if the task asks for that.
func (t *Task) pin(in *providers.Instance) {
	i := &t.Image.V
	if !t.Pin.V || !t.Image.Set || i.fixed || strings.Contains(i.Ref, "@") || in.World.Digest == nil {
		return
	}
	if digest, err := in.World.Digest(i.Ref); err != nil {
		i.unpinned = fmt.Sprintf("The image %s can't be pinned: %s. Try again when its registry answers, "+
			"or write the digest into image.", i.Ref, err)
	} else {
		i.Ref += "@" + digest
	}
}

// guard makes a resource refuse to change if the task's image couldn't be pinned. A registry that is
// down then doesn't block commands that leave the resource alone.
func (t *Task) guard(r *plan.Resource) {
	if why := t.Image.V.unpinned; why != "" {
		r.Refuse(func(map[string]plan.Facts) *plan.Refusal { return plan.Impossible(why) })
	}
}
