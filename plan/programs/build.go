package programs

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/limits"
)

// ErrToolchain says that Go is installed, but may not use the locked toolchain.
var ErrToolchain = errors.New("GOTOOLCHAIN rules out the version of Go that it needs")

// Build compiles the program, and fails unless the result is the locked one.
func (p *Program) Build(ctx context.Context) ([]byte, error) {
	if p.source.Digest() != p.lock.Source {
		return nil, errors.New(`its source was changed without "go run ./cmd/internal/generate -lock"`)
	}
	content, err := p.source.Compile(ctx, p.lock, p.arch)
	if err != nil {
		return nil, err
	}
	if got := FileOf(content); got != p.File {
		return nil, fmt.Errorf("the result has the SHA-256 %.12s instead of %.12s; this Go may be a modified one",
			got.Digest, p.Digest)
	}
	return content, nil
}

// Digest hashes the files that are compiled.
func (s *Source) Digest() string {
	sum := sha256.New()
	_ = fs.WalkDir(s.Tree, ".", func(name string, _ fs.DirEntry, _ error) error { // embedded files can always be read
		if ext := path.Ext(name); ext == ".s" || ext == ".go" && !strings.HasSuffix(name, "_test.go") {
			text, _ := fs.ReadFile(s.Tree, name)
			fmt.Fprintf(sum, "%s %d\n%s", name, len(text), text)
		}
		return nil
	})
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// Compile builds the source with the toolchain and the modules of a lock. It sets everything that may change the
// bytes, so they are the same on every machine.
func (s *Source) Compile(ctx context.Context, l Lock, arch string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "clusterform-program-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	command, settings, err := findGo(ctx, dir, l.Toolchain)
	if err != nil {
		return nil, err
	}
	if err := s.writeModule(dir, l); err != nil {
		return nil, err
	}
	// With more memory, the compiler needs a quarter less time.
	env := []string{"GOGC=400", "CGO_ENABLED=0", "GOOS=linux", "GOARCH=" + arch,
		// The oldest processors of each kind, so that one program does for all variants of a platform.
		"GOAMD64=v1", "GO386=sse2", "GOARM=5", "GOARM64=v8.0", "GOPPC64=power8", "GORISCV64=rva20u64",
		"GOENV=off", "GOEXPERIMENT=", "GODEBUG=", "GOFIPS140=off"}
	for _, name := range ownSettings {
		env = append(env, name+"="+settings[name])
	}
	_, err = runGo(ctx, command, dir, env,
		"build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w -buildid=", "-o", "result", "./"+s.Package())
	if err != nil {
		return nil, err
	}
	return limits.ReadLarge(filepath.Join(dir, "result"))
}

func (s *Source) writeModule(dir string, l Lock) error {
	var module strings.Builder
	module.WriteString("module github.com/clusterform/clusterform\ngo " + strings.TrimPrefix(l.Toolchain, "go") + "\n")
	for _, line := range l.Modules {
		if version, _, found := strings.Cut(line, "/go.mod "); found {
			module.WriteString("require " + version + "\n")
		}
	}
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "go.mod"), []byte(module.String()), 0o600),
		os.WriteFile(filepath.Join(dir, "go.sum"), []byte(strings.Join(l.Modules, "\n")+"\n"), 0o600),
		os.CopyFS(filepath.Join(dir, s.Dir), s.Tree))
}

// ownSettings are those that a build takes from the user's "go env": where Go downloads and keeps things.
var ownSettings = []string{"GOTOOLCHAIN", "GOPROXY", "GONOPROXY", "GOSUMDB", "GONOSUMDB", "GOINSECURE", "GOAUTH",
	"GOPATH", "GOMODCACHE", "GOCACHE", "GOTMPDIR"}

// findGo returns a go command, and the ownSettings with which it runs a toolchain. It prefers one that needs no
// download. Source: go.dev/doc/toolchain.
func findGo(ctx context.Context, dir, toolchain string) (command string, settings map[string]string, err error) {
	err = errors.New("there is no go in PATH")
	for _, candidate := range goCommands() {
		var own map[string]string
		question := append([]string{"env", "-json", "GOVERSION"}, ownSettings...)
		out, failure := runGo(ctx, candidate, dir, nil, question...)
		if err = cmp.Or(failure, json.Unmarshal(out, &own)); err != nil {
			continue
		}
		switch rule := own["GOTOOLCHAIN"]; {
		case own["GOVERSION"] == toolchain:
			return candidate, own, nil
		case command != "": // the first one downloads
		case strings.HasSuffix(rule, "auto"):
			command, settings, own["GOTOOLCHAIN"] = candidate, own, toolchain
		case strings.HasSuffix(rule, "path"):
			command, settings, own["GOTOOLCHAIN"] = candidate, own, toolchain+"+path"
		default:
			err = fmt.Errorf("%w: %s is %s, with GOTOOLCHAIN=%s", ErrToolchain, candidate, own["GOVERSION"], rule)
		}
	}
	if command == "" {
		return "", nil, err
	}
	return command, settings, nil
}

// goCommands returns the go in PATH, and the one that built this program: sudo resets PATH.
func goCommands() (found []string) {
	//lint:ignore SA1019 The place at build time is what is wanted.
	root := runtime.GOROOT()
	for _, name := range []string{"go", filepath.Join(root, "bin", "go")} {
		if command, err := exec.LookPath(name); err == nil && filepath.IsAbs(command) {
			found = append(found, command)
		}
	}
	return slices.Compact(found)
}

func runGo(ctx context.Context, command, dir string, env []string, args ...string) ([]byte, error) {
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
