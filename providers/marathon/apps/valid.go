package apps

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
)

var (
	idPart      = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)*[a-z0-9]([a-z0-9-]*[a-z0-9])?$`)
	networkName = regexp.MustCompile(`^[a-z0-9_-]{1,63}$`)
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
// ignores in this combination (api/v2/validation/*.scala, and answers of 1.10.26). role is the
// role of apps that don't set one.
func validate(o object, role string, say func(path, format string, args ...any)) {
	validateID(o, say)
	image := member(o, "container", "docker")["image"] != nil
	args, _ := o["args"].([]any)
	switch {
	case isPod(o):
		validatePod(o, say)
	case o["cmd"] != nil && len(args) > 0:
		say("args", "can't be combined with cmd")
	case o["cmd"] == "":
		say("cmd", "must not be empty")
	case o["cmd"] == nil && len(args) == 0 && !image:
		say("", "needs something to run. Set command or image")
	}
	validateNetworks(o, say)
	validatePorts(o, say)
	validateChecks(o, say)
	list, _ := o["constraints"].([]any)
	for i, c := range list {
		if why := constraint(c); why != "" {
			say(fmt.Sprintf("constraints[%d]", i), "%s", why)
		}
	}
	validateRoles(o, role, say)
	validateStrategies(o, say)
	env := variables(o)
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if s, ok := env[name].(object); ok && member(o, "secrets")[fmt.Sprint(s["secret"])] == nil {
			if !strings.HasPrefix(name, "containers.") {
				name = "env." + name
			}
			say(name, "refers to the secret %q, which secrets doesn't have", s["secret"])
		}
	}
	if id, _ := o["id"].(string); id != "" {
		deps, _ := o["dependencies"].([]any)
		if slices.ContainsFunc(deps, func(d any) bool { s, _ := d.(string); return absolute(s) == absolute(id) }) {
			say("dependencies", "names the app itself")
		}
	}
}

func validateID(o object, say func(path, format string, args ...any)) {
	id, _ := o["id"].(string)
	parts := strings.Split(strings.Trim(id, "/"), "/")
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

func validateNetworks(o object, say func(path, format string, args ...any)) {
	nets := objects(o["networks"])
	count := map[any]int{}
	for i, n := range nets {
		at, mode := fmt.Sprintf("networks[%d]", i), n["mode"]
		if mode == nil {
			mode = "container"
		}
		count[mode]++
		name, _ := n["name"].(string)
		switch {
		case mode == "container" && name == "":
			say(at, "needs name: the network to join")
		case name != "" && !networkName.MatchString(name):
			say(at, "has the name %q; it may have lower case letters, digits, - and _", name)
		}
	}
	if count["host"] > 0 && len(nets) > 1 || count["container/bridge"] > 0 && len(nets) > 1 {
		say("networks", "can have the mode host or container/bridge only alone")
	}
	if c := member(o, "container"); count["container"] > 1 && c["type"] != "MESOS" && !isPod(o) {
		say("networks", "can name one network only: containers of type DOCKER join no more")
	}
	if hostNetwork(o) && len(objects(member(o, "container")["portMappings"])) > 0 {
		say("container.portMappings", "are silently ignored with host networking. Use portDefinitions, or set networks")
	}
	if !hostNetwork(o) && len(objects(o["portDefinitions"])) > 0 {
		say("portDefinitions", "are silently ignored without host networking. Use container.portMappings")
	}
}

func validatePorts(o object, say func(path, format string, args ...any)) {
	for path, list := range map[string]any{"portDefinitions": o["portDefinitions"], "container.portMappings": member(o, "container")["portMappings"]} {
		ports, names := map[any]bool{}, map[any]bool{}
		for _, p := range objects(list) {
			port, name := p["port"], p["name"]
			switch {
			case port != nil && port != 0.0 && ports[port]:
				say(path, "have the port %v twice", port)
			case name != nil && names[name]:
				say(path, "have the name %q twice", name)
			case port == 0.0 && o["requirePorts"] == true:
				say(path, "need fixed ports with requirePorts")
			}
			ports[port], names[name] = true, true
		}
	}
}

func validateChecks(o object, say func(path, format string, args ...any)) {
	ports := 1 // the default one
	if list, set := o["portDefinitions"].([]any); set {
		ports = len(list)
	}
	if list, set := member(o, "container")["portMappings"].([]any); set && !hostNetwork(o) {
		ports = len(list)
	}
	byMesos := 0
	for i, h := range objects(o["healthChecks"]) {
		at, protocol := fmt.Sprintf("healthChecks[%d]", i), fmt.Sprint(h["protocol"])
		index, _ := h["portIndex"].(float64)
		if protocol == "COMMAND" || strings.HasPrefix(protocol, "MESOS_") {
			byMesos++
		}
		switch {
		case protocol == "COMMAND" && h["command"] == nil:
			say(at, "needs command")
		case protocol != "COMMAND" && h["port"] == nil && int(index) >= ports:
			say(at, "checks port %d, counted from 0, and the app has %d", int(index), ports)
		case byMesos > 0 && i > 0:
			say(at, "has no effect: beside a check by Mesos (COMMAND, MESOS_…) Marathon runs no other. Give the app one check")
		}
	}
	for i, r := range objects(o["readinessChecks"]) {
		interval, timeout := number(r["intervalSeconds"], 30), number(r["timeoutSeconds"], 10)
		switch at := fmt.Sprintf("readinessChecks[%d]", i); {
		case i > 0:
			say(at, "can exist only once in an app")
		case timeout >= interval:
			say(at, "needs a timeoutSeconds below intervalSeconds")
		}
	}
}

// constraint says what is wrong with a constraint, "" for nothing.
func constraint(v any) string {
	list, _ := v.([]any)
	var c []string
	for _, x := range list {
		s, _ := x.(string)
		c = append(c, s)
	}
	if len(c) < 2 || len(c) > 3 {
		return "must have a field, an operator and, for most operators, a value"
	}
	value := append(c, "")[2]
	switch op := c[1]; op {
	case "UNIQUE":
		if len(c) == 3 {
			return "has a value, and UNIQUE takes none"
		}
	case "CLUSTER", "IS":
	case "GROUP_BY", "MAX_PER":
		if _, err := strconv.Atoi(value); err != nil && (op == "MAX_PER" || value != "") {
			return "needs a whole number for " + op + ", such as \"2\""
		}
	case "LIKE", "UNLIKE":
		if value == "" || broken(value) {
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
	return errors.As(err, &e) && slices.Contains([]syntax.ErrorCode{syntax.ErrMissingParen, syntax.ErrUnexpectedParen, syntax.ErrMissingBracket, syntax.ErrTrailingBackslash}, e.Code)
}

func validateRoles(o object, role string, say func(path, format string, args ...any)) {
	id, _ := o["id"].(string)
	own, set := o["role"].(string)
	top := topGroup(id)
	if set && own != role && own != top {
		allowed := strconv.Quote(role)
		if top != "" {
			allowed += " or " + strconv.Quote(top)
		}
		say("role", "must be %s: the role of Marathon, or the name of the top group", allowed)
	}
	if persistent, _ := volumesOf(o); persistent && (own == "*" || !set && role == "*") {
		say("role", "must be set for an app with a persistent volume, to something else than *, which nothing can be reserved for. Put the app into a group of that name")
	}
	accepted, given := o["acceptedResourceRoles"].([]any)
	switch {
	case given && len(accepted) == 0:
		say("acceptedResourceRoles", "must not be empty")
	case set || top == "":
		if !set {
			own = role
		}
		if slices.ContainsFunc(accepted, func(r any) bool { return r != "*" && r != own }) {
			say("acceptedResourceRoles", "can only have \"*\" and the app's role, %q", own)
		}
	}
}

func validateStrategies(o object, say func(path, format string, args ...any)) {
	if u := member(o, "unreachableStrategy"); u != nil {
		inactive, _ := u["inactiveAfterSeconds"].(float64)
		if expunge, _ := u["expungeAfterSeconds"].(float64); inactive > expunge {
			say("unreachableStrategy", "needs expungeAfterSeconds of at least inactiveAfterSeconds, which is %v", inactive)
		}
	}
	persistent, _ := volumesOf(o)
	up := member(o, "upgradeStrategy")
	if over, _ := up["maximumOverCapacity"].(float64); persistent && over != 0 {
		say("upgradeStrategy", "needs maximumOverCapacity = 0 for an app with a persistent volume")
	}
	if member(o, "labels")["MARATHON_SINGLE_INSTANCE_APP"] == "true" {
		n, _ := o["instances"].(float64)
		if up["maximumOverCapacity"] != 0.0 || up["minimumHealthCapacity"] != 0.0 || n > 1 {
			say("upgradeStrategy", "needs minimumHealthCapacity = 0 and maximumOverCapacity = 0, and instances at most 1, with the label MARATHON_SINGLE_INSTANCE_APP")
		}
	}
}
