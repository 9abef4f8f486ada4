// Command quickstart sets up everything on a fresh Debian or Ubuntu machine and
// runs clusterform's main job there: it creates lab hosts, builds clusterform and
// the packages of the stand-ins, applies examples/quickstart to the hosts and
// examples/apps to the new cluster, and shows plan, progress, result and addresses.
//
// It runs clusterform as a user would. Besides, it writes the variables files, and provides
// BuildKit if no builder answers and the base image of the example's image. Root is needed for
// the lab. The quickstart needs Go but no checkout, and keeps everything that it writes with
// the lab.
package main

import (
	"context"
	"embed"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "quickstart:", err)
		os.Exit(1)
	}
}

// withDocker is the first version whose stand-in runs Docker on lab hosts; see standin.KnowsCgroup2.
const withDocker = "1.12.0"

func run(ctx context.Context) error {
	name := flag.String("name", "quickstart", "name of the lab")
	full := flag.Bool("full", false, "three ZooKeeper servers and masters and three agents instead of one and two")
	version := flag.String("mesos", "", "Mesos version of the core's package (default "+withDocker+", or what -deb is)")
	deb := flag.String("deb", "", "a Debian package of the real Mesos, instead of the stand-in core")
	marathon := flag.String("marathon-deb", "", "a Debian package of the real Marathon 1.10.26; with -deb, Marathon is only installed from such a package")
	flag.Parse()
	root, err := harness.Root()
	if err != nil {
		return err
	}
	if *deb == "" && *version == "" {
		*version = withDocker
	}
	core := standin.Package{Version: *version}
	if *deb != "" {
		if core, err = standin.PackageOf(ctx, *deb, standin.Options{Version: *version}); err != nil {
			return err
		}
	}
	// A real agent needs control groups of version 1 for Docker. The lab gives them to hosts for a kubelet.
	docker := standin.KnowsCgroup2(core.Version) && (*deb == "" || lab.HasCgroup1())
	masters, agents := 1, 2
	if *full {
		masters, agents = 3, 3
	}
	spec := lab.Spec{Name: *name, InstallTools: true, Base: lab.JavaBase(), Cgroup1: *deb != "" || standin.WantsCgroup1(*version)}
	for i := range masters {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: fmt.Sprintf("m%d", i+1)})
	}
	for i := range agents {
		spec.Hosts = append(spec.Hosts,
			lab.HostSpec{Name: fmt.Sprintf("a%d", i+1), Containers: docker, Kubelet: docker && *deb != ""})
	}
	say("Making %d lab hosts (the first time their file system is built, which takes a minute or two)", len(spec.Hosts))
	state, err := lab.Up(ctx, spec, func(e lab.Event) {
		fmt.Printf("  %6.1fs %-8s %-4s %s\n", e.Elapsed.Seconds(), e.Stage, e.Host, e.Detail)
	})
	if err != nil {
		return err
	}
	bin := filepath.Join(state.Dir, "bin")
	if err := os.MkdirAll(bin, 0o755); err != nil {
		return err
	}
	say("Building clusterform")
	binary, err := harness.Build(ctx, root, bin)
	if err != nil {
		return err
	}
	if *deb == "" {
		say("Building the stand-in core's package")
		if core, err = standin.PackageOf(ctx, "", standin.Options{Version: *version, OutDir: bin}); err != nil {
			return err
		}
	}
	q := quickstart{ctx: ctx, binary: binary, examples: filepath.Join(state.Dir, "examples"), state: state, docker: docker}
	if !docker {
		q.examples += "-without-docker"
		err = q.withoutDocker(filepath.Join(root, "examples"))
	} else {
		err = q.init("quickstart", "apps")
	}
	if err != nil {
		return err
	}
	vars, err := q.apply("quickstart", hosts("masters", state, "m")+hosts("agents", state, "a")+fmt.Sprintf("mesos_version = %q\nmesos_deb = %q\n", core.Version, core.File))
	if err != nil {
		return err
	}
	if *deb == "" && *marathon == "" {
		say("Building the package of the stand-in Marathon")
		if *marathon, err = standin.BuildMarathonDeb(ctx, standin.Options{OutDir: bin}); err != nil {
			return err
		}
	}
	app := ""
	if *marathon != "" {
		if app, err = q.deploy(vars, *marathon); err != nil {
			return err
		}
	}
	say("Look around")
	for _, h := range state.Hosts {
		if strings.HasPrefix(h.Name, "m") {
			fmt.Printf("  master %s   http://%s:5050/state   ssh -F %s %s\n", h.Name, h.Address, state.SSHConfig, h.Name)
		} else {
			fmt.Printf("  agent  %s   http://%s:5051/state   ssh -F %s %s\n", h.Name, h.Address, state.SSHConfig, h.Name)
		}
	}
	dir := filepath.Join(q.examples, "quickstart")
	fmt.Printf("\n  Change something in %s and plan again:\n    cd %s && %s plan -var-file=%s\n", dir, dir, binary, vars)
	if app != "" {
		fmt.Printf("  Change what the app says, in %s, and roll it out:\n    %s\n", filepath.Join(q.examples, "apps"), app)
	}
	fmt.Printf("  Remove the hosts and every trace of them:\n    %s lab down -name %s\n", binary, *name)
	return nil
}

