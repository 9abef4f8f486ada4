package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/clusterform/clusterform/cmd/internal/imageops"
	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/image"
)

func engineFlag(fs *pflag.FlagSet, engine *string) {
	fs.StringVar(engine, "engine", "",
		"container engine `BINARY`: docker or podman; default: the first that is installed")
}

// load brings images to the container engine of this machine.
func (s *session) load(list []*image.Handle, engine string) diag.List {
	for _, h := range list {
		got, ds := imageops.Load(s.ctx, s.Session, h, engine)
		if ds != nil {
			return ds
		}
		s.view.Say(fmt.Sprintf("%s is loaded as %s.", h.Product.Recipe.Addr, strings.Join(got.Refs, ", ")))
	}
	return nil
}

func (a *app) imageRun() *cobra.Command {
	var f planFlags
	var env, publish, options []string
	var detach bool
	var engine, shell string
	c := &cobra.Command{Use: "run IMAGE [ARGUMENT...]", Short: "Builds an image and runs it in the local Docker or podman",
		Args: argsBetween(1, 1<<20, "an image of the configuration"),
		Long: `Builds an image if it changed, loads it into the local Docker or podman, and starts a
container. It pushes nothing and writes no outputs.

It publishes the exposed ports on the loopback address, under their own numbers if these
are free, and prints them. ^C stops and removes the container. The exit code is that of
the container. Write flags before the image; arguments after it replace the image's
command.

With -shell, it also opens the shell of another image, which sees the app's processes,
network and files. The container ends with that shell.`,
		Example: `  clusterform image run web
  clusterform image run -env=PORT=9000 -publish=9000:9000 web
  clusterform image run -option=--read-only -option=--tmpfs=/run/web web
  clusterform image run -detach web
  clusterform image run -shell web`}
	f.hostFlags.register(c.Flags())
	c.Flags().SetInterspersed(false)
	c.Flags().BoolVar(&f.noCache, "no-cache", false, "don't use the build cache")
	c.Flags().StringArrayVar(&env, "env", nil,
		"`NAME=VALUE` or the NAME of an environment variable to pass through; can be repeated")
	c.Flags().StringArrayVar(&publish, "publish", nil,
		"publish a port as docker run does, such as `8080:80`, instead of the exposed ones; can be repeated")
	c.Flags().StringArrayVar(&options, "option", nil,
		"another `OPTION` of docker run or podman run, such as --read-only; can be repeated")
	c.Flags().BoolVar(&detach, "detach", false, "leave the container running, and print how to stop it")
	c.Flags().StringVar(&shell, "shell", "", "open the shell of `IMAGE` beside the container")
	c.Flags().Lookup("shell").NoOptDefVal = "busybox:stable"
	engineFlag(c.Flags(), &engine)
	c.ValidArgsFunction = completions(func() []string { return a.words(imageNames) })
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		s, code := a.open(ctx, f.hostFlags, ".", "image run")
		if s == nil {
			return code
		}
		request := imageops.Request{Names: args[:1], Options: f.options(), Local: true}
		list, _, ds := imageops.Build(s.ctx, s.Session, request)
		if ds.HasErrors() {
			s.close()
			return exitCode(ds)
		}
		s.renew()
		fail := func(ds diag.List) int {
			defer s.close()
			return s.report(ended(s.ctx, ds))
		}
		if len(list) != 1 {
			return fail(problem("Several images", "%s matches %d images. Choose one of them.", args[0], len(list)))
		}
		got, ds := imageops.Load(s.ctx, s.Session, list[0], engine)
		if ds != nil {
			return fail(ds)
		}
		argv := []string{"run", "--pull=never"}
		if detach = detach || shell != ""; detach {
			argv = append(argv, "--detach")
		} else {
			argv = append(argv, "--rm")
		}
		// If the user chooses a network, no ports are published by default.
		apart := slices.ContainsFunc(options, func(o string) bool { return strings.HasPrefix(o, "--net") })
		if len(publish) == 0 && !apart {
			var said []string
			publish, said = ports(got)
			for _, line := range said {
				s.view.Say(line)
			}
		}
		for _, p := range publish {
			argv = append(argv, "--publish="+p)
		}
		environ := slices.Clone(a.Environ)
		for _, e := range env {
			name, _, given := strings.Cut(e, "=")
			if given {
				environ = append(environ, e) // not on the command line, which everybody here can read
			}
			argv = append(argv, "--env="+name)
		}
		s.close()
		argv, args = slices.Concat(argv, options), append([]string{got.Refs[0]}, args[1:]...)
		if !detach {
			return a.contain(ctx, got.Engine, argv, args, environ)
		}
		cmd := exec.CommandContext(ctx, got.Engine, slices.Concat(argv, args)...)
		cmd.Env, cmd.Stderr = environ, a.Stderr
		id, err := cmd.Output()
		if err != nil {
			return a.fail(asList(err, "Container could not be started"))
		}
		if shell != "" {
			return a.shellBeside(ctx, got.Engine, strings.TrimSpace(string(id)), shell, environ)
		}
		a.out.Println(fmt.Sprintf("The container is running. Stop it with:\n    %s rm -f %.12s", filepath.Base(got.Engine), id))
		return exitOK
	})
	return c
}

