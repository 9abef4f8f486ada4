//go:build linux

package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// notYet is a failure that may end when the app has started.
type notYet struct{ error }

// outside stands for the address of the container: a server that listens on all addresses answers
// there, and one that listens on localhost doesn't. It is an address that nobody would configure.
const outside = "127.183.94.211"

// ask connects to the app once, and sends the request if the test has one.
func (t test) ask(deadline time.Time) error {
	c, err := t.dial(outside, deadline)
	if err != nil {
		return notYet{t.refused(deadline)}
	}
	defer c.Close()
	if t.path == "" {
		return nil
	}
	if err := c.SetDeadline(deadline); err != nil {
		return err
	}
	// HTTP/1.0 has no chunks, and the answer ends with the connection. Package net/http would
	// double the size of this program.
	_, sent := fmt.Fprintf(c, "GET %s HTTP/1.0\r\nHost: %s\r\nConnection: close\r\n\r\n", t.path, t.host)
	answer, read := io.ReadAll(io.LimitReader(c, 16<<20))
	if len(answer) == 0 {
		if errors.Is(errors.Join(sent, read), os.ErrDeadlineExceeded) {
			return notYet{fmt.Errorf("port %d accepts connections, but doesn't answer", t.port)}
		}
		return notYet{fmt.Errorf("port %d closes connections without an answer", t.port)}
	}
	if err := t.judge(string(answer)); err != nil {
		return err
	}
	_, err = io.WriteString(t.answer, essence(string(answer)))
	return err
}

// essence leaves out the headers that differ between two equal servers, such as dates and cookies.
func essence(answer string) string {
	head, body, _ := strings.Cut(answer, "\r\n\r\n")
	var kept []string
	for i, line := range strings.Split(head, "\r\n") {
		name, _, _ := strings.Cut(strings.ToLower(line), ":")
		if i == 0 || name == "content-type" || name == "location" {
			kept = append(kept, line)
		}
	}
	return strings.Join(append(kept, "", body), "\n")
}

func (t test) dial(host string, deadline time.Time) (net.Conn, error) {
	d := net.Dialer{Deadline: deadline.Add(time.Second)}
	return d.Dial("tcp", net.JoinHostPort(host, strconv.Itoa(t.port)))
}

// judge accepts the statuses that health checks accept.
func (t test) judge(answer string) error {
	head, body, _ := strings.Cut(answer, "\r\n\r\n")
	var major, minor, status int
	if _, err := fmt.Sscanf(head, "HTTP/%d.%d %d", &major, &minor, &status); err != nil {
		return fmt.Errorf("port %d doesn't speak HTTP: it answers %.60q", t.port, answer)
	}
	wrong := fmt.Errorf("%s answers with status %d: %.200q", t.path, status, body)
	switch {
	case status >= 502 && status <= 504:
		return notYet{wrong}
	case status < 200 || status > 399:
		return wrong
	case !strings.Contains(body, t.contains):
		return fmt.Errorf("the answer of %s doesn't contain %q: %.200q", t.path, t.contains, body)
	}
	return nil
}

// refused says where the app listens instead.
func (t test) refused(deadline time.Time) error {
	for _, local := range []string{"127.0.0.1", "::1"} {
		if c, err := t.dial(local, deadline); err == nil {
			c.Close()
			return fmt.Errorf("port %d only answers on %s, which is unreachable from outside the container. "+
				"Listen on 0.0.0.0", t.port, local)
		}
	}
	open := listening()
	if slices.Contains(open, strconv.Itoa(t.port)) {
		return fmt.Errorf("port %d is open, but not on all IPv4 addresses. Listen on 0.0.0.0", t.port)
	}
	if open != nil {
		return fmt.Errorf("nothing listens on port %d, only on %s", t.port, strings.Join(open, ", "))
	}
	return fmt.Errorf("nothing listens on port %d", t.port)
}

// listening returns the open TCP ports. Source: Linux's Documentation/networking/proc_net_tcp.rst.
func listening() (ports []string) {
	const listen = "0A"
	for _, file := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(file) // it only adds to a message
		for line := range strings.Lines(string(text)) {
			f := strings.Fields(line)
			if len(f) < 4 || f[3] != listen {
				continue
			}
			_, hex, _ := strings.Cut(f[1], ":")
			if port, err := strconv.ParseUint(hex, 16, 16); err == nil {
				ports = append(ports, strconv.FormatUint(port, 10))
			}
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}
