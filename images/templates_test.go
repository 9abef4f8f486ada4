package images

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	dockerspec "github.com/moby/docker-image-spec/specs-go/v1"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images/entrypoint"
)

func TestTemplates(t *testing.T) {
	def := "80"
	r := twoStages()
	r.Templates = []Template{{Name: "app.conf", At: at(9), Content: []byte("port=$PORT uri=$uri\n"), To: "/run/app/app.conf", Variables: []Variable{{Name: "PORT", Default: &def}}}}
	s := solve(t, r, amd64)
	if got := s.config.Config.Entrypoint; !slices.Equal(got, entrypoint.Command("/start")) {
		t.Errorf("it starts %v", got)
	}
	written := map[string]int32{}
	for _, a := range s.files() {
		if f := a.GetMkfile(); f != nil {
			written[f.Path] = f.Mode
		}
	}
	if written[entrypoint.SpecPath] != 0o444 || written[templatesDir+"/app.conf"] != 0o444 {
		t.Errorf("written are %v", written)
	}
	// An image that is made of it keeps its templates and its entrypoint.
	child := &Recipe{Addr: "image.child", Stages: []*Stage{{From: Origin{Kind: FromImage, Image: r}}},
		Templates: []Template{{Name: "more.conf", At: at(9), Content: []byte("x"), To: "/run/app/more.conf"}}}
	s = solve(t, child, amd64)
	if got := s.config.Config.Entrypoint; !slices.Equal(got, entrypoint.Command("/start")) {
		t.Errorf("the child starts %v", got)
	}
	found := false
	for _, a := range s.files() {
		if f := a.GetMkfile(); f != nil && f.Path == entrypoint.SpecPath && strings.Contains(string(f.Data), "more.conf") {
			found = strings.Contains(string(f.Data), "app.conf")
		}
	}
	if !found {
		t.Error("the child's list of templates lacks those of its base")
	}
	child.Templates, child.Config.Entrypoint = nil, []string{"/own"}
	if got := solve(t, child, amd64).config.Config.Entrypoint; !slices.Equal(got, entrypoint.Command("/own")) {
		t.Errorf("the child with an entrypoint of its own starts %v", got)
	}
	// With envsubst, no program of ours is in it.
	r.Envsubst = &Envsubst{At: at(10), From: &Origin{Kind: FromRegistry, Name: "gettext:1"}}
	s = solve(t, r, amd64)
	for _, a := range s.files() {
		if f := a.GetMkfile(); f != nil && f.Path == entrypoint.ProgramPath && !strings.HasPrefix(string(f.Data), "#!/bin/sh") {
			t.Error("the entrypoint is no script")
		}
	}
	s.exec("command -v envsubst")
}

// TestDirectoriesOfTemplates: whoever a container runs as can write the file, also where a
// tmpfs takes the place of the directory, which has its mode alone. In an image that starts
// as root, other users can't put files beside it.
func TestDirectoriesOfTemplates(t *testing.T) {
	for _, c := range []struct {
		user, owner string
		mode        int32
	}{{"65532", "", 0o1777}, {"1000:1000", "33", 0o1777}, {"", "", 0o775}, {"0:0", "", 0o775}, {"root", "33", 0o755}} {
		r := twoStages()
		r.Config.User = c.user
		r.Templates = []Template{{Name: "app.conf", At: at(9), To: "/run/app/app.conf", Owner: c.owner}}
		var modes []int32
		for _, a := range solve(t, r, amd64).files() {
			if f := a.GetCopy(); f != nil && f.Dest == "/run/app" {
				modes = append(modes, f.Mode)
			}
		}
		if !slices.Equal(modes, []int32{c.mode}) {
			t.Errorf("user %q, owner %q: the directory has the mode %o", c.user, c.owner, modes)
		}
	}
}

