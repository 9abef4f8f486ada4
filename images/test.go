package images

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moby/buildkit/client/llb"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/plan/diag"
)

// Test starts the finished image. Tests are part of its input, so an image that is current has
// passed them.
type Test struct {
	At diag.Range `json:"-"`
	// Command replaces the app, and Args replace the image's command. Both may be nil.
	Command []string
	Args    []string
	Env     map[string]string `json:",omitempty"`
	User    string            `json:",omitempty"` // default: the image's
	// Port must accept a connection, and answer URL if there is one. If Port is 0, the program must
	// exit with status 0.
	Port int    `json:",omitempty"`
	URL  string `json:",omitempty"`
	// Contains must be in the answer to URL, or else in the output.
	Contains string   `json:",omitempty"`
	ReadOnly bool     `json:",omitempty"`
	Tmpfs    []string `json:",omitempty"`
	// Timeout isn't part of the input: a slower builder needs no new image.
	Timeout time.Duration `json:"-"`
	// Traced records the paths that the app uses. That changes no image.
	Traced bool `json:"-"`
	// Unstopped kills a server, instead of testing its end.
	Unstopped bool `json:"-"`

	idle      time.Duration // set by Watched
	noVolumes bool
}

// Describe says in a few words what is tested.
func (t Test) Describe() string {
	switch {
	case t.URL != "":
		return "test " + t.URL
	case t.Port != 0:
		return "test port " + strconv.Itoa(t.Port)
	}
	return "test " + cmp.Or(short(strings.Join(slices.Concat(t.Command, t.Args), " ")), "the entrypoint")
}

// process returns the arguments that the container starts with. Templates are always rendered.
func (t Test) process(c ocispecs.ImageConfig) []string {
	switch {
	case t.Command != nil && len(c.Entrypoint) > 0 && c.Entrypoint[0] == entrypoint.ProgramPath:
		return entrypoint.Command(t.Command...)
	case t.Command != nil:
		return t.Command
	case t.Args != nil:
		return slices.Concat(c.Entrypoint, t.Args)
	}
	return slices.Concat(c.Entrypoint, c.Cmd)
}

// volumes returns the image's volumes that the test mounts: those that no tmpfs replaces. The check
// of the start mounts none.
func (t Test) volumes(c ocispecs.ImageConfig) (dirs []string) {
	for dir := range c.Volumes {
		dir = path.Join("/", dir)
		if !t.noVolumes && !slices.ContainsFunc(t.Tmpfs, func(d string) bool { return path.Clean(d) == dir }) {
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// testerDir is where the tester is mounted.
const testerDir = "/.clusterform-test"

// Files in the state of a passed test.
const (
	TestOutput = "/output" // the beginning of the app's output
	TestAnswer = "/answer" // the status, type and beginning of the answer to URL
	TestStop   = "/stop"   // what is wrong with the end of a server
	TestTrace  = "/trace"  // if it is Traced; see take.ParseTrace
)

// Disturbed is the exit status of a failed test that may pass without tracing.
const Disturbed = "2"

// IgnoresStop is the word in allow that skips the test of a server's end.
const IgnoresStop = "stop"

// signals are the first ones of Linux, from 1 on. Source: signal(7).
var signals = strings.Fields("HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT " +
	"STOP TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR")

// StopSignal returns the number of the signal that stops a container, or 0 if it is unknown.
func StopSignal(c ocispecs.ImageConfig) int {
	if number, err := strconv.Atoi(c.StopSignal); err == nil {
		return number
	}
	return 1 + slices.Index(signals, strings.TrimPrefix(strings.ToUpper(cmp.Or(c.StopSignal, "TERM")), "SIG"))
}

// arguments are those of the tester.
func (t Test) arguments(c ocispecs.ImageConfig) ([]string, error) {
	args := []string{testerDir + "/tester", "-user", cmp.Or(t.User, c.User, "0"), "-timeout", t.Timeout.String(),
		"-port", strconv.Itoa(t.Port), "-contains", t.Contains, "-home", cmp.Or(t.Env["HOME"], lookup(c.Env, "HOME"))}
	if t.Traced {
		args = append(args, "-trace")
	}
	if t.Port != 0 && !t.Unstopped {
		args = append(args, "-stop", strconv.Itoa(StopSignal(c)))
	}
	if t.IsWatched() {
		args = append(args, "-idle", t.idle.String(), "-report", testerDir+StartReport)
	}
	if t.URL != "" {
		u, err := url.Parse(t.URL)
		if err != nil {
			return nil, err
		}
		args = append(args, "-host", u.Host, "-path", u.RequestURI())
	}
	return slices.Concat(args, []string{"--"}, t.process(c)), nil
}

// Test returns a state that a builder can only make if an image with these files and this
// configuration passes a test. The test has a network of its own: the builder's ports may be taken,
// and another server must not answer for the image.
func (g *Graph) Test(t Test, name string, files llb.State, image ocispecs.Image) (llb.State, error) {
	tester, err := g.tester(image.Platform)
	if err != nil {
		return llb.State{}, diag.Errorf(t.At, "Test can't run", "The image can't be tested: %v.", err)
	}
	args, err := t.arguments(image.Config)
	if err != nil {
		return llb.State{}, err
	}
	opts := []llb.RunOption{llb.Args(args), llb.User("0:0"), llb.Dir(cmp.Or(image.Config.WorkingDir, "/")),
		llb.Network(llb.NetModeNone)}
	for _, o := range g.options(t.At, name) {
		opts = append(opts, o)
	}
	for _, e := range image.Config.Env {
		k, v, _ := strings.Cut(e, "=")
		opts = append(opts, llb.AddEnv(k, v))
	}
	if first := t.process(image.Config); len(first) > 0 && first[0] == entrypoint.ProgramPath {
		skipped := "wait" // there is no network
		if t.Command != nil {
			skipped += ",before"
		}
		opts = append(opts, llb.AddEnv(rules.FirstVariable, "1"), llb.AddEnv(rules.SkipVariable, skipped))
	}
	for _, k := range slices.Sorted(maps.Keys(t.Env)) {
		opts = append(opts, llb.AddEnv(k, t.Env[k]))
	}
	if t.ReadOnly {
		opts = append(opts, llb.ReadonlyRootFS())
	}
	for _, dir := range t.Tmpfs {
		opts = append(opts, llb.AddMount(dir, llb.Scratch(), llb.Tmpfs()))
	}
	for _, dir := range t.volumes(image.Config) {
		// As in Docker, a new volume is a copy of its directory, or else an empty one of root.
		content := files.File(mkdir(nil, dir), llb.WithCustomName("make the volume "+dir))
		opts = append(opts, llb.AddMount(dir, content, llb.SourcePath(dir)))
	}
	return files.Run(opts...).AddMount(testerDir, tester), nil
}

// tester returns a directory with the program for the image's platform, or else for the builder's own,
// which can start the programs that its kernel emulates.
func (g *Graph) tester(image ocispecs.Platform) (llb.State, error) {
	for _, p := range []ocispecs.Platform{image, g.Native} {
		if program := entrypoint.For(entrypoint.Tester, p.OS+"/"+p.Architecture); program != nil {
			return g.send(program, "tester")
		}
	}
	supported := strings.Join(entrypoint.Platforms(entrypoint.Tester), " or ")
	return llb.State{}, fmt.Errorf("tests need a builder for %s", supported)
}
