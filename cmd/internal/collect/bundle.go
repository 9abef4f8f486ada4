package collect

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"runtime"
	"slices"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/fetch"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/steps/bundle"
)

// Request says what Bundle makes.
type Request struct {
	File string
	// Systems say what hosts run that aren't asked: [HOSTS=]DISTRIBUTION:RELEASE[/ARCHITECTURE].
	Systems []string
	Modules []fetch.Used
	Near    bundle.Near
	Plan    plan.Options // which part of the configuration
}

// session is the configuration that a bundle is made for, with its hosts and builders.
type session struct{ *run.Session }

var serverName = lazy.Compile(`^[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?$`)

// Bundle collects what the configuration needs into a file. It returns what the file has for it.
func Bundle(ctx context.Context, opened *run.Session, o Request) ([]view.BundleItem, diag.List) {
	s := &session{opened}
	for _, name := range o.Near {
		if !serverName.MatchString(name) {
			return nil, run.Problem("Invalid server name", "-near=%s: write the name or address of a server as it is in URLs, without scheme, port and path, such as mirror.example.com.", name)
		}
	}
	hosts, ds := s.systems(ctx, o)
	if ds.HasErrors() {
		return nil, ds
	}
	m, err := bundle.Make(o.File)
	if err != nil {
		return nil, run.Problem("Bundle can't be written", "%s Otherwise, set -out to another file.", run.Sentence(err))
	}
	defer m.Close()
	defer s.downloading(m)()
	o.Plan.Allow, o.Plan.AllowUnreachable = plan.Dangers(), true
	items, ds := Content(ctx, Options{Desired: s.Config().Desired, Hosts: hosts, Plan: o.Plan, Maker: m,
		Near: o.Near, Fresh: run.OnNewHost, Say: s.View().Say, Apt: s.withApt})
	if ds = run.Ended(ctx, ds); ds.HasErrors() {
		return nil, ds
	}
	pictures, more := s.bundleImages(ctx, m, o.Plan)
	if more = run.Ended(ctx, more); more.HasErrors() {
		return nil, append(ds, more...)
	}
	used, err := modules(ctx, m, o.Modules)
	self, errSelf := program(m)
	if err = cmp.Or(err, errSelf); err != nil {
		return nil, append(ds, run.Problems(err, "Bundle can't be written")...)
	}
	items = slices.Concat(items, used, self)
	saved, err := m.Save(ctx, s.Config().Name, bundle.Content{Items: items, Images: pictures, Near: o.Near})
	if err != nil {
		return nil, append(ds, run.Ended(ctx, run.Problems(err, "Bundle can't be written"))...)
	}
	s.View().Say(fmt.Sprintf("Wrote %s, %s, SHA-256 %s; downloaded %s. To use it: clusterform apply -bundle=%s", o.File,
		codec.Size(saved.Size), saved.Digest, codec.Size(m.Got()), path.Base(o.File)))
	b, err := bundle.Open(o.File)
	if err != nil {
		return nil, append(ds, run.Problems(err, "Bundle can't be read")...)
	}
	defer b.Close()
	return view.BundleItems(b.Of(s.Config().Name).All()), ds
}

// downloading says every ten seconds how much was downloaded, until end is called.
func (s *session) downloading(m *bundle.Maker) (end func()) {
	var last int64
	return view.Every(10*time.Second, func() {
		if n := m.Got(); n != last {
			s.View().Say("Downloaded " + codec.Size(n) + " so far")
			last = n
		}
	})
}

// modules adds the modules that the configuration uses from other places.
func modules(ctx context.Context, m *bundle.Maker, used []fetch.Used) ([]bundle.Item, error) {
	var out []bundle.Item
	for _, u := range used {
		it, ok := m.Module(u.Pin)
		if !ok {
			r, w := io.Pipe()
			go func() { w.CloseWithError(u.Pack(ctx, w)) }()
			sum, size, err := m.Put(r)
			r.Close()
			if err != nil {
				return nil, err
			}
			it = bundle.Item{Kind: bundle.Module, Version: u.Pin, Digest: sum, Size: size}
		}
		it.Name = u.Name
		out = append(out, it)
	}
	return out, nil
}

// program adds this program.
func program(m *bundle.Maker) ([]bundle.Item, error) {
	file, err := os.Executable()
	if err != nil {
		return nil, err
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	sum, size, err := m.Put(f)
	system := runtime.GOOS + "-" + runtime.GOARCH
	return []bundle.Item{{Kind: bundle.Program, Name: "clusterform-" + system, System: system, Digest: sum, Size: size}}, err
}
