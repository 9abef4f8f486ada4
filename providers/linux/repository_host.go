package linux

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps"
)

// Apt reads no list at all, and every apt command fails, when two of its files name one
// repository with different keys. So the files of a host are compared with what is
// declared before anything is written there.

// aptEntry is one address with one suite, as a file of apt has it.
type aptEntry struct {
	file, uri, suite  string
	repository        string // address without scheme and login, and suite
	signedBy, trusted string
	types, components []string
}

// aptParts is the directory whose files apt reads after /etc/apt/sources.list.
const aptParts = "/etc/apt/sources.list.d/"

// aptFile reports whether apt looks for repositories there.
func aptFile(p string) bool {
	return p == "/etc/apt/sources.list" || path.Dir(p)+"/" == aptParts && (path.Ext(p) == ".list" || path.Ext(p) == ".sources")
}

// aptEntries are the repositories that a file names (sources.list(5)).
func aptEntries(file, text string) []aptEntry {
	var out []aptEntry
	add := func(types, uris, suites, components []string, signedBy, trusted string) {
		for _, u := range uris {
			for _, s := range suites {
				out = append(out, aptEntry{file: file, uri: u, suite: s, repository: aptAddress(u) + " " + s, signedBy: signedBy, trusted: aptBool(trusted), types: types, components: components})
			}
		}
	}
	if path.Ext(file) == ".sources" {
		for f := range codec.Stanzas(strings.NewReader(text)) { // apt refuses a damaged file too
			if aptBool(f["enabled"]) == "no" {
				continue
			}
			add(strings.Fields(f["types"]), strings.Fields(f["uris"]), strings.Fields(f["suites"]), strings.Fields(f["components"]), f["signed-by"], f["trusted"])
		}
		return out
	}
	for line := range strings.SplitSeq(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		options := map[string]string{}
		if at, end := strings.IndexByte(line, '['), strings.IndexByte(line, ']'); at >= 0 && end > at && len(strings.Fields(line[:at])) == 1 {
			for o := range strings.FieldsSeq(line[at+1 : end]) {
				k, v, _ := strings.Cut(o, "=")
				options[strings.ToLower(k)] = v
			}
			line = line[:at] + line[end+1:]
		}
		if w := strings.Fields(line); len(w) >= 3 {
			add(w[:1], w[1:2], w[2:3], w[3:], options["signed-by"], options["trusted"])
		}
	}
	return out
}

// aptBool is yes, no, or "" for neither (StringToBool in apt-pkg/contrib/strutl.cc).
func aptBool(word string) string {
	switch strings.ToLower(word) {
	case "no", "false", "without", "off", "disable", "0":
		return "no"
	case "yes", "true", "with", "on", "enable", "1":
		return "yes"
	}
	return ""
}

// aptAddress is an address as apt compares it: the files of its lists are named after
// host and path alone.
func aptAddress(uri string) string {
	if _, rest, ok := strings.Cut(uri, "://"); ok {
		uri = rest
		if at := strings.IndexByte(uri, '@'); at >= 0 && !strings.Contains(uri[:at], "/") {
			uri = uri[at+1:]
		}
	}
	if !strings.HasSuffix(uri, "/") {
		uri += "/"
	}
	return uri
}

// aptRefuses returns the entries that conflict with ours, so that apt would refuse to read
// them. apt accepts a key after an entry without one, and no other change
// (debReleaseIndex::SetSignedBy and SetTrusted).
func aptRefuses(ours, others []aptEntry) []aptEntry {
	all := slices.Concat(ours, others)
	slices.SortStableFunc(all, func(a, b aptEntry) int {
		// apt reads sources.list before the files of the directory.
		return strings.Compare(strings.TrimPrefix(a.file, "/etc/apt/sources.list"), strings.TrimPrefix(b.file, "/etc/apt/sources.list"))
	})
	var out []aptEntry
	for _, our := range ours {
		signedBy, trusted, refused := "", our.trusted, false
		for _, e := range all {
			if e.repository == our.repository {
				refused = refused || signedBy != "" && e.signedBy != signedBy || e.trusted != trusted
				signedBy = e.signedBy
			}
		}
		for _, e := range others {
			if refused && e.repository == our.repository && (e.signedBy != our.signedBy || e.trusted != our.trusted) {
				out = append(out, e)
			}
		}
	}
	return out
}

