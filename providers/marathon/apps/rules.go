package apps

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

// The rules come from api/v2/validation, state/AppDefinition.scala, state/Volume.scala,
// state/LinuxInfo.scala and DVDIProvider.scala of Marathon 1.10.26. testdata/verdicts.txt has its
// answers.

type rules = []definition.Rule

// rule is a row of the tables below. A colon in path separates the objects to look at from the
// member that the message is about.
func rule(path, says string, broken func(o, def object) bool) definition.Rule {
	at, field, _ := strings.Cut(path, ":")
	return definition.Rule{At: at, Field: field, Broken: broken, Says: says}
}

// sharedRules hold for apps and pods.
var sharedRules = rules{
	rule("networks[]", "needs name: the network to join",
		func(n, _ object) bool { return modeOf(n) == "container" && n["name"] == nil }),
	rule("networks[]:name", "is only for the mode container",
		func(n, _ object) bool { return modeOf(n) != "container" && n["name"] != nil }),
	rule("networks[]:labels", "don't apply to the mode host",
		func(n, _ object) bool { return modeOf(n) == "host" && size(n["labels"]) > 0 }),
	rule("networks[]:name", "must be "+networkRule, func(n, def object) bool {
		return !validNetwork(n) && (isPod(def) || size(def["networks"]) > 1 || n["name"] == "")
	}),
	rule(":networks", "can have the mode host or container/bridge only alone", func(o, _ object) bool {
		return size(o["networks"]) > 1 && count(o["networks"], "name") < size(o["networks"])
	}),
	rule(":networks", "name a network twice",
		func(o, _ object) bool { return definition.Repeated(objects(o["networks"]), "name") != nil }),
	rule("env", "has a variable without a name", func(env, _ object) bool { return env[""] != nil }),
	rule("secrets", "has a secret without a name", func(secrets, _ object) bool { return secrets[""] != nil }),
	rule("upgradeStrategy", "needs maximumOverCapacity = 0 for an app with a persistent or external volume",
		func(u, def object) bool {
			return (hasPersistent(def) || hasExternal(def)) && u["maximumOverCapacity"] != 0.0
		}),
	rule("unreachableStrategy", `must be "disabled" with a persistent volume`,
		func(_, def object) bool { return hasPersistent(def) }),
	rule(":acceptedResourceRoles", `must be ["*"] with a persistent volume`, func(o, _ object) bool {
		roles, _ := o["acceptedResourceRoles"].([]any)
		return hasPersistent(o) && slices.ContainsFunc(roles, func(r any) bool { return r != "*" })
	}),
}

