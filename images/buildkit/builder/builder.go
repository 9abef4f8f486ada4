// Package builder finds a BuildKit and connects to it: one that is declared, one that
// listens where they usually do, the one in a Docker daemon, or a buildkitd that is
// started for the run and stopped with it. Doctor says what is in the way of that.
//
// It owns connections and processes, and knows nothing of recipes. It must not import
// what solves graphs, nor providers, HCL or steps. Start reading at Finder.
package builder

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/moby/buildkit/client"
	_ "github.com/moby/buildkit/client/connhelper/dockercontainer"
	_ "github.com/moby/buildkit/client/connhelper/kubepod"
	_ "github.com/moby/buildkit/client/connhelper/nerdctlcontainer"
	_ "github.com/moby/buildkit/client/connhelper/podmancontainer"
	_ "github.com/moby/buildkit/client/connhelper/ssh"
	"github.com/moby/buildkit/session"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/docker"
	"github.com/clusterform/clusterform/plan/diag"
)

// patience is how long one address may take to answer.
const patience = 5 * time.Second

// Conn is a builder that answers.
type Conn struct {
	*client.Client
	Address string
	workers []*client.WorkerInfo
	daemon  *daemon // started for the run, nil otherwise
	// Docker is dockerd's API where its images are in its own store; way is how the
	// builder in it asks back.
	Docker *docker.API
	way    session.Dialer
}

// Ended reports whether a daemon that was started for the run has ended unexpectedly, and returns
// its last output.
func (c *Conn) Ended() (said string, ended bool) {
	if c.daemon == nil {
		return "", false
	}
	select {
	case <-c.daemon.done:
		return c.daemon.log.last(), true
	default:
		return "", false
	}
}

// Started reports whether the daemon was started for the run.
func (c *Conn) Started() bool { return c.daemon != nil }

// DialSession is how the builder asks back.
func (c *Conn) DialSession() session.Dialer {
	if c.way != nil {
		return c.way
	}
	return c.Dialer()
}

// Close ends the connection, and the daemon that was started for the run.
func (c *Conn) Close() {
	_ = c.Client.Close()
	if c.daemon != nil {
		c.daemon.stop()
	}
}

// attempt is an address that was tried, with its answer.
type attempt struct {
	address, answer string
	closed          string // the socket that this user isn't allowed to open, or ""
}

// NotFound says what was tried.
type NotFound struct {
	tried []attempt
	host  string // "" unless the builder is on a declared host
}

func (e *NotFound) Error() string {
	var b strings.Builder
	b.WriteString("No builder answers. clusterform tried:")
	for _, a := range e.tried {
		fmt.Fprintf(&b, "\n  %s: %s", a.address, a.answer)
	}
	return b.String()
}

// Explain is Error with the remedy.
func (e *NotFound) Explain() string { return e.Error() + "\n\n" + e.remedy() }

// remedy has no full stop at its end, like an error.
func (e *NotFound) remedy() string {
	if e.host != "" {
		return fmt.Sprintf("Start buildkitd on %s, or use its Docker with socket = %q in the builder block. "+
			"The SSH login must be able to open the socket; for Docker, sudo is enough", e.host, "/var/run/docker.sock")
	}
	for _, a := range slices.Backward(e.tried) { // Docker comes last, and its socket has a group
		if a.closed != "" {
			return joinGroup(a.closed)
		}
	}
	return "Install BuildKit (buildkitd, with runc or crun), which clusterform then starts for the run; or set the " +
		"address of a running one in BUILDKIT_HOST or a builder block; or install Docker 20.10 or later. " +
		"\"clusterform image doctor\" checks this machine"
}

// Refine implements diag.Refiner. Only a diagnostic gets the remedy: lines of progress repeat the error.
func (e *NotFound) Refine(d *diag.Diagnostic) {
	d.Kind = diag.Unreachable
	if !strings.Contains(d.Detail, e.remedy()) {
		d.Detail = strings.Replace(d.Detail, e.Error(), e.Explain(), 1)
	}
}

// Finder finds the builder of a lane or starts one.
type Finder struct {
	Decl images.Builder
	// Env is a variable of the environment, "" when it is not set.
	Env func(string) string
	// Dial reaches an address as seen from a declared host; nil where there is no
	// SSH.
	Dial func(ctx context.Context, host, network, address string) (net.Conn, error)
	// Cache is a directory whose content may be removed at any time.
	Cache string

	mu        sync.Mutex
	loopbacks []string
}

// Remember notes registries on this machine. A builder that is started for the run must be told to
// use plain HTTP for them.
func (f *Finder) Remember(hosts []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.loopbacks = append(f.loopbacks, hosts...)
	slices.Sort(f.loopbacks)
	f.loopbacks = slices.Compact(f.loopbacks)
}

