package backup

import (
	"errors"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/steps/backupfile"
)

func TestDamagedCopyIsRefused(t *testing.T) {
	var e backupfile.Entry
	e.Report.Damage = errors.New("wrong checksum")
	if ds := Findings(e); !ds.HasErrors() || !strings.Contains(ds[0].Detail, "is damaged: wrong checksum") {
		t.Errorf("the findings are %v", ds)
	}
}
