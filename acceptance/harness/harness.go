// Package harness drives the built clusterform binary like a user does: it
// builds it, writes configurations into directories, runs commands and keeps
// what they printed. The quickstart, the suites and the benchmarks share it.
//
// It knows the lab and nothing of clusterform's insides.
package harness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/steps/lab"
)

// Root is the directory of the source that this program was built from: a checkout, or for
// go run MODULE/...@VERSION the module cache, where nothing can be written.
func Root() (string, error) {
	_, file, _, _ := runtime.Caller(0)
	root := filepath.Join(filepath.Dir(file), "..", "..")
	if _, err := os.Stat(filepath.Join(root, "go.mod")); err != nil {
		return "", fmt.Errorf("clusterform's source was not found: build this program where it runs, without -trimpath (%w)", err)
	}
	return root, nil
}

// engineOfAgents matches the Docker settings of the agents in examples/small.
var engineOfAgents = regexp.MustCompile(`(?s)"docker", |    # Tasks with an image.*?\n    }\n\n`)

// SmallWithoutDocker copies examples/small into a directory, without Docker and the secret.
func SmallWithoutDocker(examples, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, n := range []string{"hosts.cf.hcl", "main.cf.hcl"} {
		b, err := os.ReadFile(filepath.Join(examples, "small", n))
		if err != nil {
			return err
		}
		if n == "main.cf.hcl" && len(engineOfAgents.FindAll(b, -1)) != 2 {
			return errors.New("the agents of examples/small have Docker in another form than expected")
		}
		text := Opened(engineOfAgents.ReplaceAllString(string(b), ""))
		if err := os.WriteFile(filepath.Join(dir, n), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

var (
	secretLines = regexp.MustCompile(`(?m)^(variable "secret" \{ sensitive|clusterform \{ secret|  secret += var\.secret\b).*\n`)
	daemonBlock = regexp.MustCompile(`(?m)^(zookeeper|mesos|marathon) "[^"]+" \{(\n| (.*) \}\n)`)
)

// Opened returns a file of an example without its secret, for tests whose own clients have no login.
func Opened(text string) string {
	return daemonBlock.ReplaceAllStringFunc(secretLines.ReplaceAllString(text, ""), func(head string) string {
		start, body, inline := strings.Cut(strings.TrimSuffix(head, " }\n"), "{ ")
		if inline {
			return start + "{\n  open = true\n  " + body + "\n}\n"
		}
		return head + "  open = true\n"
	})
}

var openLine = regexp.MustCompile(`(?m)^ *open += true\n`)

// WithoutOpen returns a configuration without that attribute, which releases before 0.5.0 lack.
func WithoutOpen(text string) string { return openLine.ReplaceAllString(text, "") }

// askers has the names of the tests that have called AskForResources.
var askers sync.Map

// Test is a testing.T.
type Test interface{ Name() string }

// AskForResources is for a test that reads the lines of single resources in plans. It holds for the directories that
// the test and its subtests make from then on. All others see the overview, as users do.
func AskForResources(t Test) { askers.Store(t.Name(), true) }

// NewDir returns the Dir of a test.
func NewDir(t Test, binary, path string) Dir {
	name, _, _ := strings.Cut(t.Name(), "/")
	_, asked := askers.Load(name)
	return Dir{Binary: binary, Path: path, Resources: asked}
}

// KeepGoCaches lets runs with another HOME or XDG_CACHE_HOME use Go's present caches and settings. They then only
// link clusterform's programs for hosts and images, instead of compiling them again.
func KeepGoCaches() error {
	names := []string{"GOCACHE", "GOMODCACHE", "GOENV"}
	out, err := exec.Command("go", append([]string{"env"}, names...)...).Output()
	if err != nil {
		return fmt.Errorf("go env: %w", err)
	}
	values := strings.Split(string(out), "\n")
	for i, name := range names {
		err = errors.Join(err, os.Setenv(name, values[i]))
	}
	return err
}

// Build builds the clusterform binary into dir and returns its path; env is added to the
// environment of the build. By default it uses the settings of go test and go vet, so that a
// build after these only has to link.
func Build(ctx context.Context, root, dir string, env ...string) (string, error) {
	bin := filepath.Join(dir, "clusterform")
	cmd := exec.CommandContext(ctx, "go", "build", "-o", bin, "./cmd/clusterform")
	cmd.Dir = root
	cmd.Env = append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building clusterform: %w\n%s", err, out)
	}
	return bin, nil
}

// Static makes Build link a program that starts faster, like those that benchmarks compare it
// with.
const Static = "CGO_ENABLED=0"

// Dir is a directory with a configuration, and the binary to run on it.
type Dir struct {
	Binary string
	Path   string
	// Env is added to the environment of every run.
	Env []string
	// Resources makes plans list their resources instead of the overview.
	Resources bool
}

// Write puts a file there; a parent directory is made as needed.
func (d Dir) Write(name, content string) error {
	p := filepath.Join(d.Path, name)
	if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
		return err
	}
	return os.WriteFile(p, []byte(content), 0o644)
}

// Result is how a run ended.
type Result struct {
	Args           []string
	Code           int // exit status, -1 when it was killed
	Stdout, Stderr string
	Elapsed        time.Duration
}

func (r Result) String() string {
	return fmt.Sprintf("clusterform %s: exit %d after %v\n--- stdout\n%s--- stderr\n%s", strings.Join(r.Args, " "), r.Code, r.Elapsed.Round(time.Millisecond), r.Stdout, r.Stderr)
}

// Command prepares a run; the caller starts it.
func (d Dir) Command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, d.Binary, args...)
	cmd.Dir = d.Path
	cmd.Env = append(append(os.Environ(), "NO_COLOR=1"), d.Env...)
	if d.Resources {
		cmd.Env = append(cmd.Env, "CLUSTERFORM_PLAN=resources")
	}
	return cmd
}

