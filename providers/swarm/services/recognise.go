package services

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
	"github.com/clusterform/clusterform/providers/swarm"
)

// recognise finds the services of the swarms that run.
var recognise = &providers.Recognise{
	Ask: func(s *providers.Survey, host string) []plan.Query {
		if h, ok := swarm.On(s, host); ok {
			p := Platform{swarm: h}
			return append(p.askNetworks(), p.everything().services)
		}
		return nil
	},
	Find: func(s *providers.Survey) (out []providers.Found) {
		for _, f := range s.Found("swarm") {
			host := f.Handle.(string)
			h, _ := swarm.On(s, host)
			p := Platform{h, &Swarms{}}
			all, _ := swarm.Read[[]service](s.Facts[host], p.everything().services)
			names, _ := p.networkNames(s.Facts[host])
			slices.SortFunc(all, func(x, y service) int { return cmp.Compare(x.name(), y.name()) })
			for _, x := range all {
				isJob := get(x.Spec, global) == nil && get(x.Spec, "Mode.Replicated") == nil
				if !isJob && s.Adoptable("the app "+x.name(), member(x.Spec, "Labels")[swarm.OwnerLabel]) {
					out = append(out, blockOf(named(x.Spec, names), f.Address(), host+":docker service inspect"))
				}
			}
		}
		return out
	},
}

// reader turns a spec into the arguments of an app. It is the inverse of writer: what becomes an argument
// is taken out of rest, and what remains becomes the argument spec.
type reader struct {
	rest     object
	app, own providers.Body
	at       string // where the spec was read
}

// blockOf returns the block of a service, whose spec has the names of its networks.
func blockOf(spec object, platform, at string) providers.Found {
	name := text(spec, "Name")
	r := &reader{rest: object{}, at: at}
	providers.MergeJSON(r.rest, essential(spec))
	r.app.Set("platform", providers.RefTo(platform), "")
	label := name
	if name[0] >= '0' && name[0] <= '9' {
		label = "app-" + name
		r.app.SetText("name", name, at)
	}
	if r.take(global) != nil {
		r.own.Set("global", cty.True, at)
	} else {
		r.app.Set("instances", written(nil, amount(spec, replicas)), at)
	}
	r.own.Set("variables", cty.False, "")
	r.own.SetText("update_order", cmp.Or(text(spec, updateOrder), "stop-first"), at)
	for _, step := range []func(){r.program, r.environment, r.ports, r.health, r.lists} {
		step()
	}
	for _, a := range arguments() {
		if v := get(r.rest, a.path); a.path != "" && v != nil {
			r.own.Set(a.name, a.written(r.take(a.path)), at)
		}
	}
	rest := object{}
	providers.MergeJSON(rest, as[object](pruned(r.rest, "")))
	if check := member(spec, container+"Healthcheck"); len(check) > 0 && !slices.ContainsFunc(r.app.Blocks, isHealth) {
		set(rest, container+"Healthcheck", check) // even Docker's defaults override the values of an image
	}
	if len(rest) > 0 {
		r.own.Set("spec", written(nil, rest), at)
	}
	r.app.Block("swarm", r.own)
	return providers.Found{Labels: []string{label}, Body: r.app}
}

func isHealth(b providers.NestedBlock) bool { return b.Type == "health" }

func (r *reader) take(path string) any {
	v := get(r.rest, path)
	set(r.rest, path, nil)
	return v
}

// move makes a field an argument of the type of like, if the spec has it.
func (r *reader) move(path string, b *providers.Body, name string, like any) {
	if v := r.take(path); v != nil {
		b.Set(name, written(like, v), r.at)
	}
}

func (r *reader) program() {
	r.move(container+"Image", &r.app, "image", nil)
	args := as[[]string](get(r.rest, container+"Args"))
	if codec.JSON(get(r.rest, container+"Command")) == `["/bin/sh","-c"]` && len(args) == 1 {
		r.take(container + "Command")
		set(r.rest, container+"Args", args[0])
	}
	r.move(container+"Args", &r.app, "command", nil)
	r.move("Labels", &r.app, "labels", nil)
	const limit = template + "Resources.Limits.MemoryBytes"
	if memory := amount(r.rest, reserved+"MemoryBytes"); memory == amount(r.rest, limit) {
		r.take(limit)
	} else if get(r.rest, limit) == nil {
		r.own.Set("memory_limit", cty.Zero, r.at)
	}
	r.move(reserved+"NanoCPUs", &r.app, "cpus", cores{})
	r.move(reserved+"MemoryBytes", &r.app, "memory", size{})
}

