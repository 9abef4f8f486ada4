package minimal

import (
	"archive/tar"
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// Difference is the first thing in which two images differ.
type Difference struct {
	// Where is "layer", "config", "manifest" or "platforms".
	Where     string `json:"where"`
	Platform  string `json:"platform,omitempty"` // when whole indexes were compared
	Layer     int    `json:"layer,omitempty"`    // counted from 1
	CreatedBy string `json:"created_by,omitempty"`
	Path      string `json:"path,omitempty"`  // of a file in the layer
	Field     string `json:"field,omitempty"` // of the file, of the configuration, of the manifest
	A         string `json:"a"`
	B         string `json:"b"`
	// Why and Do say what such a difference mostly comes from.
	Why string `json:"why"`
	Do  string `json:"do"`
}

func (d Difference) String() string {
	var b strings.Builder
	b.WriteString(d.Where)
	if d.Layer > 0 {
		fmt.Fprintf(&b, " %d", d.Layer)
	}
	if d.Platform != "" {
		fmt.Fprintf(&b, " of %s", d.Platform)
	}
	if d.CreatedBy != "" {
		fmt.Fprintf(&b, " (%s)", d.CreatedBy)
	}
	if d.Path != "" {
		fmt.Fprintf(&b, ", %s", d.Path)
	}
	if d.Field != "" {
		fmt.Fprintf(&b, ", %s", d.Field)
	}
	fmt.Fprintf(&b, ": %s and %s", d.A, d.B)
	return b.String()
}

// causes says, by field, what usually causes a difference.
var causes = map[string]struct{ why, do string }{
	"time":    {"Two builds wrote it at different times.", "Set source_date_epoch, which limits the times of files. Times inside of archives and files depend on the tool that writes them."},
	"content": {"The step that writes it isn't deterministic: it contains a time, a random number, an unstable order or data from the network.", "Compare the file of both images; most tools honour SOURCE_DATE_EPOCH."},
	"size":    {"The step that writes it isn't deterministic.", "Compare the file of both images; most tools honour SOURCE_DATE_EPOCH."},
	"there":   {"Only one of the builds left this file: a lock, a cache or a temporary file.", "Delete it in the same step, or mount a tmpfs or cache there."},
	"order":   {"The same files are in another order.", "Build both images with the same version of the builder."},
	"format":  {"The files are identical, but their archive differs.", "Build both images with the same version of the builder and the same compression."},
	"created": {"The configuration contains the time of the build.", "Set source_date_epoch."},
	"history": {"The list of steps differs.", "Set source_date_epoch, and use the same arguments in both builds."},
}

func (d *Difference) explain() *Difference {
	field, _, _ := strings.Cut(d.Field, " ")
	d.Why, d.Do = causes[field].why, causes[field].do
	if d.Why == "" {
		d.Why, d.Do = "A step isn't deterministic.", "Look at the step that writes the file."
	}
	return d
}

// Compare names the first difference of two images; nil when they are the same to
// the last byte. Layers are looked at first, lowest first, file by file; then the
// configuration, then the manifest. An error means that one could not be read.
func Compare(ctx context.Context, a, b v1.Image) (*Difference, error) {
	da, db, err := both(a.Digest, b.Digest)
	if err != nil || da == db {
		return nil, err
	}
	if d, err := compareLayers(ctx, a, b); d != nil || err != nil {
		return d, err
	}
	if d, err := compareJSON("config", a.RawConfigFile, b.RawConfigFile); d != nil || err != nil {
		return d, err
	}
	if d, err := compareJSON("manifest", a.RawManifest, b.RawManifest); d != nil || err != nil {
		return d, err
	}
	return &Difference{Where: "manifest", Field: "format of its text", A: da.String(), B: db.String()}, nil
}

// both reads the same thing of two images.
func both[T any](a, b func() (T, error)) (x, y T, err error) {
	if x, err = a(); err == nil {
		y, err = b()
	}
	return x, y, err
}

// CompareIndexes does the same for images of several platforms, in the order of
// the first.
func CompareIndexes(ctx context.Context, a, b v1.ImageIndex) (*Difference, error) {
	ma, mb, err := both(a.IndexManifest, b.IndexManifest)
	if err != nil {
		return nil, err
	}
	for i, x := range ma.Manifests {
		if i >= len(mb.Manifests) || fmt.Sprint(x.Platform) != fmt.Sprint(mb.Manifests[i].Platform) {
			break
		}
		y := mb.Manifests[i]
		if x.Digest == y.Digest || !x.MediaType.IsImage() || !y.MediaType.IsImage() {
			continue
		}
		ia, err := a.Image(x.Digest)
		if err != nil {
			return nil, err
		}
		ib, err := b.Image(y.Digest)
		if err != nil {
			return nil, err
		}
		d, err := Compare(ctx, ia, ib)
		if d != nil && x.Platform != nil {
			d.Platform = x.Platform.String()
		}
		if d != nil || err != nil {
			return d, err
		}
	}
	if pa, pb := platforms(ma), platforms(mb); pa != pb {
		return &Difference{Where: "platforms", A: pa, B: pb, Why: "The images have different platforms.", Do: "Name the platforms in the image."}, nil
	}
	return compareJSON("manifest", a.RawManifest, b.RawManifest)
}

func platforms(m *v1.IndexManifest) string {
	var out []string
	for _, d := range m.Manifests {
		if d.Platform != nil {
			out = append(out, d.Platform.String())
		} else {
			out = append(out, "any")
		}
	}
	return strings.Join(out, ", ")
}

func compareLayers(ctx context.Context, a, b v1.Image) (*Difference, error) {
	la, lb, err := both(a.Layers, b.Layers)
	if err != nil {
		return nil, err
	}
	config, err := a.ConfigFile()
	if err != nil {
		return nil, err
	}
	made := createdBy(config.History)
	for i := range min(len(la), len(lb)) {
		d, err := compareLayer(ctx, la[i], lb[i])
		if err != nil {
			return nil, fmt.Errorf("layer %d: %w", i+1, err)
		}
		if d != nil {
			d.Where, d.Layer = "layer", i+1
			if i < len(made) {
				d.CreatedBy = made[i]
			}
			return d.explain(), nil
		}
	}
	if len(la) != len(lb) {
		return &Difference{Where: "manifest", Field: "number of layers", A: strconv.Itoa(len(la)), B: strconv.Itoa(len(lb)), Why: "The images were made by different steps.", Do: "Build both from the same recipe."}, nil
	}
	return nil, nil
}

func compareLayer(ctx context.Context, a, b v1.Layer) (*Difference, error) {
	ida, idb, err := both(a.DiffID, b.DiffID)
	if err != nil {
		return nil, err
	}
	if ida == idb {
		da, db, err := both(a.Digest, b.Digest)
		if err != nil || da == db {
			return nil, err
		}
		return &Difference{Field: "format of the compressed bytes", A: da.String(), B: db.String()}, nil
	}
	ea, err := entries(ctx, a)
	if err != nil {
		return nil, err
	}
	eb, err := entries(ctx, b)
	if err != nil {
		return nil, err
	}
	there := map[string]entry{}
	for _, e := range eb {
		there[e.name] = e
	}
	for _, x := range ea {
		y, ok := there[x.name]
		if !ok {
			return &Difference{Path: x.name, Field: "there", A: "there", B: "not there"}, nil
		}
		for i, f := range x.fields {
			if f != y.fields[i] {
				return &Difference{Path: x.name, Field: fieldNames[i], A: f, B: y.fields[i]}, nil
			}
		}
		delete(there, x.name)
	}
	for _, y := range eb {
		if _, ok := there[y.name]; ok {
			return &Difference{Path: y.name, Field: "there", A: "not there", B: "there"}, nil
		}
	}
	for i := range ea {
		if ea[i].name != eb[i].name {
			return &Difference{Path: ea[i].name, Field: "order of files", A: ea[i].name, B: eb[i].name}, nil
		}
	}
	return &Difference{Field: "format of the archive", A: ida.String(), B: idb.String()}, nil
}

// entry is one file of a layer with everything an archive says about it.
type entry struct {
	name   string
	fields [len(fieldNames)]string
}

var fieldNames = [...]string{"type", "mode", "owner", "owner's name", "link", "device", "size", "content", "attributes", "time of change"}

func entries(ctx context.Context, l v1.Layer) ([]entry, error) {
	r, err := l.Uncompressed()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	var out []entry
	tr := tar.NewReader(bufio.NewReaderSize(r, 1<<16))
	for {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		h, err := tr.Next()
		if errors.Is(err, io.EOF) {
			return out, nil
		}
		if err != nil {
			return nil, err
		}
		sum := sha256.New()
		if _, err := io.Copy(sum, tr); err != nil {
			return nil, err
		}
		var attributes []string
		for k, v := range h.PAXRecords {
			if after, ok := strings.CutPrefix(k, "SCHILY.xattr."); ok {
				attributes = append(attributes, fmt.Sprintf("%s=%q", after, v))
			}
		}
		slices.Sort(attributes)
		out = append(out, entry{name: path.Clean("/" + h.Name), fields: [...]string{
			string(h.Typeflag), fmt.Sprintf("%04o", h.Mode), fmt.Sprintf("%d:%d", h.Uid, h.Gid), h.Uname + ":" + h.Gname, h.Linkname,
			fmt.Sprintf("%d,%d", h.Devmajor, h.Devminor), strconv.FormatInt(h.Size, 10), hex.EncodeToString(sum.Sum(nil)),
			strings.Join(attributes, " "), h.ModTime.UTC().Format(time.RFC3339Nano),
		}})
	}
}

// compareJSON finds the first member, in the order of names, in which two texts
// differ.
func compareJSON(where string, readA, readB func() ([]byte, error)) (*Difference, error) {
	var x, y any
	a, b, err := both(readA, readB)
	if err = cmp.Or(err, json.Unmarshal(a, &x), json.Unmarshal(b, &y)); err != nil {
		return nil, err
	}
	field, va, vb, differ := differingMember("", x, y)
	if !differ {
		if string(a) == string(b) {
			return nil, nil
		}
		return (&Difference{Where: where, Field: "format of its text", A: "one way of writing it", B: "another"}).explain(), nil
	}
	d := &Difference{Where: where, Field: field, A: va, B: vb}
	first, _, _ := strings.Cut(field, ".")
	first, _, _ = strings.Cut(first, "[")
	d.Why, d.Do = causes[first].why, causes[first].do
	if d.Why == "" {
		d.Why, d.Do = "The images come from different recipes or arguments.", "Build both from the same files, with the same variables."
	}
	return d, nil
}

func differingMember(at string, a, b any) (field, va, vb string, differ bool) {
	switch x := a.(type) {
	case map[string]any:
		y, ok := b.(map[string]any)
		if !ok {
			break
		}
		names := maps.Clone(x)
		maps.Copy(names, y)
		for _, k := range slices.Sorted(maps.Keys(names)) {
			if f, va, vb, differ := differingMember(strings.TrimPrefix(at+"."+k, "."), x[k], y[k]); differ {
				return f, va, vb, true
			}
		}
		return "", "", "", false
	case []any:
		y, ok := b.([]any)
		if !ok || len(x) != len(y) {
			break
		}
		for i := range x {
			if f, va, vb, differ := differingMember(fmt.Sprintf("%s[%d]", at, i), x[i], y[i]); differ {
				return f, va, vb, true
			}
		}
		return "", "", "", false
	}
	ta, tb := text(a), text(b)
	return at, ta, tb, ta != tb
}

func text(v any) string {
	if v == nil {
		return "nothing"
	}
	b, _ := json.Marshal(v) // it was JSON
	return string(b)
}
