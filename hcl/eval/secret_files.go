package eval

import (
	"bytes"
	"encoding/base64"
	"path/filepath"
	"slices"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
)

// readsSecretsFrom notes a file that a variable or a login comes from. A relative path starts at dir.
func (r *run) readsSecretsFrom(dir, file string) {
	if file != "" && !filepath.IsAbs(file) {
		file = filepath.Join(dir, file)
	}
	if file != "" {
		r.secretFiles = append(r.secretFiles, file)
	}
}

// withholdSecretFiles tells the blocks that pack directories which files the run reads secrets from. Any expression
// may mark a file's content, so that is only known at the end.
func (r *run) withholdSecretFiles() {
	var packers []providers.Packer
	for _, h := range r.handles {
		if p, is := h.(providers.Packer); is {
			packers = append(packers, p)
		}
	}
	if packers == nil {
		return
	}
	for _, h := range r.hosts {
		for _, key := range h.SSH.Identity.V {
			r.readsSecretsFrom(filepath.Join(r.dir, h.Dir), key)
		}
	}
	texts := r.secrets.Distinctive()
	for _, f := range r.files.Read() {
		content := r.files.Content(f.Path)
		whole := []string{string(content), string(bytes.TrimSpace(content)), base64.StdEncoding.EncodeToString(content)}
		if slices.ContainsFunc(whole, func(text string) bool { return r.secrets.Declares(secret.New(text)) }) ||
			slices.ContainsFunc(texts, func(t secret.Text) bool { return bytes.Contains(content, []byte(t.Reveal())) }) {
			r.secretFiles = append(r.secretFiles, f.Path)
		}
	}
	for _, p := range packers {
		p.LeaveOut(r.secretFiles)
	}
}
