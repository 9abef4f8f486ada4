package definition

import (
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"

	units "github.com/docker/go-units"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// option reads the value of an option of docker run. ok is false for a value that it doesn't understand.
type option func(value string) (s app.Setting, ok bool)

// options are the parameters that are features. Source: the reference of docker run.
var options = map[string]option{
	"user": word(app.User), "workdir": word(app.Directory), "hostname": word(app.Hostname),
	"entrypoint": word(app.Entrypoint), "stop-signal": word(app.StopSignal), "log-driver": word(app.LogDriver),
	"cap-add": word(app.Capability), "cap-drop": word(app.NoCapability), "dns": word(app.NameServer),
	"dns-search": word(app.SearchDomain), "dns-option": word(app.ResolverOption), "dns-opt": word(app.ResolverOption),
	"label": pair(app.ContainerLabel), "log-opt": pair(app.LogOption), "sysctl": pair(app.Sysctl),
	"tty": flag(app.Terminal), "privileged": flag(app.Privileged), "read-only": flag(app.ReadOnlyRoot),
	"init": flag(app.Init), "add-host": extraHost, "ulimit": ulimit, "shm-size": sharedMemory, "env": variable,
	"volume": boundVolume, "memory-swap": swap, "memory-swappiness": swap,
	"memory": memoryLimit, "net": namedNetwork, "network": namedNetwork,
	"net-alias": word(app.NetworkAlias), "network-alias": word(app.NetworkAlias),
	"name": func(string) (app.Setting, bool) {
		return app.Setting{Fit: app.Differs, Says: "The platform names its containers. Commands of Docker and other " +
			"containers don't find the task by this name, and several tasks may share a host."}, true
	},
	"cpu-shares": func(string) (app.Setting, bool) {
		return app.Setting{Fit: app.Differs, Says: "The platform decides the task's share of a busy host's CPUs."}, true
	},
	"interactive": func(string) (app.Setting, bool) {
		return app.Setting{Fit: app.Differs, Says: "The standard input of the task is closed there."}, true
	},
}

func word(f app.Feature) option {
	return func(v string) (app.Setting, bool) { return app.Setting{Feature: f, Value: v}, v != "" }
}

func pair(f app.Feature) option {
	return func(v string) (app.Setting, bool) {
		key, value, _ := strings.Cut(v, "=")
		return app.Setting{Feature: f, Key: key, Value: value}, key != ""
	}
}

func flag(f app.Feature) option {
	return func(v string) (app.Setting, bool) {
		on, err := strconv.ParseBool(v)
		return app.Setting{Feature: f, Value: on}, err == nil
	}
}

func extraHost(v string) (app.Setting, bool) {
	name, address, _ := strings.Cut(strings.Replace(v, "=", ":", 1), ":")
	_, err := netip.ParseAddr(address)
	return app.Setting{Feature: app.ExtraHost, Key: name, Value: address}, err == nil
}

func ulimit(v string) (app.Setting, bool) {
	u, err := units.ParseUlimit(v)
	if err != nil {
		return app.Setting{}, false
	}
	return app.Setting{Feature: app.Ulimit, Key: u.Name, Value: []int64{u.Soft, u.Hard}}, true
}

func sharedMemory(v string) (app.Setting, bool) {
	n, err := units.RAMInBytes(v)
	return app.Setting{Feature: app.SharedMemory, Value: n}, err == nil && n > 0
}

// memoryLimit replaces the limit that Mesos derives from mem, because parameters come later in its command line.
func memoryLimit(v string) (app.Setting, bool) {
	n, err := units.RAMInBytes(v)
	return app.Setting{Feature: app.MemoryLimit, Value: float64(n / units.MiB)}, err == nil && n >= units.MiB
}

// namedNetwork doesn't understand Docker's own modes, which change the meaning of the ports.
func namedNetwork(v string) (app.Setting, bool) {
	mode := slices.Contains([]string{"host", "bridge", "default", "none"}, v)
	return app.Setting{Feature: app.Network, Value: v}, plainName.MatchString(v) && !mode
}

func swap(string) (app.Setting, bool) {
	return app.Setting{Fit: app.Differs, Says: "The settings of each node decide whether tasks may swap."}, true
}

// variable doesn't understand a name without a value, which Docker takes from the agent.
func variable(v string) (s app.Setting, ok bool) {
	name, value, ok := strings.Cut(v, "=")
	s.Common.SetSecrets("env", map[string]string{name: value}, "", providers.LikelySecret)
	return s, ok
}

func boundVolume(v string) (s app.Setting, ok bool) {
	parts := append(strings.Split(v, ":"), "rw")
	if len(parts) < 3 || !path.IsAbs(parts[0]) || !slices.Contains([]string{"ro", "rw"}, parts[2]) {
		return s, false
	}
	s.Common.Block("volume", hostVolume(parts[0], parts[2] == "ro"), parts[1])
	return s, true
}

// Parameters describes the list of Docker's parameters at a path. It must come before the fields that they override.
func (d *Describer) Parameters(list string) {
	var all []app.Setting
	for i, p := range Objects(Take(d.Def, list)) {
		key, _ := p["key"].(string)
		value, _ := p["value"].(string)
		s, ok := app.Setting{}, false
		if read := options[key]; read != nil {
			s, ok = read(value)
		}
		if name, given, _ := strings.Cut(value, "="); key == "env" && d.overrides(name, given) {
			s = s.Judged(app.Work("It sets "+name+", and so does env. Docker uses this value now, and the new "+
				"platform gets the other one.",
				app.Advise("Remove the parameter that sets %s, or that variable.", name)))
			s.Guess = true
		}
		if !ok {
			s = app.Setting{Feature: app.EngineOption, Key: key}
		}
		if s.Given = key + "=" + value; s.Value != false {
			all = append(all, d.Placed(fmt.Sprintf("%s[%d]", list, i), s))
		}
	}
	// Of two values for the same thing, Docker takes the last, and a translation the first.
	listed := []app.Feature{app.Capability, app.NoCapability, app.NameServer, app.SearchDomain, app.ResolverOption,
		app.ExtraHost, app.NetworkAlias, app.EngineOption}
	inOrder := func(s app.Setting) bool { return slices.Contains(listed, s.Feature) }
	others := slices.DeleteFunc(slices.Clone(all), inOrder)
	slices.Reverse(others)
	d.Settings = slices.Concat(d.Settings, others, providers.Filter(all, inOrder))
}

// overrides reports whether the block's own argument env gives a variable another value.
func (d *Describer) overrides(name, value string) bool {
	own := d.Own.Attrs["env"].Value
	if own.IsNull() {
		return false
	}
	variables, _ := decoded(own).(JSON)
	return variables[name] != nil && fmt.Sprint(variables[name]) != value
}
