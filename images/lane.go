package images

import (
	"cmp"
	"context"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
)

// Builder is something that builds, as declared. It is a lane.
type Builder struct {
	Name string // of the lane
	At   diag.Range
	// Address is tcp://, unix://, docker-container:// or docker:// (what dockerd
	// has built in); "" finds one.
	Address string
	// CA, Cert and Key are PEM texts for tcp://.
	CA         string
	Cert       string
	Key        secret.Text
	ServerName string
	// Host is a declared host that is reached over SSH, Socket the builder's there.
	Host   string
	Socket string
	// Registries say how to reach registries.
	Registries []Registry
	// Config is added to that of a builder that is started for the run.
	Config string
}

// Registry is how a registry is reached.
type Registry struct {
	Host     string // registry.example.com:5000
	Username string
	Password secret.Text
	// Plain speaks HTTP, Insecure does not look at certificates.
	Plain    bool
	Insecure bool
	CA       string // PEM
}

// DefaultBuilder is the lane of images that name no builder.
const DefaultBuilder = "builder"

// OutputKind says what form an image is delivered in.
type OutputKind string

const (
	Push          OutputKind = "push"
	OCILayout     OutputKind = "oci"
	OCIArchive    OutputKind = "oci-archive"
	DockerArchive OutputKind = "docker-archive"
	Directory     OutputKind = "directory"
)

// OutputKinds are those that have a path.
func OutputKinds() []string {
	return []string{string(OCILayout), string(OCIArchive), string(DockerArchive), string(Directory)}
}

// Output is one place that an image is delivered to.
type Output struct {
	Kind OutputKind
	At   diag.Range `json:"-"`
	// Ref is the reference that is pushed, or the name within an archive.
	Ref  string `json:",omitempty"`
	Path string `json:",omitempty"`
	// Added is set for the tag of a release.
	Added bool `json:",omitempty"`
}

func (o Output) String() string {
	if o.Kind == Push {
		return o.Ref
	}
	return o.Path
}

// Key tells outputs apart.
func (o Output) Key() string { return string(o.Kind) + " " + o.String() }

// Cache is a place where builders save their cache, so that others can use it.
type Cache struct {
	Kind  string // one of CacheKinds
	Ref   string `json:",omitempty"`
	Path  string `json:",omitempty"`
	Write bool   // and not only read
	Max   bool   // all steps and not only those of the result
	// Options are the builder's own, of kinds that have neither Ref nor Path; Key is the
	// secret one among them.
	Options map[string]string `json:"-"`
	Key     secret.Text       `json:"-"`
}

// CacheKinds are what BuildKit can keep its cache in, each with the argument that says where:
// ref, path, or options, which go with a key; "" for none.
var CacheKinds = map[string]string{"registry": "ref", "local": "path", "inline": "", "s3": "options", "azblob": "options", "gha": "options"}

// Product is an image that is made and delivered.
type Product struct {
	Recipe *Recipe
	// Tags are the names of the image in registries, whether it is pushed there or not.
	Tags     []string
	Outputs  []Output
	Caches   []Cache
	MaxSize  int64    // bytes of all files in all layers, 0 for any
	Ignore   []string // findings about the content that are known and meant
	Metadata string   // file that says what was built
	// Signer signs what is pushed; nil signs nothing.
	Signer Signer `json:"-"`
	// SBOM are the forms of the bill of materials that is attached to what is pushed.
	SBOM []string `json:",omitempty"`
	// Scanners must accept the image before it is delivered.
	Scanners []Scanner `json:"-"`
	// Nodes build platforms of their own; the image's builder does the others.
	Nodes []Node
	// Inner says that other images are made from this one. Asked says that somebody needs the
	// image itself, by its name or its digest.
	Inner, Asked bool
	// Withheld says that the image is checked as for a push, but isn't pushed.
	Withheld bool    `json:",omitempty"`
	Release  Release `json:",omitempty"`
}

// Release says whether a run gives further tags to images that exist. Their own tags then never move.
type Release int

const (
	NoRelease Release = iota
	// OnlyTags fails for an image that would have to be built.
	OnlyTags
	// OrBuilds builds such an image.
	OrBuilds
)

// IsReleased reports whether the rules of a release apply to the image.
func (p *Product) IsReleased() bool {
	return p.Release != NoRelease && slices.ContainsFunc(p.Outputs, func(o Output) bool { return o.Kind == Push })
}

// Wanted returns what the image in an output must be made from. A release takes the image that was tested, even if its
// bases have moved since.
func (p *Product) Wanted(in Input) Input {
	if p.IsReleased() {
		in.Bases, in.Platform = nil, ""
	}
	return in
}

// Withhold makes a build of the image write nothing to other machines: no image, and no cache.
func (p *Product) Withhold() {
	isPush := func(o Output) bool { return o.Kind == Push }
	p.Withheld = p.Withheld || slices.ContainsFunc(p.Outputs, isPush)
	p.Outputs = slices.DeleteFunc(p.Outputs, isPush)
	for i, c := range p.Caches {
		p.Caches[i].Write = c.Write && (c.Kind == "local" || c.Kind == "inline")
	}
}