// onHost reads the answer to steps.Sources: the repositories in other files of the host, and
// the configurations that own those files.
func (s Repository) onHost(f plan.Facts) (entries []aptEntry, owners map[string]string) {
	owners = map[string]string{}
	have, _ := steps.Sources().In(f)
	file, text := "", ""
	end := func() {
		if file != "" && file != s.Sources.Path {
			entries = append(entries, aptEntries(file, text)...)
		}
		file, text = "", ""
	}
	for line := range strings.SplitSeq(string(have.Stdout), "\n") {
		switch {
		case strings.HasPrefix(line, " "):
			text += line[1:] + "\n"
		case strings.HasPrefix(line, "="):
			end()
			file = line[1:]
		default:
			if ledger, id, ok := strings.Cut(line, `-"id": "`); ok {
				owners[strings.TrimSuffix(id, `",`)] = path.Base(path.Dir(ledger))
			}
		}
	}
	end()
	return entries, owners
}

// takeOver removes the files of the host that have this repository with another key, if they
// contain nothing else. It refuses the other ones.
func (s Repository) takeOver(in plan.Input, c *plan.Change) {
	ours := aptEntries(s.Sources.Path, string(s.Sources.Content))
	others, owners := s.onHost(in.Facts)
	seen := map[string]bool{}
	for _, e := range aptRefuses(ours, others) {
		if seen[e.file] {
			continue
		}
		seen[e.file] = true
		owner := owners[e.file]
		mine := owner != "" && owner == s.config() // and no longer declared, see agree
		bad := besides(e.file, ours, others)
		if owner != "" && !mine {
			bad = "The configuration " + owner + " manages that file."
		}
		switch {
		case bad != "" && len(in.Earlier) > 0:
			continue // an earlier step may change the file; the refresh will tell
		case bad != "":
			c.Refusal = plan.Impossiblef("%s has the same repository %s, but this one is %s. With different keys, apt fails to read all lists. %s Use the same key for both, or remove the repository from that file.",
				e.file, e.signed(), ours[0].signed(), bad)
			return
		}
		c.Action = plan.Update
		c.Deltas = append(c.Deltas, plan.Delta{Field: "replaces", Before: e.file})
		if mine {
			former := OriginalPath(owner, e.file)
			c.Ops = append(c.Ops, steps.CopyAll{From: former, To: s.Replaced}, steps.Remove{Path: former, Recursive: true})
		} else {
			c.Ops = append(c.Ops, steps.Copy{From: e.file, To: s.Replaced + "/" + path.Base(e.file)})
			c.Notes = append(c.Notes, fmt.Sprintf("%s has the same repository %s. apt doesn't accept two keys for one repository, so this file is removed. It is restored when the repository is removed", e.file, e.signed()))
		}
		c.Ops = append(c.Ops, steps.Remove{Path: e.file, Backup: true})
	}
}

func (e aptEntry) signed() string {
	switch {
	case strings.Contains(e.signedBy, "\n"):
		return "signed with its own key"
	case e.signedBy != "":
		return "signed by " + e.signedBy
	case e.trusted != "":
		return "with trusted = " + e.trusted
	}
	return "without its own key"
}

// besides says what a file has besides our repository; "" for nothing.
func besides(file string, ours, others []aptEntry) string {
	within := func(part, whole []string) bool {
		return !slices.ContainsFunc(part, func(x string) bool { return !slices.Contains(whole, x) })
	}
	for _, e := range others {
		if e.file == file && !slices.ContainsFunc(ours, func(o aptEntry) bool {
			return o.repository == e.repository && within(e.types, o.types) && within(e.components, o.components)
		}) {
			return "That file also has " + strings.Join(append([]string{strings.Join(e.types, " "), e.repository}, e.components...), " ") + "."
		}
	}
	if path.Dir(file)+"/" != aptParts {
		return "That file belongs to the system."
	}
	return ""
}

// config is the name of the configuration, which is in the path of what it keeps.
func (s Repository) config() string {
	name, _, _ := strings.Cut(strings.TrimPrefix(s.Replaced, "/var/lib/clusterform/"), "/")
	return name
}

// agree refuses two declared sources of apt for one repository that differ in its key.
func agree(rs []*plan.Resource) (ds diag.List) {
	type declared struct {
		r       *plan.Resource
		entries []aptEntry
	}
	by := map[string][]declared{}
	for _, r := range rs {
		file := File{}
		switch s := r.Spec.(type) {
		case Repository:
			file = s.Sources
		case File:
			file = s
		}
		if !aptFile(file.Path) {
			continue
		}
		now := declared{r, aptEntries(file.Path, string(file.Content))}
		for _, before := range by[r.Lane] {
			if refused := aptRefuses(now.entries, before.entries); len(refused) > 0 {
				ds = append(ds, diag.Errorf(r.Source, "One repository with two keys",
					"On %s, %s and %s declare the same repository: one is %s, the other %s. apt would fail to read all lists. Declare it once, or set the same key_path in both.",
					r.Lane, before.r.Addr, r.Addr, refused[0].signed(), now.entries[0].signed())...)
				break
			}
		}
		by[r.Lane] = append(by[r.Lane], now)
	}
	return ds
}
