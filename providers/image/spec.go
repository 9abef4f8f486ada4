package image

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/providers"
)

// Image is an image that is built and delivered. It owns nothing on its lane: the image's own
// annotations record its inputs, and destroy leaves it.
type Image struct {
	Product *images.Product
	Builder images.Builder
}

func (s Image) Queries() []plan.Query { return []plan.Query{images.Status{Product: s.Product}} }

func (s Image) Claim() plan.Claim { return plan.Claim{} }

func (s Image) Digest() string { return s.Product.Recipe.Digest() }

// Diff implements plan.Spec: an output is current if it was made from the inputs that a build
// would use now.
func (s Image) Diff(in plan.Input) plan.Change {
	f, ok := images.Status{Product: s.Product}.In(in.Facts)
	if !ok {
		return plan.Change{Action: plan.Unknown}
	}
	c := plan.Change{Action: plan.None}
	if !s.Product.Alone() {
		return c
	}
	var stale, incomplete []images.Output
	var refused []string
	exists, foreign := false, false
	var was images.Input
	var from images.Output // an output with the current image, from which others can be made
	input, current := f.Input, f.Stored
	released, kept := s.Product.IsReleased(), []images.Output(nil)
	for _, o := range s.Product.Outputs {
		have := f.Outputs[o.Key()]
		if have.Problem != "" {
			if o.Kind != images.Push || !slices.ContainsFunc(in.Earlier, mayStartRegistry) {
				return plan.Change{Refusal: plan.Impossiblef("What is at %s is unknown: %s.", o, have.Problem)}
			}
			c.Notes = append(c.Notes, "the registry of "+o.Ref+" doesn't answer yet; an earlier step may start it")
		}
		exists = exists || have.Exists
		if have.Holds(s.Product.Wanted(input)) && (!o.Added || from.Kind == "" || have.Digest == current) {
			if from.Kind == "" && (o.Kind == images.Push || o.Kind == images.OCILayout) {
				from, current = o, have.Digest
			}
			if have.Lacks != nil {
				incomplete = append(incomplete, o)
				c.Notes = append(c.Notes, have.Lacks...)
			}
			continue
		}
		if have.Taken != "" {
			return plan.Change{Refusal: plan.Impossible("It cannot be written to its place: " + have.Taken + ".")}
		}
		if have.Refused != "" {
			refused = append(refused, fmt.Sprintf("the current image at %s is unreadable: %s", o, have.Refused))
		}
		if released && have.Exists && o.Kind == images.Push && !o.Added {
			kept = append(kept, o)
			c.Notes = append(c.Notes, o.Ref+" has another image, and keeps it")
		} else {
			stale = append(stale, o)
		}
		foreign = foreign || have.Exists
		if have.Input != "" {
			was = have.Parts
		}
	}
	if released && s.Product.Release == images.OnlyTags && from.Kind == "" && (current == "" || kept != nil) {
		return s.notReleased(f, refused)
	}
	stale = append(stale, incomplete...)
	for ref, why := range f.Unresolved {
		c.Notes = append(c.Notes, fmt.Sprintf("the current digest of %s is unknown: %s", ref, why))
	}
	c.Notes = append(providers.SortedSet(c.Notes), refused...)
	if len(s.Product.Outputs) == 0 && current == "" || len(stale) > 0 {
		c.Action = plan.Create
		if exists {
			c.Action = plan.Update
		}
	}
	if c.Action == plan.None {
		if len(f.Unresolved) > 0 && !released {
			c.Action = plan.Unknown
		}
		return c
	}
	switch {
	case was.Recipe != "":
		c.Why = input.Changed(was)
		if was.Recipe != input.Recipe && was.Recipe == withoutImpliedQuoting(s.Product.Recipe).Digest() {
			c.Why[0] = `templates now quote their values by default; quoting = "none" keeps the image`
		}
	case foreign:
		c.Why = []string{"the existing image wasn't built from this configuration"}
	}
	if was.Recipe == "" && from.Kind != "" {
		was = input
	}
	if now, before := images.ShortDigest(input.Digest()), shortInput(was); now != before {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "input", Before: before, After: now})
	}
	for _, ref := range input.MovedBases(was) {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "base " + ref, Before: images.ShortDigest(was.Bases[ref]),
			After: images.ShortDigest(input.Bases[ref])})
	}
	if f.Files > 0 {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "context",
			After: filesText(f.Files) + ", " + codec.Size(f.Bytes)})
	}
	// An image that is built already is only delivered to the outputs that lack it.
	if current == "" {
		if f.Problem != "" {
			return plan.Change{Refusal: plan.Impossible(strings.Join(append([]string{f.Problem}, refused...), "\n\nIt has to be built since "))}
		}
		c.Ops = append(c.Ops, images.Make{Product: s.Product, Input: input})
		stale = providers.Filter(s.Product.Outputs, func(o images.Output) bool { return !slices.Contains(kept, o) })
	} else {
		c.Notes = append(c.Notes, "already built; only delivered")
	}
	if s.Product.Scanners != nil {
		c.Ops = append(c.Ops, images.Scan{Product: s.Product, Digest: current, From: from})
	}
	for _, o := range stale {
		c.Ops = append(c.Ops, images.Deliver{Product: s.Product, Output: o, Digest: current, From: from})
		c.Deltas = append(c.Deltas, plan.Delta{Field: string(o.Kind), Before: images.ShortDigest(f.Outputs[o.Key()].Digest), After: o.String()})
	}
	return c
}

