package images

import (
	"testing"

	"github.com/clusterform/clusterform/images/take"
)

// Another digest would rebuild the images of earlier releases, and deploy their apps again.
func TestDigestsOfReleasedRecipes(t *testing.T) {
	step := Step{Copy: &Copy{From: registry("a:1"), Take: &take.Request{Programs: take.Names{List: []string{"a"}}}}}
	scratch := Origin{Kind: FromScratch}
	for want, r := range map[string]*Recipe{
		"99aecacd808b": {Stages: []*Stage{{From: scratch, Steps: []Step{step}}}},
		"c77880c392c4": {Stages: []*Stage{{From: scratch}}, Context: &Context{Name: "."},
			Dockerfile: &Dockerfile{Path: "a"}},
	} {
		if got := ShortDigest(r.Digest()); got != want {
			t.Errorf("the digest was %s, and is %s", want, got)
		}
	}
}

func TestIDInDockerOnlyCountsAgainstAnother(t *testing.T) {
	one, two := InDocker("sha256:1"), InDocker("sha256:2")
	for _, c := range []struct {
		now, was string
		fits     bool
	}{
		{one, one, true}, {one, two, false},
		{one, "", true},         // an earlier release recorded nothing
		{one, "sha256:3", true}, // the registry is down
		{"sha256:3", one, false},
	} {
		now, was := Input{Bases: map[string]string{"a": c.now}}, Input{Bases: map[string]string{"a": c.was}}
		if now.Fits(was) != c.fits || (now.Changed(was) == nil) != c.fits {
			t.Errorf("%+v: %v", c, now.Changed(was))
		}
	}
}

func TestSharedArgumentNeedsOneDeclaration(t *testing.T) {
	recipe := func(text string) *Recipe {
		needs := ReadDockerfile([]byte(text), "", nil)
		return &Recipe{Dockerfile: &Dockerfile{Args: map[string]string{"A": "a"}, Needs: needs}}
	}
	declares, lacks := recipe("ARG A\nFROM scratch"), recipe("FROM scratch")
	if ds := CheckArguments([]*Recipe{lacks, declares, {}}); ds != nil {
		t.Error(ds)
	}
	if ds := CheckArguments([]*Recipe{lacks, lacks}); len(ds) != 2 {
		t.Error(ds)
	}
}
