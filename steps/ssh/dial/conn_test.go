package dial

import (
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
)

// busy is a connection on which the answer to a sign of life stays behind other things.
type busy struct {
	ssh.Conn
	ended chan struct{}
}

func (b busy) SendRequest(string, bool, []byte) (bool, []byte, error) {
	<-b.ended
	return false, nil, net.ErrClosed
}
func (b busy) Close() error { close(b.ended); return nil }

func TestHeardButNotAnswered(t *testing.T) {
	t.Parallel()
	here, there := net.Pipe()
	defer there.Close()
	b := busy{ended: make(chan struct{})}
	c := &Conn{Client: &ssh.Client{Conn: b}, Host: "m1", wire: newWire(here), gone: make(chan struct{})}
	go func() {
		for buf := make([]byte, 1); ; {
			if _, err := c.wire.Read(buf); err != nil {
				return
			}
		}
	}()
	const every = 500 * time.Millisecond // a busy machine holds the writer up for less than three of them
	go c.watch(every, 3)
	time.Sleep(3 * every / 2) // quiet for long enough to be asked
	for range 10 {
		_, _ = there.Write([]byte("x"))
		time.Sleep(every / 2)
	}
	if err := c.Cause(); err != nil {
		t.Errorf("given up while it talked: %v", err)
	}
	select {
	case <-b.ended:
	case <-time.After(2 * time.Minute):
		t.Error("not given up although it is silent")
	}
}

// Since OpenSSH 9.8 an address from which logins failed is refused for at least 15 seconds:
// the last attempt comes after that.
func TestPenaltyOfAnAddress(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = c.Write([]byte("Not allowed at this time\r\n"))
			c.Close()
		}
	}()
	d := New(Options{})
	defer d.Close()
	h, err := resolve(t.Context(), Spec{Name: "m1", Address: "127.0.0.1", Port: l.Addr().(*net.TCPAddr).Port, User: "root", ConfigFile: "none"})
	if err != nil {
		t.Fatal(err)
	}
	_, err = d.once(t.Context(), h, nil, false)
	var de *Error
	if !errors.As(err, &de) || !de.barred || !strings.Contains(de.Reason, "PerSourcePenalties") {
		t.Errorf("%v", err)
	}
	for _, barred := range []bool{false, true} {
		var all time.Duration
		for try := 0; ; try++ {
			wait, again := pause(try, barred)
			if all += wait; !again {
				break
			}
		}
		if barred != (all > 15*time.Second) || all > 30*time.Second {
			t.Errorf("the last attempt comes after %s", all)
		}
	}
}
