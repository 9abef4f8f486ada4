package buildkit

import (
	"cmp"
	stdcontext "context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/images/buildkit/output"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan/limits"
)

// Inspection is what is known about a finished image. For an image with several platforms, it
// describes the one for this machine, or the first.
type Inspection struct {
	Where  string         `json:"where"`
	Digest string         `json:"digest"`
	Input  string         `json:"input,omitempty"`
	Parts  images.Input   `json:"parts,omitzero"`
	Config *v1.ConfigFile `json:"config"`
	Report minimal.Report `json:"report"`
	// Platforms are the images for all platforms where there are several.
	Platforms []Inspection `json:"platforms,omitempty"`
}

// Worst is the gravest finding for any platform.
func (i *Inspection) Worst() minimal.Severity {
	all := i.Report
	for _, p := range i.Platforms {
		all.Findings = slices.Concat(all.Findings, p.Report.Findings)
	}
	return all.Worst()
}

// InspectKept examines the image of a block in the local store. With files, the report lists all files.
func (b *Builders) InspectKept(ctx stdcontext.Context, builder string, p *images.Product, platform string,
	files bool) (*Inspection, error) {
	l, err := b.lane(builder)
	if err != nil {
		return nil, err
	}
	digest, stale := l.currentOrLast(ctx, p)
	if digest == "" {
		return nil, fs.ErrNotExist
	}
	item, err := b.store.Item(digest)
	if err != nil {
		return nil, err
	}
	where := "kept here"
	if stale {
		where += " (an earlier build that doesn't match the configuration)"
	}
	o := minimal.Options{MaxSize: p.MaxSize, Ignore: p.Ignore, Memory: b.store, Files: files}
	return inspect(ctx, where, item, cmp.Or(platform, AllPlatforms), o)
}

// currentOrLast returns the digest of the stored image with the block's current input, or else that of its
// last build, or "". Unlike kept, it accepts an image that can't start, and a context that is unreadable.
func (l *lane) currentOrLast(ctx stdcontext.Context, p *images.Product) (digest string, stale bool) {
	last, ok := l.b.store.Last(p.Recipe.Addr)
	if !ok {
		return "", false
	}
	inputs := *p
	inputs.Outputs = nil
	if facts, err := l.status(ctx, []*images.Product{&inputs}, nil); err == nil {
		if d, ok := l.b.store.Find(p.Recipe.Addr, facts[0].Input); ok {
			return d.Digest.String(), false
		}
	}
	return last.Digest.String(), true
}

