package minimal

import (
	"fmt"
	"path"

	"github.com/clusterform/clusterform/images/entrypoint"
)

// hasRenderer reports whether our entrypoint is the static program.
func (t *tree) hasRenderer() bool {
	n, _ := t.lookup(entrypoint.ProgramPath, true)
	return n != nil && n.content != nil && n.content.elf != nil
}

// startup follows what our entrypoint needs before the app.
func (c *chain) startup() {
	c.command(entrypoint.ProgramPath, "The entrypoint", Error)
	if !c.t.hasRenderer() && c.t.exists(entrypoint.ProgramPath) {
		for _, name := range entrypoint.ScriptTools { // a shell may have them built in
			c.command(name, "A program that renders the templates", Warning)
		}
	}
	spec, _ := entrypoint.Decode([]byte(c.t.config.Config.Labels[entrypoint.Label])) // older images have none
	for _, command := range spec.Before {
		c.command(command[0], "A command before the app", Error)
		c.script(command)
	}
	c.targets(spec)
}

// targets finds the templates that the image's user can't render. The entrypoint makes missing directories, and renames
// a new file over the target.
func (c *chain) targets(spec entrypoint.Spec) {
	for _, t := range spec.Templates {
		dir := path.Dir(t.Target)
		nearest, _ := c.t.lookup(dir, true)
		for p := dir; nearest == nil; {
			p = path.Dir(p)
			nearest, _ = c.t.lookup(p, true)
		}
		old, _ := c.t.lookup(t.Target, false)
		owns := func(n *node) bool { return !c.user.known || c.user.uid == 0 || c.user.uid == n.uid }
		guarded := old != nil && nearest.mode&0o1000 != 0 && !owns(old) && !owns(nearest)
		if guarded || !c.user.may(nearest, 2) || !c.user.may(nearest, 1) || c.closed(nearest) != nil {
			c.out = append(c.out, Finding{Rule: "template", Kind: Missing, Severity: Error, Path: t.Target,
				Why: fmt.Sprintf("The user %s can't write this file of the template %q: %s has the mode %04o and the "+
					"owner %d:%d.", c.user, t.Name, nearest.path(), nearest.mode, nearest.uid, nearest.gid),
				Do: fmt.Sprintf("Render it into a directory of its own, such as /run/app, or add directory %q "+
					"{ owner = %q }.", dir, c.user.name)})
		}
	}
}
