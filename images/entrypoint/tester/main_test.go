//go:build linux

package main

import (
	"net"
	"strings"
	"testing"
	"time"
)

func TestServerMustOutliveItsAnswer(t *testing.T) {
	l, err := net.Listen("tcp", outside+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	port := test{port: l.Addr().(*net.TCPAddr).Port, timeout: time.Minute}
	a := &app{ended: make(chan struct{})}
	if err := port.awaitAnswer(a); err != nil {
		t.Errorf("a running server fails: %v", err)
	}
	close(a.ended)
	if err := port.awaitAnswer(a); err == nil || !strings.Contains(err.Error(), "right after port") {
		t.Errorf("a server that ended gives %v", err)
	}
}
