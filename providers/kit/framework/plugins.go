package framework

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
)

// authenticator is the interface of plugins that check the clients of the API.
const authenticator = "mesosphere.marathon.plugin.auth.Authenticator"

// addPlugins finds the files of plugins. Marathon starts with both flags or none.
func (f *Framework) addPlugins(in *providers.Instance, b *Plugins) diag.List {
	if b == nil {
		return nil
	}
	var said struct {
		Plugins map[string]struct{ Plugin, Implementation string }
	}
	if err := json.Unmarshal([]byte(b.Config.V.Reveal()), &said); err != nil || len(said.Plugins) == 0 {
		return diag.Errorf(b.Config.At, "Not a configuration of plugins", "config must be JSON text with an object plugins that names at least one. %s would fail to start.", f.Title)
	}
	for _, name := range slices.Sorted(maps.Keys(said.Plugins)) {
		f.HasAuthenticator = f.HasAuthenticator || said.Plugins[name].Plugin == authenticator
		if p := said.Plugins[name]; p.Plugin == "" || p.Implementation == "" {
			return diag.Errorf(b.Config.At, "Not a configuration of plugins", "%q lacks plugin or implementation, the names of two classes. %s would fail to start.", name, f.Title)
		}
	}
	f.plugins = map[string]linux.File{}
	for _, jar := range b.Jars.V {
		up, err := linux.LocalFile(in.World.Dir, jar)
		name := path.Base(jar)
		switch _, twice := f.plugins[name]; {
		case err != nil:
			return diag.Errorf(b.Jars.At, "Plugin can't be read", "%s.", err)
		case !strings.HasSuffix(name, ".jar"):
			return diag.Errorf(b.Jars.At, "Not a plugin", "Plugins are .jar files; this is %q.", jar)
		case twice:
			return diag.Errorf(b.Jars.At, "Two plugins of one name", "Two of these files are called %s.", name)
		}
		f.plugins[name] = linux.File{Path: path.Join(f.pluginDir(), name), Source: up}
	}
	conf := linux.File{Path: f.pluginConfig(), Content: []byte(b.Config.V.Reveal()), Parents: true}
	if b.Config.V.Sensitive {
		conf = linux.File{Path: f.pluginConfig(), Secret: b.Config.V.Text, Mode: 0o400, Owner: f.user(), Group: f.user(), Parents: true}
	}
	f.pluginConf = &conf
	f.Flags.Set("plugin_dir", f.pluginDir())
	f.Flags.Set("plugin_conf", f.pluginConfig())
	return nil
}

// pluginDirectory contains only the declared plugins, because the program loads every jar in
// it.
func (f *Framework) pluginDirectory() linux.Directory {
	return linux.Directory{Path: f.pluginDir(), Exclusive: true, RemoveUnknown: true, Entries: slices.Sorted(maps.Keys(f.plugins))}
}

func plugin(name string) string { return fmt.Sprintf("plugin[%q]", name) }
