package release

import (
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"
)

// Component is the program that reads a flag. A framework has a table of its own (see ReadFlags), with
// its name as the component.
type Component string

const (
	Master Component = "master"
	Agent  Component = "agent"
	// Env marks environment variables: those of libprocess and its TLS part, and
	// (with Scope set) those that the packages' start wrapper turns into flags.
	Env Component = "env"
	// both stands in the table for rows that master and agent share.
	both Component = "both"
)

// program is the name of the daemon, product that of what it belongs to.
func (c Component) program() string {
	if name := c.product(); name != "Mesos" {
		return name
	}
	return "mesos-" + string(c)
}

func (c Component) product() string {
	switch c {
	case Master, Agent, Env, both, "":
		return "Mesos"
	}
	return strings.ToUpper(string(c[:1])) + string(c[1:])
}

// Type is how a value is written.
type Type string

const (
	Bool       Type = "bool"     // true, 1, false, 0; empty means true
	Int        Type = "int"      //
	Float      Type = "float"    //
	Duration   Type = "duration" // a number and ns us ms secs mins hrs days weeks
	Bytes      Type = "bytes"    // a whole number and B KB MB GB TB, powers of 1024
	String     Type = "string"   //
	Enum       Type = "enum"     // one of Values
	List       Type = "list"     // items joined by Separator
	Path       Type = "path"     // a path on the host, never content
	PathOrJSON Type = "path-or-json"
	URL        Type = "url" // zk://… or host:port as the note says
)

// Flag is one row of a table of flags, with its Name without dashes; environment variables as they
// are. Since is the first minor release with the flag. Without it or with SinceOrEarlier, the flag is
// older than the table.
type Flag struct {
	Row
	Component Component
	Type      Type
	// Default is what the newest version with the flag uses, written as a value
	// of the flag; nil means unset. DefaultAt knows earlier ones.
	Default        *string
	DefaultHistory []struct {
		From    Feature
		Default *string
	} `json:"default_history"`

	Required      bool
	RequiredSince Feature `json:"required_since"` // with Required; empty means always
	RequiredIf    string  `json:"required_if"`    // a condition, in words and flag names

	SinceOrEarlier bool      `json:"since_or_earlier"`
	BackportedTo   []Feature `json:"backported_to"` // patch releases of earlier lines that have it too
	RenamedTo      string    `json:"renamed_to"`    // the flag that took its place; Instead is for something else
	OldNames       []string  `json:"old_names"`     // names under which this flag is or was read as well

	Values     []string // of an Enum, or of the items of a List
	Separator  string   // of a List
	Message    string   // of a PathOrJSON: its name in messages.json
	Min, Max   string   // inclusive, written as values of the flag
	MaxLength  int      `json:"max_length"`
	PowerOfTwo bool     `json:"power_of_two"`
	Percent    bool     // a String such as 100%
	Unit       string   // of an Int that is a time: ms or s

	Secret bool // the value or the file it names may hold a secret

	// Restart says what a changed value costs: "" a restart of the process; "recover" a change of the
	// agent info, which recovery may refuse (Mesos docs/agent-recovery.md); "drain" the live containers.
	Restart  string
	Build    string // the build option without which the flag is missing
	Platform string // the only platform that has it
	Scope    string // the reader of an Env row when it is not libprocess
	Note     string
}

// In reports whether a daemon of version v reads the flag. A nil version stands
// for the newest.
func (f Flag) In(v *version.Version) bool { return f.since(v) && !f.RemovedIn.Gone(v) }

// DefaultAt returns the default in version v and whether there is one.
func (f Flag) DefaultAt(v *version.Version) (string, bool) {
	d := f.Default
	for i, h := range f.DefaultHistory {
		if i == 0 || h.From.In(v) {
			d = h.Default
		}
	}
	if d == nil {
		return "", false
	}
	return *d, true
}

func (f Flag) since(v *version.Version) bool {
	return f.SinceOrEarlier || f.Since.In(v) || slices.ContainsFunc(f.BackportedTo, func(b Feature) bool {
		return slices.Equal(v.Segments()[:2], b.segments()[:2]) && b.In(v)
	})
}
