package sbom

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/images/minimal"
)

func TestGaps(t *testing.T) {
	s := minimal.Software{Packages: []minimal.Package{{Type: "maven", Name: "org.a/stated", Version: "1"}}}
	if ds := Gaps("web", s); len(ds) != 0 {
		t.Errorf("got %v", ds)
	}
	s.Unknown = []string{"/bin/tool"}
	s.Packages = append(s.Packages, minimal.Package{Type: "maven", Name: "org.b/io", Version: "2", Guessed: true})
	ds := Gaps("web", s)
	if len(ds) != 2 || !strings.Contains(ds[0].Detail, "/bin/tool") ||
		!strings.Contains(ds[1].Detail, "\n    org.b:io:2\n") {
		t.Errorf("got %v", ds)
	}
}

func TestUnreadEcosystems(t *testing.T) {
	ds := Gaps("web", minimal.Software{Unread: map[string]string{"RPM": "/var/lib/rpm/Packages"}})
	if len(ds) != 1 || !strings.Contains(ds[0].Detail, "\n    RPM: /var/lib/rpm/Packages\n") {
		t.Errorf("got %v", ds)
	}
}
