package cluster

import (
	"encoding/json"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// cniBlock is a network of the Container Network Interface.
type cniBlock struct {
	Name       string                    `cf:",label"`
	Range      diag.Range                `cf:",range"`
	Config     providers.Attr[cty.Value] `cf:"config" doc:"the network's configuration, as an object"`
	ConfigFile providers.Attr[string]    `cf:"config_file" doc:"JSON file on the workstation with the network's configuration"`
}

// cniPluginsBlock brings the programs of CNI.
type cniPluginsBlock struct {
	Range   diag.Range             `cf:",range"`
	Package providers.Attr[string] `cf:"package" doc:"package with the plugins, such as containernetworking-plugins"`
	Version providers.Attr[string] `cf:"version" doc:"version of the package, exact or as constraints"`
	URL     providers.Attr[string] `cf:"url" reaches:"url" doc:"URL of an archive of the plugins, which the hosts download"`
	SHA256  providers.Attr[string] `cf:"sha256" doc:"SHA-256 checksum; required with url; with file, verified if set"`
	File    providers.Attr[string] `cf:"file" doc:"archive of the plugins on the workstation"`
	Dir     providers.Attr[string] `cf:"dir" feeds:"network_cni_plugins_dir" doc:"directory of the plugins; default: /usr/lib/cni for a package, /opt/cni/bin for an archive. Set only dir if another tool installs the plugins"`
}

const cniConfigDir = "/etc/mesos/cni"

// Networks are those that containers can join. Their configurations are among the files of
// the agents.
type Networks struct {
	Dir      string   // of the configurations
	Entries  []string // in it
	Plugins  string   // directory of the plugins
	Programs []string // that are needed there
	// Package or Archive installs the plugins. Both are nil where something else does.
	Package *linux.Package
	Archive *linux.Archive
}

var (
	cniName = lazy.Compile(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`)
	hexSHA  = lazy.Compile(`^[0-9a-fA-F]{64}$`)
)

// cni writes the networks and the two flags that an agent needs to use them.
func (s *settling) cni(in *providers.Instance, a *agentsBlock, g *Group) {
	if len(a.CNI) == 0 && a.CNIPlugins == nil {
		s.noNetworks(a, g)
		return
	}
	switch {
	case a.CNIPlugins == nil:
		s.errorf(a.CNI[0].Range, "Networks without plugins", "The agent creates networks with CNI plugins, and rejects containers when it doesn't know their directory. Add cni_plugins { package = \"containernetworking-plugins\" }, or set dir in it if the plugins are installed already.")
		return
	case len(a.CNI) == 0:
		s.errorf(a.CNIPlugins.Range, "Plugins without a network", "The agent needs both plugins and networks, but there is no network here. Add a cni block.")
		return
	}
	if slices.Contains(a.Isolators.V, "network/port_mapping") {
		s.errorf(a.Isolators.At, "Conflicting isolators", "CNI networks need the isolator network/cni. "+
			"The agent adds it unless another isolator handles the network, such as network/port_mapping. "+
			"Keep one of them.")
	}
	n := &Networks{Dir: cniConfigDir}
	s.cniPlugins(in, a.CNIPlugins, n)
	s.set("network_cni_config_dir", cniConfigDir, a.CNI[0].Range)
	s.set("network_cni_plugins_dir", n.Plugins, a.CNIPlugins.Dir.Place(a.CNIPlugins.Range))
	if s.c.TLS.On && s.c.TLS.ExecutorsHaveOwnKey() && s.c.TLS.byAddress &&
		accepts(release.Agent, "http_command_executor", g.Version) {
		// Otherwise the agent connects to the executor, at an address that no certificate has.
		s.usual("http_command_executor", true)
	}
	programs := map[string]bool{}
	seen := map[string]bool{}
	for _, b := range a.CNI {
		if seen[b.Name] {
			s.errorf(b.Range, "Network declared twice", "There is another network %q in this block; the agent would fail to start.", b.Name)
			continue
		}
		seen[b.Name] = true
		m, text := s.network(in, b)
		if m == nil {
			continue
		}
		programs[m["type"].(string)] = true
		if ipam, ok := m["ipam"].(map[string]any); ok {
			if t, ok := ipam["type"].(string); ok && t != "" {
				programs[t] = true
			}
		}
		file := b.Name + ".json"
		n.Entries = append(n.Entries, file)
		s.file("cni."+b.Name, linux.File{Path: path.Join(cniConfigDir, file), Content: text})
	}
	n.Programs = slices.Sorted(maps.Keys(programs))
	g.Networks = n
}

// noNetworks points both flags to an empty directory where the executor of Docker tasks reads them even if they aren't
// set, and aborts.
func (s *settling) noNetworks(a *agentsBlock, g *Group) {
	docker := slices.Contains(a.Containerizers.V, "docker") ||
		strings.Contains(s.byHand["containerizers"].Value, "docker")
	own := s.byHand.Has("network_cni_config_dir") || s.byHand.Has("network_cni_plugins_dir") ||
		has(g.environment, "MESOS_NETWORK_CNI_CONFIG_DIR")
	if !docker || own || inImage(g.From) || !release.DockerCNI.In(g.Version) {
		return
	}
	s.usual("network_cni_config_dir", process.NoNetworks)
	s.usual("network_cni_plugins_dir", process.NoNetworks)
	g.Networks = &Networks{Dir: process.NoNetworks}
}

// network checks a network as the agent and its plugins do.
func (s *settling) network(in *providers.Instance, n cniBlock) (map[string]any, []byte) {
	if !cniName.MatchString(n.Name) {
		s.errorf(n.Range, "Invalid network name", "Invalid name %q: it is also a file name, so use only letters, digits, dots, dashes and underscores.", n.Name)
		return nil, nil
	}
	var m map[string]any
	var text []byte
	var ds diag.List
	var from diag.Range
	switch {
	case n.Config.Set && n.ConfigFile.Set:
		s.errorf(n.ConfigFile.At, "Two configurations for one network", "config and config_file are mutually exclusive. Remove one of them.")
		return nil, nil
	case n.Config.Set:
		from = n.Config.At
		m, text, ds = providers.JSONObject(n.Config)
		if _, has := m["name"]; m != nil && !has {
			m["name"] = n.Name
			text = []byte(operator.Indented(m))
		}
	case n.ConfigFile.Set:
		from = n.ConfigFile.At
		file := n.ConfigFile.V
		if !filepath.IsAbs(file) {
			file = filepath.Join(in.World.Dir, file)
		}
		raw, err := limits.ReadSmall(file)
		if err != nil {
			s.errorf(from, "Local file cannot be read", "%s. The file must be on this workstation; a relative path starts at the module's directory.", err)
			return nil, nil
		}
		if err := json.Unmarshal(raw, &m); err != nil {
			s.errorf(from, "Not a JSON object",
				"Mesos requires strict JSON here, without comments or trailing commas: %s.", err)
			return nil, nil
		}
		text = []byte(operator.Indented(m))
	default:
		s.errorf(n.Range, "Network without a configuration", "Set config = { type = \"bridge\", … }, or config_file with a JSON file on this workstation.")
		return nil, nil
	}
	if s.add(ds); ds.HasErrors() {
		return nil, nil
	}
	if _, list := m["plugins"]; list {
		s.errorf(from, "Chain of plugins", "This is a list of plugins (a .conflist), but Mesos reads the configuration of a single plugin for each network. Write the configuration of the plugin that creates the interface.")
		return nil, nil
	}
	name, _ := m["name"].(string)
	if name != n.Name {
		s.errorf(from, "Network names don't match", "The label is %q, but the name in the configuration is %q, which is the one that tasks use. Make them equal.", n.Name, name)
	}
	if t, _ := m["type"].(string); t == "" || strings.Contains(t, "/") {
		s.errorf(from, "Network without a type", "The configuration of a network needs type: the name of a plugin, such as \"bridge\".")
		return nil, nil
	}
	// From 0.3 on, plugins answer with "ips", and Mesos only reads "ip4" and "ip6" (NetworkInfo in cni/spec.proto).
	if v, ok := m["cniVersion"].(string); ok && !strings.HasPrefix(v, "0.1.") && !strings.HasPrefix(v, "0.2.") {
		s.add(diag.Warnf(from, "Unsupported CNI version", "Mesos can't read a task's address from a plugin "+
			"that answers in version %s. Executors then fail to start. Set cniVersion = \"0.2.0\".", v))
	}
	return m, text
}

// cniPlugins sets where the plugins are, and what installs them.
func (s *settling) cniPlugins(in *providers.Instance, b *cniPluginsBlock, n *Networks) {
	ways := providers.Given(b.Package.Set, b.URL.Set, b.File.Set)
	s.add(absolute(b.Dir))
	switch {
	case ways > 1:
		s.errorf(b.Range, "Plugins from two places", "package, url and file are mutually exclusive. Keep one of them.")
	case ways == 0 && !b.Dir.Set:
		s.errorf(b.Range, "Plugins from nowhere", "Set the source of the plugins: package, url with sha256, or file; or dir if they are installed by something else.")
	case b.Version.Set && !b.Package.Set:
		s.errorf(b.Version.At, "Version of no package", "version belongs to a package, but there is no package here.")
	case b.SHA256.Set && !hexSHA.MatchString(b.SHA256.V):
		s.errorf(b.SHA256.At, "Not a SHA-256 digest", "A SHA-256 digest has 64 hexadecimal digits; this is %q.", b.SHA256.V)
	case b.URL.Set && !b.SHA256.Set:
		s.errorf(b.URL.At, "Download without a digest", "The download runs as root on the hosts, so it needs a digest: sha256 = \"…\".")
	case b.SHA256.Set && b.Package.Set:
		s.errorf(b.SHA256.At, "Digest of no archive", "sha256 belongs to an archive, but the plugins come from a package.")
	}
	n.Plugins = b.Dir.V
	switch {
	case b.Package.Set:
		n.Plugins, n.Package = b.Dir.Or("/usr/lib/cni"), &linux.Package{Name: b.Package.V, Version: b.Version.V, Purge: true}
	case b.URL.Set || b.File.Set:
		n.Plugins = b.Dir.Or("/opt/cni/bin")
		n.Archive = &linux.Archive{URL: b.URL.V, Digest: strings.ToLower(b.SHA256.V), Dir: n.Plugins}
	}
	if !b.File.Set || b.Package.Set {
		return
	}
	up, err := linux.LocalFile(in.World.Dir, b.File.V)
	switch {
	case err != nil:
		s.errorf(b.File.At, "Local file cannot be read", "%s. The file must be on this workstation; a relative path starts at the module's directory.", err)
		return
	case b.SHA256.Set && !strings.EqualFold(up.Digest, b.SHA256.V):
		s.errorf(b.File.At, "Digest mismatch", "Its SHA-256 digest is %s; expected %s.", up.Digest, b.SHA256.V)
	}
	n.Archive.Source, n.Archive.Digest = up, ""
}
