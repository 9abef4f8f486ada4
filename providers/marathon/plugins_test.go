package marathon

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/providertest/attrtest"
)

func plugins(dir, config string, jars ...string) string {
	for i, j := range jars {
		jars[i] = filepath.Join(dir, j)
	}
	return nestedBlock("plugins", "", args{"config": str(config), "jars": attrtest.Texts(jars...)})
}

// Plugins are copied to the hosts. Those that are no longer declared are removed, because
// Marathon would still load them.
func TestPlugins(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a.jar", "b.jar", "c.txt"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	config := `{"plugins": {"authenticator": {"plugin": "mesosphere.marathon.plugin.auth.Authenticator", "implementation": "com.example.Auth"}}}`
	m := newMarathons(t, 1, "1.10.26")
	m.apply("1.10.26", nil, plugins(dir, config, "a.jar", "b.jar"))
	h := m.hosts["m1"]
	if _, b := h.Files["/etc/marathon/plugins/b.jar"]; !b || h.Files["/etc/marathon/plugins.json"].Content != config || !strings.Contains(h.Files[software.EnvironmentPath()].Content, `MARATHON_PLUGIN_CONF="/etc/marathon/plugins.json"`) {
		t.Errorf("%v", h.State())
	}
	if m.apply("1.10.26", nil, plugins(dir, config, "a.jar")); h.Files["/etc/marathon/plugins/b.jar"].Kind != "" || h.Files["/etc/marathon/plugins/a.jar"].Kind == "" {
		t.Errorf("%v", h.State())
	}
	for _, c := range []struct {
		config, jar, want string
	}{
		{`{"plugins": {}}`, "a.jar", "names at least one"},
		{`{"plugins": {"x": {"plugin": "y"}}}`, "a.jar", "lacks plugin or implementation"},
		{config, "c.txt", "Plugins are .jar files"},
		{config, "d.jar", "d.jar"},
	} {
		refused(t, c.want, 1, block(1, "1.10.26", nil, plugins(dir, c.config, c.jar)))
	}
}
