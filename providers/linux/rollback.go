package linux

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Back makes the spec that restores what a change replaced for one resource. It checks
// now whether a package file on the workstation is still there.
func Back(past plan.Snapshot) plan.Spec {
	s := back{Past: past}
	if why := memberRefusal(past); why != "" {
		return refused{why}
	}
	for _, t := range past.Objects {
		if t.Kind == steps.PackageThing && t.Was != steps.Gone {
			s.from(t)
		}
	}
	return s
}

// back brings files, packages and services back to what they were.
type back struct {
	Past plan.Snapshot
	// The source of the previous version of the package; without one, the host's repositories.
	// Lost says why it is unavailable. Contents is as in Package.
	Upload   *steps.Upload
	URL, Sum string
	Lost     string
	Contents string
}

// from finds the source of the previous package, as the ledger recorded it.
func (s *back) from(t plan.ReplacedObject) {
	if s.Past.Entry == nil || s.Past.Entry.Kind != "package" || packageOf(s.Past.Entry.Claim) != t.ID {
		return
	}
	d := s.Past.Entry.Data
	switch {
	case d["url"] != "":
		s.URL, s.Sum = d["url"], d["sha256"]
	case d["file"] != "":
		up, err := LocalFile("", d["file"])
		switch {
		case err != nil:
			s.Lost = fmt.Sprintf("It came from the file %s on the workstation that installed it (SHA-256 %s), and here %s. Copy it there, or run this command on that workstation.", d["file"], d["sha256"], err)
		case up.Digest != d["sha256"]:
			s.Lost = fmt.Sprintf("It came from %s, which is now another file: its SHA-256 was %s. Restore the previous one.", d["file"], d["sha256"])
		default:
			meta, _ := ReadPackageFile(up.Local)
			s.Contents = meta.Contents
		}
		s.Upload = up
	}
}

// memberRefusal says why a rollout that added or removed a member of a group can't be undone here.
func memberRefusal(past plan.Snapshot) string {
	for _, t := range past.Objects {
		if t.Kind != steps.ServiceThing || past.Group == "" || past.Alone {
			continue
		}
		was, left := steps.ParseServiceState(t.Was), steps.ParseServiceState(t.Left)
		switch added := !was.Running && left.Running && !past.WasOwned(); {
		case added && past.Served:
			return fmt.Sprintf("The last rollout added the service %s to this member of %s. "+
				"A rollback doesn't remove it: restore the previous configuration, and apply.", t.ID, past.Group)
		case added:
			return fmt.Sprintf("The last rollout added this host to %s (%s didn't run before). "+
				"A rollback doesn't remove members: remove the host from the configuration, or use destroy.", past.Group, t.ID)
		case was.Running && left.Known && !left.Running:
			return fmt.Sprintf("The last rollout removed this host from %s (%s ran before). "+
				"A rollback doesn't add members: add the host to the configuration again.", past.Group, t.ID)
		}
	}
	return ""
}

// refused is the spec of something that can't be rolled back.
type refused struct{ Why string }

func (s refused) Queries() []plan.Query { return nil }

func (s refused) Claim() plan.Claim { return plan.Claim{} }

func (s refused) Diff(plan.Input) plan.Change {
	return plan.Change{Action: plan.None, Refusal: plan.Unsafe(s.Why)}
}

// Refused returns a spec that refuses the rollback, for the reason given in full sentences.
func Refused(why string) plan.Spec { return refused{why} }

// pkgFile is the previous package, if it came from a file.
func (s back) pkgFile(t plan.ReplacedObject) Package {
	return Package{Name: t.ID, Source: s.Upload, URL: s.URL, Digest: s.Sum, FileVersion: t.Was, Contents: s.Contents, NoStart: true}
}

func (s back) installed(t plan.ReplacedObject) steps.Package {
	q := steps.Package{Name: t.ID, Contents: s.Contents != ""}
	if t.Was != steps.Gone && s.URL == "" && s.Upload == nil && s.Lost == "" {
		q.Candidate, q.Unless = true, t.Was
	}
	return q
}

func (s back) Queries() []plan.Query {
	var qs []plan.Query
	for _, t := range s.Past.Objects {
		switch t.Kind {
		case steps.PathThing:
			qs = append(qs, fileNow(t.ID))
			if t.Kept {
				qs = append(qs, fileWas(t))
			}
			if mayBeNewDir(t) {
				qs = append(qs, steps.Listing{Path: t.ID})
			}
		case steps.TreeThing:
			qs = append(qs, steps.File{Path: t.ID + "/" + steps.TreeMark, Digest: true}, treeWas(t))
		case steps.PackageThing:
			qs = append(qs, s.installed(t))
			if p := s.pkgFile(t); p.fromFile() {
				qs = append(qs, steps.File{Path: p.cached()})
			}
			if m := s.pkgFile(t).mark(); m != "" {
				qs = append(qs, steps.File{Path: m, Digest: true})
			}
		case steps.HoldThing:
			qs = append(qs, steps.Package{Name: t.ID})
		case steps.SysctlThing:
			qs = append(qs, steps.Sysctl{Name: t.ID})
		case steps.ServiceThing:
			qs = append(qs, steps.Service{Name: t.ID})
		}
	}
	return qs
}

