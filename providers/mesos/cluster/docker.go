package cluster

import (
	"regexp"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/daemon"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

// dockerBlock is the Docker engine of a group of agents.
type dockerBlock struct {
	Range    diag.Range                           `cf:",range"`
	External providers.Attr[bool]                 `cf:"external" doc:"the engine is installed by something else; only the agents' flags are written"`
	Package  providers.Attr[string]               `cf:"package" doc:"name of the package; default: docker.io, as in Debian and Ubuntu"`
	Version  providers.Attr[string]               `cf:"version" doc:"version of the package, exact or as constraints"`
	Service  providers.Attr[string]               `cf:"service" doc:"name of the service; default: docker"`
	Program  providers.Attr[string]               `cf:"program" doc:"the client that agents call; default: docker"`
	Socket   providers.Attr[string]               `cf:"socket" doc:"socket of the engine; default: /var/run/docker.sock"`
	Daemon   providers.Attr[cty.Value]            `cf:"daemon" doc:"the content of /etc/docker/daemon.json, as an object"`
	Listen   providers.Attr[providers.StringList] `cf:"listen" doc:"further addresses, such as tcp://0.0.0.0:2376 (systemd)"`
	Options  providers.Attr[providers.StringList] `cf:"options" doc:"options of dockerd that daemon.json doesn't support (systemd)"`
}

const (
	DockerSocket  = "/var/run/docker.sock"
	dockerDaemon  = "/etc/docker/daemon.json"
	pullTimeout   = "5mins"
	timeoutOfPull = "executor_registration_timeout"
)

// DebianEngine is the engine's package in Debian and Ubuntu.
const DebianEngine = "docker.io"

// dockerWord is what a unit file takes as one word without quoting.
var dockerWord = regexp.MustCompile(`^[A-Za-z0-9@:/._,=+\[\]~-]+$`)

func (s *settling) docker(in *providers.Instance, a *agentsBlock, g *Group) {
	uses := slices.Contains(a.Containerizers.V, "docker")
	images := uses || slices.ContainsFunc(a.ImageProviders.V, func(s string) bool { return strings.EqualFold(s, "docker") })
	if images && !s.byHand.Has(timeoutOfPull) {
		s.usual(timeoutOfPull, pullTimeout)
		s.note("%s is raised from 1mins to %s, because it includes the time to pull images; set it in flags to choose another value", timeoutOfPull, pullTimeout)
	}
	d := a.Docker
	if d == nil {
		g.NeedsEngine = uses && !s.byHand.Has("docker_socket")
		return
	}
	if a.Containerizers.Set && !uses {
		s.add(diag.Warnf(d.Range, "Docker engine without its containerizer", "containerizers doesn't include docker, so no task can use the engine. Add it, or remove the block."))
	}
	socket := d.Socket.Or(DockerSocket)
	s.set("docker", d.Program.Or("docker"), placeOf(d.Program, d.Range))
	s.set("docker_socket", socket, placeOf(d.Socket, d.Range))
	if !plainPath(socket) || !dockerWord.MatchString(socket) {
		s.errorf(d.Socket.At, "Path is not absolute", "The socket must be an absolute path without unix://; this is %q.", socket)
	}
	if d.External.V {
		for name, set := range map[string]diag.Range{"package": d.Package.At, "version": d.Version.At, "service": d.Service.At, "daemon": d.Daemon.At, "listen": d.Listen.At, "options": d.Options.At} {
			if set != (diag.Range{}) {
				s.errorf(set, "Setting for an external engine", "With external = true, clusterform doesn't configure the engine, so %s has no effect. Remove one of the two.", name)
			}
		}
		return
	}
	e := &Engine{Service: d.Service.Or("docker"), Package: linux.Package{Name: d.Package.Or(DebianEngine), Version: d.Version.V, NoStart: true, Purge: true}}
	s.dockerArguments(d, e, socket, s.dockerSettings(in, d, e))
	g.Engine = e
}

func placeOf[T any](a providers.Attr[T], block diag.Range) diag.Range {
	if a.Set {
		return a.At
	}
	return block
}

// dockerSettings makes daemon.json, and returns its keys.
func (s *settling) dockerSettings(in *providers.Instance, d *dockerBlock, e *Engine) map[string]any {
	if !d.Daemon.Set {
		return nil
	}
	typed, ds := dockerTyped(d.Daemon)
	s.add(ds)
	keys, text, ds := jsonObject(typed)
	s.add(ds)
	e.Files = append(e.Files, daemon.NamedFile{Name: "docker_daemon", File: linux.File{Path: dockerDaemon, Content: text, Original: linux.OriginalPath(in.World.Name, dockerDaemon)}})
	if _, has := keys["hosts"]; has {
		s.errorf(d.Daemon.Item("hosts"), "Addresses in two places", "The package's unit already starts dockerd with -H, and dockerd fails to start when daemon.json also sets hosts. Set listen = [\"tcp://…\"] instead.")
	}
	e.KeepsContainers, _ = keys["live-restore"].(bool)
	for _, key := range []string{"insecure-registries", "registry-mirrors"} {
		list, _ := keys[key].([]any)
		for _, r := range list {
			name, _ := r.(string)
			e.registries = append(e.registries, name)
		}
	}
	return keys
}

// dockerArguments makes a unit for settings that daemon.json doesn't support: further addresses to
// listen on, and some options.
func (s *settling) dockerArguments(d *dockerBlock, e *Engine, socket string, keys map[string]any) {
	if !d.Listen.Set && !d.Options.Set && socket == DockerSocket {
		return
	}
	args := []string{"-H", "fd://"}
	if socket != DockerSocket {
		args = append(args, "-H", "unix://"+socket)
	}
	protected, _ := keys["tlsverify"].(bool)
	for _, o := range d.Options.V {
		name, _, _ := strings.Cut(strings.TrimLeft(o, "-"), "=")
		if !dockerWord.MatchString(o) || !strings.HasPrefix(o, "-") {
			s.errorf(d.Options.At, "Invalid dockerd option", "Invalid option %q: write one option per entry, such as --name=value, without spaces.", o)
		}
		if _, has := keys[name]; has {
			s.errorf(d.Options.At, "Option in two places", "%q is also set in daemon, and dockerd fails to start when an option is set in both its file and its command line. Remove it here.", name)
		}
		protected = protected || o == "--tlsverify" || o == "--tlsverify=true"
	}
	for _, l := range d.Listen.V {
		if !dockerWord.MatchString(l) || !strings.Contains(l, "://") {
			s.errorf(d.Listen.At, "Not an address to listen on", "An address must be like tcp://0.0.0.0:2376 or unix:///run/other.sock; this is %q.", l)
		}
		if strings.HasPrefix(l, "tcp://") && !protected && !strings.HasPrefix(l, "tcp://127.") {
			s.add(diag.Warnf(d.Listen.At, "Docker engine is open to the network", "Anybody who can reach %s can become root on the host, because daemon has no tlsverify. Add it with tlscacert, tlscert and tlskey, or restrict access to that port.", l))
		}
		args = append(args, "-H", l)
	}
	args = append(args, d.Options.V...)
	e.OwnUnit = true
	e.Files = append(e.Files, daemon.NamedFile{Name: "docker_unit", File: linux.File{
		Path: "/etc/systemd/system/" + e.Service + ".service.d/clusterform.conf", Parents: true,
		Content: []byte(daemon.MadeHere + "[Service]\nExecStart=\nExecStart=/usr/bin/env dockerd " + strings.Join(args, " ") + "\n"),
	}})
}

// Engine is the Docker engine that is installed for agents.
type Engine struct {
	Service         string
	Package         linux.Package
	Files           []daemon.NamedFile // daemon.json, and the drop-in for its unit
	OwnUnit         bool
	KeepsContainers bool // containers outlive a restart of the engine
	registries      []string
}

// registryBlock are the credentials of a registry.
type registryBlock struct {
	Host     string                      `cf:",label"`
	Range    diag.Range                  `cf:",range"`
	Username providers.Attr[string]      `cf:"username,required" doc:"user of the registry"`
	Password providers.Attr[secret.Text] `cf:"password,required" doc:"password or token of the user"`
}

// dockerConfigPath is read by the agent through its flag docker_config, which
// hands it to both containerizers.
const dockerConfigPath = "/etc/mesos/docker-config.json"

// hub is the name under which Docker keeps the credentials of its own registry.
const hub = "https://index.docker.io/v1/"

func (s *settling) registries(in *providers.Instance, a *agentsBlock) {
	if len(a.Registries) == 0 {
		return
	}
	first := a.Registries[0].Range
	if !release.RegistryPasswords.In(s.c.Version) {
		s.errorf(first, "Credentials of a later version", "Registry credentials need the agent flag docker_config, added in Mesos 1.0.0. With older versions, each task must fetch a .dockercfg into its sandbox: add an archive of it to the uris of the app.")
		return
	}
	auths := map[string]map[string]string{}
	for _, r := range a.Registries {
		host := r.Host
		if host == "docker.io" || host == "index.docker.io" {
			host = hub
		}
		switch {
		case host != hub && (strings.Contains(host, "://") || strings.ContainsAny(host, " \t") || host == ""):
			s.errorf(r.Range, "Not the name of a registry", "A registry must be written as in an image name, such as registry.example.com or registry.example.com:5000, without a scheme; this is %q.", r.Host)
		case auths[host] != nil:
			s.errorf(r.Range, "Registry named twice", "This block already has credentials for %s; an agent has one credential per registry.", r.Host)
		case strings.Contains(r.Username.V, ":"):
			s.errorf(r.Username.At, "User with a colon", "The user must not contain a colon, because a colon separates it from the password.")
		}
		auth := basicText(r.Username.V, r.Password.V.Reveal())
		known(in, r.Password.V, auth)
		auths[host] = map[string]string{"auth": auth.Reveal()}
	}
	s.set("docker_config", "file://"+dockerConfigPath, first)
	s.file("docker_config", secretFile(dockerConfigPath, operator.Indented(map[string]any{"auths": auths})))
	s.note("the agent logs the registry's credentials at each start: only root may read log_dir, " +
		"but they are also in the system's log")
	if v, ok := s.byHand["authenticate_http_readonly"]; !(ok && settings.Truth(v.Value) == "true") && !s.c.asksReaders() {
		s.note("the agent shows the registry's credentials at /flags to anybody who can reach it: http_readonly = true in an authentication block prevents that")
	}
}
