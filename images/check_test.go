package images

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
)

var someFiles = fstest.MapFS{
	"app/main.go": {Data: []byte("x")}, "app/go.mod": {Data: []byte("x")}, "README.md": {Data: []byte("x")}, "node_modules/x/y.js": {Data: []byte("x")}, "secret.env": {Data: []byte("x")},
}

func simple(steps ...Step) *Recipe {
	return &Recipe{Addr: "image.web", At: at(1), Within: `image "web"`, Context: &Context{Name: "."}, Stages: []*Stage{
		{Name: "build", At: at(2), From: registry("golang:1.26")},
		{At: at(1), From: stageNamed("build"), Steps: steps},
	}}
}

func copying(source string) *Recipe {
	return simple(Step{At: at(5), Copy: &Copy{From: fromContext, Sources: []string{source}, At: at(6), To: "/x"}})
}

func TestCheck(t *testing.T) {
	for name, c := range map[string]struct {
		recipe *Recipe
		edit   func(*Recipe)
		want   string // line: summary: part of the detail
	}{
		"good":          {recipe: copying("app")},
		"pattern":       {recipe: copying("app/*.go")},
		"unknown stage": {recipe: simple(), edit: func(r *Recipe) { r.Final().From = stageNamed("biuld") }, want: `1: Unknown stage: Did you mean the stage "build"?`},
		"no tag":        {recipe: simple(), edit: func(r *Recipe) { r.Final().From = registry("debian") }, want: "1: Image without a version: (debian:VERSION)"},
		"not a name":    {recipe: simple(), edit: func(r *Recipe) { r.Final().From = registry("Debian:12") }, want: "1: Not the name of an image: lowercase"},
		"duplicate": {recipe: simple(), edit: func(r *Recipe) {
			r.Stages = append([]*Stage{{Name: "build", At: at(9), From: registry("a:1")}}, r.Stages...)
		}, want: "2: Duplicate stage: main.cf.hcl:9"},
		"name":           {recipe: simple(), edit: func(r *Recipe) { r.Stages[0].Name = "a/b"; r.Final().From = stageNamed("a/b") }, want: "2: Unsuitable name of a stage: slashes"},
		"missing path":   {recipe: copying("ap"), want: `6: No such file in the context: Did you mean "app"?`},
		"missing deep":   {recipe: copying("app/man.go"), want: `6: No such file in the context: Did you mean "app/main.go"?`},
		"missing ending": {recipe: copying("app/go.sum"), want: `6: No such file in the context: Did you mean "app/go.mod"?`},
		"far":            {recipe: copying("zzz"), want: "6: No such file in the context: There are: README.md, app, node_modules, secret.env."},
		"no match":       {recipe: copying("*.zip"), want: "6: No such file in the context: matches"},
		"optional": {recipe: copying("app/go.mod"), edit: func(r *Recipe) {
			c := r.Final().Steps[0].Copy
			c.Sources, c.To = append(c.Sources, "app/go.sum*"), "/x/"
		}},
		"no match of two": {recipe: copying("*.zip"), edit: func(r *Recipe) {
			c := r.Final().Steps[0].Copy
			c.Sources, c.To = []string{"*.zip", "app/go.mod"}, "/x/"
		}},
		"outside":        {recipe: copying("../other"), want: "6: Path outside of the context: is outside of"},
		"hidden outside": {recipe: copying("app/../../x"), want: "6: Path outside of the context: is outside of"},
		"ignored":        {recipe: copying("secret.env"), edit: func(r *Recipe) { r.Context.Ignore = []string{"*.env"} }, want: `6: Needed file is ignored: exception "!secret.env"`},
		"ignored dir":    {recipe: copying("node_modules/x"), edit: func(r *Recipe) { r.Context.Ignore = []string{"node_modules"} }, want: "6: Needed file is ignored: (node_modules)"},
		"excepted":       {recipe: copying("secret.env"), edit: func(r *Recipe) { r.Context.Ignore = []string{"*.env", "!secret.env"} }},
		"several":        {recipe: simple(Step{At: at(5), Copy: &Copy{From: fromContext, Sources: []string{"app", "README.md"}, At: at(6), To: "/x"}}), want: "5: Several files to one name: slash"},
		"link owner":     {recipe: simple(Step{At: at(5), Copy: &Copy{From: fromContext, Sources: []string{"app"}, At: at(6), To: "/x", Link: true, Owner: "app"}}), want: "5: Name of an owner with link: numbers"},
		"no digest":      {recipe: simple(Step{At: at(5), Copy: &Copy{From: Origin{Kind: FromHTTP, Name: "https://x/y", At: at(7)}, Sources: []string{"/"}, To: "/x"}}), want: "7: Download without a digest: sha256"},
		"no commit":      {recipe: simple(Step{At: at(5), Copy: &Copy{From: Origin{Kind: FromGit, Name: "https://x/y", Checksum: "main", At: at(7)}, Sources: []string{"/"}, To: "/x"}}), want: "7: Repository without a commit: move"},
		"no token":       {recipe: simple(Step{At: at(5), Copy: &Copy{From: Origin{Kind: FromGit, Name: "https://x/y", Checksum: strings.Repeat("a", 40), Secret: "forge", At: at(7)}, Sources: []string{"/"}, To: "/x"}}), want: `7: Missing secret: secret "forge" {`},
		"secret":         {recipe: simple(Step{At: at(5), Run: &Run{Command: "x", Mounts: []Mount{{Kind: SecretMount, ID: "tkoen", At: at(8)}}}}), edit: func(r *Recipe) { r.Secrets = []Secret{{Name: "token"}} }, want: `8: Missing secret: Did you mean "token"?`},
		"no secret":      {recipe: simple(Step{At: at(5), Run: &Run{Command: "x", Mounts: []Mount{{Kind: SecretMount, ID: "token", At: at(8)}}}}), want: `8: Missing secret: secret "token" {`},
		"nothing":        {recipe: simple(Step{At: at(5), Run: &Run{}}), want: "5: Empty command: is empty"},
		"network":        {recipe: simple(Step{At: at(5), Run: &Run{Command: "x", Network: "bridge"}}), want: "5: Unknown network: none"},
		"platform":       {recipe: simple(), edit: func(r *Recipe) { r.Platforms = []string{"arm"} }, want: "1: Not a platform: linux/arm64"},
		"unused":         {recipe: simple(), edit: func(r *Recipe) { r.Final().From = registry("debian:12") }, want: `2: Unused stage: from = "build"`},
		"template name":  {recipe: simple(), edit: func(r *Recipe) { r.Templates = []Template{{Name: "../x", At: at(9), To: "/x"}} }, want: "9: Unsuitable name of a template: letters"},
		"template path":  {recipe: simple(), edit: func(r *Recipe) { r.Templates = []Template{{Name: "x", At: at(9), To: "x"}} }, want: "9: Path is not absolute: must be an absolute path"},
		"template for windows": {recipe: simple(), edit: func(r *Recipe) {
			r.Platforms = []string{"linux/mips"}
			r.Templates = []Template{{Name: "x", At: at(9), To: "/x"}}
		}, want: "9: No entrypoint for this platform: linux/mips"},
		"no Dockerfile": {recipe: simple(), edit: func(r *Recipe) { r.Dockerfile = &Dockerfile{Path: "Dockrfile", At: at(4)} }, want: "4: No such Dockerfile: There is no"},
	} {
		t.Run(name, func(t *testing.T) {
			if c.edit != nil {
				c.edit(c.recipe)
			}
			ds := Check(c.recipe, someFiles)
			if c.want == "" {
				if len(ds) > 0 {
					t.Fatalf("a good recipe is refused: %v", ds)
				}
				return
			}
			if len(ds) != 1 {
				t.Fatalf("%d messages: %v", len(ds), ds)
			}
			line, rest, _ := strings.Cut(c.want, ": ")
			summary, detail, _ := strings.Cut(rest, ": ")
			d := ds[0]
			if d.Subject == nil || fmt.Sprint(d.Subject.Start.Line) != line || d.Summary != summary || !strings.Contains(d.Detail, detail) {
				t.Errorf("at %v: %s: %s\nwant %s", d.Subject, d.Summary, d.Detail, c.want)
			}
		})
	}
}

