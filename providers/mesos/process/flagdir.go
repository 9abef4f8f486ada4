package process

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// FlagDir is the directory from which the packages' start wrapper makes flags: every file in it,
// whatever its name, becomes --NAME=CONTENT, and the files of the directories attributes and
// resources become one flag each. So one cluster owns the whole directory, and every other file is
// removed before the daemon's next start: the daemon would fail to start with quorum.dpkg-dist,
// work_dir~ and the like, or with a flag in two spellings. The plan explains what an operator has
// set by hand. If the configuration says so, clusterform keeps these files, but then refuses to
// plan for the host.
type FlagDir struct {
	Reader
	Dir    string
	Values settings.Flags
	// Sub holds the directories attributes and resources: file name to content. If one is empty, a
	// file with its name can be in Values.
	Sub map[string]map[string]string
	// Family is the family of packages that the host should have; its start wrapper shows which one
	// it has.
	Family source.Family
	// Notes are shown with a change.
	Notes []string
	// Original is where the files from before clusterform are kept. They are restored when the
	// cluster is destroyed.
	Original string
}

const (
	WrapperPath = source.StartWrapper
	// NoLogger is the file that makes the start wrapper skip syslog. It becomes no flag.
	NoLogger = "?no-logger"
	// shownFlag is how much of a flag's old value is read, for the plan.
	shownFlag = 4 << 10
)

func FlagFile(p string) steps.File { return steps.File{Path: p, Digest: true, Content: shownFlag} }

func (s FlagDir) Queries() []plan.Query {
	qs := append(source.AskFamily(), plan.Query(steps.Listing{Path: s.Dir}))
	for _, n := range slices.Sorted(maps.Keys(s.Values)) {
		qs = append(qs, FlagFile(path.Join(s.Dir, n)))
	}
	for _, sub := range slices.Sorted(maps.Keys(s.Sub)) {
		qs = append(qs, steps.Listing{Path: path.Join(s.Dir, sub)})
		for _, n := range slices.Sorted(maps.Keys(s.Sub[sub])) {
			qs = append(qs, FlagFile(path.Join(s.Dir, sub, n)))
		}
	}
	return qs
}

// Claim implements plan.Spec. Data keeps what to remove, and the marks of the values, which tell drift from edits.
func (s FlagDir) Claim() plan.Claim {
	var files, marks []string
	add := func(field string, f settings.Flag) {
		files = append(files, field)
		if !settings.Withheld(f.Secret, f.Value) {
			marks = append(marks, mark(field, f))
		}
	}
	for _, n := range slices.Sorted(maps.Keys(s.Values)) {
		add(n, s.Values[n])
	}
	for _, sub := range slices.Sorted(maps.Keys(s.Sub)) {
		for _, n := range slices.Sorted(maps.Keys(s.Sub[sub])) {
			add(sub+"/"+n, settings.Flag{Value: s.Sub[sub][n]})
		}
	}
	return plan.Claim{Kind: "mesos-flags", ID: s.Dir, Data: map[string]string{
		"files": strings.Join(files, "\n"), "marks": strings.Join(marks, " "), "original": s.Original}}
}

// mark is a short digest of a file's name and value.
func mark(field string, f settings.Flag) string {
	sum := sha256.Sum256([]byte(field + "=" + f.Value))
	return hex.EncodeToString(sum[:4])
}

// Digest implements plan.Digester: the values show whether the declaration or the host has changed.
func (s FlagDir) Digest() string {
	h := sha256.New()
	for _, n := range slices.Sorted(maps.Keys(s.Values)) {
		fmt.Fprintf(h, "%q=%q\n", n, s.Values[n].Value)
	}
	for _, sub := range slices.Sorted(maps.Keys(s.Sub)) {
		for _, n := range slices.Sorted(maps.Keys(s.Sub[sub])) {
			fmt.Fprintf(h, "%q/%q=%q\n", sub, n, s.Sub[sub][n])
		}
	}
	return hex.EncodeToString(h.Sum(nil))
}

