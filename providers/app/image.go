package app

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// This file compares a task with the image block that it runs. The findings are warnings, because base
// images and plugins of platforms also set variables. A correction replaces the tasks, so it's only made
// if they can't work without it.

// Built is the handle of an image block.
type Built interface {
	Start() ImageStart
	// Delivers reports whether a name is one of its tags, or a digest in their repositories.
	Delivers(name string) bool
	// Platforms returns those that it is built for, such as linux/amd64; nil if they are unknown.
	Platforms(lanes map[string]plan.Facts) []string
	// IsOCI reports whether its manifest has OCI's format.
	IsOCI() bool
	// Allows reports whether its argument allow has a word.
	Allows(word string) bool
}

// ImageStart is what an image block and its bases in the configuration give a container.
type ImageStart struct {
	Entrypoint, Command []string
	Env                 map[string]string
	// Exposed has the numbers of ports, and Volumes has directories.
	Exposed, Volumes []string
	// Files has the texts that its steps write.
	Files []string
	// LacksShell says that it begins without /bin/sh, and that no step seems to add it.
	LacksShell bool

	// Templates has the texts of its templates, and Rendered the files that they become.
	Templates, Rendered []string
	// Defaults has each variable that a template uses. A container exits at its start without the Required ones.
	Defaults map[string]string
	Required []string
	// Renderer is the program that renders the templates, and then becomes the program after "--".
	Renderer string
}

// Definition is a workload in the form of a platform, or of an export.
type Definition interface{ Declared() string }

// Start is what a platform gives a container.
type Start struct {
	// Sets reports whether the container gets a variable, or may get it.
	Sets func(name string) bool
	// Entrypoint is the command that replaces the image's entrypoint, "" for none.
	Entrypoint string
	// InShell says that this command runs in /bin/sh.
	InShell bool
	// Args replace the image's command.
	Args []string
	// Ports are those that the platform's own fields declare.
	Ports []Port
	// Env has the values of variables, as far as they are known. PortImplied says that the platform chose PORT.
	Env         map[string]string
	PortImplied bool
	// ReadOnly says that the container can only write below the directories in Writable.
	ReadOnly bool
	Writable []string
	// ChecksInShell says that a health or readiness check of the container runs in /bin/sh.
	ChecksInShell bool
	// Hostname and SearchDomains are empty unless the app sets them.
	Hostname      string
	SearchDomains []string
	// HostNetwork says that it uses the network of its host.
	HostNetwork bool
}

// TaskAddress stands for the task's own address in Start.Env.
const TaskAddress = "pod"

// Words returns the items of a list in JSON as text.
func Words(list any) []string {
	items, _ := list.([]any)
	return providers.Map(items, func(item any) string { return fmt.Sprint(item) })
}

// AnyPort is the value of a variable such as PORT if the platform picks a port of the host for each task.
const AnyPort = "a port of the host"

// everywhere are the variables that container engines set.
var everywhere = []string{"HOME", "HOSTNAME", "PATH"}

// accept returns the app on its platform, with the corrections that its images need.
func (d *Declaration) accept(in *providers.Instance, s *Spec) (App, diag.List) {
	p := d.Platform.(AppPlatform)
	a, ds := p.Accept(in, s)
	if ds.HasErrors() {
		return nil, ds
	}
	own, corrected, notes := s.fitImages(in, a)
	if corrected {
		a, ds = p.Accept(in, own)
	}
	return a, append(ds, notes...)
}

// fitImages is fitImage for all containers. It corrects a copy: the app's other platform needs other corrections.
func (s *Spec) fitImages(in *providers.Instance, w Definition) (*Spec, bool, diag.List) {
	own := *s
	own.Containers = slices.Clone(s.Containers)
	corrected, notes := own.Task.fitImage(in, w, "", s.Ports, s.Health)
	for i := range own.Containers {
		c := &own.Containers[i]
		changed, more := c.Task.fitImage(in, w, c.Name, c.Ports, c.Health)
		corrected, notes = corrected || changed, append(notes, more...)
	}
	return &own, corrected, notes
}

