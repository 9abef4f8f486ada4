package cli

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing/fstest"

	"github.com/spf13/pflag"

	"github.com/clusterform/clusterform/cmd/internal/imageops"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
)

func isDockerfile(file string) bool {
	name := strings.ToLower(filepath.Base(file))
	return strings.Contains(name, "dockerfile") || strings.Contains(name, "containerfile")
}

// loneDockerfile returns the name of a directory's Dockerfile if it has no configuration, or "".
func loneDockerfile(dir string) string {
	entries, _ := os.ReadDir(dir) // loading the configuration reports it
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return config.IsConfigFile(e.Name()) }) {
		return ""
	}
	for _, name := range []string{"Dockerfile", "Containerfile", "dockerfile"} {
		if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == name }) {
			return name
		}
	}
	return ""
}

func directoryName(dir string) string {
	abs, _ := filepath.Abs(dir) // it only gives a name
	return filepath.Base(abs)
}

// impliedFiles returns the configuration that a Dockerfile alone stands for.
func impliedFiles(dir, dockerfile string) func(string) fs.FS {
	text := fmt.Appendf(nil, "image %q {\n  dockerfile { path = %q }\n}\n", imageops.BlockName(directoryName(dir)),
		dockerfile)
	return func(string) fs.FS { return fstest.MapFS{"implied.cf.hcl": {Data: text}} }
}

// proposeImage writes the blocks for a minimal image of a Dockerfile, and compares both images. It leaves no file
// unless it gets that far.
func (a *app) proposeImage(ctx context.Context, l loadFlags, dockerfile, dir string, targets []string) int {
	const unwritten = "Images cannot be written"
	file := filepath.Join(dir, imagesFile)
	relative, err := filepath.Rel(dir, dockerfile)
	if _, missing := os.Stat(dockerfile); missing != nil || err != nil {
		return a.fail(fileProblem(dockerfile, "Dockerfile cannot be read", cmp.Or(missing, err)))
	}
	if _, err := os.Lstat(file); err == nil {
		return a.fail(problem("File exists", "%s exists already. Rename it, or give another directory.", file))
	}
	if len(targets) > 1 {
		return a.fail(problem("Invalid flag value", "-target names one stage of a Dockerfile."))
	}
	var f hostFlags
	f.register(pflag.NewFlagSet("", pflag.ContinueOnError))
	f.loadFlags = l
	p := imageops.NewProposal(directoryName(dir), filepath.ToSlash(relative), argument(targets, 0), file)
	for {
		if err := replaceFile(file, p.Text(), 0o644); err != nil {
			return a.fail(fileProblem(file, unwritten, err))
		}
		if p.Survey != nil {
			break
		}
		advance := func(s *session) int { return s.report(p.Advance(s.ctx, s.Session)) }
		if code := a.with(ctx, f, dir, "image init", advance); code != exitOK {
			_ = os.Remove(file) // the first error matters more
			return code
		}
	}
	a.out.Println("wrote " + file)
	return a.with(ctx, f, dir, "image init", func(s *session) int {
		result, ds := imageops.Compare(s.ctx, s.Session, &p.Draft, p.Survey)
		if notes := p.Notes(); notes != nil {
			ds = append(ds, diag.Warnf(diag.Range{}, "Check these differences",
				"These notes are also comments in %s:\n  %s", file, strings.Join(notes, "\n  "))...)
		}
		if code := s.report(ds); code != exitOK {
			return code
		}
		verdict := "No test compares them."
		if len(result.Probes) > 0 {
			verdict = "Both give the same result in the test."
		}
		a.out.Print(fmt.Sprintf("\n%s has %s, and the Dockerfile's image %s. %s\n\nNext:\n%s", result.Addr,
			codec.Size(result.Size), codec.Size(result.OriginalSize), verdict, nextCommands(dir, true)))
		return exitOK
	})
}
