package source

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/containerd/continuity"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/steps"
)

// remembered returns the answer to a question about a package file. Unpacking one takes seconds, so the user's cache
// keeps answers by the file's digest. That only saves time, so its errors are ignored.
func remembered[T any](file *steps.Upload, question string, read func() (T, error)) (answer T, err error) {
	dir := filepath.Join(programs.CacheDir(os.Getenv), "packages")
	kept := filepath.Join(dir, plan.Hash([]byte(file.Digest+" "+question)))
	if text, err := limits.ReadSmall(kept); err == nil && json.Unmarshal(text, &answer) == nil {
		return answer, nil
	}
	if answer, err = read(); err != nil {
		return answer, err
	}
	if text, err := json.Marshal(answer); err == nil && os.MkdirAll(dir, 0o700) == nil {
		_ = continuity.AtomicWriteFile(kept, text, 0o600)
	}
	return answer, nil
}
