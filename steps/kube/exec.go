package kube

import (
	"bufio"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/clusterform/clusterform/steps"
)

// A command in a pod talks over a WebSocket (RFC 6455), whose messages begin with the number of a channel.
// Source: k8s.io/apimachinery/pkg/util/remotecommand. The executor of client-go would link all types of the API.
const (
	stdin, stdout, stderr, result, resize, endOfInput = 0, 1, 2, 3, 4, 255

	opContinue, opBinary, opClose, opPing, opPong = 0, 2, 8, 9, 10
)

// Exec returns the request that starts a command in a container. Attach talks to its stream.
func Exec(pod Ref, container string, command []string, terminal bool) steps.Ask {
	options := url.Values{"container": {container}, "command": command, "stdin": {"true"}, "stdout": {"true"},
		"stderr": {fmt.Sprint(!terminal)}, "tty": {fmt.Sprint(terminal)}}
	return steps.Ask{Path: "/api/v1/namespaces/" + pod.Namespace + "/pods/" + pod.Name + "/exec?" + options.Encode(),
		Headers: map[string]string{"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
			"Sec-WebSocket-Key": rand.Text()[:21] + "A==", "Sec-WebSocket-Protocol": "v5.channel.k8s.io"}}
}

// Attach passes input and output on until the command ends, and returns its exit status. size is nil without
// a terminal.
func Attach(stream io.ReadWriter, in io.Reader, out, errs io.Writer, size func() (columns, rows int)) (int, error) {
	s, done := &socket{w: stream}, make(chan struct{})
	defer close(done)
	go func() { // a read of the user's input can't be interrupted
		_, _ = io.Copy(s, in) // the command may end first
		_ = s.send(opBinary, []byte{endOfInput, stdin})
	}()
	if size != nil {
		go s.resize(size, done)
	}
	var channel byte
	var status []byte
	for r := bufio.NewReader(stream); ; {
		op, data, err := frame(r)
		if op == opBinary && len(data) > 0 {
			channel, data = data[0], data[1:]
		}
		switch {
		case err != nil || op == opClose:
			return exitStatus(status)
		case op == opPing:
			err = s.send(opPong, data)
		case op != opBinary && op != opContinue:
		case channel == stdout:
			_, err = out.Write(data)
		case channel == stderr:
			_, err = errs.Write(data)
		case channel == result:
			status = append(status, data...)
		}
		if err != nil {
			return 0, err
		}
	}
}

func exitStatus(text []byte) (int, error) {
	var status Object
	if json.Unmarshal(text, &status) != nil {
		return 0, errors.New("the connection ended before the command did")
	}
	for _, cause := range status.Items("details.causes") {
		if cause["reason"] == "ExitCode" {
			return strconv.Atoi(cause.Text("message"))
		}
	}
	if status["status"] != "Success" {
		return 0, errors.New(status.Text("message"))
	}
	return 0, nil
}

// frame reads a frame of the server.
func frame(r io.Reader) (op byte, data []byte, err error) {
	var head [2]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, nil, err
	}
	length := uint64(head[1] & 127)
	if width := map[uint64]int{126: 2, 127: 8}[length]; width > 0 {
		var long [8]byte
		_, err = io.ReadFull(r, long[8-width:])
		length = binary.BigEndian.Uint64(long[:])
	}
	if err == nil {
		data, err = io.ReadAll(io.LimitReader(r, int64(length)))
	}
	return head[0] & 15, data, err
}

// socket writes the frames of the client.
type socket struct {
	mu sync.Mutex
	w  io.Writer
}

// Write sends input.
func (s *socket) Write(p []byte) (int, error) {
	return len(p), s.send(opBinary, append([]byte{stdin}, p...))
}

func (s *socket) send(op byte, data []byte) error {
	const final, masked = 128, 128
	head := []byte{final | op, masked | byte(len(data))}
	if len(data) > 0xffff {
		head = binary.BigEndian.AppendUint64([]byte{final | op, masked | 127}, uint64(len(data)))
	} else if len(data) > 125 {
		head = binary.BigEndian.AppendUint16([]byte{final | op, masked | 126}, uint16(len(data)))
	}
	mask := []byte(rand.Text()[:4])
	out := append(head, mask...)
	for i, b := range data {
		out = append(out, b^mask[i%4])
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := s.w.Write(out)
	return err
}

// resize reports the size of the terminal whenever it changes.
func (s *socket) resize(size func() (columns, rows int), done <-chan struct{}) {
	for last := ""; ; {
		columns, rows := size()
		if now := (Object{"Width": columns, "Height": rows}).JSON(); now != last {
			last = now
			_ = s.send(opBinary, append([]byte{resize}, now...)) // the reader notices a broken connection
		}
		select {
		case <-done:
			return
		case <-time.After(250 * time.Millisecond):
		}
	}
}
