package release

import (
	"os"
	"strings"
	"testing"
)

// Each row has a flag, a value and its problem. A real agent of 1.11.0 refused exactly those with a problem.
func TestMessages(t *testing.T) {
	rows, err := os.ReadFile("testdata/messages.tsv")
	if err != nil {
		t.Fatal(err)
	}
	for row := range strings.Lines(string(rows)) {
		cells := strings.Split(strings.TrimSuffix(row, "\n"), "\t")
		flag, _ := Flags().Lookup(Agent, cells[0], nil)
		got := ""
		if err := flag.Check(cells[1]); err != nil {
			got = strings.TrimSuffix(strings.TrimPrefix(err.Error(), `The flag "`+cells[0]+`" `), ".")
		}
		if want := strings.TrimPrefix(cells[2], "-"); got != want {
			t.Errorf("%s = %s: %q, want %q", cells[0], cells[1], got, want)
		}
	}
}

func TestMessagesAreComplete(t *testing.T) {
	known := func(kind string) bool {
		kind = strings.Trim(kind, "[]!")
		return messages().Messages[kind] != nil || messages().Enums[kind] != nil ||
			kind == "text" || kind == "number" || kind == "bool"
	}
	for name, fields := range messages().Messages {
		for field, kind := range fields {
			if !known(kind) {
				t.Errorf("%s.%s is an unknown %s", name, field, kind)
			}
		}
	}
	for _, flag := range Flags().flags {
		if flag.Type == PathOrJSON && !known(flag.Message) {
			t.Errorf("the flag %s has no message", flag.Name)
		}
	}
}
