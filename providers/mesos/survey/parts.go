package survey

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// engines are the packages of the Docker engine. The first is the default of the docker block.
var engines = []string{"docker.io", "docker-ce", "docker-engine", "moby-engine", "docker"}

const (
	engineSettings = "/etc/docker/daemon.json"
	engineUnit     = "/etc/systemd/system/docker.service.d/clusterform.conf"
)

func askEngine() []plan.Query {
	qs := []plan.Query{text(engineSettings), text(engineUnit), steps.Package{Name: "containernetworking-plugins"}}
	for _, name := range engines {
		qs = append(qs, steps.Package{Name: name})
	}
	return qs
}

// enginePackage returns the installed package of the Docker engine; "" if there is none.
func (d *liveDaemon) enginePackage() string {
	pkg, _ := providers.First(engines, func(name string) bool {
		have, _ := steps.Package{Name: name}.In(d.facts)
		return have.Version != ""
	})
	return pkg
}

// namesEngine reports whether the agent has both flags that a docker block sets.
func (d *liveDaemon) namesEngine() bool {
	return d.flags["docker"] != "" && d.flags["docker_socket"] != ""
}

// daemonJSON returns the daemon.json to declare, or null. If the host has a file that can't be
// declared, obstacle says why.
func (d *liveDaemon) daemonJSON() (settings cty.Value, obstacle string) {
	file, _ := text(engineSettings).In(d.facts)
	settings, valid := object(string(file.Content))
	switch {
	case file.Kind == steps.Absent:
	case !d.namesEngine() && !slices.Contains(words(d.flags["containerizers"]), "docker"):
		obstacle = "the agent doesn't use the Docker containerizer"
	case !d.namesEngine() && cmp.Or(d.flags["docker_socket"], docker.DefaultSocket) != docker.DefaultSocket:
		obstacle = "docker_socket may belong to another engine"
	case d.enginePackage() == "":
		obstacle = "the engine isn't from a known package"
	case file.Kind != steps.Regular || !valid:
		obstacle = "it isn't a readable, regular file with a JSON object"
	case settings.Type().HasAttribute("hosts"):
		obstacle = "it sets hosts, which a docker block takes in listen"
	case hasSecret(settings):
		obstacle = "it seems to contain a secret, which a docker block doesn't accept"
	default:
		return settings, ""
	}
	return cty.NullVal(cty.EmptyObject), obstacle
}

// hasSecret reports whether a string in a JSON object looks like a secret, such as a log driver's token.
func hasSecret(object cty.Value) bool {
	for at, v := range cty.DeepValues(object) {
		key := cty.GetAttrStep{}
		if len(at) > 0 {
			key, _ = at[len(at)-1].(cty.GetAttrStep)
		}
		if v.Type() == cty.String && providers.LikelySecret(key.Name, v.AsString()) {
			return true
		}
	}
	return false
}

// docker makes the block of the Docker engine, if agents name the engine or have a daemon.json to declare.
func (d *liveDaemon) docker(b *providers.Body) {
	uses := slices.Contains(words(d.flags["containerizers"]), "docker") || slices.Contains(words(strings.ToLower(d.flags["image_providers"])), "docker")
	switch timeout := "executor_registration_timeout"; {
	case uses && d.flags[timeout] == "5mins":
		d.take(timeout) // the block's own default
	case uses && !d.has(timeout):
		d.flags[timeout] = "1mins" // the default of Mesos
	}
	settings, _ := d.daemonJSON()
	if settings.IsNull() && !d.namesEngine() {
		return
	}
	var e providers.Body
	e.SetText("program", d.take("docker"), d.at("docker"))
	socket := d.take("docker_socket")
	e.SetText("socket", socket, d.at("docker_socket"))
	pkg := d.enginePackage()
	e.SetText("package", pkg, "")
	if pkg == "" {
		e.Set("external", cty.True, "")
	} else {
		if !settings.IsNull() {
			e.Set("daemon", settings, d.host+":"+engineSettings)
		}
		_, line, _ := strings.Cut(content(d.facts, engineUnit), "/usr/bin/env dockerd -H fd:// ")
		var listen, options []string
		for args := strings.Fields(line); len(args) > 0; args = args[1:] {
			switch {
			case args[0] != "-H":
				options = append(options, args[0])
			case len(args) > 1:
				if args = args[1:]; args[0] != "unix://"+socket {
					listen = append(listen, args[0])
				}
			}
		}
		e.SetList("listen", listen, d.host+":"+engineUnit)
		e.SetList("options", options, d.host+":"+engineUnit)
	}
	b.Block("docker", e)
}

