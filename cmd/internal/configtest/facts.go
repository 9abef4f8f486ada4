package configtest

import (
	"fmt"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// testFact is a kind of fact that conditions of tests name as host.a1.KIND["KEY"]. If there is a
// block for the same thing, the kind, key and attributes have the names that the block uses.
type testFact struct {
	query func(key string) plan.Query
	// tell is the fact as an object. Without facts it is one of the same type.
	tell func(plan.Facts, plan.Query) map[string]cty.Value
}

const testContent = 1 << 20 // bytes of a file that are read

var testFacts = map[string]testFact{
	"file": {
		func(key string) plan.Query { return steps.File{Path: key, Content: testContent} },
		func(f plan.Facts, q plan.Query) map[string]cty.Value {
			is, _ := f[q.Key()].(steps.FileFact)
			return map[string]cty.Value{"exists": cty.BoolVal(is.Kind != steps.Absent), "type": cty.StringVal(string(is.Kind)), "content": cty.StringVal(strings.ToValidUTF8(string(is.Content), "\uFFFD")),
				"mode": cty.StringVal(fmt.Sprintf("%04o", is.Mode)), "owner": cty.StringVal(is.Owner), "group": cty.StringVal(is.Group), "target": cty.StringVal(is.Target)}
		}},
	"service": {
		func(key string) plan.Query { return steps.Service{Name: key} },
		func(f plan.Facts, q plan.Query) map[string]cty.Value {
			is, _ := f[q.Key()].(steps.ServiceFact)
			return map[string]cty.Value{"running": cty.BoolVal(is.Running()), "enabled": cty.BoolVal(is.On()), "restarts": cty.NumberIntVal(int64(is.Restarts))}
		}},
	"package": {
		func(key string) plan.Query { return steps.Package{Name: key} },
		func(f plan.Facts, q plan.Query) map[string]cty.Value {
			is, _ := f[q.Key()].(steps.PackageFact)
			return map[string]cty.Value{"installed": cty.BoolVal(is.Version != ""), "version": cty.StringVal(is.Version)}
		}},
	"user": {
		func(key string) plan.Query { return steps.User{Name: key} },
		func(f plan.Facts, q plan.Query) map[string]cty.Value {
			is, _ := f[q.Key()].(steps.UserFact)
			return map[string]cty.Value{"exists": cty.BoolVal(is.Exists), "uid": cty.NumberIntVal(int64(is.UID)), "home": cty.StringVal(is.Home), "shell": cty.StringVal(is.Shell)}
		}},
	"sysctl": {
		func(key string) plan.Query { return steps.Sysctl{Name: key} },
		func(f plan.Facts, q plan.Query) map[string]cty.Value {
			is, _ := f[q.Key()].(steps.SysctlFact)
			return map[string]cty.Value{"value": cty.StringVal(is.Value)}
		}},
	"command": {
		func(key string) plan.Query { return steps.Output{Script: key} },
		func(f plan.Facts, q plan.Query) map[string]cty.Value {
			is, _ := f[q.Key()].(steps.OutputFact)
			return map[string]cty.Value{"status": cty.NumberIntVal(int64(is.Status)), "stdout": text(is.Stdout), "stderr": text(is.Stderr)}
		}},
}

// text is what a command printed, without the newline at its end.
func text(b []byte) cty.Value {
	return cty.StringVal(strings.TrimRight(strings.ToValidUTF8(string(b), "\uFFFD"), "\n"))
}

// tuple has the type of a list that is written out, so that the two can be compared.
func tuple(words []string) cty.Value {
	out := make([]cty.Value, 0, len(words))
	for _, w := range words {
		out = append(out, cty.StringVal(w))
	}
	return cty.TupleVal(out)
}

// factTypes are the types of the facts by kind.
func factTypes() map[string]cty.Type {
	out := map[string]cty.Type{}
	for kind, f := range testFacts {
		out[kind] = cty.ObjectVal(f.tell(nil, f.query(""))).Type()
	}
	return out
}
