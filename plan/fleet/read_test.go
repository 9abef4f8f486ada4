package fleet

import (
	"context"
	"fmt"
	"testing"
)

func TestReasonDoesNotRepeatTheName(t *testing.T) {
	err := fmt.Errorf("h1 timed out: %w", context.DeadlineExceeded)
	if got := ReasonAfterName("h1", err); got != "it timed out: context deadline exceeded." {
		t.Errorf("got %q", got)
	}
}
