package session

import (
	"io"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
)

// hung is a channel to a host that takes nothing.
type hung struct {
	ssh.Channel
	writes, closed chan struct{}
	ended          bool
}

func (c *hung) Write([]byte) (int, error) {
	close(c.writes)
	<-c.closed
	return 0, io.EOF
}
func (c *hung) CloseWrite() error { c.ended = true; return nil }
func (c *hung) Close() error      { close(c.closed); return nil }

// A session can be closed while a message is being sent: the end of input is not for
// the middle of a message, and nobody waits for a host that hangs.
func TestCloseWhileWriting(t *testing.T) {
	c := &hung{writes: make(chan struct{}), closed: make(chan struct{})}
	s := &Session{ch: c}
	wrote := make(chan error)
	go func() { wrote <- s.write([]byte("long")) }()
	<-c.writes
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if err := <-wrote; err != io.EOF || c.ended {
		t.Errorf("%v, end of input sent: %v", err, c.ended)
	}
}

// Whatever the login shell is, the word reaches sh as it was.
func TestLoginWord(t *testing.T) {
	text := "if :; then echo 'it''s' \"$((1+1))\" \\\\a !b %s ~ `echo c`; fi\n# \xff\x01\ttab\nprintf '%s\\n' done\n"
	want, err := exec.Command("sh", "-c", text).Output()
	if err != nil {
		t.Fatal(err)
	}
	tried := 0
	for _, shell := range []string{"sh", "dash", "bash", "busybox sh", "ksh", "zsh", "fish", "tcsh", "csh"} {
		args := strings.Fields(shell)
		bin, err := exec.LookPath(args[0])
		if err != nil {
			continue
		}
		tried++
		cmd := exec.Command(bin, append(args[1:], "-c", inArgument+loginWord([]byte(text)))...)
		cmd.Stdin = strings.NewReader(goOn + "echo more; exit 7\n")
		got, err := cmd.Output()
		if cmd.ProcessState.ExitCode() != 7 || string(got) != string(want)+"more\n" {
			t.Errorf("%s: %q, want %q (%v)", shell, got, want, err)
		}
		got, err = exec.Command(bin, append(args[1:], "-c", Command(text))...).Output()
		if err != nil || string(got) != string(want) {
			t.Errorf("%s, as a command: %q, want %q (%v)", shell, got, want, err)
		}
	}
	if tried == 0 {
		t.Error("there is no shell at all")
	}
}

func FuzzLoginWord(f *testing.F) {
	f.Add("a'b\\c!\n\x00%")
	f.Fuzz(func(t *testing.T, text string) {
		w := loginWord([]byte(text))
		if strings.ContainsAny(w[1:len(w)-1], "'\n!") || strings.Contains(w, `\\`) || strings.Contains(w, `\'`) {
			t.Errorf("%q is not the same in every shell", w)
		}
		text = strings.ReplaceAll(text, "\x00", "")
		out, err := exec.Command("sh", "-c", "printf %b "+loginWord([]byte(text))).Output()
		if err != nil || string(out) != text {
			t.Errorf("%q became %q, %v", text, out, err)
		}
	})
}
