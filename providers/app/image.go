package app

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// This file compares a task with the image block that it runs. The findings are warnings, because base
// images and plugins of platforms also set variables. A correction replaces the tasks, so it's only made
// if they can't work without it.

// Built is the handle of an image block.
type Built interface {
	// Required returns the variables without which a container exits at its start.
	Required() []string
	// Rendered returns the files that its entrypoint writes.
	Rendered() []string
	// Variable returns the value that a variable has if a container doesn't set it, and whether a
	// template uses it.
	Variable(name string) (fallback string, templated bool)
	// Settings returns the text of its command, variables, written files and templates.
	Settings() string
	// Names reports whether its settings have a port's number anywhere but as the default of PORT.
	Names(port int) bool
	// Exposed returns the numbers in its expose, and whether it declares the program that listens there.
	Exposed() (ports []int, ownProgram bool)
	// Delivers reports whether a name is one of its tags, or a digest in their repositories.
	Delivers(name string) bool
	// Renderer is the program that renders the templates, and then becomes the program after "--".
	Renderer() string
	// LacksShell reports whether it begins without /bin/sh, and no step seems to add it.
	LacksShell() bool
	// Entrypoint returns the entrypoint that its blocks declare.
	Entrypoint() []string
	// Volumes returns the directories in its volumes.
	Volumes() []string
}

// Starter is a workload that says how its containers start.
type Starter interface {
	// Starts takes the label of a container block, or "".
	Starts(container string) Start
}

// Start is what a platform gives a container.
type Start struct {
	// Sets reports whether the container gets a variable, or may get it.
	Sets func(name string) bool
	// Entrypoint is the command that replaces the image's entrypoint, "" for none.
	Entrypoint string
	// InShell says that this command runs in /bin/sh, and Ports are the numbers of the ports in the container.
	// Platforms whose own fields can't declare these may leave them out.
	InShell bool
	Ports   []int
	// Port is the value of PORT if Sets has it. PortImplied says that the platform chose it.
	Port        string
	PortImplied bool
	// ReadOnly says that the container can only write below the directories in Writable.
	ReadOnly bool
	Writable []string
	// ChecksInShell says that the container's readiness check runs in /bin/sh.
	ChecksInShell bool
}

// AnyPort is the value of PORT if the platform picks a port of the host for each task.
const AnyPort = "a port of the host"

// everywhere are the variables that container engines set.
var everywhere = []string{"HOME", "HOSTNAME", "PATH"}

// accept returns the app on its platform, with the corrections that its images need.
func (d *declaration) accept(in *providers.Instance, s *Spec) (App, diag.List) {
	p := d.platform.(AppPlatform)
	a, ds := p.Accept(in, s)
	if ds.HasErrors() {
		return nil, ds
	}
	own := *s // the app's other platform needs other corrections
	own.Containers = slices.Clone(s.Containers)
	corrected, notes := own.Task.fitImage(in, a, "", s.Ports, s.Health)
	for i := range own.Containers {
		c := &own.Containers[i]
		changed, more := c.Task.fitImage(in, a, c.Name, c.Ports, c.Health)
		corrected, notes = corrected || changed, append(notes, more...)
	}
	if corrected {
		a, ds = p.Accept(in, &own)
	}
	return a, append(ds, notes...)
}

// acceptJob is like accept.
func (d *declaration) acceptJob(in *providers.Instance, s *JobSpec) (Job, diag.List) {
	p := d.platform.(JobPlatform)
	j, ds := p.AcceptJob(in, s)
	if ds.HasErrors() {
		return nil, ds
	}
	own := *s
	corrected, notes := own.Task.fitImage(in, j, "", nil, nil)
	if corrected {
		j, ds = p.AcceptJob(in, &own)
	}
	return j, append(ds, notes...)
}

// fitting is a task with its image, as a platform starts it.
type fitting struct {
	*Task
	image     Built
	block     string // the address of image
	certain   bool   // false for a name, which may stand for another build: then nothing is corrected
	start     Start
	corrected bool
	ds        diag.List
}

// fitImage corrects a task of a workload, and warns of what it can't correct.
func (t *Task) fitImage(in *providers.Instance, w Workload, container string, ports []Port,
	health *Health) (bool, diag.List) {
	block := t.Image.V.block
	if block == "" {
		block = blockOf(in.World.Handles, t.Image.V.Ref)
	}
	image, built := in.World.Handles[block].(Built)
	starter, tells := w.(Starter)
	if !built || !tells {
		return false, nil
	}
	f := fitting{Task: t, image: image, block: block, certain: t.Image.V.block != "", start: starter.Starts(container)}
	f.shell(health)
	f.arguments()
	if f.entrypoint(w.Declared()) {
		f.writable()
		f.variables()
		f.port(ports)
	}
	return f.corrected, f.ds
}

// imageBlocks is the key among the handles that has the addresses of the image blocks.
const imageBlocks = "image blocks"

// AddBuilt lets apps find an instance by the name of its image. Its handle must be a Built.
func AddBuilt(in *providers.Instance) {
	known, _ := in.World.Handles[imageBlocks].([]string)
	in.World.Handles[imageBlocks] = append(known, string(in.Addr))
}

// blockOf returns the address of the only image block that delivers to a name, or "".
func blockOf(handles map[string]any, name string) string {
	all, _ := handles[imageBlocks].([]string)
	found := providers.Filter(all, func(address string) bool {
		image, built := handles[address].(Built)
		return built && image.Delivers(name)
	})
	if len(found) != 1 {
		return ""
	}
	return found[0]
}

