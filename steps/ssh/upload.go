package ssh

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// pendingUpload is a file that a step needs on the host.
type pendingUpload struct {
	up   steps.Upload
	step int
	from int64 // bytes there already
}

// upload copies the files that a batch needs to the host, and returns their directory ("" for none). It
// skips files that the host has already, and continues partial ones. failed has the errors that affect
// only one step, such as a missing local file or a full disk.
func (h *lane) upload(ctx context.Context, b plan.Batch, on func(step int, text string)) (stage string, failed map[int]error, err error) {
	var all []pendingUpload
	var targets []string
	for i, st := range b.Steps {
		for _, op := range st.Ops {
			if w, ok := op.(steps.WriteFile); ok && w.Upload != nil && w.Content == nil && !w.Secret.IsSet() {
				all = append(all, pendingUpload{up: *w.Upload, step: i})
				targets = append(targets, w.Path)
			}
		}
	}
	if len(all) == 0 {
		return "", nil, nil
	}
	failed = map[int]error{}
	for _, w := range all {
		if _, done, err := w.up.Open(); err != nil {
			failed[w.step] = fmt.Errorf("the file to upload is unreadable: %w", err)
		} else {
			done()
		}
	}
	if len(failed) > 0 {
		return "", failed, nil
	}
	if _, err := h.current(ctx); err != nil {
		return "", nil, err
	}
	c, err := h.transfer(ctx)
	if err != nil {
		return "", nil, err
	}
	defer c.close()
	dir, err := c.stage(ctx, cmp.Or(h.stage, stageDir(c.conn.User, path.Base(h.all.paths.Dir))))
	if err != nil {
		return "", nil, fmt.Errorf("can't create a directory for uploads on %s: %w", h.name, err)
	}
	h.stage = dir
	missing, err := h.missing(ctx, all, targets)
	if err != nil {
		return "", nil, err
	}
	for _, w := range missing {
		err := h.send(ctx, c, w, on)
		var answered commandError
		switch {
		case err == nil:
		case ctx.Err() != nil:
			return "", nil, context.Cause(ctx)
		case errors.As(err, &answered):
			failed[w.step] = fmt.Errorf("the upload of %s to %s failed: %w", w.up.Local, h.stage, err)
		default:
			return "", nil, &LostError{h.name, "receiving " + w.up.Local, err}
		}
	}
	return h.stage, failed, nil
}

// missing returns the uploads that the host lacks, wholly or in part.
func (h *lane) missing(ctx context.Context, all []pendingUpload, targets []string) ([]pendingUpload, error) {
	var m steps.Message
	for i, w := range all {
		m.Items = append(m.Items, steps.Item{Name: "looking for " + w.up.Local, Script: fmt.Sprintf(`d=%s p=%s s=%s
sum() { set -- $(sha256sum); printf %%s "$1"; }
if [ -f "$p" ] && ! [ -L "$p" ] && [ "$(sum <"$p")" = "$d" ]; then echo there; exit; fi
if [ -f "$s/$d" ] && [ "$(sum <"$s/$d")" = "$d" ]; then echo there; exit; fi
if [ -f "$s/$d.part" ]; then
  n=$(wc -c <"$s/$d.part")
  if [ "$n" -gt 0 ]; then echo part "$n" "$(head -c "$n" "$s/$d.part" | sum)"; exit; fi
fi
echo absent`, steps.Quote(w.up.Digest), steps.Quote(targets[i]), steps.Quote(h.stage))})
	}
	rs, err := h.do(ctx, "looking for uploads", nil, m, false, nil)
	if err != nil {
		return nil, err
	}
	var missing []pendingUpload
	seen := map[string]bool{}
	for i, w := range all {
		f := strings.Fields(string(rs[i].Stdout))
		if seen[w.up.Digest] || len(f) > 0 && f[0] == "there" && rs[i].Status == 0 {
			continue
		}
		seen[w.up.Digest] = true
		if len(f) == 3 && f[0] == "part" {
			if n, err := strconv.ParseInt(f[1], 10, 64); err == nil && prefixDigest(w.up, n) == f[2] {
				w.from = n
			}
		}
		missing = append(missing, w)
	}
	return missing, nil
}

func prefixDigest(up steps.Upload, n int64) string {
	f, done, err := up.Open()
	if err != nil {
		return ""
	}
	defer done()
	sum := sha256.New()
	if _, err := io.Copy(sum, io.NewSectionReader(f, up.At, n)); err != nil {
		return ""
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// send uploads one file. It becomes visible under its digest when it is whole;
// the digest itself is verified on the host, on the copy that is put into place.
func (h *lane) send(ctx context.Context, c *transfer, w pendingUpload, on func(step int, text string)) error {
	local, done, err := w.up.Open()
	if err != nil {
		return err
	}
	defer done()
	rest := func() io.Reader {
		return &meter{r: io.NewSectionReader(local, w.up.At+w.from, w.up.Size-w.from), done: w.from, size: w.up.Size,
			name: path.Base(w.up.Local), at: time.Now(), on: func(t string) { on(w.step, t) }}
	}
	return c.put(ctx, path.Join(h.stage, w.up.Digest), w.from, w.up.Size, rest)
}

// meter tells how far an upload is, every few seconds.
type meter struct {
	r          io.Reader
	done, size int64
	name       string
	at         time.Time
	on         func(string)
}

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.r.Read(p)
	m.done += int64(n)
	if time.Since(m.at) > 3*time.Second {
		m.at = time.Now()
		m.on(fmt.Sprintf("upload of %s: %d of %d MB", m.name, m.done>>20, m.size>>20))
	}
	return n, err
}

// unstage removes uploads that were put into place, also where the file was removed there
// since: a package that is installed. items are those of the batch.
func unstage(b plan.Batch, stage string, items []steps.Item) steps.Item {
	var s strings.Builder
	for n, it := range items {
		if it.Step < 0 {
			continue
		}
		if w, ok := b.Steps[it.Step].Ops[it.Op].(steps.WriteFile); ok && w.Upload != nil {
			fmt.Fprintf(&s, "if [ \"${cf_r%d-}\" = 0 ]; then rm -f -- %s; fi\n", n, steps.Quote(path.Join(stage, w.Upload.Digest)))
		}
	}
	fmt.Fprintf(&s, "rmdir -- %s 2>/dev/null; :", steps.Quote(stage))
	return steps.Item{Name: "removing uploads", Script: s.String(), Step: -1, Op: -1}
}
