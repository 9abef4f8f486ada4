//go:build !unix

package control

import (
	"context"
	"errors"
	"io"
	"net"
)

// Only unix systems hand over open files, which the protocol needs.
var errNone = errors.New("this system has no shared connections")

type message struct{}

func alive() message                    { return message{} }
func session(string) message            { return message{} }
func connection(string, uint32) message { return message{} }

type passenger struct{}

func request(context.Context, string, message) (*passenger, error) { return nil, errNone }
func (*passenger) carry(io.ReadWriter, io.Writer) (uint32, bool)   { return 0, false }
func (*passenger) finish()                                         {}
func (*passenger) end()                                            {}
func pair() (near, far net.Conn, err error)                        { return nil, nil, errNone }
