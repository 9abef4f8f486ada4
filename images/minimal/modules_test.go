package minimal

import (
	"runtime/debug"
	"strings"
	"testing"
)

func TestGoProgramWithoutModules(t *testing.T) {
	for path, want := range map[string]string{
		"example.com/server":     "example.com/server ,stdlib 1.19",
		"command-line-arguments": "stdlib 1.19",
	} {
		if got := strings.Join(goModules(&debug.BuildInfo{Path: path, GoVersion: "go1.19"}), ","); got != want {
			t.Errorf("%s has %q, want %q", path, got, want)
		}
	}
}
