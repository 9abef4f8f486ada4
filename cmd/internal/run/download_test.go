package run

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/steps/ssh"
)

// flakyHost gives the login user the first bytes of a file, and loses the end of its first command.
type flakyHost struct{ readable, commands int }

func (h *flakyHost) Download(_ context.Context, _, path string, out io.Writer) (int64, error) {
	content, err := os.ReadFile(path)
	n, _ := out.Write(content[:min(h.readable, len(content))])
	if n < len(content) {
		err = os.ErrPermission
	}
	return int64(n), err
}

func (h *flakyHost) Execute(ctx context.Context, _, line string, t ssh.Terminal) (int, error) {
	said, err := exec.CommandContext(ctx, "sh", "-c", "printf welcome; "+line).Output()
	if h.commands++; h.commands == 1 && err == nil {
		said, err = said[:len(said)-2], errors.New("connection lost")
	}
	_, _ = t.Out.Write(said)
	return 0, err
}

func TestFetchResumes(t *testing.T) {
	const content = "0123\n56789"
	file := filepath.Join(t.TempDir(), "copy")
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	for readable, commands := range map[int]int{len(content): 0, 3: 2, 0: 2} {
		host := &flakyHost{readable: readable}
		var got strings.Builder
		err := fetch(t.Context(), host, "h", file, &got)
		if err != nil || got.String() != content || host.commands != commands {
			t.Errorf("after %d bytes: %q in %d commands, %v", readable, &got, host.commands, err)
		}
	}
	if err := fetch(t.Context(), &flakyHost{}, "h", file+".gone", io.Discard); err == nil {
		t.Error("a missing file arrived")
	}
}
