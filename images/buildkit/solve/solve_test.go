package solve

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moby/buildkit/client"
	"github.com/opencontainers/go-digest"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/secret"
)

func solver(t *testing.T, more map[string]string) *Solver {
	t.Helper()
	env := map[string]string{"HOME": t.TempDir(), "PATH": t.TempDir()}
	maps.Copy(env, more)
	return &Solver{Env: func(name string) string { return env[name] }}
}

func TestTrace(t *testing.T) {
	now := time.Now()
	one, two := digest.FromString("1"), digest.FromString("2")
	tr := newTrace(func(string) {})
	tr.moved["layer"] = now.Add(-time.Minute)
	var got []string
	for _, s := range []*client.SolveStatus{
		{Vertexes: []*client.Vertex{{Digest: one, Name: "run make", Started: &now}, {Digest: two, Name: "base", Cached: true, Started: &now, Completed: &now}}},
		{Logs: []*client.VertexLog{{Vertex: one, Data: []byte("com")}, {Vertex: one, Data: []byte("piling\nerror: x\nhalf")}}},
		{Statuses: []*client.VertexStatus{{ID: "layer", Vertex: one, Current: 1e6, Total: 2e6}}},
		{Vertexes: []*client.Vertex{{Digest: one, Name: "run make", Started: &now, Completed: &now, Error: "exit 1"}}},
	} {
		got = append(got, tr.take(s)...)
	}
	want := []string{"#1 run make", "#2 base: cached", "#1 | compiling", "#1 | error: x", "#1 run make: 1.0 of 2.0 MB",
		"#1 | half", "#1 run make: failed (0.0 s)"}
	if !slices.Equal(got, want) {
		t.Errorf("%q\nwant %q", got, want)
	}
	if last := tr.last(one); last != "compiling\nerror: x\nhalf" {
		t.Errorf("the last was %q", last)
	}
}

func TestPlain(t *testing.T) {
	for in, want := range map[string]string{
		"failed to solve: rpc error: code = Unknown desc = process \"/bin/sh -ec x\" did not complete successfully: exit code: 3": "exit code: 3",
		"failed to solve: failed to resolve source metadata for localhost:5000/x:1: localhost:5000/x:1: not found.":               "localhost:5000/x:1: not found",
		"something else": "something else",
	} {
		if got := plain(errors.New(in)); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

var scratch = []*images.Stage{{From: images.Origin{Kind: images.FromScratch}}}

func TestWhoseTimesStay(t *testing.T) {
	dockerfile := &images.Recipe{Dockerfile: &images.Dockerfile{}}
	onDockerfile := []*images.Stage{{From: images.Origin{Kind: images.FromImage, Image: dockerfile}}}
	declaring := &images.Dockerfile{Needs: images.DockerfileNeeds{Args: []string{epochVariable}}}
	for r, want := range map[*images.Recipe]fileTimes{
		{Stages: scratch}: clampedTimes, dockerfile: keptTimes, {Stages: onDockerfile}: keptTimes,
		{Stages: scratch, Provenance: "min"}: keptTimes, {Dockerfile: declaring}: fixedTimes,
		{Stages: onDockerfile, Epoch: new(int64)}: fixedTimes,
	} {
		if got, err := solver(t, nil).timing(r); got.files != want || err != nil {
			t.Errorf("%+v: %v, %v", r, got, err)
		}
	}
}

func TestEpoch(t *testing.T) {
	own := int64(5)
	for _, c := range []struct {
		env  string
		own  *int64
		want int64
		bad  string
	}{
		{want: images.DefaultEpoch},
		{env: "77", want: 77},
		{env: "77", own: &own, want: 5},
		{env: "yesterday", bad: `SOURCE_DATE_EPOCH is "yesterday"`},
		{env: "-1", bad: "seconds since 1970"},
	} {
		s := solver(t, map[string]string{"SOURCE_DATE_EPOCH": c.env})
		got, err := s.timing(&images.Recipe{Epoch: c.own, Stages: scratch})
		if got.epoch != c.want || (err == nil) != (c.bad == "") || err != nil && !strings.Contains(err.Error(), c.bad) {
			t.Errorf("%+v: %d %v", c, got, err)
		}
	}
}

// TestEpochOfCommit: where nothing else says a time it is that of the last commit
// that touched the context.
func TestEpochOfCommit(t *testing.T) {
	git, err := exec.LookPath("git")
	if err != nil {
		t.Skip("git is missing")
	}
	dir := t.TempDir()
	for i, name := range []string{"ctx/a", "other/b"} {
		if err := os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o644); err != nil {
			t.Fatal(err)
		}
		for _, args := range [][]string{{"init", "-q"}, {"add", "."}, {"-c", "user.name=x", "-c", "user.email=x@example.com", "commit", "-q", "-m", name}} {
			cmd := exec.Command(git, args...)
			cmd.Dir = dir
			cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", fmt.Sprintf("GIT_COMMITTER_DATE=@%d +0000", 1700000000+i))
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("git %v: %v\n%s", args, err, out)
			}
		}
	}
	s := solver(t, map[string]string{"PATH": filepath.Dir(git)})
	for name, want := range map[string]int64{"ctx": 1700000000, "other": 1700000001, "": 1700000001} {
		got, err := s.timing(&images.Recipe{Stages: scratch, Context: &images.Context{Dir: filepath.Join(dir, name)}})
		if got.epoch != want || err != nil {
			t.Errorf("the time of %q is %d %v", name, got, err)
		}
	}
}