func TestCycle(t *testing.T) {
	r := &Recipe{Addr: "image.web", At: at(1), Stages: []*Stage{
		{Name: "a", At: at(2), From: stageNamed("b")},
		{Name: "b", At: at(3), From: registry("x:1"), Steps: []Step{{At: at(4), Copy: &Copy{From: stageNamed("c"), Sources: []string{"/"}, To: "/"}}}},
		{Name: "c", At: at(5), From: stageNamed("a")},
		{At: at(1), From: stageNamed("a")},
	}}
	ds := Check(r, nil)
	if len(ds) != 1 || ds[0].Summary != "Cycle of stages" || !strings.Contains(ds[0].Detail, "a -> b -> c -> a") || !strings.Contains(ds[0].Detail, "main.cf.hcl:3") {
		t.Errorf("%v", ds)
	}
}

func TestDigest(t *testing.T) {
	one := twoStages()
	same := twoStages()
	same.Addr, same.At = "image.other", at(77)
	same.Stages[0].Steps[1].At = at(78)
	same.Secrets = []Secret{{Name: "x"}}
	same.Stages[1].Steps[0].Run.Command = "something else in a stage that nobody uses"
	if one.Digest() != same.Digest() {
		t.Error("what does not matter to the image changes its digest")
	}
	for name, edit := range map[string]func(*Recipe){
		"command":  func(r *Recipe) { r.Stages[0].Steps[1].Run.Command += " " },
		"env":      func(r *Recipe) { r.Final().Env["PORT"] = "81" },
		"user":     func(r *Recipe) { r.Config.User = "root" },
		"base":     func(r *Recipe) { r.Final().From.Name = "debian:13" },
		"copy":     func(r *Recipe) { r.Final().Steps[0].Copy.To = "/app/" },
		"epoch":    func(r *Recipe) { n := int64(0); r.Epoch = &n },
		"platform": func(r *Recipe) { r.Platforms = []string{"linux/arm64"} },
		"template": func(r *Recipe) { r.Templates = []Template{{Name: "x", To: "/x"}} },
	} {
		other := twoStages()
		edit(other)
		if one.Digest() == other.Digest() {
			t.Errorf("another %s is not seen", name)
		}
	}
	outer := func(r *Recipe) *Recipe { return &Recipe{Stages: []*Stage{{From: Origin{Kind: FromImage, Image: r}}}} }
	changed := twoStages()
	changed.Config.User = "root"
	if outer(one).Digest() == outer(changed).Digest() || outer(one).Digest() != outer(same).Digest() {
		t.Error("the recipe of another image does not count as it should")
	}
}