// Run runs clusterform with these arguments in the directory, without a terminal.
func (d Dir) Run(ctx context.Context, args ...string) Result {
	cmd := d.Command(ctx, args...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	began := time.Now()
	err := cmd.Run()
	r := Result{Args: args, Stdout: out.String(), Stderr: errs.String(), Elapsed: time.Since(began)}
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit):
		r.Code = exit.ExitCode()
	case err != nil:
		r.Code = -1
		r.Stderr += err.Error()
	}
	return r
}

// On runs a shell command as root on a lab host, with OpenSSH instead of clusterform.
func On(ctx context.Context, s *lab.State, host, script string) (string, error) {
	// OpenSSH's default key exchange takes most of the client's time for a login.
	return OnWith(ctx, s, host, script, "-o", "KexAlgorithms=curve25519-sha256")
}

// OnWith is On with options for ssh.
func OnWith(ctx context.Context, s *lab.State, host, script string, options ...string) (string, error) {
	argv, err := s.SSH("root@"+host, script)
	if err != nil {
		return "", err
	}
	argv = slices.Insert(argv, 1, options...)
	out, err := exec.CommandContext(ctx, argv[0], argv[1:]...).CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("on %s, %q: %w\n%s", host, script, err, out)
	}
	return string(out), nil
}

// HostsHCL declares hosts of the lab, by label and prefix of the name, and the
// ssh block to reach them as user.
func HostsHCL(s *lab.State, user string, sudo bool) string {
	var b strings.Builder
	fmt.Fprintf(&b, "ssh \"default\" {\n  user        = %q\n  identity    = %q\n  known_hosts = [%q]\n  config_file = %q\n  sudo        = %v\n}\n",
		user, s.IdentityFile, s.KnownHosts, os.DevNull, sudo)
	for _, h := range s.Hosts {
		fmt.Fprintf(&b, "\nhost %q {\n  address = %q\n}\n", h.Name, h.Address)
	}
	return b.String()
}
