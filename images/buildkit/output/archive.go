package output

import (
	"archive/tar"
	"context"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"time"

	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
)

// writeArchive makes a tar of a layout, the same bytes for the same image.
func (x *Outputs) writeArchive(ctx context.Context, to io.Writer, o images.Output, digest string) error {
	blobs, err := x.Store.Blobs(digest)
	if err != nil {
		return err
	}
	idx := ocispecs.Index{MediaType: ocispecs.MediaTypeImageIndex, Manifests: []ocispecs.Descriptor{entry(o, blobs[len(blobs)-1])},
		SchemaVersion: 2}
	index, err := json.MarshalIndent(idx, "", "  ")
	if err != nil {
		return err
	}
	w := tar.NewWriter(to)
	header := func(name string, size int64) error {
		return w.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Size: size, Mode: 0o644, ModTime: time.Unix(0, 0), Format: tar.FormatUSTAR})
	}
	slices.SortFunc(blobs, func(a, b ocispecs.Descriptor) int { return strings.Compare(a.Digest.String(), b.Digest.String()) })
	for _, d := range blobs {
		if err := header("blobs/"+d.Digest.Algorithm().String()+"/"+d.Digest.Encoded(), d.Size); err != nil {
			return err
		}
		if err := x.blobTo(ctx, w, d); err != nil {
			return err
		}
	}
	for _, file := range []struct {
		name string
		data []byte
	}{{ocispecs.ImageIndexFile, index}, {ocispecs.ImageLayoutFile, []byte(layoutHeader)}} {
		if err := header(file.name, int64(len(file.data))); err != nil {
			return err
		}
		if _, err := w.Write(file.data); err != nil {
			return err
		}
	}
	return w.Close()
}