func TestChanged(t *testing.T) {
	was := Input{Recipe: "a", Context: "b", Bases: map[string]string{"debian:12": "1", "gone:1": "1"}}
	now := Input{Recipe: "a", Context: "c", Bases: map[string]string{"debian:12": "2"}}
	if got := strings.Join(now.Changed(was), "; "); got != "files of the context changed; debian:12 is another image now" {
		t.Error(got)
	}
}

// TestPlatformOfBuilder: without platforms an image is for that of the builder. Where one
// of the two is not known they fit.
func TestPlatformOfBuilder(t *testing.T) {
	for _, c := range []struct {
		was, now string
		fits     bool
	}{{"linux/arm64", "linux/amd64", false}, {"linux/arm64", "linux/arm64", true}, {"", "linux/amd64", true}, {"linux/arm64", "", true}} {
		was, now := Input{Recipe: "a", Platform: c.was}, Input{Recipe: "a", Platform: c.now}
		if now.Fits(was) != c.fits || (len(now.Changed(was)) == 0) != c.fits {
			t.Errorf("%+v: %q", c, now.Changed(was))
		}
	}
}

func TestPaths(t *testing.T) {
	r := twoStages()
	if p, whole := r.Paths(); fmt.Sprint(p) != "[app]" || whole {
		t.Errorf("%v %v", p, whole)
	}
	r.Final().Steps = append(r.Final().Steps, Step{Copy: &Copy{From: fromContext, Sources: []string{"/./"}, To: "/"}})
	if _, whole := r.Paths(); !whole {
		t.Error("all of the context is copied")
	}
	for in, want := range map[string]string{"": ".", "/": ".", "./a//b/": "a/b", "a/../b": "b", "../x": "../x", "a/../../x": "../x", "/a": "a"} {
		if got := Clean(in); got != want {
			t.Errorf("%q is %q, want %q", in, got, want)
		}
	}
}

