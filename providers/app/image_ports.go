package app

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
)

// This file compares the ports to which a platform sends requests with those on which the task listens.

// target is a port of the container to which the platform sends requests.
type target struct {
	name   string
	number string // or AnyPort
	fixed  bool   // the app declares the number
	routed bool
	at     diag.Range
}

// listening is what the task's settings say of its ports.
type listening struct {
	*fitting
	targets []target
	env     map[string]string // as the program gets it
	text    string            // its command, files and variables, with the values of its own variables
	// variables are the uses of variables that platforms set. numbers has all other mentions, with their values.
	variables, numbers []mention
}

// platformPort matches the variables in which platforms pass ports.
var platformPort = lazy.Compile(`^(PORT|ENDPOINT_|EP_)`)

// ports warns of a port of the container on which the task won't listen. rendered says that the templates count.
func (f *fitting) ports(blocks []Port, rendered bool) {
	// Only templates are corrected. Without port blocks, the platform's own fields may also have the variables.
	f.certain = f.certain && rendered && len(blocks) > 0
	l := listening{fitting: f, targets: f.targets(blocks)}
	if len(l.targets) == 0 || f.unexpandedPort() {
		return
	}
	l.read(rendered)
	l.checkLoopback()
	l.checkHost()
	var wrong []string
	for _, use := range l.variables {
		if !slices.Contains(wrong, use.variable) && !l.checkVariable(use) {
			wrong = append(wrong, use.variable)
		}
	}
	if len(wrong) == 0 && l.checkLeftovers() && len(l.variables) == 0 {
		l.checkNumbers()
	}
}

// targets returns the ports of port blocks or, without any, those in the platform's own fields.
func (f *fitting) targets(blocks []Port) []target {
	if len(blocks) == 0 {
		blocks = f.start.Ports
	}
	return providers.Map(blocks, func(p Port) target {
		t := target{name: VariableName(p.Name), number: strconv.Itoa(cmp.Or(p.Container.V, p.Host.V)),
			fixed: p.Container.V != 0, routed: len(p.Routes) > 0, at: p.Container.Place(cmp.Or(p.Range, f.Image.At))}
		if t.number == "0" {
			t.number = cmp.Or(f.start.Env["PORT_"+t.name], AnyPort)
		}
		return t
	})
}

// argv returns what the container runs.
func (f *fitting) argv() []string {
	switch {
	case f.start.Entrypoint != "":
		return append([]string{f.start.Entrypoint}, f.start.Args...)
	case len(f.start.Args) > 0:
		return slices.Concat(f.image.Entrypoint, f.start.Args)
	}
	return slices.Concat(f.image.Entrypoint, f.image.Command)
}

// replacesProgram reports whether the app runs another program than the image would.
func (f *fitting) replacesProgram() bool {
	return f.start.Entrypoint != "" || len(f.start.Args) > 0 && len(f.image.Entrypoint) == 0
}

// read collects the mentions in the command, the variables and the files.
func (l *listening) read(rendered bool) {
	command := strings.Join(l.argv(), " ")
	texts := append([]string{command}, l.image.Files...)
	l.env = map[string]string{}
	if rendered {
		texts = append(texts, l.image.Templates...)
		maps.Copy(l.env, l.image.Defaults)
	}
	maps.Copy(l.env, l.image.Env)
	maps.Copy(l.env, l.start.Env)
	for _, assignment := range assigned.FindAllStringSubmatch(command, -1) {
		l.env[assignment[1]] = assignment[2]
	}
	used := l.expand(strings.Join(texts, "\n"))
	found := mentionsIn(l.text)
	for _, name := range slices.Sorted(maps.Keys(l.env)) {
		if !platformPort.MatchString(name) {
			found = append(found, l.readVariable(name, used[name])...)
		}
	}
	for _, m := range found {
		if platformPort.MatchString(m.variable) {
			l.variables = append(l.variables, m)
		} else {
			m.variable, m.number = "", l.valueOf(m)
			l.numbers = append(l.numbers, m)
		}
	}
}