// Named reports whether the configuration or the environment names a builder, so that none is
// started.
func (f *Finder) Named() bool {
	return f.Decl.Host != "" || f.Decl.Address != "" || f.Env("BUILDKIT_HOST") != "" || f.Env("BUILDX_BUILDER") != ""
}

// Connect returns the declared builder, or else the one that BUILDKIT_HOST or BUILDX_BUILDER
// names. Without any of these, it returns the first that answers of the usual sockets, one that is
// started here, the one that "docker buildx use" chose, and dockerd. If none answers, the error is
// a NotFound.
func (f *Finder) Connect(ctx context.Context, say func(string)) (*Conn, error) {
	c, tried := f.find(ctx, say)
	if c == nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		return nil, &NotFound{tried, f.Decl.Host}
	}
	return c, nil
}

func (f *Finder) find(ctx context.Context, say func(string)) (*Conn, []attempt) {
	var tried []attempt
	try := func(address string, via func(context.Context) (*Conn, error)) *Conn {
		if ctx.Err() != nil {
			return nil
		}
		c, err := via(ctx)
		if err != nil {
			tried = append(tried, attempt{address, answer(err), closedSocket(err)})
			return nil
		}
		c.Address = address
		return c
	}
	d := f.Decl
	switch {
	case d.Host != "":
		address := "unix://" + d.Socket + " on host " + d.Host
		return try(address, f.overSSH), tried
	case d.Address != "":
		return try(d.Address, f.dialer(d.Address)), tried
	}
	if h := f.Env("BUILDKIT_HOST"); h != "" {
		// A builder that is named explicitly has no fallback.
		return try(h+" (BUILDKIT_HOST)", f.dialer(h)), tried
	}
	if name := f.Env("BUILDX_BUILDER"); name != "" && name != "default" {
		return try("buildx://"+name+" (BUILDX_BUILDER)", f.buildx(name)), tried
	}
	for _, a := range f.usual() {
		if c := try(a, f.dialer(a)); c != nil {
			return c, nil
		}
	}
	if c := try("a buildkitd started for the run", func(ctx context.Context) (*Conn, error) { return f.start(ctx, say, 0, maxRoots) }); c != nil {
		return c, nil
	}
	if name := f.chosen(); name != "" {
		if c := try("buildx://"+name, f.buildx(name)); c != nil {
			return c, nil
		}
	}
	for _, e := range f.engines() {
		if c := try(e.String(), func(ctx context.Context) (*Conn, error) { return f.dockerd(ctx, e) }); c != nil {
			return c, nil
		}
	}
	return nil, tried
}

// usual are the default sockets of buildkitd: root's, and that of this user.
func (f *Finder) usual() []string {
	out := []string{"unix:///run/buildkit/buildkitd.sock"}
	if d := f.Env("XDG_RUNTIME_DIR"); d != "" && os.Getuid() != 0 {
		out = append(out, "unix://"+filepath.Join(d, "buildkit", "buildkitd.sock"))
	}
	return out
}

// closedSocket returns the socket to which an error denies access, or "".
func closedSocket(err error) string {
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Net == "unix" && errors.Is(err, os.ErrPermission) {
		return dial.Addr.String()
	}
	return ""
}

// joinGroup tells a user how to get access to a socket.
func joinGroup(socket string) string {
	var stat unix.Stat_t
	if unix.Stat(socket, &stat) != nil || stat.Gid == 0 || stat.Mode&0o020 == 0 {
		return "This user isn't allowed to open " + socket + ". Run the command as the owner of the socket, " +
			"or give the socket a group that the user is in"
	}
	group := strconv.Itoa(int(stat.Gid))
	if g, err := user.LookupGroupId(group); err == nil {
		group = g.Name
	}
	return fmt.Sprintf("Only the group %[1]s is allowed to open %[2]s. Add this user to it with "+
		"\"sudo usermod -aG %[1]s $USER\", and log in again", group, socket)
}

// answer is what went wrong, in one line.
func answer(err error) string {
	var pe *os.PathError
	var oe *net.OpError
	var se *os.SyscallError
	switch {
	case errors.As(err, &pe): // a file that starting a builder needs, not the socket
		return pe.Error()
	case errors.Is(err, os.ErrNotExist):
		return "there is no such socket"
	case errors.Is(err, os.ErrPermission):
		return "permission denied: this user can't open the socket"
	case errors.Is(err, context.DeadlineExceeded):
		return "no answer within " + patience.String()
	case errors.As(err, &se):
		return se.Err.Error()
	case errors.As(err, &oe):
		return oe.Err.Error()
	}
	text := strings.TrimSpace(err.Error())
	if i := strings.LastIndex(text, "desc = "); i >= 0 {
		text = text[i+len("desc = "):]
	}
	if i := strings.LastIndex(text, "stderr="); i >= 0 && strings.TrimSpace(text[i+len("stderr="):]) != "" {
		// This is the output of a program that makes the connection, such as docker exec.
		return strings.ReplaceAll(strings.Trim(strings.TrimSpace(text[i+len("stderr="):]), `"`), "\n", " ")
	}
	if strings.Contains(text, "error reading server preface") {
		return "it closed the connection. If the builder requires TLS, set ca, certificate and key"
	}
	return strings.ReplaceAll(text, "\n", " ")
}

