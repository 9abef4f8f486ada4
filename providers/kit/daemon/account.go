package daemon

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Account accounts for the settings of a daemon that somebody else set up. It reads the files on the host
// and the files that clusterform would write with the same readers, so whatever the configuration
// lacks remains, also if no code knows it. Plans name the remainder, and need consent to drop it.
//
// Edits of files that clusterform has written are drift, and aren't accounted for.
type Account struct {
	// Declared completes the settings of the declared files: it adds others, and marks defaults.
	Declared func(inFiles setting.List) setting.List
	// Running returns the settings of the process that a start with the declared files can lose.
	Running func(s Started, declared setting.List, f plan.Facts) setting.List
	// Stock reports whether a setting is one that packages ship, which nobody chose.
	Stock  func(setting.Setting) bool
	Remedy string
	// Attribute returns what the block calls a setting, and false if it has no word for it. ReadOwn may take settings
	// out of the lines that clusterform writes around them.
	Attribute func(setting.Setting) (Attribute, bool)
	ReadOwn   func(setting.List) setting.List
	// Protections are compared whoever wrote the files. Named may add the present settings of files that
	// others name.
	Protections Protections
	Named       func(plan.Facts) setting.List
	// Private is providers.Host.Private.
	Private string

	files []accountedFile
	parts []func(plan.Facts) setting.List
	start steps.Output
	unit  steps.Service
}

// accountedFile is a declared file with its reader.
type accountedFile struct {
	text  string
	query steps.File
	read  func(text string) setting.List
}

// readContent is the size up to which settings files are read. With that of linux.File, one query
// serves both.
const readContent = 32 << 10

// found returns the settings of the file on the host.
func (x accountedFile) found(f plan.Facts) setting.List {
	have, _ := x.query.In(f)
	switch {
	case have.Digest == x.query.Unless:
		return nil
	case have.Kind == steps.Symlink:
		return setting.List{{Name: "link", Text: "the content of " + have.Target}}
	case have.Truncated:
		return setting.List{{Name: "content", Text: "content that is too long to compare"}}
	}
	all := x.read(string(have.Content))
	if have.Mode&0o004 == 0 { // not everybody may read the values
		for i, s := range all {
			if s.Text == s.Name+"="+s.Value {
				all[i].Text = s.Name
			}
		}
	}
	return all
}

// ours reports whether clusterform wrote the file on the host.
func (x accountedFile) ours(f plan.Facts) bool {
	have, _ := x.query.In(f)
	return have.Digest == x.query.Unless || bytes.HasPrefix(have.Content, []byte(madeMark))
}

// asFound reports whether no apply has changed an object yet.
func asFound(in plan.Input) bool { return in.Owned == nil || in.Found }

// existed reports whether an object is older than its declaration.
func existed(in plan.Input) bool { return in.Owned == nil || in.Owned.Adopted || in.Owned.Existed }

// File accounts for the file that a resource replaces. Several accounts may share it.
func (a *Account) File(r *plan.Resource, file linux.File, read func(text string) setting.List) {
	x := accountedFile{text: string(file.Content), read: read}
	if file.Secret.IsSet() {
		x.text = file.Secret.Reveal()
	}
	x.query = steps.File{Path: file.Path, Digest: true, Content: readContent, Unless: plan.Hash([]byte(x.text))}
	a.files = append(a.files, x)
	r.Asks = append(r.Asks, x.query)
	r.Words.Explain = ExplainContent(func(in plan.Input, _ plan.Delta) ([]plan.Edit, bool) {
		return a.explain(x, in.Facts)
	})
	r.Words.Undo = func([]plan.Delta) plan.Explainer { return a.undo(x) }
	a.part(r, file.Path, x.found, func(in plan.Input) bool { return asFound(in) || existed(in) && !x.ours(in.Facts) })
}

// Directory accounts for a directory with a file for each setting, from which a resource removes the
// undeclared ones.
func (a *Account) Directory(r *plan.Resource, path string, found func(plan.Facts) setting.List) {
	a.part(r, path, found, func(in plan.Input) bool { return asFound(in) || existed(in) && in.Interrupted })
}

// Value accounts for a file that holds nothing but the value of one setting.
func (a *Account) Value(r *plan.Resource, path string, read func(value string) setting.Setting) {
	query := steps.File{Path: path, Content: readContent}
	r.Asks = append(r.Asks, query)
	a.Directory(r, path, func(f plan.Facts) setting.List {
		if have, _ := query.In(f); have.Kind == steps.Regular {
			return setting.List{read(string(bytes.TrimSpace(have.Content)))}
		}
		return nil
	})
}

