package fetch

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// gitIn runs git in a directory, without settings of this machine.
func gitIn(t *testing.T, dir string, args ...string) string {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	cmd := exec.Command("git", args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("git %v: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// repository has two commits: the tag v1 and the head of main.
func repository(t *testing.T) (dir, first, second string) {
	t.Helper()
	for _, e := range []string{"GIT_CONFIG_GLOBAL=" + os.DevNull, "GIT_CONFIG_NOSYSTEM=1", "GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@b", "GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@b"} {
		name, value, _ := strings.Cut(e, "=")
		t.Setenv(name, value)
	}
	dir = t.TempDir()
	gitIn(t, dir, "init", "--quiet", "--initial-branch=main")
	commit := func(text string) string {
		for name, content := range map[string]string{"main.cf.hcl": text, ".gitattributes": "*.hcl text eol=crlf\nlost export-ignore\n", "lost/main.cf.hcl": "# $Format:%H$\n"} {
			p := filepath.Join(dir, name)
			if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(p, []byte(content), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		gitIn(t, dir, "add", ".")
		gitIn(t, dir, "commit", "--quiet", "-m", text)
		return gitIn(t, dir, "rev-parse", "HEAD")
	}
	first = commit("# one\n")
	gitIn(t, dir, "tag", "-a", "-m", "one", "v1")
	return dir, first, commit("# two\n")
}

func TestGit(t *testing.T) {
	repo, first, second := repository(t)
	dir := t.TempDir()
	for commit, want := range map[string]string{first: "# one\n", second: "# two\n"} {
		s, _ := said(dir)
		tree, ds := s.Fetch(t.Context(), Source{Git: true, URL: "file://" + repo, Sub: "lost", Pin: commit})
		if ds != nil {
			t.Fatal(ds)
		}
		if b, _ := os.ReadFile(filepath.Join(tree.Dir, "main.cf.hcl")); string(b) != want {
			t.Errorf("%s has %q", commit, b)
		}
		if tree.Name != "file://"+repo+"@"+commit[:12] {
			t.Errorf("name %s", tree.Name)
		}
	}
	// Neither the repository nor git is needed again.
	if err := os.RemoveAll(repo); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", t.TempDir())
	s, lines := said(dir)
	if _, ds := s.Fetch(t.Context(), Source{Git: true, URL: "file://" + repo, Sub: ".", Pin: first}); ds != nil || len(*lines) != 0 {
		t.Errorf("a second time: %v %v", ds, *lines)
	}
	_, ds := s.Fetch(t.Context(), Source{Git: true, URL: "file://" + repo, Sub: ".", Pin: commit1})
	refused(t, ds, "Module cannot be fetched", "git is required")
}

func TestGitRefused(t *testing.T) {
	repo, first, second := repository(t)
	s, _ := said(filepath.Join(t.TempDir(), "modules"))
	for ref, parts := range map[string][]string{
		"":              {"its main branch is", "?ref=" + second},
		"main":          {`"main" is`, "?ref=" + second},
		"refs/tags/v1":  {"?ref=" + first},
		"v1":            {`"v1" is`, "?ref=" + first},
		second[:9]:      {"?ref=" + second},
		"mian":          {`no branch or tag named "mian"`, `Did you mean "main", which is currently ` + second},
		"quite another": {`no branch or tag named "quite another"`},
	} {
		_, ds := s.Fetch(t.Context(), Source{Git: true, URL: "file://" + repo, Sub: ".", Ref: ref})
		refused(t, ds, "Module is not pinned", parts...)
	}
	_, ds := s.Fetch(t.Context(), Source{Git: true, URL: "file://" + repo, Sub: ".", Pin: commit1})
	refused(t, ds, "No such commit", commit1)
	_, ds = s.Fetch(t.Context(), Source{Git: true, URL: "file://" + repo + "/gone", Sub: ".", Pin: first})
	refused(t, ds, "Module cannot be fetched", "git said:", "/gone")
	_, ds = s.Fetch(t.Context(), Source{Git: true, URL: "file://" + repo + "/gone", Sub: ".", Ref: "main"})
	refused(t, ds, "Module is not pinned", "is unknown: git said:")
	nothingIn(t, s.dir)
}

// Programs that git starts end with it, even while they wait for an answer.
func TestGitInterrupted(t *testing.T) {
	repository(t)
	t.Setenv("GIT_HTTP_LOW_SPEED_TIME", "0") // it would wait for ever
	ctx, cancel := context.WithCancel(t.Context())
	gone := make(chan struct{})
	srv := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
		close(gone)
	}))
	defer srv.Close()
	s, _ := said(t.TempDir())
	_, ds := s.Fetch(ctx, Source{Git: true, URL: srv.URL, Sub: ".", Pin: commit1})
	refused(t, ds, "Interrupted")
	<-gone
	nothingIn(t, s.dir)
}

// A server that knows the plainest protocol only, and asks for a password.
func TestGitPassword(t *testing.T) {
	repo, first, _ := repository(t)
	gitIn(t, repo, "update-server-info")
	files := http.FileServer(http.Dir(filepath.Join(repo, ".git")))
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "ops" || password != "s3same-open" {
			w.Header().Set("WWW-Authenticate", "Basic")
			http.Error(w, "who are you?", http.StatusUnauthorized)
			return
		}
		files.ServeHTTP(w, r)
	}))
	defer srv.Close()
	src := Source{Git: true, URL: strings.Replace(srv.URL, "://", "://ops:s3same-open@", 1), Sub: ".", Pin: first}
	s, _ := said(t.TempDir())
	if _, ds := s.Fetch(t.Context(), src); ds != nil {
		t.Error(ds)
	}
	g, err := newGit(t.TempDir(), src)
	if err != nil || strings.Contains(strings.Join(append(g.options, g.url), " "), "s3same") {
		t.Errorf("everybody sees the password: %v %v %v", g.options, g.url, err)
	}
	src.URL, src.Pin = strings.Replace(src.URL, "open", "closed", 1), commit1
	_, ds := s.Fetch(t.Context(), src)
	refused(t, ds, "Module cannot be fetched", "git said:")
	if strings.Contains(ds[0].Detail, "s3same") {
		t.Errorf("the password is in %s", ds[0].Detail)
	}
}
