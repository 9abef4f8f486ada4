package registry

import (
	"bytes"
	"context"
	"maps"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"

	"github.com/clusterform/clusterform/plan/limits"
)

const notesType, noteKey = "application/vnd.clusterform.notes.v1", "io.clusterform.note"

// PushNotes replaces the artifact at a reference by one with a blob for each key.
func (r *Client) PushNotes(ctx context.Context, ref string, notes map[string][]byte) error {
	var blobs []mutate.Addendum
	for _, key := range slices.Sorted(maps.Keys(notes)) {
		blobs = append(blobs, mutate.Addendum{Layer: static.NewLayer(notes[key], notesType),
			Annotations: map[string]string{noteKey: key}})
	}
	made, err := mutate.Append(artifact(notesType), blobs...)
	if err != nil {
		return err
	}
	return r.Push(ctx, ref, made)
}

// Notes returns those of some keys that it can read from what PushNotes has pushed.
func (r *Client) Notes(ctx context.Context, ref string, keys []string) map[string][]byte {
	n, t, err := r.talk(ref)
	if err != nil || len(keys) == 0 {
		return nil
	}
	found, err := t.pull.Get(ctx, n)
	if err != nil {
		return nil
	}
	m, err := v1.ParseManifest(bytes.NewReader(found.Manifest))
	if err != nil {
		return nil
	}
	notes := map[string][]byte{}
	for _, d := range m.Layers {
		if key := d.Annotations[noteKey]; slices.Contains(keys, key) {
			if note, err := readBlob(t.pull.Layer(ctx, n.Context().Digest(d.Digest.String()))); err == nil {
				notes[key] = note
			}
		}
	}
	return notes
}

func readBlob(blob v1.Layer, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	content, err := blob.Compressed()
	if err != nil {
		return nil, err
	}
	defer content.Close()
	return limits.ReadAll(content)
}