func (s back) Claim() plan.Claim {
	if s.Past.Entry == nil {
		return plan.Claim{}
	}
	return s.Past.Entry.Claim
}

// Digest implements plan.Digester: a rollback isn't declared, so it has none.
func (s back) Digest() string { return "" }

// Traits let a service that the rollback stops stop while its files are still there.
func (s back) Traits() plan.Traits {
	stops := slices.ContainsFunc(s.Past.Objects, func(t plan.ReplacedObject) bool {
		return t.Kind == steps.ServiceThing && !steps.ParseServiceState(t.Was).Running && steps.ParseServiceState(t.Left).Running
	})
	return plan.Traits{Early: stops}
}

// Diff restores the things in reverse order. Holds and services come last, because they need their
// packages and files.
func (s back) Diff(in plan.Input) plan.Change {
	c := plan.Change{Action: plan.None}
	var last []plan.Operation
	units := false
	for _, t := range s.Past.Objects {
		part := s.thing(t, in)
		if part.Refusal != nil || part.Action == plan.Unknown {
			return part
		}
		if t.Kind == steps.HoldThing || t.Kind == steps.ServiceThing {
			last = append(last, part.Ops...)
		} else {
			c.Ops = slices.Concat(part.Ops, c.Ops)
		}
		// A new directory with entries goes only if restoring the other things leaves it empty. If
		// another resource of the batch has emptied it, that mustn't fail the verification.
		list, _ := steps.Listing{Path: t.ID}.In(in.Facts)
		if len(part.Ops) == 0 || mayBeNewDir(t) && list.Exists && (len(list.Entries) > 0 || in.Lanes == nil) {
			continue
		}
		c.Ends = append(c.Ends, part.Ends...)
		c.Guards = append(c.Guards, part.Guards...)
		units = units || t.Kind == steps.PathThing && strings.HasPrefix(t.ID, "/etc/systemd/system/")
		if c.Deltas = append(c.Deltas, part.Deltas...); part.Risk.Level > c.Risk.Level {
			c.Risk = part.Risk
		}
		if t.Was != steps.Gone {
			c.Action = plan.Update
		} else if c.Action == plan.None {
			c.Action = plan.Delete
		}
	}
	if c.Action == plan.None {
		return plan.NoChange()
	}
	if units {
		c.Ops = append(c.Ops, steps.ServiceDo{Verb: steps.DaemonLoad})
	}
	c.Ops, c.Why = append(c.Ops, last...), []string{"the last rollout is undone"}
	return c
}

// thing returns the part of the change that restores one thing.
func (s back) thing(t plan.ReplacedObject, in plan.Input) plan.Change {
	field := func(name, now string, op plan.Operation) plan.Change {
		if words(now) == words(t.Was) {
			return plan.NoChange()
		}
		return plan.Change{Deltas: []plan.Delta{{Field: name, Before: now, After: t.Was}}, Ops: []plan.Operation{op}}
	}
	switch t.Kind {
	case steps.PathThing:
		return s.path(t, in.Facts)
	case steps.TreeThing:
		return s.tree(t, in.Facts)
	case steps.PackageThing:
		return s.pkg(t, in)
	case steps.HoldThing:
		have, _ := steps.Package{Name: t.ID}.In(in.Facts)
		return field("hold", strconv.FormatBool(have.Held), steps.Hold{Name: t.ID, Hold: t.Was == "true"})
	case steps.SysctlThing:
		have, _ := steps.Sysctl{Name: t.ID}.In(in.Facts)
		return field("value", have.Value, steps.SetSysctl{Name: t.ID, Value: t.Was})
	case steps.ServiceThing: // its block is gone, or isn't a service block
		return Service{Name: t.ID}.past(t).Diff(in)
	}
	return plan.NoChange()
}

