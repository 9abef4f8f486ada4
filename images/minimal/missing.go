package minimal

import (
	"archive/tar"
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/entrypoint"
)

// defaultPath is where runtimes look for a program when the image sets no PATH.
const defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// chain follows what the image starts: from the entrypoint through interpreters
// and libraries to everything that must be there.
type chain struct {
	t       *tree
	user    user
	out     []Finding
	reached map[*node]bool
	// optional are the plugins of runtimes that were reached.
	optional map[*node]bool
	followed map[*node]bool // objects whose runtimes were followed
	all      []dependent    // every ELF file of the image, in the order of paths
	byName   map[string][]string
	named    map[string][]dependent // the same by name, also by those of links
}

// dependent is an object at its place.
type dependent struct {
	path   string
	node   *node
	object *object
}

func (t *tree) missing() []Finding {
	c := &chain{t: t, reached: map[*node]bool{}, optional: map[*node]bool{}, followed: map[*node]bool{}}
	c.user, c.out = t.user()
	config := t.config.Config
	argv := slices.Concat(config.Entrypoint, config.Cmd)
	if len(argv) > 1 && argv[0] == entrypoint.ProgramPath {
		argv = argv[2:]
		c.startup()
	}
	switch {
	case len(argv) == 0 || argv[0] == "":
		c.add(Warning, "program", "", "The image has no entrypoint or command: containers need a program on their command line.", "Set the entrypoint or the command.")
	default:
		c.command(argv[0], "The entrypoint", Error)
		c.arguments(argv)
		c.script(argv)
	}
	c.healthCheck()
	c.preloaded()
	c.volumes()
	found := slices.Concat(c.data(), c.misplacedAuthorities(), t.dangling())
	c.unreached()
	return slices.Concat(c.out, found)
}

func (c *chain) add(s Severity, rule, p, why, do string) {
	f := Finding{Rule: rule, Kind: Missing, Severity: s, Path: p, Why: why, Do: do}
	if n, _ := c.t.lookup(p, false); n != nil && p != "" {
		f.Layer = n.layer
	}
	if !slices.Contains(c.out, f) {
		c.out = append(c.out, f)
	}
}

// arguments looks at what stands after the program: a shell's script, and files
// of the image that can be run.
func (c *chain) arguments(argv []string) {
	if slices.Contains([]string{"sh", "bash", "dash", "ash"}, path.Base(argv[0])) && len(argv) > 2 && argv[1] == "-c" {
		words := strings.Fields(argv[2])
		if len(words) > 0 && words[0] == "exec" {
			words = words[1:]
		}
		if len(words) > 0 && path.IsAbs(words[0]) && !strings.ContainsAny(words[0], "$`\"'*?;&|<>(){}") {
			c.command(words[0], "The program that the entrypoint's shell starts", Error)
		}
		return
	}
	if i := slices.Index(argv, "--"); i > 0 && i+1 < len(argv) {
		// Programs that prepare the start and then become the app take its command after --: tini,
		// dumb-init and gosu.
		c.command(argv[i+1], "The program that the entrypoint starts", Error)
	}
	for _, a := range argv[1:] {
		if n, _ := c.t.lookup(a, true); path.IsAbs(a) && n != nil && !c.reached[n] && n.content != nil && n.mode&0o111 != 0 && (n.content.elf != nil || n.content.script != "") {
			c.run(n, a, Warning, 0)
		}
	}
}

// command finds a program as a runtime does and follows it.
func (c *chain) command(name, what string, s Severity) {
	if name == entrypoint.ProgramPath && c.t.hasRenderer() || strings.Contains(name, "${") {
		return // our entrypoint names files but needs none, and a variable is only known at the start
	}
	p := c.which(name)
	n, stopped := (*node)(nil), ""
	if p != "" {
		n, stopped = c.t.lookup(p, true)
	}
	switch {
	case p == "":
		c.add(s, "program", name, fmt.Sprintf("%s is %s, which isn't in any directory of PATH (%s).%s", what, name, c.path(), c.elsewhere(name)), "Copy it into the final stage, or correct the name.")
	case n == nil && stopped != path.Clean(p):
		c.add(s, "program", p, fmt.Sprintf("%s is %s, a link to %s, which isn't in the image.", what, p, stopped), "Copy what the link points to, too.")
	case n == nil:
		c.add(s, "program", p, fmt.Sprintf("%s is %s, which is not in the image.%s", what, p, c.elsewhere(name)), "Copy it into the final stage, or correct the path.")
	case n.content == nil:
		c.add(s, "program", p, fmt.Sprintf("%s is %s, which is not a file.", what, p), "Name the program in it.")
	default:
		if dir := c.closed(n); dir != nil {
			c.add(s, "program", p, fmt.Sprintf("%s is %s, but the user %s can't enter %s (mode %04o, owner %d:%d).", what, p, c.user, dir.path(), dir.mode, dir.uid, dir.gid), "Move the app, or set the mode of the directory to 0755.")
		}
		if !c.user.may(n, 1) {
			c.add(s, "program", p, fmt.Sprintf("%s is %s, which the user %s can't execute (mode %04o, owner %d:%d).", what, p, c.user, n.mode, n.uid, n.gid), "Copy it with mode = \"0755\".")
		}
		c.run(n, p, s, 0)
	}
}

