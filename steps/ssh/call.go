package ssh

import (
	"context"
	"errors"
	"strings"

	"github.com/clusterform/clusterform/steps"
)

// request sends a request through the SSH connection or, where that is forbidden, with curl on
// the host.
func (h *lane) request(ctx context.Context, q steps.Ask) (steps.HTTPFact, error) {
	if _, err := h.current(ctx); err != nil {
		return steps.HTTPFact{}, err
	}
	if d := h.dialer(); d != nil {
		f, err := h.all.leaders.lead(q, h.all.secrets.try(forwarded(ctx, d)))
		if !errors.Is(err, errProhibited) {
			return f, err
		}
		h.noForward.Store(true)
	}
	return h.all.leaders.lead(q, h.all.secrets.try(h.curl(ctx)))
}

// text is an answer's body as a line or a few.
func text(b []byte) string {
	const most = 2000
	s := strings.TrimSpace(strings.ToValidUTF8(string(b[:min(len(b), most)]), "\uFFFD"))
	return s
}