var appRules = slices.Concat(rules{
	rule(":cmd", "must have at least two characters", func(o, _ object) bool { return len(text(o["cmd"])) == 1 }),
	rule(":args", "can't be combined with cmd",
		func(o, _ object) bool { return o["cmd"] != nil && size(o["args"]) > 0 }),
	rule("", "needs something to run. Set command or image", func(o, _ object) bool {
		return o["cmd"] == nil && size(o["args"]) == 0 && member(o, "container", "docker") == nil
	}),
	rule(":dependencies", "names the app itself", func(o, _ object) bool {
		list, _ := o["dependencies"].([]any)
		return slices.ContainsFunc(list, func(d any) bool { return absolute(d.(string)) == o["id"] })
	}),
	rule(":executor", "must be //cmd or a path without empty parts",
		func(o, _ object) bool { return !executor.MatchString(text(o["executor"])) }),
	rule("container", `has the type DOCKER, which needs an image. Set image, or type = "MESOS"`,
		func(c, def object) bool { return inDocker(def) && c["docker"] == nil }),
	rule(":networks", "can name one network only: containers of type DOCKER join no more",
		func(o, _ object) bool { return inDocker(o) && size(o["networks"]) > 1 }),
	rule(":gpus", needsMesos, func(o, _ object) bool { return inDocker(o) && number(o["gpus"], 0) > 0 }),
	rule("check", needsMesos, func(_, def object) bool { return inDocker(def) }),
	rule("container.docker.pullConfig", needsMesos, func(_, def object) bool { return inDocker(def) }),
	rule("container.docker:parameters", "need a container of type DOCKER",
		func(d, def object) bool { return !inDocker(def) && size(d["parameters"]) > 0 }),
	rule("check", "needs exactly one of http, tcp and exec",
		func(c, _ object) bool { return present(c, "http", "tcp", "exec") != 1 }),
	rule("check.exec", needsCommand, lacksCommand),
	rule("check.exec.command:argv", "can't be used: Marathon accepts it, and then fails to list any of its apps. "+
		"Use shell", func(c, _ object) bool { return c["argv"] != nil }),
	rule("healthChecks[]", "needs command",
		func(h, _ object) bool { return h["protocol"] == "COMMAND" && h["command"] == nil }),
	rule("healthChecks[]", "can't have path or port with the protocol COMMAND",
		func(h, _ object) bool { return h["protocol"] == "COMMAND" && present(h, "path", "port") > 0 }),
	rule("healthChecks[]:command", `needs protocol = "COMMAND"`,
		func(h, _ object) bool { return h["protocol"] != "COMMAND" && h["command"] != nil }),
	rule("healthChecks[]:ipProtocol", "can be IPv6 only for a MESOS_… check in a container of type DOCKER",
		func(h, def object) bool { return h["ipProtocol"] == "IPv6" && !(inDocker(def) && byMesos(h)) }),
	rule(":healthChecks", "can have only one check with a protocol MESOS_…",
		func(o, _ object) bool { return len(mesosChecks(o)) > 1 }),
	rule(":readinessChecks", "can have only one check",
		func(o, _ object) bool { return size(o["readinessChecks"]) > 1 }),
	rule("readinessChecks[]", "needs a timeoutSeconds below intervalSeconds",
		func(r, _ object) bool { return number(r["timeoutSeconds"], 10) >= number(r["intervalSeconds"], 30) }),
	rule("readinessChecks[]:httpStatusCodesForReady", "must not be empty", func(r, _ object) bool {
		return r["httpStatusCodesForReady"] != nil && size(r["httpStatusCodesForReady"]) == 0
	}),
	rule(":upgradeStrategy", "needs minimumHealthCapacity = 0 and maximumOverCapacity = 0, and instances at most 1, "+
		"with the label MARATHON_SINGLE_INSTANCE_APP", func(o, _ object) bool {
		u := member(o, "upgradeStrategy")
		return member(o, "labels")["MARATHON_SINGLE_INSTANCE_APP"] == "true" &&
			(u["maximumOverCapacity"] != 0.0 || u["minimumHealthCapacity"] != 0.0 || number(o["instances"], 1) > 1)
	}),
	rule("labels:DCOS_MIGRATION_API_VERSION", "must be v1, and needs the labels DCOS_PACKAGE_FRAMEWORK_NAME and "+
		"DCOS_MIGRATION_API_PATH", func(l, _ object) bool {
		v := text(l["DCOS_MIGRATION_API_VERSION"])
		return v != "" &&
			(v != "v1" || text(l["DCOS_PACKAGE_FRAMEWORK_NAME"]) == "" || text(l["DCOS_MIGRATION_API_PATH"]) == "")
	}),
	rule("residency", `needs unreachableStrategy = "disabled" and maximumOverCapacity = 0. Remove it`,
		func(_, def object) bool { return !hasPersistent(def) }),
	rule(":resourceLimits", belowRequest, func(o, _ object) bool { return lowLimit(o, o) }),
}, portRules("container.portMappings[]"), linuxRules("container.linuxInfo"), volumeRules)

var volumeRules = slices.Concat(rules{
	rule("container.volumes[]", "needs one of hostPath, persistent, external and secret",
		func(v, _ object) bool { return present(v, "hostPath", "persistent", "external", "secret") == 0 }),
	rule("container.volumes[]", "needs mode: RO or RW",
		func(v, _ object) bool { return v["mode"] == nil && v["secret"] == nil }),
	rule("container.volumes[]:mode", "must be RW for this kind of volume", func(v, def object) bool {
		return v["mode"] == "RO" && (v["persistent"] != nil || v["external"] != nil && !inDocker(def))
	}),
	rule("container.volumes[]:containerPath", `must be one name without a slash for a persistent volume`,
		func(v, _ object) bool {
			return v["persistent"] != nil && strings.Contains(text(v["containerPath"]), "/")
		}),
	rule("container.volumes[]:containerPath", "must not be . or ..", func(v, _ object) bool {
		return present(v, "persistent", "external") > 0 && (v["containerPath"] == "." || v["containerPath"] == "..")
	}),
	rule(":instances", "must be 0 or 1 with an external volume",
		func(o, _ object) bool { return hasExternal(o) && number(o["instances"], 1) > 1 }),
	rule("container:volumes", "name an external volume twice", func(c, _ object) bool {
		var external []object
		definition.Each(c, "volumes[].external", func(_ string, e object) { external = append(external, e) })
		return definition.Repeated(external, "name") != nil
	}),
	rule("container.volumes[].external:options", `need "dvdi/driver": the name of a driver, such as "rexray"`,
		func(e, _ object) bool { return !podName.MatchString(text(member(e, "options")["dvdi/driver"])) }),
	rule("container.volumes[].external.options", `must have names such as "dvdi/driver"`,
		func(o, _ object) bool { return !allKeys(o, option) }),
	rule("container.volumes[].external.options", "have a value that the driver rexray refuses", oddRexray),
	rule("container.volumes[].external", `can't have size or options besides "dvdi/driver" with type DOCKER`,
		func(e, def object) bool { return inDocker(def) && (e["size"] != nil || size(e["options"]) > 1) }),
}, persistentRules("container.volumes[].persistent"))