func (s FlagDir) Diff(in plan.Input) plan.Change {
	list, ok := steps.Listing{Path: s.Dir}.In(in.Facts)
	if !ok {
		return plan.Change{Action: plan.Unknown}
	}
	if bad := s.wrongFamily(in); bad != "" {
		return plan.Change{Action: plan.None, Refusal: plan.Impossible(bad)}
	}
	c := plan.NoChange()
	if !list.Exists {
		c.Ops = append(c.Ops, steps.MakeDir{Path: s.Dir, Mode: 0o755, Owner: "root", Group: "root"})
	}
	for _, n := range slices.Sorted(maps.Keys(s.Values)) {
		if _, sub := s.Sub[n]; !sub {
			s.file(in, &c, n, path.Join(s.Dir, n), s.Values[n])
		}
	}
	strays := strays{owned: ownedFiles(in.Owned)}
	for _, e := range list.Entries {
		_, want := s.Values[e.Name]
		_, sub := s.Sub[e.Name]
		switch {
		case want && e.Kind != steps.Dir, e.Kind == steps.Dir, passedOver(e):
		case sub, !want:
			s.stray(&c, &strays, e.Name)
		}
	}
	for _, sub := range slices.Sorted(maps.Keys(s.Sub)) {
		s.subdirectory(in, &c, sub, &strays)
		if flag, set := s.Values[sub]; set {
			s.file(in, &c, sub, path.Join(s.Dir, sub), flag)
		}
	}
	if s.Refuse && len(strays.meant) > 0 {
		return refusal(s.Dir, strays.meant)
	}
	if len(in.Changed) > 0 {
		// The plan can't know yet which files the package brings.
		c.Ops = append(c.Ops, s.Sweep())
		c.Why = append(c.Why, "files installed by the package become flags")
	}
	if len(c.Ops) > 0 {
		if o := in.Owned; list.Exists && (o == nil || o.Adopted || o.Existed && in.Interrupted) {
			c.Ops = append([]plan.Operation{steps.CopyAll{From: s.Dir, To: s.Original, IfAbsent: true}}, c.Ops...)
		}
		c.Action = plan.Update
		if !list.Exists {
			c.Action = plan.Create
		}
		c.Notes = append(c.Notes, s.Notes...)
		if in.Owned != nil && slices.ContainsFunc(c.Deltas, func(d plan.Delta) bool { return d.Field == NoLogger }) {
			c.Notes = append(c.Notes,
				"syslog takes effect at the next start of each daemon, and restarts none by itself")
		}
	}
	return c
}

func (s FlagDir) subdirectory(in plan.Input, c *plan.Change, sub string, strays *strays) {
	dir := path.Join(s.Dir, sub)
	list, _ := steps.Listing{Path: dir}.In(in.Facts)
	if len(s.Sub[sub]) > 0 && !list.Exists {
		c.Ops = append(c.Ops, steps.MakeDir{Path: dir, Mode: 0o755, Owner: "root", Group: "root"})
	}
	for _, n := range slices.Sorted(maps.Keys(s.Sub[sub])) {
		s.file(in, c, sub+"/"+n, path.Join(dir, n), settings.Flag{Value: s.Sub[sub][n]})
	}
	emptied := false
	for _, e := range list.Entries {
		if _, want := s.Sub[sub][e.Name]; !want && e.Kind != steps.Dir && !passedOver(e) {
			s.stray(c, strays, sub+"/"+e.Name)
			emptied = emptied || strays.owned[sub+"/"+e.Name]
		}
	}
	if (emptied || list.Exists && s.Values.Has(sub)) && len(s.Sub[sub]) == 0 {
		// If it stayed, the package couldn't remove its own directory, and no file could take its
		// place.
		c.Ops = append(c.Ops, steps.Remove{Path: dir, OnlyEmpty: true})
	}
}

