package providers

import (
	"encoding/json"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/plan/diag"
)

// JSONObject renders an object of HCL as JSON, with its members in order.
func JSONObject(a Attr[cty.Value]) (map[string]any, []byte, diag.List) {
	v, marks := a.V.UnmarkDeep()
	switch {
	case len(marks) > 0:
		return nil, nil, diag.Errorf(a.At, "Secret in an open file",
			"This value is sensitive, but the file would be readable by everybody on the host.")
	case !v.IsWhollyKnown():
		return nil, nil, diag.Errorf(a.At, "Invalid value",
			"This value is only known after the hosts were read; such values can be used only in outputs.")
	case !v.Type().IsObjectType() && !v.Type().IsMapType():
		return nil, nil, diag.Errorf(a.At, "Invalid value", "This must be an object, such as { name = \"value\" }.")
	}
	text, err := ctyjson.Marshal(v, v.Type())
	if err != nil {
		return nil, nil, diag.Errorf(a.At, "Invalid value", "This can't be converted to JSON: %s.", err)
	}
	var members map[string]any
	_ = json.Unmarshal(text, &members) // it was just written
	text, _ = json.MarshalIndent(members, "", "  ")
	return members, append(text, '\n'), nil
}

// MergeJSON adds the members of one object to another. It merges objects, appends to lists, and replaces other values.
func MergeJSON(into, more map[string]any) {
	for name, v := range more {
		switch x := v.(type) {
		case map[string]any:
			inner, _ := into[name].(map[string]any)
			if inner != nil {
				MergeJSON(inner, x)
				continue
			}
		case []any:
			before, _ := into[name].([]any)
			v = append(before, x...)
		}
		into[name] = v
	}
}
