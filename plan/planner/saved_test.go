package planner_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/planner"
)

// A saved plan tells whether the configuration is the same, and has no digest in it
// against which a secret of the configuration could be tried quickly.
func TestSavedDigestOfConfiguration(t *testing.T) {
	w := NewWorld("a")
	mk := func(digest string) *planner.Plan {
		d := Declare(NewThing("a", "x", "1"))
		d.Digest = digest
		return MustMake(t, d, w, Options{})
	}
	plain := Hash([]byte("one"))
	b, err := mk(plain).Redacted(".", func(s string) string { return s }, nil).Encode()
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(b, []byte(plain)) {
		t.Errorf("the digest can be tried:\n%s", b)
	}
	s, err := planfile.Load(b)
	if err != nil {
		t.Fatal(err)
	}
	if moved := s.ChangedSince(mk(plain).Fingerprints()); moved != nil {
		t.Errorf("the same: %v", moved)
	}
	if moved := s.ChangedSince(mk(Hash([]byte("two"))).Fingerprints()); !slices.Equal(moved,
		[]string{"the configuration or its variables"}) {
		t.Errorf("another: %v", moved)
	}
}

func TestDamagedPlansAreRefused(t *testing.T) {
	p := MustMake(t, Declare(NewThing("h1", "timeout", "10mins")), NewWorld("h1"), Options{})
	b, err := p.Redacted(".", func(s string) string { return s }, nil).Encode()
	if err != nil {
		t.Fatal(err)
	}
	early := strings.Replace(string(b), `"checksum"`, `"unknown"`, 1) // as the first releases saved it
	for text, whole := range map[string]bool{
		early: true,
		strings.Replace(early, `"create"`, `"noop"`, 1):                                  false,
		strings.Replace(early, `"create"`, `"keep"`, 1):                                  false,
		strings.Replace(early, `"digest"`, `"other"`, 1):                                 false,
		strings.Replace(early, `"name"`, `"clusterform": "0.2.0", "name"`, 1):            false,
		strings.Replace(early, `"name"`, `"destroy": true, "rollback": true, "name"`, 1): false,
		strings.ReplaceAll(string(b), "\n", "\r\n  "):                                    true,
		strings.Replace(string(b), "10mins", "6mins", 1):                                 false,
		`{"format_version": 1}`:                                                          false,
	} {
		if _, err := planfile.Load([]byte(text)); (err == nil) != whole {
			t.Errorf("%v for\n%s", err, text)
		}
	}
}
