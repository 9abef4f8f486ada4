package imageops

import (
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/diag"
)

// addTags pushes images under further tags. No two images may get the same name.
func addTags(list []*images.Product, tags []string) diag.List {
	owners := map[string]string{}
	for _, p := range list {
		for _, o := range p.Outputs {
			owners[o.Key()] = p.Recipe.Addr
		}
	}
	for _, tag := range tags {
		used := false
		for _, p := range list {
			refs, err := referencesOf(p, tag)
			if err != nil {
				return run.Problem("Invalid flag value", "-tag: %q is neither a tag such as v1.2 nor a reference "+
					"such as registry.example.com/web:v1.2.", tag)
			}
			for _, ref := range refs {
				used = true
				o := images.Output{Kind: images.Push, At: p.Recipe.At, Ref: ref, Added: true}
				switch owner := owners[o.Key()]; owner {
				case "":
					owners[o.Key()] = p.Recipe.Addr
					p.Tags, p.Outputs = append(p.Tags, ref), append(p.Outputs, o)
				case p.Recipe.Addr:
				default:
					return run.Problem("Two images for one name", "-tag: %s and %s would both be pushed to %s. "+
						"Name one image after the flags.", owner, p.Recipe.Addr, ref)
				}
			}
		}
		if !used {
			return run.Problem("Nowhere to push to", "-tag: no image is pushed to a repository that could get the "+
				"tag %q. Set tags in an image block, or write a whole reference.", tag)
		}
	}
	return nil
}

// referencesOf returns a whole reference as it is, and else the tag in each repository that the image is pushed to.
func referencesOf(p *images.Product, tag string) (refs []string, err error) {
	if !strings.ContainsAny(tag, "/:") {
		for _, o := range p.Outputs {
			if o.Kind == images.Push {
				refs = append(refs, o.Ref[:strings.LastIndexByte(o.Ref, ':')+1]+tag)
			}
		}
	} else {
		refs = []string{tag}
	}
	for _, ref := range refs {
		n, err := reference.ParseNormalizedNamed(ref)
		if _, pinned := n.(reference.Digested); err != nil || pinned || reference.IsNameOnly(n) {
			return nil, reference.ErrTagInvalidFormat
		}
	}
	return slices.Compact(refs), nil
}
