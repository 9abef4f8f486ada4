package configtest

import (
	"maps"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/distribution/reference"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/cmd/internal/mirror"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/source"
)

// This file adapts blocks to isolated hosts. Whatever it misses fails at their firewall, except the work that an image
// block does on this machine.

// outside is what isolated hosts need of the world around them.
type outside struct {
	// aliases are the further names of each host.
	aliases map[string][]string
	sources []mirror.Source
	// pulled are the hosts of registries, with their ports. pushed are the tags of image blocks.
	pulled, pushed []string
	registries     []images.Registry
}

// servers are the arguments that name a server which a test doesn't have. A block with one is left out.
var servers = []struct {
	block, argument, what string
	// mayBeOwn keeps the block if the value names one of the hosts.
	mayBeOwn bool
}{
	{"kubernetes", "context", "an existing cluster", false},
	{"chronos", "url", "an existing Chronos", false},
	{"mesos", "zk", "a ZooKeeper on other hosts", true},
	{"marathon", "master", "masters on other hosts", true},
	{"metronome", "master", "masters on other hosts", true},
	{"probe", "url", "a server on another host", true},
}

// downloads has, by the type of a block, the names of arguments and fields whose URLs hosts read.
var downloads = map[string][]string{
	"package_source": {"url", "uri", "baseurl", "key_url", "gpgkey"},
	"repository":     {"urls", "uris", "baseurl", "key_url", "gpgkey"},
	"package":        {"url"},
	"archive":        {"url"},
	"download":       {"url"},
	"mesos":          {"url"}, // of plugins and modules
	"marathon":       {"url"},
	"app":            {"fetch", "uri", "uris"},
	"job":            {"fetch", "uri"},
}

// repositories are the nested blocks whose URL has a tree of files.
var repositories = []string{"/apt", "/yum", "/clusterd"}

// imageNames are the arguments and fields, of any block, that name an image which hosts pull.
var imageNames = []string{"image", "base_image", "fetch_image", "image_repository"}

var (
	// imageParts are the nested blocks that make an image. Any other may write outside the test, so it is dropped.
	imageParts = []string{"account", "copy", "directory", "dockerfile", "envsubst", "health", "healthcheck", "node",
		"run", "secret", "shrink", "stage", "take", "template", "test"}
	// remoteBuilder are the arguments with which a builder block names another machine.
	remoteBuilder = []string{"address", "ca", "certificate", "key", "server_name"}
	localBuilders = []string{"unix", "docker", "docker-container", "podman-container", "nerdctl-container"}
)

// confine adapts an instance, and reports whether it can stay.
func (a *adapter) confine(in *providers.Instance) bool {
	in.Body = edited(in.Body, "", func(path, name string, v providers.Value) providers.Value {
		if moved := a.move(name, v.Value, in.World); !moved.RawEquals(v.Value) {
			v.Value, v.Secrets = moved, nil
		}
		if name != "env" && name != "environment" && name != "labels" {
			eachString(name, v.Value, func(name, text string) { a.noteRead(in, path, name, text) })
		}
		return v
	})
	for _, s := range servers {
		value := stringIn(in.Body.Attrs[s.argument].Value)
		if s.block == in.Type && value != "" && !(s.mayBeOwn && a.isOwn(value, in.World)) {
			a.omitted[in.Addr.Block()] = "because it names " + s.what
			return false
		}
	}
	switch in.Type {
	case "image":
		a.confineImage(in)
	case "builder":
		address := stringIn(in.Body.Attrs["address"].Value)
		if scheme, _, _ := strings.Cut(address, "://"); address != "" && !slices.Contains(localBuilders, scheme) {
			maps.DeleteFunc(in.Body.Attrs, func(name string, _ providers.Value) bool {
				return slices.Contains(remoteBuilder, name)
			})
			a.remark("%s is replaced by the builder of this machine.", in.Addr)
		}
	case "mesos":
		for _, nested := range in.Body.Blocks {
			if (nested.Type == "tls" || nested.Type == "ssl") && a.reissue(nested.Body, in.World) {
				a.remark("The certificate of %s is issued again, for the addresses of the test.", in.Addr)
			}
		}
	case "package_source":
		for _, nested := range in.Body.Blocks {
			for name, usual := range map[string]string{"url": source.ClusterDServer, "key_url": source.ClusterDKey} {
				if nested.Type == "clusterd" && stringIn(nested.Body.Attrs[name].Value) == "" {
					a.noteRead(in, "/clusterd", name, usual)
				}
			}
		}
	case "kubernetes":
		a.pulled = append(a.pulled, "registry.k8s.io") // kubeadm's default
	}
	return true
}

func (a *adapter) confineImage(in *providers.Instance) {
	var dropped, registries []string
	in.Body.Blocks = slices.DeleteFunc(in.Body.Blocks, func(b providers.NestedBlock) bool {
		if slices.Contains(imageParts, b.Type) {
			return false
		}
		dropped = append(dropped, b.Type)
		return true
	})
	if dropped != nil {
		a.remark("%s is built without these blocks: %s.", in.Addr, strings.Join(providers.SortedSet(dropped), ", "))
	}
	if push := in.Body.Attrs["push"].Value; push != cty.NilVal && push.RawEquals(cty.False) {
		return
	}
	eachString("", in.Body.Attrs["tags"].Value, func(_, tag string) {
		a.pushed, registries = append(a.pushed, tag), append(registries, registryOf(tag))
	})
	if a.pulled = append(a.pulled, registries...); registries != nil {
		a.remark("%s is pushed to a registry of the test, instead of %s.", in.Addr,
			strings.Join(providers.SortedSet(registries), ", "))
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

// noteRead notes a string of a block if it names something that hosts read.
func (a *adapter) noteRead(in *providers.Instance, path, name, text string) {
	if slices.Contains(imageNames, name) {
		if name == "image_repository" {
			text += "/pause"
		}
		if registry := registryOf(text); registry != "" && !a.isOwn(registry, in.World) {
			a.pulled = append(a.pulled, registry)
		}
	}
	if !slices.Contains(downloads[in.Type], name) {
		return
	}
	text, _, _ = strings.Cut(text, "$") // a variable of yum
	if u := webURL(text); u != nil && !a.isOwn(u.Host, in.World) {
		a.sources = append(a.sources, mirror.Source{URL: u, Tree: slices.Contains(repositories, path)})
	}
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
