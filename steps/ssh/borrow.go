package ssh

import (
	"context"
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
)

// maxBorrowed is the size limit of a borrowed file, such as a key or a certificate.
const maxBorrowed = 1 << 20

// borrow reads the files that an operation needs from other hosts, and returns the complete operation.
func (h *lane) borrow(ctx context.Context, o steps.Borrower) (plan.Operation, error) {
	var files []secret.Text
	for _, b := range o.Borrows() {
		from, err := h.all.open(ctx, b.Lane)
		if err != nil {
			return nil, err
		}
		text, err := from.lend(ctx, b.Path)
		if err != nil {
			return nil, err
		}
		if h.all.o.Secrets != nil {
			h.all.o.Secrets.Add(text)
		}
		files = append(files, text)
	}
	return o.With(files)
}

// lend reads a file for another lane. It uses a second shell, because this lane may be busy.
func (h *lane) lend(ctx context.Context, file string) (secret.Text, error) {
	sess, _, done, err := h.secondShell(ctx)
	if err != nil {
		return secret.Text{}, err
	}
	defer done()
	script := fmt.Sprintf(`f=%s
[ -f "$f" ] || { echo "there is no file $f" >&2; exit 1; }
[ "$(wc -c <"$f")" -le %d ] || { echo "$f is too large" >&2; exit 1; }
cat -- "$f"`, steps.Quote(file), maxBorrowed)
	rs, err := sess.Do(ctx, nil, steps.Message{Items: []steps.Item{{Name: "reading " + file, Script: script}}}, false, nil)
	if err != nil {
		return secret.Text{}, &LostError{h.name, "reading " + file, err}
	}
	if rs[0].Status != 0 {
		return secret.Text{}, fmt.Errorf("can't read %s on %s: %s", file, h.name, strings.TrimSpace(string(rs[0].Stderr)))
	}
	return secret.New(string(rs[0].Stdout)), nil
}