var podRules = slices.Concat(rules{
	rule(":containers", "must not be empty", func(o, _ object) bool { return size(o["containers"]) == 0 }),
	rule("containers{}.exec", needsCommand, lacksCommand),
	rule("containers{}.healthCheck.exec", needsCommand, lacksCommand),
	rule("env", podVariables, oddVariable),
	rule("containers{}.env", podVariables, oddVariable),
	rule("containers{}:resourceLimits", belowRequest,
		func(c, _ object) bool { return lowLimit(c, member(c, "resources")) }),
	rule("containers{}.resourceLimits", "can't be combined with legacySharedCgroups",
		func(_, def object) bool { return def["legacySharedCgroups"] == true }),
	rule("containers{}.endpoints[]:protocol", "must name each protocol once", func(e, _ object) bool {
		set := copied(e)
		asSet(set, "protocol")
		return size(set["protocol"]) < size(e["protocol"])
	}),
	rule("containers{}.endpoints[]:protocol", "must not be empty",
		func(e, _ object) bool { return e["protocol"] != nil && size(e["protocol"]) == 0 }),
	rule("linuxInfo.seccomp", "is only for single containers", func(_, _ object) bool { return true }),
	rule("linuxInfo.ipcInfo:shmSize", sharedSize, sizesShared),
}, portRules("containers{}.endpoints[]"), linuxRules("containers{}.linuxInfo"))

// ineffective has the rules for apps that Marathon accepts, but that don't work as written.
var ineffective = rules{
	rule(":healthChecks", "has several checks, but Marathon runs only one if Mesos runs any of them (COMMAND, "+
		"MESOS_…). Give the app one check", func(o, _ object) bool {
		return size(o["healthChecks"]) > 1 && len(mesosChecks(o))+count(o["healthChecks"], "command") > 0
	}),
	rule(":portDefinitions", "need fixed ports with requirePorts", func(o, _ object) bool {
		return o["requirePorts"] == true &&
			slices.ContainsFunc(objects(o["portDefinitions"]), func(p object) bool { return p["port"] == 0.0 })
	}),
}

// dropped has the fields that Marathon accepts and doesn't store. Those without a message do no harm.
var dropped = rules{
	rule("container:linuxInfo", "is silently ignored in a container of type DOCKER",
		func(_, def object) bool { return inDocker(def) }),
	rule("container.docker:privileged", "is silently ignored in a container of type MESOS",
		func(d, def object) bool { return !inDocker(def) && d["privileged"] == true }),
	rule("container.volumes[]:hostPath", "is silently ignored beside persistent, external or secret",
		func(v, _ object) bool { return present(v, "persistent", "external", "secret") > 0 }),
	rule("container.volumes[]:mode", "", func(v, _ object) bool { return v["secret"] != nil }),
	rule("healthChecks[]:delaySeconds", "",
		func(h, _ object) bool { return !byMesos(h) && h["protocol"] != "COMMAND" }),
	rule("containers{}.endpoints[]:containerPort", "is a port in the container, but the app uses the network of its "+
		"host. Remove that port, or set networks", func(_, def object) bool { return size(def["networks"]) == 0 }),
	rule(":residency", "", func(o, _ object) bool {
		return !hasPersistent(o) && member(o, "unreachableStrategy") == nil &&
			number(member(o, "upgradeStrategy")["maximumOverCapacity"], 0) == 0
	}),
}

func portRules(at string) rules {
	return rules{
		rule(at+":networkNames", "can only name networks of the app", func(p, def object) bool {
			names, _ := p["networkNames"].([]any)
			return slices.ContainsFunc(names, func(name any) bool {
				return !slices.ContainsFunc(objects(def["networks"]), func(n object) bool { return n["name"] == name })
			})
		}),
		rule(at+":networkNames", "must name one network, because the port has hostPort and the app joins several",
			func(p, def object) bool {
				return size(def["networks"]) > 1 && p["hostPort"] != nil && size(p["networkNames"]) != 1
			}),
	}
}

