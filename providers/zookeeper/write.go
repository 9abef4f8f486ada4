package zookeeper

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// test writes through a server. A follower that has lost its leader answers srvr as before, until syncLimit is over.
func (e *ensemble) test(host string, in plan.Input) []plan.Operation {
	s, declared := e.member(host)
	if !declared || len(e.servers) < 2 || e.mode(in.Facts) == Silent { // that one may not speak plain text
		return nil
	}
	write := steps.Tunnel{What: "a write through the ZooKeeper server on " + host, Timeout: 2 * writeLimit,
		Checks: "a write went through it"}
	write.Do = func(ctx context.Context, dial steps.Dial, _ func(string)) error {
		return inSession(ctx, dial, s.client, func(*zk.Conn) error { return nil })
	}
	return []plan.Operation{write}
}

// writeLimit lets a server miss its leader, and join it again.
const writeLimit = 20 * time.Second

// inSession does work in a new session. Opening that is a transaction of the whole ensemble which needs no permission,
// and leaves nothing behind.
func inSession(ctx context.Context, dial steps.Dial, address string, work func(*zk.Conn) error) error {
	opening, cancel := context.WithTimeout(ctx, writeLimit)
	defer cancel()
	first, err := dial(opening, "tcp", address) // the client would try forever, also if the host forwards no connections
	if err != nil {
		return err
	}
	first.Close()
	connect := func(network, _ string, _ time.Duration) (net.Conn, error) { return dial(ctx, network, address) }
	conn, events, err := zk.Connect([]string{"127.0.0.1"}, 4*time.Second, zk.WithDialer(connect), // resolves no name
		zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Close)()
	for {
		select {
		case event := <-events:
			if event.State == zk.StateHasSession {
				return work(conn)
			}
		case <-opening.Done():
			return errors.New("it opens no session, so it doesn't reach a quorum of its peers")
		}
	}
}