func (r *reader) environment() {
	env, templates := map[string]cty.Value{}, map[string]string{}
	for _, pair := range as[[]string](r.take(variables)) {
		name, value, isSet := strings.Cut(pair, "=")
		plain := strings.ReplaceAll(value, escaped("{{"), "{{")
		switch {
		case !isSet:
			add(r.rest, variables, name)
		case escaped(plain) != value:
			templates[name] = value
		case providers.LikelySecret(name, plain):
			env[name] = cty.StringVal(plain).Mark(providers.SensitiveMark)
		default:
			env[name] = cty.StringVal(plain)
		}
	}
	if r.own.SetMap("env", templates, r.at); len(env) > 0 {
		r.app.Set("env", cty.ObjectVal(env), r.at)
	}
}

// ports writes port blocks if they can express all ports.
func (r *reader) ports() {
	all, mode := as[[]relay.Port](get(r.rest, ports)), "dnsrr"
	onHost := has(r.rest, networks, "Target", hostNetwork)
	if len(all) > 0 && !onHost && !slices.ContainsFunc(all, func(p relay.Port) bool {
		return p.PublishMode != all[0].PublishMode || p.Protocol == "sctp" || p.Name != ""
	}) {
		if r.take(ports); all[0].PublishMode != "host" {
			r.own.SetText("publish_mode", "ingress", r.at)
			mode = "vip"
		}
		for _, p := range all {
			var b providers.Body
			if b.Set("container", written(nil, p.TargetPort), r.at); p.PublishedPort != 0 {
				b.Set("host", written(nil, p.PublishedPort), r.at)
			}
			b.SetText("protocol", p.Protocol, r.at)
			r.app.Block("port", b, fmt.Sprint(cmp.Or(p.Protocol, "tcp"), cmp.Or(p.PublishedPort, p.TargetPort)))
		}
	}
	if have, _ := r.take("EndpointSpec.Mode").(string); cmp.Or(have, "vip") != mode {
		r.own.SetText("endpoint_mode", cmp.Or(have, "vip"), r.at)
	}
}

func (r *reader) health() {
	test := as[[]string](get(r.rest, health+"Test"))
	if len(test) != 2 || test[0] != "CMD-SHELL" {
		return
	}
	var b providers.Body
	b.SetText("command", test[1], r.at)
	r.take(health + "Test")
	for name, field := range map[string]string{"interval": "Interval", "timeout": "Timeout", "grace": "StartPeriod"} {
		b.Set(name, written(duration{}, cmp.Or(r.take(health+field), defaults[health+field])), r.at)
	}
	r.move(health+"Retries", &b, "failures", nil)
	r.app.Block("health", b)
}

// each takes the items of a list that have only some fields, and that read accepts.
func (r *reader) each(path, fields string, read func(object) bool) {
	set(r.rest, path, slices.DeleteFunc(items(r.rest, path), func(item object) bool {
		for name := range item {
			if !slices.Contains(strings.Fields(fields), name) {
				return false
			}
		}
		return read(item)
	}))
}

func (r *reader) lists() {
	names := func(argument, path, field, value string) {
		var values []string
		r.each(path, field, func(o object) bool { values = append(values, text(o, value)); return true })
		r.own.SetList(argument, values, r.at)
	}
	names("networks", networks, "Target", "Target")
	const preferences, property = template + "Placement.Preferences", "Spread.SpreadDescriptor"
	if !slices.ContainsFunc(items(r.rest, preferences), func(o object) bool { return !isLabel(text(o, property)) }) {
		names("spread", preferences, "Spread", property)
	}
	r.each(mounts, "Type Source Target ReadOnly", func(m object) bool {
		var b providers.Body
		source, target := text(m, "Source"), text(m, "Target")
		if m["ReadOnly"] == true {
			b.Set("read_only", cty.True, r.at)
		}
		switch {
		case source == "" || strings.Contains(source+target, "{{") || m["Type"] != nil && m["Type"] != "volume":
			return false
		case m["Type"] == nil:
			b.SetText("host", source, r.at)
			r.app.Block("volume", b, target)
		default:
			b.SetText("name", source, r.at)
			r.own.Block("volume", b, target)
		}
		return true
	})
	for _, prefix := range []string{"Secret", "Config"} {
		r.each(container+prefix+"s", prefix+"Name File", func(o object) bool {
			var b providers.Body
			name, mode := text(o, prefix+"Name"), fmt.Sprintf("%04o", int(amount(o, "File.Mode")))
			for argument, v := range map[string][2]string{"target": {text(o, "File.Name"), name},
				"uid": {text(o, "File.UID"), "0"}, "gid": {text(o, "File.GID"), "0"}, "mode": {mode, "0444"}} {
				if v[0] != v[1] {
					b.Set(argument, cty.StringVal(v[0]), r.at)
				}
			}
			r.own.Block(string(fileKinds[prefix]), b, name)
			return true
		})
	}
}
