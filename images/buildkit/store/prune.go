package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
)

// Prune frees the images that a later build of the same block replaced, or all of
// them, and spares those that were built within a time; items are blobs.
func (s *Store) Prune(all bool, spare time.Duration) (items int, bytes int64, err error) {
	err = s.change(func(idx *ocispecs.Index) {
		last := map[block]int{}
		for i, d := range idx.Manifests {
			last[blockOf(d)] = i
		}
		var keep []ocispecs.Descriptor
		for i, d := range idx.Manifests {
			built, err := time.Parse(time.RFC3339, d.Annotations[timeAnnotation])
			young := err == nil && spare > 0 && time.Since(built) < spare
			if young || !all && last[blockOf(d)] == i && !s.gone(d) {
				keep = append(keep, d)
			}
		}
		idx.Manifests = keep
	})
	if err != nil {
		return 0, 0, err
	}
	spared := grace
	if alone, err := s.use.TryLock(); err == nil && alone {
		spared = 0
	}
	defer func() {
		_ = s.use.Unlock()
		_ = s.use.RLock()
	}()
	return s.sweep(spared)
}

// Forget takes the images kept under a name out of the index.
func (s *Store) Forget(addr string) error {
	return s.change(func(idx *ocispecs.Index) {
		idx.Manifests = slices.DeleteFunc(idx.Manifests, func(d ocispecs.Descriptor) bool { return blockOf(d) == block{s.For, addr} })
	})
}

// grace is how long blobs stay that no kept image refers to: another run may be about
// to enter them.
const grace = time.Hour

// Sweep removes the blobs that no kept image refers to, and incomplete ones of runs that were
// stopped. Recent ones stay.
func (s *Store) Sweep() (items int, bytes int64, err error) { return s.sweep(grace) }

func (s *Store) sweep(spared time.Duration) (items int, bytes int64, err error) {
	used := map[string]bool{}
	idx, err := s.index()
	if err != nil {
		return 0, 0, err
	}
	for _, d := range idx.Manifests {
		if err := s.Walk(d, func(d ocispecs.Descriptor) { used[d.Digest.Encoded()] = true }); err != nil {
			return 0, 0, err
		}
	}
	s.useRecords(used)
	for _, name := range []string{"blobs/sha256", "ingest", layersDir, recordsDir} {
		dir := filepath.Join(s.Dir, name)
		list, err := os.ReadDir(dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return items, bytes, err
		}
		for _, e := range list {
			if used[e.Name()] {
				continue
			}
			p := filepath.Join(dir, e.Name())
			size, changed, err := measure(p)
			if err != nil || time.Since(changed) < spared {
				continue
			}
			if err := os.RemoveAll(p); err != nil {
				return items, bytes, err
			}
			items++
			bytes += size
		}
	}
	return items, bytes, nil
}

// measure is the size of a blob, or of the directory of one that is being received, and
// when something was last written there.
func measure(p string) (size int64, changed time.Time, err error) {
	err = filepath.WalkDir(p, func(_ string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		if !e.IsDir() {
			size += info.Size()
		}
		if info.ModTime().After(changed) {
			changed = info.ModTime()
		}
		return nil
	})
	return size, changed, err
}