// acceptJob is like accept.
func (d *Declaration) acceptJob(in *providers.Instance, s *JobSpec) (Job, diag.List) {
	p := d.Platform.(JobPlatform)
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
	image     ImageStart
	block     string // the address of image
	certain   bool   // false for a name, which may stand for another build: then nothing is corrected
	start     Start
	corrected bool
	ds        diag.List
}

// fitImage corrects a task of a workload, and warns of what it can't correct.
func (t *Task) fitImage(in *providers.Instance, w Definition, container string, ports []Port,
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
	f := fitting{Task: t, image: image.Start(), block: block, certain: t.Image.V.block != "",
		start: starter.Starts(container)}
	f.shell(health)
	f.arguments()
	runsImage := f.entrypoint(w.Declared())
	if runsImage {
		f.writable()
		f.variables()
	}
	f.ports(ports, runsImage)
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
	if !f.image.LacksShell {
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
		warn(f.Image.At, "no task passes its health or readiness check", "Check with http or port")
	}
}

// arguments looks for a list that is meant to replace the image's entrypoint, but is appended to it.
func (f *fitting) arguments() {
	own, args := f.image.Entrypoint, f.start.Args
	if f.start.Entrypoint != "" || len(own) == 0 || len(args) == 0 || path.Base(own[0]) != path.Base(args[0]) {
		return
	}
	f.ds = append(f.ds, diag.Warnf(f.Command.Place(f.Image.At), "Command repeats the entrypoint",
		"A list is appended to the entrypoint of %s, so %s gets its own name as an argument. List only further "+
			"arguments, or rename entrypoint to command in the image, so that apps can replace it.", f.block, own[0])...)
}

// writable looks for templates that a read-only root has no place for.
func (f *fitting) writable() {
	if !f.start.ReadOnly {
		return
	}
	mounts := slices.Concat(f.start.Writable, f.image.Volumes, []string{"/dev"})
	for _, file := range f.image.Rendered {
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
	files, line := f.image.Rendered, f.Command.V.Line
	if f.start.Entrypoint == "" || strings.Contains(strings.Join(f.argv(), " "), f.image.Renderer) {
		return true
	}
	if len(files) == 0 {
		return false
	}
	if f.certain && slices.ContainsFunc(files, func(file string) bool { return needsRendered(line, file, declared) }) {
		f.Command.V.Line = "exec " + f.image.Renderer + " -- /bin/sh -c " + steps.Quote(line)
		f.corrected = true
		return true
	}
	f.ds = append(f.ds, diag.Warnf(f.Command.Place(f.Image.At), "Templates aren't rendered",
		"The task starts without the entrypoint of %s, so nothing writes %s. To render the templates, put this "+
			"before the program:\n    %s --", f.block, strings.Join(files, ", "), f.image.Renderer)...)
	return false
}

// needsRendered reports whether a command line reads a file that only a template can write: images have
// nothing below /run, a single command doesn't write it first, and no volume is mounted there.
func needsRendered(line, file, declared string) bool {
	dir := path.Dir(file)
	// An option of nginx ends with a semicolon.
	line = strings.NewReplacer(`;'`, "", `;"`, "").Replace(line)
	return strings.HasPrefix(file, "/run/") && strings.Contains(line, file) &&
		!strings.ContainsAny(strings.TrimSpace(line), ";&|>`(\n") &&
		strings.Count(declared, dir) == strings.Count(line, dir)
}

func (f *fitting) variables() {
	unset := slices.DeleteFunc(slices.Clone(f.image.Required), func(name string) bool {
		return f.start.Sets(name) || f.start.Sets(name+"_FILE") || slices.Contains(everywhere, name)
	})
	if len(unset) > 0 {
		f.ds = append(f.ds, diag.Warnf(f.Env.Place(f.Image.At), "Required variable isn't set",
			"%s needs %s. Without a value, each task exits with status 78. Set it in env, or give "+
				"it a default in the image.", f.block, strings.Join(unset, ", "))...)
	}
}

// Start returns what the platform gives the first container, as far as it tells.
func (r Resource) Start() Start {
	if s, tells := r.App.(Starter); tells {
		return s.Starts("")
	}
	return Start{}
}
