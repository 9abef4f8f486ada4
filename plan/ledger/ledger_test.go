package ledger

import "testing"

// Older releases read what this one writes, so a ledger has no keys beyond those of its schema.
func TestOnlyTheSchemaIsStored(t *testing.T) {
	l := &Ledger{Schema: Schema, Name: "n", Run: "r", Edited: true, Unusable: true}
	if got, want := string(l.Bytes()), "{\n\"schema\": 1,\n\"name\": \"n\",\n\"run\": \"r\"\n}\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
