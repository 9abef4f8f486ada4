package ssh

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// TestThrough talks with a server through a host, in the middle of a batch.
func TestThrough(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = io.WriteString(c, "hello") // the reader sees what is missing
			c.Close()
		}
	}()
	talk := func(ctx context.Context, dial steps.Dial, say func(string)) error {
		c, err := dial(ctx, "tcp", l.Addr().String())
		if err != nil {
			return err
		}
		defer c.Close()
		text, err := io.ReadAll(c)
		say(string(text))
		return err
	}
	for name, c := range map[string]struct {
		config string
		do     func(context.Context, steps.Dial, func(string)) error
		limit  time.Duration
		want   string // of the error, "" for none
	}{
		"well":       {"", talk, 0, ""},
		"fails":      {"", func(context.Context, steps.Dial, func(string)) error { return errors.New("no task ran") }, 0, "no task ran. Look there."},
		"late":       {"", func(ctx context.Context, _ steps.Dial, _ func(string)) error { <-ctx.Done(); return context.Cause(ctx) }, 100 * time.Millisecond, "longer than 100ms"},
		"prohibited": {"AllowTcpForwarding no", talk, 0, "doesn't allow forwarding"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := open(t, lanes(t, startSSHD(t, c.config).target(), Options{}))
			said := ""
			out, err := h.Run(testContext(t), plan.Batch{Steps: []plan.Step{{Key: "x", Ops: []plan.Operation{
				steps.Command{Label: "before", Script: ":"}, steps.Tunnel{What: "talk", Do: c.do, Timeout: c.limit,
					Hint: "Look there."}, steps.Command{Label: "after", Script: ":"}}}}},
				func(p plan.Progress) { said += p.Last })
			if err != nil {
				t.Fatal(err)
			}
			switch o := out[0]; {
			case c.want == "" && (o.Err != nil || said != "hello"):
				t.Errorf("%+v, said %q", o, said)
			case c.want != "" && (o.Err == nil || o.Failed != 1 || !strings.Contains(o.Err.Error(), c.want)):
				t.Errorf("%+v", o)
			}
		})
	}
}
