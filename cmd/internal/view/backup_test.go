package view

import (
	"strings"
	"testing"
)

func TestBackupSaysWhyDataIsUnchecked(t *testing.T) {
	if line := strings.Join(backupData{}.cells(), " "); !strings.Contains(line, "unknown format") {
		t.Error(line)
	}
}
