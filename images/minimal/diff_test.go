package minimal

import (
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

func TestDiffOfCapabilities(t *testing.T) {
	with := func(capabilities string) v1.Image {
		return image(t, v1.Config{}, []f{{name: "ping", xattr: "security.capability=" + capabilities}})
	}
	for capabilities, want := range map[string]bool{"a": false, "b": true} {
		changes, err := Diff(t.Context(), with("a"), with(capabilities), nil, nil)
		if err != nil || changes.Differ() != want {
			t.Errorf("from a to %s: %+v, %v", capabilities, changes, err)
		}
	}
}
