package apps

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// inApp has the paths in an app of the fields of a container.
var inApp = map[string]string{
	"resources.cpus": "cpus", "resources.mem": "mem", "resources.disk": "disk", "resources.gpus": "gpus",
	"image.id": "container.docker.image", "image.forcePull": "container.docker.forcePullImage",
	"image.pullConfig": "container.docker.pullConfig", "exec.command.shell": "cmd", "artifacts": "fetch",
	"lifecycle.killGracePeriodSeconds": "taskKillGracePeriodSeconds", "linuxInfo": "container.linuxInfo",
}

// podSpellings is definition.Describer.Spellings for a container.
var podSpellings = map[string][]string{"cmd": {"exec"}, "args": {"exec"}, "fetch": {"artifacts"},
	"container.docker": {"image"}, "container.portMappings": {"endpoints"}, "portDefinitions": {"endpoints"},
	"healthChecks[0]": {"healthCheck"}, "env": {"environment"}}

// pod describes each container as an app of its own, and the volumes that they share.
func (d *describer) pod() {
	for _, n := range d.Blocks("container") {
		if member(d.Def, "containers", n.Labels[0]) == nil {
			place(d.Def, "containers."+n.Labels[0], object{})
		}
	}
	d.podVolumes()
	d.readPodNetwork()
	var each [][]app.Setting
	for _, name := range containerNames(d.Def) {
		each = append(each, d.container(name))
	}
	for _, settings := range each {
		for _, s := range settings {
			d.Settings = append(d.Settings, forAll(s, each))
		}
	}
	take(d.Def, "containers")
	take(d.Def, "executorResources") // no executor runs there
	d.Task()
}

// podNetwork is what the containers of a pod must agree on.
type podNetwork struct {
	own   bool  // a port needs another network than that of the host
	taken []int // numbers of ports
}

func (d *describer) readPodNetwork() {
	for _, e := range endpoints(d.Def) {
		host, inside := int(number(e["hostPort"], 0)), int(number(e["containerPort"], 0))
		d.shared.own, d.shared.taken = d.shared.own || host == 0, append(d.shared.taken, host, inside)
	}
	for _, c := range d.Blocks("container") {
		for _, n := range c.Body.Blocks {
			if n.Type == "port" && (app.Sets(n.Body, "container") || !app.Sets(n.Body, "host")) {
				d.shared.own = true
			}
		}
	}
}

// forAll says if a setting that only some containers have would apply to all.
func forAll(s app.Setting, each [][]app.Setting) app.Setting {
	lacks := func(settings []app.Setting) bool {
		return !slices.ContainsFunc(settings, func(other app.Setting) bool {
			return other.Feature == s.Feature && reflect.DeepEqual(other.Value, s.Value)
		})
	}
	if !slices.ContainsFunc(each, lacks) {
		return s
	}
	switch s.Feature {
	case app.User, app.CPULimit, app.MemoryLimit, app.GPUs, app.HostNetwork:
		s.Feature = ""
		s = s.Judged(app.Work("It would apply to all containers of the app.",
			app.Advise("Give all containers the same value, or declare an app for each.")))
	case app.Fetch, app.Directory, app.Terminal, app.AlwaysPull, app.StopGrace, app.SharedMemory:
		s.Fit, s.Says = app.Differs, strings.TrimSpace(s.Says+" It applies to all containers of the app.")
	}
	return s
}

func (d *describer) container(name string) []app.Setting {
	at := "containers." + name
	c := member(d.Def, "containers", name)
	c["resources"] = cmp.Or(c["resources"], any(object{}))
	podFields().Fill(d.Def, allFields)
	delete(d.Def, "instances")
	w := *d.Writer
	w.Def = c
	one := &describer{Writer: &w, Below: at + ".", Spellings: podSpellings,
		shared: d.shared}
	for _, n := range d.Blocks("container") {
		if n.Labels[0] == name {
			one.Own = n.Body
		}
	}
	for from, to := range inApp {
		place(c, to, take(c, from))
	}
	take(c, "image.kind")
	place(c, "container.type", "MESOS")
	place(c, "networks", d.Def["networks"])
	if len(member(c, "labels")) > 0 || app.Sets(one.Own, "labels") {
		one.differs("labels", "Containers have no labels there.")
	}
	one.podCommand()
	one.podPorts()
	one.Whole = copied(c)
	one.program()
	take(c, "networks")
	one.rest()
	for i := range one.Settings {
		s := &one.Settings[i]
		s.Name = at + "." + s.Name
		if inner := s.Common; len(inner.Attrs)+len(inner.Blocks) > 0 {
			s.Common = providers.Body{}
			s.Common.Block("container", inner, name)
		}
	}
	return one.Settings
}

