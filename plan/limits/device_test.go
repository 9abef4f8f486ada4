package limits

import (
	"errors"
	"os"
	"testing"
)

func TestEndlessFile(t *testing.T) {
	if _, err := ReadFile(os.DirFS("/dev"), "zero"); !errors.Is(err, ErrTooLarge) {
		t.Errorf("got %v, want %v", err, ErrTooLarge)
	}
}
