package images

import (
	"context"

	"github.com/moby/buildkit/client/llb"
	"github.com/moby/buildkit/solver/pb"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
)

// recentSteps takes the last steps off a stage, as long as they only copy or make files. It returns the stage before
// each of them, and the paths that each writes, the last step first.
//
// A builder hashes all files that are copied from a changed stage. A commit mostly changes only such a step, so the
// other files are better copied from before it.
func recentSteps(stage llb.State, p ocispecs.Platform) (before []llb.State, written [][]string) {
	constraints := llb.NewConstraints(llb.Platform(p))
	for {
		below, paths := undo(stage.Output(), constraints)
		if below == nil {
			return before, written
		}
		stage = stage.WithOutput(below)
		before, written = append(before, stage), append(written, paths)
	}
}

// undo returns the input of the step that makes an output, or nil unless it is known what the step writes.
func undo(output llb.Output, c *llb.Constraints) (below llb.Output, paths []string) {
	if output == nil {
		return nil, nil
	}
	ctx := context.Background() // the graph is complete, so nothing waits
	step := output.Vertex(ctx, c)
	_, data, _, _, err := step.Marshal(ctx, c)
	var op pb.Op
	if err != nil || op.UnmarshalVT(data) != nil || len(op.GetFile().GetActions()) == 0 {
		return nil, nil
	}
	actions := op.GetFile().GetActions()
	for i, a := range actions {
		follows := i == 0 || a.Input == int64(len(op.Inputs)+i-1)
		path := a.GetCopy().GetDest() + a.GetMkdir().GetPath() + a.GetMkfile().GetPath()
		if !follows || path == "" || a.Output >= 0 && i < len(actions)-1 {
			return nil, nil
		}
		paths = append(paths, path)
	}
	if actions[0].Input < 0 {
		return nil, nil
	}
	want := op.Inputs[actions[0].Input]
	for _, input := range step.Inputs() {
		if got, err := input.ToInput(ctx, c); err == nil && got.Digest == want.Digest && got.Index == want.Index {
			return input, paths
		}
	}
	return nil, nil
}
