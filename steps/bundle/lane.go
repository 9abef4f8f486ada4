package bundle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/steps"
)

// Listener accepts connections that programs on a host make to an address there. Its error is
// steps.ErrNoPort if the host's SSH server forwards no ports.
type Listener func(ctx context.Context) (net.Listener, error)

// Lane returns a lane that gets from the bundle what a host would download.
func (c *Content) Lane(inner plan.Lane, listen Listener) *Lane {
	return &Lane{Lane: inner, Content: c, listen: listen}
}

// Lane is a host that uses a bundle.
type Lane struct {
	plan.Lane
	*Content
	listen Listener
	proxy  *proxy // nil until it is needed
	addr   string
	served chan struct{} // closed when the proxy has ended, with its connection
	noPort bool          // see steps.ErrNoPort
	staged bool          // what is used then was uploaded
}

// Read answers from the host, except for the packages that repositories offer: those of the bundle
// count, because the lists of the host may be old, or missing. Published keys also come from the bundle.
func (l *Lane) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	published, err := l.published(qs)
	if err != nil {
		return plan.Reading{}, err
	}
	qs = slices.DeleteFunc(slices.Clone(qs), func(q plan.Query) bool { return published[q.Key()] != nil })
	r, err := l.Lane.Read(ctx, qs)
	if err != nil {
		return r, err
	}
	maps.Copy(r.Facts, published)
	sys, ok := steps.System{}.In(r.Facts)
	if !ok {
		return r, nil
	}
	for _, q := range qs {
		p, is := q.(steps.Package)
		have, answered := p.In(r.Facts)
		if !is || !answered || !p.Candidate {
			continue
		}
		if offers := l.Offers(sys.Kind(), p.Name); offers != nil {
			have.Available, have.Providers = offers, nil
			r.Facts[q.Key()] = have
		}
	}
	return r, nil
}

// published answers the queries for keys that the bundle has. The bundle's URLs lack their arguments, so a query gets
// all keys of a key server.
func (l *Lane) published(qs []plan.Query) (plan.Facts, error) {
	facts := plan.Facts{}
	for _, q := range qs {
		url := steps.PublishedURL(q)
		if url == "" {
			continue
		}
		var keys []byte
		for _, it := range l.Items {
			if it.Kind != Download || it.URL != steps.PlainURL(url) {
				continue
			}
			r, err := l.File.Open(it.Digest)
			if err != nil {
				return nil, err
			}
			key, err := limits.ReadAll(r)
			if err != nil {
				return nil, err
			}
			keys = append(keys, key...)
			facts[q.Key()] = steps.OutputFact{Stdout: keys}
		}
	}
	return facts, nil
}

func (l *Lane) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	b.Steps = slices.Clone(b.Steps)
	asks := make([]bool, len(b.Steps)) // steps that download packages
	tell := func(step int) func(plan.Progress) {
		return func(p plan.Progress) {
			if p.Waiting != "" {
				on(plan.Progress{Step: step, Waiting: p.Waiting, Last: p.Last})
			}
		}
	}
	var err error
	for i, st := range b.Steps {
		st.Ops = slices.Clone(st.Ops)
		for j, op := range st.Ops {
			switch o := op.(type) {
			case steps.Fetch:
				if !l.File.Has(o.Digest) {
					continue
				}
				up, err := l.File.Upload(o.Digest)
				if err != nil {
					return nil, err
				}
				st.Ops[j] = steps.WriteFile{Path: o.Path, Mode: o.Mode, Backup: o.Backup, Upload: up}
			case steps.WriteFile:
				p := steps.ProgramOf(o)
				if p == nil {
					continue
				}
				if it, has := l.File.Program(p); has {
					if o.Upload, err = l.File.Upload(it.Digest); err != nil {
						return nil, err
					}
					st.Ops[j] = o
				}
			case steps.Install:
				if o.Via, err = l.way(ctx, tell(i)); err != nil {
					return nil, err
				}
				asks[i] = true
				st.Ops[j] = o
			case steps.RefreshPackages:
				if o.Via, err = l.way(ctx, tell(i)); err != nil {
					return nil, err
				}
				st.Ops[j] = o
			}
		}
		b.Steps[i] = st
	}
	out, err := l.Lane.Run(ctx, b, on)
	if why := l.why(); why != "" {
		for i, o := range out {
			if asks[i] && o.Err != nil {
				out[i].Err = fmt.Errorf("%w. %s", o.Err, why)
			}
		}
	}
	return out, err
}

// why says why package managers may not have got what they asked for since the last call.
func (l *Lane) why() string {
	if l.noPort && len(l.Near) > 0 {
		return "sshd on this host forwards no ports. Package managers therefore get packages from the bundle only, not from " + strings.Join(l.Near, ", ") + ". Set AllowTcpForwarding remote in sshd_config"
	}
	if l.proxy == nil {
		return ""
	}
	missed := l.proxy.take()
	if missed == nil {
		return ""
	}
	slices.Sort(missed)
	return fmt.Sprintf("The bundle %s doesn't contain %s. Installed packages of this host may require it: declare them with a package block, or make the bundle where the hosts answer", l.File.Name, strings.Join(slices.Compact(missed), ", "))
}

// way is how package managers on the host get to the bundle.
func (l *Lane) way(ctx context.Context, on func(plan.Progress)) (steps.DownloadProxy, error) {
	if l.proxy != nil {
		select {
		case <-l.served: // the connection to the host was lost
			l.proxy.close()
			l.proxy = nil
		default:
		}
	}
	if l.proxy == nil && !l.noPort {
		at, err := l.listen(ctx)
		switch {
		case errors.Is(err, steps.ErrNoPort):
			l.noPort = true
		case err != nil:
			return steps.DownloadProxy{}, err
		default:
			l.serve(at)
		}
	}
	if l.noPort {
		return steps.DownloadProxy{Methods: stageDir + "/methods"}, l.stage(ctx, on)
	}
	return steps.DownloadProxy{Proxy: l.addr, Direct: strings.Join(l.Near, " ")}, nil
}

func (l *Lane) serve(at net.Listener) {
	p, done := newProxy(l.File, l.Items), make(chan struct{})
	l.proxy, l.addr, l.served = p, "http://"+at.Addr().String(), done
	go func() {
		p.serve(at)
		close(done)
	}()
}

// Close ends the connection first: a host that hangs would not answer anything else.
func (l *Lane) Close() error {
	err := l.Lane.Close()
	if l.proxy != nil {
		l.proxy.close()
		<-l.served
	}
	return err
}
