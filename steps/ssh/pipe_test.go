package ssh

import (
	"strings"
	"testing"
)

func TestPipeDropsWhatProfilesPrint(t *testing.T) {
	var got strings.Builder
	forwardAfter("marker", strings.NewReader("Welcome\n$ marker\n\x00data marker\n"), &got)
	if got.String() != "\x00data marker\n" {
		t.Errorf("got %q", &got)
	}
}
