package dial

import (
	"context"
	"net"
	"os"
	"testing"
	"time"
)

// Two hosts wait for the connection to their jump host; the one that makes it gives up,
// which is not the other's failure.
func TestJumpIsCalledOff(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	accepted := make(chan net.Conn, 10)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			accepted <- c // and says nothing
		}
	}()
	d := New(Options{})
	defer d.Close()
	reach := func(ctx context.Context) <-chan error {
		ended := make(chan error, 1)
		go func() {
			_, err := d.Dial(ctx, Spec{Name: "far", Address: "far", ProxyJump: l.Addr().String(), KnownHosts: []string{os.DevNull}, ConfigFile: "none"})
			ended <- err
		}()
		return ended
	}
	one, giveUp := context.WithCancel(t.Context())
	two, end := context.WithCancel(t.Context())
	defer end()
	reach(one)
	<-accepted
	ended := reach(two)
	time.Sleep(200 * time.Millisecond)
	giveUp()
	select {
	case <-accepted:
	case err := <-ended:
		t.Errorf("the other host was given up as well: %v", err)
	}
}
