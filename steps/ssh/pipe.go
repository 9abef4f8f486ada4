package ssh

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
	"github.com/clusterform/clusterform/steps/ssh/session"
)

// pipeLines is how many lines a failed Pipe shows.
const pipeLines = 10

// pipe carries out a Pipe. A stop of the run ends it, because it may take hours.
func (r *run) pipe(ctx context.Context, at api.Spot, o steps.Pipe) error {
	began := time.Now()
	work, end := r.untilStop(ctx)
	defer end(nil)
	var mu sync.Mutex
	var said []string
	say := func(line string) {
		mu.Lock()
		defer mu.Unlock()
		said = append(said[max(0, len(said)+1-pipeLines):], line)
		r.On(plan.Progress{Step: at.Step, Op: at.Op, Line: line})
	}
	ownIn, peerOut := io.Pipe()
	peerIn, ownOut := io.Pipe()
	peer := make(chan error)
	go func() { peer <- r.h.all.pipeEnd(work, o.Peer, o.PeerScript, peerIn, peerOut, say) }()
	err := r.h.all.pipeEnd(work, r.h.name, o.Script, ownIn, ownOut, say)
	err = errors.Join(err, <-peer)
	r.Outcomes[at.Step].Elapsed += time.Since(began)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		r.Outcomes[at.Step].Output = strings.Join(said, "\n")
		r.Fail(at, err)
	default:
		r.Succeed(at)
	}
	return nil
}

// pipeEnd runs one script of a Pipe. It drops what the profile of the login prints before the script.
func (l *Lanes) pipeEnd(ctx context.Context, host, script string, in io.ReadCloser, out io.WriteCloser,
	say func(string)) error {
	marker := session.Nonce()
	printed, stdout := io.Pipe()
	var forwarding sync.WaitGroup
	forwarding.Go(func() {
		forwardAfter(marker, printed, out)
		out.Close()
	})
	line := session.Invocation("export LC_ALL=C; echo " + marker + "\n" + script)
	status, err := l.Execute(ctx, host, line, Terminal{In: in, Out: stdout, Err: &lineWriter{say: say}})
	in.Close()
	stdout.Close()
	forwarding.Wait()
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", host, err)
	case status != 0:
		return fmt.Errorf("the command on %s ended with status %d", host, status)
	}
	return nil
}

// forwardAfter copies what follows the line that ends with a marker. It reads to the end even if nobody takes the
// bytes, because a blocked sender wouldn't notice the end of its own input.
func forwardAfter(marker string, from io.Reader, to io.Writer) {
	rest := bufio.NewReader(from)
	for {
		line, err := rest.ReadString('\n')
		if err != nil || strings.HasSuffix(line, marker+"\n") {
			break
		}
	}
	_, _ = io.Copy(to, rest) // the exit statuses tell of a failure
	_, _ = io.Copy(io.Discard, rest)
}

// lineWriter reports lines. Of those that overwrite each other on a terminal, it reports one per second.
type lineWriter struct {
	say  func(string)
	line []byte
	last time.Time
}

func (w *lineWriter) Write(p []byte) (int, error) {
	const longest = 4096
	for _, b := range p {
		if b != '\n' && b != '\r' {
			w.line = append(w.line[:min(len(w.line), longest)], b)
			continue
		}
		text := strings.Join(strings.Fields(string(w.line)), " ")
		w.line = w.line[:0]
		if text != "" && (b == '\n' || time.Since(w.last) >= time.Second) {
			w.last = time.Now()
			w.say(text)
		}
	}
	return len(p), nil
}
