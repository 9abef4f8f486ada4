package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// lock is a lock on a file. It ends with the process that holds it,
// so that a killed run blocks nobody.
type lock struct {
	file *os.File
	path string
}

// acquire takes the lock at a path for one holder alone, waiting as long as the
// context allows; waiting is called once when somebody else has it. The file may be
// deleted by its holder, so a lock counts only while the path still leads to it.
func acquire(ctx context.Context, path string, waiting func()) (*lock, error) {
	return take(ctx, path, tryLock, waiting)
}

// share is acquire for a lock that several holders may share.
func share(ctx context.Context, path string, waiting func()) (*lock, error) {
	return take(ctx, path, tryShare, waiting)
}

func take(ctx context.Context, path string, try func(*os.File) (bool, error), waiting func()) (*lock, error) {
	told := false
	for {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return nil, err
		}
		f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
		if os.IsNotExist(err) { // the directory went away in between
			continue
		}
		if err != nil {
			return nil, err
		}
		got, err := try(f)
		if err != nil {
			f.Close()
			return nil, fmt.Errorf("locking %s: %w", path, err)
		}
		if got && sameFile(f, path) {
			return &lock{f, path}, nil
		}
		f.Close()
		if got {
			continue
		}
		if !told && waiting != nil {
			waiting()
			told = true
		}
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// tryAcquire takes a lock if nobody has it; nil means that somebody has.
func tryAcquire(path string) (*lock, error) {
	once, cancel := context.WithCancel(context.Background())
	cancel()
	l, err := acquire(once, path, nil)
	if errors.Is(err, context.Canceled) {
		return nil, nil
	}
	return l, err
}

func sameFile(f *os.File, path string) bool {
	a, err := f.Stat()
	if err != nil {
		return false
	}
	b, err := os.Stat(path)
	return err == nil && os.SameFile(a, b)
}

func (l *lock) release() { l.file.Close() }

// remove deletes the file while the lock is still held, then releases it.
func (l *lock) remove() error {
	err := os.Remove(l.path)
	l.file.Close()
	return err
}