// podCommand gives a list of arguments the form that it has in an app, where it never replaces the entrypoint.
func (d *describer) podCommand() {
	argv, replaces := take(d.Def, "exec.command.argv"), take(d.Def, "exec.overrideEntrypoint") == true
	switch {
	case app.Sets(d.Own, "command"):
		if d.CommandLine() == "" {
			d.advise("command", "A list replaces the entrypoint of the image on Marathon. There, it has the "+
				"arguments of the entrypoint.", app.Advise("If the image has an entrypoint, write command as a line."))
		}
	case argv != nil && replaces:
		d.Def["cmd"] = "exec " + commandLine(argv)
		d.differs("exec", "The command starts through /bin/sh, which the image must have.")
	default:
		place(d.Def, "args", argv)
	}
}

func commandLine(argv any) string {
	list, _ := argv.([]any)
	return strings.Join(providers.Map(list, func(v any) string { return steps.Quote(text(v)) }), " ")
}

// podPorts gives the endpoints and the health check of a container the form that they have in an app.
func (d *describer) podPorts() {
	ports := objects(take(d.Def, "endpoints"))
	for _, p := range ports {
		protocols, _ := take(p, "protocol").([]any)
		if len(protocols) > 1 {
			p["protocol"] = "udp,tcp"
		} else if len(protocols) == 1 {
			p["protocol"] = strings.ToLower(text(protocols[0]))
		}
		if p["protocol"] == "http" || p["protocol"] == "https" { // an endpoint may advertise any name
			p["protocol"] = "tcp"
		}
		if hostNetwork(d.Def) {
			delete(p, "containerPort")
		}
	}
	list := append([]any{}, providers.Map(ports, func(p object) any { return p })...)
	if hostNetwork(d.Def) {
		d.Def["portDefinitions"] = list
	} else {
		place(d.Def, "container.portMappings", list)
	}
	h, _ := take(d.Def, "healthCheck").(object)
	if h == nil {
		return
	}
	endpoint := cmp.Or(member(h, "http")["endpoint"], member(h, "tcp")["endpoint"])
	at := slices.IndexFunc(ports, func(p object) bool { return p["name"] == endpoint })
	if own := d.Blocks("port"); own != nil {
		at = slices.IndexFunc(own, func(n providers.NestedBlock) bool { return n.Labels[0] == endpoint })
	}
	h["protocol"], h["portIndex"] = "MESOS_TCP", float64(max(0, at))
	if http := member(h, "http"); http != nil {
		h["protocol"], h["path"] = fmt.Sprint("MESOS_", http["scheme"]), http["path"]
	} else if command := member(h, "exec", "command"); command != nil {
		h["protocol"] = "COMMAND"
		h["command"] = object{"value": cmp.Or(text(command["shell"]), commandLine(command["argv"]))}
	}
	d.Def["healthChecks"] = []any{h}
}

// podVolumes describes the volumes. A volume block is mounted in all containers, at one path.
func (d *describer) podVolumes() {
	all := containers(d.Def)
	for i, v := range objects(take(d.Def, "volumes")) {
		at := fmt.Sprintf("volumes[%d]", i)
		mounts, users := map[string]bool{}, 0 // whether it is read-only, by path
		for _, c := range all {
			for _, m := range objects(c["volumeMounts"]) {
				if m["name"] == v["name"] {
					inside := text(m["mountPath"])
					readOnly, seen := mounts[inside]
					mounts[inside] = m["readOnly"] == true && (readOnly || !seen)
					users++
				}
			}
		}
		switch {
		case v["secret"] != nil:
			d.Add(at, app.StoredSecret, "", nil)
			continue
		case len(mounts) > 1 && !path.IsAbs(text(v["host"])):
			d.Work(at, "All containers mount a volume at the same path there.",
				app.Advise("Use one mountPath for each volume of the pod."))
			continue
		case users > 0 && len(all) > 1:
			d.differs(at, "All containers of the app mount it, and can write to it if one of them can.")
		}
		for _, inside := range slices.Sorted(maps.Keys(mounts)) {
			d.Volume(at, inside, text(v["host"]), member(v, "persistent"), mounts[inside])
		}
	}
	for _, c := range all {
		delete(c, "volumeMounts")
	}
}