// InspectAt examines an image in a registry, the builder's Docker, an OCI layout or an archive. Without a platform, it
// downloads only the image for this machine.
func (b *Builders) InspectAt(ctx stdcontext.Context, builder, where, platform string, files bool) (*Inspection, error) {
	l, err := b.lane(builder)
	if err != nil {
		return nil, err
	}
	tmp, err := os.MkdirTemp("", "clusterform-inspect-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(tmp)
	item, err := l.openImage(ctx, where, tmp)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(where); err == nil {
		platform = cmp.Or(platform, AllPlatforms)
	}
	return inspect(ctx, where, item, platform, minimal.Options{Files: files})
}

// openImage opens an image wherever it is. If it must be unpacked for that, it is unpacked to tmp.
func (l *lane) openImage(ctx stdcontext.Context, where, tmp string) (store.Item, error) {
	info, err := os.Stat(where)
	switch {
	case err == nil && info.IsDir():
		return openLayout(where, where)
	case err == nil:
		item, err := tarball.ImageFromPath(where, nil) // as "docker save" makes them
		if err == nil {
			return item, nil
		}
		if output.Unpack(ctx, where, tmp) != nil {
			return nil, fmt.Errorf("%s isn't an image archive: %w", where, err)
		}
		return openLayout(tmp, where)
	case strings.HasPrefix(where, ".") || strings.HasPrefix(where, "/"):
		return nil, err
	}
	item, err := l.reg.Image(ctx, where, "")
	if err == nil {
		return item, nil
	}
	if daemon, id := l.inDocker(ctx, where); id != "" {
		return daemon.Save(ctx, id, tmp)
	}
	return nil, err
}

// openLayout opens the one image of an OCI layout.
func openLayout(dir, where string) (store.Item, error) {
	var idx v1.ImageIndex
	_, err := limits.ReadLarge(filepath.Join(dir, "index.json")) // the library has no limit
	if err == nil {
		idx, err = layout.ImageIndexFromPath(dir)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is no OCI layout: %w", where, err)
	}
	m, err := idx.IndexManifest()
	if err != nil {
		return nil, err
	}
	if len(m.Manifests) != 1 {
		return nil, fmt.Errorf("%s contains %d images instead of one", where, len(m.Manifests))
	}
	return store.Of(idx, m.Manifests[0])
}

// AllPlatforms has an inspection cover each platform of an image.
const AllPlatforms = "all"

func inspect(ctx stdcontext.Context, where string, item store.Item, platform string,
	o minimal.Options) (_ *Inspection, err error) {
	list := make([]output.Platform, 1)
	if platform == AllPlatforms {
		list, err = output.Platforms(item)
	} else if list[0], err = output.Choose(item, platform); list[0].Name != "" {
		where += " (" + list[0].Name + ")"
	}
	if err != nil {
		return nil, err
	}
	of := func(where string, it store.Item, img v1.Image) (*Inspection, error) {
		f, err := store.FactOf(it)
		if err != nil {
			return nil, err
		}
		config, err := img.ConfigFile()
		return &Inspection{Where: where, Digest: f.Digest, Input: f.Input, Parts: f.Parts, Config: config}, err
	}
	out, err := of(where, item, list[0].Image)
	if err != nil {
		return nil, err
	}
	for n, x := range list {
		r, err := minimal.Check(ctx, x.Image, o)
		if err != nil {
			return nil, err
		}
		if n == 0 {
			out.Report = r
		}
		if len(list) == 1 {
			break
		}
		one, err := of(where+" ("+x.Name+")", x.Image, x.Image)
		if err != nil {
			return nil, err
		}
		one.Report = r
		out.Platforms = append(out.Platforms, *one)
	}
	return out, nil
}

// PushKept pushes the image that was built here from the block's current input, without building.
// If there is none, it pushes the last image of the block, and returns that it is stale.
func (b *Builders) PushKept(ctx stdcontext.Context, builder string, p *images.Product, refs []string) (digest string, stale bool, err error) {
	l, err := b.lane(builder)
	if err != nil {
		return "", false, err
	}
	item, digest, stale, err := l.kept(ctx, p)
	if err == nil {
		err = l.scan(ctx, p, item, func(string) {})
	}
	if err != nil {
		return "", stale, err
	}
	for _, ref := range refs {
		if err := l.out.Deliver(ctx, p, images.Output{Kind: images.Push, Ref: ref}, item); err != nil {
			return "", stale, err
		}
	}
	return digest, stale, nil
}

// kept returns the image that was built here from the block's current input, or else the last
// image of the block, which is stale. An image that can't start is an error.
func (l *lane) kept(ctx stdcontext.Context, p *images.Product) (item store.Item, digest string, stale bool, err error) {
	// The outputs of the image don't matter here.
	inputs := *p
	inputs.Outputs, inputs.MaxSize = nil, 0
	facts, err := l.status(ctx, []*images.Product{&inputs}, nil)
	if err != nil {
		return nil, "", false, err
	}
	if digest = facts[0].Stored; digest == "" {
		d, ok := l.b.store.Last(p.Recipe.Addr)
		if !ok {
			return nil, "", false, notKept(p)
		}
		digest, stale = d.Digest.String(), true
	}
	if item, err = l.b.store.Item(digest); err == nil {
		err = l.examine(ctx, p, item, true)
	}
	return item, digest, stale, err
}

func notKept(p *images.Product) error {
	return fmt.Errorf("%s isn't in the local store: it was never built here, or it was pruned. "+
		"Build it with \"clusterform image build\"", p.Recipe.Addr)
}

// Loaded is an image that a container engine has.
type Loaded struct {
	Engine string // the program
	Refs   []string
	Config v1.Config
}

// Load brings an image that was built here to the container engine of this machine: docker
// or podman, or the first of them that is installed where engine is empty.
func (b *Builders) Load(ctx stdcontext.Context, name string, p *images.Product, engine string) (*Loaded, error) {
	l, err := b.lane(name)
	if err != nil {
		return nil, err
	}
	out := &Loaded{Refs: p.Tags}
	for _, program := range output.Engines {
		if found, err := builder.LookPath(b.o.Env, program); err == nil && out.Engine == "" && (engine == "" || engine == program) {
			out.Engine = found
		}
	}
	if out.Engine == "" {
		return nil, fmt.Errorf("there is no %s in PATH", cmp.Or(engine, strings.Join(output.Engines, " and no ")))
	}
	item, digest, _, err := l.kept(ctx, p)
	if err != nil {
		return nil, err
	}
	if len(out.Refs) == 0 {
		out.Refs = []string{"localhost/" + solve.LocalName(p.Recipe.Addr) + ":latest"}
	}
	if err := l.out.Load(ctx, out.Engine, out.Refs, item); err != nil {
		return nil, err
	}
	img, err := output.Single(item)
	if err != nil {
		return nil, err
	}
	config, err := img.ConfigFile()
	if err != nil {
		return nil, fmt.Errorf("the configuration of %s can't be read: %w", digest, err)
	}
	out.Config = config.Config
	return out, nil
}
