// Command quickstart shows what clusterform is for, on a fresh Debian or Ubuntu machine. It creates lab hosts, builds
// clusterform and the packages of the stand-ins, applies examples/quickstart, and upgrades it while a client asks.
//
// It runs clusterform as a user would, and only adds variables and the base of the app's image. It needs Go and
// root but no checkout, and keeps everything that it writes with the lab. On a machine that can't make lab
// hosts, it only shows the plan.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sync/errgroup"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/providers/onhost"
	"github.com/clusterform/clusterform/steps/lab"
)

// quickstart is clusterform and the hosts that it is run on.
type quickstart struct {
	name string // of the lab
	full bool
	packages

	docker  bool     // agents run images
	source  string   // the directory of clusterform's source
	busybox v1.Image // the base of the app's image
	state   *lab.State
	began   time.Time
}

func main() {
	q := &quickstart{began: time.Now()}
	flag.StringVar(&q.name, "name", "quickstart", "name of the lab")
	flag.BoolVar(&q.full, "full", false, "three masters and three agents instead of one and two")
	flag.StringVar(&q.mesos.Version, "mesos", "",
		"version of Apache's Mesos (default: that of -deb; without both, stand-ins for ClusterD)")
	flag.StringVar(&q.mesos.File, "deb", "", "a Debian package of the real Mesos, instead of the stand-in")
	flag.StringVar(&q.marathon, "marathon-deb", "",
		"a Debian package of the real Marathon 1.10.26; with -deb, Marathon is only installed from such a package")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	switch err := q.run(ctx); {
	case ctx.Err() != nil:
		fmt.Fprintln(os.Stderr, "quickstart: interrupted. Run it again to continue.")
		os.Exit(130)
	case err != nil:
		fmt.Fprintln(os.Stderr, "quickstart:", err)
		os.Exit(1)
	}
}

func (q *quickstart) run(ctx context.Context) (err error) {
	if q.source, err = harness.Root(); err != nil {
		return err
	}
	if obstacles := lab.Obstacles(lab.Spec{}); obstacles.HasErrors() {
		return q.preview(ctx, obstacles)
	}
	if err := q.choose(ctx); err != nil {
		return err
	}
	if text := q.standIns(); text != "" {
		fmt.Println(text)
	}
	q.docker = q.clusterD || lab.HasCgroup1()
	if err := q.equip(ctx); err != nil {
		return fmt.Errorf("no host was made, because this machine lacks something:\n\n%w", err)
	}
	if err := q.prepare(ctx); errors.Is(err, errNoHosts) && ctx.Err() == nil {
		return errors.Join(err, q.preview(ctx, nil))
	} else if err != nil {
		return err
	}
	return q.tour(ctx)
}

// equip gets what the later steps need on this machine, and returns all that it lacks. The lab installs its own tools.
func (q *quickstart) equip(ctx context.Context) (lacks error) {
	if !q.hasApp() {
		return nil
	}
	for _, p := range q.ownPrograms() {
		if lacks == nil { // the remedy is the same for all
			lacks = p.Check(ctx)
		}
	}
	if q.docker {
		var err error
		if q.busybox, err = rig.Busybox(ctx); err != nil {
			return errors.Join(lacks, fmt.Errorf("apt can't download busybox-static, for the app's image: %w", err))
		}
	}
	return lacks
}

// ownPrograms are those of clusterform that the proxy and the image need.
func (q *quickstart) ownPrograms() []*programs.Program {
	all := []*programs.Program{onhost.Program.For(runtime.GOARCH), entrypoint.Renderer.For(runtime.GOARCH)}
	return slices.DeleteFunc(all, func(p *programs.Program) bool { return p == nil || !q.hasApp() })
}

// hosts gives the agents of ClusterD only cgroups v2, and those of Apache's Mesos v1 if the machine has them.
func (q *quickstart) hosts() []lab.HostSpec {
	masters, agents := 1, 2
	if q.full {
		masters, agents = 3, 3
	}
	var hosts []lab.HostSpec
	for i := range masters {
		hosts = append(hosts, lab.HostSpec{Name: fmt.Sprintf("m%d", i+1)})
	}
	for i := range agents {
		name := fmt.Sprintf("a%d", i+1)
		hosts = append(hosts, lab.HostSpec{Name: name, Containers: q.docker, Kubelet: q.docker && !q.clusterD})
	}
	return hosts
}

var errNoHosts = errors.New("making the lab hosts failed")

// prepare makes the hosts while Go compiles the programs.
func (q *quickstart) prepare(ctx context.Context) error {
	spec := lab.Spec{Name: q.name, InstallTools: true, Base: lab.JavaBase(), Hosts: q.hosts(), Cgroup1: !q.clusterD}
	built, err := os.MkdirTemp("", "clusterform-quickstart-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(built)

	q.say("Making %d lab hosts and building clusterform. The first time, that takes a few minutes.", len(spec.Hosts))
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() (err error) {
		q.state, err = lab.Up(ctx, spec, func(e lab.Event) {
			if e.Stage == "note" {
				fmt.Println(e.Detail)
			}
		})
		if err != nil {
			return fmt.Errorf("%w: %w", errNoHosts, err)
		}
		fmt.Println("The hosts are up.")
		return nil
	})
	group.Go(func() error { return q.build(ctx, built) })
	if err := group.Wait(); err != nil {
		return err
	}

	bin := filepath.Dir(q.program())
	if err := os.RemoveAll(bin); err != nil {
		return err
	}
	for _, file := range []*string{&q.mesos.File, &q.upgrade.File, &q.libmesos, &q.marathon} {
		if filepath.Dir(*file) == built {
			*file = filepath.Join(bin, filepath.Base(*file))
		}
	}
	return os.CopyFS(bin, os.DirFS(built))
}

// build writes clusterform and the stand-ins' packages into dir.
func (q *quickstart) build(ctx context.Context, dir string) error {
	// With more memory, the compiler needs a quarter less time.
	settings := []string{"GOGC=400"}
	if exec.CommandContext(ctx, "git", "-C", q.source, "rev-parse", "HEAD").Run() == nil {
		// The program names its commit, even where GOFLAGS turns that off.
		settings = append(settings, "GOFLAGS="+os.Getenv("GOFLAGS")+" -buildvcs=true")
	}
	if _, err := harness.Build(ctx, q.source, dir, settings...); err != nil {
		return err
	}
	fmt.Println("clusterform is built.")
	return q.buildStandIns(ctx, dir)
}

func (q *quickstart) program() string { return filepath.Join(q.state.Dir, "bin", "clusterform") }

// say begins a step, with the time since the start.
func (q *quickstart) say(format string, args ...any) {
	fmt.Printf("\n==> %s (%v)\n", fmt.Sprintf(format, args...), time.Since(q.began).Round(time.Second))
}
