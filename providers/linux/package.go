package linux

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Package is a package of the host's package manager.
type Package struct {
	Name string
	// Version bounds what may be installed: "" for any, an exact version
	// ("1.11.0-1"; without a revision, "1.11.0", any revision of it), or
	// constraints ("~> 1.11", ">= 1.4, < 2").
	Version string
	Absent  bool
	// Purge also removes the configuration when the package goes.
	Purge bool
	// Hold keeps the package manager from changing it; nil leaves that alone.
	Hold *bool
	// Source is a .deb or .rpm file on the workstation; URL with Digest (SHA-256,
	// hex) one that the host downloads itself. Without them the host's
	// repositories are asked.
	Source      *steps.Upload
	URL, Digest string
	// FileVersion is the version of the package in Source or at URL, as the
	// package manager writes it; that of a URL may lack the revision, or be ""
	// when it is not known.
	FileVersion string
	// Contents tells the build in Source from others of its version: PackageMeta.Contents. If it
	// isn't known, the host remembers by digest which file was installed.
	Contents string
	// Alternatives are all packages that hold the same files, with Name among them. This one
	// replaces the others. The first one names the claim, whichever is installed.
	Alternatives []string
	// Needs are parts of it that some distributions put into packages of their own, and only recommend.
	Needs []string
	// NoStart keeps the package's scripts from starting services.
	NoStart bool
	// Risk of replacing or removing it; the zero Risk is Restart, since
	// packages restart their services.
	Risk plan.Risk
}

func (s Package) fromFile() bool { return s.Source != nil || s.URL != "" }

// Pinned reports whether the declaration says which version is installed.
func (s Package) Pinned() bool { return !s.Absent && (s.Version != "" || s.fromFile() || is(s.Hold)) }

func (s Package) fileDigest() string { return fileDigest(s.Source, s.Digest) }

// build names the file among others of its version.
func (s Package) build() string {
	return "sha256:" + s.fileDigest()[:min(12, len(s.fileDigest()))]
}

func (s Package) query() steps.Package {
	q := steps.Package{Name: s.Name, Candidate: !s.fromFile() && !s.Absent, Contents: s.Contents != ""}
	if q.Candidate {
		if q.Unless = exactOf(s.Version); s.Version == "" {
			q.Unless = "*"
		}
	}
	return q
}

// mark is the file that remembers which file was installed, for packages whose builds can't be
// told apart.
func (s Package) mark() string {
	if s.fromFile() && s.Contents == "" {
		return "/var/lib/clusterform/packages/" + s.Name + ".sha256"
	}
	return ""
}

// Installed returns the version that the host has, "" for none.
func (s Package) Installed(f plan.Facts) string {
	have, _ := s.query().In(f)
	return have.Version
}

func (s Package) Queries() []plan.Query {
	qs := []plan.Query{s.query()}
	for _, other := range s.others() {
		qs = append(qs, other)
	}
	for _, name := range s.Needs {
		qs = append(qs, steps.Package{Name: name})
	}
	if s.query().Candidate {
		qs = append(qs, steps.Clock{}, steps.System{})
		for _, p := range aptLists {
			qs = append(qs, steps.File{Path: p})
		}
	}
	if m := s.mark(); m != "" {
		qs = append(qs, steps.File{Path: m, Digest: true})
	}
	return qs
}

func (s Package) Claim() plan.Claim {
	data := map[string]string{"absent": yes(s.Absent), "purge": yes(s.Purge), "hold": yes(is(s.Hold)), "mark": s.mark()}
	// The source of the package, so that a rollback can install it again.
	switch {
	case s.Source != nil:
		data["file"], data["sha256"] = s.Source.Local, s.Source.Digest
	case !strings.Contains(s.URL, "@"):
		data["url"], data["sha256"] = s.URL, s.Digest
	}
	id := s.Name
	if len(s.Alternatives) > 0 && s.Alternatives[0] != id {
		id, data["name"] = s.Alternatives[0], s.Name
	}
	return plan.Claim{Kind: "package", ID: id, Data: kept(data)}
}

// packageOf is the name of the package that a claim is about.
func packageOf(c plan.Claim) string { return cmp.Or(c.Data["name"], c.ID) }

func (s Package) risk() plan.Risk { return cmp.Or(s.Risk, plan.Risk{Level: plan.Restart}) }

