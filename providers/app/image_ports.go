package app

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// This file compares the ports of a task with those on which its image listens.

// ports looks for a port of the container on which the task won't listen. runsImage says that the image's entrypoint
// runs.
func (f *fitting) ports(blocks []Port, runsImage bool) {
	f.certain = f.certain && len(blocks) > 0 // otherwise the platform's own fields may also have the variables
	text := f.settings()
	if runsImage {
		text += " " + f.image.Settings()
	}
	switch ports := f.containerPorts(blocks); {
	case len(ports) == 0, f.readsHostPort(ports, text):
	case runsImage:
		f.imagePort(ports)
	default:
		f.commandPort(ports)
	}
}

// readsHostPort warns if a text takes a port from a variable such as PORT0, which has its number on the host.
func (f *fitting) readsHostPort(ports []Port, text string) bool {
	uses := func(name string) bool { return regexp.MustCompile(`\$[{(]?` + name + `\b`).MatchString(text) }
	for i, p := range ports {
		mapped := p.Container.Set && p.Host.V != p.Container.V && (p.Host.V != 0 || f.start.PicksPorts)
		for _, name := range []string{"PORT" + strconv.Itoa(i), "PORT_" + VariableName(p.Name)} {
			_, declared := f.Env.V.Values[name]
			// An app that also has the container's number only tells others its address.
			if mapped && !declared && uses(name) && !namesPort(text, p.Container.V) {
				f.ds = append(f.ds, diag.Warnf(p.Container.At, "Variable has the port of the host",
					"%s will be the port on the host, not %d. If the task of %s listens there, no request reaches "+
						"it. Write %[2]d instead of the variable.", name, p.Container.V, f.block)...)
				return true
			}
		}
	}
	return false
}

// imagePort is for a task that starts through the entrypoint of its image.
func (f *fitting) imagePort(ports []Port) {
	if !ports[0].Container.Set {
		f.chosenPort(ports)
		return
	}
	fallback, templated := f.image.Variable("PORT")
	if !templated && fallback == "" {
		f.exposedPort(ports)
		return
	}
	value, want := fallback, ports[0].Container
	if f.start.Sets("PORT") {
		value = f.start.Port
	}
	usual, serves := containerPort(ports, fallback)
	if serves {
		want = usual
	}
	_, declared := containerPort(ports, value)
	// Platforms take PORT from the first port, even if the image is made for a later one.
	displaced := serves && f.start.PortImplied && value != fallback
	// An app that tells others its address needs the port of the host, and listens by another setting.
	host, usesHost := f.image.Variable("HOST")
	advertises := usesHost && host != "0.0.0.0"
	switch {
	case declared && !displaced, !isPort(value), advertises, f.names(want.V):
	case f.certain && displaced && templated && !declared:
		env := map[string]string{"PORT": fallback}
		maps.Copy(env, f.Env.V.Values)
		f.Env.V.Values, f.Env.At, f.corrected = env, f.Env.Place(want.At), true
	default:
		f.ds = append(f.ds, diag.Warnf(want.At, "PORT isn't the container's port",
			"%s uses the variable PORT, which will be %s instead of %d. If the app listens on PORT, no request "+
				"reaches it. Set PORT = \"%[3]d\" in env.", f.block, value, want.V)...)
	}
}

// containerPorts returns the ports of port blocks or, without any, those in the platform's own fields.
func (f *fitting) containerPorts(blocks []Port) []Port {
	if len(blocks) > 0 {
		return blocks
	}
	return providers.Map(f.start.Ports, func(number int) Port {
		return Port{Container: providers.Attr[int]{V: number, Set: number != 0, At: f.Image.At}}
	})
}

// commandPort is for a task with its own command, whose program may read PORT.
func (f *fitting) commandPort(ports []Port) {
	if !ports[0].Container.Set || !isPort(f.start.Port) {
		return
	}
	want := ports[0].Container
	_, right := containerPort(ports, f.start.Port)
	if usual, displaced := f.usualPort(ports); displaced {
		want, right = usual, false
	}
	if !right && !namesPort(f.settings(), want.V) {
		f.ds = append(f.ds, diag.Warnf(want.At, "PORT isn't the container's port",
			"The variable PORT will be %s instead of %d. If the app's command for %s listens on PORT, no request "+
				"reaches it. Set PORT = \"%[2]d\" in env, or name that port in the command.",
			f.start.Port, want.V, f.block)...)
	}
}

// usualPort returns the port that the task is made for, if the platform sets PORT to another one. It goes by a default
// in the task's command, or else by the exposed ports.
func (f *fitting) usualPort(ports []Port) (providers.Attr[int], bool) {
	exposed, _ := f.image.Exposed()
	usual := providers.Map(exposed, strconv.Itoa)
	if fallback := portDefault.FindStringSubmatch(f.settings()); fallback != nil {
		usual = fallback[1:]
	}
	if !f.start.PortImplied || slices.Contains(usual, f.start.Port) {
		return providers.Attr[int]{}, false
	}
	p, found := providers.First(ports, func(p Port) bool { return slices.Contains(usual, strconv.Itoa(p.Container.V)) })
	return p.Container, found
}

