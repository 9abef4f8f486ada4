package images

import (
	"slices"
	"testing"

	"github.com/moby/buildkit/client/llb"
	"github.com/moby/buildkit/solver/pb"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
)

func TestATestMountsTheVolumesOfTheImage(t *testing.T) {
	image := ocispecs.Image{OS: "linux", Architecture: "amd64"}
	image.Config.Volumes = map[string]struct{}{"/data/": {}, "/data": {}, "/cache": {}}
	test := Test{ReadOnly: true, Tmpfs: []string{"/cache"}}
	state, err := NewGraph(image.Platform, nil, nameOnly).Test(test, "test", llb.Image("app:1"), image)
	if err != nil {
		t.Fatal(err)
	}
	def, err := state.Marshal(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var volumes []string
	for _, data := range def.Def {
		var op pb.Op
		if err := op.UnmarshalVT(data); err != nil {
			t.Fatal(err)
		}
		for _, m := range op.GetExec().GetMounts() {
			if m.Selector == m.Dest && !m.Readonly {
				volumes = append(volumes, m.Dest)
			}
		}
	}
	if !slices.Equal(volumes, []string{"/data"}) {
		t.Errorf("the test mounts the volumes %q, want only /data", volumes)
	}
}
