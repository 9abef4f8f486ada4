package builder

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	control "github.com/moby/buildkit/api/services/control"
	types "github.com/moby/buildkit/api/types"
	"google.golang.org/grpc"

	"github.com/clusterform/clusterform/images"
)

// settings makes a directory as Docker's program keeps it.
func settings(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		p := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(p, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func idOf(name string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(name))) }

// TestEngines: a daemon is found where docker finds it.
func TestEngines(t *testing.T) {
	dir := settings(t, map[string]string{
		"config.json": `{"currentContext": "far"}`,
		"contexts/meta/" + idOf("far") + "/meta.json":    `{"Name":"far","Endpoints":{"docker":{"Host":"tcp://far:2376","SkipTLSVerify":true}}}`,
		"contexts/tls/" + idOf("far") + "/docker/ca.pem": "x",
		"contexts/meta/" + idOf("near") + "/meta.json":   `{"Name":"near","Endpoints":{"docker":{"Host":"unix:///near.sock"}}}`,
	})
	certs := filepath.Join(dir, "contexts/tls", idOf("far"), "docker")
	for name, c := range map[string]struct {
		env  map[string]string
		want engine
	}{
		"docker context use": {nil, engine{host: "tcp://far:2376", certs: certs, insecure: true, context: "far"}},
		"DOCKER_CONTEXT":     {map[string]string{"DOCKER_CONTEXT": "near"}, engine{host: "unix:///near.sock", context: "near"}},
		"default":            {map[string]string{"DOCKER_CONTEXT": "default"}, engine{host: "unix:///var/run/docker.sock"}},
		"DOCKER_HOST":        {map[string]string{"DOCKER_HOST": "tcp://h:1", "DOCKER_CONTEXT": "near"}, engine{host: "tcp://h:1"}},
		"with TLS":           {map[string]string{"DOCKER_HOST": "tcp://h:1", "DOCKER_TLS_VERIFY": "1"}, engine{host: "tcp://h:1", certs: dir}},
	} {
		env := map[string]string{"DOCKER_CONFIG": dir}
		maps.Copy(env, c.env)
		if got := finder(t, images.Builder{}, env).engines()[0]; got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
	f := finder(t, images.Builder{Address: "docker://"}, map[string]string{"DOCKER_CONFIG": dir, "DOCKER_CONTEXT": "gone"})
	if _, err := f.Connect(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "no such Docker context") {
		t.Errorf("an unknown context: %v", err)
	}
}

type worker struct {
	control.UnimplementedControlServer
}

func (worker) ListWorkers(context.Context, *control.ListWorkersRequest) (*control.ListWorkersResponse, error) {
	return &control.ListWorkersResponse{Record: []*types.WorkerRecord{{ID: "one"}}}, nil
}

// TestBuildx: the builder that "docker buildx use" chose, or BUILDX_BUILDER names, is used.
func TestBuildx(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	control.RegisterControlServer(server, worker{})
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	dir := settings(t, map[string]string{
		"buildx/current":                      `{"Key":"unix:///var/run/docker.sock","Name":"mine","Global":false}`,
		"buildx/instances/mine":               `{"Name":"mine","Driver":"remote","Nodes":[{"Name":"mine0","Endpoint":"unix:///gone"},{"Name":"mine1","Endpoint":"unix://` + socket + `"}]}`,
		"buildx/instances/boxed":              `{"Name":"boxed","Driver":"docker-container","Nodes":[{"Name":"boxed0","Endpoint":"far"}]}`,
		"buildx/instances/pods":               `{"Name":"pods","Driver":"kubernetes","Nodes":[{"Name":"pods0"}]}`,
		"buildx/defaults/" + idOf("far")[:20]: "boxed",
		"bin/docker":                          "#!/bin/sh\necho \"no such container: $*\"\nexit 1\n",
	})
	if err := os.Chmod(filepath.Join(dir, "bin/docker"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		address string
		env     map[string]string
		want    string // of the error, or the address
	}{
		{"buildx://mine", nil, ""},
		{"", map[string]string{"BUILDX_BUILDER": "mine"}, ""},
		{"buildx://boxed", nil, "no such container: --context far start buildx_buildkit_boxed0"},
		{"buildx://pods", nil, `unsupported driver "kubernetes"`},
		{"buildx://none", nil, "has no such builder"},
	} {
		env := map[string]string{"DOCKER_CONFIG": dir, "PATH": filepath.Join(dir, "bin")}
		maps.Copy(env, c.env)
		conn, err := finder(t, images.Builder{Address: c.address}, env).Connect(t.Context(), nil)
		if conn != nil {
			conn.Close()
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %v: %v", c.address, c.env, err)
		}
	}
	for context, want := range map[string]string{"": "mine", "far": "boxed", "other": ""} {
		if got := finder(t, images.Builder{}, map[string]string{"DOCKER_CONFIG": dir, "DOCKER_CONTEXT": context}).chosen(); got != want {
			t.Errorf("in the context %q the builder is %q, want %q", context, got, want)
		}
	}
}
