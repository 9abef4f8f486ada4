package fetch

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"al.essio.dev/pkg/shellescape"

	"github.com/clusterform/clusterform/plan/diag"
)

// git fetches a commit and unpacks it into tree as it was committed: the same on
// every machine, whatever its settings for line ends or filters are.
func (s *Store) git(ctx context.Context, src Source, tmp, tree string) error {
	g, err := s.repository(ctx, src, tmp)
	if err != nil {
		return err
	}
	return g.archive(ctx, src, func(r io.Reader) error {
		return unpack(tree, s.bounds, func(u *unpacker) error { return u.tar(r) })
	})
}

// repository makes a repository below tmp that has the commit.
func (s *Store) repository(ctx context.Context, src Source, tmp string) (*git, error) {
	g, err := newGit(tmp, src)
	if err != nil {
		return nil, err
	}
	repo := filepath.Join(tmp, "repo")
	init := []string{"init", "--quiet", "--bare", "--template=", repo}
	if len(src.Pin) == 64 {
		init = append(init, "--object-format=sha256")
	}
	if _, err := g.run(ctx, init...); err != nil {
		return nil, err
	}
	attributes := filepath.Join(repo, "info", "attributes")
	if err := os.MkdirAll(filepath.Dir(attributes), 0o755); err != nil {
		return nil, err
	}
	if err := os.WriteFile(attributes, []byte("* -text -eol -filter -ident -working-tree-encoding -export-ignore -export-subst\n"), 0o644); err != nil {
		return nil, err
	}
	g.options = append(g.options, "--git-dir="+repo)
	pack, err := s.offered(src)
	if err != nil {
		return nil, err
	}
	if pack != nil {
		cmd, stderr := g.command(ctx, "index-pack", "--stdin") // computes the ids of all objects
		cmd.Stdin = pack
		if err := explain(ctx, cmd.Run(), stderr); err != nil {
			return nil, err
		}
		if _, err := g.run(ctx, "cat-file", "-e", src.Pin); err != nil {
			return nil, fmt.Errorf("the bundle has another commit than %s", src.Pin)
		}
		return g, nil
	}
	fetch := []string{"fetch", "--quiet", "--no-tags"}
	if _, err := g.run(ctx, append(fetch, "--depth=1", "--", g.url, src.Pin)...); err != nil {
		// Some servers don't serve commits by their id: fetch all branches and tags.
		if _, err := g.run(ctx, append(fetch, "--", g.url, "+refs/heads/*:refs/heads/*", "+refs/tags/*:refs/tags/*")...); err != nil {
			return nil, err
		}
		if _, err := g.run(ctx, "cat-file", "-e", src.Pin); err != nil {
			return nil, diag.Diagnostic{Summary: "No such commit", Detail: fmt.Sprintf("%s has no commit %s in any branch or tag. Perhaps it wasn't pushed, or a branch was rewritten.", src, src.Pin)}
		}
	}
	return g, nil
}

