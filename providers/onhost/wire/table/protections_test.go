package table

import (
	"slices"
	"testing"
)

func TestProtectionsComeEarlyAndGoLate(t *testing.T) {
	login, staff := []string{"staff", "ann", "hash"}, []string{"staff.example.com"}
	present := Table{{Hosts: staff, Allow: []string{"10.0.0.0/8"}}, {Hosts: []string{"www.example.com"}}}
	got := present.Protected(Table{{Hosts: staff, Login: login}}.Protections())
	if !slices.Equal(got[0].Login, login) || len(got[0].Allow) != 1 || got[1].Login != nil || present[0].Login != nil {
		t.Errorf("%+v becomes %+v", present, got)
	}
}