func (s Package) Diff(in plan.Input) plan.Change {
	have, ok := s.query().In(in.Facts)
	if !ok {
		return unread()
	}
	if s.Absent {
		return s.remove(have)
	}
	c := plan.NoChange()
	if have.Version != "" && in.Ignores("hold") {
		s.Hold = nil
	}
	wanted, reason, bad := s.decide(have, in)
	if bad != "" {
		return problem(bad)
	}
	install := reason != ""
	if install {
		c.Action = plan.Create
		if have.Version != "" {
			c.Action, c.Risk = plan.Update, s.risk()
			c.Why = append(c.Why, reason)
		} else if in.Made() && packageOf(*in.Owned) == s.Name {
			c.Why = append(c.Why, "somebody removed it since the last apply")
		}
		if have.ConfigLeft && in.Owned == nil {
			c.Found = []string{olderSettings}
		}
		before, shown := have.Version, wanted
		if have.Broken {
			before += " (half installed)"
		}
		switch {
		case shown == "" && s.fromFile():
			shown = s.build()
		case shown == "":
			shown = "what the repositories offer"
			if allTooNew(have.Available, s.Version) && len(in.Changed) == 0 {
				c.Notes = append(c.Notes, fmt.Sprintf("apply fails unless an earlier step adds a repository: this "+
					"host has no version before %s, and %q is declared", s.Oldest(in.Facts), s.Version))
			}
		case shown == before && s.fromFile():
			shown += " (" + s.build() + ")"
		}
		if shown != before {
			c.Deltas = append(c.Deltas, plan.Delta{Field: "version", Before: before, After: shown})
		}
		if have.Held {
			c.Ops = append(c.Ops, steps.Hold{Name: s.Name})
		}
		c.Ops = append(c.Ops, s.install(wanted, have)...)
		s.replaceOthers(&c, in)
		if !s.fromFile() {
			c.Guards = append(c.Guards, displaced{s, wanted})
		}
	}
	// A host that leaves a group also loses the dependencies of that group's packages.
	if !install && in.Owned == nil && !s.fromFile() && slices.ContainsFunc(in.Earlier, plan.IsDeparture) {
		c.Why = append(c.Why, "an earlier removal may uninstall it as a dependency")
		c.Ops = s.install(have.Version, have)
	}
	hold := is(s.Hold)
	switch {
	case hold && !have.Held:
		c.Ops = append(c.Ops, steps.Hold{Name: s.Name, Hold: true})
	case isnt(s.Hold) && have.Held && !install:
		c.Ops = append(c.Ops, steps.Hold{Name: s.Name})
	}
	if s.Hold != nil && hold != have.Held {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "hold", Before: fmt.Sprint(have.Held), After: fmt.Sprint(hold)})
	}
	if s.fromFile() && in.Interrupted && !install {
		c.Ops = append(c.Ops, cleared(s.cached())...)
		c.Why = append(c.Why, "an earlier run may have left temporary files")
	}
	if c.Action == plan.None && len(c.Ops) > 0 {
		c.Action = plan.Update
	}
	return c
}

// decide returns the version to install ("" for any) and why something must be installed at
// all; or why that is impossible.
func (s Package) decide(have steps.PackageFact, in plan.Input) (wanted, why, bad string) {
	if have.Broken {
		why = "it is only partly installed"
	} else if have.Version != "" && in.Ignores("version") {
		return "", "", ""
	}
	if s.fromFile() {
		return s.decideFile(have, in, why)
	}
	if have.Version != "" && satisfies(have.Version, s.Version) {
		if why != "" {
			return have.Version, why, ""
		}
		if part := s.missingPart(have, in.Facts); part != "" {
			return have.Version, "its part " + part + " isn't installed", ""
		}
		return "", "", ""
	}
	why = "it isn't installed"
	if have.Version != "" {
		why = fmt.Sprintf("version %s is installed, but %q is declared", have.Version, s.Version)
	}
	if v := Newest(have.Available, s.Version); v != "" {
		if s.Version == "" {
			v = ""
		}
		return v, why, ""
	}
	if len(have.Available) == 0 && len(have.Providers) > 0 && len(in.Changed)+len(in.Earlier) == 0 {
		return "", "", fmt.Sprintf("%s is a virtual package: the package manager would install another package for it. Declare one that provides it: %s.", s.Name, strings.Join(have.Providers[:min(len(have.Providers), 5)], ", "))
	}
	listsMayHelp := !listsFresh(in.Facts) && !allTooNew(have.Available, s.Version)
	if len(in.Changed)+len(in.Earlier) > 0 || have.NoLists || listsMayHelp {
		return exactOf(s.Version), why, ""
	}
	if len(have.Available) == 0 {
		return "", "", fmt.Sprintf("The repositories of this host have no package %s, and their lists are up to date. Check the name, or declare the repository that has it.", s.Name)
	}
	offered := have.Available[:min(len(have.Available), 5)]
	return "", "", fmt.Sprintf("The repositories of this host have no version of %s that matches %q, only %s. Declare one of these, or the repository that has it.", s.Name, s.Version, strings.Join(offered, ", "))
}

