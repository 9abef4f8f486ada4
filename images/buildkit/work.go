package buildkit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/images/buildkit/output"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan"
)

// Run implements plan.Lane: everything that is to be built is asked for at once,
// so that what images have in common is built once.
func (l *lane) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	out := make([]plan.Outcome, len(b.Steps))
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if b.Stop != nil {
		go func() {
			select {
			case <-b.Stop:
				// A build is not worth waiting for: what is done of it is in the
				// builder's cache, and no tag has moved.
				cancel(errStopped)
			case <-ctx.Done():
			}
		}()
	}
	w := &work{l: l, batch: b, out: out, began: time.Now(), on: on, built: map[int]chan *solve.Failure{}, ended: make([]chan struct{}, len(b.Steps))}
	makes := map[int]images.Make{}
	for i, s := range b.Steps {
		out[i].Failed = -1
		w.ended[i] = make(chan struct{})
		for _, op := range s.Ops {
			if m, ok := op.(images.Make); ok {
				makes[i], w.built[i] = m, make(chan *solve.Failure, 1)
			}
		}
	}
	var wg sync.WaitGroup
	for i := range b.Steps {
		wg.Go(func() { w.step(ctx, i) })
	}
	l.build(ctx, makes, func(step int, line string) { w.tell(plan.Progress{Step: step, Line: line, Log: true}) },
		func(step int, f *solve.Failure) { w.built[step] <- f })
	wg.Wait()
	return out, nil
}

// work is a batch that is being carried out. Every step is delivered as soon as it
// is built, whatever the others do.
type work struct {
	l     *lane
	batch plan.Batch
	out   []plan.Outcome
	began time.Time
	built map[int]chan *solve.Failure // one message each, nil for what was built
	ended []chan struct{}

	mu sync.Mutex
	on func(plan.Progress)
}

func (w *work) tell(p plan.Progress) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.on(p)
}

// step carries out one step; only this goroutine writes its outcome.
func (w *work) step(ctx context.Context, i int) {
	defer close(w.ended[i])
	o := &w.out[i]
	var failed *solve.Failure
	if ch := w.built[i]; ch != nil {
		failed = <-ch
	}
	for _, before := range w.batch.Steps[i].After {
		<-w.ended[before]
		o.Skipped = o.Skipped || w.out[before].Skipped || w.out[before].Failed >= 0
	}
	if o.Skipped {
		return
	}
	for n, op := range w.batch.Steps[i].Ops {
		var err error
		text := ""
		warn := func(line string) { w.tell(plan.Progress{Step: i, Op: n, Line: line, Warning: true}) }
		switch op := op.(type) {
		case images.Make:
			if failed != nil {
				err, text = failed.Err, failed.Output
			} else if len(op.Product.Outputs) == 0 || op.Product.Withheld {
				w.l.announce(op.Product.Recipe, warn)
			}
		case images.Scan:
			w.tell(plan.Progress{Step: i, Op: n})
			err = w.l.scanBuilt(ctx, op, func(line string) { w.tell(plan.Progress{Step: i, Op: n, Line: line}) })
		case images.Deliver:
			w.tell(plan.Progress{Step: i, Op: n})
			err = w.l.deliver(ctx, op, warn)
		default:
			err = fmt.Errorf("a builder cannot %s", op.Describe())
		}
		if err == nil {
			continue
		}
		if errors.Is(context.Cause(ctx), errStopped) {
			o.Skipped = true
		} else {
			o.Failed, o.Err, o.Output = n, err, text
		}
		break
	}
	o.Elapsed = time.Since(w.began)
	w.tell(plan.Progress{Step: i, Done: true})
}

var errStopped = errors.New("stopped by the user")

// build builds images at the same time. It calls done for each image, with nil if it was built and
// passed its checks.
func (l *lane) build(ctx context.Context, makes map[int]images.Make, say func(int, string), done func(int, *solve.Failure)) {
	if len(makes) == 0 {
		return
	}
	finish := func(k int, digest string, f *solve.Failure) {
		if f != nil {
			if f.Lost {
				l.disconnect()
			}
			if digest != "" {
				l.explain(ctx, makes[k], digest, f)
			}
			done(k, f)
			return
		}
		l.resultsMu.Lock()
		l.results[makes[k].Name()] = digest
		l.resultsMu.Unlock()
		// Images that are built only to be compared aren't delivered, so they may have any faults.
		delivered := makes[k].Keep == "" && makes[k].Product.IsChecked()
		err := l.examineKept(ctx, makes[k].Product, digest, delivered)
		if err != nil {
			f = &solve.Failure{Err: err}
		} else if makes[k].Keep == "" && !delivered {
			l.noteFindings(ctx, makes[k].Product, digest)
		}
		done(k, f)
	}
	alone := maps.Clone(makes)
	var parts sync.WaitGroup
	defer parts.Wait()
	for k, m := range makes {
		if err := l.ready(m); err != nil {
			delete(alone, k)
			done(k, &solve.Failure{Err: err})
		} else if len(m.Product.Nodes) > 0 {
			delete(alone, k)
			parts.Go(func() {
				digest, f := l.join(ctx, m, func(line string) { say(k, line) })
				finish(k, digest, f)
			})
		}
	}
	if len(alone) == 0 {
		return
	}
	keys := slices.Sorted(maps.Keys(alone))
	c, err := l.connect(ctx, func(line string) { say(keys[0], line) })
	if none, ok := errors.AsType[*builder.NotFound](err); ok {
		err = none
	}
	if err != nil {
		for _, k := range keys {
			done(k, &solve.Failure{Err: err})
		}
		return
	}
	l.solver.Build(ctx, c, solve.Work{Makes: alone, Fresh: l.b.o.NoCache || l.fresh, Say: say, Done: finish})
}

