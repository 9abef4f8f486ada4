package linux

import (
	"cmp"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Sysctl is a kernel parameter: its running value and the file that sets it at
// boot.
type Sysctl struct {
	Name, Value string
	// Path of the file; "" means SysctlPath(Name).
	Path string
}

// SysctlPath is the file that keeps a parameter, late enough in the order of
// sysctl.d(5) to win over the distribution's.
func SysctlPath(name string) string {
	return "/etc/sysctl.d/90-" + strings.ReplaceAll(name, "/", ".") + ".conf"
}

func (s Sysctl) file() File {
	p := cmp.Or(s.Path, SysctlPath(s.Name))
	return File{Path: p, Content: []byte(s.Name + " = " + s.Value + "\n"), Parents: true}
}

func (s Sysctl) Queries() []plan.Query {
	return append(s.file().Queries(), steps.Sysctl{Name: s.Name})
}

func (s Sysctl) Claim() plan.Claim {
	return plan.Claim{Kind: "sysctl", ID: s.Name, Data: map[string]string{"path": s.file().Path},
		Declared: plan.Declared{Places: []string{s.file().Path}}}
}

func (s Sysctl) Diff(in plan.Input) plan.Change {
	have, ok := steps.Sysctl{Name: s.Name}.In(in.Facts)
	if !ok {
		return unread()
	}
	c := s.file().Diff(plan.Input{Facts: in.Facts})
	if c.Action == plan.Unknown || c.Refusal != nil {
		return c
	}
	c.Why = nil
	var deltas []plan.Delta
	for _, d := range c.Deltas {
		switch {
		case d.Field == "content":
			d.Field = "persisted"
		case c.Action == plan.Create:
			continue // mode and owner of a new file are always the same
		default:
			d.Field = "file_" + d.Field
		}
		deltas = append(deltas, d)
	}
	c.Deltas = deltas
	if words(have.Value) != words(s.Value) {
		c.Deltas = append([]plan.Delta{{Field: "value", Before: have.Value, After: s.Value}}, c.Deltas...)
		c.Why = append(c.Why, "the running value differs from the configuration")
		// The running value is set first: a value that the kernel refuses must not be in the
		// file at the next boot.
		c.Ops = append([]plan.Operation{steps.SetSysctl{Name: s.Name, Value: s.Value}}, c.Ops...)
		if !have.Exists {
			c.Notes = append(c.Notes, "this kernel has no "+s.Name+" yet: an earlier step must provide it")
		}
		if c.Action == plan.None {
			c.Action = plan.Update
		}
	}
	if c.Action == plan.Update && in.Ignores("value") {
		return plan.NoChange() // its file holds nothing else
	}
	return c
}

// words brings the tabs and spaces between the numbers of a parameter to one
// form.
func words(v string) string { return strings.Join(strings.Fields(v), " ") }

// removeSysctl removes the file; the kernel keeps the value until it starts again.
func removeSysctl(c plan.Orphan) plan.Spec {
	r := removeFile(sysctlFile(c)).(providers.Removal)
	if c.Leaving.Moved {
		r.Asks = append(r.Asks, formerText(sysctlFile(c)))
		return r
	}
	file := r.Decide
	r.Decide = func(f plan.Facts) plan.Change {
		change := file(f)
		if len(change.Ops) > 0 && !c.Leaving.Destroy {
			change.Notes = append(change.Notes, "the kernel keeps the value until the next boot; "+
				"to undo it now, apply the earlier value first")
		}
		return change
	}
	return r
}

func sysctlFile(c plan.Orphan) plan.Orphan {
	return plan.Orphan{ID: c.Data["path"], Adopted: c.Adopted}
}

type sysctlBlock struct {
	Name  providers.Attr[string] `cf:"name,required" doc:"such as net.core.somaxconn"`
	Value providers.Attr[string] `cf:"value,required" doc:"value of the parameter, applied now and at boot"`
}

func expandSysctl(in *providers.Instance, b *sysctlBlock) (providers.Expansion, diag.List) {
	s := Sysctl{Name: b.Name.V, Value: strings.TrimSpace(b.Value.V)}
	var ds diag.List
	if s.Name == "" || strings.ContainsAny(s.Name, " \t\n='\"$;&|") || strings.Contains(s.Name, "..") || strings.HasPrefix(s.Name, "-") {
		ds = append(ds, diag.Errorf(b.Name.At, "Not a kernel parameter", "Invalid kernel parameter %q. Write it like \"net.core.somaxconn\".", s.Name)...)
	}
	if s.Value == "" || strings.Contains(s.Value, "\n") {
		ds = append(ds, diag.Errorf(b.Value.At, "Not a value of a kernel parameter", "The value must be a single line.")...)
	}
	return forHosts(in, ds, same(s))
}
