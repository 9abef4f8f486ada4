package builder

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/docker/cli/cli/connhelper/commandconn"
	"github.com/moby/buildkit/client"
	"github.com/moby/buildkit/util/grpcerrors"
	"google.golang.org/grpc/codes"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/plan/secret"
)

// engine is how a Docker daemon is reached, as Docker's own program would.
type engine struct {
	host     string // unix://, tcp:// or ssh://
	certs    string // directory with ca.pem, cert.pem and key.pem; "" means plaintext
	insecure bool   // its certificate is not looked at
	context  string // name, "" for none
	err      error  // why the settings can't be used
}

func (e engine) String() string {
	if e.context != "" {
		return strings.TrimSuffix("docker+"+e.host, "+") + " (context " + e.context + ")"
	}
	return "docker+" + e.host
}

// settings is the directory of Docker's program.
func (f *Finder) settings() string {
	return cmp.Or(f.Env("DOCKER_CONFIG"), filepath.Join(f.Env("HOME"), ".docker"))
}

// engines are the daemons to try: that of DOCKER_HOST, or of the context that
// DOCKER_CONTEXT or "docker context use" names, or the usual sockets.
func (f *Finder) engines() []engine {
	if h := f.Env("DOCKER_HOST"); h != "" {
		return []engine{f.engineAt(h)}
	}
	if name := f.context(); name != "" {
		return []engine{f.engineOf(name)}
	}
	out := []engine{{host: "unix:///var/run/docker.sock"}}
	if d := f.Env("XDG_RUNTIME_DIR"); d != "" && os.Getuid() != 0 {
		out = append(out, engine{host: "unix://" + filepath.Join(d, "docker.sock")})
	}
	return out
}

// context is the name of the context that is in use, "" for the default one.
func (f *Finder) context() string {
	name := f.Env("DOCKER_CONTEXT")
	if name == "" {
		var config struct{ CurrentContext string }
		_ = readJSON(filepath.Join(f.settings(), "config.json"), &config) // without it there is none
		name = config.CurrentContext
	}
	if name == "default" {
		return ""
	}
	return name
}

// engineAt is the daemon of an address, or of a context.
func (f *Finder) engineAt(endpoint string) engine {
	switch {
	case endpoint == "" || endpoint == "default":
		return engine{host: "unix:///var/run/docker.sock"}
	case !strings.Contains(endpoint, "://"):
		return f.engineOf(endpoint)
	}
	e := engine{host: endpoint}
	if f.Env("DOCKER_TLS_VERIFY") != "" {
		e.certs = cmp.Or(f.Env("DOCKER_CERT_PATH"), f.settings())
	}
	return e
}

// engineOf is the daemon of a context.
func (f *Finder) engineOf(name string) engine {
	e := engine{context: name}
	id := fmt.Sprintf("%x", sha256.Sum256([]byte(name)))
	var meta struct {
		Endpoints map[string]struct {
			Host          string
			SkipTLSVerify bool
		}
	}
	if e.err = readJSON(filepath.Join(f.settings(), "contexts", "meta", id, "meta.json"), &meta); errors.Is(e.err, fs.ErrNotExist) {
		e.err = errors.New("no such Docker context")
	}
	end := meta.Endpoints["docker"]
	e.host, e.insecure = end.Host, end.SkipTLSVerify
	if certs := filepath.Join(f.settings(), "contexts", "tls", id, "docker"); isDir(certs) {
		e.certs = certs
	}
	return e
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func readJSON(file string, into any) error {
	text, err := limits.ReadSmall(file)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

// buildx is a builder that "docker buildx create" made.
type buildx struct {
	Name, Driver string
	Nodes        []buildxNode
}

type buildxNode struct {
	Name     string
	Endpoint string // a context, or the address of a daemon or a builder
	// DriverOpts of the driver remote name files: cacert, cert and key.
	DriverOpts map[string]string
}

func (f *Finder) buildxDir() string {
	return cmp.Or(f.Env("BUILDX_CONFIG"), filepath.Join(f.settings(), "buildx"))
}

// chosen is the name of the builder that "docker buildx use" chose, "" for Docker's own.
func (f *Finder) chosen() string {
	key := cmp.Or(f.context(), f.Env("DOCKER_HOST"), "unix:///var/run/docker.sock")
	var current struct {
		Key, Name string
		Global    bool
	}
	if err := readJSON(filepath.Join(f.buildxDir(), "current"), &current); err == nil && current.Name != "" && (current.Global || current.Key == key) {
		return current.Name
	}
	sum := sha256.Sum256([]byte(key))
	name, _ := limits.ReadSmall(filepath.Join(f.buildxDir(), "defaults", hex.EncodeToString(sum[:])[:20])) // or none
	return string(name)
}

// buildx connects to the first node of a buildx builder that answers.
func (f *Finder) buildx(name string) func(context.Context) (*Conn, error) {
	return func(ctx context.Context) (*Conn, error) {
		var b buildx
		err := readJSON(filepath.Join(f.buildxDir(), "instances", strings.ToLower(filepath.Base(name))), &b)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, errors.New("\"docker buildx ls\" has no such builder")
		}
		if err != nil {
			return nil, err
		}
		err = errors.New("it has no nodes")
		for _, n := range b.Nodes {
			var c *Conn
			if c, err = f.node(ctx, b.Driver, n); err == nil {
				return c, nil
			}
		}
		return nil, err
	}
}

func (f *Finder) node(ctx context.Context, driver string, n buildxNode) (*Conn, error) {
	switch driver {
	case "docker":
		return f.dockerd(ctx, f.engineAt(n.Endpoint))
	case "remote":
		d := images.Builder{ServerName: n.DriverOpts["servername"]}
		var key string
		for option, into := range map[string]*string{"cacert": &d.CA, "cert": &d.Cert, "key": &key} {
			if file := n.DriverOpts[option]; file != "" {
				text, err := limits.ReadSmall(file)
				if err != nil {
					return nil, err
				}
				*into = string(text)
			}
		}
		d.Key = secret.New(key)
		return (&Finder{Decl: d, Env: f.Env}).dialer(n.Endpoint)(ctx)
	case "docker-container":
		return f.container(ctx, n)
	}
	return nil, fmt.Errorf("unsupported driver %q: expected docker, docker-container or remote", driver)
}

// container reaches a buildkitd in a container that buildx made, and starts the container
// where it stands still.
func (f *Finder) container(ctx context.Context, n buildxNode) (*Conn, error) {
	program, err := f.look("docker")
	if err != nil {
		return nil, errors.New("docker isn't on PATH, and the builder is in a container")
	}
	at := []string{"--context", n.Endpoint}
	if strings.Contains(n.Endpoint, "://") {
		at[0] = "--host"
	}
	name := "buildx_buildkit_" + n.Name
	if out, err := exec.CommandContext(ctx, program, append(at, "start", name)...).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("its container can't be started: %s. Create it with \"docker buildx inspect --bootstrap\"", strings.TrimSpace(string(out)))
	}
	dial := client.WithContextDialer(func(context.Context, string) (net.Conn, error) {
		// The connection outlives the call that makes it.
		return commandconn.New(context.WithoutCancel(ctx), program,
			append(at, "exec", "-i", name, "buildctl", "dial-stdio")...)
	})
	// A daemon that has just been started doesn't listen yet.
	for deadline := time.Now().Add(2 * patience); ; time.Sleep(patience / 25) {
		c, err := ready(ctx, "docker-container://"+name, 2*patience, dial)
		if grpcerrors.Code(err) != codes.Unavailable || time.Now().After(deadline) {
			return c, err
		}
	}
}
