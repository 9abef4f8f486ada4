package tls

import (
	"path"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// All files at the paths of a certificate are copied before the first of them is overwritten. A
// marker file beside the copies says that they are complete. Without it, the run after an
// interrupted one would take new files for the originals.

func complete(originals string) string { return originals + "/complete" }

// original is where the copy of a path is.
func original(originals, p string) string {
	return originals + "/" + path.Base(linux.OriginalPath("", p))
}

// keepOriginals copies the existing files when clusterform starts to manage the certificate.
func (s Certificate) keepOriginals(in plan.Input) []plan.Operation {
	mark, _ := steps.File{Path: complete(s.Originals)}.In(in.Facts)
	begun := in.Owned != nil && in.Owned.Existed && in.Interrupted && mark.Kind == steps.Absent
	if s.Originals == "" || in.Owned != nil && !begun {
		return nil
	}
	var copies []plan.Operation
	for _, o := range s.outputs(in.Facts) {
		if o.fact.Kind == steps.Regular || o.fact.Kind == steps.Symlink {
			copies = append(copies, steps.Copy{From: o.path, To: original(s.Originals, o.path)})
		}
	}
	if copies == nil {
		return nil
	}
	ops := append([]plan.Operation{steps.Remove{Path: s.Originals, Recursive: true}}, copies...)
	return append(ops, steps.WriteFile{Path: complete(s.Originals), Mode: 0o600})
}

var certificateIsDeleted = plan.Rule{Kind: plan.Deletes,
	When: "A `certificate` block is removed, and clusterform made its files."}

// removeCertificate removes a certificate with its key, or brings back what stood there.
func removeCertificate(c plan.Orphan) plan.Spec {
	originals := ""
	if c.Existed {
		originals = c.Data["originals"]
	}
	var paths []string
	var r providers.Removal
	for _, p := range []string{c.ID, c.Data["key"], c.Data["chain"], c.Data["authorities"], c.Data["keystore"]} {
		if p == "" {
			continue
		}
		paths, r.Asks = append(paths, p), append(r.Asks, steps.File{Path: p})
		if originals != "" {
			r.Asks = append(r.Asks, steps.File{Path: original(originals, p)})
		}
	}
	if originals != "" {
		r.Asks = append(r.Asks, steps.File{Path: originals}, steps.File{Path: complete(originals)})
	}
	parents := linux.ParentsOf(c.Claim, paths...)
	r.Asks = append(r.Asks, parents.Queries()...)
	r.Decide = func(f plan.Facts) plan.Change {
		kind := func(p string) steps.Kind { have, _ := steps.File{Path: p}.In(f); return have.Kind }
		if c.Adopted || c.Existed && (originals == "" || kind(complete(originals)) == steps.Absent) {
			stays := providers.Stays("it existed before clusterform")
			if originals != "" && kind(originals) == steps.Dir {
				stays.Ops = []plan.Operation{steps.Remove{Path: originals, Recursive: true}}
			}
			return stays
		}
		out := plan.Change{Risk: plan.Risk{Level: plan.Irreversible}}
		for _, p := range paths {
			if originals != "" && kind(original(originals, p)) != steps.Absent {
				out.Ops = append(out.Ops, steps.Copy{From: original(originals, p), To: p, Backup: true})
			} else if kind(p) != steps.Absent {
				out.Ops = append(out.Ops, steps.Remove{Path: p, Backup: true})
				out.Effects = append(out.Effects, certificateIsDeleted.On(p, "", ""))
			}
		}
		if len(out.Ops) == 0 && originals == "" {
			return parents.Leftover(f)
		}
		out.Ops = append(out.Ops, parents.Remove()...)
		if originals != "" {
			// The marker goes first: copies without it are ignored.
			out.Ops = append(out.Ops, steps.Remove{Path: complete(originals)}, steps.Remove{Path: originals, Recursive: true})
			out.Why = []string{"it is no longer declared; the original is restored"}
		}
		return out
	}
	return r
}
