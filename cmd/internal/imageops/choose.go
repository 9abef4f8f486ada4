// Package imageops implements the commands of images: it chooses images of a session, builds and
// delivers them, and examines what was built. Like run, it knows neither flags nor exit codes.
package imageops

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/image"
)

// Choose finds images by address or label: image.web, web, or image.web["a"]. A block with
// for_each stands for all of its instances. Without args, it returns all images except those that
// are only built as part of others.
func Choose(s *run.Session, args []string) ([]*image.Handle, diag.List) {
	all := run.Images(s.Config())
	if len(all) == 0 {
		return nil, run.Problem("No images", "The configuration declares no image block.")
	}
	if len(args) == 0 {
		return slices.DeleteFunc(slices.Clone(all), func(h *image.Handle) bool { return !h.Product.Alone() }), nil
	}
	names := Names(all)
	var out []*image.Handle
	var ds diag.List
	for _, arg := range args {
		n := strings.TrimPrefix(arg, "image.")
		found := false
		for i, h := range all {
			if names[i] == n || strings.HasPrefix(names[i], n+"[") {
				out, found = append(out, h), true
				h.Product.Asked = true
			}
		}
		if !found {
			hint := cmp.Or(diag.DidYouMean(n, names), " There are: "+strings.Join(names, ", ")+".")
			ds = append(ds, run.Problem("Unknown image", "The configuration declares no image %q.%s", arg, hint)...)
		}
	}
	return out, ds
}

// Names returns what the commands of images call them.
func Names(list []*image.Handle) (out []string) {
	for _, h := range list {
		out = append(out, strings.TrimPrefix(h.Product.Recipe.Addr, "image."))
	}
	return out
}

// byBuilder groups images by their builder, and keeps their order within a group.
func byBuilder(list []*image.Handle) iter.Seq[[]*image.Handle] {
	order := func(a, b *image.Handle) int { return cmp.Compare(a.Builder.Name, b.Builder.Name) }
	sorted := slices.SortedStableFunc(slices.Values(list), order)
	return view.RunsOf(sorted, func(a, b *image.Handle) bool { return order(a, b) == 0 })
}

func productsOf(list []*image.Handle) (out []*images.Product) {
	for _, h := range list {
		out = append(out, h.Product)
	}
	return out
}

// problems is run.Problems, but keeps the error's kind, which decides the exit code.
func problems(err error, summary string) diag.List {
	ds := run.Problems(err, summary)
	if len(ds) == 1 && ds[0].Kind == 0 {
		ds[0].Kind = diag.KindOf(err)
	}
	return ds
}
