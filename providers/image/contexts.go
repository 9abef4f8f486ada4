package image

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distribution/reference"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/context"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Contexts are the named contexts of a Dockerfile.
type Contexts map[string]Origin

var _ providers.Reference = (*Contexts)(nil)

func (c *Contexts) FromCty(v cty.Value) error {
	if t := v.Type(); !v.IsKnown() || !t.IsObjectType() && !t.IsMapType() {
		return errors.New(`expected an object, such as { assets = "../assets", base = image.base }`)
	}
	*c = Contexts{}
	for name, value := range v.AsValueMap() {
		if value.IsNull() {
			continue
		}
		var o Origin
		if !value.IsKnown() || o.FromCty(value) != nil {
			return fmt.Errorf("the context %q must be a directory, %sNAME, or an image block", name, imageScheme)
		}
		(*c)[name] = o
	}
	return nil
}

func (c *Contexts) RefersToBlocks() {}

// imageScheme marks a named context that is an image, as it does for docker build.
const imageScheme = "docker-image://"

func (x *expander) namedContexts(a providers.Attr[Contexts]) map[string]images.Origin {
	out := map[string]images.Origin{}
	for _, written := range slices.Sorted(maps.Keys(a.V)) {
		name, err := images.ContextName(written)
		if err != nil || name == "context" || name == "scratch" {
			x.errorf(a.At, "Unsuitable context", "%q can't name a context. Use the name of a stage or an image, "+
				"in lower case; context and scratch are reserved.", written)
		} else if _, twice := out[name]; twice {
			x.errorf(a.At, "Unsuitable context", "Two contexts replace %s. Remove one of them.", name)
		} else if o, ok := x.namedContext(name, a.V[written], a.At); ok {
			out[name] = o
		}
	}
	return out
}

func (x *expander) namedContext(name string, o Origin, at diag.Range) (_ images.Origin, ok bool) {
	ref, isImage := strings.CutPrefix(o.Text, imageScheme)
	switch {
	case o.ID != "":
		block := x.origin(providers.Attr[Origin]{V: o, At: at})
		return block, block.Image != nil
	case isImage && ref == "scratch":
		return images.Origin{Kind: images.FromScratch, At: at}, true
	case isImage:
		n, err := reference.ParseNormalizedNamed(ref)
		if err != nil {
			x.errorf(at, "Not the name of an image", "The context %s names %q, which isn't an image name: %s.",
				name, ref, err)
			return images.Origin{}, false
		}
		ref = reference.FamiliarString(reference.TagNameOnly(n))
		return images.Origin{Kind: images.FromRegistry, Name: ref, At: at}, true
	case strings.Contains(o.Text, "://") || strings.HasPrefix(o.Text, "git@"):
		x.errorf(at, "Unsuitable context", "The context %s is a URL, whose content can change at any time. "+
			"Fetch it in another image block, with a copy step that has a commit or a sha256, and name that block here.", name)
		return images.Origin{}, false
	}
	files, err := x.directoryContext(o.Text, at)
	if err != nil {
		x.errorf(at, "Unsuitable context", "The directory of the context %s is unreadable: %v. "+
			"For an image, write %sNAME.", name, err, imageScheme)
		return images.Origin{}, false
	}
	return images.DirectoryContext(x.r.Addr+" context "+name, files), true
}

// directoryContext reads the ignore file of a directory that is a named context.
func (x *expander) directoryContext(name string, at diag.Range) (images.Context, error) {
	dir, err := filepath.Abs(x.path(name))
	if err != nil {
		return images.Context{}, err
	}
	if _, err := os.ReadDir(dir); err != nil {
		return images.Context{}, err
	}
	ignore, err := context.Ignore(os.DirFS(dir), context.IgnoreFile, false)
	scope, _, _ := strings.Cut(string(x.in.Block), "image.")
	return images.Context{Dir: dir, Name: filepath.ToSlash(filepath.Clean(name)), Scope: scope, At: at,
		Ignore: append(ignore, configuration(&images.Recipe{})...)}, err
}

// namedDirectories returns the recipes that stand for the directories among the named contexts of r.
func namedDirectories(r *images.Recipe) (out []*images.Recipe) {
	if r.Dockerfile == nil {
		return nil
	}
	for _, o := range r.Dockerfile.Contexts {
		if o.Image != nil && o.Image.Context != nil && o.Image.Context.Named {
			out = append(out, o.Image)
		}
	}
	return out
}
