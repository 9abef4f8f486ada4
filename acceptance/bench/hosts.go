package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/steps/lab"
)

// hosts measures on lab hosts.
func hosts(ctx context.Context, args []string) (err error) {
	flags := newFlags("hosts")
	n := flags.Int("hosts", 20, "number of lab hosts")
	runs := flags.Int("runs", 7, "runs of each; the median counts")
	delay := flags.Duration("delay", 0, "delay of each packet in each direction; there and back takes twice as long")
	ansible := flags.Bool("ansible", false, "measure ansible-playbook too, once (installed by apt where it is missing)")
	upload := flags.Int("upload", 0, "measure the upload of this many megabytes instead, against scp")
	tree := flags.Int("tree", 0, "measure this many small files instead, against tar and rsync")
	binary := flags.String("binary", "", "clusterform to measure; it is built from the sources by default")
	keep := flags.Bool("keep", false, "leave the hosts for the next run")
	name := flags.String("name", "bench", "name of the lab")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *delay > 0 {
		*name += "-far"
	}
	spec := lab.Spec{Name: *name, InstallTools: true, Delay: *delay}
	// Ansible needs Python on the hosts. All benches share a base with it.
	spec.Base.Packages = []string{"python3-apt", "python3-minimal"}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	spec.RelayCommand = []string{self, "relay"}
	for i := range *n {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: fmt.Sprintf("h%d", i+1)})
	}
	if *ansible {
		if err := needAnsible(ctx); err != nil {
			return err
		}
	}
	s, err := lab.Up(ctx, spec, func(lab.Event) {})
	if err != nil {
		return err
	}
	if !*keep {
		defer func() { err = errors.Join(err, down(ctx, *name)) }()
	}
	if len(s.Hosts) != *n {
		return fmt.Errorf("lab %s has %d hosts of an earlier run and %d are asked for: clusterform lab down -name %s", *name, len(s.Hosts), *n, *name)
	}
	b, err := newBench(ctx, s, *binary)
	if err != nil {
		return err
	}
	defer os.RemoveAll(b.dir.Path)
	if *tree > 0 {
		return b.tree(ctx, *runs, *tree)
	}
	if *upload > 0 {
		return b.upload(ctx, *runs, *upload)
	}
	fmt.Printf("%d hosts, %d resources each, %v delay each way, median of %d runs\n\n", *n, directories*(1+filesPerDirectory)+len(units), *delay, *runs)
	if *delay > 0 {
		return b.far(ctx, *runs, *delay)
	}
	return b.near(ctx, *runs, *ansible)
}

func needAnsible(ctx context.Context) error {
	if _, err := exec.LookPath("ansible-playbook"); err == nil {
		return nil
	}
	return lab.Install(ctx, "ansible-core")
}

func down(ctx context.Context, name string) error {
	return lab.Down(context.WithoutCancel(ctx), name, lab.DownOptions{}, nil)
}

// workDir makes a directory for configurations. Without a binary, it builds clusterform there.
func workDir(ctx context.Context, path, binary string) (harness.Dir, error) {
	root, err := harness.Root()
	if err = errors.Join(err, os.MkdirAll(path, 0o755)); err == nil && binary == "" {
		binary, err = harness.Build(ctx, root, path, harness.Static)
	}
	return harness.Dir{Binary: binary, Path: path}, err
}

// bench is a directory with the configuration and the playbook.
type bench struct {
	s   *lab.State
	dir harness.Dir
}

