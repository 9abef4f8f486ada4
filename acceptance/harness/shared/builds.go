// Package shared lets test processes share built programs, and a limit on the suites that run at the
// same time. It uses file locks, which end with their process, so a killed run blocks no other.
package shared

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/gofrs/flock"
)

// Dir returns the directory that this user's test processes share.
func Dir() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "clusterform-acceptance")
	return dir, os.MkdirAll(dir, 0o700)
}

// Builds keeps the last build of each program. Both directories are on one file system.
type Builds struct {
	Shared string
	Own    string // belongs to this process
}

// Get calls build with the shared directory for a name, while no other process uses it. Like go build,
// build returns at once if its file is up to date, and otherwise replaces the file with a new one.
//
// The result is a hard link in Own, so it keeps its content when another checkout or commit builds.
func (b Builds) Get(name string, build func(dir string) (file string, err error)) (string, error) {
	shared, own := filepath.Join(b.Shared, name), filepath.Join(b.Own, name)
	if err := errors.Join(os.MkdirAll(shared, 0o755), os.MkdirAll(own, 0o755)); err != nil {
		return "", err
	}
	lock := flock.New(shared + ".lock")
	if err := lock.Lock(); err != nil {
		return "", err
	}
	defer lock.Close()
	file, err := build(shared)
	if err != nil {
		return "", err
	}
	link := filepath.Join(own, filepath.Base(file))
	if err := os.Link(file, link); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	return link, nil
}
