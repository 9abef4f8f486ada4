package steps

import (
	"bytes"
	"context"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/programs"
)

// ProgramInstaller is a spec that puts one of clusterform's own programs on its host.
type ProgramInstaller interface {
	// Installs returns nil if the host needs none.
	Installs() *programs.Source
}

// ProgramID asks for the ID of one of clusterform's own programs at a path. The output is empty for any other file,
// and for a program that has changed since it was built.
func ProgramID(path string) Output {
	return Output{Script: Library("cf_program") + "cf_program " + Quote(path)}
}

// ProgramOf returns the one of clusterform's own programs that an operation uploads, or nil.
func ProgramOf(op plan.Operation) *programs.Program {
	if w, ok := op.(WriteFile); ok && w.Upload != nil {
		return w.Upload.Program
	}
	return nil
}

// Built returns the upload of a Program with its bytes and their digest, which the host verifies.
func (u Upload) Built(ctx context.Context, say func(string)) (*Upload, error) {
	content, err := u.Program.Bytes(ctx, say)
	return &Upload{Local: u.Local, Content: bytes.NewReader(content), Digest: plan.Hash(content),
		Size: int64(len(content))}, err
}
