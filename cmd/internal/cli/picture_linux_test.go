package cli

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/clusterform/clusterform/acceptance/harness/picture"
)

// The picture in the README is the report on examples/leaving-mesos, as a terminal shows it.
func TestReferencePicture(t *testing.T) {
	t.Chdir(filepath.Join(checkout, "examples", "leaving-mesos"))
	const file = "../../docs/move.svg"
	person, program := terminal(t)
	if err := unix.IoctlSetWinsize(int(program.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: 90}); err != nil {
		t.Fatal(err)
	}
	shown := make(chan []byte)
	go func() {
		text, _ := io.ReadAll(person) // a terminal ends with an error
		shown <- text
	}()
	code := Main(t.Context(), World{Stdout: program, Stderr: program,
		Args: []string{"app", "check-move", "-to=swarm"},
		Environ: []string{
			"CLUSTERFORM_VAR_mesos_deb=" + deb(t, "mesos", "1.12.0-2.0.1"),
			"CLUSTERFORM_VAR_marathon_deb=" + deb(t, "marathon", "1.10.26-1"),
		}})
	program.Close()
	screen := <-shown
	if code != exitOK {
		t.Fatalf("exit code %d:\n%s", code, screen)
	}
	svg := picture.Terminal("$ clusterform app check-move -to=swarm\n", string(screen))
	if *update {
		if err := os.WriteFile(file, svg, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if have, _ := os.ReadFile(file); !bytes.Equal(have, svg) {
		t.Errorf("%s differs from the report. Run: go test ./cmd/internal/cli -run Reference -update", file)
	}
}
