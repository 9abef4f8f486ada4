package cli

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/clusterform/clusterform/hcl/bake"
	"github.com/clusterform/clusterform/plan/diag"
)

const imagesFile = "images.cf.hcl"

// writeImages converts a bake or Compose file into image blocks in a directory.
func (a *app) writeImages(file, dir string, targets []string) diag.List {
	path := filepath.Join(dir, imagesFile)
	if _, err := os.Lstat(path); err == nil {
		return problem("File exists", "%s exists already. Rename it, or give another directory.", path)
	}
	converted, ds := bake.Convert(file, dir, targets...)
	if ds.HasErrors() {
		return ds
	}
	err := os.MkdirAll(dir, 0o755)
	if err == nil {
		err = os.WriteFile(path, converted.Text, 0o644)
	}
	if err != nil {
		return fileProblem(path, "Images cannot be written", err)
	}
	a.out.Println("wrote " + path)
	if converted.Lost != nil {
		lost := diag.Warnf(diag.Range{}, "Some settings weren't converted",
			"These notes are also comments in %s:\n  %s", path, strings.Join(converted.Lost, "\n  "))
		a.err.PrintDiagnostics(lost, nil)
	}
	return nil
}
