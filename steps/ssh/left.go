package ssh

import (
	"cmp"
	"context"
	"errors"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Join makes a host known that only a ledger remembers. The ledger has the login of whoever applied last, so that
// login only counts if the host rejects the present one.
func (l *Lanes) Join(name string, ref plan.MemberRef) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, have := l.targets[name]; have {
		return
	}
	present := l.o.loginFor(ref)
	present.Name, present.Address, present.Port = name, ref.Address, cmp.Or(ref.Port, present.Port)
	recorded := present
	recorded.User, recorded.Sudo = cmp.Or(ref.User, present.User), ref.Sudo
	// Without the rights of the recorded login, the present one couldn't remove anything.
	present.Sudo = present.Sudo || ref.Sudo || ref.User == "root" && present.User != "root"
	l.targets[name] = present
	if recorded.User != present.User || recorded.Sudo != present.Sudo {
		l.recorded[name] = recorded
	}
}

// loginFor returns the present login of a host that left. Ledgers don't name its ssh block, so the user must tell:
// it is the recorded one, or that of the only block, which a colleague may have applied as somebody else.
func (o Options) loginFor(ref plan.MemberRef) Target {
	for _, login := range o.OtherLogins {
		colleague := len(o.OtherLogins) == 1 && login.User != "" && ref.User != ""
		if login.User == ref.User || colleague {
			return login
		}
	}
	return o.Left
}

// connectOr is connect with a second login, for a host that rejects the lane's own or its sudo.
func (h *lane) connectOr(ctx context.Context, second Target) error {
	first := h.tryLogin(ctx)
	rejected, ok := errors.AsType[*plan.UnreachableError](first)
	if !ok || rejected.Step != "login" && rejected.Step != "sudo" {
		return first
	}
	h.target = second
	err := h.tryLogin(ctx)
	if also, ok := errors.AsType[*plan.UnreachableError](err); ok {
		rejected.Reason += " The login of the last apply failed too: " + also.Reason
		return rejected
	}
	return err
}

// tryLogin connects, and waits until the shell answers.
func (h *lane) tryLogin(ctx context.Context) error {
	if err := h.connect(ctx); err != nil {
		return err
	}
	nothing := steps.Message{Items: []steps.Item{{Script: ":"}}}
	_, err := h.do(ctx, "starting a shell", nil, nothing, false, nil)
	return err
}
