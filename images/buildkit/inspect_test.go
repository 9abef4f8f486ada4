package buildkit

import (
	"path/filepath"
	"runtime"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/minimal"
)

// TestInspectEveryPlatform: an image that can't start on another platform than this
// machine's is found out.
func TestInspectEveryPlatform(t *testing.T) {
	index := v1.ImageIndex(empty.Index)
	for arch, user := range map[string]string{runtime.GOARCH: "0", "s390x": "nobody-here"} {
		img, err := mutate.ConfigFile(annotated(t, images.Input{Recipe: arch}), &v1.ConfigFile{OS: "linux", Architecture: arch, Config: v1.Config{User: user}, RootFS: v1.RootFS{Type: "layers"}})
		if err != nil {
			t.Fatal(err)
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: img, Platform: &v1.Platform{OS: "linux", Architecture: arch}})
	}
	dir := filepath.Join(t.TempDir(), "out")
	if _, err := layout.Write(dir, mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: index})); err != nil {
		t.Fatal(err)
	}
	got, err := laneOf(t, images.Builder{}, nil).b.InspectAt(t.Context(), images.DefaultBuilder, dir, "", false)
	if err != nil {
		t.Fatal(err)
	}
	if got.Config.Architecture != runtime.GOARCH || got.Report.Worst() == minimal.Error {
		t.Errorf("the image for this machine is %s: %+v", got.Config.Architecture, got.Report.Findings)
	}
	if len(got.Platforms) != 2 || got.Platforms[1].Config.Architecture != "s390x" || got.Worst() != minimal.Error {
		t.Errorf("the platforms are %+v", got.Platforms)
	}
}