// file writes the file of a flag, if it isn't as declared.
func (s FlagDir) file(in plan.Input, c *plan.Change, field, p string, want settings.Flag) {
	have, _ := FlagFile(p).In(in.Facts)
	if have.Kind == steps.Regular && in.Ignores(field) {
		return
	}
	content := want.Value + "\n"
	if have.Kind == steps.Regular && !have.Truncated && string(have.Content) == content && have.Mode == uint32(want.Mode()) {
		return
	}
	d := plan.Delta{Field: field, Secrecy: plan.Secret.If(settings.Withheld(want.Secret, want.Value,
		string(have.Content)))}
	if !d.Secret() {
		d.Before, d.After = strings.TrimRight(string(have.Content), "\n"), want.Value
	}
	if have.Kind == steps.Regular && !have.Truncated && strings.TrimRight(string(have.Content), "\n") == want.Value {
		d.Secrecy = plan.Public // what differs isn't the value
		d.Field, d.Before, d.After = field+".mode", fmt.Sprintf("0%o", have.Mode), fmt.Sprintf("0%o", want.Mode())
		if have.Mode == uint32(want.Mode()) {
			d.Field, d.Before, d.After = field, "different white space at the end", "a line break"
		}
	}
	if in.Made() && have.Kind == steps.Absent && ownedFiles(in.Owned)[field] {
		c.Why = append(c.Why, p+" was removed from the host since the last apply")
	}
	d.Drift = in.Made() && slices.Contains(strings.Fields(in.Owned.Data["marks"]), mark(field, want))
	c.Broken = have.Kind == steps.Regular && have.Size == 0 && (c.Broken || len(c.Deltas) == 0)
	c.Deltas = append(c.Deltas, d)
	c.Ops = append(c.Ops, steps.WriteFile{Path: p, Content: []byte(content), Mode: want.Mode(), Owner: "root", Group: "root", Backup: have.Kind == steps.Regular})
}

// passedOver reports dot files that no start wrapper reads. Some wrappers do read regular ones,
// such as those that an editor leaves. clusterform's own temporary files disappear by themselves.
func passedOver(e steps.Entry) bool {
	return strings.HasPrefix(e.Name, ".") && (e.Kind != steps.Regular || strings.Contains(e.Name, ".clusterform-tmp-"))
}

// strays are the files of a directory that are not declared any more, or never
// were: owned are those that clusterform wrote, meant is what others set there.
type strays struct {
	owned map[string]bool
	meant []string
}

// stray removes a file that nobody declared.
func (s FlagDir) stray(c *plan.Change, st *strays, field string) {
	why, value, meant := s.Undeclared(s.Dir, field)
	switch {
	case st.owned[field]:
		why, value = field+" is no longer declared", "(set)"
	case meant:
		st.meant = append(st.meant, why)
	}
	c.Why = append(c.Why, why)
	c.Deltas = append(c.Deltas, plan.Delta{Field: field, Before: value})
	c.Ops = append(c.Ops, steps.Remove{Path: path.Join(s.Dir, field), Backup: true})
}

// Sweep removes undeclared files when the daemon is about to start after a
// package step.
func (s FlagDir) Sweep() plan.Operation {
	var b strings.Builder
	sweepIn := func(dir string, keep []string) {
		fmt.Fprintf(&b, "for f in %[1]s/* %[1]s/\\?* %[1]s/.[!.]*; do\n [ -f \"$f\" ] || continue\n case \"${f##*/}\" in\n .*.clusterform-tmp-*) ;;\n", steps.Quote(dir))
		for _, k := range keep {
			fmt.Fprintf(&b, " %s) ;;\n", steps.Quote(k))
		}
		b.WriteString(" *) rm -f -- \"$f\" ;;\n esac\ndone\n")
	}
	sweepIn(s.Dir, slices.Sorted(maps.Keys(s.Values)))
	for _, sub := range slices.Sorted(maps.Keys(s.Sub)) {
		sweepIn(path.Join(s.Dir, sub), slices.Sorted(maps.Keys(s.Sub[sub])))
	}
	return steps.Command{Label: "remove undeclared files from " + s.Dir, Script: b.String(), Incidental: true}
}

// wrongFamily compares the wrapper on the host with what the source says.
func (s FlagDir) wrongFamily(in plan.Input) string {
	is := source.FamilyOn(in.Facts)
	moves := len(in.Changed) > 0 && (is == source.ClusterD || s.Family == source.ClusterD)
	if is == "" || is == s.Family || moves {
		return ""
	}
	return fmt.Sprintf("The start wrapper on this host belongs to packages of the family %q, but the package source is declared as %q. They read different directories, so the agent would start without its flags. Set family = %q in the package_source.", is, s.Family, is)
}

