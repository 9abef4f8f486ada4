package output

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/gofrs/flock"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/plan/limits"
)

// layoutHeader is the file that says that a directory is an OCI layout.
const layoutHeader = `{"imageLayoutVersion":"1.0.0"}`

// entry is what the index of a layout says about an image.
func entry(o images.Output, d ocispecs.Descriptor) ocispecs.Descriptor {
	if o.Ref != "" {
		d.Annotations = map[string]string{ocispecs.AnnotationRefName: o.Ref}
	}
	return d
}

// writeLayout puts an image into a directory in OCI layout, and replaces the one with the same
// name. A new layout is made beside its place. In an existing layout, the index is replaced last,
// when everything that it refers to is there. If it fails, it leaves nothing behind.
func (x *Outputs) writeLayout(ctx context.Context, o images.Output, digest string) error {
	blobs, err := x.Store.Blobs(digest)
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(o.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err := beside(o.Path, func(tmp string) error {
			if err := cmp.Or(x.fill(ctx, tmp, o, blobs), os.Chmod(tmp, 0o755)); err != nil {
				return err
			}
			return os.Rename(tmp, o.Path)
		})
		if errors.Is(err, fs.ErrExist) || errors.Is(err, syscall.ENOTEMPTY) {
			// Another run was quicker.
			return x.fill(ctx, o.Path, o, blobs)
		}
		return err
	case err != nil:
		return err
	}
	for _, e := range entries {
		// A run that was killed leaves blobs, which are as good as any.
		if !slices.Contains([]string{"blobs", ocispecs.ImageLayoutFile, ocispecs.ImageIndexFile}, e.Name()) {
			if _, err := os.Stat(filepath.Join(o.Path, ocispecs.ImageIndexFile)); err != nil {
				return fmt.Errorf("%s isn't empty, and isn't an OCI layout: it has %s, but no index.json", o.Path, e.Name())
			}
			break
		}
	}
	return x.fill(ctx, o.Path, o, blobs)
}

// fill writes the missing blobs to a layout, and then its index. Finally, it removes blobs that
// only the replaced image needed.
func (x *Outputs) fill(ctx context.Context, dir string, o images.Output, blobs []ocispecs.Descriptor) (err error) {
	// Another run must not rely on a blob that is about to be removed. If the file system has no
	// locks, no blob is removed.
	lock := flock.New(dir, flock.SetFlag(os.O_RDONLY))
	locked, _ := lock.TryLockContext(ctx, 50*time.Millisecond)
	defer func() { _ = lock.Unlock() }()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	idx := ocispecs.Index{MediaType: ocispecs.MediaTypeImageIndex,
		SchemaVersion: 2}
	switch b, err := limits.ReadLarge(filepath.Join(dir, ocispecs.ImageIndexFile)); {
	case err == nil:
		if err := json.Unmarshal(b, &idx); err != nil {
			return fmt.Errorf("the index.json in %s is unreadable: %w", dir, err)
		}
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	var added []string
	defer func() {
		if err != nil {
			for _, p := range slices.Backward(added) {
				_ = os.Remove(p) // removes directories only if they are empty
			}
		}
	}()
	for _, d := range []string{"blobs", "blobs/sha256"} {
		p := filepath.Join(dir, filepath.FromSlash(d))
		if err := os.Mkdir(p, 0o755); err == nil {
			added = append(added, p)
		} else if !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	for _, d := range blobs {
		p := filepath.Join(dir, "blobs", d.Digest.Algorithm().String(), d.Digest.Encoded())
		if info, err := os.Stat(p); err == nil && info.Size() == d.Size {
			continue
		}
		if err := atomically(p, func(w io.Writer) error { return x.blobTo(ctx, w, d) }); err != nil {
			return err
		}
		added = append(added, p)
	}
	header := filepath.Join(dir, ocispecs.ImageLayoutFile)
	if _, err := os.Stat(header); errors.Is(err, fs.ErrNotExist) {
		if err := atomically(header, content([]byte(layoutHeader))); err != nil {
			return err
		}
		added = append(added, header)
	}
	var replaced []ocispecs.Descriptor
	idx.Manifests = slices.DeleteFunc(idx.Manifests, func(d ocispecs.Descriptor) bool {
		old := d.Annotations[ocispecs.AnnotationRefName] == o.Ref
		if old {
			replaced = append(replaced, d)
		}
		return old
	})
	idx.Manifests = append(idx.Manifests, entry(o, blobs[len(blobs)-1]))
	b, err := json.MarshalIndent(idx, "", "  ")
	if err != nil {
		return err
	}
	if err := atomically(filepath.Join(dir, ocispecs.ImageIndexFile), content(b)); err != nil {
		return err
	}
	if locked {
		free(dir, replaced, idx.Manifests)
	}
	return nil
}

// free removes the blobs of a layout that only images in gone need. If that can't be determined,
// it removes nothing.
func free(dir string, gone, left []ocispecs.Descriptor) {
	l := store.New(dir)
	used := map[digest.Digest]bool{}
	for _, d := range left {
		if l.Walk(d, func(d ocispecs.Descriptor) { used[d.Digest] = true }) != nil {
			return
		}
	}
	var unused []digest.Digest
	for _, d := range gone {
		if l.Walk(d, func(d ocispecs.Descriptor) {
			if !used[d.Digest] {
				unused = append(unused, d.Digest)
			}
		}) != nil {
			return
		}
	}
	for _, d := range unused {
		_ = os.Remove(filepath.Join(dir, "blobs", d.Algorithm().String(), d.Encoded()))
	}
}

// blobTo writes a blob of the store. It stops when the context ends.
func (x *Outputs) blobTo(ctx context.Context, w io.Writer, d ocispecs.Descriptor) error {
	src, err := x.Store.Open(d)
	if err != nil {
		return err
	}
	defer src.Close()
	for done := int64(0); done < d.Size; {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		n, err := io.CopyN(w, src, min(d.Size-done, 8<<20))
		if done += n; errors.Is(err, io.EOF) {
			return fmt.Errorf("%s is incomplete in the local store (%d of %d bytes): run \"clusterform image prune -all\" and build again", d.Digest, done, d.Size)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// writeDocker makes the archive that docker load reads.
func (x *Outputs) writeDocker(ctx context.Context, to io.Writer, o images.Output, item store.Item) error {
	img, err := Single(item)
	if err != nil {
		return err
	}
	ref := cmp.Or(o.Ref, "image:latest")
	n, err := x.Registry.Parse(ref)
	if err != nil {
		return err
	}
	tag, ok := n.(name.Tag)
	if !ok {
		return fmt.Errorf("%s has a digest, but an archive for Docker needs a tag", ref)
	}
	return tarball.Write(tag, img, stoppable{ctx, to})
}

// stoppable is a file that accepts no more writes when its context has ended.
type stoppable struct {
	ctx context.Context
	io.Writer
}

func (s stoppable) Write(p []byte) (int, error) {
	if s.ctx.Err() != nil {
		return 0, context.Cause(s.ctx)
	}
	return s.Writer.Write(p)
}
