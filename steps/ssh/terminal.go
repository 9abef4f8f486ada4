package ssh

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/ssh/session"
	cryptossh "golang.org/x/crypto/ssh"
)

// Terminal is the side of the user of a command on a host.
type Terminal struct {
	In       io.Reader
	Out, Err io.Writer
	// Kind is that of the user's terminal (TERM), "" for none. Size is asked now and then.
	Kind string
	Size func() (columns, rows int)
	// Raw hands the terminal over to the command, until back is called; nil without a terminal.
	Raw func() (back func(), err error)
	// Login runs the command without sudo. An empty command line is then the user's shell.
	Login bool
}

// Execute runs a command line on a host, as the user that everything is done as there, and
// returns its exit status. It ends with the context.
func (l *Lanes) Execute(ctx context.Context, host, line string, t Terminal) (int, error) {
	h, err := l.open(ctx, host)
	if err != nil {
		return 0, err
	}
	conn := h.connection()
	if conn == nil {
		return 0, errClosed
	}
	if h.elevation(conn).Sudo && !t.Login && t.Kind == "" {
		if err := l.trySudo(ctx, host); err != nil {
			return 0, err
		}
	}
	var s *cryptossh.Session
	if !conn.Borrowed || t.Kind == "" { // a shared connection gives no terminals
		s, _ = conn.Client.NewSession() // sshd may allow only one session
	}
	if s == nil {
		if conn, err = h.dial(ctx, true); err != nil {
			return 0, err
		}
		defer conn.Close()
		if s, err = conn.Client.NewSession(); err != nil {
			return 0, err
		}
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	s.Stdout, s.Stderr = t.Out, t.Err
	in, err := s.StdinPipe() // with Stdin, its end would be waited for
	if err != nil {
		return 0, err
	}
	if t.Kind != "" {
		columns, rows := t.Size()
		if err := s.RequestPty(t.Kind, rows, columns, cryptossh.TerminalModes{}); err != nil {
			return 0, err
		}
		over := make(chan struct{})
		defer close(over)
		go func() {
			for {
				select {
				case <-over:
					return
				case <-time.After(time.Second):
				}
				if c, r := t.Size(); c != columns || r != rows {
					columns, rows = c, r
					_ = s.WindowChange(rows, columns)
				}
			}
		}()
	}
	if e := h.elevation(conn); e.Sudo && !t.Login {
		sudo := []string{"sudo"}
		if e.User != "" {
			sudo = append(sudo, "-u", steps.Quote(e.User))
		}
		switch {
		case t.Kind != "": // it asks at the terminal
		case e.Password.IsSet():
			// Where it needs none, the password is still there.
			sudo = append(sudo, "-S", "-p", "''", "sh", "-c", steps.Quote(`while IFS= read -r l && [ "$l" != clusterform ]; do :; done; exec "$@"`), "sh")
			// sshd takes no input before the command has started.
			t.In = io.MultiReader(strings.NewReader(e.Password.Reveal()+"\nclusterform\n"), t.In)
		default:
			sudo = append(sudo, "-n")
		}
		line = strings.Join(sudo, " ") + " " + line
		if e.Terminal && t.Kind == "" {
			if line, err = session.WithTerminal(ctx, conn.Client, line); err != nil {
				return 0, err
			}
		}
	}
	if line == "" {
		err = s.Shell()
	} else {
		err = s.Start(line)
	}
	if err != nil {
		return 0, err
	}
	if t.Raw != nil {
		back, err := t.Raw()
		if err != nil {
			return 0, err
		}
		defer back()
	}
	go func() {
		_, _ = io.Copy(in, t.In)
		_ = in.Close()
	}()
	err = s.Wait()
	var exit *cryptossh.ExitError
	switch {
	case ctx.Err() != nil:
		return 0, context.Cause(ctx)
	case errors.As(err, &exit):
		return exit.ExitStatus(), nil
	}
	return 0, err
}