func ownedFiles(c *plan.Claim) map[string]bool {
	out := map[string]bool{}
	if c != nil {
		for f := range strings.SplitSeq(c.Data["files"], "\n") {
			out[f] = true
		}
	}
	return out
}

// flagDirs are the directories with flags within the one of a daemon.
var flagDirs = []string{"", "attributes", "resources"}

// removeFlags removes the files of a flag directory whose cluster is gone, and restores those that
// were there before.
func removeFlags(c plan.Orphan) plan.Spec {
	var r providers.Removal
	original := "" // where those are kept; "" for none
	if c.Adopted || c.Existed {
		original = c.Data["original"]
	}
	files := strings.FieldsFunc(c.Data["files"], func(r rune) bool { return r == '\n' })
	for _, f := range files {
		r.Asks = append(r.Asks, steps.File{Path: path.Join(c.ID, f), Digest: true})
		if original != "" {
			r.Asks = append(r.Asks, steps.File{Path: path.Join(original, f), Digest: true})
		}
	}
	for _, sub := range flagDirs {
		if original != "" {
			r.Asks = append(r.Asks, steps.Listing{Path: path.Join(c.ID, sub)}, steps.Listing{Path: path.Join(original, sub)})
		}
	}
	r.Decide = func(f plan.Facts) plan.Change {
		if kept, _ := (steps.Listing{Path: original}).In(f); (c.Adopted || c.Existed) && !kept.Exists {
			return providers.Stays("it existed before clusterform")
		}
		var out plan.Change
		var dirs []string
		back := missing(f, original, c.ID)
		for _, name := range files {
			p := path.Join(c.ID, name)
			have, _ := steps.File{Path: p, Digest: true}.In(f)
			if d := path.Dir(p); d != c.ID && !slices.Contains(dirs, d) && !wasFile(f, original, path.Base(d)) {
				dirs = append([]string{d}, dirs...)
			}
			if was, _ := (steps.File{Path: path.Join(original, name), Digest: true}).In(f); original != "" && was.Kind != steps.Absent {
				back = back || was.Digest != have.Digest || was.Mode != have.Mode
			} else if have.Kind != steps.Absent {
				out.Deltas = append(out.Deltas, plan.Delta{Field: name, Before: "(set)"})
				out.Ops = append(out.Ops, steps.Remove{Path: p, Backup: true})
			}
		}
		if blocking := formerFiles(f, original, c.ID); len(blocking) > 0 {
			for _, d := range blocking {
				out.Ops = append(out.Ops, steps.Remove{Path: d, OnlyEmpty: true})
			}
			out.Ops = append(out.Ops, steps.CopyAll{From: original, To: c.ID})
			out.Why = []string{restoresOriginals}
			return out
		}
		if back {
			// This comes first: if the run is killed meanwhile, the next one sees that it didn't
			// finish.
			out.Ops = append([]plan.Operation{steps.CopyAll{From: original, To: c.ID}}, out.Ops...)
			out.Why = []string{restoresOriginals}
		}
		if len(out.Ops) > 0 {
			for _, d := range append(dirs, c.ID) {
				out.Ops = append(out.Ops, steps.Remove{Path: d, OnlyEmpty: true})
			}
		}
		return out
	}
	return r
}

const restoresOriginals = "it is no longer declared; the original files are restored"

// wasFile reports whether a name was a file among the originals. attributes and resources may be one.
func wasFile(f plan.Facts, original, name string) bool {
	was, _ := steps.Listing{Path: original}.In(f)
	return slices.ContainsFunc(was.Entries, func(e steps.Entry) bool { return e.Name == name && e.Kind != steps.Dir })
}

// formerFiles returns the subdirectories that must go before an original file can have its place back.
func formerFiles(f plan.Facts, original, dir string) (paths []string) {
	is, _ := steps.Listing{Path: dir}.In(f)
	for _, e := range is.Entries {
		if e.Kind == steps.Dir && wasFile(f, original, e.Name) {
			paths = append(paths, path.Join(dir, e.Name))
		}
	}
	return paths
}