// ready returns an error if an image can't be signed, so that nobody waits for its build first.
func (l *lane) ready(m images.Make) error {
	pushed := slices.ContainsFunc(m.Product.Outputs, func(o images.Output) bool { return o.Kind == images.Push })
	if m.Product.Signer == nil || m.Keep != "" || !pushed {
		return nil
	}
	return m.Product.Signer.Ready(l.b.o.Env)
}

// deliver brings an image to one output: the one just built, a kept one, or one that another
// output holds.
func (l *lane) deliver(ctx context.Context, op images.Deliver, warn func(string)) error {
	item, err := l.out.Open(ctx, cmp.Or(l.result(op.Product.Recipe.Addr), op.Digest), op.From)
	if err != nil {
		return err
	}
	// An image that another output holds was checked before it was delivered there.
	if err := l.examine(ctx, op.Product, item, op.From.Kind == ""); err != nil {
		return err
	}
	l.announce(op.Product.Recipe, warn)
	return l.out.Deliver(ctx, op.Product, op.Output, item)
}

// examineKept examines an image of the store.
func (l *lane) examineKept(ctx context.Context, p *images.Product, digest string, delivered bool) error {
	if p.MaxSize == 0 && !delivered {
		return nil
	}
	item, err := l.b.store.Item(digest)
	if err != nil {
		return err
	}
	return l.examine(ctx, p, item, delivered)
}

// examine checks an image before it is delivered. It rejects an image that is too large for any of
// its platforms and, with delivered, an image that can't start or has credentials.
func (l *lane) examine(ctx context.Context, p *images.Product, item store.Item, delivered bool) error {
	if p.MaxSize == 0 && !delivered {
		return nil
	}
	digest, err := item.Digest()
	if err != nil {
		return err
	}
	key := fmt.Sprint(p.Recipe.Addr, " ", delivered)
	if known, _ := l.fit.Load(key); known == digest {
		return nil
	}
	list, err := output.Platforms(item)
	if err != nil {
		return err
	}
	o := minimal.Options{MaxSize: p.MaxSize, Ignore: p.Ignore, Memory: l.b.store}
	if delivered {
		o.Secrets = l.solver.DeclaredSecrets(p.Recipe)
	}
	l.fetchFindings(ctx, p, item)
	var findings []minimal.Finding
	for _, x := range list {
		r, err := minimal.Check(ctx, x.Image, o)
		if err != nil {
			return err
		}
		what := "the image"
		if x.Name != "" {
			what += " for " + x.Name
		}
		var broken, rules []string
		inherited := inheritedLayers(x.Image)
		for _, f := range r.Findings {
			f.Base = f.Base || f.Layer > 0 && f.Layer <= inherited && f.Kind != minimal.Missing
			same := func(o minimal.Finding) bool { return o.Rule == f.Rule && o.Path == f.Path && o.Why == f.Why }
			if !slices.ContainsFunc(findings, same) {
				findings = append(findings, f)
			}
			if f.Kind == minimal.Size {
				return &solve.StepError{Text: fmt.Sprintf("%s is larger than max_size allows: %s %s", what, f.Why, f.Do), At: p.Recipe.At.Ptr()}
			}
			if delivered && f.Severity == minimal.Error {
				broken = append(broken, strings.TrimSpace(f.Path+": "+f.Why+" "+f.Do))
				if rule := strconv.Quote(f.Rule); !slices.Contains(rules, rule) {
					rules = append(rules, rule)
				}
			}
		}
		l.findings.Store(p.Recipe.Addr, findings)
		if broken != nil {
			return &solve.RefusedError{At: p.Recipe.At.Ptr(), Text: fmt.Sprintf("%s can't start, so it isn't delivered.\n%s\nTo deliver it anyway, set allow = [%s]",
				what, strings.Join(broken, "\n"), strings.Join(rules, ", "))}
		}
	}
	if delivered {
		if err := refuseCredentials(p.Recipe, findings); err != nil {
			return err
		}
	}
	l.fit.Store(key, digest)
	l.shareFindings(ctx, p, item)
	return nil
}
