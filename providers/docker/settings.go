package docker

import (
	"encoding/json"
	"maps"
	"path"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Settings is the schema of an engine. The docker block has it, and so has that of Mesos agents.
type Settings struct {
	External providers.Attr[bool]                 `cf:"external" doc:"another tool installs and configures the engine"`
	Package  providers.Attr[string]               `cf:"package" doc:"name of the package; default: docker.io, as in Debian and Ubuntu"`
	Version  providers.Attr[string]               `cf:"version" doc:"version of the package, exact or as constraints"`
	Service  providers.Attr[string]               `cf:"service" doc:"name of the service; default: docker"`
	Socket   providers.Attr[string]               `cf:"socket" doc:"socket of the engine; default: /var/run/docker.sock"`
	Daemon   providers.Attr[cty.Value]            `cf:"daemon" reaches:"plain:insecure-registries" doc:"the content of /etc/docker/daemon.json, as an object"`
	Listen   providers.Attr[providers.StringList] `cf:"listen" doc:"additional listen addresses, such as tcp://0.0.0.0:2376 (systemd)"`
	Options  providers.Attr[providers.StringList] `cf:"options" doc:"options of dockerd that daemon.json doesn't support (systemd)"`
}

const (
	// DefaultSocket is where the packages' engines listen.
	DefaultSocket  = "/var/run/docker.sock"
	defaultService = "docker"
	debianPackage  = "docker.io"
	settingsPath   = "/etc/docker/daemon.json"
	madeHere       = "# Made by clusterform.\n"
)

// unitWord is what a unit file takes as one word without quoting.
var unitWord = lazy.Compile(`^[A-Za-z0-9@:/._,=+\[\]~-]+$`)

// given returns the places of the settings that configure an engine, by name. Settings that
// weren't written have the zero Range.
func (s *Settings) given() map[string]diag.Range {
	return map[string]diag.Range{"package": s.Package.At, "version": s.Version.At, "service": s.Service.At,
		"daemon": s.Daemon.At, "listen": s.Listen.At, "options": s.Options.At}
}

// IsZero reports whether no setting was written.
func (s *Settings) IsZero() bool {
	for _, at := range s.given() {
		if !at.IsZero() {
			return false
		}
	}
	return !s.External.Set && !s.Socket.Set
}

func ineffective(at diag.Range, name string) diag.List {
	return diag.Errorf(at, "Setting for an external engine", "With external = true, clusterform doesn't "+
		"configure the engine, so %s has no effect. Remove one of the two.", name)
}

// Engine checks the settings, and returns the engine that they declare.
func (s *Settings) Engine(in *providers.Instance) (*Engine, diag.List) {
	e := &Engine{Socket: s.Socket.Or(DefaultSocket), External: s.External.V, service: s.Service.Or(defaultService),
		pkg: s.Package.Or(debianPackage), version: s.Version.V, DataRoot: defaultRoot,
		clients: map[string]map[string]Client{}, services: map[string]*plan.Resource{},
		parts: map[string][]*plan.Resource{}}
	var ds diag.List
	if !path.IsAbs(e.Socket) || path.Clean(e.Socket) != e.Socket || !unitWord.MatchString(e.Socket) {
		ds = diag.Errorf(s.Socket.At, "Path is not absolute",
			"The socket must be an absolute path without unix://; this is %q.", e.Socket)
	}
	if !plainName.MatchString(e.service) {
		ds = append(ds, diag.Errorf(s.Service.At, "Not a name of a service", "Invalid service name %q.", e.service)...)
	}
	if e.External {
		for name, at := range s.given() {
			if !at.IsZero() {
				ds = append(ds, ineffective(at, name)...)
			}
		}
		return e, ds
	}
	keys, more := s.daemonJSON(in, e)
	e.world, e.keys = in.World, keys
	if root, set := keys["data-root"].(string); set {
		e.DataRoot = root
	}
	return e, append(append(ds, more...), s.arguments(e, keys)...)
}

// daemonJSON makes daemon.json, and returns its keys.
func (s *Settings) daemonJSON(in *providers.Instance, e *Engine) (map[string]any, diag.List) {
	if !s.Daemon.Set {
		return nil, nil
	}
	object, ds := typed(s.Daemon)
	keys, text, more := providers.JSONObject(object)
	e.settings = &linux.File{Path: settingsPath, Content: text,
		Original: linux.OriginalPath(in.World.Name, settingsPath)}
	if _, has := keys["hosts"]; has {
		more = append(more, diag.Errorf(s.Daemon.Item("hosts"), "Addresses in two places",
			"The package's unit already starts dockerd with -H, and dockerd fails to start when daemon.json also "+
				"sets hosts. Set listen = [\"tcp://…\"] instead.")...)
	}
	e.LiveRestore, _ = keys["live-restore"].(bool)
	for _, key := range []string{"insecure-registries", "registry-mirrors"} {
		list, _ := keys[key].([]any)
		for _, r := range list {
			name, _ := r.(string)
			e.Registries = append(e.Registries, name)
		}
	}
	return keys, append(ds, more...)
}

// published returns the address on which a host's containers publish their ports; "" leaves that to the settings.
func (e *Engine) published(host string) string {
	_, inOptions := optionsOf(e.args).Last("--ip")
	if e.world == nil || e.world.Hosts[host] == nil || e.keys["ip"] != nil || inOptions {
		return ""
	}
	return e.world.Hosts[host].Private
}

// settingsOn returns daemon.json of a host, nil if it has none.
func (e *Engine) settingsOn(host string) *linux.File {
	ip := e.published(host)
	if ip == "" {
		return e.settings
	}
	keys := map[string]any{"ip": ip}
	maps.Copy(keys, e.keys)
	text, _ := json.MarshalIndent(keys, "", "  ") // they were read from JSON
	return &linux.File{Path: settingsPath, Content: append(text, '\n'),
		Original: linux.OriginalPath(e.world.Name, settingsPath)}
}

// arguments makes a drop-in for what daemon.json doesn't support: further addresses to listen on,
// and some options.
func (s *Settings) arguments(e *Engine, keys map[string]any) (ds diag.List) {
	if !s.Listen.Set && !s.Options.Set && e.Socket == DefaultSocket {
		return nil
	}
	args := []string{"-H", "fd://"}
	if e.Socket != DefaultSocket {
		args = append(args, "-H", "unix://"+e.Socket)
	}
	protected, _ := keys["tlsverify"].(bool)
	for _, o := range s.Options.V {
		name, _, _ := strings.Cut(strings.TrimLeft(o, "-"), "=")
		if !unitWord.MatchString(o) || !strings.HasPrefix(o, "-") {
			ds = append(ds, diag.Errorf(s.Options.At, "Invalid dockerd option",
				"Invalid option %q: write one option per entry, such as --name=value, without spaces.", o)...)
		}
		if _, has := keys[name]; has {
			ds = append(ds, diag.Errorf(s.Options.At, "Option in two places", "%q is also set in daemon, and dockerd "+
				"fails to start when an option is set in both its file and its command line. Remove it here.", name)...)
		}
		protected = protected || o == "--tlsverify" || o == "--tlsverify=true"
	}
	for _, l := range s.Listen.V {
		if !unitWord.MatchString(l) || !strings.Contains(l, "://") {
			ds = append(ds, diag.Errorf(s.Listen.At, "Not an address to listen on",
				"An address must be like tcp://0.0.0.0:2376 or unix:///run/other.sock; this is %q.", l)...)
		}
		if strings.HasPrefix(l, "tcp://") && !protected && !strings.HasPrefix(l, "tcp://127.") {
			ds = append(ds, diag.Warnf(s.Listen.At, "Docker engine is open to the network",
				"Anybody who can reach %s can become root on the host, because daemon has no tlsverify. "+
					"Add it with tlscacert, tlscert and tlskey, or restrict access to that port.", l)...)
		}
		args = append(args, "-H", l)
	}
	e.args = append(args, s.Options.V...)
	command := "/usr/bin/env dockerd " + strings.Join(e.args, " ")
	e.dropIn = &linux.File{Path: e.dropInPath(), Parents: true,
		Content: []byte(madeHere + "[Service]\nExecStart=\nExecStart=" + command + "\n")}
	return ds
}

// DefaultAPI is Engine.API for an engine with the default settings.
func DefaultAPI() steps.Socket {
	return (&Engine{Socket: DefaultSocket, service: defaultService}).API()
}