func (a *Account) part(r *plan.Resource, path string, found func(plan.Facts) setting.List,
	foreign func(plan.Input) bool) {
	a.parts = append(a.parts, found)
	other := r.Audit
	r.Audit = func(in plan.Input, c plan.Change) plan.Audit {
		var theirs plan.Audit
		if other != nil {
			theirs = other(in, c)
		}
		if !foreign(in) || len(found(in.Facts)) == 0 {
			return theirs
		}
		audit := a.audit(a.resolved(found(in.Facts), in.Facts), path)
		audit.Replaced = c.IsChange()
		audit.Secret = audit.Secret || theirs.Secret
		audit.Settings = coveredByEither(audit.Settings, theirs.Settings)
		return audit
	}
}

// coveredByEither merges two audits of one file. Each daemon may read settings that the other ignores.
func coveredByEither(mine, theirs []plan.FoundSetting) []plan.FoundSetting {
	for i, s := range mine {
		if at := slices.IndexFunc(theirs, func(o plan.FoundSetting) bool { return o.Name == s.Name }); at >= 0 {
			mine[i].Coverage = max(s.Coverage, theirs[at].Coverage)
		}
	}
	onlyTheirs := slices.DeleteFunc(theirs, func(o plan.FoundSetting) bool {
		return slices.ContainsFunc(mine, func(s plan.FoundSetting) bool { return s.Name == o.Name })
	})
	return append(mine, onlyTheirs...)
}

// Process accounts for the settings of the running process that aren't in its files. The process
// counts as clusterform's own once it has written the file at the path main, which was passed to File.
func (a *Account) Process(service *plan.Resource, start Start, main string) {
	file := a.files[slices.IndexFunc(a.files, func(x accountedFile) bool { return x.query.Path == main })]
	a.start = start.Query(main)
	a.unit = steps.Service{Name: start.Service}
	service.Asks = append(service.Asks, a.start, file.query, steps.System{})
	parts := slices.Clone(service.Triggers) // other commands add triggers that replace no settings
	isPart := func(key string) bool { return slices.Contains(parts, key) }
	service.Audit = func(in plan.Input, c plan.Change) plan.Audit {
		foreign := existed(in) && !file.ours(in.Facts)
		replaced := Starts(c.Ops) && slices.ContainsFunc(in.Changed, isPart)
		var exposures []plan.Effect
		if replaced {
			exposures = a.exposures(in, foreign)
		}
		if !foreign {
			return plan.Audit{Effects: exposures}
		}
		running := a.running(in.Facts)
		for _, found := range a.parts {
			running = running.Without(a.resolved(found(in.Facts), in.Facts).Contains)
		}
		audit := a.audit(running, "the running process")
		audit.Replaced = replaced
		audit.Effects = exposures
		return audit
	}
}

func (a *Account) declared() (out setting.List) {
	for _, x := range a.files {
		out = append(out, x.read(x.text)...)
	}
	return a.Declared(out)
}

func (a *Account) running(f plan.Facts) setting.List {
	if answer, _ := a.start.In(f); answer.Late {
		return setting.List{{Name: "process", Text: "settings that couldn't be read in time"}}
	}
	return a.Running(StartedIn(a.start, f), a.declared(), f)
}

// resolved replaces what files leave open by what the process has: computed values, and the command.
func (a *Account) resolved(found setting.List, f plan.Facts) (out setting.List) {
	unit, _ := a.unit.In(f)
	running := a.running(f)
	for _, s := range found {
		if actual, ok := running.Last(s.Name); ok && s.AnyValue {
			s = actual
		}
		if s.Kind != setting.OfStarting || !unit.Running() {
			out = append(out, s)
		}
	}
	return out
}

func (a *Account) audit(found setting.List, place string) plan.Audit {
	declared := a.declared()
	audit := plan.Audit{Remedy: a.Remedy, Secret: slices.ContainsFunc(found, setting.Setting.LikelySecret)}
	for _, s := range found.Without(a.Stock) {
		audit.Settings = append(audit.Settings, plan.FoundSetting{Name: s.Name, Text: s.Text,
			Place: cmp.Or(s.Place, place), Coverage: declared.Covers(s)})
	}
	return audit
}
