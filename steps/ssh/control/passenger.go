package control

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"syscall"

	"golang.org/x/crypto/ssh"
)

// The messages of PROTOCOL.mux that are used, and its version.
const (
	hello         = 0x00000001
	newSession    = 0x10000002
	areYouAlive   = 0x10000004
	newForwarding = 0x10000008
	denied        = 0x80000002
	failure       = 0x80000003
	exited        = 0x80000004
	isAlive       = 0x80000005
	opened        = 0x80000006
	version       = 4
)

// message asks for something that takes over the given number of files: standard input, output
// and errors.
type message struct {
	body  []byte
	files int
}

// alive asks the client itself, not the host.
func alive() message {
	return message{body: ssh.Marshal(struct{ Type, ID uint32 }{areYouAlive, 0})}
}

func session(command string) message {
	return message{files: 3, body: ssh.Marshal(struct {
		Type, ID                uint32
		Reserved                string
		TTY, X11, Agent, System uint32
		Escape                  uint32
		Terminal, Command       string
	}{newSession, 0, "", 0, 0, 0, 0, 0xffffffff, "", command})}
}

// connection asks for one from the host to another. PROTOCOL.mux has the port as a string,
// but OpenSSH reads a number.
func connection(host string, port uint32) message {
	return message{files: 2, body: ssh.Marshal(struct {
		Type, ID       uint32
		Reserved, Host string
		Port           uint32
	}{newForwarding, 0, "", host, port})}
}

// passenger is a session or a connection that the client carries for us.
type passenger struct {
	conn *net.UnixConn
	stop func() bool
	// ours are the other ends of the files that it took.
	ours []*os.File
}

// request asks the client at path to carry something, until ctx ends.
func request(ctx context.Context, path string, m message) (_ *passenger, err error) {
	var d net.Dialer
	c, err := d.DialContext(ctx, "unix", path)
	if err != nil {
		return nil, err
	}
	p := &passenger{conn: c.(*net.UnixConn)}
	p.stop = context.AfterFunc(ctx, func() { c.Close() })
	defer func() {
		if err != nil {
			p.end()
		}
	}()
	if err := p.send(ssh.Marshal(struct{ Type, Version uint32 }{hello, version})); err != nil {
		return nil, err
	}
	if kind, body, err := p.receive(); err != nil {
		return nil, err
	} else if kind != hello || len(body) < 4 || binary.BigEndian.Uint32(body) != version {
		return nil, errors.New("the program that listens there isn't an OpenSSH client with a shared connection")
	}
	if err := p.send(m.body); err != nil {
		return nil, err
	}
	for i := range m.files {
		r, w, err := os.Pipe()
		if err != nil {
			return nil, err
		}
		theirs, ours := w, r
		if i == 0 {
			theirs, ours = r, w
		}
		p.ours = append(p.ours, ours)
		_, _, err = p.conn.WriteMsgUnix([]byte{0}, syscall.UnixRights(int(theirs.Fd())), nil)
		theirs.Close()
		if err != nil {
			return nil, err
		}
	}
	kind, body, err := p.receive()
	switch {
	case err != nil:
		return nil, err
	case kind == opened, kind == isAlive:
		return p, nil
	case (kind == denied || kind == failure) && len(body) > 8:
		return nil, fmt.Errorf("the shared connection can't be used: %s", body[8:])
	}
	return nil, fmt.Errorf("an unknown answer: %#x", kind)
}

func (p *passenger) send(body []byte) error {
	_, err := p.conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	return err
}

func (p *passenger) receive() (kind uint32, body []byte, err error) {
	var head [8]byte
	if _, err := io.ReadFull(p.conn, head[:]); err != nil {
		return 0, nil, err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size < 4 || size > 256<<10 {
		return 0, nil, fmt.Errorf("a message of %d bytes", size)
	}
	body = make([]byte, size-4)
	_, err = io.ReadFull(p.conn, body)
	return binary.BigEndian.Uint32(head[4:]), body, err
}

// carry moves data until the passage has ended, and returns the exit status where there is one.
func (p *passenger) carry(ch io.ReadWriter, errs io.Writer) (status uint32, ok bool) {
	defer p.end()
	go func() {
		_, _ = io.Copy(p.ours[0], ch)
		p.ours[0].Close()
	}()
	var all sync.WaitGroup
	for i, to := range []io.Writer{ch, errs}[:len(p.ours)-1] {
		all.Go(func() { _, _ = io.Copy(to, p.ours[i+1]) })
	}
	all.Wait()
	for {
		kind, body, err := p.receive()
		if err != nil {
			return 0, false
		}
		if kind == exited && len(body) >= 8 {
			return binary.BigEndian.Uint32(body[4:]), true
		}
	}
}

// finish waits until the host has ended a session that says nothing, and is free for the next.
func (p *passenger) finish() {
	p.ours[0].Close()
	_, _ = io.Copy(io.Discard, p.conn)
	p.end()
}

func (p *passenger) end() {
	p.stop()
	p.conn.Close()
	for _, f := range p.ours {
		f.Close()
	}
}

// pair makes two ends of one connection, which hold what is written until it is read.
func pair() (near, far net.Conn, err error) {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, err
	}
	var ends [2]net.Conn
	for i, fd := range fds {
		syscall.CloseOnExec(fd)
		f := os.NewFile(uintptr(fd), "shared connection")
		c, e := net.FileConn(f)
		f.Close()
		ends[i], err = c, errors.Join(err, e)
	}
	return ends[0], ends[1], err
}
