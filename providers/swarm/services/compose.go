package services

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/fetch"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
	"github.com/clusterform/clusterform/providers/swarm"
	"github.com/clusterform/clusterform/steps"
)

// Docker 20.10 refuses a file without a version.
var compose = app.Export{Format: "compose", Head: "version: \"3.9\"\nservices:\n", Shared: "networks:\n",
	Write: writeCompose}

// composeFields has the place in a stack file for fields of a service's spec. Source: the schema of the file
// format 3.9 in Docker's cli/compose/schema.
var composeFields = map[string]string{
	"C.Image": "image", "C.Command": "entrypoint", "C.Args": "command", "C.User": "user", "C.Dir": "working_dir",
	"C.Hostname": "hostname", "C.Init": "init", "C.TTY": "tty", "C.ReadOnly": "read_only", "C.Sysctls": "sysctls",
	"C.CapabilityAdd": "cap_add", "C.CapabilityDrop": "cap_drop", "C.StopSignal": "stop_signal", "C.Labels": "labels",
	"C.DNSConfig.Nameservers": "dns", "C.DNSConfig.Search": "dns_search",
	"C.StopGracePeriod": "stop_grace_period", "T.LogDriver.Name": "logging.driver",
	"T.LogDriver.Options": "logging.options", "C.Healthcheck.Test": "healthcheck.test",
	"C.Healthcheck.Interval": "healthcheck.interval", "C.Healthcheck.Timeout": "healthcheck.timeout",
	"C.Healthcheck.StartPeriod": "healthcheck.start_period", "C.Healthcheck.Retries": "healthcheck.retries",
	"Labels": "deploy.labels", replicas: "deploy.replicas", "EndpointSpec.Mode": "deploy.endpoint_mode",
	"T.Placement.Constraints":              "deploy.placement.constraints",
	"T.Placement.MaxReplicas":              "deploy.placement.max_replicas_per_node",
	"T.Resources.Limits.NanoCPUs":          "deploy.resources.limits.cpus",
	"T.Resources.Limits.MemoryBytes":       "deploy.resources.limits.memory",
	"T.Resources.Reservations.NanoCPUs":    "deploy.resources.reservations.cpus",
	"T.Resources.Reservations.MemoryBytes": "deploy.resources.reservations.memory",
	"T.RestartPolicy.Condition":            "deploy.restart_policy.condition",
	"T.RestartPolicy.Delay":                "deploy.restart_policy.delay",
	"UpdateConfig.Order":                   "deploy.update_config.order",
	"UpdateConfig.Parallelism":             "deploy.update_config.parallelism",
	"UpdateConfig.Delay":                   "deploy.update_config.delay",
	"UpdateConfig.Monitor":                 "deploy.update_config.monitor",
	"UpdateConfig.FailureAction":           "deploy.update_config.failure_action",
}

var composeDuration = lazy.Compile(`(period|interval|timeout|delay|monitor)$`)

// writeCompose writes the spec of a service as an entry of a stack file.
func writeCompose(_ app.Platform, in *providers.Instance, spec any) (app.Exported, diag.List) {
	w := translate(Platform{swarm: &swarm.Swarm{}}, in, spec.(*app.Spec))
	b := w.b
	if w.hasOtherSpec() || b.Login != nil || len(b.Secrets)+len(b.Configs)+len(b.Volumes) > 0 {
		w.errorf(b.Range, "Setting can't be exported", "The export has no secret, config, volume or login of a "+
			"swarm block, and few fields of spec. Export the app without them, and add them to the stack file.")
	}
	if w.ds.HasErrors() {
		return app.Exported{}, w.ds
	}
	w.service.text = secret.New(codec.JSON(w.out))
	from, out := as[object](w.out), object{}
	delete(made(from, "Labels"), swarm.OwnerLabel)
	delete(made(from, container+"Labels"), relay.PortsLabel)
	for path, place := range composeFields {
		v := get(from, strings.NewReplacer("C.", container, "T.", template).Replace(path))
		switch n, _ := v.(float64); {
		case v == nil || codec.JSON(v) == "{}":
		case strings.HasSuffix(place, "cpus") && n > 0:
			set(out, place, fmt.Sprint(n/1e9))
		case strings.HasSuffix(place, "memory") && n > 0:
			set(out, place, fmt.Sprintf("%.0fM", math.Ceil(n/(1<<20))))
		case composeDuration.MatchString(place):
			set(out, place, time.Duration(n).String())
		case !strings.Contains(place, ".resources."):
			set(out, place, v)
		}
	}
	w.composeLists(from, out)
	w.composePrograms(from, out)
	// Compose replaces $NAME everywhere. That is wanted for sensitive variables alone.
	_ = json.Unmarshal([]byte(strings.ReplaceAll(codec.JSON(out), "$", "$$")), &out) // it was just written
	for _, name := range w.service.sensitive {
		made(out, "environment")[name] = "${" + app.VariableName(w.service.name+"_"+name) + ":?}"
	}
	var text strings.Builder
	for line := range strings.Lines(app.YAML(object{w.service.name: out})) {
		text.WriteString("  " + line)
	}
	exported := app.Exported{Name: w.service.name, Text: text.String(), Definition: w.service}
	for _, name := range b.Networks.V {
		exported.Shared = append(exported.Shared, fmt.Sprintf("  %q:\n    external: true\n", name))
	}
	return exported, w.ds
}

