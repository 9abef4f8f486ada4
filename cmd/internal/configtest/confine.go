package configtest

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/distribution/reference"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/cmd/internal/mirror"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
)

// This file adapts blocks to isolated hosts, by the tags of their schemas (providers.Reach). Whatever it misses fails
// at their firewall, except the work that an image block does on this machine.

// outside is what isolated hosts need of the world around them.
type outside struct {
	// aliases are the further names of each host.
	aliases map[string][]string
	sources []mirror.Source
	// pulled are the hosts of registries, with their ports. pushed are the tags of image blocks.
	pulled, pushed []string
	images         map[string]imageUse // by their names
	// registries are those of builders. plain are those that the hosts use without TLS.
	registries []images.Registry
	plain      []string
}

// localBuilders are the schemes of addresses on this machine.
var localBuilders = []string{"unix", "docker", "docker-container", "podman-container", "nerdctl-container"}

// confine adapts an instance, and reports whether it can stay.
func (a *adapter) confine(in *providers.Instance) bool {
	in.Body = edited(in.Body, "", func(_, name string, v providers.Value) providers.Value {
		if moved := a.move(name, v.Value, in.World); !moved.RawEquals(v.Value) {
			v.Value, v.Secrets = moved, nil
		}
		return v
	})
	for name, v := range in.Body.Attrs {
		reaches, value := in.Schema.Attrs[in.Schema.Current(name)].Reaches, stringIn(v.Value)
		isForeign := has(reaches, providers.ReachesServer) && !a.isOwn(value, in.World) && !a.mayReach(value)
		if value != "" && (isForeign || has(reaches, providers.ReachesExisting)) {
			a.omitted[in.Addr.Block()] = fmt.Sprintf("because its %s names a server outside the test", name)
			return false
		}
	}
	switch in.Type {
	case "image":
		a.confineImage(in)
	case "builder":
		a.confineBuilder(in)
	}
	a.confineBody(in, in.Body, in.Schema)
	return true
}

func has(reaches []providers.Reach, kind providers.ReachKind) bool {
	return slices.ContainsFunc(reaches, func(r providers.Reach) bool { return r.Kind == kind })
}

// confineBody notes what the hosts read, by the arguments of a block and their defaults.
func (a *adapter) confineBody(in *providers.Instance, b providers.Body, schema *providers.Schema) {
	given := map[string]providers.Value{}
	for name, v := range b.Attrs {
		given[schema.Current(name)] = v
	}
	for _, name := range schema.Names() {
		v, attribute := given[name], schema.Attrs[name]
		for _, reach := range attribute.Reaches {
			if v.Value == cty.NilVal || v.Value.IsNull() {
				a.noteRead(in, reach.Kind, attribute.Default(), diag.Range{})
			}
			isBlock := reach.Kind == providers.ReachesImage && stringIn(v.Value) == "" // such as image.web
			eachString(name, v.Value, func(key, text string) {
				if reach.Key == "" && (!isBlock || key == "ref") || reach.Key == key {
					a.noteRead(in, reach.Kind, text, v.At)
				}
			})
		}
	}
	for _, nested := range b.Blocks {
		block, known := schema.Blocks[schema.Current(nested.Type)]
		if !known {
			continue // its evaluation reports that
		}
		if has(block.Reaches, providers.ReachesByCertificate) && a.reissue(nested.Body, in.World) {
			a.remark("The certificate of %s is issued again, for the addresses of the test.", in.Addr)
		}
		a.confineBody(in, nested.Body, block.Schema)
	}
}

func (a *adapter) confineBuilder(in *providers.Instance) {
	address := stringIn(in.Body.Attrs["address"].Value)
	if scheme, _, _ := strings.Cut(address, "://"); address == "" || slices.Contains(localBuilders, scheme) {
		return
	}
	maps.DeleteFunc(in.Body.Attrs, func(name string, _ providers.Value) bool {
		return has(in.Schema.Attrs[name].Reaches, providers.ReachesBuilder)
	})
	a.remark("%s is replaced by the builder of this machine.", in.Addr)
}

// confineImage drops the nested blocks that may write outside the test.
func (a *adapter) confineImage(in *providers.Instance) {
	var dropped []string
	in.Body.Blocks = slices.DeleteFunc(in.Body.Blocks, func(b providers.NestedBlock) bool {
		if has(in.Schema.Blocks[in.Schema.Current(b.Type)].Reaches, providers.ReachesNothing) {
			return false
		}
		dropped = append(dropped, b.Type)
		return true
	})
	if dropped != nil {
		a.remark("%s is built without these blocks: %s.", in.Addr, strings.Join(providers.SortedSet(dropped), ", "))
	}
}

// registryOf returns the host and the port from which an image is pulled, "" if the name is invalid.
func registryOf(image string) string {
	named, err := reference.ParseNormalizedNamed(image)
	switch {
	case err != nil:
		return ""
	case reference.Domain(named) == "docker.io":
		return mirror.DockerHub
	}
	return reference.Domain(named)
}

