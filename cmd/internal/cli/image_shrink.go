package cli

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/imageops"
	"github.com/clusterform/clusterform/images/buildkit"
)

func (a *app) imageShrink() *cobra.Command {
	var f planFlags
	var request imageops.Shrinking
	c := &cobra.Command{Use: "shrink REFERENCE|DOCKERFILE|image.NAME",
		Short: "Makes a small copy of an image, and writes its block",
		Args:  argsBetween(1, 1, "a reference of a registry, a Dockerfile or its directory, or an image block"),
		Long: `Writes an image block to NAME.cf.hcl that removes documentation, caches, build tools
and the like from an image, at every build. Everything else is kept. Nothing is pushed
or exported.

Probes are optional. Each -port, -url, -args and -command is one probe, run in a new
container without network. The files that the probes use are kept, and the block lists
large unused packages and paths as lines to uncomment. The responses of both images are
compared.

The exit code is 7 if a probe fails, or if the responses differ.`,
		Example: `  clusterform image shrink .
  clusterform image shrink -url=http://localhost:8080/ -url=http://localhost:8080/report .
  clusterform image shrink -port=5432 -env=POSTGRES_PASSWORD=test postgres:17
  clusterform image shrink -args='init /tmp/a' -command='ssh -V' image.git`}
	flags := c.Flags()
	f.hostFlags.register(flags)
	const repeats = "; can be repeated"
	flags.IntSliceVar(&request.Ports, "port", nil, "the app must accept a connection on `PORT`"+repeats)
	flags.StringArrayVar(&request.URLs, "url", nil, "the app must respond at `URL`"+repeats)
	flags.StringArrayVar(&request.Args, "args", nil,
		"run the entrypoint with `ARGUMENTS`, or with the image's own if they are empty"+repeats)
	flags.StringArrayVar(&request.Commands, "command", nil, "run `COMMAND` instead of the app"+repeats)
	flags.StringArrayVar(&request.Env, "env", nil, "`NAME=VALUE` for the probes, which is written to the file"+repeats)
	flags.DurationVar(&request.Timeout, "probe-timeout", 0, "wait `DURATION` for each probe, instead of 1m")
	bound(flags, "probe-timeout", true)
	flags.BoolVar(&request.UsedOnly, "used-only", false,
		"keep only what the probes use: smaller, but other features and later additions may break")
	flags.StringVar(&request.Name, "name", "", "`NAME` of the block and its file; default: from the original")
	flags.StringVar(&request.Builder, "builder", "", "build with the builder block `NAME`")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		request.Original = args[0]
		draft, ds := request.Draft()
		if ds != nil {
			return a.fail(ds)
		}
		asJSON := f.objects()
		survey, code := a.writeShrunk(ctx, f.hostFlags, draft)
		if code != exitOK {
			return code
		}
		return a.with(ctx, f.hostFlags, ".", "image shrink", func(s *session) int {
			result, ds := imageops.Compare(s.ctx, s.Session, draft, survey)
			code := s.report(ds)
			if result != nil {
				a.out.PrintShrunk(result, asJSON)
			}
			return code
		})
	})
	return c
}

// writeShrunk probes the original, and writes the file of a draft. If that fails, it leaves no file.
func (a *app) writeShrunk(ctx context.Context, f hostFlags, d *imageops.Draft) (survey *buildkit.Survey, code int) {
	const unwritten = "Block can't be written"
	if _, err := os.Lstat(d.File); err == nil {
		return nil, a.fail(problem(unwritten, "%s exists. Remove it, or choose another name with -name.", d.File))
	}
	if err := replaceFile(d.File, d.Text(&buildkit.Survey{}), 0o644); err != nil {
		return nil, a.fail(fileProblem(d.File, unwritten, err))
	}
	code = a.with(ctx, f, ".", "image shrink", func(s *session) int {
		got, ds := imageops.Survey(s.ctx, s.Session, d)
		if survey = got; ds != nil {
			return s.report(ds)
		}
		if err := replaceFile(d.File, d.Text(survey), 0o644); err != nil {
			return s.report(fileProblem(d.File, unwritten, err))
		}
		return exitOK
	})
	if code != exitOK {
		_ = os.Remove(d.File) // the first error matters more
	}
	return survey, code
}
