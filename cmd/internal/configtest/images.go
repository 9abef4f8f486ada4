package configtest

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	"golang.org/x/sync/errgroup"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/registry"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// This file asks for the images of isolated hosts before these are made.

// imageUse is an argument that names an image.
type imageUse struct {
	at     diag.Range
	within string
	// idle says that no task of it may run in the test, as with a job.
	idle bool
}

// registryTime is how long all registries together have to answer.
const registryTime = 20 * time.Second

// upstream reads images as the agents would: with the logins of this machine and of the builders, and without TLS where
// the agents do without it.
func (f *file) upstream() *registry.Client {
	s := f.site
	declared := slices.Clone(s.registries)
	for _, host := range providers.SortedSet(s.pulled) {
		if !slices.ContainsFunc(s.plain, func(entry string) bool { return coversRegistry(entry, host) }) {
			continue
		}
		at := slices.IndexFunc(declared, func(r images.Registry) bool { return r.Host == host })
		if at < 0 {
			at, declared = len(declared), append(declared, images.Registry{Host: host})
		}
		declared[at].Plain, declared[at].Insecure = true, true
	}
	return registry.New(declared, f.Options.Version)
}

// coversRegistry reports whether an entry of Docker's insecure-registries is about a registry. It may be a network.
func coversRegistry(entry, host string) bool {
	if network, err := netip.ParsePrefix(entry); err == nil {
		name, _, _ := strings.Cut(host, ":")
		address, err := netip.ParseAddr(name)
		return err == nil && network.Contains(address)
	}
	if u := webURL(entry); u != nil {
		entry = u.Host
	}
	return entry == host
}

// unreadableImages reports those that tasks need, and that the mirror couldn't pass on.
func (f *file) unreadableImages(ctx context.Context) (ds diag.List) {
	s := f.site
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(s.images)), s.isPushed)
	ctx, cancel := context.WithTimeout(ctx, registryTime)
	defer cancel()
	client, errs := f.upstream(), make([]error, len(names))
	var g errgroup.Group
	g.SetLimit(16)
	for i, name := range names {
		g.Go(func() error {
			_, errs[i] = client.Image(ctx, name, "")
			return nil
		})
	}
	_ = g.Wait() // errs has them
	for i, name := range names {
		switch use := s.images[name]; {
		case errs[i] == nil:
		case use.idle:
			s.remark("The hosts can't pull %s: %s.", name, run.Reason(errs[i]))
		default:
			ds = append(ds, diag.Diagnostic{Summary: "Image can't be read", Subject: use.at.Ptr(), Within: use.within,
				Detail: "The hosts of a test get their images through this machine, where " + run.Reason(errs[i]) +
					".\n\nCorrect the name, or give this machine access. For a registry without TLS, list it in " +
					"insecure-registries of the agents. To test without this block, add -omit."})
		}
	}
	return ds
}

// isPushed reports whether an image block of the test makes an image: one of its tags, or a digest beside them.
func (o *outside) isPushed(image string) bool {
	wanted, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return false
	}
	_, pinned := wanted.(reference.Digested)
	return slices.ContainsFunc(o.pushed, func(tag string) bool {
		own, err := reference.ParseNormalizedNamed(tag)
		return err == nil && own.Name() == wanted.Name() &&
			(pinned || own.String() == reference.TagNameOnly(wanted).String())
	})
}
