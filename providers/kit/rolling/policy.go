package rolling

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Block is the schema of a rollout block, for members that work independently of each other.
type Block struct {
	Range          diag.Range                           `cf:",range"`
	MaxUnavailable providers.Attr[string]               `cf:"max_unavailable" doc:"hosts that may be unavailable at a time, a number or a percentage such as 10%; default: 10%, or the largest of batches; at least one"`
	Canary         providers.Attr[int]                  `cf:"canary" doc:"number of hosts that change first"`
	Batches        providers.Attr[providers.StringList] `cf:"batches" doc:"sizes of successive batches, such as [1, \"30%\", \"100%\"]: numbers, or percentages of the hosts that change; the last size repeats, and max_unavailable is never exceeded"`
	OrderBy        providers.Attr[string]               `cf:"order_by" doc:"host label to order by, such as rack: all hosts of a batch have the same value, and the rollout finishes one value before the next"`
	Pause          providers.Attr[providers.Duration]   `cf:"pause" doc:"time between two batches, to see whether the changed hosts stay healthy; default: none"`
	MaxFailures    providers.Attr[int]                  `cf:"max_failures" doc:"number of hosts that may fail in one run before the rollout stops, including unreachable hosts. By default the first failure stops the rollout; with 0, an unreachable host also stops the rollout"`

	Before         providers.Attr[string]             `cf:"before" doc:"shell command that runs on each host before the drain or restart, with CLUSTERFORM_HOST and CLUSTERFORM_GROUP set; if the command fails, the host counts as failed"`
	After          providers.Attr[string]             `cf:"after" doc:"shell command that runs on each host after its rollout step, also after a failure; CLUSTERFORM_OUTCOME is succeeded, failed or interrupted"`
	CommandTimeout providers.Attr[providers.Duration] `cf:"command_timeout" doc:"timeout for each of the before and after commands; default: 5m"`
}

// Policy limits how many members are unavailable at a time, and sets their order.
type Policy struct {
	max     Share // how many may be unavailable at a time; see For
	canary  int
	batches []Share
	// label is the label of hosts by which members are ordered.
	label    string
	hosts    map[string]*providers.Host
	Pause    time.Duration
	Failures *int
	commands commands
}

// Share is a number or a percentage; the other field is 0.
type Share struct{ percent, number int }

// Of returns how many of n a share is: rounded down, but at least one.
func (s Share) Of(n int) int {
	if s.number > 0 {
		return max(1, min(s.number, n))
	}
	return max(1, n*s.percent/100)
}

// All reports whether the share is 100%.
func (s Share) All() bool { return s.percent == 100 }

// ParseShare reads 2 or 10%, the value of the attribute name. noun is what the members are.
func ParseShare(text string, at diag.Range, name, noun string) (Share, diag.List) {
	number, percent := strings.CutSuffix(strings.TrimSpace(text), "%")
	n, err := strconv.Atoi(number)
	switch {
	case err != nil || n < 0 || percent && n > 100:
		return Share{}, diag.Errorf(at, "Not a number of "+noun+"s",
			"%s must be a number such as 2 or a share such as \"10%%\"; this is %q.", name, text)
	case n == 0:
		return Share{}, diag.Errorf(at, "No "+noun+" may change",
			"With %s in %s, no %s may be unavailable, so no %[3]s could be changed. Allow at least one.",
			text, name, noun)
	case percent:
		return Share{percent: n}, nil
	}
	return Share{number: n}, nil
}

// For returns the policy for a group of n members. Without max_unavailable, the limit is the
// largest of the batches, which depends on n.
func (r Policy) For(n int) Policy {
	if r.max == (Share{}) && len(r.batches) > 0 {
		r.max = slices.MaxFunc(r.batches, func(a, b Share) int { return a.Of(n) - b.Of(n) })
	}
	r.max = cmp.Or(r.max, Share{percent: 10})
	return r
}

// AtMost is how many of n members may be unavailable at a time.
func (r Policy) AtMost(n int) int { return r.max.Of(n) }

// Policy reads a block, which may be nil. noun is what messages call a member: agent, host.
func (b *Block) Policy(w *providers.World, members []*providers.Host, noun string) (Policy, diag.List) {
	if b == nil {
		return Policy{}, nil
	}
	r := Policy{canary: b.Canary.V, Pause: b.Pause.V.Duration, label: b.OrderBy.V, hosts: w.Hosts}
	var ds diag.List
	r.commands, ds = b.commands(w)
	for _, text := range b.Batches.V {
		s, err := ParseShare(text, b.Batches.At, "batches", noun)
		r.batches, ds = append(r.batches, s), append(ds, err...)
	}
	if b.Batches.Set && len(b.Batches.V) == 0 {
		ds = append(ds, diag.Errorf(b.Batches.At, "No batches", "batches must be a list of sizes, such as "+
			"[1, \"30%%\"]; this one is empty. Remove it for batches of max_unavailable %ss.", noun)...)
	}
	if b.MaxUnavailable.Set {
		s, err := ParseShare(b.MaxUnavailable.V, b.MaxUnavailable.At, "max_unavailable", noun)
		r.max, ds = s, append(ds, err...)
	}
	if b.Canary.V < 0 {
		ds = append(ds, diag.Errorf(b.Canary.At, "Not a number of "+noun+"s",
			"canary is the number of %ss to change first; it can't be %d.", noun, b.Canary.V)...)
	}
	if b.MaxFailures.Set {
		r.Failures = &b.MaxFailures.V
	}
	if b.MaxFailures.V < 0 {
		ds = append(ds, diag.Errorf(b.MaxFailures.At, "Not a number of "+noun+"s",
			"max_failures is the number of %ss that may fail; it can't be %d.", noun, b.MaxFailures.V)...)
	}
	if r.Pause < 0 {
		ds = append(ds, diag.Errorf(b.Pause.At, "Invalid duration",
			"pause must be a duration such as \"2m\", and not negative.")...)
	}
	if b.OrderBy.Set {
		ds = append(ds, r.checkLabels(b.OrderBy.At, members, noun)...)
	}
	return r, ds
}

// rack returns the value of the label that orders the members, "" if a host has none.
func (r Policy) rack(host string) string {
	if h := r.hosts[host]; h != nil && r.label != "" {
		return h.Labels[r.label]
	}
	return ""
}

// checkLabels refuses members without the label: they would be disturbed together with any rack.
func (r Policy) checkLabels(at diag.Range, members []*providers.Host, noun string) diag.List {
	var without []string
	for _, h := range members {
		if r.rack(h.Name) == "" {
			without = append(without, h.Name)
		}
	}
	if len(without) == 0 {
		return nil
	}
	var names []string
	for _, h := range r.hosts {
		names = slices.AppendSeq(names, maps.Keys(h.Labels))
	}
	hint := cmp.Or(diag.DidYouMean(r.label, providers.SortedSet(names)),
		" Give all of them one: labels = { "+r.label+" = \"…\" }.")
	const most = 8
	list := strings.Join(without[:min(len(without), most)], ", ")
	if more := len(without) - most; more > 0 {
		list += " and " + strconv.Itoa(more) + " more"
	}
	return diag.Errorf(at, strings.ToUpper(noun[:1])+noun[1:]+"s without the label",
		"The rollout follows the label %q of the hosts, one value at a time. These hosts don't have it: %s.%s",
		r.label, list, hint)
}
