package swarm

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
)

// Probe is the health check of a container whose image has no client. Its arguments are a port on the
// loopback address, for HTTP a path, and for HTTPS the word https. Docker ends it when the check's timeout is over.
func Probe(args []string) error {
	if len(args) < 1 || len(args) > 3 {
		return errors.New("usage: probe PORT [PATH [SCHEME]]")
	}
	address := net.JoinHostPort("127.0.0.1", args[0])
	if len(args) == 1 {
		c, err := net.Dial("tcp", address)
		if err == nil {
			err = c.Close()
		}
		return err
	}
	r, err := http.NewRequest(http.MethodGet, append(args, "http")[2]+"://"+address+args[1], nil)
	if err != nil {
		return err
	}
	// This transport ignores the container's HTTP_PROXY, and follows no redirect. No certificate is valid for
	// the loopback address, so Mesos and Kubernetes don't verify it either.
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	answer, err := transport.RoundTrip(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode < 200 || answer.StatusCode > 399 {
		return fmt.Errorf("%s answered %s", args[1], answer.Status)
	}
	return nil
}