// missing reports whether one of the previous files isn't back yet.
func missing(f plan.Facts, original, dir string) bool {
	return slices.ContainsFunc(flagDirs, func(sub string) bool {
		was, _ := steps.Listing{Path: path.Join(original, sub)}.In(f)
		is, _ := steps.Listing{Path: path.Join(dir, sub)}.In(f)
		return slices.ContainsFunc(was.Entries, func(e steps.Entry) bool {
			return !slices.ContainsFunc(is.Entries, func(x steps.Entry) bool { return x.Name == e.Name })
		})
	})
}

// Orphans make the removals of what deleted blocks owned.
var Orphans = map[string]func(plan.Orphan) plan.Spec{"mesos-unit": removeUnit, "mesos-flags": removeFlags}

// These are the ways to handle undeclared files of a flag directory that the daemon understands.
const (
	RemoveUndeclared = "remove"
	RefuseUndeclared = "refuse"
)

// Reader describes the daemon that reads a flag directory, to explain what an undeclared file there
// means.
type Reader struct {
	Of      release.Component
	Version *version.Version
	// Want are all flags of the daemon, also those that stand in files of
	// /etc/default.
	Want map[string]string
	// Refuse rejects the plan where somebody else has set flags, instead of removing them.
	Refuse bool
}

// Undeclared explains what an undeclared file means. meant reports whether it sets something that
// the daemon understands. value is what it sets a switch to, "(set)" for other flags.
func (r Reader) Undeclared(dir, name string) (why, value string, meant bool) {
	p, value := path.Join(dir, name), "(set)"
	if sub, item, ok := strings.Cut(name, "/"); ok {
		return fmt.Sprintf("%s isn't declared, but the daemon reads it as %s of its %s", p, item, sub), value, true
	}
	flag, becomes := name, "--"+name+"=…"
	bare, isSwitch := strings.CutPrefix(name, "?")
	if isSwitch {
		flag, becomes, value = bare, "--"+bare, "true"
		if bare == "no-logger" {
			return p + " isn't declared: it makes the start wrapper skip logger, so the daemon's output doesn't go to syslog; to keep that, set syslog = false in the mesos block", value, true
		}
		if off, ok := strings.CutPrefix(bare, "no-"); ok {
			flag, value = off, "false"
		}
	}
	row, at := release.Flags().Lookup(r.Of, flag, r.Version)
	if !at.Accepted() {
		return p + " isn't declared: the daemon would read it as an unknown flag and fail to start", value, false
	}
	if isSwitch && row.Type != release.Bool {
		return fmt.Sprintf("%s isn't declared and becomes %s, with which the daemon fails to start: %s needs a value", p, becomes, flag), value, false
	}
	for _, n := range slices.Sorted(maps.Keys(r.Want)) {
		if other, _ := release.Flags().Lookup(r.Of, n, r.Version); !oneFlag(row, other) {
			continue
		}
		if declared := r.Want[n]; row.Type == release.Bool && isSwitch {
			says := "the opposite of"
			if settings.Truth(declared) == value {
				says = "the same as"
			}
			return fmt.Sprintf("%s becomes %s and says %s %s = %s, which is declared: the daemon fails to start when a flag is set twice", p, becomes, says, n, settings.Truth(declared)), value, true
		}
		return fmt.Sprintf("%s becomes %s, but %s is declared: the daemon fails to start when a flag is set twice", p, becomes, n), value, true
	}
	keep := fmt.Sprintf("%s = \"…\"", row.Name)
	if isSwitch {
		keep = fmt.Sprintf("%s = %q", row.Name, value)
	}
	return fmt.Sprintf("%s isn't declared and becomes %s: to keep it, set %s in flags", p, becomes, keep), value, true
}

// oneFlag tells whether two rows are one flag under two names.
func oneFlag(a, b release.Flag) bool {
	return a.Name != "" && b.Name != "" && (a.Name == b.Name || a.RenamedTo == b.Name || b.RenamedTo == a.Name)
}

// refusal rejects the plan for a host with undeclared flags, which the lines describe.
func refusal(dir string, lines []string) plan.Change {
	return plan.Change{Action: plan.None, Refusal: plan.Impossiblef("%s contains flags that aren't declared: %s. With undeclared_flags = %q they aren't removed: declare them, or remove the files.", dir, strings.Join(lines, "; "), RefuseUndeclared)}
}
