package rig

import (
	"context"
	"crypto/subtle"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/google/go-containerregistry/pkg/registry"
)

// Registry is a registry without TLS.
type Registry struct {
	Host   string // address:port
	Dir    string // what was pushed
	server *http.Server

	mu             sync.Mutex
	user, password string
	requests       []string // method and path
	breakUploads   int      // so many of them still end in the middle
}

// StartRegistry serves a registry on the loopback address whose layers are kept
// in dir.
func StartRegistry(dir string) (*Registry, error) { return StartRegistryAt("127.0.0.1", dir) }

// StartRegistryAt is StartRegistry on another address of the machine, with or without a port.
func StartRegistryAt(address, dir string) (*Registry, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if _, _, err := net.SplitHostPort(address); err != nil {
		address = net.JoinHostPort(address, "0")
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	quiet := log.New(io.Discard, "", 0)
	inner := registry.New(registry.WithBlobHandler(registry.NewDiskBlobHandler(dir)), registry.Logger(quiet), registry.WithReferrersSupport(true))
	r := &Registry{Host: l.Addr().String(), Dir: dir}
	r.server = &http.Server{Handler: r.guard(inner), ErrorLog: quiet, ReadHeaderTimeout: time.Minute}
	go r.server.Serve(l)
	return r, nil
}

// Stop ends it.
func (r *Registry) Stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := r.server.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return r.server.Close() // idle connections of a client that went away
}

// Require makes the registry ask for this user and password; an empty user lets everybody in.
func (r *Registry) Require(user, password string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.user, r.password = user, password
}

// BreakUploads ends the connection in the middle of the next n uploads.
func (r *Registry) BreakUploads(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.breakUploads = n
}

// Requests returns method and path of all requests since the last call.
func (r *Registry) Requests() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := r.requests
	r.requests = nil
	return out
}

func (r *Registry) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		r.mu.Lock()
		r.requests = append(r.requests, req.Method+" "+req.URL.Path)
		user, password := r.user, r.password
		broken := r.breakUploads > 0 && (req.Method == http.MethodPatch || req.Method == http.MethodPut) && req.ContentLength != 0
		if broken {
			r.breakUploads--
		}
		r.mu.Unlock()
		if user != "" {
			u, p, _ := req.BasicAuth()
			if u != user || subtle.ConstantTimeCompare([]byte(p), []byte(password)) != 1 {
				w.Header().Set("WWW-Authenticate", `Basic realm="registry"`)
				w.Header().Set("Content-Type", "application/json")
				w.WriteHeader(http.StatusUnauthorized)
				io.WriteString(w, `{"errors":[{"code":"UNAUTHORIZED","message":"authentication required"}]}`)
				return
			}
		}
		if broken {
			io.CopyN(io.Discard, req.Body, 100)
			panic(http.ErrAbortHandler) // ends the connection without an answer
		}
		next.ServeHTTP(w, req)
	})
}
