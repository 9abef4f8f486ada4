package view

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/mattn/go-runewidth"
)

// The live region is the last few lines of a terminal, rewritten in place while
// ordinary lines scroll by above it.

// Live replaces the live region by lines; on anything but a terminal it does
// nothing.
func (s *Stream) Live(lines []string) { s.PrintLive("", lines) }

// PrintLive writes text above the live region and replaces the region.
func (s *Stream) PrintLive(text string, lines []string) {
	if !s.TTY {
		s.Print(text)
		return
	}
	s.screen.mu.Lock()
	defer s.screen.mu.Unlock()
	s.screen.asks = s.screen.asks && text == ""
	if o := s.screen.owner; o != nil && o != s {
		if len(lines) == 0 && text == "" {
			return // it is not ours to clear
		}
		o.write(o.erase())
	}
	s.write(s.erase() + s.Secrets.Redact(text) + s.draw(lines))
}

// Every calls f once per period. After stop has returned, it no longer does.
func Every(period time.Duration, f func()) (stop func()) {
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for tick := time.Tick(period); ; {
			select {
			case <-done:
				return
			case <-tick:
				f()
			}
		}
	})
	return sync.OnceFunc(func() { close(done); wg.Wait() })
}

// erase returns the escape sequences that remove the region from the screen. It counts rows at the
// current width, because a terminal that was made narrower has wrapped them.
func (s *Stream) erase() string {
	if s.screen.owner != s {
		return ""
	} else if s.lent() { // the cursor has moved
		s.screen.owner, s.screen.rows = nil, nil
		return ""
	}
	rows, width := 0, s.width()
	for _, l := range s.screen.rows {
		rows++
		if w := runewidth.StringWidth(l); width > 0 && w > width {
			rows += (w - 1) / width
		}
	}
	s.screen.owner, s.screen.rows = nil, nil
	return fmt.Sprintf("\r\x1b[%dA\x1b[J", rows)
}

func (s *Stream) lent() bool { return s.Lent != nil && s.Lent() }

// draw returns the region, each line cut to the width of the terminal, and
// remembers what it drew.
func (s *Stream) draw(lines []string) string {
	if len(lines) == 0 || s.screen.asks || s.lent() {
		return ""
	}
	var b strings.Builder
	width := s.width()
	rows := make([]string, 0, len(lines))
	for _, l := range lines {
		l = oneLine(s.Secrets.Redact(l))
		if width > 1 {
			l = runewidth.Truncate(l, width-1, "…")
		}
		rows = append(rows, l)
		b.WriteString(s.paint(dim, l) + "\n")
	}
	s.screen.owner, s.screen.rows = s, rows
	return b.String()
}

// oneLine makes text safe to stand in one row: control characters, and with
// them every escape sequence a host may have printed, become spaces.
func oneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f || r >= 0x80 && r < 0xa0 {
			return ' '
		}
		return r
	}, strings.TrimRight(text, "\r\n"))
}
