package zookeeper

import (
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// A zoo.cfg with a password is readable for the server only, and no plan shows it. The list of
// servers in the old file is still read.
func TestSecretsInZooCfg(t *testing.T) {
	config := func(sensitive bool, key, value string) func(*Block) {
		return func(b *Block) {
			b.Config = providers.Attr[providers.StringMap]{V: providers.StringMap{Values: map[string]string{key: value}, Sensitive: sensitive}, Set: true}
		}
	}
	for _, c := range []struct {
		name   string
		change func(*Block)
		secret bool
	}{
		{"a password", config(false, "ssl.keyStore.password", "changeit"), true},
		{"a sensitive value", config(true, "superUser", "ops"), true},
		{"neither", config(false, "superUser", "ops"), false},
	} {
		x, ds := expand(block(nil, c.change))
		if len(ds) > 0 {
			t.Fatal(ds)
		}
		read := false
		for _, r := range x.Resources {
			switch s := r.Spec.(type) {
			case linux.File:
				if s.Path == confDir+"/zoo.cfg" && (s.Secret.IsSet() != c.secret || (s.Mode == 0o600 && s.Owner == "zookeeper" && s.Content == nil) != c.secret) {
					t.Errorf("%s: %+v", c.name, s)
				}
			case daemon.Service:
				read = slices.ContainsFunc(s.Queries(), func(q plan.Query) bool {
					f, ok := q.(steps.File)
					return ok && f.Path == confDir+"/zoo.cfg" && f.Content > 0
				})
			}
		}
		if !read {
			t.Errorf("%s: nobody reads which servers run", c.name)
		}
	}
}