// notReleased refuses a release that finds no image to tag.
func (s Image) notReleased(f images.StatusFact, refused []string) plan.Change {
	found := refused
	for _, o := range s.Product.Outputs {
		switch have := f.Outputs[o.Key()]; {
		case o.Kind != images.Push || o.Added || have.Refused != "":
		case have.Input != "":
			changes := s.Product.Wanted(f.Input).Changed(have.Parts)
			found = append(found, o.Ref+" is from another input: "+strings.Join(changes, ", "))
		case have.Exists:
			found = append(found, o.Ref+" wasn't built from this configuration")
		default:
			found = append(found, o.Ref+" doesn't exist")
		}
	}
	hasDockerfile := func(r *images.Recipe) bool { return r.Dockerfile != nil }
	if slices.ContainsFunc(s.Product.Recipe.All(), hasDockerfile) && strings.Contains(fmt.Sprint(found), "files of") {
		found = append(found, "their modes count too, so each clone needs the same umask")
	}
	return plan.Impossiblef("-tag only tags an image that exists, but %s. Build and test this commit first, or add "+
		"-or-build to release a new image.", cmp.Or(strings.Join(found, "; "), "this machine has none")).Change()
}

func withoutImpliedQuoting(r *images.Recipe) *images.Recipe {
	plain := *r
	plain.Templates = providers.Map(r.Templates, func(t images.Template) images.Template {
		if t.Implied {
			t.Quoting = ""
		}
		return t
	})
	return &plain
}

// mayStartRegistry reports whether the resource with a key belongs to another block than an image.
func mayStartRegistry(key string) bool {
	parts := plan.Addr(key).Instance().Parts()
	return len(parts) < 2 || parts[len(parts)-2] != "image"
}

// explain says what has changed in the input, and which image an output loses. An image records only digests, so no
// plan can name the attribute of a recipe that was edited.
func (s Image) explain(in plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	isOutput := slices.ContainsFunc(s.Product.Outputs, func(o images.Output) bool { return string(o.Kind) == d.Field })
	switch why := s.Diff(in).Why; {
	case d.Field == "input" && why != nil:
		d.After += " (" + strings.Join(why, "; ") + ")"
	case isOutput && d.Before != "":
		d.Before, d.After = "", d.After+" (replaces "+d.Before+")"
	}
	return []plan.Edit{{Delta: d}}, true
}

func shortInput(in images.Input) string {
	if in.Recipe == "" {
		return ""
	}
	return images.ShortDigest(in.Digest())
}

func filesText(n int) string {
	if n == 1 {
		return "1 file"
	}
	return fmt.Sprintf("%d files", n)
}

// DigestOf returns the digest of an image as far as it is known: that of the first output that
// is current.
func DigestOf(p *images.Product, f images.StatusFact) string {
	for _, o := range p.Outputs {
		if have := f.Outputs[o.Key()]; have.Holds(p.Wanted(f.Input)) {
			return have.Digest
		}
	}
	return f.Stored
}

// RefOf is what a container is started from: repository and digest.
func RefOf(p *images.Product, f images.StatusFact) string {
	d := DigestOf(p, f)
	if d == "" {
		return ""
	}
	return RefWith(p, d)
}

// RefWith is the reference of an image with a digest: in the repository of its first
// tag, or the digest alone.
func RefWith(p *images.Product, digest string) string {
	for _, o := range p.Outputs {
		if o.Kind != images.Push {
			continue
		}
		if n, err := reference.ParseNormalizedNamed(o.Ref); err == nil {
			return reference.TrimNamed(n).String() + "@" + digest
		}
	}
	return digest
}

// Standin returns a placeholder in the form of a digest, for an image that isn't built yet.
func Standin(addr string) string {
	return "sha256:" + plan.Hash([]byte("not built yet: "+addr))
}