// IsChecked reports whether the image must be able to start.
func (p *Product) IsChecked() bool { return len(p.Outputs) > 0 || p.Withheld }

// Signer signs the document that names an image (see package signature).
type Signer interface {
	// Ready reports what is missing to sign; it's asked before anything is built or pushed.
	Ready(env func(string) string) error
	// Sign returns the signature of a document as annotations.
	Sign(ctx context.Context, env func(string) string, payload []byte) (map[string]string, error)
	// Signed reports whether annotations hold a valid signature by this signer.
	Signed(payload []byte, annotations map[string]string) bool
	// Attest and Attested are like Sign and Signed for a statement about an image, which is in an envelope
	// with its signature.
	Attest(ctx context.Context, env func(string) string, statement []byte) ([]byte, map[string]string, error)
	Attested(envelope []byte, annotations map[string]string) bool
	// String goes on from "signed", such as "with this key".
	String() string
}

// Node is a builder for one platform of an image.
type Node struct {
	Platform string
	Builder  Builder
}

// Alone reports whether an image is built on its own. Without outputs, an inner image is only
// built as part of the images that are made from it.
func (p *Product) Alone() bool {
	return !p.Inner || p.Asked || p.IsChecked() || p.MaxSize > 0 || p.Metadata != "" || p.Recipe.Tests != nil ||
		p.Scanners != nil
}

// Names are the names of the image in its outputs.
func (p *Product) Names() []string {
	var out []string
	for _, o := range p.Outputs {
		if o.Ref != "" && !slices.Contains(out, o.Ref) {
			out = append(out, o.Ref)
		}
	}
	return out
}

// Status asks what goes into an image and what its outputs are made of. It is
// answered without the builder.
type Status struct{ Product *Product }

func (q Status) Key() string { return "image " + q.Product.Recipe.Addr }

// In returns the answer.
func (q Status) In(f plan.Facts) (StatusFact, bool) {
	s, ok := f[q.Key()].(StatusFact)
	return s, ok
}

// StatusFact is the answer to Status.
type StatusFact struct {
	Input Input
	// Unresolved says for bases why their digest is not known.
	Unresolved map[string]string
	// Problem says why the image cannot be built, should it have to be.
	Problem string
	Outputs map[string]OutputFact // by key
	// Stored is the digest of the image with this input that was built here
	// before and is still at hand, "" for none.
	Stored string
	Files  int
	Bytes  int64
}

// OutputFact is what an output holds.
type OutputFact struct {
	Exists bool
	Digest string
	Input  string // InputAnnotation, "" when it is not ours
	Parts  Input
	// Problem says why it could not be looked at.
	Problem string
	// Refused is the registry's answer if it denies access. Some registries do that if nothing was
	// pushed yet.
	Refused string
	// Lacks says what isn't attached to the image yet, but should be.
	Lacks []string
	// Taken says what else is in the output's place and would be lost.
	Taken string
}

// Holds reports whether an output holds an image that was made from an input.
func (f OutputFact) Holds(in Input) bool {
	return f.Input != "" && (f.Input == in.Digest() || in.Fits(f.Parts))
}

// OutputFactOf reads our annotations off a manifest or an index.
func OutputFactOf(digest string, manifest []byte) OutputFact {
	f := OutputFact{Exists: true, Digest: digest}
	var m struct {
		Annotations map[string]string `json:"annotations"`
	}
	if json.Unmarshal(manifest, &m) == nil {
		f.Input = m.Annotations[InputAnnotation]
		_ = json.Unmarshal([]byte(m.Annotations[PartsAnnotation]), &f.Parts)
	}
	return f
}

// Make builds an image and keeps the result at hand.
type Make struct {
	Product *Product
	Input   Input
	// Keep is the name that the result is kept under, "" for the block's address.
	Keep string
}

// Name is what the result is kept under.
func (o Make) Name() string { return cmp.Or(o.Keep, o.Product.Recipe.Addr) }

func (o Make) Describe() string { return "build " + o.Product.Recipe.Addr }

// Deliver brings an image that was built to an output.
type Deliver struct {
	Product *Product
	Output  Output
	// Digest is that of an image at hand; "" for the one that was just built.
	Digest string
	// From is an output that holds the image, for where it is not kept here.
	From Output
}

func (o Deliver) Describe() string {
	switch o.Output.Kind {
	case Push:
		return "push " + o.Output.Ref
	case OCILayout, OCIArchive:
		return "write OCI layout " + filepath.ToSlash(o.Output.Path)
	case DockerArchive:
		return "write Docker archive " + filepath.ToSlash(o.Output.Path)
	}
	return "write files to " + filepath.ToSlash(o.Output.Path)
}

// ShortDigest is a digest as people compare it.
func ShortDigest(d string) string {
	d = strings.TrimPrefix(d, "sha256:")
	return d[:min(len(d), 12)]
}