// TestSubject: attestations name their image.
func TestSubject(t *testing.T) {
	for addr, want := range map[string]string{`image.web`: "web", `module.x.image.Web_App["a/b"]`: "module-x-image-web-app-a-b"} {
		if got := subject(&images.Product{Recipe: &images.Recipe{Addr: addr}}); got != want {
			t.Errorf("%s is %s", addr, got)
		}
	}
	p := &images.Product{Recipe: &images.Recipe{Addr: "image.web"}, Outputs: []images.Output{{Ref: "r/web:1"}, {Ref: "r/web:2"}, {Ref: "r/web:1"}}}
	if got := subject(p); got != "r/web:1,r/web:2" {
		t.Error(got)
	}
}

func TestMissingSecret(t *testing.T) {
	l := solver(t, map[string]string{"SET": "x"})
	r := &images.Recipe{Addr: "image.web", Stages: []*images.Stage{{From: images.Origin{Kind: images.FromScratch}}}}
	for _, c := range []struct {
		v    images.SecretValue
		want string
	}{{images.SecretValue{Env: "SET"}, ""}, {images.SecretValue{Text: secret.New("")}, ""}, {images.SecretValue{Env: "UNSET"}, "UNSET, which isn't set"}, {images.SecretValue{File: "/nowhere"}, "no such file"}} {
		r.Secrets = []images.Secret{{Name: "tok", Value: c.v}}
		if got := l.MissingSecret(r); c.want == "" && got != "" || !strings.Contains(got, c.want) {
			t.Errorf("%+v: %q", c.v, got)
		}
	}
}

// TestRepositories: private repositories get their credentials: the user's agent over SSH, a token
// over HTTPS.
func TestRepositories(t *testing.T) {
	from := func(url string) *images.Recipe {
		return &images.Recipe{Addr: "image.web", Secrets: []images.Secret{{Name: "forge", Value: images.SecretValue{Text: secret.New("token\n")}}},
			Stages: []*images.Stage{{Steps: []images.Step{{Copy: &images.Copy{From: images.Origin{Kind: images.FromGit, Name: url, Secret: "forge"}}}}}}}
	}
	l := solver(t, map[string]string{"SSH_AUTH_SOCK": "/agent"})
	for url, want := range map[string]string{"git@example.com:team/lib.git": "[{default [/agent]}]", "ssh://git@example.com:2222/lib": "[{default [/agent]}]", "https://example.com/lib.git": "[]"} {
		var got []string
		for _, a := range agentsOf([]*images.Recipe{from(url)}, l.Env) {
			got = append(got, fmt.Sprintf("{%s %s}", a.ID, a.Paths))
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%s is reached with the agents %v", url, got)
		}
	}
	r := from("https://example.com/lib.git")
	if values, err := l.secretValues([]*images.Recipe{r}); err != nil || string(values[images.TokenID(r, "forge")]) != "token" {
		t.Errorf("the token is %q, %v", values[images.TokenID(r, "forge")], err)
	}
}

// TestGiven: no stage is replaced by the image that it begins with.
func TestGiven(t *testing.T) {
	text := "FROM nginx AS nginx\nCOPY dist /dist\nFROM alpine:latest AS Alpine\nFROM debian:12 AS debian\nFROM busybox\nCOPY --from=nginx / /\nCOPY --from=alpine / /\nCOPY --from=debian / /\n"
	d := &images.Dockerfile{Needs: images.ReadDockerfile([]byte(text), "", nil)}
	var got []string
	for _, ref := range d.Needs.Bases {
		if name, ok := given(d, ref); ok {
			got = append(got, name)
		}
	}
	if strings.Join(got, " ") != "busybox debian:12" {
		t.Errorf("the frontend is given %q for %q", got, d.Needs.Bases)
	}
}
