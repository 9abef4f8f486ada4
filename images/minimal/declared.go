package minimal

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// configPath stands for the configuration of an image in a finding: its variables, labels, command and history.
const configPath = "config"

// declaredSecrets finds the files of an image's own layers that have one of the texts. No Memory keeps the result,
// since that would tell of the secrets.
func (t *tree) declaredSecrets(ctx context.Context, img v1.Image, texts []string) (out []Finding, err error) {
	if len(texts) == 0 {
		return nil, nil
	}
	found := func(file string, layer int) {
		out = append(out, Finding{Rule: Credential, Kind: Risk, Severity: Warning, Certain: true, Path: file,
			Layer: layer, Why: "It has a secret of the configuration, which everybody who pulls the image can read.",
			Do: useSecretMount})
	}
	s := newSearch(texts)
	if config, _ := json.Marshal(t.config); s.in(config) { // it was read from JSON
		found(configPath, 0)
	}
	layers, err := img.Layers()
	for i := 0; i < len(layers) && err == nil; i++ {
		if !t.layers[i].Base {
			err = s.layer(ctx, layers[i], func(file string) { found(file, i+1) })
		}
	}
	if err != nil {
		return nil, fmt.Errorf("searching the image for secrets: %w", err)
	}
	return out, nil
}

// search looks for texts in files of any size.
type search struct {
	texts   [][]byte
	longest int
	window  []byte
}

func newSearch(texts []string) *search {
	s := &search{}
	for _, text := range texts {
		s.texts, s.longest = append(s.texts, []byte(text)), max(s.longest, len(text))
	}
	s.window = make([]byte, 1<<18+s.longest)
	return s
}

func (s *search) in(data []byte) bool {
	return slices.ContainsFunc(s.texts, func(text []byte) bool { return bytes.Contains(data, text) })
}

func (s *search) layer(ctx context.Context, l v1.Layer, found func(file string)) error {
	r, err := uncompressed(l)
	if err != nil {
		return err
	}
	defer r.Close()
	for files := tar.NewReader(r); ctx.Err() == nil; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if s.file(files) {
			found(path.Clean("/" + h.Name))
		}
	}
	return context.Cause(ctx)
}

// file leaves errors to the next call of the archive's reader, which repeats them.
func (s *search) file(r io.Reader) bool {
	for kept := 0; ; kept = copy(s.window, s.window[len(s.window)-s.longest:]) {
		n, err := io.ReadFull(r, s.window[kept:])
		if found := s.in(s.window[:kept+n]); found || err != nil {
			return found
		}
	}
}
