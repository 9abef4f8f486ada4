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
	mu  sync.Mutex
	dir string
	got map[string]*fetched // by path and lanes
}

type fetched struct {
	once sync.Once
	up   *steps.Upload
	err  error
}

func (r *relays) of(o steps.Relay) *fetched {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := strings.Join(o.Lanes, "\x00") + "\x00" + o.From
	if r.got == nil {
		r.got = map[string]*fetched{}
	}
	if r.got[key] == nil {
		r.got[key] = &fetched{}
	}
	return r.got[key]
}

// drop forgets a failed attempt, so that the next lane tries again.
func (r *relays) drop(f *fetched) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for k, v := range r.got {
		if v == f {
			delete(r.got, k)
		}
	}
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
	r.dir, r.got = "", nil
}

// relay turns the relays of a batch into uploads of what it fetched from other
// lanes, and its borrowers into what they become. failed has what went wrong, by step.
func (h *lane) relay(ctx context.Context, b plan.Batch, on func(step int, text string)) (failed map[int]error, err error) {
	failed = map[int]error{}
	for i, st := range b.Steps {
		for j, op := range st.Ops {
			if o, ok := op.(steps.Borrower); ok {
				made, err := h.borrow(ctx, o)
				switch {
				case ctx.Err() != nil:
					return nil, context.Cause(ctx)
				case err != nil:
					failed[i] = err
				default:
					st.Ops[j] = made
				}
				continue
			}
			o, ok := op.(steps.Relay)
			if !ok {
				continue
			}
			on(i, "the file "+path.Base(o.From)+" of "+strings.Join(o.Lanes, " or "))
			f := h.all.relays.of(o)
			f.once.Do(func() { f.up, f.err = h.all.fetch(ctx, o) })
			switch {
			case ctx.Err() != nil:
				return nil, context.Cause(ctx)
			case f.err != nil:
				h.all.relays.drop(f)
				failed[i] = f.err
			default:
				st.Ops[j] = steps.WriteFile{Path: o.Path, Mode: o.Mode, Upload: f.up}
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
	if err := c.get(ctx, o.DigestPath(), &text); err != nil {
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
	if err := c.get(ctx, o.From, io.MultiWriter(f, sum)); err != nil {
		return nil, err
	}
	n, err := f.Seek(0, io.SeekCurrent)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != digest {
		return nil, fmt.Errorf("it has the SHA-256 %s, and %s says %s", got, path.Base(o.DigestPath()), digest)
	}
	return &steps.Upload{Local: local, Digest: digest, Size: n}, nil
}
