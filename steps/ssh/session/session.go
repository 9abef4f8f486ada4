// Package session runs one long-lived POSIX sh on a host, with sudo if needed. It sends messages to the
// shell and splits its answers.
//
// It knows nothing about queries, operations or connecting, and must not import plan. Start reading at
// Start, then Session.Do.
package session

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/clusterform/clusterform/steps"
)

// Session is a shell. Do is called by one goroutine at a time; everything else
// is safe to call at any time.
type Session struct {
	client  *ssh.Client
	ch      ssh.Channel
	elevate Elevation
	nonce   string // of Hello
	writing sync.Mutex

	mu      sync.Mutex
	shell   steps.Shell
	begun   bool // the shell was asked for
	waits   bool // and waits for goOn ahead of the next message
	greeted bool
	beats   bool
	dec     *steps.Decoder
	noise   [2]tail // what came outside of answers, the end of it
	hello   []byte  // standard output before the greeting
	status  string  // how the shell ended, "" while it runs or when nobody said
	err     error   // why the session is of no use any more
	changed chan struct{}
	open    int // streams still open
}

// EndedError says that the shell is gone, or never was one.
type EndedError struct {
	Status string // "status 127", "signal KILL", "" when not told
	Said   string // the end of what it printed outside of answers
	// Greeted: it had been a shell.
	Greeted bool
	Err     error
}

func (e *EndedError) Error() string {
	text := "the shell on the host ended"
	if !e.Greeted {
		text = "no POSIX shell answered"
	}
	if e.Status != "" {
		text += " (" + e.Status + ")"
	}
	if e.Said != "" {
		text += ": " + e.Said
	}
	return text
}
func (e *EndedError) Unwrap() error { return e.Err }

func (s *Session) requests(reqs <-chan *ssh.Request) {
	for r := range reqs {
		text := ""
		switch {
		case r.Type == "exit-status" && len(r.Payload) >= 4:
			text = fmt.Sprintf("status %d", binary.BigEndian.Uint32(r.Payload))
		case r.Type == "exit-signal" && len(r.Payload) >= 4:
			if n := int(binary.BigEndian.Uint32(r.Payload)); n <= len(r.Payload)-4 {
				text = "signal " + string(r.Payload[4:4+n])
			}
		}
		if text != "" {
			s.mu.Lock()
			s.status = text
			s.mu.Unlock()
		}
		if r.WantReply {
			_ = r.Reply(false, nil)
		}
	}
}

func (s *Session) read(stream int, r io.Reader) {
	buf := make([]byte, 64<<10)
	for {
		n, err := r.Read(buf)
		s.mu.Lock()
		if n > 0 {
			s.take(stream, buf[:n])
		}
		if err != nil {
			// Only when both streams ended is everything known that the
			// shell said.
			if s.open--; s.open == 0 {
				s.endLocked(err)
			}
			s.wake()
			s.mu.Unlock()
			return
		}
		s.mu.Unlock()
	}
}

func (s *Session) take(stream int, p []byte) {
	if stream == 0 && !s.greeted {
		s.noise[0].add(p)
		s.hello = append(s.hello, p...)
		sh, rest, ok := steps.FindHello(s.nonce, s.hello)
		if !ok {
			// A profile may print for ever; a greeting fits in the end.
			if over := len(s.hello) - 1<<16; over > 1<<16 {
				s.hello = append([]byte(nil), s.hello[over:]...)
			}
			return
		}
		s.greeted, s.shell, s.hello = true, sh, nil
		s.noise[0] = tail{}
		s.wake()
		p = append([]byte(nil), rest...)
	}
	if s.dec == nil {
		s.noise[stream].add(p)
		s.wake()
		return
	}
	if stream == 1 {
		s.noise[1].add(p)
		if !s.greeted {
			s.wake() // sudo may be asking
		}
	}
	feed := s.dec.Stdout
	if stream == 1 {
		feed = s.dec.Stderr
	}
	done, err := feed(p)
	if err != nil {
		s.err = err
	}
	if done || err != nil {
		s.wake()
	}
	if done {
		s.dec = nil
		s.noise[1] = tail{}
	}
}

