package bundle

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"pault.ag/go/debian/version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/steps"
)

// Content is what a bundle has for a configuration.
type Content struct {
	*File
	Items  []Item
	Images []Image
	Near   Near
}

// Near are the names of servers that hosts reach without internet access. What is there isn't in
// the bundle.
type Near []string

// Have reports whether a URL leads to one of the servers.
func (n Near) Have(address string) bool {
	u, err := url.Parse(address)
	return err == nil && slices.Contains(n, u.Hostname())
}

// Of returns what the bundle has for a configuration, nil for none.
func (b *File) Of(configuration string) *Content {
	var out *Content
	var images []Image
	for _, d := range b.index.Manifests {
		switch {
		case configurationOf(d) != configuration:
		case d.ArtifactType == artifact:
			items, _ := b.itemsOf(d) // Open has read them
			out = &Content{File: b, Items: items, Near: strings.FieldsFunc(d.Annotations[mark+"near"], func(r rune) bool { return r == ',' })}
		default:
			images = append(images, Image{d.Annotations[ocispec.AnnotationRefName], d.Annotations[mark+"note"], d})
		}
	}
	if out != nil {
		out.Images = images
	}
	return out
}

// Module returns a module of any configuration by its pin, a commit or a digest.
func (b *File) Module(pin string) (Item, bool) { return b.find(Module, pin) }

// Program returns a build of one of clusterform's own programs for hosts.
func (b *File) Program(p *programs.Program) (Item, bool) { return b.find(Download, p.ID) }

func (b *File) find(kind Kind, version string) (Item, bool) {
	for _, name := range b.Configurations() {
		for _, it := range b.Of(name).Items {
			if it.Kind == kind && it.Version == version {
				return it, true
			}
		}
	}
	return Item{}, false
}

// All are the items of a configuration, its images included.
func (c *Content) All() []Item {
	out := append([]Item(nil), c.Items...)
	for _, i := range c.Images {
		it := Item{Kind: Picture, Name: i.Name, Digest: i.Digest.Encoded()}
		all, _ := c.Parts(i) // Open has read them
		for _, p := range all {
			it.Size += p.Size
		}
		out = append(out, it)
	}
	return out
}

// Verify checks the digests of what hosts get from the bundle.
func (c *Content) Verify() error {
	for _, it := range c.Items {
		if it.Kind == Package || it.Kind == Index || it.Kind == Download {
			if _, err := c.Open(it.Digest); err != nil {
				return err
			}
		}
	}
	return nil
}

// Offers are the versions of a package that repositories have for a system, the newest first.
func (c *Content) Offers(system, name string) []string {
	var out []string
	for _, it := range c.Items {
		if it.Kind == Package && it.URL != "" && it.Name == name && it.System == system {
			out = append(out, it.Version)
		}
	}
	slices.SortFunc(out, func(a, b string) int {
		x, _ := version.Parse(a) // repositories have valid versions only
		y, _ := version.Parse(b)
		return version.Compare(y, x)
	})
	return out
}

// Lacking are the descriptions of what operations on a system need and the bundle lacks.
func (c *Content) Lacking(system string, ops []plan.Operation) []string {
	var out []string
	brought := map[string]string{} // digests of files, by their path on the host
	for _, op := range ops {
		switch o := op.(type) {
		case steps.Fetch:
			if brought[o.Path] = o.Digest; !c.Has(o.Digest) && !c.Near.Have(o.URL) {
				out = append(out, "what is at "+steps.PlainURL(o.URL))
			}
		case steps.WriteFile:
			if o.Upload != nil {
				brought[o.Path] = o.Upload.Digest
			}
		case steps.Install:
			for _, p := range o.Packages {
				if p.File != "" {
					if sum := brought[p.File]; sum != "" && !c.Has(sum) {
						out = append(out, "what the package "+p.Name+" needs, because the bundle was made with another file")
					}
					continue
				}
				offers := c.Offers(system, p.Name)
				switch {
				case offers == nil && len(c.Near) > 0: // it may be on one of those servers
				case offers == nil:
					out = append(out, "the package "+p.Name+" for "+system+c.others(p.Name))
				case p.Version != "" && !slices.ContainsFunc(offers, func(v string) bool { return v == p.Version || strings.HasPrefix(v, p.Version+"-") }):
					out = append(out, fmt.Sprintf("the package %s %s for %s; it has %s", p.Name, p.Version, system, strings.Join(offers, ", ")))
				}
			}
		}
	}
	return out
}

// others says for which systems the bundle has a package.
func (c *Content) others(name string) string {
	var systems []string
	for _, it := range c.Items {
		if it.Kind == Package && it.Name == name {
			systems = append(systems, it.System)
		}
	}
	if systems == nil {
		return ""
	}
	slices.Sort(systems)
	return ", only for " + strings.Join(slices.Compact(systems), ", ")
}
