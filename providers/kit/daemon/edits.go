package daemon

import (
	"cmp"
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
}

// Edit returns the edit that gives the attribute another value. "" stands for no value.
func (a Attribute) Edit(before, after string) []plan.Edit {
	if a.Name == "" {
		return nil
	}
	if a.Unit != nil && before != "" {
		before = a.Unit(before)
	}
	if a.Unit != nil && after != "" {
		after = a.Unit(after)
	}
	return plan.Edited(a.Name, before, after)
}

// Milliseconds is the Unit of a duration that a daemon takes in milliseconds.
func Milliseconds(number string) string {
	if seconds, whole := strings.CutSuffix(number, "000"); whole {
		return seconds + "s"
	}
	return number + "ms"
}

// UsualAttribute returns the attribute of a setting that has none of its own, by the names that the blocks of daemons
// share. Lines of units and scripts have none.
func UsualAttribute(s setting.Setting) (_ Attribute, ok bool) {
	switch {
	case s.Name == setting.Heap:
		return Attribute{"heap", providers.InMegabytes}, true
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
			one.Closed = closed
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
		edit := plan.Edit{Delta: plan.Delta{Field: attribute, After: principal}, Public: in.Owned == nil}
		return []plan.Edit{edit}, true
	})
}

// explainVersion explains the change of a package by the version that the block declares, "" for none.
func explainVersion(pkg linux.Package, declared string) plan.Explainer {
	return func(in plan.Input, d plan.Delta) ([]plan.Edit, bool) {
		installed := linux.UpstreamVersion(pkg.Installed(in.Facts))
		if d.Field != "version" || declared == "" || installed == declared {
			return nil, false
		}
		return plan.Edited("version", installed, declared), true
	}
}