// shell looks for command lines, which all platforms give to the image's /bin/sh.
func (f *fitting) shell(health *Health) {
	if !f.image.LacksShell() {
		return
	}
	warn := func(at diag.Range, consequence, remedy string) {
		f.ds = append(f.ds, diag.Warnf(at, "Command needs a shell",
			"A command line runs in /bin/sh, which no step of %s names. Without it, %s. %s, or add \"/bin/sh\" to "+
				"the programs of a take step.", f.block, consequence, remedy)...)
	}
	if f.Command.V.Line != "" || f.start.InShell {
		warn(f.Command.Place(f.Image.At), "no task starts", "Write command as a list")
	}
	if health != nil && health.Command.V != "" {
		warn(health.Command.At, "no task becomes healthy", "Check with http or port")
	} else if f.start.ChecksInShell {
		warn(f.Image.At, "no task passes its readiness check", "Check with http or port")
	}
}

// arguments looks for a list that is meant to replace the image's entrypoint, but is appended to it.
func (f *fitting) arguments() {
	own, args := f.image.Entrypoint(), f.Command.V.Args
	if f.start.Entrypoint != "" || len(own) == 0 || len(args) == 0 || path.Base(own[0]) != path.Base(args[0]) {
		return
	}
	f.ds = append(f.ds, diag.Warnf(f.Command.At, "Command repeats the entrypoint",
		"A list is appended to the entrypoint of %s, so %s gets its own name as an argument. List only further "+
			"arguments, or rename entrypoint to command in the image, so that apps can replace it.", f.block, own[0])...)
}

// writable looks for templates that a read-only root has no place for.
func (f *fitting) writable() {
	if !f.start.ReadOnly {
		return
	}
	mounts := slices.Concat(f.start.Writable, f.image.Volumes(), []string{"/dev"})
	for _, file := range f.image.Rendered() {
		if slices.ContainsFunc(mounts, func(dir string) bool { return strings.HasPrefix(file, path.Clean(dir)+"/") }) {
			continue
		}
		f.ds = append(f.ds, diag.Warnf(f.Image.At, "Template can't be written",
			"%s writes %s when it starts, but the root file system is read-only, so each task exits. Mount a "+
				"volume or a tmpfs at %s.", f.block, file, path.Dir(file))...)
	}
}

// entrypoint reports whether the image's own entrypoint runs. declared is the whole workload.
func (f *fitting) entrypoint(declared string) bool {
	files, line := f.image.Rendered(), f.Command.V.Line
	if f.start.Entrypoint == "" || strings.Contains(f.start.Entrypoint, f.image.Renderer()) {
		return true
	}
	if len(files) == 0 {
		return false
	}
	if f.certain && slices.ContainsFunc(files, func(file string) bool { return needsRendered(line, file, declared) }) {
		f.Command.V.Line = "exec " + f.image.Renderer() + " -- /bin/sh -c " + steps.Quote(line)
		f.corrected = true
		return true
	}
	f.ds = append(f.ds, diag.Warnf(f.Command.Place(f.Image.At), "Templates aren't rendered",
		"The task starts without the entrypoint of %s, so nothing writes %s. To render the templates, put this "+
			"before the program:\n    %s --", f.block, strings.Join(files, ", "), f.image.Renderer())...)
	return false
}

// needsRendered reports whether a command line reads a file that only a template can write: images have
// nothing below /run, a single command doesn't write it first, and no volume is mounted there.
func needsRendered(line, file, declared string) bool {
	dir := path.Dir(file)
	return strings.HasPrefix(file, "/run/") && strings.Contains(line, file) &&
		!strings.ContainsAny(strings.TrimSpace(line), ";&|>`(\n") &&
		strings.Count(declared, dir) == strings.Count(line, dir)
}

func (f *fitting) variables() {
	unset := slices.DeleteFunc(f.image.Required(), func(name string) bool {
		return f.start.Sets(name) || slices.Contains(everywhere, name)
	})
	if len(unset) > 0 {
		f.ds = append(f.ds, diag.Warnf(f.Env.Place(f.Image.At), "Required variable isn't set",
			"The templates of %s need %s. Without a value, each task exits with status 78. Set it in env, or give "+
				"it a default in the template block.", f.block, strings.Join(unset, ", "))...)
	}
}

// port looks for a port of the container on which the image's app won't listen.
func (f *fitting) port(ports []Port) {
	if len(ports) == 0 {
		f.certain = false // the app's own fields may also have the variables
		for _, number := range f.start.Ports {
			ports = append(ports, Port{Container: providers.Attr[int]{V: number, Set: number != 0, At: f.Image.At}})
		}
	}
	if len(ports) == 0 {
		return
	}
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

// portVariable matches the use of a variable with a port that the platform has chosen, other than PORT.
var portVariable = regexp.MustCompile(`\$[{(]?(PORT[S\d_]|ENDPOINT_|EP_)`)

// chosenPort is for a first port without a number in the container. The app must learn that number from a variable.
func (f *fitting) chosenPort(ports []Port) {
	settings := f.image.Settings() + " " + f.start.Entrypoint + " " + f.settings()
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
	if f.names(want.V) {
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
	case ownProgram && f.start.PortImplied && isPort(f.start.Port) && !declared && mayListen(ports[0]):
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
	notDigit := func(r rune) bool { return r < '0' || r > '9' }
	numbers := strings.FieldsFunc(f.settings(), notDigit)
	return f.image.Names(port) || slices.Contains(numbers, strconv.Itoa(port))
}

// settings returns the text of the task's command and variables.
func (f *fitting) settings() string {
	texts := slices.Concat(f.Command.V.Args, []string{f.Command.V.Line}, slices.Collect(maps.Values(f.Env.V.Values)))
	return strings.Join(texts, " ")
}
