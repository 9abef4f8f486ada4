package buildkit

import (
	stdcontext "context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/images/commit"
	"github.com/clusterform/clusterform/images/context"
)

// contextDigest describes the files that one recipe uses.
type contextDigest struct {
	named, whole images.Files // see images.Input
	files        int
	bytes        int64
}

// selection has the patterns of files of a context; nil stands for all.
type selection []string

// selected adds the targets of links to the paths of a recipe.
func selected(c *images.Context, paths []string, whole bool) (selection, error) {
	if whole {
		return nil, nil
	} else if len(paths) == 0 {
		return selection{}, nil
	}
	return context.Follow(c.Dir, paths)
}

// contexts reads every directory once for all recipes that use it with the same ignore list.
func (l *lane) contexts(ctx stdcontext.Context, ps []*images.Product,
	progress func(string, context.Progress)) (map[*images.Recipe]contextDigest, error) {
	users, seen := map[string][]*images.Recipe{}, map[*images.Recipe]bool{}
	var order []string
	for _, p := range ps {
		for _, r := range p.Recipe.All() {
			if paths, whole := r.Paths(); seen[r] || len(paths) == 0 && !whole {
				continue
			}
			key := fmt.Sprint(r.Context.Dir, "\n", r.Context.LocalName(), r.KeepsModes())
			if users[key] == nil {
				order = append(order, key)
			}
			users[key], seen[r] = append(users[key], r), true
		}
	}
	out := map[*images.Recipe]contextDigest{}
	for _, key := range order {
		if err := l.readContext(ctx, users[key], progress, out); err != nil {
			return nil, fmt.Errorf("the files of %s are unreadable: %w", users[key][0].Context.Name, err)
		}
	}
	return out, nil
}

// readContext adds the digests of recipes that share a context to out.
func (l *lane) readContext(ctx stdcontext.Context, recipes []*images.Recipe, progress func(string, context.Progress),
	out map[*images.Recipe]contextDigest) (err error) {
	c := recipes[0].Context
	o := context.Options{Dir: c.Dir, Ignore: c.Ignored(), Modes: recipes[0].KeepsModes(), Cache: l.contextCache(c.Dir)}
	if progress != nil {
		o.Progress = func(p context.Progress) { progress(c.Name, p) }
	}
	sent := make([]selection, len(recipes))
	for i, r := range recipes {
		paths, whole := r.Paths()
		if sent[i], err = selected(c, paths, whole); err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(sent, func(s selection) bool { return s == nil }) {
		o.Paths = slices.Concat(sent...)
	}
	head := ""
	if o.Reads(gitDir) {
		git, _ := builder.LookPath(l.b.o.Env, "git") // without it, the files count
		head = commit.CheckedOut(ctx, git, c.Dir)
	}
	if head != "" {
		o.Ignore = append(o.Ignore, ".git")
	}
	tree, err := context.Read(ctx, o)
	if err != nil {
		return err
	}
	describe := func(s selection) images.Files {
		f := images.Files{Context: tree.Digest(s)}
		if (context.Options{Paths: s}).Reads(gitDir) {
			f.Commit = head
		}
		return f
	}
	for i, r := range recipes {
		paths, whole := r.Reads()
		named, err := selected(c, paths, whole)
		if err != nil {
			return err
		}
		d := contextDigest{whole: describe(sent[i])}
		if d.named = d.whole; r.Dockerfile != nil {
			d.named = describe(named)
		}
		d.files, d.bytes = tree.Size(named)
		out[r] = d
	}
	return nil
}

const gitDir = ".git/"

// contextCache is the file that digests of a directory's files are kept in.
func (l *lane) contextCache(dir string) string {
	h := sha256.Sum256([]byte(dir))
	return filepath.Join(CacheDir(l.b.o.Env), "contexts", hex.EncodeToString(h[:12]))
}