// which is the path of a program; empty when PATH does not lead to one.
func (c *chain) which(name string) string {
	if strings.Contains(name, "/") {
		if path.IsAbs(name) {
			return name
		}
		return path.Join("/", c.t.config.Config.WorkingDir, name)
	}
	for dir := range strings.SplitSeq(c.path(), ":") {
		p := path.Join("/", dir, name)
		if n, _ := c.t.lookup(p, true); n != nil && n.content != nil && n.mode&0o111 != 0 {
			return p
		}
	}
	return ""
}

func (c *chain) path() string { return cmp.Or(c.t.env("PATH"), defaultPath) }

// elsewhere says where files of the same name are.
func (c *chain) elsewhere(name string) string {
	if c.byName == nil {
		c.byName = map[string][]string{}
		c.t.root.walk(func(p string, n *node) {
			if n.content != nil {
				c.byName[n.name] = append(c.byName[n.name], p)
			}
		})
	}
	found := c.byName[path.Base(name)]
	if len(found) == 0 {
		return ""
	}
	return fmt.Sprintf(" There is %s.", strings.Join(found[:min(3, len(found))], ", "))
}

// closed is the first directory on the way to a file that the user may not enter.
func (c *chain) closed(n *node) *node {
	var found *node
	for d := n.parent; d != nil; d = d.parent {
		if !c.user.may(d, 1) {
			found = d
		}
	}
	return found
}

// run follows what the kernel needs to run a file.
func (c *chain) run(n *node, p string, s Severity, depth int) {
	c.reached[n] = true
	switch script := n.content.script; {
	case n.content.elf != nil:
		c.program(dependent{p, n, n.content.elf}, s)
	case script == "":
		c.add(s, "program", p, fmt.Sprintf("%s is neither an ELF program nor a script that begins with \"#!\", so that the kernel can't run it.", p), "Begin the script with its interpreter, such as #!/bin/sh, or add the interpreter to the entrypoint.")
	case strings.HasSuffix(script, "\r"):
		c.add(s, "script-interpreter", p, fmt.Sprintf("The first line of %s ends with a carriage return, which the kernel reads as part of the interpreter's name.", p), "Write the file with Unix line ends.")
	case depth < 4: // the kernel's own limit for scripts of scripts
		c.interpreter(strings.Fields(script), p, s, depth)
	}
}

func (c *chain) interpreter(words []string, script string, s Severity, depth int) {
	if len(words) == 0 {
		return
	}
	const do = "Install the interpreter in the final stage, or start from an image that has it."
	n, _ := c.t.lookup(words[0], true)
	if n == nil || n.content == nil {
		c.add(s, "script-interpreter", script, fmt.Sprintf("%s is a script for %s, which isn't in the image.%s", script, words[0], c.elsewhere(words[0])), do)
		return
	}
	c.run(n, words[0], s, depth+1)
	if path.Base(words[0]) != "env" {
		return
	}
	for _, w := range words[1:] {
		if strings.HasPrefix(w, "-") || strings.Contains(w, "=") {
			continue
		}
		if p := c.which(w); p == "" {
			c.add(s, "script-interpreter", script, fmt.Sprintf("%s is a script for %s, which isn't in any directory of PATH (%s).%s", script, w, c.path(), c.elsewhere(w)), do)
		} else if n, _ := c.t.lookup(p, true); n != nil {
			c.run(n, p, s, depth+1)
		}
		return
	}
}

// program follows an ELF program: its machine, its loader, its libraries.
func (c *chain) program(d dependent, s Severity) {
	if arch := c.t.config.Architecture; !d.object.runsOn(arch) {
		c.add(s, "architecture", d.path, fmt.Sprintf("The image is for %s, but this program is for %s.", arch, d.object.architecture()), "Build it for the platform of the image, which stages get as TARGETARCH.")
		return
	}
	musl := strings.Contains(d.object.Interp, "ld-musl")
	if d.object.Interp != "" {
		n, stopped := c.t.lookup(d.object.Interp, true)
		if n == nil {
			why := fmt.Sprintf("Its dynamic loader %s isn't in the image (%s). The kernel then reports \"no such file or directory\" for the program itself.", d.object.Interp, stopped)
			switch {
			case musl && c.t.anyFile("/lib64/ld-linux-x86-64.so.2", "/lib/ld-linux-aarch64.so.1"):
				why += " It was built for musl (Alpine), but the image has glibc."
			case !musl && c.t.anyMusl():
				why += " It was built for glibc, but the image has musl (Alpine)."
			}
			c.add(s, "interpreter", d.path, why, "Link it statically (CGO_ENABLED=0 in Go, -static in C), copy the loader and the libraries, or build it on the base that it runs on.")
		} else {
			c.reached[n] = true
		}
	}
	for _, m := range c.libraries(d) {
		c.add(s, m.rule, m.path, m.why, m.do)
	}
	c.runtimes(s)
}

