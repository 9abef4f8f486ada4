package image

import (
	"errors"
	"maps"
	"path/filepath"
	"slices"

	"github.com/opencontainers/go-digest"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
)

// Arguments are the values of ARG instructions, without those that are null.
type Arguments map[string]string

func (a *Arguments) FromCty(v cty.Value) error {
	all, err := convert.Convert(v, cty.Map(cty.String))
	if err != nil {
		return errors.New("expected a map of strings")
	}
	*a = Arguments{}
	for name, value := range all.AsValueMap() {
		if !value.IsNull() {
			(*a)[name] = value.AsString()
		}
	}
	return nil
}

// settle checks the arguments of all Dockerfiles together.
func settle(all []*plan.Resource) diag.List {
	var recipes []*images.Recipe
	for _, r := range all {
		if image, ok := r.Spec.(Image); ok {
			recipes = append(recipes, image.Product.Recipe)
		}
	}
	return images.CheckArguments(recipes)
}

// dockerfilePath is where an existing Dockerfile is, relative to the context.
func (x *expander) dockerfilePath() string {
	if x.b.Dockerfile == nil {
		return ""
	}
	return images.Clean(filepath.ToSlash(x.b.Dockerfile.Path.Or("Dockerfile")))
}

func (x *expander) dockerfile() {
	d := x.b.Dockerfile
	steps := len(x.b.Runs) + len(x.b.Copies) + len(x.b.Accounts) + len(x.b.Directories) +
		len(x.b.Stages) + len(x.b.Templates) + len(x.b.Waits) + len(x.b.Before)
	if x.b.From.Set || x.b.Shrink != nil || steps > 0 {
		x.errorf(d.Range, "Dockerfile and steps", "Stages, steps and a Dockerfile are mutually exclusive. To extend the image of a Dockerfile, declare it in a separate image block, and write from = image.NAME here.")
	}
	b := x.b
	for _, s := range b.Secrets {
		if s.Version.Set {
			x.errorf(s.Version.At, "Version of a secret without effect", "The cache of a Dockerfile's steps doesn't depend on the version of a secret. Declare an ARG there before the step that uses the secret, and pass the version in args.")
		}
	}
	var health diag.Range
	if b.Healthcheck != nil {
		health = b.Healthcheck.Range
	}
	for name, at := range map[string]diag.Range{
		"health": health, "init": b.Init.At, "variables": b.Variables.At,
		"workdir": b.Workdir.At, "env": b.Env.At, "path": b.Path.At, "arg": b.Arg.At, "shell": b.Shell.At, "user": b.User.At, "expose": b.Expose.At,
		"volumes": b.Volumes.At, "entrypoint": b.Entrypoint.At, "command": b.Command.At, "stopsignal": b.StopSignal.At,
	} {
		if !at.IsZero() {
			x.errorf(at, "Dockerfile and steps", "%s is set by the Dockerfile. Change it there, or write from = image.%s in a separate image block.", name, x.in.Label)
		}
	}
	args, contexts := d.Args.V, x.namedContexts(d.Contexts)
	x.r.Dockerfile = &images.Dockerfile{At: d.Range, Path: x.dockerfilePath(), Target: d.Target.V, Args: args,
		Contexts: contexts, Frontend: d.Frontend.V}
	if x.r.Context != nil {
		if text, err := limits.ReadSmall(filepath.Join(x.r.Context.Dir, filepath.FromSlash(x.r.Dockerfile.Path))); err == nil {
			x.r.Dockerfile.Digest = digest.FromBytes(text).String()
			x.r.Dockerfile.Needs = images.ReadDockerfile(text, d.Target.V, args, slices.Collect(maps.Keys(contexts))...)
		}
	}
	x.r.Stages = []*images.Stage{{At: x.in.Range, From: images.Origin{Kind: images.FromScratch}}}
}
