package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

// terminal opens a pseudo-terminal: one end for the person, one for the program.
func terminal(t *testing.T) (person, program *os.File) {
	t.Helper()
	person, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { person.Close() })
	if err := unix.IoctlSetPointerInt(int(person.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(person.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	program, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip(err)
	}
	return person, program
}

// A question ends when the run ends, and leaves a terminal that echoes input.
func TestQuestionsEndWithTheRun(t *testing.T) {
	dir := t.TempDir()
	config := `
variable "word" {
  sensitive = SENSITIVE
}
variable "other" {}
host "h1" {
  address = "192.0.2.1"
}
`
	for _, c := range []struct {
		sensitive, signal bool
		flags             []string
		code              int
		want              string
	}{
		{true, true, nil, exitInterrupted, "Interrupted"},
		{false, true, nil, exitInterrupted, "Interrupted"},
		{true, false, []string{"-timeout=1s"}, exitError, "stopped after -timeout=1s"},
	} {
		text := strings.ReplaceAll(config, "SENSITIVE", fmt.Sprint(c.sensitive))
		if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		person, program := terminal(t)
		fd := int(program.Fd())
		before, err := term.GetState(fd)
		if err != nil {
			t.Fatal(err)
		}
		signals, asked, said := make(chan os.Signal), make(chan bool), make(chan string)
		go func() {
			var all strings.Builder
			buf := make([]byte, 4096)
			for told := false; ; {
				n, err := person.Read(buf)
				all.Write(buf[:n])
				if !told && strings.Contains(all.String(), "Value:") {
					told = true
					close(asked)
				}
				if err != nil || strings.Contains(all.String(), "(end)") {
					said <- all.String()
					return
				}
			}
		}()
		code := make(chan int)
		go func() {
			code <- Main(context.Background(), World{Args: append(append([]string{"plan"}, c.flags...), dir),
				Stdin: program, Stdout: program, Stderr: program, Environ: []string{"TERM=xterm"}, Signals: signals, Hosts: localHosts})
		}()
		if c.signal {
			<-asked
			for hidden := false; hidden != c.sensitive; time.Sleep(time.Millisecond) {
				now, err := term.GetState(fd)
				hidden = err == nil && *now != *before
			}
			signals <- os.Interrupt
		}
		select {
		case got := <-code:
			after, err := term.GetState(fd)
			if err != nil || *after != *before {
				t.Errorf("%+v: the terminal is not as before: %+v, %v", c, after, err)
			}
			fmt.Fprint(program, "(end)")
			text := <-said
			if got != c.code || !strings.Contains(text, c.want) || strings.Contains(text, "var.other") || strings.Contains(text, "No value") {
				t.Errorf("%+v: exit code %d:\n%s", c, got, text)
			}
		case <-time.After(30 * time.Second):
			t.Fatalf("%+v: it waits for an answer", c)
		}
	}
}

// screen collects what a program writes to a terminal. The channel is closed when the text has appeared.
func screen(person *os.File, text string) <-chan struct{} {
	seen := make(chan struct{})
	go func() {
		var all []byte
		for buf := make([]byte, 4096); !bytes.Contains(all, []byte(text)); {
			n, err := person.Read(buf)
			if err != nil {
				return
			}
			all = append(all, buf[:n]...)
		}
		close(seen)
		_, _ = io.Copy(io.Discard, person) // ends with the test
	}()
	return seen
}

// Only what is typed after the question answers it: a plan is never approved unseen.
func TestInputBeforeTheQuestionIsDiscarded(t *testing.T) {
	for _, c := range []struct {
		early, answer string
		applied       bool
	}{
		{"yes\n", "no\n", false},
		{"yes", "\n", false},
		{"\nno\n", "yes\n", true},
	} {
		dir := t.TempDir()
		t.Setenv("STATE", filepath.Join(dir, ".state"))
		made := filepath.Join(dir, "made")
		config := fmt.Sprintf("host \"h\" { address = \"192.0.2.1\" }\n"+
			"directory \"d\" {\n  on = host.h\n  path = %q\n}\n", made)
		if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(config), 0o644); err != nil {
			t.Fatal(err)
		}
		person, program := terminal(t)
		asked, ended := screen(person, "goes on:"), make(chan int, 1)
		fmt.Fprint(person, c.early)
		go func() {
			ended <- Main(t.Context(), World{Args: []string{"apply", dir}, Stdin: program, Stdout: program,
				Stderr: program, Environ: []string{"TERM=xterm"}, Hosts: localHosts})
		}()
		limit := time.After(time.Minute)
		select {
		case <-asked:
			fmt.Fprint(person, c.answer)
		case <-limit:
			t.Fatalf("%+v: apply doesn't ask", c)
		}
		select {
		case code := <-ended:
			if _, err := os.Stat(made); (err == nil) != c.applied || (code == exitOK) != c.applied {
				t.Errorf("%#v: exit code %d, the directory: %v", c, code, err)
			}
		case <-limit:
			t.Fatalf("%+v: apply doesn't take the answer", c)
		}
		program.Close()
	}
}