// noteRead notes a text of a block that names something outside the test. A default has no place.
func (a *adapter) noteRead(in *providers.Instance, kind providers.ReachKind, text string, at diag.Range) {
	if text == "" {
		return
	}
	switch kind {
	case providers.ReachesURL, providers.ReachesTree:
		text, _, _ = strings.Cut(text, "$") // a variable of yum
		if u := webURL(text); u != nil && !a.isOwn(u.Host, in.World) {
			a.sources = append(a.sources, mirror.Source{URL: u, Tree: kind == providers.ReachesTree})
		}
	case providers.ReachesRegistry:
		a.notePulled(cmp.Or(registryOf(text+"/any"), registryOf(text)), in.World)
	case providers.ReachesImage:
		if !a.notePulled(registryOf(text), in.World) || at.IsZero() {
			return
		}
		idle := in.Type == "job" || numberIn(in.Body.Attrs["instances"].Value, 1) == 0
		if was, known := a.images[text]; !known || was.idle || !idle {
			a.images[text] = imageUse{at, in.Within, idle}
		}
	case providers.ReachesPlain:
		a.plain = append(a.plain, text)
	case providers.ReachesTag:
		push, onHost := in.Body.Attrs["push"].Value, hostsNamedIn(registryOf(text), in.World) != nil
		if !onHost && (push == cty.NilVal || !push.RawEquals(cty.False)) {
			a.pushed, a.pulled = append(a.pushed, text), append(a.pulled, registryOf(text))
			a.remark("%s is pushed to a registry of the test, instead of %s.", in.Addr, registryOf(text))
		}
	}
}

// notePulled reports whether a registry is outside the test.
func (a *adapter) notePulled(registry string, w *providers.World) bool {
	isOutside := registry != "" && !a.isOwn(registry, w)
	if isOutside {
		a.pulled = append(a.pulled, registry)
	}
	return isOutside
}

// webURL returns nil for anything but a URL of HTTP or HTTPS.
func webURL(text string) *url.URL {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return nil
	}
	return u
}

var (
	hostWord  = lazy.Compile(`[\w.-]+`)
	addressV4 = lazy.Compile(`\d+(\.\d+){3,}(/\d+\b)?`)
)

// hostsNamedIn returns the declared hosts whose names or addresses stand in a text.
func hostsNamedIn(text string, w *providers.World) (hosts []string) {
	words := hostWord.FindAllString(text, -1)
	for name, h := range w.Hosts {
		if slices.ContainsFunc(words, h.Is) {
			hosts = append(hosts, name)
		}
	}
	return hosts
}

// isOwn reports whether an address names a host of the test, or the host that uses it.
func (a *adapter) isOwn(address string, w *providers.World) bool {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		address = u.Host
	}
	own := []string{"localhost", "127.0.0.1"}
	for _, names := range a.aliases {
		own = append(own, names...)
	}
	isOwn := func(word string) bool { return slices.Contains(own, word) }
	return hostsNamedIn(address, w) != nil || slices.ContainsFunc(hostWord.FindAllString(address, -1), isOwn)
}

// mayReach reports whether an address names a server that the lab block lists in reach.
func (a *adapter) mayReach(address string) bool {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		address = u.Host
	}
	words := hostWord.FindAllString(address, -1)
	return slices.ContainsFunc(a.lab.Reach, func(w config.Word) bool {
		host, _, _ := strings.Cut(w.Text, ":")
		return slices.Contains(words, host)
	})
}

// addAlias notes a name under which the blocks know a host.
func (s *site) addAlias(host, name string) {
	_, notAnAddress := netip.ParseAddr(name)
	isName := notAnAddress != nil && hostWord.FindString(name) == name
	if isName && name != host && !slices.Contains(s.aliases[host], name) {
		s.aliases[host] = append(s.aliases[host], name)
	}
}

// move replaces the declared addresses of hosts in an argument by those of their machines.
func (a *adapter) move(argument string, v cty.Value, w *providers.World) cty.Value {
	v, _ = rewritten("", v, func(key string, part cty.Value) (cty.Value, bool) {
		if argument == "constraints" {
			part = a.movedConstraint(part)
		}
		text := stringIn(part)
		moved := addressV4.ReplaceAllStringFunc(text, a.movedAddress)
		if h := w.Hosts[key]; h != nil && text != "" && (argument == "addresses" || argument == "hostnames") {
			if a.addAlias(key, text); addressV4.FindString(text) == text {
				moved = h.Address
			}
		}
		if moved == text {
			return part, true
		}
		if part.IsMarked() {
			w.Secrets.AddDerived(secret.New(moved))
		}
		return cty.StringVal(moved).WithSameMarks(part), true
	})
	return v
}

// movedConstraint replaces the value or the pattern of a constraint on host names by the machines of the hosts that
// it matches. Any other value stays.
func (a *adapter) movedConstraint(v cty.Value) cty.Value {
	if v.IsMarked() || v.IsNull() || !v.IsKnown() || !v.CanIterateElements() || v.LengthInt() != 3 {
		return v
	}
	words := v.AsValueSlice()
	pattern, err := regexp.Compile("^(?:" + stringIn(words[2]) + ")$")
	if err != nil || strings.TrimPrefix(stringIn(words[0]), "@") != "hostname" {
		return v
	}
	var machines []string
	for declared, machine := range a.moved {
		if pattern.MatchString(declared) {
			machines = append(machines, machine)
		}
	}
	if machines == nil {
		return v
	}
	return cty.TupleVal([]cty.Value{words[0], words[1], cty.StringVal(strings.Join(providers.SortedSet(machines), "|"))})
}

// movedAddress also moves a network with declared hosts, or their firewalls and routes would turn the machines away.
func (a *adapter) movedAddress(text string) string {
	address, _, _ := strings.Cut(text, "/")
	if slices.Contains(slices.Collect(maps.Values(a.moved)), address) {
		return text
	}
	network, err := netip.ParsePrefix(text)
	if err != nil || network.IsSingleIP() {
		if machine := a.moved[address]; machine != "" {
			return machine + strings.TrimPrefix(text, address)
		}
		return text
	}
	for declared, machine := range a.moved {
		was, _ := netip.ParseAddr(declared) // a name is in no network
		if is, _ := netip.ParseAddr(machine); network.Contains(was) && a.network.Contains(is) && !network.Contains(is) {
			return a.network.String()
		}
	}
	return text
}
