package builder

import (
	"bytes"
	"cmp"
	"runtime"
	"slices"
	"strings"
	"sync"
)

// supervise starts the daemon and waits for its end. The kernel ends it when the
// thread that started it ends, so this goroutine keeps its thread.
func (d *daemon) supervise(started chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := d.cmd.Start()
	started <- err
	if err != nil {
		return
	}
	_ = d.cmd.Wait()
	close(d.done)
}

// tail keeps the end of what is written to it.
type tail struct {
	mu  sync.Mutex
	buf []byte
	max int
}

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf = append(t.buf, p...)
	t.buf = slices.Delete(t.buf, 0, max(0, len(t.buf)-t.max))
	return len(p), nil
}

// last is the line that says best what went wrong: the first that begins with a
// program's name after which only a trace follows, or else the last one.
func (t *tail) last() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := "it said nothing"
	for line := range bytes.Lines(t.buf) {
		l := strings.TrimSpace(string(line))
		if strings.HasPrefix(l, "buildkitd: ") {
			return l
		}
		text = cmp.Or(l, text)
	}
	return text
}