// unpinned rejects a source without a commit or digest, and names the current one.
func (s *Store) unpinned(ctx context.Context, src Source) error {
	const why = "Modules must be pinned, so that the same configuration always gives the same result: "
	refuse := func(format string, args ...any) error {
		return diag.Diagnostic{Summary: "Module is not pinned", Detail: why + fmt.Sprintf(format, args...)}
	}
	if !src.Git {
		sum, note, err := s.download(ctx, src.URL, io.Discard)
		if err != nil {
			return refuse("an archive needs its digest: sha256 = \"...\". Its current digest is unknown: %s.", err)
		}
		return refuse("an archive needs its digest.%s Its current digest is:\n  sha256 = %q", note, sum)
	}
	tmp, err := os.MkdirTemp("", "clusterform-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	g, err := newGit(tmp, src)
	if err != nil {
		return err
	}
	out, err := g.run(ctx, "ls-remote", "--", g.url)
	if err != nil {
		return refuse("a repository needs a full commit id: ?ref=COMMIT. The current commit of %s is unknown: %s.", given(src.Ref), err)
	}
	refs := map[string]string{}
	var names []string
	for line := range strings.Lines(out) {
		id, ref, _ := strings.Cut(strings.TrimSpace(line), "\t")
		name := short(strings.TrimSuffix(ref, "^{}"))
		// The last entry wins: git lists the id of a tag before that of its commit, and a branch
		// before a tag of the same name, which git prefers.
		refs[name] = id
		if src.Ref != "" && strings.HasPrefix(id, src.Ref) && len(src.Ref) >= 4 {
			refs[src.Ref] = id
		}
		names = append(names, name)
	}
	want := cmp.Or(src.Ref, "HEAD")
	if id := refs[short(want)]; id != "" {
		return refuse("a repository needs a full commit id. Currently, %s is:\n  ?ref=%s", given(src.Ref), id)
	}
	hint := ""
	if near := diag.Suggest(want, names); near != "" {
		hint = fmt.Sprintf(" Did you mean %q, which is currently %s?", near, refs[near])
	}
	return refuse("a repository needs a full commit id: ?ref=COMMIT. It has no branch or tag named %q, and an abbreviated id isn't enough.%s", want, hint)
}

func short(ref string) string {
	return strings.TrimPrefix(strings.TrimPrefix(ref, "refs/heads/"), "refs/tags/")
}

func given(ref string) string {
	if ref == "" {
		return "its main branch"
	}
	return fmt.Sprintf("%q", ref)
}

// git runs the program git, as its users set it up: with their keys, credential
// helpers, proxies and rewritten URLs.
type git struct {
	program string
	dir     string // where it runs: the repository of the configuration has settings of its own
	options []string
	url     string
}

// newGit keeps the password of a URL in a file below tmp, since everybody on this
// machine may read the arguments of programs.
func newGit(tmp string, src Source) (*git, error) {
	program, err := exec.LookPath("git")
	if err != nil {
		return nil, errors.New("git is required, but it isn't in PATH")
	}
	g := &git{program: program, dir: tmp, url: src.URL, options: []string{"-c", "gc.auto=0", "-c", "maintenance.auto=false"}}
	u, err := url.Parse(src.URL)
	if err != nil || u.User == nil || !strings.HasPrefix(u.Scheme, "http") {
		return g, nil
	}
	if _, ok := u.User.Password(); !ok {
		u.User = url.UserPassword(u.User.Username(), "")
	}
	file := filepath.Join(tmp, "credentials")
	if err := os.WriteFile(file, []byte((&url.URL{Scheme: u.Scheme, User: u.User, Host: u.Host}).String()+"\n"), 0o600); err != nil {
		return nil, err
	}
	u.User = nil
	g.url = u.String()
	g.options = append(g.options, "-c", "credential.helper=", "-c", "credential.useHttpPath=false", "-c", "credential.helper=store --file="+shellescape.Quote(file))
	return g, nil
}

func (g *git) command(ctx context.Context, args ...string) (*exec.Cmd, *bytes.Buffer) {
	cmd := exec.CommandContext(ctx, g.program, append(slices.Clone(g.options), args...)...)
	cmd.Dir = g.dir
	// A hook of git may have started this program, and meant its own repository.
	for _, e := range os.Environ() {
		name, _, _ := strings.Cut(e, "=")
		if !slices.Contains([]string{"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_OBJECT_DIRECTORY", "GIT_ALTERNATE_OBJECT_DIRECTORIES", "GIT_COMMON_DIR"}, name) {
			cmd.Env = append(cmd.Env, e)
		}
	}
	// git doesn't ask on the terminal: keys and passwords come from agents and helpers.
	// It and what it starts end together.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	for _, e := range []string{"GIT_TERMINAL_PROMPT=0", "GIT_HTTP_LOW_SPEED_LIMIT=1", "GIT_HTTP_LOW_SPEED_TIME=30"} {
		if name, _, _ := strings.Cut(e, "="); os.Getenv(name) == "" {
			cmd.Env = append(cmd.Env, e)
		}
	}
	cmd.WaitDelay = 5 * time.Second
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	return cmd, &stderr
}

func (g *git) run(ctx context.Context, args ...string) (string, error) {
	cmd, stderr := g.command(ctx, args...)
	out, err := cmd.Output()
	return string(out), explain(ctx, err, stderr)
}

// archive streams a commit as a tar archive.
func (g *git) archive(ctx context.Context, src Source, read func(io.Reader) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd, stderr := g.command(ctx, "archive", "--format=tar", src.Pin)
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	if err := read(out); err != nil {
		cancel()
		_ = cmd.Wait()
		return unsuitable(src, err)
	}
	_, _ = io.Copy(io.Discard, out) // the padding after the last file
	return explain(ctx, cmd.Wait(), stderr)
}

// explain is what git said about its failure.
func explain(ctx context.Context, err error, stderr *bytes.Buffer) error {
	if err == nil {
		return nil
	}
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	text := strings.Join(strings.Fields(stderr.String()), " ")
	if text == "" {
		return err
	}
	return fmt.Errorf("git said: %s", text)
}
