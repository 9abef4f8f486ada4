package solve

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/moby/buildkit/client/llb"
	"github.com/moby/buildkit/frontend/dockerfile/dockerfile2llb"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"github.com/moby/buildkit/frontend/dockerui"
	gateway "github.com/moby/buildkit/frontend/gateway/client"
	"github.com/moby/buildkit/solver/pb"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
)

// hasOldFrontend reports whether a builder is older than BuildKit 0.13, which is in Docker 26. The
// frontends of such builders don't name the base of their result. That of Docker 20.10 also ignores
// named contexts, and so the digests of bases.
func hasOldFrontend(gw gateway.Client) bool {
	caps := gw.BuildOpts().LLBCaps
	return caps.Supports(pb.CapMultipleExporters) != nil
}

// convert does the work of BuildKit's frontend in this process, with its library. The builder only
// gets the graph.
func convert(ctx context.Context, gw gateway.Client, req gateway.SolveRequest) (*gateway.Result, error) {
	ui, err := dockerui.NewClient(frontendView{gw, req})
	if err != nil {
		return nil, err
	}
	file, err := ui.ReadEntrypoint(ctx, "Dockerfile")
	if err != nil {
		return nil, err
	}
	if image, line, _, ok := parser.DetectSyntax(file.Data); ok {
		req.Frontend, req.FrontendOpt["source"], req.FrontendOpt["cmdline"] = "gateway.v0", image, line
		return gw.Solve(ctx, req)
	}
	built, err := ui.Build(ctx, func(ctx context.Context, p *ocispecs.Platform, _ int) (*dockerui.BuildResult, error) {
		opt := dockerfile2llb.ConvertOpt{Config: ui.Config, Client: ui, SourceMap: file.SourceMap, MetaResolver: gw,
			TargetPlatform: p}
		opt.BuildArgs = maps.Clone(opt.BuildArgs) // platforms are converted at the same time
		graph, err := dockerfile2llb.Dockerfile2LLB(ctx, file.Data, opt)
		if err != nil {
			return nil, withLine(file, err)
		}
		ref, err := evaluate(ctx, gw, graph.State, *p, ui.CacheImports)
		return &dockerui.BuildResult{Reference: ref, Image: graph.Image, BaseImage: graph.BaseImage}, err
	})
	if err != nil {
		return nil, err
	}
	return built.Finalize()
}

// withLine adds the line of a Dockerfile to an error about it.
func withLine(file *dockerui.Source, err error) error {
	at, ok := errors.AsType[*parser.LocationError](err)
	if !ok || len(at.Locations) == 0 || len(at.Locations[0]) == 0 {
		return err
	}
	return fmt.Errorf("%s line %d: %w", file.Filename, at.Locations[0][0].Start.Line, err)
}

// frontendView is a builder as a frontend sees it: with the options and inputs of one request.
type frontendView struct {
	gateway.Client
	req gateway.SolveRequest
}

func (v frontendView) BuildOpts() gateway.BuildOpts {
	opts := v.Client.BuildOpts()
	opts.Opts = v.req.FrontendOpt
	return opts
}

func (v frontendView) Inputs(context.Context) (map[string]llb.State, error) {
	states := map[string]llb.State{}
	for name, def := range v.req.FrontendInputs {
		op, err := llb.NewDefinitionOp(def)
		if err != nil {
			return nil, err
		}
		states[name] = llb.NewState(op)
	}
	return states, nil
}
