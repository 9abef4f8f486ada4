package images

import (
	"maps"
	"path"

	"github.com/moby/buildkit/frontend/dockerfile/instructions"
)

// DockerfileStart is what a stage of a Dockerfile, with the stages that it begins with, says of its containers.
type DockerfileStart struct {
	// Base is the image at the bottom, or scratch; "" for a named context.
	Base                        string
	Env                         map[string]string
	Expose, Entrypoint, Command []string
	// Runs says that a step runs a command, and Copies has the targets of COPY and ADD.
	Runs   bool
	Copies []string

	workdir string // as if the base had none
}

// start reads the stage with a number. args are the given arguments.
func (r *dockerfileReader) start(stage int, args map[string]string) DockerfileStart {
	scope := maps.Clone(r.env)
	expand := func(word string) string {
		value, _, _ := r.lex.ProcessWord(word, scope) // the frontend reports mistakes
		return value
	}
	out := DockerfileStart{Base: expand(r.stages[stage].BaseName), Env: map[string]string{}}
	if r.replaced(out.Base) {
		out.Base = "" // unknown
	} else if earlier, ok := instructions.HasStage(r.stages[:stage], out.Base); ok {
		out = r.start(earlier, args)
		maps.Copy(scope, out.Env)
	}
	for _, c := range r.stages[stage].Commands {
		switch c := c.(type) {
		case *instructions.ArgCommand:
			for _, a := range c.Args {
				if value, given := args[a.Key]; given {
					scope[a.Key] = value
				} else if a.Value != nil {
					scope[a.Key] = expand(*a.Value)
				}
			}
		case *instructions.EnvCommand:
			for _, pair := range c.Env {
				out.Env[pair.Key] = expand(pair.Value)
			}
			maps.Copy(scope, out.Env)
		case *instructions.ExposeCommand:
			for _, port := range c.Ports {
				out.Expose = append(out.Expose, expand(port))
			}
		case *instructions.EntrypointCommand:
			out.Entrypoint = argv(c.ShellDependantCmdLine)
		case *instructions.CmdCommand:
			out.Command = argv(c.ShellDependantCmdLine)
		case *instructions.WorkdirCommand:
			out.workdir = out.locate(expand(c.Path))
		case *instructions.RunCommand:
			out.Runs = true
		case *instructions.CopyCommand:
			out.Copies = append(out.Copies, out.locate(expand(c.DestPath)))
		case *instructions.AddCommand:
			out.Copies = append(out.Copies, out.locate(expand(c.DestPath)))
		}
	}
	return out
}

func (s DockerfileStart) locate(file string) string {
	if path.IsAbs(file) {
		return path.Clean(file)
	}
	return path.Join("/", s.workdir, file)
}

func argv(c instructions.ShellDependantCmdLine) []string {
	if c.PrependShell {
		return append([]string{"/bin/sh", "-c"}, c.CmdLine...)
	}
	return c.CmdLine
}
