package limits

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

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
