package apps

import (
	"cmp"
	"errors"
	"fmt"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

var (
	idPart      = lazy.Compile(`^([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)*[a-z0-9]([a-z0-9-]*[a-z0-9])?$`)
	networkName = lazy.Compile(`^[a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?$`)
	mesosText   = lazy.Compile(`^[a-zA-Z0-9_/.-]*$`)
)

// topGroup returns the name of the top group that an app is in, "" for none.
func topGroup(id string) string {
	top, _, nested := strings.Cut(strings.TrimPrefix(id, "/"), "/")
	if !nested {
		return ""
	}
	return top
}

// validate reports fields that are valid on their own, but which Marathon refuses or silently
// ignores in this combination. The rules whose messages quote no value are in rules.go.
func (w *writer) validate() {
	o, say := w.Def, w.Say
	validateID(o, say)
	definition.Apply(sharedRules, o, say)
	if isPod(o) {
		w.validatePod()
		definition.Apply(podRules, o, say)
	} else {
		definition.Apply(appRules, o, say)
		definition.Apply(ineffective, o, w.Ineffective)
		validatePorts(o, say)
	}
	list, _ := o["constraints"].([]any)
	for i, c := range list {
		if why := constraint(c); why != "" {
			say(fmt.Sprintf("constraints[%d]", i), "%s", why)
		}
	}
	validateRoles(o, w.p.role(), say)
	validateSecrets(o, say)
	u := member(o, "unreachableStrategy")
	if inactive := number(u["inactiveAfterSeconds"], 0); inactive > number(u["expungeAfterSeconds"], 0) {
		say("unreachableStrategy", "needs expungeAfterSeconds of at least inactiveAfterSeconds, which is %v", inactive)
	}
	for _, f := range features {
		if f.needed(o) && !slices.Contains(strings.Split(w.p.Features, ","), f.name) {
			say(f.field, "needs the feature %q, which %s doesn't enable. Add it to the flag enable_features",
				f.name, w.p.Name)
		}
	}
}

// features are those that a flag of Marathon must enable.
var features = []struct {
	name, field string
	needed      func(def object) bool
}{
	{"gpu_resources", "gpus", func(def object) bool { return !isPod(def) && needs(def, "gpus") > 0 }},
	{"secrets", "secrets", func(def object) bool { return size(def["secrets"]) > 0 }},
	{"external_volumes", "container.volumes", hasExternal},
}

// secretUsers are the objects that may refer to a secret.
var secretUsers = []string{"env{}", "container.volumes[]", "container.docker.pullConfig",
	"volumes[]", "containers{}.env{}", "containers{}.image.pullConfig"}

func validateSecrets(def object, say definition.Say) {
	for _, pattern := range secretUsers {
		definition.Each(def, pattern, func(path string, o object) {
			if name, refers := o["secret"].(string); refers && member(def, "secrets")[name] == nil {
				say(path, "refers to the secret %q, which secrets doesn't have", name)
			}
		})
	}
}

func validateID(o object, say definition.Say) {
	parts := strings.Split(strings.Trim(text(o["id"]), "/"), "/")
	for _, p := range parts {
		if !idPart.MatchString(p) {
			say("id", "has the invalid part %q. Use lower case letters and digits, and dashes or dots between them", p)
			return
		}
	}
	if last := parts[len(parts)-1]; slices.Contains([]string{"restart", "tasks", "versions"}, last) {
		say("id", "must not end in %q, which is a path of Marathon's API", last)
	}
}

// portsOf returns the ports of an app and the field that has them. It may be the default port.
func portsOf(def object) (field string, ports []object) {
	field, list := "portDefinitions", def["portDefinitions"]
	if !hostNetwork(def) {
		field, list = "container.portMappings", member(def, "container")["portMappings"]
	}
	if list == nil && (hostNetwork(def) || def["container"] != nil) {
		return field, []object{{"name": "default"}}
	}
	return field, objects(list)
}

func validatePorts(def object, say definition.Say) {
	field, ports := portsOf(def)
	if port := definition.Repeated(ports, "port"); port != nil {
		say(field, "have the port %v twice", port)
	}
	if name := definition.Repeated(ports, "name"); name != nil {
		say(field, "have the name %q twice", name)
	}
	for _, pattern := range []string{"healthChecks[]", "check.http", "check.tcp"} {
		definition.Each(def, pattern, func(path string, h object) {
			index, indexed := h["portIndex"].(float64)
			if h["protocol"] != "COMMAND" && (indexed || h["port"] == nil) && int(index) >= len(ports) {
				say(path, "checks port %d, counted from 0, and the app has %d", int(index), len(ports))
			}
		})
	}
	definition.Each(def, "readinessChecks[]", func(path string, r object) {
		name := cmp.Or(r["portName"], "http-api")
		if !slices.ContainsFunc(ports, func(p object) bool { return p["name"] == name }) {
			say(path, "checks the port %q, which the app doesn't have. Set portName to the name of a port", name)
		}
	})
}

// constraint says what is wrong with a constraint, "" for nothing.
func constraint(v any) string {
	list, _ := v.([]any)
	c := providers.Map(list, text)
	if len(c) < 2 || len(c) > 3 || c[0] == "" {
		return "must have a field, an operator and, for most operators, a value"
	}
	value := append(c, "")[2]
	switch op := c[1]; op {
	case "UNIQUE":
		if len(c) == 3 {
			return "has a value, and UNIQUE takes none"
		}
	case "CLUSTER":
	case "IS":
		if !mesosText.MatchString(value) {
			return "needs a value of letters, digits and the signs _ / . - for IS. Use LIKE for other values"
		}
	case "GROUP_BY", "MAX_PER":
		if _, err := strconv.ParseInt(value, 10, 32); err != nil && (op == "MAX_PER" || len(c) == 3) {
			return "needs a whole number for " + op + ", such as \"2\""
		}
	case "LIKE", "UNLIKE":
		if len(c) < 3 || broken(value) {
			return "needs a regular expression for " + op
		}
	default:
		return fmt.Sprintf("has the unknown operator %q. Use UNIQUE, CLUSTER, GROUP_BY, LIKE, UNLIKE, MAX_PER or IS", op)
	}
	return ""
}

// broken reports whether a text isn't a regular expression in any language. Java accepts some
// that Go doesn't.
func broken(text string) bool {
	_, err := syntax.Parse(text, syntax.Perl)
	var e *syntax.Error
	return errors.As(err, &e) && slices.Contains([]syntax.ErrorCode{syntax.ErrMissingParen, syntax.ErrUnexpectedParen,
		syntax.ErrMissingBracket, syntax.ErrTrailingBackslash, syntax.ErrMissingRepeatArgument}, e.Code)
}

func validateRoles(o object, role string, say definition.Say) {
	own, set := o["role"].(string)
	top := topGroup(text(o["id"]))
	if set && own != role && own != top {
		allowed := strconv.Quote(role)
		if top != "" {
			allowed += " or " + strconv.Quote(top)
		}
		say("role", "must be %s: the role of Marathon, or the name of the top group", allowed)
	}
	if hasPersistent(o) && (own == "*" || !set && role == "*") {
		say("role", "must be set for an app with a persistent volume, and can't be *, because that role "+
			"has no reservations. Set role in the top-level marathon block, or put the app into a group with the name "+
			"of its role")
	}
	accepted, given := o["acceptedResourceRoles"].([]any)
	switch {
	case given && len(accepted) == 0:
		say("acceptedResourceRoles", "must not be empty")
	case !set && top != "": // the group may enforce its role
		if slices.ContainsFunc(accepted, func(r any) bool { return r != "*" && r != role && r != top }) {
			say("acceptedResourceRoles", "can only have \"*\" and the app's role, %q or %q", role, top)
		}
	default:
		if !set {
			own = role
		}
		if slices.ContainsFunc(accepted, func(r any) bool { return r != "*" && r != own }) {
			say("acceptedResourceRoles", "can only have \"*\" and the app's role, %q", own)
		}
	}
}