// expand sets the text, with the values of all variables but the platform's. It returns the variables that it used.
func (l *listening) expand(text string) map[string]bool {
	used := map[string]bool{}
	l.text = variableUse.ReplaceAllStringFunc(text, func(use string) string {
		parts := variableUse.FindStringSubmatch(use)
		name, fallback := parts[1]+parts[2], parts[3]
		if platformPort.MatchString(name) || name == "HOST" && l.hostIsImplied() {
			return use
		}
		used[name] = true
		return cmp.Or(l.env[name], fallback, use)
	})
	return used
}

// readVariable returns the ports on which a variable makes the task listen. If no text uses it, its name decides.
func (l *listening) readVariable(name string, used bool) []mention {
	usual := l.defaultOf(mention{variable: name})
	if _, isTarget := among(l.targets, usual); isTarget && l.env[name] != usual { // the app moves that port
		return []mention{{variable: name, listens: true}}
	}
	if used {
		return nil
	}
	line := name + "=" + l.env[name]
	l.text += "\n" + line
	return providers.Filter(mentionsIn(line), func(m mention) bool { return m.listens })
}

// notSet is the value of a variable that nobody sets.
const notSet = "empty"

// valueOf returns a number, AnyPort or notSet. It returns "" for secrets, and for references to other variables.
func (l *listening) valueOf(m mention) string {
	value := l.env[m.variable]
	if value == "" && (m.variable == "" || !l.start.Sets(m.variable)) {
		return cmp.Or(m.number, notSet)
	}
	if _, err := strconv.Atoi(value); err != nil && value != AnyPort {
		return ""
	}
	return value
}

// among returns the first target that has one of the numbers.
func among(targets []target, numbers ...string) (target, bool) {
	return providers.First(targets, func(t target) bool { return slices.Contains(numbers, t.number) })
}

// names reports whether the settings have the number of a target, or a variable with that value.
func (l *listening) names(t target) bool {
	return slices.ContainsFunc(slices.Concat(l.numbers, l.variables), func(m mention) bool {
		return l.valueOf(m) == t.number
	})
}

// defaultOf returns the value that the image is made for.
func (l *listening) defaultOf(use mention) string {
	return cmp.Or(l.image.Env[use.variable], l.image.Defaults[use.variable], use.number)
}

// meant returns the target for which a variable stands. Platforms take PORT from the first port, even if the image
// is made for a later one.
func (l *listening) meant(use mention) target {
	for i, t := range l.targets {
		if slices.Contains([]string{"PORT" + strconv.Itoa(i), "PORT_" + t.name, "PORT_" + t.number}, use.variable) {
			return t
		}
	}
	free := providers.Filter(l.targets, func(t target) bool { return !slices.Contains(l.stated(), t.number) })
	if !use.listens || len(free) == 0 {
		free = l.targets
	}
	byDefault, _ := among(free, l.defaultOf(use))
	routed, _ := providers.First(free, func(t target) bool { return t.routed })
	exposed, _ := among(free, l.image.Exposed...)
	return cmp.Or(byDefault, routed, exposed, free[0])
}

// stated returns the numbers on which the settings make the task listen.
func (l *listening) stated() (numbers []string) {
	for _, m := range l.numbers {
		if m.listens && m.number != "" && m.number != notSet {
			numbers = append(numbers, m.number)
		}
	}
	return numbers
}

