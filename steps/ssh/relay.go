package ssh

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// relays are files that were fetched from lanes for others. They are kept on the
// workstation until the lanes are closed, so that each is fetched once however
// many lanes need it.
type relays struct {
	got sync.Map // *fetched, by lanes and path

	mu  sync.Mutex
	dir string
}

type fetched struct {
	once sync.Once
	up   *steps.Upload
	err  error
}

// relayed returns a file of other lanes. After a failed attempt, the next lane tries again.
func (l *Lanes) relayed(ctx context.Context, o steps.Relay) (plan.Operation, error) {
	key := strings.Join(o.Lanes, "\x00") + "\x00" + o.From
	known, _ := l.relays.got.LoadOrStore(key, &fetched{})
	f := known.(*fetched)
	f.once.Do(func() { f.up, f.err = l.fetch(ctx, o) })
	if f.err != nil {
		l.relays.got.CompareAndDelete(key, f)
	}
	return steps.WriteFile{Path: o.Path, Mode: o.Mode, Upload: f.up}, f.err
}

func (r *relays) file(digest string) (string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dir == "" {
		dir, err := os.MkdirTemp("", "clusterform-relay-")
		if err != nil {
			return "", err
		}
		r.dir = dir
	}
	return filepath.Join(r.dir, digest), nil
}

func (r *relays) clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dir != "" {
		os.RemoveAll(r.dir)
	}
	r.dir = ""
	r.got.Clear()
}

// relay turns the relays of a batch into uploads of what it fetched from other
// lanes, its borrowers into what they become, and its programs into their bytes. failed has what
// went wrong, by step.
func (h *lane) relay(ctx context.Context, b plan.Batch, on func(step int, text string)) (failed map[int]error, err error) {
	failed = map[int]error{}
	for i, st := range b.Steps {
		for j, op := range st.Ops {
			switch o := op.(type) {
			case steps.Borrower:
				op, err = h.borrow(ctx, o)
			case steps.Relay:
				on(i, "the file "+path.Base(o.From)+" of "+strings.Join(o.Lanes, " or "))
				op, err = h.all.relayed(ctx, o)
			case steps.WriteFile:
				if steps.ProgramOf(o) == nil {
					op, err = steps.Inlined(o), nil
					break
				}
				o.Upload, err = o.Upload.Built(ctx, func(text string) { on(i, text) })
				op = o
			default:
				continue
			}
			switch {
			case ctx.Err() != nil:
				return nil, context.Cause(ctx)
			case err != nil:
				failed[i] = err
			default:
				st.Ops[j] = op
			}
		}
	}
	return failed, nil
}

// fetch gets a file from the first lane that has it.
func (l *Lanes) fetch(ctx context.Context, o steps.Relay) (*steps.Upload, error) {
	var last error
	for _, name := range o.Lanes {
		up, err := l.fetchFrom(ctx, name, o)
		if err == nil {
			return up, nil
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if last == nil || !errors.Is(err, fs.ErrNotExist) {
			last = fmt.Errorf("%s: %w", name, err)
		}
	}
	if errors.Is(last, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no %s on %s", o.From, strings.Join(o.Lanes, " or "))
	}
	return nil, fmt.Errorf("can't download %s from %w", o.From, last)
}

func (l *Lanes) fetchFrom(ctx context.Context, name string, o steps.Relay) (*steps.Upload, error) {
	h, err := l.open(ctx, name)
	if err != nil {
		return nil, err
	}
	c, err := h.transfer(ctx)
	if err != nil {
		return nil, err
	}
	defer c.close()
	var text strings.Builder
	if err := c.get(ctx, o.DigestPath(), 0, &text); err != nil {
		return nil, err
	}
	digest, _, _ := strings.Cut(strings.ToLower(strings.TrimSpace(text.String())), " ")
	if raw, err := hex.DecodeString(digest); err != nil || len(raw) != sha256.Size {
		return nil, fmt.Errorf("%s holds no SHA-256", o.DigestPath())
	}
	local, err := l.relays.file(digest)
	if err != nil {
		return nil, err
	}
	f, err := os.OpenFile(local, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	sum := sha256.New()
	n, err := c.download(ctx, o.From, io.MultiWriter(f, sum))
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != digest {
		return nil, fmt.Errorf("it has the SHA-256 %s, and %s says %s", got, path.Base(o.DigestPath()), digest)
	}
	return &steps.Upload{Local: local, Digest: digest, Size: n}, nil
}