// dialer makes a connection to an address.
func (f *Finder) dialer(address string) func(context.Context) (*Conn, error) {
	return func(ctx context.Context) (*Conn, error) {
		if e, ok := f.engineIn(address); ok {
			return f.dockerd(ctx, e)
		}
		if name, ok := strings.CutPrefix(address, "buildx://"); ok {
			return f.buildx(name)(ctx)
		}
		u, err := url.Parse(address)
		if err != nil || u.Scheme == "" {
			return nil, fmt.Errorf("invalid address: expected tcp://HOST:PORT, unix:///PATH or docker-container://NAME")
		}
		var opts []client.ClientOpt
		if u.Scheme == "tcp" {
			cfg, err := f.tls(u)
			if err != nil {
				return nil, err
			}
			if cfg != nil {
				opts = append(opts, client.WithGRPCDialOption(grpc.WithTransportCredentials(credentials.NewTLS(cfg))),
					client.WithGRPCDialOption(grpc.WithAuthority(cfg.ServerName)))
			}
		}
		if at, direct := map[string]string{"unix": u.Path, "tcp": u.Host}[u.Scheme]; direct {
			// Dial once first, because gRPC would silently keep trying.
			c, err := (&net.Dialer{Timeout: patience}).DialContext(ctx, u.Scheme, at)
			if err != nil {
				return nil, err
			}
			_ = c.Close()
		}
		return ready(ctx, address, patience, opts...)
	}
}

// tls is the TLS configuration for a tcp builder; nil means plaintext.
func (f *Finder) tls(u *url.URL) (*tls.Config, error) {
	d := f.Decl
	if d.CA == "" && d.Cert == "" {
		return nil, nil
	}
	cfg := &tls.Config{ServerName: cmp.Or(d.ServerName, u.Hostname()), MinVersion: tls.VersionTLS12}
	if d.CA != "" {
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM([]byte(d.CA)) {
			return nil, errors.New("ca contains no PEM certificate")
		}
	}
	if d.Cert != "" {
		pair, err := tls.X509KeyPair([]byte(d.Cert), []byte(d.Key.Reveal()))
		if err != nil {
			return nil, fmt.Errorf("certificate and key don't match: %w", err)
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	return cfg, nil
}

// overSSH reaches the builder of a declared host.
func (f *Finder) overSSH(ctx context.Context) (*Conn, error) {
	if f.Dial == nil {
		return nil, errors.New("hosts are unreachable from here")
	}
	if IsDockerSocket(f.Decl.Socket) {
		return inDocker(ctx, f.Decl.Socket, func(ctx context.Context) (net.Conn, error) {
			return f.Dial(ctx, f.Decl.Host, "unix", f.Decl.Socket)
		})
	}
	probe, err := f.Dial(ctx, f.Decl.Host, "unix", f.Decl.Socket)
	if err != nil {
		return nil, err
	}
	_ = probe.Close()
	return ready(ctx, "unix://"+f.Decl.Socket, patience, client.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
		return f.Dial(ctx, f.Decl.Host, "unix", f.Decl.Socket)
	}))
}

// ready connects and asks what the builder can do, which shows that it is one.
func ready(ctx context.Context, address string, within time.Duration, opts ...client.ClientOpt) (*Conn, error) {
	c, err := client.New(ctx, address, opts...)
	if err != nil {
		return nil, err
	}
	ask, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	ws, err := c.ListWorkers(ask)
	if err != nil {
		_ = c.Close()
		if ask.Err() != nil && ctx.Err() == nil {
			return nil, context.DeadlineExceeded
		}
		return nil, err
	}
	if len(ws) == 0 {
		_ = c.Close()
		return nil, errors.New("it has no worker, so that it can't run anything; its log says why the worker failed to start")
	}
	return &Conn{Client: c, Address: address, workers: ws}, nil
}

// LookPath is exec.LookPath with the PATH of an environment.
func LookPath(env func(string) string, name string) (string, error) {
	for _, dir := range filepath.SplitList(env("PATH")) {
		p := filepath.Join(dir, name)
		if info, err := os.Stat(p); err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 && filepath.IsAbs(p) {
			return p, nil
		}
	}
	return "", exec.ErrNotFound
}

// look finds the first of these programs that is installed.
func (f *Finder) look(names ...string) (string, error) {
	for _, name := range names {
		if p, err := LookPath(f.Env, name); err == nil {
			return p, nil
		}
	}
	return "", exec.ErrNotFound
}
