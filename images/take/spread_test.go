package take

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func TestNewVersionChangesOneLayer(t *testing.T) {
	for _, layout := range []string{"/app/node_modules/%s/%s.js", "/app/node_modules/@scope/%s/%s.js",
		"/app/node_modules/.pnpm/%s@%s/a.js", "/app/site-packages/%s-%s.dist-info/RECORD", "/app/lib/%s-%s.jar",
		"/app/gems/3.1.0/gems/%s-%s/a.rb"} {
		with := func(version string) map[string]memory {
			files := memory{"/app/main": "a", fmt.Sprintf(layout, "changed", version): version}
			for i := range 30 {
				files[fmt.Sprintf(layout, fmt.Sprint("other", i), "1.0")] = strings.Repeat("x", 100_000)
			}
			return layered(t, files, Request{Paths: Names{List: []string{"/app"}}})
		}
		before, moved := with("1.0"), 0
		for name, files := range with("2.0") {
			if !reflect.DeepEqual(files, before[name]) {
				moved += len(files)
			}
		}
		if moved == 0 || moved > 7 {
			t.Errorf("%s: %d of 32 files are in changed layers", layout, moved)
		}
	}
}