func linuxRules(at string) rules {
	return rules{
		rule(at+".seccomp", "needs either profileName or unconfined = true",
			func(s, _ object) bool { return (s["profileName"] != nil) == (s["unconfined"] == true) }),
		rule(at+".ipcInfo:shmSize", sharedSize, sizesShared),
	}
}

func persistentRules(at string) rules {
	return rules{
		rule(at+":maxSize", `needs type = "mount", and must be larger than size`, func(p, _ object) bool {
			return p["maxSize"] != nil && (p["type"] != "mount" || number(p["maxSize"], 0) <= number(p["size"], 0))
		}),
		rule(at+":constraints", `need type = "path" or "mount"`,
			func(p, _ object) bool { return size(p["constraints"]) > 0 && cmp.Or(p["type"], "root") == "root" }),
		rule(at+":constraints", `must each be "path", LIKE or UNLIKE, and a pattern`, func(p, _ object) bool {
			list, _ := p["constraints"].([]any)
			return slices.ContainsFunc(list, func(v any) bool {
				c, _ := v.([]any)
				return constraint(c) != "" || c[0] != "path" || c[1] != "LIKE" && c[1] != "UNLIKE"
			})
		}),
	}
}

const (
	networkRule  = "up to 63 lower case letters and digits, with - or _ between them"
	needsMesos   = `needs a container of type MESOS. Set container = { type = "MESOS" }`
	needsCommand = "needs command with shell or argv"
	belowRequest = "must be at least the cpus and mem that a task is given"
	podVariables = "can only have names of letters, digits and _ in an app with several containers"
	sharedSize   = "can't be combined with the mode SHARE_PARENT"
)

var (
	executor = lazy.Compile(`^(//cmd|/?[^/]+(/[^/]+)*|)$`)
	variable = lazy.Compile(`^[a-zA-Z_]\w{0,253}$`)
	option   = lazy.Compile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?/[A-Za-z0-9]([-A-Za-z0-9._:]*[A-Za-z0-9])?$`)
)

func text(v any) string {
	s, _ := v.(string)
	return s
}

// present returns how many of these fields an object has.
func present(o object, fields ...string) int {
	return len(slices.DeleteFunc(fields, func(f string) bool { return o[f] == nil }))
}

// count returns how many objects of a list have a field.
func count(list any, field string) int {
	return len(slices.DeleteFunc(objects(list), func(o object) bool { return o[field] == nil }))
}

func modeOf(network object) string { return cmp.Or(text(network["mode"]), "container") }

func validNetwork(n object) bool { return n["name"] == nil || networkName.MatchString(text(n["name"])) }

// inDocker reports whether the Docker containerizer runs an app.
func inDocker(def object) bool {
	c := member(def, "container")
	return c != nil && !strings.EqualFold(text(c["type"]), "MESOS")
}

func byMesos(check object) bool { return strings.HasPrefix(text(check["protocol"]), "MESOS_") }

func mesosChecks(def object) []object {
	def = copied(object{"healthChecks": def["healthChecks"]})
	asSet(def, "healthChecks")
	return slices.DeleteFunc(objects(def["healthChecks"]), func(h object) bool { return !byMesos(h) })
}

func lacksCommand(exec, _ object) bool {
	c := member(exec, "command")
	return c["shell"] == nil && size(c["argv"]) == 0
}

func oddVariable(env, _ object) bool { return !allKeys(env, variable) }

func allKeys(o object, form *lazy.Regexp) bool {
	return !slices.ContainsFunc(slices.Collect(maps.Keys(o)), func(k string) bool { return !form.MatchString(k) })
}

// rexrayOptions has the forms of the options that Marathon checks for that driver.
var rexrayOptions = map[string]*lazy.Regexp{"dvdi/volumetype": podName, "dvdi/newfstype": podName,
	"dvdi/iops": lazy.Compile(`^0*[1-9]\d*$`), "dvdi/overwritefs": lazy.Compile(`^(?i)true$`)}

func oddRexray(options, _ object) bool {
	for name, form := range rexrayOptions {
		if options["dvdi/driver"] == "rexray" && options[name] != nil && !form.MatchString(text(options[name])) {
			return true
		}
	}
	return false
}

func sizesShared(ipc, _ object) bool { return ipc["mode"] == "SHARE_PARENT" && ipc["shmSize"] != nil }

// lowLimit reports whether a limit of an app or a container is below the resources that it is given.
func lowLimit(o, given object) bool {
	cpus, limitsCPUs := member(o, "resourceLimits")["cpus"].(float64)
	mem, limitsMem := member(o, "resourceLimits")["mem"].(float64)
	return limitsCPUs && cpus < number(given["cpus"], 1) || limitsMem && mem < number(given["mem"], 128)
}