// checkVariable reports whether a use of a variable is right as it is.
func (l *listening) checkVariable(use mention) bool {
	value, want := l.valueOf(use), l.meant(use)
	_, reached := among(l.targets, value)
	implied := use.variable == "PORT" && l.start.PortImplied && value == l.start.Env["PORT"]
	switch {
	case value == "", value == want.number, reached && !implied:
		return true
	case l.names(want) && (reached || !use.listens):
		return true // it listens by another setting
	case value == notSet && slices.Contains(l.image.Required, use.variable):
		return true // that has its own warning
	case !want.fixed && value != notSet:
		l.warnOfNumbers(want, []string{value})
	case implied && !reached && l.correctable(use, want):
		env := map[string]string{"PORT": want.number}
		maps.Copy(env, l.Env.V.Values)
		l.Env.V.Values, l.Env.At, l.corrected = env, l.Env.Place(want.at), true
	default:
		remedy := "Set " + use.variable + " = " + strconv.Quote(want.number) + " in env."
		if !want.fixed {
			remedy = "Set container, and give the variable that number in env."
		}
		l.ds = append(l.ds, diag.Warnf(want.at, use.variable+" isn't the container's port",
			"The variable %s will be %s instead of %s. If the task of %s listens on %[1]s, no request reaches it. %[5]s",
			use.variable, l.shown(value), want.number, l.block, remedy)...)
	}
	return false
}

// correctable reports whether a template can only work with its default for PORT. One that also has HOST may tell
// others its address.
func (l *listening) correctable(use mention, want target) bool {
	_, listed := l.image.Defaults["PORT"]
	templated := listed && slices.Contains(l.variables, use)
	host, usesHost := l.image.Defaults["HOST"]
	advertises := usesHost && cmp.Or(l.image.Env["HOST"], host) != "0.0.0.0"
	return l.certain && templated && !advertises && l.defaultOf(use) == want.number && !l.names(want)
}

// checkLeftovers warns if nothing has the number of a target, while the task listens on a port that isn't one.
func (l *listening) checkLeftovers() (right bool) {
	numbers := l.stated()
	if _, exposesTarget := among(l.targets, l.image.Exposed...); exposesTarget && len(numbers) == 0 {
		numbers = l.image.Exposed
	}
	spare := providers.Filter(numbers, func(number string) bool {
		_, isTarget := among(l.targets, number)
		return !isTarget
	})
	unserved, found := providers.First(l.targets, func(t target) bool {
		return !l.names(t) && !slices.Contains(numbers, t.number)
	})
	if found && len(spare) > 0 {
		l.warnOfNumbers(unserved, spare)
		return false
	}
	return true
}

// checkNumbers is for settings that use no variable of the platform. The program may still read PORT.
func (l *listening) checkNumbers() {
	possible := mention{variable: "PORT"}
	want := l.meant(possible)
	stated := l.stated()
	_, statesTarget := among(l.targets, stated...)
	_, exposesTarget := among(l.targets, l.image.Exposed...)
	readsPort := l.image.Env["PORT"] != "" || l.start.Sets("PORT") && !l.start.PortImplied
	switch {
	case len(stated) > 0 && !statesTarget:
		l.warnOfNumbers(want, stated)
	case l.names(want):
	case len(l.image.Exposed) > 0 && !exposesTarget && !readsPort && !l.replacesProgram():
		l.warnOfNumbers(want, l.image.Exposed)
	case (readsPort || len(l.argv()) > 0) && l.valueOf(possible) != notSet:
		l.checkVariable(possible)
	}
}

func (l *listening) warnOfNumbers(want target, numbers []string) {
	l.ds = append(l.ds, diag.Warnf(want.at, "Task may listen on another port",
		"The task of %s is made for the port %s, but requests go to %s. Set container to the port on which it "+
			"listens. If that is PORT, set PORT in env too.",
		l.block, diag.Listed(providers.SortedSet(providers.Map(numbers, l.shown)), 5), want.number)...)
}

// shown hides a number that comes from a sensitive variable.
func (l *listening) shown(number string) string {
	for _, value := range l.Env.V.Values {
		if l.Env.V.Sensitive && strings.Contains(value, number) {
			return "(sensitive)"
		}
	}
	return number
}
