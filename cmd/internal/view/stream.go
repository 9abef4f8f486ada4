package view

import (
	"io"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan/secret"
)

// Stream is an output with what is known about the reader's end of it.
type Stream struct {
	// TTY says that a person watches: lines may be rewritten in place.
	TTY bool
	// Color says that escape sequences for colour are welcome.
	Color bool
	// Columns returns the width in character cells, 0 if it is unknown. It is called each time,
	// because windows are resized.
	Columns func() int
	// Lent reports whether another process has the terminal, as a ProxyCommand that asks. May be nil.
	Lent func() bool
	// Secrets are taken out of everything that is written; see SetSecrets.
	Secrets *secret.Set

	w      io.Writer
	screen *screen
}

// screen is shared by the streams of a process: both may write to the same terminal, where one
// must not write into the live region of the other.
type screen struct {
	mu    sync.Mutex
	owner *Stream  // whose live region is shown, nil for none
	rows  []string // of the region, as drawn
	// asks: the last text didn't end its line, so it is a question that the region must not replace.
	asks bool
}

// NewStream writes to w. The caller sets TTY if w is a terminal.
func NewStream(w io.Writer) *Stream { return &Stream{w: w, screen: &screen{}} }

// NewStreams makes the two outputs of a process.
func NewStreams(stdout, stderr io.Writer) (out, err *Stream) {
	out, err = NewStream(stdout), NewStream(stderr)
	err.screen = out.screen
	return out, err
}

// Print writes text, without the secrets in it, above the live region. Write
// errors are dropped: the reader has gone (a closed pager), which must not stop
// a run on hosts.
func (s *Stream) Print(text string) { s.show(text, (*secret.Set).Redact) }

// Redact hides the stream's secrets in a text for another destination.
func (s *Stream) Redact(text string) string {
	s.screen.mu.Lock()
	defer s.screen.mu.Unlock()
	return s.Secrets.Redact(text)
}

func (s *Stream) show(text string, redact func(*secret.Set, string) string) {
	if text == "" {
		return
	}
	s.screen.mu.Lock()
	defer s.screen.mu.Unlock()
	text = redact(s.Secrets, text)
	rows := s.screen.rows
	s.screen.asks = s.TTY && !strings.HasSuffix(text, "\n")
	switch o := s.screen.owner; {
	case o == nil:
		s.write(text)
	case o == s:
		// In one piece, so that nothing flickers.
		s.write(s.erase() + text + s.draw(rows))
	default:
		o.write(o.erase())
		s.write(text)
		o.write(o.draw(rows))
	}
}

func (s *Stream) write(text string) { _, _ = io.WriteString(s.w, text) }

// SetSecrets makes the stream take these secrets out from now on.
func (s *Stream) SetSecrets(set *secret.Set) {
	s.screen.mu.Lock()
	defer s.screen.mu.Unlock()
	s.Secrets = set
}

// Println writes text and a newline.
func (s *Stream) Println(text string) { s.Print(text + "\n") }

// width is the number of columns to fill; text that nobody watches is wrapped
// at a width that reads well in logs.
func (s *Stream) width() int {
	if s.Columns != nil {
		if n := s.Columns(); n > 0 {
			return max(n, 20)
		}
	}
	return 0
}

type style string

const (
	bold   style = "\x1b[1m"
	dim    style = "\x1b[2m"
	red    style = "\x1b[31m"
	green  style = "\x1b[32m"
	yellow style = "\x1b[33m"
	cyan   style = "\x1b[36m"
	reset        = "\x1b[0m"
)

// paint puts text in a style where the stream shows styles.
func (s *Stream) paint(st style, text string) string {
	if !s.Color || text == "" || st == "" {
		return text
	}
	return string(st) + text + reset
}