func newBench(ctx context.Context, s *lab.State, bin string) (*bench, error) {
	dir, err := workDir(ctx, filepath.Join(s.Dir, "work"), bin)
	if err != nil {
		return nil, err
	}
	b := &bench{s: s, dir: dir}
	for n, text := range map[string]string{"bench.cf.hcl": configuration(s), "play.yml": playbook(), "inventory": inventory(s)} {
		if err := b.dir.Write(n, text); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// near measures hosts on a fast network.
func (b *bench) near(ctx context.Context, runs int, ansible bool) error {
	applied, err := measure(ctx, min(runs, 5), contender{"first apply, verified", b.clean, b.apply})
	if err != nil {
		return err
	}
	if err := b.keep(ctx); err != nil {
		return err
	}
	var work [4]work
	t, err := measure(ctx, runs, contender{"ssh HOST true, all in parallel", nil, work[0].of(b.s.Name, b.ssh)}, contender{"plan, nothing to do", nil, work[1].of(b.s.Name, b.plan)},
		contender{"logins and nothing else", nil, work[2].of(b.s.Name, b.logins)}, contender{"the plan over kept connections", nil, work[3].of(b.s.Name, b.planKept)})
	if err != nil {
		return err
	}
	fmt.Println()
	fmt.Printf("%-44s %8.2f   of their work: %.2f\n", "logins and nothing else / ssh true", ratio(t[2], t[0]), ratio(work[2].median(), work[0].median()))
	for _, plan := range []struct {
		what string
		i    int
	}{{"plan / ssh true", 1}, {"plan over kept connections / ssh true", 3}} {
		verdict(plan.what, ratio(t[plan.i], t[0]), 0.5, true)
		verdict(plan.what+", work", ratio(work[plan.i].median(), work[0].median()), 0.5, true)
	}
	if !ansible {
		return nil
	}
	fmt.Println()
	p, err := measure(ctx, 1,
		contender{"ansible-playbook, first run (once)", b.clean, func(ctx context.Context) error { return b.playbook(ctx, 32+4) }},
		contender{"ansible-playbook --check (once)", nil, func(ctx context.Context) error { return b.playbook(ctx, 0, "--check") }})
	if err != nil {
		return err
	}
	fmt.Println()
	verdict("ansible-playbook --check / plan", ratio(p[1], t[1]), 250, false)
	verdict("ansible-playbook, first run / first apply", ratio(p[0], applied[0]), 120, false)
	return nil
}

// far measures hosts on a slow network, and reports how many round trips each contender took.
func (b *bench) far(ctx context.Context, runs int, delay time.Duration) error {
	if err := b.apply(ctx); err != nil {
		return err
	}
	t, err := measure(ctx, runs, contender{"ssh HOST true", nil, b.ssh}, contender{"plan, nothing to do", nil, b.plan})
	if err != nil {
		return err
	}
	trip := 2 * delay
	fmt.Println()
	fmt.Printf("round trips, work included: ssh %.1f, plan %.1f\n", ratio(t[0], trip), ratio(t[1], trip))
	verdict("plan / ssh true", ratio(t[1], t[0]), 0.85, true)
	return nil
}

func (b *bench) ssh(ctx context.Context) error { return b.everywhere(ctx, "true") }
func (b *bench) clean(ctx context.Context) error {
	return b.everywhere(ctx, "rm -rf /srv/bench* /var/lib/clusterform")
}

func (b *bench) plan(ctx context.Context) error {
	return succeeded(b.dir.Run(ctx, "plan", "-detailed-exitcode"))
}

func (b *bench) planKept(ctx context.Context) error {
	d := b.dir
	d.Env = append(slices.Clip(d.Env), "XDG_RUNTIME_DIR="+b.runtimeDir())
	return succeeded(d.Run(ctx, "plan", "-detailed-exitcode", "-keep-connections=10m"))
}

// runtimeDir is where connections are kept. In the directory above, the program has the name that they need.
func (b *bench) runtimeDir() string { return filepath.Join(b.dir.Path, "run") }

// keep makes a plan that leaves connections, and waits for them.
func (b *bench) keep(ctx context.Context) error {
	if err := b.planKept(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		kept, err := filepath.Glob(filepath.Join(b.runtimeDir(), "clusterform", "ssh", strings.Repeat("?", 16)))
		if err != nil || len(kept) == len(b.s.Hosts) {
			return err
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("ssh keeps %d of %d connections: %w", len(kept), len(b.s.Hosts), context.Cause(ctx))
		}
	}
}

func (b *bench) apply(ctx context.Context) error {
	return succeeded(b.dir.Run(ctx, "apply", "-auto-approve"))
}

func succeeded(r harness.Result) error {
	if r.Code != 0 {
		return fmt.Errorf("%s", r)
	}
	return nil
}

func (b *bench) everywhere(ctx context.Context, script string) error {
	var all errgroup.Group
	for _, h := range b.s.Hosts {
		all.Go(func() error {
			_, err := harness.OnWith(ctx, b.s, h.Name, script)
			return err
		})
	}
	return all.Wait()
}

// playbook runs the playbook with Ansible's fastest settings: pipelining, all hosts at the same
// time, no facts. Every host must report this many changes.
func (b *bench) playbook(ctx context.Context, changes int, args ...string) error {
	cmd := exec.CommandContext(ctx, "ansible-playbook", append([]string{"-i", "inventory", "-f", fmt.Sprint(len(b.s.Hosts)), "play.yml"}, args...)...)
	cmd.Dir = b.dir.Path
	cmd.Env = append(os.Environ(), "ANSIBLE_PIPELINING=1", "ANSIBLE_GATHERING=explicit", "ANSIBLE_NOCOLOR=1", "LC_ALL=C.UTF-8")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w\n%s", err, out[max(0, len(out)-3000):])
	}
	if n := countRecap(string(out), fmt.Sprintf("changed=%d ", changes)); n != len(b.s.Hosts) {
		return fmt.Errorf("%d of %d hosts report changed=%d\n%s", n, len(b.s.Hosts), changes, out[max(0, len(out)-3000):])
	}
	return nil
}

// countRecap counts the hosts whose line in the play recap contains text.
func countRecap(out, text string) int {
	_, recap, _ := strings.Cut(out, "PLAY RECAP")
	return strings.Count(recap, text)
}