// missingPart returns one of Needs that the installed package recommends and the host lacks, or "".
func (s Package) missingPart(have steps.PackageFact, f plan.Facts) string {
	for _, name := range s.Needs {
		part, _ := steps.Package{Name: name}.In(f)
		if part.Version == "" && slices.Contains(have.Recommends, name) {
			return name
		}
	}
	return ""
}

// Expected returns the version that a host has after a plan or, if none meets the declaration, the newest that
// it offers. It is "" if that isn't known. newLists says that the host may get another repository first.
func (s Package) Expected(f plan.Facts, newLists bool) string {
	have, _ := s.query().In(f)
	switch {
	case s.fromFile():
		return s.FileVersion
	case have.Version != "" && satisfies(have.Version, s.Version):
		return have.Version
	case newLists || have.NoLists || !listsFresh(f):
		return exactOf(s.Version)
	}
	return cmp.Or(Newest(have.Available, s.Version), Newest(have.Available, ""))
}

// Offered returns the newest version in a host's lists that meets the declaration, however old they are.
func (s Package) Offered(f plan.Facts) string {
	have, _ := s.query().In(f)
	return Newest(have.Available, s.Version)
}

// Oldest returns the oldest version in a host's lists, whatever is declared; "" for none.
func (s Package) Oldest(f plan.Facts) string {
	have, _ := s.query().In(f)
	if len(have.Available) == 0 || s.fromFile() {
		return ""
	}
	return have.Available[len(have.Available)-1]
}

func (s Package) decideFile(have steps.PackageFact, in plan.Input, why string) (string, string, string) {
	switch {
	case have.Version == "":
		why = "it isn't installed"
	case why != "":
	case s.Source != nil && !sameVersion(have.Version, s.FileVersion), !satisfies(have.Version, s.FileVersion):
		why = fmt.Sprintf("version %s is installed, but the declared file contains %s", have.Version, s.FileVersion)
	case !s.sameBuild(have, in):
		why = fmt.Sprintf("version %s was installed from another file", have.Version)
	default:
		return "", "", ""
	}
	return s.FileVersion, why, ""
}

// sameBuild reports whether the package of the declared version that is installed comes from the
// declared file, or from one with the same contents.
func (s Package) sameBuild(have steps.PackageFact, in plan.Input) bool {
	if s.Contents != "" {
		return have.Contents == "" || have.Contents == s.Contents
	}
	switch mark, _ := (steps.File{Path: s.mark(), Digest: true}).In(in.Facts); {
	case mark.Kind == steps.Regular:
		return mark.Digest == plan.Hash(s.markContent())
	case s.FileVersion == "" || in.Interrupted:
		return false
	case in.Owned == nil:
		return true
	default: // the first release left no mark if it knew the version
		was := in.Owned.Data["sha256"]
		return was == "" || was == s.fileDigest()
	}
}

func (s Package) markContent() []byte { return []byte(s.fileDigest() + "\n") }

func (s Package) install(wanted string, have steps.PackageFact) []plan.Operation {
	op := steps.Install{NoStart: s.NoStart, Downgrade: have.Version != ""}
	if have.Held && !isnt(s.Hold) {
		op.Hold = []string{s.Name}
	}
	if !s.fromFile() {
		op.Refresh = true
		op.Packages = []steps.PackageSpec{{Name: s.Name, Version: wanted, Needs: s.Needs}}
		if wanted == "" {
			op.Packages[0].Within = s.Version
		}
		return []plan.Operation{op}
	}
	ops := s.installFile(op)
	if m := s.mark(); m != "" {
		ops = append(ops, makeParents(path.Dir(m)), steps.WriteFile{Path: m, Content: s.markContent(), Mode: 0o644, Backup: have.Version != ""})
	}
	return ops
}

// installFile brings the file to the host and installs it.
func (s Package) installFile(op steps.Install) []plan.Operation {
	file := s.cached()
	op.Packages = []steps.PackageSpec{{Name: s.Name, File: file}}
	ops := []plan.Operation{makeParents(path.Dir(file)), Bring(s.Source, s.URL, s.Digest, file), op}
	return append(ops, cleared(file)...)
}

