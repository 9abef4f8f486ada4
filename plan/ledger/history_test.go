package ledger

import (
	"fmt"
	"testing"
)

func TestHistoryIsBounded(t *testing.T) {
	l := &Ledger{}
	for i := range 300 {
		l.History = append(Recent(l.History), &Record{Run: fmt.Sprint(i), Changes: make([]Change, i%ListedChanges)})
	}
	if size, n := len(l.Bytes()), len(l.History); size > HistoryBytes+1024 || size < HistoryBytes-1024 ||
		l.History[0].Run != fmt.Sprint(300-n) {
		t.Errorf("%d records from run %s on have %d bytes", n, l.History[0].Run, size)
	}
}
