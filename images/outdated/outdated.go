// Package outdated compares the Debian packages of an image with their archive. A minimal image has neither apt
// nor its sources, so the question goes to the stages that its files came from: their apt knows the mirrors,
// keys and pins, and which version it would install.
//
// The package is pure: it makes recipes that ask, and reads their answers. It must not import BuildKit's
// client, providers or HCL. Start reading at Archives.
package outdated

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/minimal"
)

// Archive is a stage or an image whose apt is asked.
type Archive struct {
	// Of is the recipe in which Origin has its meaning.
	Of     *images.Recipe
	Origin images.Origin
}

// At returns an image in a registry as an archive.
func At(ref string) Archive {
	return Archive{&images.Recipe{Addr: ref, Stages: []*images.Stage{{}}},
		images.Origin{Kind: images.FromRegistry, Name: ref}}
}

// Archives returns the stages and images from which an image has taken its packages, or else the image itself.
func Archives(r *images.Recipe) []Archive {
	whole := &images.Recipe{Addr: r.Addr + " (archive)", At: r.At, Within: r.Within, Stages: []*images.Stage{{}}}
	return Archive{whole, images.Origin{Kind: images.FromImage, Image: r, At: r.At}}.roots()
}

func (a Archive) roots() (out []Archive) {
	for _, taken := range a.taken() {
		for _, root := range taken.roots() {
			if !slices.ContainsFunc(out, root.same) {
				out = append(out, root)
			}
		}
	}
	if out == nil {
		return []Archive{a}
	}
	return out
}

// taken returns the sources of the take steps in a stage and below it.
func (a Archive) taken() []Archive {
	r := a.Of
	var s *images.Stage
	switch {
	case a.Origin.Kind == images.FromStage:
		s = r.Stage(a.Origin.Name)
	case a.Origin.Kind == images.FromImage && a.Origin.Image.Dockerfile == nil:
		r = a.Origin.Image
		s = r.Final()
	default:
		return nil
	}
	out := Archive{r, s.From}.taken()
	for _, step := range s.Steps {
		if step.Copy != nil && step.Copy.Take != nil {
			out = append(out, Archive{r, step.Copy.From})
		}
	}
	return out
}

func (a Archive) same(b Archive) bool { return a.Of == b.Of && a.Origin.String() == b.Origin.String() }

// AnswerFile is the only file of the image that Question makes.
const AnswerFile = "/policy"

// ask has apt take the packages of the image for installed. Without Error-Mode, apt succeeds with an archive
// that it can't reach; apt before 2.1.16 only prints a warning.
const ask = `
dir=/.clusterform-archive
mkdir -p $dir/lists/partial
set -- -o Dir::State::Lists=$dir/lists -o Dir::State::status=$dir/status -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=
apt-get "$@" -q -o APT::Update::Error-Mode=any -o Acquire::Languages=none update >$dir/log 2>&1 &&
	! grep -q '^W: Failed to fetch' $dir/log || { cat $dir/log; exit 1; }
apt-cache "$@" policy $(sed -n 's/^Package: //p' $dir/status) >$dir/policy
`

// statusFile lists the packages for apt.
const statusFile = "/.clusterform-archive/status"

// Question returns the recipe of an image that has apt's answer about packages. The builder's cache can't answer
// for a new run.
func (a Archive) Question(packages []minimal.Package, platform, run string) *images.Recipe {
	var status strings.Builder
	for _, p := range packages {
		fmt.Fprintf(&status, "Package: %s\nStatus: install ok installed\nVersion: %s\nArchitecture: %s\n\n",
			p.Name, p.Version, p.Arch)
	}
	at := a.Origin.At
	asking := &images.Stage{Name: "the archive", At: at, From: a.Origin, Steps: []images.Step{
		{At: at, Copy: &images.Copy{From: images.Origin{Kind: images.FromContent},
			Content: []byte(status.String()), To: statusFile}},
		{At: at, Run: &images.Run{Command: "# ask apt" + ask, Env: map[string]string{"LC_ALL": "C", "CLUSTERFORM_RUN": run}}},
	}}
	answer := &images.Stage{At: at, From: images.Origin{Kind: images.FromScratch}, Steps: []images.Step{
		{At: at, Copy: &images.Copy{From: images.Origin{Kind: images.FromStage, Name: asking.Name},
			Sources: []string{"/.clusterform-archive/policy"}, To: AnswerFile}},
	}}
	r := a.Of
	return &images.Recipe{Addr: r.Addr, At: r.At, Within: r.Within, Context: r.Context, Secrets: r.Secrets,
		Platforms: []string{platform}, Stages: append(slices.Clip(r.Stages[:len(r.Stages)-1]), asking, answer)}
}