// quickstart is clusterform and the hosts that it is run on.
type quickstart struct {
	ctx      context.Context
	binary   string
	examples string // their directory
	state    *lab.State
	docker   bool // agents run images
}

//go:embed command
var command embed.FS

// init writes examples, unless an earlier run did: the user may have changed them.
func (q quickstart) init(examples ...string) error {
	for _, name := range examples {
		dir := filepath.Join(q.examples, name)
		if _, err := os.Stat(dir); err == nil {
			say("Continuing with the configuration in %s", dir)
			continue
		}
		say("clusterform init -from=%s %s", name, dir)
		cmd := exec.CommandContext(q.ctx, q.binary, "init", "-from="+name, dir)
		cmd.Stderr = os.Stderr
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("clusterform init: %w", err)
		}
	}
	return nil
}

// withoutDocker makes copies of the examples in which nothing needs Docker: their app is a command.
func (q quickstart) withoutDocker(examples string) error {
	if err := os.RemoveAll(q.examples); err != nil {
		return err
	}
	apps := filepath.Join(q.examples, "apps")
	app, err := fs.Sub(command, "command")
	if err == nil {
		err = os.CopyFS(apps, app)
	}
	if err != nil {
		return err
	}
	marathon, err := os.ReadFile(filepath.Join(examples, "apps", "main.cf.hcl"))
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(apps, "main.cf.hcl"), marathon, 0o644); err != nil {
		return err
	}
	return harness.QuickstartWithoutDocker(examples, filepath.Join(q.examples, "quickstart"))
}

// deploy applies examples/apps to the cluster, whose variables are in a file. It returns the
// command that does so again.
func (q quickstart) deploy(cluster, marathon string) (again string, err error) {
	output := func(name string) (string, error) {
		out, err := q.command("quickstart", "output", "-raw", "-var-file="+cluster, name).Output()
		if err != nil {
			return "", fmt.Errorf("clusterform output %s: %w", name, err)
		}
		return string(out), nil
	}
	masters, err := output("zookeeper")
	if err != nil {
		return "", err
	}
	variables := hosts("hosts", q.state, "m") + fmt.Sprintf("masters = %q\nmarathon_deb = %q\n", masters, marathon)
	if !q.docker {
		vars, err := q.apply("apps", variables)
		return q.again("", vars), err
	}
	registry, err := output("registry")
	if err != nil {
		return "", err
	}
	path := ""
	doctor := q.command("apps", "image", "doctor")
	if doctor.Stderr = nil; doctor.Run() != nil {
		say("No builder answers here; getting BuildKit")
		dir, err := rig.InstallBuilder(q.ctx, func(text string) { fmt.Println("  " + text) })
		if err != nil {
			return "", err
		}
		path = "PATH=" + dir + ":$PATH "
		if err := os.Setenv("PATH", dir+":"+os.Getenv("PATH")); err != nil {
			return "", err
		}
	}
	busybox := registry + "/busybox:latest"
	say("Pushing %s, which the app's image begins with", busybox)
	if err := rig.PushBusybox(q.ctx, busybox); err != nil {
		return "", err
	}
	vars, err := q.apply("apps", variables+hosts("agents", q.state, "a")+fmt.Sprintf("registry = %q\nbusybox = %q\n", registry, busybox))
	return q.again(path, vars), err
}

// again is the command that applies the app again.
func (q quickstart) again(path, vars string) string {
	return fmt.Sprintf("cd %s && %s%s apply -var-file=%s", filepath.Join(q.examples, "apps"), path, q.binary, vars)
}

func (q quickstart) command(example string, args ...string) *exec.Cmd {
	cmd := harness.Dir{Binary: q.binary, Path: filepath.Join(q.examples, example)}.Command(q.ctx, args...)
	cmd.Stdin, cmd.Stderr, cmd.Env = os.Stdin, os.Stderr, os.Environ()
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	return cmd
}

// apply applies an example and shows its outputs. It returns the file of variables that it
// wrote, which has the login beside what is given.
func (q quickstart) apply(example, variables string) (file string, err error) {
	file = filepath.Join(q.state.Dir, example+".cfvars.hcl")
	variables += fmt.Sprintf("user = %q\nidentity = %q\nknown_hosts = %q\n", lab.UserOps, q.state.IdentityFile, q.state.KnownHosts)
	if err := os.WriteFile(file, []byte(variables), 0o600); err != nil {
		return "", err
	}
	for _, args := range [][]string{{"plan"}, {"apply", "-auto-approve"}, {"output"}} {
		args = append(args, "-var-file="+file)
		say("clusterform %s", strings.Join(args, " "))
		cmd := q.command(example, args...)
		cmd.Stdout = os.Stdout
		if err := cmd.Run(); err != nil {
			return "", fmt.Errorf("clusterform %s: %w", args[0], err)
		}
	}
	return file, nil
}

func say(format string, args ...any) { fmt.Printf("\n==> "+format+"\n", args...) }

// hosts renders a variable with the addresses of hosts whose names begin alike.
func hosts(variable string, s *lab.State, prefix string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s = {\n", variable)
	for _, h := range s.Hosts {
		if strings.HasPrefix(h.Name, prefix) {
			fmt.Fprintf(&b, "  %s = %q\n", h.Name, h.Address)
		}
	}
	return b.String() + "}\n"
}
