package zookeeper

import (
	"path"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Where every package has its data and its configuration. Debian's keep myid among
// the configuration files, and a link to it where the server looks, as long as
// dataDir is the packages' own.
const (
	defaultDataDir = "/var/lib/zookeeper"
	confDir        = "/etc/zookeeper/conf"
)

// myID is the file with a server's number. A server that holds data under
// another number is not renumbered: it would be a new server with an old one's
// data.
type myID struct {
	ID      int
	DataDir string
	// Linked: the file lies in confDir, with a link in DataDir.
	Linked bool
	// LogDir is where transactions are kept, DataDir when empty.
	LogDir string
	config string // name of the configuration
}

func (s myID) path() string {
	if s.Linked {
		return path.Join(confDir, "myid")
	}
	return path.Join(s.DataDir, "myid")
}

func (s myID) Leaves() []string { return []string{s.path()} }

func (s myID) link() string { return path.Join(s.DataDir, "myid") }

// written returns myid as an ordinary file.
func (s myID) written() linux.File {
	return linux.File{Path: s.path(), Content: []byte(strconv.Itoa(s.ID) + "\n"),
		Original: linux.OriginalPath(s.config, s.path())}
}

func (s myID) file() steps.File { return steps.File{Path: s.path(), Digest: true, Content: 256} }

// Queries implements plan.Spec. The listings tell servers that hold data from
// empty ones, for the order of a rollout.
func (s myID) Queries() []plan.Query {
	qs := []plan.Query{s.file()}
	if s.Linked {
		qs = append(qs, steps.File{Path: s.link()})
	}
	for _, d := range s.dirs() {
		qs = append(qs, steps.Listing{Path: d})
	}
	return qs
}

func (s myID) dirs() []string { return versionDirs(s.DataDir, s.LogDir) }

func versionDirs(dataDir, logDir string) []string {
	out := []string{path.Join(dataDir, "version-2")}
	if logDir != "" && logDir != dataDir {
		out = append(out, path.Join(logDir, "version-2"))
	}
	return out
}

func (s myID) Claim() plan.Claim { return s.written().Claim() }

func (s myID) Diff(in plan.Input) plan.Change {
	have, ok := s.file().In(in.Facts)
	if !ok {
		return plan.Change{Action: plan.Unknown}
	}
	want := strconv.Itoa(s.ID)
	was := strings.TrimSpace(string(have.Content))
	if _, err := strconv.Atoi(was); err != nil {
		was = "" // absent, or the comment that Debian ships
	}
	if was != "" && was != want && s.holdsData(in.Facts) {
		return plan.Change{Action: plan.None, Refusal: plan.Unsafef(
			"This host has the data of ZooKeeper server %s, but would become server %s. A server with another number joins as a new one, with old data. Keep the number with an entry in ids (host = %s), or empty %s first to start with a new server.",
			was, want, was, s.dirs()[0])}
	}
	c := plan.NoChange()
	if have.Kind != steps.Regular || string(have.Content) != want+"\n" {
		c.Action = plan.Update
		if have.Kind == steps.Absent {
			c.Action = plan.Create
		}
		c.Deltas = append(c.Deltas, plan.Delta{Field: "myid", Before: was, After: want})
		c.Ops = append(s.written().Preserve(have, in), steps.WriteFile{Path: s.path(), Content: []byte(want + "\n"), Mode: 0o644, Owner: "root", Group: "root", Backup: have.Kind == steps.Regular})
	}
	if s.Linked {
		link, _ := steps.File{Path: s.link()}.In(in.Facts)
		if link.Kind != steps.Symlink || link.Target != s.path() {
			if c.Action == plan.None {
				c.Action = plan.Update
			}
			c.Deltas = append(c.Deltas, plan.Delta{Field: "link", Before: string(link.Kind), After: s.link() + " -> " + s.path()})
			c.Ops = append(c.Ops, steps.MakeLink{Path: s.link(), Target: s.path()})
		}
	}
	return c
}

func (s myID) holdsData(f plan.Facts) bool {
	data, _ := hasData(f, s.dirs())
	return data
}
