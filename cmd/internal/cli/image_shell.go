package cli

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/term"

	"github.com/clusterform/clusterform/cmd/internal/imageops"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/plan/diag"
)

// debugSteps runs the steps of images, and opens a shell in the first that fails.
func (a *app) debugSteps(s *session, names []string) diag.List {
	restore := func() {}
	terminal := &solve.Terminal{In: a.Stdin, Out: a.Stdout, Begin: func(command []string) (columns, rows int) {
		a.err.Println("\nThis is a shell in the failed step, with the files that it has left. Leave it with exit. " +
			"The step ran:\n    " + strings.Join(command, " "))
		in, isFile := a.Stdin.(*os.File)
		if !isFile {
			return 0, 0
		}
		was, err := term.MakeRaw(int(in.Fd()))
		if err != nil {
			return 0, 0
		}
		restore = func() { _ = term.Restore(int(in.Fd()), was) } // the terminal may be gone
		columns, rows, _ = term.GetSize(int(in.Fd()))
		return max(columns, 80), max(rows, 24)
	}}
	defer func() { restore() }()
	return imageops.Debug(s.ctx, s.Session, names, terminal, a.err.Println)
}

// shellBeside runs the shell of another image among the processes and in the network of a container. It then removes
// that container, and returns the shell's status.
func (a *app) shellBeside(ctx context.Context, engine, container, image string, environ []string) int {
	command := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(context.WithoutCancel(ctx), engine, args...)
		cmd.Env = environ
		return cmd
	}
	defer func() { _ = command("rm", "--force", "--volumes", container).Run() }() // it may be gone
	a.err.Println(fmt.Sprintf("This is the shell of %s. The app's files are in /proc/1/root, and its log in: %s logs "+
		"%.12s", image, filepath.Base(engine), container))
	// Without the capability, it couldn't read the files of another user's process.
	options := []string{"run", "--rm", "--pid=container:" + container, "--network=container:" + container,
		"--cap-add=SYS_PTRACE", "--user=0", "--entrypoint=sh"}
	status := a.contain(ctx, engine, options, []string{image}, environ)
	state, _ := command("inspect", "--format={{.State.Running}}", container).Output()
	if !slices.Contains(strings.Fields(string(state)), "true") {
		log, _ := command("logs", "--tail=20", container).CombinedOutput()
		a.err.Println("The app has ended. Its last lines:\n" + strings.TrimSpace(string(log)))
	}
	return status
}
