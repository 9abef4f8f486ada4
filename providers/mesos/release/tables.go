package release

// Access has the actions of acl blocks (Mesos docs/authorization.md), and the paths that the action
// get_endpoints covers.
var Access = table[struct {
	about
	Actions Rows[Action]
	Paths   Rows[Row]
}]("acls.json")

// Action is what somebody may be allowed to do.
type Action struct {
	Row
	Object string // what the action is done to
	// ObjectSince is the release since which the action has this Object.
	ObjectSince Feature `json:"object_since"`
	// Whole says that the action applies to all of Object or to none. Given a list, daemons exit,
	// or start and never match it (Unchecked).
	Whole, Unchecked bool
	// Agents says that agents authorize the action themselves.
	Agents      bool
	AgentsSince Feature `json:"agents_since"`
}

// Isolation has the isolators of agents, and the flags that depend on them.
var Isolation = table[struct {
	about
	Isolators Rows[Isolator]
	Tuning    []Tuning
}]("isolators.json")

// Isolator is an isolator with what it needs.
type Isolator struct {
	Row
	Launcher      string     // the one it needs
	Needs         [][]string // isolators, one of each list
	NeedsSince    Feature    `json:"needs_since"` // the version that began to ask for Needs
	Flags         []string   // that must be set beside it
	ImageProvider string     `json:"image_provider"`
	Resource      string     // that must be declared beside it
	Platform      string     // the only one that has it
	Kernel        string     // the first one that it works with
	Cgroups       []string   // subsystems that the kernel must have
	// CgroupsV1 says that the isolator has no counterpart in control groups of version 2
	// (src/slave/containerizer/mesos/isolators/cgroups2/cgroups2.cpp, 1.12).
	CgroupsV1 bool `json:"cgroups_v1"`
	// Options are kernel options that the isolator needs (without CONFIG_), each with its module,
	// "" for an option that can't be a module.
	Options map[string]string
	Build   string // without this option it is unknown
	Program string // that must be on the host
	Note    string
}

// Tuning is a flag that only has an effect with one of these isolators, or with a containerizer
// that doesn't use isolators.
type Tuning struct {
	Flag          string
	Isolators     []string
	Containerizer string
}

// Together has what flags ask of each other, and the capabilities that a version requires in the flag
// agent_features.
var Together = table[struct {
	about
	Rules    []Rule
	Features []struct {
		Since Feature
		Names []string
	} `json:"agent_features"`
}]("together.json")

// Rule is what a flag asks of the others.
type Rule struct {
	Component Component
	Flag      string
	When      string   // "" for any value
	Lists     string   // an item of the value; "" for any value
	If        []string // with Lists, switches of which one is on
	Since     Feature
	Needs     []string // one of them
	Free      []string // values that need none
	Unless    string
	Default   string // of Unless
	Excludes  []string
	Always    string // what is always written and excludes it
	Why, Do   string
}