// preloaded looks for the libraries in LD_PRELOAD. glibc starts a program without those that are missing.
func (c *chain) preloaded() {
	for name := range strings.FieldsSeq(strings.ReplaceAll(c.t.env("LD_PRELOAD"), ":", " ")) {
		found := slices.ContainsFunc(c.objects(), func(d dependent) bool { return c.library(name, d.object) != nil })
		if path.IsAbs(name) && !strings.Contains(name, "$") {
			found = c.t.exists(name)
		}
		if !found {
			c.add(Warning, "library", name, fmt.Sprintf("LD_PRELOAD names %s, which isn't in the image.", name),
				"Add the library to paths or packages of a take step, or remove it from the variable.")
		}
	}
}

func (t *tree) anyFile(paths ...string) bool { return slices.ContainsFunc(paths, t.exists) }

func (t *tree) anyMusl() bool {
	lib, _ := t.lookup("/lib", true)
	return lib != nil && slices.ContainsFunc(sortedNames(lib), func(n string) bool { return strings.HasPrefix(n, "ld-musl-") })
}

// objects lists the ELF files of the image.
func (c *chain) objects() []dependent {
	if c.all == nil {
		c.t.root.walk(func(p string, n *node) {
			if n.content != nil && n.content.elf != nil {
				c.all = append(c.all, dependent{p, n, n.content.elf})
			}
		})
	}
	return c.all
}

// unreached looks at programs and libraries that the entrypoint doesn't lead to, as far as files
// tell, such as a plugin or a tool that a script calls. Each thing that they lack gives one note.
func (c *chain) unreached() {
	type missed struct {
		lack
		who []string
	}
	var order []string
	byKey := map[string]*missed{}
	for _, d := range c.objects() {
		if c.reached[d.node] || c.optional[d.node] || !d.object.runsOn(c.t.config.Architecture) {
			continue
		}
		for _, m := range c.direct(d) {
			if byKey[m.key] == nil {
				byKey[m.key] = &missed{lack: m}
				order = append(order, m.key)
			}
			byKey[m.key].who = append(byKey[m.key].who, d.path)
		}
	}
	slices.Sort(order)
	for _, k := range order {
		m := byKey[k]
		why := m.why
		if len(m.who) > 1 {
			why += fmt.Sprintf(" So do %d other files, such as %s.", len(m.who)-1, m.who[1])
		}
		n, _ := c.t.lookup(m.who[0], false)
		c.out = append(c.out, Finding{Rule: m.rule, Kind: Missing, Severity: Note, Path: m.who[0], Layer: n.layer, Files: len(m.who), Why: why + " The entrypoint doesn't run it.", Do: "Remove the file, or add what it needs."})
	}
}

// risks are files that help an attacker or show a secret.
func (t *tree) risks() []Finding {
	var out []Finding
	writable, setuid, capable := groups{}, groups{}, groups{}
	t.root.walk(func(p string, n *node) {
		if n.typ != tar.TypeReg && n.typ != tar.TypeDir {
			return
		}
		runs := n.typ == tar.TypeReg && n.mode&0o111 != 0
		switch {
		case runs && n.mode&0o6000 != 0 && !t.ignores("setuid", p):
			setuid.add(n.layer, p, 0)
		case runs && n.caps != "" && !t.ignores("setuid", p):
			capable.add(n.layer, p, 0)
		case n.mode&0o002 != 0 && n.mode&0o1000 == 0 && !t.ignores("world-writable", p) && !t.opened(p):
			writable.add(n.layer, p, 0)
		}
		if n.typ != tar.TypeReg || n.content.size == 0 {
			return
		}
		if f, is := t.credentialIn(p, n.layer, n.content.secret); is {
			f.Why, f.Do = f.Why+", which everybody who pulls the image can read.", useSecretMount
			out = append(out, f)
		}
	})
	for _, h := range t.hidden {
		if f, is := t.credentialIn(h.path, h.layer, h.secret); is {
			f.Why += fmt.Sprintf(". Layer %d deletes it, but everybody who pulls the image can still read it in "+
				"layer %d.", h.by, h.layer)
			f.Do = "Use a secret mount in the step, and replace the secret."
			out = append(out, f)
		}
	}
	const do = "Delete it, or remove the privilege (chmod ug-s, setcap -r) in the step that installs it; an app that doesn't switch users doesn't need it. The option no_new_privileges of the runtime disables all of them."
	for _, g := range setuid.sorted() {
		out = append(out, t.finding("setuid", Risk, Warning, g, "It always runs with the privileges of its owner or group.", do))
	}
	for _, g := range capable.sorted() {
		out = append(out, t.finding("setuid", Risk, Warning, g, "It has file capabilities: it gives privileges to whoever starts it.", do))
	}
	for _, g := range writable.sorted() {
		out = append(out, t.finding("world-writable", Risk, Warning, g, "Every user in the container can change it.", "Change its owner to the user that writes there, and its mode."))
	}
	return out
}