// cached is where the file is on the host while it is installed.
func (s Package) cached() string {
	return "/var/cache/clusterform/" + s.fileDigest() + path.Ext(FileName(s.Source, s.URL))
}

// FileName is the name of a file that comes from the workstation, or else from a URL.
func FileName(up *steps.Upload, url string) string {
	if up != nil {
		return up.Local
	}
	name, _, _ := strings.Cut(url, "?")
	return name
}

// fileDigest is the digest of such a file; that of a download is declared.
func fileDigest(up *steps.Upload, declared string) string {
	if up != nil {
		return up.Digest
	}
	return declared
}

// Bring copies a file from the workstation to a path on the host, or downloads it there.
func Bring(up *steps.Upload, url, digest, to string) plan.Operation {
	if up != nil {
		return steps.WriteFile{Path: to, Upload: up, Mode: 0o644}
	}
	return steps.Fetch{URL: url, Path: to, Digest: digest, Mode: 0o644}
}

func (s Package) remove(have steps.PackageFact) plan.Change {
	if have.Version == "" && !have.Broken && !(s.Purge && have.ConfigLeft) {
		return plan.NoChange()
	}
	c := plan.Change{
		Action: plan.Delete, Risk: s.risk(),
		Deltas: []plan.Delta{{Field: "version", Before: have.Version}},
		Why:    []string{"it must not be installed"},
	}
	if have.Held {
		c.Ops = append(c.Ops, steps.Hold{Name: s.Name})
	}
	uninstall(&c, steps.Uninstall{Names: []string{s.Name}, Purge: s.Purge})
	return c
}

// aptLists are the places whose times say when the lists of apt were updated.
var aptLists = []string{"/var/lib/apt/lists", "/var/lib/apt/lists/partial"}

// listsFresh reports whether the host's package lists are at most a day old, so that a package
// that isn't in them doesn't exist. It returns false if the age is unknown.
func listsFresh(f plan.Facts) bool {
	sys, _ := steps.System{}.In(f)
	now, ok := steps.Clock{}.In(f)
	if !ok || sys.Packages != "apt" {
		return false
	}
	for _, p := range aptLists {
		have, _ := steps.File{Path: p}.In(f)
		if have.Kind == steps.Dir && now.Now.Sub(have.ModTime) < 24*time.Hour {
			return true
		}
	}
	return false
}

// olderSettings stands in Claim.Found for the files that an earlier installation has left. A purge would delete them.
const olderSettings = "settings"

// removePackage removes a package that was installed for a block.
func removePackage(c plan.Orphan) plan.Spec {
	if c.Data["absent"] == "true" {
		return declaredAbsent()
	}
	c.ID = packageOf(c.Claim)
	pkg, purge, mark := steps.Package{Name: c.ID}, c.Data["purge"] == "true", c.Data["mark"]
	spared := purge && slices.Contains(c.Found, olderSettings)
	purge = purge && !spared
	r := providers.Removal{Asks: []plan.Query{pkg}}
	if mark != "" {
		r.Asks = append(r.Asks, steps.Listing{Path: path.Dir(mark)})
	}
	r.Decide = func(f plan.Facts) plan.Change {
		var out plan.Change
		have, _ := pkg.In(f)
		if c.Data["hold"] == "true" && !c.Adopted && have.Held {
			out.Ops = append(out.Ops, steps.Hold{Name: c.ID})
		}
		if before(c.Claim) {
			stays := providers.Stays("it was installed before clusterform")
			stays.Ops = append(out.Ops, leftover(f, mark)...)
			return stays
		}
		if have.Version != "" || have.Broken || purge && have.ConfigLeft {
			out.Deltas = []plan.Delta{{Field: "version", Before: have.Version}}
			uninstall(&out, steps.Uninstall{Names: []string{c.ID}, Purge: purge, Auto: true})
			out.Risk = plan.Risk{Level: plan.Restart}
			if purge {
				out.Risk.Level = plan.Irreversible
			}
			if spared {
				out.Notes = []string{"it isn't purged: its configuration files existed before clusterform"}
			}
		}
		out.Ops = append(out.Ops, leftover(f, mark)...)
		return out
	}
	return r
}

var upstreamVersion = lazy.Compile(`^(?:\d+:)?(\d+(?:\.\d+)*)`)

// UpstreamVersion is the part of a package's version that its authors gave: 1.11.0 of
// 1:1.11.0-2.0.1. "" for none.
func UpstreamVersion(v string) string {
	if m := upstreamVersion.FindStringSubmatch(v); m != nil {
		return m[1]
	}
	return ""
}
