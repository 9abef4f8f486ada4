package ssh

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
)

// bootPatience bounds one question to a host that reboots: it may vanish without closing the
// connection.
const bootPatience = 30 * time.Second

// reboot carries out a Reboot. The lock ends with the connection, and is taken again only when the
// host is back: a host that goes down while the lock is written would lose the name of its holder.
func (r *run) reboot(ctx context.Context, at api.Spot, o steps.Reboot) error {
	h := r.h
	rs, err := h.do(ctx, "asking for a reboot", nil, single("reboot", o.Script()), true, nil)
	if _, gone := errors.AsType[*LostError](err); err != nil && !gone {
		return err
	} else if err == nil && rs[0].Status != 0 {
		r.Fail(at, fmt.Errorf("the host refuses: %s", strings.TrimSpace(string(rs[0].Stderr))))
		return nil
	}
	holder := h.holder
	h.holder, h.own, h.rebooting = nil, true, true
	h.drop()
	defer func() { h.holder, h.rebooting = holder, false }()
	return r.Wait(ctx, at, o.Wait())
}

// poll reads for a wait or a call. While the host reboots, each poll has a connection of its own,
// and a failure is an answer.
func (h *lane) poll(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	if !h.rebooting {
		return h.read(ctx, qs)
	}
	defer h.drop()
	short, cancel := context.WithTimeout(ctx, bootPatience)
	defer cancel()
	got, err := h.read(short, qs)
	if err != nil && ctx.Err() == nil {
		away := steps.OutputFact{Status: 1, Stderr: []byte(strings.TrimSuffix(err.Error(), "."))}
		return plan.Reading{Facts: plan.Facts{steps.Boot.Key(): away}}, nil
	}
	return got, err
}
