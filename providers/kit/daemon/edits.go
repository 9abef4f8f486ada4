package daemon

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Attribute is what a block calls a setting of its daemon. Name is "" for a setting that follows from others. Unit
// writes a value as the block does, and may be nil.
type Attribute struct {
	Name string
	Unit func(value string) string
	// Implied says that the setting comes along with others, so its first value is no edit.
	Implied bool
}

// AttributeOf returns the attribute that a schema has for a setting.
func AttributeOf(s providers.Setting) Attribute {
	if s.Implied {
		return Attribute{}
	}
	return Attribute{Name: s.Attribute, Unit: s.AsWritten}
}

// Edit returns the edit that gives the attribute another value. "" stands for no value.
func (a Attribute) Edit(before, after string) []plan.Edit {
	if a.Name == "" || a.Implied && before == "" {
		return nil
	}
	if a.Name == Ensemble && before != "" && after != "" {
		return ensembleEdits(before, after)
	}
	if a.Unit != nil && before != "" {
		before = a.Unit(before)
	}
	if a.Unit != nil && after != "" {
		after = a.Unit(after)
	}
	return plan.Edited(a.Name, before, after)
}

// Ensemble is the attribute behind an address in ZooKeeper. Its path has an attribute of its own.
const Ensemble = "zookeeper"

func ensembleEdits(before, after string) (edits []plan.Edit) {
	split := func(address string) (servers, path string) {
		address = strings.TrimPrefix(strings.TrimSpace(address), "zk://")
		login := strings.LastIndex(address, "@") + 1
		servers, path, _ = strings.Cut(address[login:], "/")
		return address[:login] + servers, "/" + path
	}
	oldServers, oldPath := split(before)
	servers, path := split(after)
	if oldServers != servers {
		edits = plan.Edited(Ensemble, oldServers, servers)
		edits[0].Secrecy = plan.Secret.If(strings.Contains(before+after, "@"))
	}
	if oldPath != path {
		edits = append(edits, plan.Edited("zk_path", oldPath, path)...)
	}
	return edits
}

// UsualAttribute returns the attribute of a setting that has none of its own, by the names that the blocks of daemons
// share. Lines of units and scripts have none.
func UsualAttribute(s setting.Setting) (_ Attribute, ok bool) {
	switch {
	case s.Name == setting.Heap:
		return Attribute{Name: "heap", Unit: providers.InMegabytes}, true
	case s.Kind == setting.OfJava:
		return Attribute{Name: "java_options"}, true
	case s.Kind == setting.OfEnv:
		return Attribute{Name: "env." + s.Name}, true
	case s.Kind == setting.OfProgram:
		return Attribute{Name: "flags." + strings.TrimPrefix(s.Name, "--")}, true
	}
	return Attribute{}, false
}

// explain returns the edits behind the new content of a file. A setting that only moves between files, or between the
// process and a file, is no edit. If any other has no attribute, the file isn't explained.
func (a *Account) explain(x accountedFile, f plan.Facts) (edits []plan.Edit, ok bool) {
	have, _ := x.query.In(f)
	if have.Truncated || have.Kind == steps.Symlink {
		return nil, false
	}
	found, wanted, declared := a.resolved(x.found(f), f), a.readText(x, x.text), a.declared()
	if x.ours(f) {
		found = a.readText(x, string(have.Content))
	}
	inUse := a.running(f)
	for _, part := range a.parts {
		inUse = append(inUse, a.resolved(part(f), f)...)
	}
	if x.ours(f) { // the process may be older than the file
		inUse = nil
	}
	inUse = append(inUse, found...)
	ok = true
	edit := func(s setting.Setting, before, after string, closed bool) {
		attribute, known := a.Attribute(s)
		ok = ok && known
		for _, one := range attribute.Edit(before, after) {
			one.Secrecy = max(one.Secrecy, plan.Closed.If(closed))
			edits = append(edits, one)
		}
	}
	for _, s := range wanted.Without(inUse.Contains) {
		before, had := inUse.Last(s.Name)
		own, _ := declared.Last(s.Name)
		differs, chosen := had && !before.AnyValue && !s.AnyValue, !had && !own.Implied
		if x.ours(f) || differs || chosen {
			elsewhere := had && !found.Contains(before) // from the process, or from another file
			edit(s, valueOf(before, had), valueOf(s, true), elsewhere)
		}
	}
	for _, s := range found {
		if !wanted.Has(s.Name) && !declared.Has(s.Name) && (x.ours(f) || !a.Stock(s)) {
			edit(s, valueOf(s, true), "", false)
		}
	}
	return edits, ok
}

