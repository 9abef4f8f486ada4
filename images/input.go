package images

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/take"
)

// recipeVersion changes whenever the same recipe makes another image.
const recipeVersion = "5"

// templatesVersion does the same for recipes with templates alone, so that others aren't rebuilt. Only its
// equality counts, and released images have this text. A new entrypoint that renders the same files keeps it.
const templatesVersion = "sha256:9e0ed8068cf95c68c6841253761f421901a1ca1391dfab03217a95fefcad4659" + "2"

// Annotations of what was built, in the registry or the OCI layout.
const (
	// InputAnnotation holds Input.Digest.
	InputAnnotation = "io.clusterform.image.input"
	// PartsAnnotation holds Input as JSON, so that what moved can be told.
	PartsAnnotation = "io.clusterform.image.parts"
)

// Input is what an image is made from, as digests.
type Input struct {
	Recipe string `json:"recipe"`
	Files
	// Bases has digests by reference. An image records those of the manifests for its platforms, separated by spaces,
	// or that of their index.
	Bases map[string]string `json:"bases,omitempty"`
	// Platform is the builder's own, which counts where the recipe names none; "" is
	// not known.
	Platform string `json:"platform,omitempty"`

	// Whole stands for all files of the contexts of Dockerfiles. An image records it instead of Files if its build
	// finds that a base may read others than the Dockerfile names, through ONBUILD.
	Whole Files `json:"-"`
	// Resolved has what the references mean now.
	Resolved map[string]Resolved `json:"-"`
}

// Files describes what a build reads of its contexts. Each field has a word for each context.
type Files struct {
	Context string `json:"context,omitempty"`
	// Commit stands for a directory .git, whose files differ from clone to clone.
	Commit string `json:"commit,omitempty"`
}

// And returns the files of both.
func (f Files) And(more Files) Files {
	return Files{strings.TrimSpace(f.Context + " " + more.Context), strings.TrimSpace(f.Commit + " " + more.Commit)}
}

// Digest is one digest of all of it.
func (in Input) Digest() string { return hashJSON(in) }

func hashJSON(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic("images: a value cannot be marshalled: " + err.Error())
	}
	h := sha256.Sum256(b)
	return "sha256:" + hex.EncodeToString(h[:])
}

// Digest covers only the recipe: everything that it says about the image, with the recipes that it
// is made of, but without unused stages, places, names of blocks and secrets.
func (r *Recipe) Digest() string {
	starter := ""
	if slices.ContainsFunc(r.All(), func(o *Recipe) bool { return len(o.Templates) > 0 }) {
		starter = templatesVersion
	}
	if slices.ContainsFunc(r.All(), (*Recipe).takes) {
		starter += take.Version
	}
	return hashJSON([]any{recipeVersion, r.essence(), starter})
}

// essence is the recipe without what does not matter to the image.
func (r *Recipe) essence() *Recipe {
	c := *r
	c.Stages = nil
	if r.Dockerfile != nil {
		d := *r.Dockerfile
		d.Contexts = maps.Clone(d.Contexts)
		for name, o := range d.Contexts {
			d.Contexts[name] = essential(o)
		}
		c.Dockerfile = &d
	}
	for _, s := range r.Used() {
		x := *s
		x.From = essential(x.From)
		x.Steps = slices.Clone(s.Steps)
		for i, st := range x.Steps {
			if st.Copy != nil {
				cp := *st.Copy
				cp.From = essential(cp.From)
				x.Steps[i].Copy = &cp
				continue
			}
			run := *st.Run
			run.Mounts = slices.Clone(run.Mounts)
			for j, m := range run.Mounts {
				if m.From != nil {
					o := essential(*m.From)
					run.Mounts[j].From = &o
				}
				if m.Kind == SecretMount {
					run.Mounts[j].Version = r.secretVersion(m.ID)
				}
			}
			x.Steps[i].Run = &run
		}
		c.Stages = append(c.Stages, &x)
	}
	return &c
}

func essential(o Origin) Origin {
	if o.Image != nil {
		o.Image = o.Image.essence()
		o.Image.Tests = nil
	}
	return o
}

// Fits reports whether something was made from this input, as far as that is known. A base without
// a known digest matches any digest, and an unknown platform matches any platform.
func (in Input) Fits(was Input) bool {
	return in.Recipe == was.Recipe && in.hasFilesOf(was) && !in.movedFrom(was) && in.MovedBases(was) == nil
}

func (in Input) hasFilesOf(was Input) bool {
	return was.Files == in.Files || was.Files == in.Whole && in.Whole != Files{}
}

// movedFrom reports whether the builder's own platform has changed.
func (in Input) movedFrom(was Input) bool {
	return in.Platform != "" && was.Platform != "" && in.Platform != was.Platform
}

// Changed says in words what differs from an earlier input.
func (in Input) Changed(was Input) []string {
	var out []string
	if in.Recipe != was.Recipe {
		out = append(out, "the recipe changed")
	}
	switch {
	case in.hasFilesOf(was):
	case was.Commit == "" && in.Commit != "":
		out = append(out, "files of the context changed, or an earlier release has counted those in .git")
	case was.Context == in.Context:
		out = append(out, "its context has .git, with another commit")
	default:
		out = append(out, "files of the context changed")
	}
	if in.movedFrom(was) {
		out = append(out, "it was built for "+was.Platform+", and this builder's own platform is "+in.Platform+" (set platforms to choose one)")
	}
	for _, ref := range in.MovedBases(was) {
		if _, ok := was.Bases[ref]; ok {
			out = append(out, ref+" is another image now")
		} else if in.Recipe == was.Recipe {
			out = append(out, ref+" is part of it now")
		}
	}
	return out
}