func TestGraphCarriesTheEntrypointOnce(t *testing.T) {
	base := twoStages()
	base.Templates = []Template{{Name: "a", At: at(9), Content: []byte("x"), To: "/run/a"}}
	child := &Recipe{Addr: "image.child", Stages: []*Stage{{From: Origin{Kind: FromImage, Image: base}}},
		Templates: []Template{{Name: "b", At: at(9), Content: []byte("x"), To: "/run/b"}}}
	var unpacked, copied int
	for _, a := range solve(t, child, amd64).files() {
		if a.GetCopy().GetAttemptUnpackDockerCompatibility() {
			unpacked++
		}
		if a.GetCopy().GetSrc() == "/" && a.GetCopy().GetDest() == "/" {
			copied++
		}
	}
	if unpacked != 1 || copied != 2 {
		t.Errorf("the entrypoint is unpacked %d times and copied %d times, want 1 and 2", unpacked, copied)
	}
}

// TestTemplatesOfRegistry: an image keeps its templates in one that begins with it, also
// where it comes from a registry.
func TestTemplatesOfRegistry(t *testing.T) {
	template := func(name, to string) Template { return Template{Name: name, At: at(9), Content: []byte("x"), To: to} }
	base := twoStages()
	base.Templates = []Template{template("a", "/run/a"), template("b", "/run/b")}
	pushed := solve(t, base, amd64).image.Config
	child := &Recipe{Addr: "image.child", Stages: []*Stage{{From: registry("base:1")}}, Templates: []Template{template("b", "/run/own"), template("c", "/run/c")}}
	image := func(config []byte) (*Image, error) {
		return NewGraph(amd64, func(string, ocispecs.Platform) (Base, error) { return Base{Config: config}, nil },
			nameOnly).Image(child, amd64)
	}
	got, err := image(pushed)
	if err != nil {
		t.Fatal(err)
	}
	var config dockerspec.DockerOCIImage
	if err := json.Unmarshal(got.Config, &config); err != nil {
		t.Fatal(err)
	}
	if e := config.Config.Entrypoint; !slices.Equal(e, entrypoint.Command("/start")) {
		t.Errorf("it starts %v", e)
	}
	spec, err := entrypoint.Decode([]byte(config.Config.Labels[entrypoint.Label]))
	if err != nil {
		t.Fatal(err)
	}
	var targets []string
	for _, x := range spec.Templates {
		targets = append(targets, x.Target)
	}
	if strings.Join(targets, " ") != "/run/a /run/own /run/c" {
		t.Errorf("filled in are %v", targets)
	}
	// An image with templates but without the label would lose them.
	if _, err := image([]byte(`{"config":{"Entrypoint":["` + entrypoint.ProgramPath + `","--","/start"]}}`)); err == nil || !strings.Contains(err.Error(), "Rebuild it") {
		t.Errorf("a base of an older clusterform: %v", err)
	}
}

// TestInputOfReleasedTemplates: an upgrade of clusterform, with a new entrypoint, rebuilds no image and
// redeploys no app. The digests are those that a release gave these recipes.
func TestInputOfReleasedTemplates(t *testing.T) {
	for envsubst, want := range map[*Envsubst]string{
		nil: "sha256:9c98ee40e66d54a11e31dffcbe81a5a7b1955934a048cd50673f6162889b13a9",
		{}:  "sha256:956c43d6d20350f573b359a2df082a10910831fe04b1711778b6923ba3ba5eb7",
	} {
		r := &Recipe{Stages: []*Stage{{From: registry("debian:12")}}, Envsubst: envsubst,
			Templates: []Template{{Name: "app.yml", Content: []byte("port: ${PORT}\n"), To: "/run/app/app.yml",
				Variables: []Variable{{Name: "PASSWORD"}, {Name: "PORT", Default: new("80")}}}}}
		if got := r.Digest(); got != want {
			t.Errorf("with envsubst %v, the recipe is %s instead of %s", envsubst, got, want)
		}
	}
}