func (s *Session) wake() {
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *Session) endLocked(err error) {
	if s.err != nil {
		return
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	said := s.noise[1].String()
	if !s.greeted {
		said = strings.TrimSpace(said + "\n" + s.noise[0].String())
	}
	s.err = &EndedError{Status: s.status, Said: clean(said, s.nonce), Greeted: s.greeted, Err: err}
}

// lost gives the reason of a failed write: what the shell said before it went
// tells more than that it is gone.
func (s *Session) lost(err error) error {
	deadline := time.After(2 * time.Second)
	for {
		s.mu.Lock()
		changed, have := s.changed, s.err
		s.mu.Unlock()
		if have != nil {
			return have
		}
		select {
		case <-changed:
		case <-deadline:
			return err
		}
	}
}

// Err says why the session cannot be used any more, nil while it can.
func (s *Session) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// Shell says which process it is, once it has answered.
func (s *Session) Shell() (steps.Shell, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.shell, s.greeted
}

// Do sends a message and waits for the answer. before is sent ahead of it as it
// stands (Lock). open says that the message holds nothing secret and may be seen
// on the host in the arguments of a process. An error means the session is
// lost, or ctx ended; results hold what was answered until then.
func (s *Session) Do(ctx context.Context, before []byte, m steps.Message, open bool, on *steps.Watch) ([]steps.Result, error) {
	nonce := Nonce()
	dec := steps.NewDecoder(nonce, len(m.Items), on)
	dec.Keep(m.Keep)
	s.mu.Lock()
	if s.err != nil {
		defer s.mu.Unlock()
		return nil, s.err
	}
	s.dec = dec
	begun, waits := s.begun, s.waits
	s.begun, s.waits = true, false
	s.mu.Unlock()

	text := append(before, m.Encode(nonce)...)
	if waits {
		text = append([]byte(goOn), text...)
	}
	if !begun {
		var first []byte
		if open {
			first = text
		}
		sent, err := s.begin(ctx, first)
		if err != nil {
			return nil, err
		}
		if sent {
			text = nil
			s.mu.Lock()
			s.waits = true
			s.mu.Unlock()
		}
	}
	wrote := make(chan error, 1)
	go func() {
		wrote <- s.write(text)
	}()
	for {
		s.mu.Lock()
		changed, err, done := s.changed, s.err, s.dec != dec
		s.mu.Unlock()
		switch {
		case done:
			return dec.Results(), nil
		case err != nil:
			return dec.Results(), err
		}
		select {
		case <-changed:
		case err := <-wrote:
			if err != nil {
				return dec.Results(), s.lost(err)
			}
			wrote = nil
		case <-ctx.Done():
			// The caller gets no more answers, and late output would be taken for an answer to
			// the next message.
			s.mu.Lock()
			defer s.mu.Unlock()
			s.dec = nil
			if s.err == nil {
				s.err = context.Cause(ctx)
			}
			return dec.Results(), context.Cause(ctx)
		}
	}
}

func (s *Session) write(text []byte) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	_, err := s.ch.Write(text)
	return err
}

// Beat sends the shell an empty line from now on, every so often until the session
// ends, so that the host can tell that somebody is there. It comes after a Do that
// was not open: a shell that waits to go on would take the line for that.
func (s *Session) Beat(every time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.beats {
		return
	}
	s.beats = true
	go func() {
		t := time.NewTicker(every)
		defer t.Stop()
		for {
			s.mu.Lock()
			changed, err := s.changed, s.err
			s.mu.Unlock()
			if err != nil {
				return
			}
			select {
			case <-changed:
			case <-t.C:
				_ = s.write([]byte("\n")) // the end of the session shows in err
			}
		}
	}()
}

// Close ends the session: the shell reads the end of its input and goes. A message that
// is still being sent ends with the channel: a host that hangs may never take the rest.
func (s *Session) Close() error {
	if s.writing.TryLock() {
		_ = s.ch.CloseWrite()
		s.writing.Unlock()
	}
	return s.ch.Close()
}

// framing is what frames the answers of a shell; see steps.Decoder.
var framing = regexp.MustCompile(`[0-9a-f]{32}:[a-z](:[0-9]+)*`)

// clean makes words of a host fit for a message: no markers, no blank lines.
func clean(text string, markers ...string) string {
	text = framing.ReplaceAllString(text, "")
	for _, m := range markers {
		text = strings.ReplaceAll(text, m, "")
	}
	var out []string
	for l := range strings.SplitSeq(strings.ToValidUTF8(text, "?"), "\n") {
		if l = strings.TrimSpace(l); l != "" && l != ":h" {
			out = append(out, l)
		}
	}
	return strings.Join(out[max(0, len(out)-8):], "\n")
}

// tail keeps the last bytes of a stream.
type tail struct{ b []byte }

func (t *tail) add(p []byte) {
	const keep = 4 << 10
	t.b = append(t.b, p[max(0, len(p)-keep):]...)
	t.b = slices.Delete(t.b, 0, max(0, len(t.b)-keep))
}

func (t *tail) String() string { return string(t.b) }
