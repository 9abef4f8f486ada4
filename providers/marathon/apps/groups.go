package apps

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

// split returns the apps and pods of a group or a list, with absolute ids; nil for other files.
func split(json string) ([]app.Part, error) {
	file, _ := definition.Parse(json) // Accept reports the error
	group, _ := file.(object)
	if list, ok := file.([]any); ok {
		group = object{"apps": list}
	} else if present(group, "apps", "groups", "pods") == 0 ||
		present(group, "cmd", "args", "container", "containers") > 0 {
		return nil, nil
	}
	parts, err := members(group, "/", nil)
	if err == nil && len(parts) == 0 {
		err = errors.New("holds a group or a list without apps. Add one, or remove the block")
	}
	for i, p := range parts { // a dependency on a group is one on all its apps
		parts[i].After = nil
		for _, other := range parts {
			within := func(id string) bool { return strings.HasPrefix(other.Name+"/", id+"/") }
			if slices.ContainsFunc(p.After, within) {
				parts[i].After = append(parts[i].After, other.Name)
			}
		}
	}
	return parts, err
}

// members returns all apps below a group, which is in the group parent and depends on after.
func members(group object, parent string, after []string) (parts []app.Part, err error) {
	id := resolve(parent, text(group["id"]))
	after = slices.Concat(after, dependencies(group, id))
	for _, field := range []string{"apps", "pods", "groups"} {
		list := objects(group[field])
		if _, isList := group[field].([]any); group[field] != nil && !isList || len(list) < size(group[field]) {
			return nil, fmt.Errorf("must have a list of objects as %s of %s", field, id)
		}
		for i, o := range list {
			name := resolve(id, text(o["id"]))
			if text(o["id"]) == "" {
				return nil, fmt.Errorf("has no id in %s[%d] of %s", field, i, id)
			} else if field != "groups" && !strings.HasPrefix(name, strings.TrimSuffix(id, "/")+"/") {
				return nil, fmt.Errorf("has %s in the group %s. Use an id below that group", name, id)
			}
			if field == "groups" || present(o, "apps", "groups") > 0 {
				inner, err := members(o, id, after)
				if err != nil {
					return nil, err
				}
				parts = append(parts, inner...)
				continue
			}
			o["id"] = name
			parts = append(parts, app.Part{Name: name, Def: o, After: slices.Concat(after, dependencies(o, id))})
		}
	}
	for _, p := range parts {
		if group["enforceRole"] == true && p.Def["role"] == nil && id != "/" {
			p.Def["role"] = topGroup(p.Name)
		}
	}
	return parts, nil
}

// dependencies makes the dependencies of an app or a group absolute, and returns them.
func dependencies(o object, base string) (ids []string) {
	list, _ := o["dependencies"].([]any)
	for i := range list {
		if id := text(list[i]); id != "" {
			ids = append(ids, resolve(base, id))
			list[i] = resolve(base, id)
		}
	}
	return ids
}

// resolve returns the absolute form of an id that may be relative to a group.
func resolve(group, id string) string {
	if strings.HasPrefix(id, "/") {
		return absolute(id)
	}
	return absolute(group + "/" + id)
}
