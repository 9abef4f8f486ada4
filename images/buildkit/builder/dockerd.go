package builder

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/docker/cli/cli/connhelper"
	"github.com/moby/buildkit/client"

	"github.com/clusterform/clusterform/images/buildkit/docker"
	"github.com/clusterform/clusterform/plan/limits"
)

// dockerd reaches the BuildKit in a Docker daemon: its API hands the connection
// over after an upgrade, at /grpc for requests and at /session for what the builder
// asks back (Docker Engine API 1.39 and newer).
func (f *Finder) dockerd(ctx context.Context, e engine) (*Conn, error) {
	target, dial, err := e.dialer()
	if err != nil {
		return nil, err
	}
	return inDocker(ctx, target, dial)
}

// Docker returns the API of the Docker daemon that Connect would choose, nil if it would choose
// another builder. Unlike Connect, it starts nothing.
func (f *Finder) Docker() *docker.API {
	if d := f.Decl; d.Host != "" {
		if f.Dial == nil || !IsDockerSocket(d.Socket) {
			return nil
		}
		return docker.New(func(ctx context.Context) (net.Conn, error) { return f.Dial(ctx, d.Host, "unix", d.Socket) })
	}
	for _, e := range f.builderEngines() {
		if _, dial, err := e.dialer(); err == nil && !missingSocket(e.host) {
			return docker.New(dial)
		}
	}
	return nil
}

// builderEngines are the Docker daemons that Connect would try first, none if another builder comes before them.
func (f *Finder) builderEngines() []engine {
	if address := cmp.Or(f.Decl.Address, f.Env("BUILDKIT_HOST")); address != "" {
		if e, ok := f.engineIn(address); ok {
			return []engine{e}
		}
		return nil
	}
	_, err := f.look("buildkitd")
	running := slices.ContainsFunc(f.usual(), func(address string) bool { return !missingSocket(address) })
	if buildx := cmp.Or(f.Env("BUILDX_BUILDER"), f.chosen(), "default"); err == nil || running || buildx != "default" {
		return nil
	}
	return f.engines()
}

// engineIn returns the Docker daemon that the address of a builder names, if it names one.
func (f *Finder) engineIn(address string) (_ engine, ok bool) {
	if endpoint, ok := strings.CutPrefix(address, "docker+"); ok {
		return f.engineAt(endpoint), true
	}
	if address == "docker://" || address == "docker" {
		return f.engines()[0], true
	}
	return engine{}, false
}

// IsDockerSocket tells the socket of Docker from that of a buildkitd.
func IsDockerSocket(path string) bool { return strings.HasSuffix(path, "/docker.sock") }

// missingSocket reports whether an address names a unix socket that doesn't exist.
func missingSocket(address string) bool {
	path, isSocket := strings.CutPrefix(address, "unix://")
	_, err := os.Stat(path)
	return isSocket && err != nil
}

type dialFunc = func(context.Context) (net.Conn, error)

// dialer returns where the daemon listens, and how to connect to it.
func (e engine) dialer() (string, dialFunc, error) {
	if e.err != nil {
		return "", nil, e.err
	}
	u, err := url.Parse(e.host)
	if err != nil {
		return "", nil, err
	}
	network, target := u.Scheme, u.Host
	if u.Scheme == "unix" {
		target = u.Path
	}
	dial := func(ctx context.Context) (net.Conn, error) {
		return (&net.Dialer{Timeout: patience}).DialContext(ctx, network, target)
	}
	switch {
	case network == "ssh":
		helper, err := connhelper.GetConnectionHelper(e.host)
		if err != nil {
			return "", nil, err
		}
		dial = func(ctx context.Context) (net.Conn, error) {
			// The connection outlives the call that makes it.
			return helper.Dialer(context.WithoutCancel(ctx), "", "")
		}
	case network != "unix" && network != "tcp":
		return "", nil, fmt.Errorf("the address of a Docker daemon must begin with unix://, tcp:// or ssh://")
	case network == "tcp" && e.certs != "":
		cfg, err := dockerTLS(u.Hostname(), e)
		if err != nil {
			return "", nil, err
		}
		dial = func(ctx context.Context) (net.Conn, error) {
			return (&tls.Dialer{NetDialer: &net.Dialer{Timeout: patience}, Config: cfg}).DialContext(ctx, network, target)
		}
	}
	return target, dial, nil
}

// inDocker connects to the BuildKit of the Docker daemon that dial reaches.
func inDocker(ctx context.Context, target string, dial dialFunc) (*Conn, error) {
	// Dial once first, because gRPC hides why it can't connect.
	probe, err := dial(ctx)
	if err != nil {
		return nil, err
	}
	_ = probe.Close()
	upgrade := func(ctx context.Context, path, proto string, meta map[string][]string) (_ net.Conn, err error) {
		c, err := dial(ctx)
		if err != nil {
			return nil, err
		}
		defer func() {
			if err != nil {
				_ = c.Close()
			}
		}()
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://docker"+path, nil)
		if err != nil {
			return nil, err
		}
		for k, vs := range meta {
			for _, v := range vs {
				req.Header.Add(k, v)
			}
		}
		req.Header.Set("Connection", "Upgrade")
		req.Header.Set("Upgrade", proto)
		_ = c.SetDeadline(time.Now().Add(patience))
		if err := req.Write(c); err != nil {
			return nil, err
		}
		r := bufio.NewReader(c)
		res, err := http.ReadResponse(r, req)
		if err != nil {
			return nil, err
		}
		if res.StatusCode != http.StatusSwitchingProtocols {
			_ = res.Body.Close()
			return nil, fmt.Errorf("the Docker daemon has no BuildKit (it answers %s)", res.Status)
		}
		_ = c.SetDeadline(time.Time{})
		return &buffered{c, r}, nil
	}
	back := func(ctx context.Context, proto string, meta map[string][]string) (net.Conn, error) {
		return upgrade(ctx, "/session", proto, meta)
	}
	c, err := ready(ctx, "docker://"+target, 2*patience,
		client.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			return upgrade(ctx, "/grpc", "h2c", nil)
		}),
		client.WithSessionDialer(back))
	if err != nil {
		return nil, err
	}
	c.way = back
	a := docker.New(dial)
	modern, err := a.Containerd(ctx)
	if err != nil {
		c.Close()
		return nil, err
	}
	if !modern {
		c.Docker = a
	}
	return c, nil
}

// dockerTLS is the TLS configuration that docker makes from the files of a directory. Missing
// files are ignored.
func dockerTLS(host string, e engine) (*tls.Config, error) {
	dir := e.certs
	cfg := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12, InsecureSkipVerify: e.insecure}
	ca, err := limits.ReadSmall(filepath.Join(dir, "ca.pem"))
	if err == nil {
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM(ca) {
			return nil, fmt.Errorf("%s contains no PEM certificate", filepath.Join(dir, "ca.pem"))
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
	switch {
	case err == nil:
		cfg.Certificates = []tls.Certificate{pair}
	case !errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("cert.pem and key.pem in %s are invalid: %w", dir, err)
	}
	return cfg, nil
}

// buffered is a connection some of whose bytes were read already.
type buffered struct {
	net.Conn
	r *bufio.Reader
}

func (b *buffered) Read(p []byte) (int, error) { return b.r.Read(p) }