func TestReadDockerfile(t *testing.T) {
	text := `# syntax=docker/dockerfile:1
ARG V=12
ARG NAME
FROM debian:${V} AS base
RUN --mount=type=secret,id=npm,required=true --mount=type=ssh true
FROM base AS second
COPY --from=ghcr.io/x/y:2 /a /b
COPY --from=0 /a /b
COPY --from=base /a /b
FROM ${NAME}
FROM unused:1 AS aside
ARG OWN=1
RUN --mount=type=secret,target=/root/.netrc --mount=type=ssh,id=deploy true
RUN --mount=type=cache,id=$OWN,from=cached:5,target=/c true
FROM scratch AS last
COPY --from=2 /a /a
RUN --mount=type=bind,from=tools:4,target=/t --mount=type=bind,from=second,target=/s true
`
	for target, want := range map[string]string{
		"":       "[alpine:3 debian:12 ghcr.io/x/y:2 tools:4] [{npm 5 true}] [default]",
		"second": "[debian:12 ghcr.io/x/y:2] [{npm 5 true}] [default]",
		"base":   "[debian:12] [{npm 5 true}] [default]",
		"aside":  "[cached:5 unused:1] [{.netrc 13 false}] [deploy]",
	} {
		got := ReadDockerfile([]byte(text), target, map[string]string{"NAME": "alpine:3"})
		if s := fmt.Sprint(got.Bases, got.Secrets, got.Agents); s != want {
			t.Errorf("%q needs %s", target, s)
		}
		if fmt.Sprint(got.Args) != "[NAME OWN V]" {
			t.Errorf("the arguments are %v", got.Args)
		}
	}
	text = `ARG TARGETARCH
ARG LAST=base-${TARGETARCH}
ARG EMPTY
FROM debian:12 AS base-amd64
FROM debian:11 AS base-arm64
RUN --mount=type=secret,id=npm true
FROM debian:10 AS other
FROM ${LAST} AS built
FROM tool-${TARGETOS}:1 AS tool
FROM alpine${EMPTY}
COPY --from=built /a /a
COPY --from=tool /a /a
`
	for arch, want := range map[string]string{"": "[alpine:latest debian:11 debian:12] [{npm 6 false}]", "amd64": "[alpine:latest debian:12] []"} {
		args := map[string]string{"TARGETARCH": arch}
		if arch == "" {
			args = nil
		}
		if got := ReadDockerfile([]byte(text), "", args); fmt.Sprint(got.Bases, got.Secrets) != want {
			t.Errorf("for the platform %q are needed %v %v", arch, got.Bases, got.Secrets)
		}
	}
	for target, want := range map[string]bool{"one": false, "two": true, "": true} {
		text := "FROM scratch AS one\nRUN true\nFROM one AS two\nRUN --network=host true\nFROM scratch\nCOPY --from=two /a /a\n"
		r := &Recipe{Dockerfile: &Dockerfile{Needs: ReadDockerfile([]byte(text), target, nil)}, Stages: []*Stage{{}}}
		if r.HostNetwork() != want {
			t.Errorf("%q asks for the host's network: %v", target, !want)
		}
	}
	if got := ReadDockerfile([]byte("RUNN x"), "", nil); got.Bases != nil || got.Args != nil {
		t.Error("a file with mistakes needs nothing")
	}
}

// TestCheckDockerfile: if the block lacks something that its Dockerfile asks for, that is reported
// before the build.
func TestCheckDockerfile(t *testing.T) {
	text := "ARG VERSION\nFROM scratch\nRUN --mount=type=secret,id=npm,required=true --mount=type=secret,id=pip true\n"
	files := fstest.MapFS{"Dockerfile": {Data: []byte(text)}}
	for want, edit := range map[string]func(*Recipe){
		`error: Missing secret: Line 3 of Dockerfile needs the secret "npm"`:    func(r *Recipe) { r.Secrets = []Secret{{Name: "pip"}} },
		`warning: Missing secret: Line 3 of Dockerfile mounts the secret "pip"`: func(r *Recipe) { r.Secrets = []Secret{{Name: "npm"}} },
		`error: Missing secret: Did you mean "nmp"?`:                            func(r *Recipe) { r.Secrets = []Secret{{Name: "nmp"}, {Name: "pip"}} },
		`warning: Argument without effect: Did you mean "VERSION"?`:             func(r *Recipe) { r.Dockerfile.Args = map[string]string{"VERSON": "1"} },
		`error: No such Dockerfile: the directory of the configuration`:         func(r *Recipe) { r.Dockerfile.Path = "Dockerfile.prod" },
		``: func(r *Recipe) {
			r.Dockerfile.Args = map[string]string{"VERSION": "1", "http_proxy": "x", "BUILDKIT_INLINE_CACHE": "1"}
		},
	} {
		r := &Recipe{Context: &Context{Name: "."}, Secrets: []Secret{{Name: "npm"}, {Name: "pip"}}, Dockerfile: &Dockerfile{Path: "Dockerfile", Needs: ReadDockerfile([]byte(text), "", nil)}}
		edit(r)
		ds := append(Check(r, files), CheckArguments([]*Recipe{r})...)
		if want == "" {
			if len(ds) > 0 {
				t.Errorf("%v", ds)
			}
			continue
		}
		severity, rest, _ := strings.Cut(want, ": ")
		summary, part, _ := strings.Cut(rest, ": ")
		if len(ds) != 1 || ds.HasErrors() != (severity == "error") || ds[0].Summary != summary || !strings.Contains(ds[0].Detail, part) {
			t.Errorf("want %s, not %v", want, ds)
		}
	}
}
