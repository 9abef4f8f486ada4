//go:build linux

package start

import (
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// Conn is a TCP connection.
type Conn interface {
	io.ReadWriteCloser
	SetDeadline(time.Time) error
}

// DialLoopback connects to the port on this container, by IPv4 or else by IPv6.
func DialLoopback(to rules.Address, _ time.Time) (Conn, error) {
	c, err := connect(syscall.AF_INET, &syscall.SockaddrInet4{Port: to.Port, Addr: [4]byte{127, 0, 0, 1}})
	if err == nil {
		return c, nil
	}
	six := &syscall.SockaddrInet6{Port: to.Port, Addr: [16]byte{15: 1}}
	if c, other := connect(syscall.AF_INET6, six); other == nil {
		return c, nil
	}
	return nil, err
}

func connect(family int, to syscall.Sockaddr) (Conn, error) {
	fd, err := syscall.Socket(family, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err == nil {
		err = syscall.Connect(fd, to)
	}
	if err == nil {
		err = syscall.SetNonblock(fd, true) // only such a file has deadlines
	}
	if err != nil {
		return nil, err // the program ends soon, and closes the socket
	}
	return os.NewFile(uintptr(fd), "connection"), nil
}

// ask connects once. Over HTTP, it also wants a status from 200 to 399.
func (p Parts) ask(to rules.Address, deadline time.Time) error {
	c, err := p.Dial(to, deadline)
	if err != nil {
		return err
	}
	defer c.Close()
	if to.Path == "" {
		return nil
	}
	_ = c.SetDeadline(deadline) // sockets support it
	request := "GET " + to.Path + " HTTP/1.1\r\nHost: " + to.String() + "\r\nAccept: */*\r\nConnection: close\r\n\r\n"
	if _, err := io.WriteString(c, request); err != nil {
		return err
	}
	first := make([]byte, len("HTTP/1.1 200"))
	if _, err := io.ReadFull(c, first); err != nil {
		return rules.Error("no answer: " + err.Error())
	}
	// Servers log an error if the client leaves before the end.
	_ = c.SetDeadline(time.Now().Add(time.Second))
	_, _ = io.CopyN(io.Discard, c, 1<<20)
	switch version, status, _ := strings.Cut(string(first), " "); {
	case !strings.HasPrefix(version, "HTTP/"):
		return rules.Error("it doesn't speak HTTP")
	case status < "200" || status > "399":
		return rules.Error("status " + status)
	}
	return nil
}

// address replaces the variables in a text. wanted is false if nothing is left.
func address(spec rules.Spec, text string) (to rules.Address, wanted bool) {
	words, failure := spec.Expand([]string{text}, rules.Container{Lookup: variable, Read: readValue})
	if failure != nil {
		fail(failure.Status, "the address "+text+": "+failure.Text)
	}
	value := strings.Join(words, "")
	to, valid := rules.ParseAddress(value)
	if !valid && value != "" && !strings.HasPrefix(value, "sqlite") { // the value may have a password
		fail(rules.StatusMissing, "the address "+text+" is neither HOST:PORT nor a URL with a known port")
	}
	return to, valid
}

// check is the health check, whose time the container engine limits.
func (p Parts) check(spec rules.Spec, text string) {
	to, _ := address(spec, text)
	if err := p.ask(to, time.Time{}); err != nil {
		fail(1, to.String()+": "+err.Error())
	}
	syscall.Exit(0)
}

// wait ends the program unless an address answers in time.
func (p Parts) wait(spec rules.Spec, w rules.Wait) {
	const attempt, pause = 5 * time.Second, 250 * time.Millisecond
	to, wanted := address(spec, w.Address)
	limit := time.Duration(w.Seconds) * time.Second
	for began, said := time.Now(), false; wanted; time.Sleep(pause) {
		err := p.ask(to, time.Now().Add(min(attempt, max(limit-time.Since(began), time.Second))))
		switch {
		case err == nil:
			return
		case time.Since(began) >= limit:
			fail(rules.StatusUnavailable, to.String()+" isn't ready after "+limit.String()+": "+err.Error())
		case !said:
			said = true
			say("waiting for " + to.String() + ", at most " + limit.String() + ": " + err.Error())
		}
	}
}
