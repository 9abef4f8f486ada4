package depend

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// Unmatched is the error for the targets and lanes that Select returns as unknown.
func Unmatched(o plan.Options, rs []*plan.Resource, unknown []string) diag.Diagnostic {
	var lines []string
	for _, name := range unknown {
		if slices.Contains(o.Targets, name) {
			lines = append(lines, aboutTarget(name, rs))
		} else {
			lines = append(lines, aboutLimit(name))
		}
	}
	return diag.Diagnostic{Summary: "Nothing matches a target or limit", Detail: strings.Join(lines, "\n")}
}

func aboutTarget(target string, rs []*plan.Resource) string {
	addr := strings.TrimPrefix(target, "!")
	if slices.Contains(named([]string{addr}, rs), true) {
		return fmt.Sprintf("-target=%s: a target with ! leaves all of it out. Remove one of the two.", target)
	}
	blocks := map[string]bool{}
	for _, r := range rs {
		for _, name := range r.In {
			if Covers(name, r.Addr) {
				blocks[name] = true
			}
		}
	}
	known := slices.Sorted(maps.Keys(blocks))
	label := "." + strings.TrimPrefix(addr, "/") // as an app has it on Marathon
	meant := slices.DeleteFunc(slices.Clone(known), func(name string) bool { return !strings.HasSuffix(name, label) })
	if near := diag.Suggest(addr, known); len(meant) == 0 && near != "" {
		meant = []string{near}
	}
	hint := "plan -expand lists all addresses."
	if len(meant) > 0 {
		hint = "Did you mean " + strings.Join(meant, " or ") + "?"
	}
	return fmt.Sprintf("-target=%s: the configuration has no such address. %s", target, hint)
}

func aboutLimit(name string) string {
	if strings.ContainsAny(name, "*?[") {
		return fmt.Sprintf("-limit=%s: -limit takes names, not patterns. Separate the names by commas.", name)
	}
	return fmt.Sprintf("-limit=%s: no host with resources has this name, or none is left to plan.", name)
}

// AlsoExcluded warns of the resources that targets with ! exclude without naming them.
func AlsoExcluded(o plan.Options, rs []*plan.Resource) diag.List {
	_, not := split(o.Targets)
	if len(not) == 0 {
		return nil
	}
	want, out, own := asked(o, rs), excluded(o, rs), named(not, rs)
	var also []string
	for i, r := range rs {
		if want[i] && out[i] && !own[i] {
			also = append(also, blockOf(r))
		}
	}
	if len(also) == 0 {
		return nil
	}
	slices.Sort(also)
	detail := "Resources of these blocks depend on %s, so the plan also leaves them out: %s."
	if o.Destroy {
		detail = "%s needs resources of these blocks, so they also stay: %s."
	}
	return diag.Warnf(diag.Range{}, "More is left out", detail, strings.Join(not, " or "),
		diag.Listed(slices.Compact(also), 12))
}

// blockOf returns the address of a resource's block, or of the outermost module that it is in.
func blockOf(r *plan.Resource) string {
	block := string(r.Addr)
	for _, name := range r.In {
		if Covers(name, r.Addr) && len(name) < len(block) {
			block = name
		}
	}
	return block
}
