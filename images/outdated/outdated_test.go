package outdated

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/images/take"
)

// answer has the form that apt 2.6 prints.
const answer = `libssl3:
  Installed: 3.0.9-1
  Candidate: 3.0.17-1~deb12u3
  Version table:
     3.0.17-1~deb12u3 500
        500 http://archive.example.com/security bookworm-security/main amd64 Packages
     3.0.17-1~deb12u2 500
        500 http://archive.example.com/debian bookworm/main amd64 Packages
 *** 3.0.9-1 100
        100 /.clusterform-archive/status
curl:
  Installed: 7.88.1-10
  Candidate: 7.88.1-10
  Version table:
     8.14.1-2~bpo12+1 100
        100 http://archive.example.com/debian bookworm-backports/main amd64 Packages
 *** 7.88.1-10 500
        500 http://archive.example.com/debian bookworm/main amd64 Packages
        100 /.clusterform-archive/status
pinned:
  Installed: 2
  Candidate: 1
  Version table:
 *** 2 100
        100 /.clusterform-archive/status
     1 1001
        500 http://archive.example.com/own ./ Packages
own:
  Installed: 1
  Candidate: 1
  Version table:
 *** 1 100
        100 /.clusterform-archive/status
`

func TestCompare(t *testing.T) {
	s := minimal.Software{Packages: []minimal.Package{{Type: "pypi", Name: "curl", Version: "1"}}}
	for _, p := range []string{"curl 7.88.1-10", "libssl3 3.0.9-1", "own 1", "pinned 2"} {
		name, version, _ := strings.Cut(p, " ")
		s.Packages = append(s.Packages, minimal.Package{Type: "deb", Name: name, Version: version, Arch: "amd64"})
	}
	want := Report{Image: "web", Compared: 3, Others: 1, Unknown: []string{"own"},
		Outdated: []Package{{"libssl3", "3.0.9-1", "3.0.17-1~deb12u3", []string{"bookworm-security"}}}}
	if diff := cmp.Diff(want, Compare("web", s, []string{"", answer, answer})); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestArchives(t *testing.T) {
	taking := func(from images.Origin, sources ...images.Origin) *images.Stage {
		s := &images.Stage{From: from}
		for _, o := range sources {
			s.Steps = append(s.Steps, images.Step{Copy: &images.Copy{From: o, Take: &take.Request{}}})
		}
		return s
	}
	scratch, debian := images.Origin{Kind: images.FromScratch}, images.Origin{Kind: images.FromRegistry, Name: "debian:12"}
	build := images.Origin{Kind: images.FromStage, Name: "build"}
	fat := &images.Recipe{Addr: "image.fat", Stages: []*images.Stage{taking(debian)}}
	small := &images.Recipe{Addr: "image.small", Stages: []*images.Stage{{Name: "build", From: debian}, taking(scratch, build, build)}}
	child := &images.Recipe{Addr: "image.child", Stages: []*images.Stage{
		taking(images.Origin{Kind: images.FromImage, Image: small}, debian, images.Origin{Kind: images.FromImage, Image: fat})}}
	for r, want := range map[*images.Recipe]string{
		fat: "image.fat", small: "stage build", child: "stage build, debian:12, image.fat",
	} {
		var got []string
		for _, a := range Archives(r) {
			got = append(got, a.Origin.String())
			if q := a.Question(nil, "linux/amd64", "1"); q.Used()[len(q.Used())-2].From != a.Origin {
				t.Errorf("%s: the question doesn't go to %s", r.Addr, a.Origin)
			}
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s has the archives %q instead of %s", r.Addr, got, want)
		}
	}
}
