package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Read answers the queries: those of the shell in one message, those of the
// network meanwhile through the same connection.
func (h *lane) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	h.count.reads.Add(1)
	h.last = qs
	r, err := h.read(ctx, qs)
	if _, ok := errors.AsType[*LostError](err); ok && ctx.Err() == nil {
		// Reading twice does no harm.
		r, err = h.read(ctx, qs)
	}
	return r, err
}

// readTimeout is how long a read may take beyond the times its queries allow
// themselves: a file system that hangs must not hang the run.
const readTimeout = 2 * time.Minute

// limitRead bounds the commands of a message with queries, and a context by the time that they may take.
func (h *lane) limitRead(ctx context.Context, m *steps.Message, qs []plan.Query) (context.Context, context.CancelFunc) {
	set := h.all.o.ReadTimeout
	if set > 0 {
		m.LimitOutputs(set)
	}
	limit := cmp.Or(set, readTimeout)
	for _, q := range qs {
		if o, ok := q.(steps.Output); ok {
			limit += cmp.Or(o.Timeout, set, steps.OutputTimeout)
		}
	}
	return context.WithTimeoutCause(ctx, limit,
		fmt.Errorf("it didn't answer within %s: %w", limit, context.DeadlineExceeded))
}

func (h *lane) read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	if h.machine != nil {
		return h.readMachine(ctx, qs)
	}
	var remote []plan.Query
	for _, q := range qs {
		if steps.Remote(q) {
			remote = append(remote, q)
		}
	}
	if _, err := h.current(ctx); err != nil {
		return plan.Reading{}, err
	}
	finish := h.route.Start(ctx, remote)
	reading, err := h.shell(ctx, qs)
	if err != nil {
		return plan.Reading{}, err
	}
	network, err := finish()
	if err != nil {
		return plan.Reading{}, err
	}
	if reading.Facts == nil {
		reading.Facts = plan.Facts{}
	}
	maps.Copy(reading.Facts, network)
	if err := h.retryRefused(ctx, remote, reading.Facts); err != nil {
		return plan.Reading{}, err
	}
	return reading, h.askMovedDaemons(ctx, remote, reading.Facts)
}

// askMovedDaemons repeats queries to daemons that listen at another address, according to the
// other answers. It costs nothing if there are none.
func (h *lane) askMovedDaemons(ctx context.Context, qs []plan.Query, f plan.Facts) error {
	var moved []plan.Query
	meant := map[string]string{}
	for _, q := range qs {
		if http, ok := q.(steps.HTTP); ok {
			if at, ok := http.Where(f); ok {
				moved, meant[at.Key()] = append(moved, at), q.Key()
			}
		}
	}
	got, err := h.route.Read(ctx, moved)
	for key, fact := range got.Facts {
		f[meant[key]] = fact
	}
	return err
}

// ahead is a reading that came with the lock.
type ahead struct {
	key     string
	reading plan.Reading
	at      time.Time
}

// fresh is how long a reading that came with the lock stands for one made now.
const fresh = 10 * time.Second

func keys(qs []plan.Query) string {
	var b strings.Builder
	for _, q := range qs {
		b.WriteString(q.Key())
		b.WriteByte(0)
	}
	return b.String()
}

// shell answers the queries that the shell is asked.
func (h *lane) shell(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	if a := h.ahead; a != nil {
		h.ahead = nil
		if a.key == keys(qs) && time.Since(a.at) < fresh {
			return a.reading, nil
		}
	}
	compile := steps.CompileRead
	if h.holder != nil {
		compile = h.seen.CompileRead
	}
	m, decode := compile(qs, h.all.paths.Ledger)
	rctx, cancel := h.limitRead(ctx, &m, qs)
	defer cancel()
	doing := fmt.Sprintf("answering %d queries", len(qs))
	if len(qs) == 1 {
		doing = "answering a query"
	}
	rs, err := h.do(rctx, doing, nil, m, true, nil)
	if err != nil {
		return plan.Reading{}, err
	}
	reading, err := decode(rs)
	if err != nil {
		return plan.Reading{}, fmt.Errorf("%s could not be read: %w", h.name, err)
	}
	return reading, nil
}