// hasOtherSpec reports whether the argument spec has fields that the export doesn't write.
func (w *writer) hasOtherSpec() bool {
	if !w.b.Spec.Set {
		return false
	}
	rest, _, _ := providers.JSONObject(w.b.Spec) // translate has reported its errors
	for _, field := range []string{"DNSConfig.Nameservers", "DNSConfig.Search", "DNSConfig.Options",
		"Hosts", "Ulimits"} {
		set(rest, container+field, nil)
	}
	if !slices.ContainsFunc(items(rest, mounts), func(m object) bool { return m["Type"] != "tmpfs" }) {
		set(rest, mounts, nil)
	}
	return pruned(rest, "") != nil
}

// composeLists writes the fields that have another shape in a stack file.
func (w *writer) composeLists(from, out object) {
	for _, pair := range as[[]string](get(from, variables)) {
		if name, value, _ := strings.Cut(pair, "="); !slices.Contains(w.service.sensitive, name) {
			made(out, "environment")[name] = value
		}
	}
	for i, p := range w.ports {
		port := object{"target": p.TargetPort, "protocol": p.Protocol, "mode": p.PublishMode}
		if p.PublishedPort != 0 {
			port["published"] = p.PublishedPort
		}
		repeated := slices.ContainsFunc(items(out, "ports"),
			func(o object) bool { return codec.JSON(o) == codec.JSON(port) })
		if !repeated && !slices.Contains(w.b.Networks.V, hostNetwork) {
			add(out, "ports", port)
		}
		if len(w.s.Ports[i].Routes) > 0 {
			w.ds = append(w.ds, diag.Warnf(w.s.Ports[i].Routes[0].Range, "Route isn't exported",
				"A stack file has no routes. Configure your proxy for this one.")...)
		}
	}
	for _, m := range items(from, mounts) {
		volume := object{"type": m["Type"], "target": m["Target"], "source": m["Source"], "read_only": m["ReadOnly"]}
		maps.DeleteFunc(volume, func(_ string, v any) bool { return v == nil || v == false })
		set(volume, "volume.nocopy", get(m, noCopy))
		set(volume, "tmpfs.size", get(m, "TmpfsOptions.SizeBytes"))
		if m["Source"] != probePath && m["Target"] != fetch.HostFiles+fetch.Authorities {
			add(out, "volumes", volume)
		}
		if get(m, "VolumeOptions.DriverConfig") != nil {
			w.ds = append(w.ds, diag.Warnf(w.b.User.At, "Sandbox belongs to root", "In a stack, only root can write "+
				"to the sandbox, unless the image has %s with another owner.", app.Sandbox)...)
		}
	}
	for _, entry := range as[[]string](get(from, container+"Hosts")) {
		address, names, _ := strings.Cut(entry, " ")
		for name := range strings.FieldsSeq(names) {
			add(out, "extra_hosts", name+":"+address)
		}
	}
	for _, u := range items(from, container+"Ulimits") {
		made(out, "ulimits")[text(u, "Name")] = object{"soft": amount(u, "Soft"), "hard": amount(u, "Hard")}
	}
	if get(from, container+"DNSConfig.Options") != nil {
		w.ds = append(w.ds, diag.Warnf(w.b.Spec.At, "Setting isn't exported",
			"A stack file has no options of the resolver. Set RES_OPTIONS in env instead.")...)
	}
	set(out, "networks", w.composeNetworks())
	for _, label := range w.b.Spread.V {
		add(out, "deploy.placement.preferences", object{"spread": label})
	}
	if w.b.Global.V {
		set(out, "deploy.mode", "global")
	}
}

// composeNetworks returns a list of names, or an object if the app has aliases.
func (w *writer) composeNetworks() any {
	if len(w.b.NetworkAliases.V) == 0 {
		return w.b.Networks.V
	}
	out := object{}
	for _, name := range w.b.Networks.V {
		out[name] = object{"aliases": w.b.NetworkAliases.V}
	}
	return out
}

// composePrograms replaces the program that clusterform puts on nodes with programs of the image.
func (w *writer) composePrograms(from, out object) {
	if len(w.b.Fetch.V) > 0 {
		script := "(cd " + app.Sandbox + "\n" + w.b.Fetch.V.Script() + "\n)\n[ $? = 0 ] && exec \"$@\""
		command := as[[]string](get(from, container+"Command"))[fetchWords:]
		set(out, "entrypoint", append([]string{"/bin/sh", "-c", script, "sh"}, command...))
		w.ds = append(w.ds, diag.Warnf(w.b.Fetch.At, "Files need programs", "A stack fetches no files, so the "+
			"exported entrypoint needs sh, wget, and tar or unzip in the image.")...)
	}
	if onlyAwaitsFiles(from) {
		delete(out, "healthcheck")
	}
	if test := as[[]string](get(from, health+"Test")); len(test) > 3 && test[1] == probeInside {
		line := "nc -z 127.0.0.1 " + test[3]
		if w.s.Health.TLS.V {
			line = "wget -q --no-check-certificate -O /dev/null " + steps.Quote("https://127.0.0.1:"+test[3]+test[4])
		} else if len(test) > 4 {
			line = "wget -q -O /dev/null " + steps.Quote("http://127.0.0.1:"+test[3]+test[4])
		}
		set(out, "healthcheck.test", []string{"CMD-SHELL", line})
		w.ds = append(w.ds, diag.Warnf(w.s.Health.Range, "Health check needs a program", "Docker only runs commands, "+
			"so the exported check needs sh and %s in the image.", strings.Fields(line)[0])...)
	}
}
