// Package balancer passes the connections of a node on to a ready API server, so that a cluster with several control
// planes needs no load balancer. It sees only encrypted bytes.
//
// It is compiled into the follower, so it imports only the standard library.
package balancer

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	interval = time.Second
	patience = 3 * time.Second
	// mostFailures is how many checks in a row a server may fail before its connections are ended. Clients would
	// notice a dead host only after 45 s, when their node already counts as lost.
	mostFailures = 3
)

// Serve takes the address to listen on, and a file with one server a line, the preferred one first.
func Serve(args []string) error {
	if len(args) != 2 {
		return errors.New("usage: balance ADDRESS FILE")
	}
	l, err := net.Listen("tcp", args[0])
	if err != nil {
		return err
	}
	return serve(context.Background(), l, args[1], interval)
}

type server struct {
	address  string
	failures int
	// alive ends with the connections that were made so far.
	alive context.Context
	end   context.CancelFunc
}

type balancer struct {
	mu      sync.Mutex
	servers []*server
}

func serve(ctx context.Context, l net.Listener, file string, interval time.Duration) error {
	b := new(balancer)
	if err := b.read(ctx, file); err != nil {
		return err
	}
	go func() {
		for ; ctx.Err() == nil; time.Sleep(interval) {
			if err := b.read(ctx, file); err != nil {
				log.Print(err)
			}
			b.check(ctx)
		}
	}()
	for {
		c, err := l.Accept()
		if err != nil {
			return err
		}
		go b.pass(c)
	}
}

// read takes the servers from the file. One that is no longer there keeps its connections.
func (b *balancer) read(ctx context.Context, file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	var list []*server
	for address := range strings.FieldsSeq(string(text)) {
		if at := slices.IndexFunc(b.servers, func(s *server) bool { return s.address == address }); at >= 0 {
			list = append(list, b.servers[at])
			continue
		}
		s := &server{address: address, failures: 1}
		s.alive, s.end = context.WithCancel(ctx)
		list = append(list, s)
	}
	b.servers = list
	return nil
}

// checker sends no credentials, and clients verify the server themselves.
var checker = &http.Client{Timeout: patience,
	Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}

// ready also accepts a server that refuses anonymous requests.
func ready(address string) bool {
	answer, err := checker.Get("https://" + address + "/readyz")
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	_, _ = io.Copy(io.Discard, answer.Body) // so that the connection is kept
	return answer.StatusCode < http.StatusInternalServerError
}

func (b *balancer) check(ctx context.Context) {
	var all sync.WaitGroup
	for _, s := range b.servers { // only this goroutine replaces the list
		all.Go(func() {
			ok := ready(s.address)
			b.mu.Lock()
			defer b.mu.Unlock()
			if s.failures++; ok {
				s.failures = 0
			}
			another := slices.ContainsFunc(b.servers, func(s *server) bool { return s.failures == 0 })
			if s.failures >= mostFailures && another {
				s.end()
				s.alive, s.end = context.WithCancel(ctx)
			}
		})
	}
	all.Wait()
}

// candidates returns the ready servers, and then the others.
func (b *balancer) candidates() (out []server) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range b.servers {
		out = append(out, *s)
	}
	slices.SortStableFunc(out, func(a, b server) int { return min(a.failures, 1) - min(b.failures, 1) })
	return out
}

func (b *balancer) pass(client net.Conn) {
	defer client.Close()
	for _, s := range b.candidates() {
		c, err := net.DialTimeout("tcp", s.address, patience)
		if err != nil {
			continue
		}
		defer context.AfterFunc(s.alive, func() { c.Close() })()
		go func() {
			_, _ = io.Copy(c, client) // either side may end the connection
			c.Close()
		}()
		_, _ = io.Copy(client, c)
		return
	}
}
