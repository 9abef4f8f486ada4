package builder

import (
	"cmp"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/diag"
)

func TestDockerIsOnlyAskedIfItIsTheBuilder(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"docker.sock", "buildkitd"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	socket := "unix://" + dir + "/docker.sock"
	for _, c := range []struct {
		address, name, value string
		is                   bool
	}{
		{address: "docker://", is: true},
		{address: "docker://", name: "DOCKER_HOST", value: socket + ".missing"},
		{address: socket},
		{name: "BUILDKIT_HOST", value: "docker+" + socket, is: true},
		{name: "BUILDX_BUILDER", value: "other"},
		{name: "PATH", value: dir},
	} {
		env := map[string]string{"HOME": dir, "DOCKER_HOST": socket}
		env[c.name] = c.value
		f := &Finder{Decl: images.Builder{Address: c.address}, Env: func(name string) string { return env[name] }}
		if is := f.Docker() != nil; is != c.is {
			t.Errorf("%+v: %t", c, is)
		}
	}
}

func TestClosedSocketNamesItsGroup(t *testing.T) {
	socket, gid := filepath.Join(t.TempDir(), "docker.sock"), max(os.Getgid(), 1)
	if err := cmp.Or(os.WriteFile(socket, nil, 0o600), os.Chown(socket, -1, gid), os.Chmod(socket, 0o660)); err != nil {
		t.Fatal(err)
	}
	group := strconv.Itoa(gid)
	if g, err := user.LookupGroupId(group); err == nil {
		group = g.Name
	}
	err := &net.OpError{Net: "unix", Addr: &net.UnixAddr{Name: socket}, Err: os.ErrPermission}
	none := &NotFound{tried: []attempt{{socket, answer(err), closedSocket(err)}}}
	for _, detail := range []string{none.Error(), none.Explain()} {
		d := diag.Diagnostic{Detail: detail}
		none.Refine(&d)
		if strings.Count(none.Error()+d.Detail, "usermod -aG "+group+" ") != 1 || strings.Contains(d.Detail, "Install") {
			t.Error(d.Detail)
		}
	}
}
