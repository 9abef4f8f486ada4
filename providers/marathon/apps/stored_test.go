package apps

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

func TestRoutesOfStoredApps(t *testing.T) {
	field := func(number protowire.Number, parts ...[]byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
	}
	instances := protowire.AppendVarint(protowire.AppendTag(nil, 3, protowire.VarintType), 2)
	web := slices.Concat(field(1, []byte("/shop/web")), instances,
		field(20, field(1, []byte("HAPROXY_0_GROUP")), field(2, []byte("external"))))
	const node = "/marathon/state/apps/c/shop_web"
	for name, c := range map[string]struct {
		path string
		data []byte
		want string // the ports that have a route
	}{
		"no ports":          {node, web, "/shop/web []"},
		"ports of the host": {node, slices.Concat(web, field(27), field(27)), "/shop/web [true false]"},
		"mapped ports":      {node, slices.Concat(web, field(19, field(6))), "/shop/web [true]"},
		"mapped ports, 1.4": {node, slices.Concat(web, field(19, field(3, field(3)))), "/shop/web [true]"},
		"cut off":           {node, web[:len(web)-1], "unknown"},
		"the store of 1.3":  {"/marathon/state/app:shop_web", web, "unknown"},
		"the stand-in's app": {"/marathon/state/apps/%2Fa", []byte(`[{}, {"id": "/a", "portDefinitions": [{}]}]`),
			"/a [false]"},
	} {
		got := "unknown"
		if a, known := readStoredApp(c.path, c.data); known {
			var routed []bool
			for _, port := range a.access() {
				routed = append(routed, port.Routed)
			}
			got = fmt.Sprint(a.ID, " ", routed)
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestNodesOfStoredApps(t *testing.T) {
	for path, want := range map[string]bool{
		"/state/apps/c/web": true, "/state/apps/%2Fweb": true, "/state/app:web": true,
		"/state/apps/c/web/2026-12-22T03:27:04.24Z": false, "/state/group/2/root": false, "-b/state/apps/c/web": false,
	} {
		if appNode.MatchString(path) != want {
			t.Errorf("%s is the node of an app: %t", path, !want)
		}
	}
}
