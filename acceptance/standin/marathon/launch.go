package marathon

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// portNames are the names of the ports that instances get, in their order.
func (a *App) portNames() (out []string) {
	for _, p := range a.PortDefinitions {
		out = append(out, p.Name)
	}
	if a.Container != nil {
		for _, p := range a.Container.PortMappings {
			if p.HostPort != nil {
				out = append(out, p.Name)
			}
		}
	}
	return out
}

var unusual = regexp.MustCompile(`[^A-Z0-9_]`)

// environment is what Marathon adds to that of a task, as NAME=value. Tasks are
// plain processes here, so that their ports are those of the host in all networks.
func (i *instance) environment() []string {
	a := i.Spec
	name := func(s string) string { return unusual.ReplaceAllString(strings.ToUpper(s), "_") }
	out := []string{"HOST=" + i.Host, "MARATHON_APP_ID=" + a.ID, "MARATHON_APP_VERSION=" + a.Version,
		fmt.Sprintf("MARATHON_APP_RESOURCE_CPUS=%v", float64(a.CPUs)), fmt.Sprintf("MARATHON_APP_RESOURCE_MEM=%v", float64(a.Mem)),
		fmt.Sprintf("MARATHON_APP_RESOURCE_DISK=%v", float64(a.Disk)), fmt.Sprintf("MARATHON_APP_RESOURCE_GPUS=%d", a.GPUs)}
	if a.Container != nil && a.Container.Docker != nil {
		out = append(out, "MARATHON_APP_DOCKER_IMAGE="+a.Container.Docker.Image)
	}
	var labels, ports []string
	for _, l := range slices.Sorted(maps.Keys(a.Labels)) {
		labels = append(labels, name(l))
		out = append(out, "MARATHON_APP_LABEL_"+name(l)+"="+a.Labels[l])
	}
	out = append(out, "MARATHON_APP_LABELS="+strings.Join(labels, " "))
	names := a.portNames()
	for n, p := range i.Ports {
		if n == 0 {
			out = append(out, "PORT="+itoa(p))
		}
		out = append(out, "PORT"+itoa(n)+"="+itoa(p))
		if names[n] != "" {
			out = append(out, "PORT_"+name(names[n])+"="+itoa(p))
		}
		ports = append(ports, itoa(p))
	}
	if len(ports) > 0 {
		out = append(out, "PORTS="+strings.Join(ports, ","))
	}
	if a.Container != nil {
		n := 0
		for _, p := range a.Container.PortMappings {
			if p.HostPort != nil {
				out = append(out, "PORT_"+itoa(p.ContainerPort)+"="+itoa(i.Ports[n]))
				n++
			}
		}
	}
	return out
}

// launch is the task of an instance.
func (m *Marathon) launch(i *instance, resources []task.Resource) task.Info {
	a := i.Spec
	var variables []any
	add := func(name, value string) {
		variables = append(variables, info.Object{{Name: "name", Value: name}, {Name: "value", Value: value}})
	}
	for _, e := range i.environment() {
		name, value, _ := strings.Cut(e, "=")
		add(m.flags.prefix(name), value)
	}
	for _, k := range slices.Sorted(maps.Keys(a.Env)) {
		if text, ok := a.Env[k].(string); ok {
			add(k, text)
		}
	}
	var uris []task.URI
	for _, f := range a.Fetch {
		uris = append(uris, task.URI{Value: f.URI, Executable: f.Executable, Extract: f.Extract, OutputFile: f.DestPath})
	}
	command := object{"shell": a.Cmd != "", "value": a.Cmd, "user": a.User, "uris": uris,
		"environment": object{"variables": variables}}
	if len(a.Args) > 0 {
		command["arguments"] = a.Args
		// Marathon names the program only for apps without a container (TaskBuilder.commandInfo). Mesos
		// passes both value and arguments to Docker (src/docker/docker.cpp). The stand-in's Mesos
		// containerizer can't run an image's entrypoint, so it needs the program too.
		if a.Container == nil || a.Container.Type != "DOCKER" {
			command["value"] = a.Args[0]
		}
	}
	out := task.Info{ID: info.ID{Value: i.task()}, Agent: info.ID{Value: i.Agent}, Resources: resources, Command: &task.Command{}}
	out.Volumes = i.volumes()
	out.Check = i.forMesos()
	path := strings.Split(a.ID[1:], "/")
	slices.Reverse(path)
	out.Name = strings.Join(path, ".")
	_ = json.Unmarshal(endpoint.Encode(command), out.Command) // our own
	if c := a.Container; c != nil && c.Docker != nil {
		container := i.inDocker()
		if c.Type == "MESOS" {
			container = object{"type": c.Type, "mesos": object{"image": object{"type": "DOCKER", "docker": object{"name": c.Docker.Image}}}}
		}
		out.Container = &task.Container{}
		_ = json.Unmarshal(endpoint.Encode(container), out.Container) // our own
	}
	return out
}

// volumes returns the persistent volumes of an instance; see task.Info.
func (i *instance) volumes() map[string]string {
	all := map[string]string{}
	for _, v := range volumesOf(i.Spec) {
		if v.Persistent != nil {
			all[v.ContainerPath] = i.Spec.Role + "/" + strings.Replace(i.ID, ".instance-", "#"+v.ContainerPath+"#", 1)
		}
	}
	return all
}

// localVolumes lists the persistent volumes of an instance, as answers do.
func (i *instance) localVolumes() (list []object) {
	all := i.volumes()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		id := strings.TrimPrefix(all[name], i.Spec.Role+"/")
		list = append(list, object{"runSpecId": i.App, "containerPath": name, "persistenceId": id,
			"uuid": id[strings.LastIndex(id, "#")+1:]})
	}
	return list
}

// inDocker is ContainerInfo of a task that Docker runs.
func (i *instance) inDocker() object {
	c := i.Spec.Container
	docker := object{"image": c.Docker.Image, "network": "HOST", "privileged": c.Docker.Privileged, "force_pull_image": c.Docker.ForcePullImage, "parameters": c.Docker.Parameters}
	if len(i.Spec.Networks) > 0 && i.Spec.Networks[0].Mode == "container/bridge" {
		docker["network"] = "BRIDGE"
	}
	var mappings, volumes []any
	hostPorts := i.Ports
	for _, p := range c.PortMappings {
		if p.HostPort != nil {
			for protocol := range strings.SplitSeq(p.Protocol, ",") {
				mappings = append(mappings, object{"host_port": hostPorts[0], "container_port": p.ContainerPort,
					"protocol": protocol})
			}
			hostPorts = hostPorts[1:]
		}
	}
	docker["port_mappings"] = mappings
	for _, v := range c.Volumes {
		if v.HostPath != "" {
			volumes = append(volumes, object{"host_path": v.HostPath, "container_path": v.ContainerPath, "mode": v.Mode})
		}
	}
	return object{"type": "DOCKER", "docker": docker, "volumes": volumes}
}