// pkg brings a version of a package back.
func (s back) pkg(t plan.ReplacedObject, in plan.Input) plan.Change {
	have, ok := s.installed(t).In(in.Facts)
	if !ok {
		return unread()
	}
	now := cmp.Or(have.Version, steps.Gone)
	if now == t.Was && !have.Broken && !s.otherBuild(t, have, in) {
		return s.leftovers(t, in.Facts)
	}
	if t.Left != "" && now != t.Left && !have.Broken {
		return unsafe("Somebody else changed the package %s since the last rollout: it was %s, and is now %s. "+
			"Install %[2]s again, or change the configuration instead.", t.ID, t.Left, now)
	}
	after := strings.TrimPrefix(t.Was, steps.Gone)
	if p := s.pkgFile(t); after == have.Version && p.fromFile() && s.Lost == "" {
		after += " (" + p.build() + ")"
	}
	c := plan.Change{Deltas: []plan.Delta{{Field: "version", Before: have.Version, After: after}}, Risk: plan.Risk{Level: plan.Restart}}
	if have.Held {
		c.Ops = append(c.Ops, steps.Hold{Name: t.ID})
	}
	switch {
	case t.Was == steps.Gone:
		replaced := slices.ContainsFunc(s.Past.Objects, func(o plan.ReplacedObject) bool {
			return o.Kind == steps.PackageThing && o.Was != steps.Gone
		})
		uninstall(&c, steps.Uninstall{Names: []string{t.ID}, NoStop: replaced})
	case s.Lost != "":
		return problem(fmt.Sprintf("%s %s was installed before the last rollout, and can't be restored. %s", t.ID, t.Was, s.Lost))
	case s.URL != "" || s.Upload != nil:
		c.Ops = append(c.Ops, s.pkgFile(t).install(t.Was, have)...)
	case len(in.Changed)+len(in.Earlier) == 0 && !slices.Contains(have.Available, t.Was):
		offered := cmp.Or(strings.Join(have.Available[:min(5, len(have.Available))], ", "), "none")
		return problem(fmt.Sprintf("%s %s was installed before the last rollout, but the repositories of this host no longer have it, "+
			"only %s. Add it to a repository of this host, or declare an available version.", t.ID, t.Was, offered))
	default:
		// A repository that is restored in the same run may have this version.
		op := steps.Install{Packages: []steps.PackageSpec{{Name: t.ID, Version: t.Was}}, Refresh: true, NoStart: true, Downgrade: true}
		if have.Held {
			op.Hold = []string{t.ID}
		}
		c.Ops = append(c.Ops, op)
	}
	return c
}

// leftovers removes the file of a package that an interrupted run has installed again.
func (s back) leftovers(t plan.ReplacedObject, f plan.Facts) plan.Change {
	p := s.pkgFile(t)
	if !p.fromFile() {
		return plan.NoChange()
	}
	if file, _ := (steps.File{Path: p.cached()}).In(f); file.Kind == steps.Absent {
		return plan.NoChange()
	}
	return plan.Change{Deltas: []plan.Delta{{Field: p.cached(), Before: "(temporary file)"}}, Ops: cleared(p.cached())}
}

// otherBuild reports whether a change replaced a package file by another one of the same version,
// which is still installed.
func (s back) otherBuild(t plan.ReplacedObject, have steps.PackageFact, in plan.Input) bool {
	if s.Lost != "" {
		return t.Left == t.Was
	}
	p := s.pkgFile(t)
	return (t.Left == t.Was || t.Left == "") && p.fromFile() && !p.sameBuild(have, in)
}

var _ plan.Reverter = Service{}

// Note implements plan.Reverter: the state of the service is all that Return needs.
func (s Service) Note(plan.Input) map[string]string { return nil }

// Return implements plan.Reverter: the service in its previous state, without the process that
// the rollout started.
func (s Service) Return(past plan.Snapshot) plan.Spec {
	if why := memberRefusal(past); why != "" {
		return refused{why}
	}
	s.Args = nil // they belong to the current declaration
	own := func(t plan.ReplacedObject) bool { return t.Kind == steps.ServiceThing && t.ID == s.Name }
	if !slices.ContainsFunc(past.Objects, own) { // Name is an alias
		own = func(t plan.ReplacedObject) bool { return t.Kind == steps.ServiceThing }
	}
	member := past.Group != "" && past.WasOwned() && is(s.Running)
	for _, t := range past.Objects {
		if own(t) {
			s = s.past(t)
		}
	}
	if member && isnt(s.Running) {
		s.Running, s.ends = nil, false // a member that was down isn't taken down again
		if past.Alone {
			s.Running = On()
		}
	}
	return s
}

func (s Service) past(t plan.ReplacedObject) Service {
	was, left := steps.ParseServiceState(t.Was), steps.ParseServiceState(t.Left)
	s.Running, s.Enabled, s.Masked, s.ends = Off(), nil, nil, !was.Running && left.Running
	if was.Running {
		s.Running = On()
	}
	if left.Enabled == "masked" {
		s.Masked = Off()
	}
	switch was.Enabled {
	case "enabled", "generated":
		s.Enabled = On()
	case "disabled", "":
		s.Enabled = Off()
	case "masked":
		s.Masked = On()
	}
	if was.Running && left.Running && !left.StartedAt.Equal(was.StartedAt) {
		s.Stale = left.StartedAt
	}
	return s
}

func (s Service) Traits() plan.Traits { return plan.Traits{Early: s.ends} }

// stale reports whether the process is the one that the undone rollout started.
func (s Service) stale(have steps.ServiceFact) bool {
	return !s.Stale.IsZero() && have.StartedAt.Truncate(time.Microsecond).Equal(s.Stale)
}
