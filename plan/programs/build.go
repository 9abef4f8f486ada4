package programs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/limits"
)

// minimumGo is the version in the project's go.mod.
const minimumGo = "1.27"

// Build compiles the program with the installed Go.
func (p *Program) Build(ctx context.Context) ([]byte, error) {
	out, err := os.MkdirTemp("", "clusterform-program-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(out)
	file := filepath.Join(out, "result")
	if err := p.runGo(ctx, "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w -buildid=", "-o", file); err != nil {
		return nil, err
	}
	executable, err := limits.ReadLarge(file)
	if err != nil {
		return nil, err
	}
	return p.seal(executable), nil
}

// runGo runs a command of Go on the main package, in a module of its own. It takes only ownSettings from the user,
// so one version of Go gives the same bytes on every machine.
func (p *Program) runGo(ctx context.Context, args ...string) error {
	dir, err := os.MkdirTemp("", "clusterform-source-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := p.source.writeModule(dir); err != nil {
		return err
	}
	command, settings, err := findGo(ctx, dir)
	if err != nil {
		return err
	}
	// With more memory, the compiler needs a quarter less time.
	env := []string{"GOGC=400", "CGO_ENABLED=0", "GOOS=linux", "GOARCH=" + p.arch,
		// The oldest processors of each kind, so that one program does for all variants of a platform.
		"GOAMD64=v1", "GO386=sse2", "GOARM=5", "GOARM64=v8.0", "GOPPC64=power8", "GORISCV64=rva20u64",
		"GOENV=off", "GOEXPERIMENT=", "GODEBUG=", "GOFIPS140=off"}
	for _, name := range ownSettings {
		env = append(env, name+"="+settings[name])
	}
	_, err = run(ctx, command, dir, env, append(args, "./"+p.source.Package())...)
	return err
}

func (s *Source) writeModule(dir string) error {
	module := []byte("module github.com/clusterform/clusterform\ngo " + minimumGo + "\n")
	for line := range strings.Lines(s.Modules) {
		if required, _, found := strings.Cut(line, "/go.mod "); found {
			module = fmt.Appendf(module, "require %s\n", required)
		}
	}
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "go.mod"), module, 0o600),
		os.WriteFile(filepath.Join(dir, "go.sum"), []byte(s.Modules), 0o600),
		os.CopyFS(filepath.Join(dir, s.Dir), s.Tree))
}

// ownSettings are those that a build takes from the user's "go env": where Go downloads and keeps things.
var ownSettings = []string{"GOTOOLCHAIN", "GOPROXY", "GONOPROXY", "GOSUMDB", "GONOSUMDB", "GOINSECURE", "GOAUTH",
	"GOPATH", "GOMODCACHE", "GOCACHE", "GOTMPDIR"}

// findGo returns a go command that can build the module in dir, and its ownSettings. It is the one in PATH, or else
// the one that built clusterform, because sudo resets PATH.
func findGo(ctx context.Context, dir string) (command string, settings map[string]string, err error) {
	err = errors.New("there is no go in PATH")
	//lint:ignore SA1019 The place at build time is what is wanted.
	for _, name := range []string{"go", filepath.Join(runtime.GOROOT(), "bin", "go")} {
		if command, _ = exec.LookPath(name); !filepath.IsAbs(command) {
			continue
		}
		out, failure := run(ctx, command, dir, nil, append([]string{"env", "-json", "GOVERSION"}, ownSettings...)...)
		if err = cmp.Or(failure, json.Unmarshal(out, &settings)); err != nil {
			continue
		}
		// Distributions and experiments add words to the version. A development build has none to compare.
		have, _, _ := strings.Cut(settings["GOVERSION"], " ")
		if !version.IsValid(have) || version.Compare(have, "go"+minimumGo) >= 0 {
			return command, settings, nil
		}
		err = fmt.Errorf("%s is only %s", command, have)
	}
	return "", nil, err
}

func run(ctx context.Context, command, dir string, env []string, args ...string) ([]byte, error) {
	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, command, args...)
	cmd.Dir, cmd.Stderr, cmd.WaitDelay = dir, &said, 10*time.Second
	fixed := []string{"HOME=" + home(os.Getenv), "GOFLAGS=", "GOWORK=off", "GO111MODULE=on"}
	cmd.Env = slices.Concat(cmd.Environ(), fixed, env)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	out, err := cmd.Output()
	if err != nil {
		lines := strings.ReplaceAll(strings.TrimSpace(said.String()), "\n", "\n    ")
		return nil, cmp.Or(context.Cause(ctx), fmt.Errorf("go %s ended with %w:\n    %s", args[0], err, lines))
	}
	return out, nil
}
