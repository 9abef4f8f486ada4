package session

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/clusterform/clusterform/steps"
)

// With requiretty, sudo needs a terminal. But a terminal merges output with errors, and changes bytes. So the
// command runs in a channel with a terminal, and takes its streams from a process in an ordinary channel. Two
// FIFOs carry the id of that process, and the exit status back to it.
const (
	onTerminal = `d=$(mktemp -d) && mkfifo "$d/pid" "$d/status" || exit
trap 'rm -r "$d"; exit 1' HUP
echo "%s$d"
read -r p <"$d/pid" && exec 3>"$d/status" || exit
trap - HUP
rm -r "$d"
(%s) <"/proc/$p/fd/4" >"/proc/$p/fd/1" 2>"/proc/$p/fd/2" 3>&-
echo $? >&3`
	lendStreams = `exec 4<&0; echo $$ >%[1]s/pid && read -r s <%[1]s/status; exit "${s:-1}"`
)

// WithTerminal prepares a command to run with a controlling terminal. The command starts when the returned one is
// run in another channel, whose streams and exit status it then has.
func WithTerminal(ctx context.Context, c *ssh.Client, command string) (string, error) {
	s, err := c.NewSession()
	if err != nil {
		return "", fmt.Errorf("sudo requires a terminal (requiretty), which takes a second session: %w", err)
	}
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	dir, err := prepare(s, command)
	if err != nil {
		_ = s.Close()
		return "", fmt.Errorf("sudo requires a terminal (requiretty): %w", err)
	}
	return Command(fmt.Sprintf(lendStreams, steps.Quote(dir))), nil
}

// prepare starts onTerminal, and returns the directory of its FIFOs.
func prepare(s *ssh.Session, command string) (string, error) {
	out, err := s.StdoutPipe()
	if err != nil {
		return "", err
	}
	if _, err := s.StdinPipe(); err != nil { // the end of input would reach the terminal
		return "", err
	}
	if s.RequestPty("dumb", 24, 80, ssh.TerminalModes{}) != nil {
		return "", errors.New("sshd refuses one. Allow it (PermitTTY, no-pty), or remove requiretty for this user")
	}
	mark := Nonce()
	if err := s.Start(Command(fmt.Sprintf(onTerminal, mark, command))); err != nil {
		return "", err
	}
	var said tail
	for lines := bufio.NewScanner(out); lines.Scan(); said.add([]byte(lines.Text() + "\n")) {
		if _, dir, found := strings.Cut(lines.Text(), mark); found {
			go func() {
				_, _ = io.Copy(io.Discard, out)
				_ = s.Close()
			}()
			return strings.TrimSpace(dir), nil
		}
	}
	return "", fmt.Errorf("its shell ended: %s", clean(said.String()))
}
