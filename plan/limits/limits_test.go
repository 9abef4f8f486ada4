package limits

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestSize(t *testing.T) {
	for _, size := range []int{MostBytes, MostBytes + 1} {
		_, file := ReadFile(fstest.MapFS{"a": {Data: make([]byte, size)}}, "a")
		_, stream := Read(strings.NewReader(strings.Repeat(" ", size)))
		if large := size > MostBytes; (file == ErrTooLarge) != large || (stream == ErrTooLarge) != large {
			t.Errorf("%d bytes: %v, %v", size, file, stream)
		}
	}
}

func TestWholeFiles(t *testing.T) {
	file := filepath.Join(t.TempDir(), "key")
	if _, err := ReadSmall(file); !os.IsNotExist(err) {
		t.Errorf("a missing file: %v", err)
	}
	if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Truncate(file, MostBytes+1)); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadSmall(file); err == nil || !strings.Contains(err.Error(), file+": it is larger than the limit") {
		t.Errorf("a large file: %v", err)
	}
	if text, err := ReadLarge(file); len(text) != MostBytes+1 {
		t.Errorf("got %d bytes: %v", len(text), err)
	}
}