// object is a JSON object as a value.
func object(text string) (cty.Value, bool) {
	t, err := ctyjson.ImpliedType([]byte(text))
	if err != nil || !t.IsObjectType() {
		return cty.NilVal, false
	}
	v, err := ctyjson.Unmarshal([]byte(text), t)
	return v, err == nil
}

// registries are the credentials of registries, from the file that clusterform would write.
func (d *liveDaemon) registries(b *providers.Body) {
	const where = "/etc/mesos/docker-config.json"
	var file struct {
		Auths map[string]struct{ Auth string }
	}
	if d.flags["docker_config"] != "file://"+where || json.Unmarshal([]byte(d.file(where)), &file) != nil {
		return
	}
	d.take("docker_config")
	if d.take("quiet") != "true" { // registry blocks would turn it on
		d.flags["quiet"] = "false"
	}
	for _, host := range slices.Sorted(maps.Keys(file.Auths)) {
		auth, err := base64.StdEncoding.DecodeString(file.Auths[host].Auth)
		user, password, ok := strings.Cut(string(auth), ":")
		if err != nil || !ok {
			continue
		}
		var r providers.Body
		r.SetText("username", user, d.host+":"+where)
		r.Set("password", secret(password), d.host+":"+where)
		if host == "https://index.docker.io/v1/" {
			host = "docker.io"
		}
		b.Block("registry", r, host)
	}
}

// noNetworks takes the flags that an agent gets by default. As flags in its block, they would name a directory that
// nothing makes on a new host.
func (c *running) noNetworks(d *liveDaemon) {
	const config, plugins = "network_cni_config_dir", "network_cni_plugins_dir"
	needed := release.DockerCNI.In(c.version) && slices.Contains(words(d.flags["containerizers"]), "docker")
	if needed && d.flags[config] == process.NoNetworks && d.flags[plugins] == process.NoNetworks {
		d.take(config)
		d.take(plugins)
	}
}

// networks makes cni blocks from the directory that clusterform would write.
func (d *liveDaemon) networks(b *providers.Body) {
	const where = "/etc/mesos/cni"
	if d.flags["network_cni_config_dir"] != where || d.flags["network_cni_plugins_dir"] == "" {
		return
	}
	d.take("network_cni_config_dir")
	dir := d.take("network_cni_plugins_dir")
	var plugins providers.Body
	pkg, _ := steps.Package{Name: "containernetworking-plugins"}.In(d.facts)
	if pkg.Version != "" {
		plugins.SetText("package", "containernetworking-plugins", "")
	}
	if pkg.Version == "" || dir != "/usr/lib/cni" {
		plugins.SetText("dir", dir, d.at("network_cni_plugins_dir"))
	}
	b.Block("cni_plugins", plugins)
	for _, file := range namesIn(d.facts, where) {
		v, ok := object(content(d.facts, path.Join(where, file)))
		if !ok {
			continue
		}
		name := strings.TrimSuffix(file, path.Ext(file))
		members := v.AsValueMap()
		if own, has := members["name"]; has && own.Type() == cty.String && own.AsString() == name {
			delete(members, "name") // the label
		}
		var n providers.Body
		n.Set("config", cty.ObjectVal(members), d.host+":"+path.Join(where, file))
		b.Block("cni", n, name)
	}
}
