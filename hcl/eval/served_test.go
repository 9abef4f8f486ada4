package eval

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/hcl/fetch"
	"github.com/clusterform/clusterform/plan/diag"
)

// served fetches what a golden keeps below served: a directory named x.tar is the
// archive https://files.example.com/x.tar, and x.git the repository
// https://git.example.com/x.git, with one commit. Their digests depend on nothing
// else. No other host can be reached.
func served(t *testing.T, dir string) func(fetch.Source) (fetch.Tree, diag.List) {
	t.Helper()
	repositories, _ := filepath.Glob(filepath.Join(dir, "served", "*.git"))
	for _, repo := range repositories {
		if _, err := exec.LookPath("git"); err != nil {
			t.Skip("git is not installed")
		}
		for _, e := range []string{
			"GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@b", "GIT_AUTHOR_DATE=2020-01-01T00:00:00Z",
			"GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@b", "GIT_COMMITTER_DATE=2020-01-01T00:00:00Z",
			"GIT_CONFIG_GLOBAL=" + os.DevNull, "GIT_CONFIG_NOSYSTEM=1",
			// This is how git -c passes its settings. GIT_CONFIG_COUNT would need git 2.31.
			"GIT_CONFIG_PARAMETERS='url.file://" + filepath.ToSlash(dir) +
				"/served/.insteadOf=https://git.example.com/'",
		} {
			name, value, _ := strings.Cut(e, "=")
			t.Setenv(name, value)
		}
		for _, args := range [][]string{{"init", "--quiet", "--initial-branch=main"}, {"add", "."}, {"commit", "--quiet", "--message=one"}, {"tag", "v1"}} {
			cmd := exec.Command("git", args...)
			cmd.Dir = repo
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("git %v: %v\n%s", args, err, out)
			}
		}
	}
	store := fetch.New(filepath.Join(t.TempDir(), "modules"), func(string) {}, files(filepath.Join(dir, "served")))
	return func(s fetch.Source) (fetch.Tree, diag.List) { return store.Fetch(t.Context(), s) }
}

// files answers requests with archives of the directories below it.
type files string

func (f files) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host != "files.example.com" {
		return nil, errors.New("no such host")
	}
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	top := filepath.Join(string(f), r.URL.Path)
	if st, err := os.Stat(top); err != nil || !st.IsDir() {
		return &http.Response{Status: "404 Not Found", StatusCode: http.StatusNotFound, Body: http.NoBody}, nil
	}
	err := filepath.WalkDir(top, func(p string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(p)
		if err == nil {
			err = w.WriteHeader(&tar.Header{Name: strings.TrimPrefix(filepath.ToSlash(p), filepath.ToSlash(top)+"/"), Size: int64(len(text)), Mode: 0o644})
		}
		if err == nil {
			_, err = w.Write(text)
		}
		return err
	})
	if err == nil {
		err = w.Close()
	}
	return &http.Response{Status: "200 OK", StatusCode: http.StatusOK, Body: io.NopCloser(&b)}, err
}
