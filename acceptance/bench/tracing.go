package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"runtime"
	"time"

	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
)

// tracing runs the same tests in the builder with and without the tracer.
func (b imageBench) tracing(ctx context.Context) error {
	platform := ocispecs.Platform{OS: "linux", Architecture: runtime.GOARCH}
	graph := images.NewGraph(platform, resolve, loader(ctx))
	graph.NoCache = true
	base := images.Origin{Kind: images.FromRegistry, Name: b.Bases() + "/python:3.11"}
	img, err := graph.Image(&images.Recipe{Stages: []*images.Stage{{From: base}}}, platform)
	if err != nil {
		return err
	}
	var config ocispecs.Image
	if err := json.Unmarshal(img.Config, &config); err != nil {
		return err
	}
	run := func(t images.Test) func(context.Context) error {
		return func(ctx context.Context) error {
			t.User, t.Timeout = "65532", time.Minute
			state, err := graph.Test(t, "test", img.State, config)
			if err != nil {
				return err
			}
			return b.solve(ctx, &images.Image{Platform: platform, State: state})
		}
	}
	for _, c := range []struct {
		name string
		test images.Test
	}{
		{"server", images.Test{Command: []string{"python3", "-m", "http.server"},
			Port: 8000, URL: "http://localhost:8000/"}},
		{"imports", images.Test{Command: []string{"python3", "-c", "import asyncio, http.server, sqlite3, unittest"}}},
		{"100 processes", images.Test{Command: []string{"sh", "-c", "for i in $(seq 100); do cat /etc/passwd; done"}}},
	} {
		traced := c.test
		traced.Traced = true
		nothing := func(context.Context) error { return nil }
		t, err := measure(ctx, b.runs, contender{c.name + ": traced test", nothing, run(traced)},
			contender{c.name + ": untraced test", nothing, run(c.test)})
		if err != nil {
			return err
		}
		verdict(c.name+": traced / untraced", ratio(t[0], t[1]), 1.5, true)
	}
	return nil
}

// solve has the builder make a state, without exporting it.
func (b imageBench) solve(ctx context.Context, img *images.Image) error {
	def, err := img.Marshal(ctx)
	if err != nil {
		return err
	}
	data, err := def.ToPB().MarshalVT()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, b.Tools.Buildctl, "--addr", b.Daemon.Address, "build", "--progress=plain")
	cmd.Stdin = bytes.NewReader(data)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}
