// Package translate writes the blocks of apps and jobs in other forms: as the files of other tools (export.go), and
// without the blocks of their earlier platforms (rewrite.go). Both use app.Declaration.Translate, as a plan does.
package translate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// ExportAll writes the chosen apps and jobs in a format. Settings of other platforms are translated
// as in a move. A workload that would lose a setting is an error, and is left out.
func ExportAll(rs []*plan.Resource, t app.Target, chosen func(*plan.Resource) bool) (text string, ds diag.List) {
	format := t.To
	var all []*app.Declaration
	var addrs []plan.Addr
	for _, r := range rs {
		switch d := app.WrittenOf(r); {
		case d == nil:
		case d.Move == nil && chosen(r):
			all, addrs = append(all, d), append(addrs, r.Addr)
		case d.Move != nil && d.Kind.Export.Format == format && len(all) > 0 && all[len(all)-1].In.Addr == d.In.Addr:
			all[len(all)-1] = d // the app as it runs on the platform that it moves to
		}
	}
	names := map[string]plan.Addr{}
	var shared []string
	var sharedHead string
	for i, d := range all {
		ks := providers.Filter(d.Kinds, func(k app.Kind) bool { return k.Export.Format == format && format != "" })
		if ks == nil {
			known := providers.SortedSet(providers.Map(d.Kinds, func(k app.Kind) string { return k.Export.Format }))
			return "", diag.List{{Summary: "Unknown format",
				Detail: fmt.Sprintf("clusterform can't export to %q. Use %s.",
					format, strings.Join(slices.DeleteFunc(known, func(s string) bool { return s == "" }), " or "))}}
		}
		own := app.Kinds(ks).Of(d.In.Type)
		if len(own) == 0 {
			ds = append(ds, diag.Warnf(d.In.Range, "Left out", "The format %s has no %ss, so %s isn't exported.",
				format, d.In.Type, addrs[i])...)
			continue
		}
		out, more := export(d, own[0], t.BaseImage, addrs[i])
		if other := names[d.In.Type+" "+out.Name]; other != "" && !more.HasErrors() {
			more = diag.Errorf(d.In.Range, "Duplicate name", "%s and %s would have the same name. Change name in "+
				"one of them, or export them separately.", addrs[i], other)
		}
		if ds = append(ds, more...); !more.HasErrors() {
			text, names[d.In.Type+" "+out.Name] = cmp.Or(text, own[0].Export.Head)+out.Text, addrs[i]
			shared, sharedHead = append(shared, out.Shared...), own[0].Export.Shared
		}
	}
	if len(shared) > 0 {
		text += sharedHead + strings.Join(providers.SortedSet(shared), "")
	}
	return text, ds
}

func export(d *app.Declaration, to app.Kind, base string, addr plan.Addr) (app.Exported, diag.List) {
	target, from := app.Declaration{Kinds: d.Kinds, In: d.In, Address: to.Export.Format, Kind: to}, d.Kind
	if d.Move != nil {
		target, from = *d, d.Other
	}
	target.Base = cmp.Or(base, d.Base)
	t, _, ds := target.AsItRuns(from)
	for _, f := range t.Findings {
		switch {
		case f.Fit != app.Impossible:
		case f.Guess, f.Feature == app.LocalData,
			f.Feature == app.Persistent && to.Takes[app.Persistent].Fit != app.Impossible:
			ds = append(ds, diag.Warnf(f.At, "Setting doesn't move", "%s of %s: %s", f.Name, addr, f.Text())...)
		default:
			ds = append(ds, diag.Errorf(cmp.Or(f.At, d.In.Range), "Setting can't be exported", "%s of %s: %s",
				f.Name, addr, f.Text())...)
		}
	}
	in := t.In
	spec, more := app.DecodePinned(&in)
	ds = append(ds, more...)
	if ds.HasErrors() {
		return app.Exported{}, ds
	}
	out, more := write(d, to, &in, spec)
	for i := range more {
		more[i].Detail = fmt.Sprintf("%s: %s", addr, more[i].Detail)
	}
	return out, append(ds, more...)
}

// write exports a *Spec or a *JobSpec with the corrections that its images need.
func write(d *app.Declaration, to app.Kind, in *providers.Instance, spec any) (app.Exported, diag.List) {
	out, ds := to.Export.Write(d.Platform, in, spec)
	if ds.HasErrors() {
		return out, ds
	}
	spec, corrected, notes := app.FitImages(in, spec, out.Definition)
	if corrected {
		out, ds = to.Export.Write(d.Platform, in, spec)
	}
	if to.Block == d.Kind.Block {
		return out, ds // the configuration has these notes already
	}
	return out, append(ds, notes...)
}
