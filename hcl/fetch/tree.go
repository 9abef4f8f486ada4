package fetch

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/clusterform/clusterform/plan/limits"
)

// seal records the digest of dir/tree once it is complete.
func seal(dir string) error {
	sum, err := digest(filepath.Join(dir, "tree"))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "sum"), []byte(sum), 0o644)
}

// intact reports whether dir/tree still has the recorded digest: nobody edited it, and no crash
// left it incomplete.
func intact(dir string) bool {
	want, err := limits.ReadSmall(filepath.Join(dir, "sum"))
	if err != nil {
		return false
	}
	got, err := digest(filepath.Join(dir, "tree"))
	return err == nil && got == string(want)
}

// digest is of the names, kinds and contents of everything below a directory.
func digest(dir string) (string, error) {
	h := sha256.New()
	err := filepath.WalkDir(dir, func(p string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		name, err := filepath.Rel(dir, p)
		if err != nil {
			return err
		}
		fmt.Fprintf(h, "%q %s %t\n", name, e.Type(), info.Mode()&0o100 != 0)
		switch {
		case e.Type() == fs.ModeSymlink:
			target, err := os.Readlink(p)
			fmt.Fprintf(h, "%q\n", target)
			return err
		case e.Type().IsRegular():
			f, err := os.Open(p)
			if err != nil {
				return err
			}
			defer f.Close()
			n, err := io.Copy(h, f)
			fmt.Fprintf(h, "\n%d\n", n)
			return err
		}
		return nil
	})
	return hex.EncodeToString(h.Sum(nil)), err
}