// ports publishes what an image exposes on the loopback address, and says where.
func ports(l *buildkit.Loaded) (publish, said []string) {
	for _, port := range slices.Sorted(maps.Keys(l.Config.ExposedPorts)) {
		number, protocol, _ := strings.Cut(port, "/")
		if protocol != "" && protocol != "tcp" {
			publish = append(publish, "127.0.0.1:"+number+":"+port)
			said = append(said, fmt.Sprintf("127.0.0.1:%s is port %s of the container.", number, port))
			continue
		}
		at, err := net.Listen("tcp", "127.0.0.1:"+number)
		if err != nil {
			if at, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
				continue // the engine says what is wrong
			}
		}
		_, free, _ := net.SplitHostPort(at.Addr().String())
		at.Close()
		publish = append(publish, "127.0.0.1:"+free+":"+number)
		said = append(said, fmt.Sprintf("http://127.0.0.1:%s is port %s of the container.", free, number))
	}
	return publish, said
}

// contain runs a container until it ends, and returns its exit status. Signals go to the engine's
// program, which passes them on to the container.
func (a *app) contain(ctx context.Context, engine string, options, args, environ []string) int {
	stop, end := a.int.Walk()
	defer end()
	person := a.interactive() && a.out.TTY
	stdin, isFile := a.Stdin.(*os.File)
	if person {
		options = append(options, "--interactive", "--tty")
	} else if isFile && !term.IsTerminal(int(stdin.Fd())) {
		options = append(options, "--interactive")
	}
	cmd := exec.CommandContext(ctx, engine, slices.Concat(options, args)...)
	cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = environ, a.Stdout, a.Stderr, 15*time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	if slices.Contains(options, "--interactive") {
		cmd.Stdin = a.Stdin
	}
	if !person {
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // the terminal would give it the signal a second time
	}
	if err := cmd.Start(); err != nil {
		return a.fail(asList(err, "Container could not be started"))
	}
	over := make(chan struct{})
	go func() {
		select {
		case <-stop:
			_ = cmd.Process.Signal(os.Interrupt)
		case <-over:
		}
	}()
	err := cmd.Wait()
	close(over)
	return a.statusOf(err, "Container could not be run")
}

// statusOf is the exit status of a program that ran for the user, or shows why it has none.
func (a *app) statusOf(err error, summary string) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() >= 0 {
		return exit.ExitCode()
	}
	return a.fail(asList(err, summary))
}

// imageNames are what the commands of images take.
func imageNames(res *eval.Result) []string { return imageops.Names(run.Images(res)) }