// portDefault matches a default for PORT, which doesn't apply if the variable is set.
var portDefault = regexp.MustCompile(`\$\{PORT:?[-=](\d+)\}`)

// portVariable matches the use of a variable with a port that the platform has chosen, other than PORT.
var portVariable = regexp.MustCompile(`\$[{(]?(PORT[S\d_]|ENDPOINT_|EP_)`)

// chosenPort is for a first port without a number in the container. The app must learn that number from a variable.
func (f *fitting) chosenPort(ports []Port) {
	settings := f.image.Settings() + " " + f.settings()
	fallback, templated := f.image.Variable("PORT")
	readsPort := templated || fallback != "" || strings.Contains(strings.ReplaceAll(settings, "{", ""), "$PORT")
	if portVariable.MatchString(settings) || readsPort && f.start.PortImplied {
		return
	}
	listens, _ := f.image.Exposed()
	if number, err := strconv.Atoi(cmp.Or(f.start.Port, fallback)); readsPort && err == nil {
		listens = []int{number}
	}
	reaches := func(p Port) bool { return slices.Contains(listens, p.Container.Or(p.Host.V)) }
	if len(listens) == 0 || slices.ContainsFunc(ports, reaches) || ports[0].Host.V != 0 && f.names(ports[0].Host.V) {
		return
	}
	f.ds = append(f.ds, diag.Warnf(cmp.Or(ports[0].Range, f.Image.At), "Port has no number in the container",
		"%s is made for the port %d, but the platform sends requests to another one. Unless the app takes its port "+
			"from a variable of the platform, none reaches it. Set container = %[2]d.", f.block, listens[0])...)
}

// exposedPort is for images whose settings don't use PORT. Their program may still read it.
func (f *fitting) exposedPort(ports []Port) {
	exposed, ownProgram := f.image.Exposed()
	want := ports[0].Container
	if len(f.Command.V.Args)+len(f.start.Args) > 0 && len(f.image.Entrypoint()) == 0 { // it replaces the image's program
		f.commandPort(ports)
		return
	}
	usual, displaced := f.usualPort(ports)
	if displaced {
		want = usual
	}
	if f.names(want.V) || f.Env.V.Values["PORT"] == strconv.Itoa(want.V) {
		return
	}
	mayListen := func(p Port) bool { return len(exposed) == 0 || slices.Contains(exposed, p.Container.V) }
	_, declared := containerPort(ports, f.start.Port)
	switch {
	case !slices.ContainsFunc(ports, mayListen):
		f.ds = append(f.ds, diag.Warnf(want.At, "Image exposes another port",
			"%s exposes %s, but not %d. If the app doesn't listen there, no request reaches it. Correct container, "+
				"or set PORT = \"%[3]d\" in env if the app listens on PORT.",
			f.block, strings.Join(providers.Map(exposed, strconv.Itoa), ", "), want.V)...)
	case ownProgram && isPort(f.start.Port) && (displaced || !declared && mayListen(ports[0])):
		f.ds = append(f.ds, diag.Warnf(want.At, "PORT isn't the container's port",
			"The variable PORT will be %s instead of %d. If the program of %s listens on PORT, no request reaches "+
				"it. Set PORT = \"%[2]d\" in env.", f.start.Port, want.V, f.block)...)
	}
}

// containerPort finds a port by its number in the container.
func containerPort(ports []Port, number string) (providers.Attr[int], bool) {
	for _, p := range ports {
		if p.Container.Set && strconv.Itoa(p.Container.V) == number {
			return p.Container, true
		}
	}
	return providers.Attr[int]{}, false
}

// isPort is false for values of PORT that are secret, or that refer to other variables.
func isPort(value string) bool {
	_, err := strconv.Atoi(value)
	return err == nil || value == AnyPort
}

// names reports whether the image, the task's command or one of its variables has a port's number.
func (f *fitting) names(port int) bool {
	return f.image.Names(port) || namesPort(f.settings(), port)
}

// namesPort reports whether a text has a number anywhere but as the default of PORT.
func namesPort(text string, number int) bool {
	text = portDefault.ReplaceAllString(text, "")
	notDigit := func(r rune) bool { return r < '0' || r > '9' }
	return slices.Contains(strings.FieldsFunc(text, notDigit), strconv.Itoa(number))
}

// settings returns the text of the task's command, and of its variables other than PORT.
func (f *fitting) settings() string {
	env := maps.Clone(f.Env.V.Values)
	delete(env, "PORT")
	texts := slices.Concat([]string{f.start.Entrypoint, f.Command.V.Line}, f.Command.V.Args, f.start.Args)
	return strings.Join(append(texts, slices.Sorted(maps.Values(env))...), " ")
}
