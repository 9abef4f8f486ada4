package configtest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/providers"
)

// isUnchanged reports whether a rehearsal can end, because its two versions declare the same. In doubt, they don't.
func (f *file) isUnchanged(ctx context.Context) bool {
	if !f.isRehearsal() || f.Unchanged || f.Keep || f.Again != nil {
		return false
	}
	before := slices.IndexFunc(f.Runs, func(r *config.TestRun) bool { return r.From.Text == "" }) - 1
	if f.versions.lacks(f.Runs[before]) {
		return false
	}
	was := f.declared(ctx, before)
	return was != nil && slices.Equal(was, f.declared(ctx, before+1))
}

// declared returns a line for each host, argument and resource of a run, and for the files of each image. It leaves
// nothing out that the lab block would, and is nil after an error.
func (f *file) declared(ctx context.Context, i int) (lines []string) {
	o, r := f.forRun(i)
	paths := f.versions.asInWorkingTree(r.From.Text, f.Options.Dir)
	add := func(parts ...any) {
		line := paths.Replace(fmt.Sprintln(parts...))
		lines = append(lines, fmt.Sprintf("%x", sha256.Sum256([]byte(line))))
	}
	o.Placement = newSite(config.TestLab{}).placement(i, nil)
	standIn := o.Placement.Address
	o.Placement.Address = func(h *providers.Host) string {
		add(h.Name, h.Address, h.Labels)
		return standIn(h)
	}
	o.Placement.Adapt = func(in *providers.Instance) bool {
		add(in.Addr, providers.Map(in.On, func(h *providers.Host) string { return h.Name }))
		describe(in.Body, string(in.Addr), add)
		return true
	}
	res, ds := run.Load(ctx, o.Options)
	if ds.HasErrors() || res.Desired == nil {
		return nil
	}
	add(res.Name)
	for _, r := range res.Desired.Resources { // these have the files that blocks name by their paths
		add(r.Key(), ledger.Declaration(r.Spec))
		add(r.Key(), providers.SortedSet(r.Needs), providers.SortedSet(r.Triggers))
	}
	builders := buildkit.New(nil, buildkit.Options{Env: o.Env})
	defer builders.Close()
	for _, h := range run.Images(res) {
		files, err := builders.Contexts(ctx, h.Product)
		if err != nil {
			return nil
		}
		add(h.Product.Recipe.Addr, files)
	}
	slices.Sort(lines)
	return lines
}

func describe(b providers.Body, path string, add func(...any)) {
	for _, name := range slices.Sorted(maps.Keys(b.Attrs)) {
		v, _ := b.Attrs[name].Value.UnmarkDeep()
		add(path, name, v.GoString())
	}
	for i, nested := range b.Blocks {
		inner := fmt.Sprint(path, "/", i, nested.Type, nested.Labels)
		add(inner)
		describe(nested.Body, inner, add)
	}
}