// undo explains the return of a file that clusterform wrote in an earlier run.
func (a *Account) undo(x accountedFile) plan.Explainer {
	return func(in plan.Input, d plan.Delta) (edits []plan.Edit, ok bool) {
		now, was, readable := linux.Returning(d, in.Facts)
		if !readable || !strings.HasPrefix(was, madeMark) {
			return nil, false
		}
		found, wanted := a.readText(x, now), a.readText(x, was)
		dropped := found.Without(func(s setting.Setting) bool { return wanted.Has(s.Name) })
		for _, s := range slices.Concat(wanted.Without(found.Contains), dropped) {
			attribute, known := a.Attribute(s)
			if !known {
				return nil, false
			}
			edits = append(edits, attribute.Edit(valueOf(found.Last(s.Name)), valueOf(wanted.Last(s.Name)))...)
		}
		return edits, edits != nil
	}
}

// readText reads a file that clusterform has written, or would write.
func (a *Account) readText(x accountedFile, text string) setting.List {
	if a.ReadOwn != nil {
		return a.ReadOwn(x.read(text))
	}
	return x.read(text)
}

func valueOf(s setting.Setting, set bool) string {
	if !set {
		return ""
	}
	if s.Kind == setting.OfJava && s.Name != setting.Heap {
		return s.Raw
	}
	return cmp.Or(s.Value, "(set)")
}

// ExplainContent explains the content of a file. The mode and the owner of a file that becomes clusterform's are no
// edits.
func ExplainContent(content plan.Explainer) plan.Explainer {
	return func(in plan.Input, d plan.Delta) ([]plan.Edit, bool) {
		if d.Field != "content" {
			return nil, in.Owned == nil
		}
		return content(in, d)
	}
}

// ExplainFile explains a file whose content is one attribute.
func ExplainFile(attribute string) plan.Explainer {
	return ExplainContent(plan.Attributes(map[string]string{"content": attribute}))
}

// ExplainCredential explains a file with the secret of the principal that an attribute names.
func ExplainCredential(attribute, principal string) plan.Explainer {
	return ExplainContent(func(in plan.Input, _ plan.Delta) ([]plan.Edit, bool) {
		edit := plan.Edit{Field: attribute, After: principal, Public: in.Owned == nil}
		return []plan.Edit{edit}, true
	})
}

// explainVersion explains the change of a package by the version that the block declares, "" for none.
func explainVersion(pkg linux.Package, declared string) plan.Explainer {
	return func(in plan.Input, d plan.Delta) ([]plan.Edit, bool) {
		installed := spelledLike(declared, pkg.Installed(in.Facts))
		if d.Field != "version" || declared == "" || installed == declared {
			return nil, false
		}
		return plan.Edited("version", installed, declared), true
	}
}

// spelledLike returns the version of a package, with as much of its revision as the declared one has.
func spelledLike(declared, packaged string) string {
	upstream := linux.UpstreamVersion(packaged)
	_, wanted, hasRevision := strings.Cut(declared, "-")
	_, revision, found := strings.Cut(packaged, "-")
	if !hasRevision || !found {
		return upstream
	}
	parts := strings.Split(revision, ".")
	return upstream + "-" + strings.Join(parts[:min(len(parts), strings.Count(wanted, ".")+1)], ".")
}

// ExplainPackage explains a package by the attributes package and version, after a prefix.
func ExplainPackage(prefix, name string) plan.Explainer {
	return func(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
		if d.Before == "" { // it isn't installed
			return plan.Edited(prefix+"package", "", name+" ("+d.After+")"), d.Field == "version"
		}
		return plan.Edited(prefix+"version", d.Before, d.After), d.Field == "version"
	}
}

// undoVersion explains the return of a package by its version, unless only the revision differs.
func undoVersion(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	before, after := linux.UpstreamVersion(d.Before), linux.UpstreamVersion(d.After)
	return plan.Edited("version", before, after), d.Field == "version" && before != after
}
