package solve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	gateway "github.com/moby/buildkit/frontend/gateway/client"
	"github.com/moby/buildkit/solver/errdefs"
)

// Terminal is where a person uses a shell.
type Terminal struct {
	In  io.Reader
	Out io.Writer
	// Begin is called before the shell starts, with the command that failed. It returns the size of the terminal, or
	// zeros if the input is none.
	Begin func(command []string) (columns, rows int)
}

// shell starts one with the files, variables, user and secrets that a failed command has left. It does nothing if no
// command has failed.
func (t *Terminal) shell(ctx context.Context, gw gateway.Client, cause error) error {
	failed, isStep := errors.AsType[*errdefs.SolveError](cause)
	if !isStep || failed.Op.GetExec() == nil || len(failed.MountIDs) != len(failed.Op.GetExec().Mounts) {
		return nil
	}
	step := failed.Op.GetExec()
	request := gateway.NewContainerRequest{NetMode: step.Network, Platform: failed.Op.Platform}
	for i, m := range step.Mounts {
		request.Mounts = append(request.Mounts, gateway.Mount{Selector: m.Selector, Dest: m.Dest, Readonly: m.Readonly,
			ResultID: failed.MountIDs[i], MountType: m.MountType, CacheOpt: m.CacheOpt, SecretOpt: m.SecretOpt,
			SSHOpt: m.SSHOpt})
	}
	container, err := gw.NewContainer(ctx, request)
	if err != nil {
		return fmt.Errorf("the builder starts no shell: %s", plain(err))
	}
	defer container.Release(context.WithoutCancel(ctx))
	columns, rows := t.Begin(step.Meta.Args)
	env := slices.Clone(step.Meta.Env)
	if p := step.Meta.ProxyEnv; p != nil {
		env = append(env, "http_proxy="+p.HttpProxy, "https_proxy="+p.HttpsProxy, "no_proxy="+p.NoProxy)
	}
	out := unclosed{t.Out}
	process, err := container.Start(ctx, gateway.StartRequest{Args: []string{"/bin/sh"}, Env: env, Cwd: step.Meta.Cwd,
		SecretEnv: step.Secretenv, User: step.Meta.User, Tty: rows > 0, Stdin: io.NopCloser(t.In), Stdout: out,
		Stderr: out})
	if err == nil && rows > 0 {
		err = process.Resize(ctx, gateway.WinSize{Rows: uint32(rows), Cols: uint32(columns)})
	}
	if err == nil {
		err = process.Wait()
	}
	if err != nil && exitStatus(err) == "" { // the status is that of the user's last command
		return fmt.Errorf("/bin/sh doesn't start in the failed step: %s", plain(err))
	}
	return nil
}

type unclosed struct{ io.Writer }

func (unclosed) Close() error { return nil }
