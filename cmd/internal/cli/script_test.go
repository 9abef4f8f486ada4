package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/clusterform/clusterform/cmd/internal/view/linestest"
	"github.com/clusterform/clusterform/plan/sample"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"clusterform": program})
}

// program is the command as main wires it, except that hosts are directories on this machine.
func program() {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt)
	var out io.Writer = os.Stdout
	if slices.Contains(os.Args, "-json") {
		out = &checkedLines{Writer: out}
	}
	os.Exit(Main(context.Background(), World{Args: os.Args[1:], Stdin: os.Stdin, Stdout: out, Stderr: os.Stderr,
		Environ: os.Environ(), Signals: signals, Hosts: localHosts, Machines: localMachines, Lookup: noSuchName}))
}

// noSuchName is a resolver that knows no names.
func noSuchName(_ context.Context, name string) ([]netip.Addr, error) {
	return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
}

// checkedLines ends the program at a line of a run that its schema doesn't describe.
type checkedLines struct {
	io.Writer
	begun string
}

func (c *checkedLines) Write(b []byte) (int, error) {
	for c.begun += string(b); ; {
		line, rest, ended := strings.Cut(c.begun, "\n")
		if !ended {
			return c.Writer.Write(b)
		}
		c.begun = rest
		var typed struct{ Type string }
		if json.Unmarshal([]byte(line), &typed) != nil || typed.Type == "" {
			continue // text, or a command that writes one document
		}
		if err := linestest.Check(line); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(99)
		}
	}
}

func TestScripts(t *testing.T) {
	scripts, err := filepath.Glob("testdata/script/*.txtar")
	if err != nil {
		t.Fatal(err)
	}
	update := os.Getenv("UPDATE_SCRIPTS") != ""
	if !update {
		scripts = sample.Of(scripts, 10)
	}
	testscript.Run(t, testscript.Params{
		Files:               scripts,
		UpdateScripts:       update,
		RequireExplicitExec: true,
		Setup: func(e *testscript.Env) error {
			e.Setenv("STATE", e.WorkDir+"/.state")
			backups, err := filepath.Abs("../../../steps/backupfile/testdata")
			e.Setenv("BACKUPS", backups)
			// Programs built with the race detector sleep for a second before they exit, to catch
			// late races. That's too slow for two hundred short runs.
			e.Setenv("GORACE", "atexit_sleep_ms=0")
			return err
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"code": expectCode},
	})
}
