package minimal

import (
	"archive/tar"
	"fmt"
	"path"
	"slices"
	"strings"
)

// lack is something that an object needs and that the image does not have.
type lack struct {
	key, rule, path, why, do string
}

// muslOwn are the beginnings of library names that musl's loader answers for
// itself (musl, ldso/dynlink.c).
var muslOwn = []string{"libc.", "libpthread.", "librt.", "libm.", "libdl.", "libutil.", "libxnet."}

// InMusl reports whether musl's loader contains the library with this name.
func InMusl(name string) bool {
	return slices.ContainsFunc(muslOwn, func(p string) bool { return strings.HasPrefix(name, p) })
}

// libraries follows the shared libraries of a program, and returns what is missing.
func (c *chain) libraries(program dependent) []lack {
	var out []lack
	queue, told := []dependent{program}, map[string]bool{}
	for len(queue) > 0 {
		at := queue[0]
		queue = queue[1:]
		for _, m := range c.lacks(at, path.Base(program.object.Interp)) {
			if m.rule != "library" || !told[m.key] {
				out = append(out, m)
			}
			told[m.key] = true
		}
		for _, name := range at.object.Needed {
			if lib := c.library(name, at.object); lib != nil && !c.reached[lib.node] {
				c.reached[lib.node] = true
				queue = append(queue, *lib)
			}
		}
	}
	return out
}

// direct returns what an object itself needs and the image doesn't have.
func (c *chain) direct(d dependent) []lack {
	i := d.object.Interp
	if i == "" || c.t.exists(i) {
		return c.lacks(d, "")
	}
	return append([]lack{{key: "interpreter " + i, rule: "interpreter", why: fmt.Sprintf("Its loader %s isn't in the image.", i)}}, c.lacks(d, path.Base(i))...)
}

// lacks returns the libraries of an object that are missing or too old. The loader is also a
// library, but is reported elsewhere.
func (c *chain) lacks(d dependent, loader string) []lack {
	musl := strings.Contains(d.object.Interp, "ld-musl") || c.t.anyMusl()
	var out []lack
	for _, name := range d.object.Needed {
		if name == loader || musl && InMusl(name) {
			continue
		}
		lib := c.library(name, d.object)
		if lib == nil {
			out = append(out, lack{key: "library " + name, rule: "library", path: d.path,
				why: fmt.Sprintf("It needs the shared library %s, which isn't in the image.", name),
				do:  "Copy the program with a take step, install the library's package in the final stage, or link the program statically."})
		} else if m, ok := old(name, lib.node, d); ok && !musl {
			out = append(out, m)
		}
	}
	return out
}

// library finds a library for the machine of an object, wherever it is: which directories are
// searched depends on the loader, its configuration and the environment.
func (c *chain) library(name string, o *object) *dependent {
	if c.named == nil {
		c.named = map[string][]dependent{}
		for _, d := range c.objects() {
			c.named[path.Base(d.path)] = append(c.named[path.Base(d.path)], d)
		}
		c.t.root.walk(func(p string, n *node) {
			if n.typ != tar.TypeSymlink {
				return
			}
			if to, _ := c.t.lookup(p, true); to != nil && to.content != nil && to.content.elf != nil {
				c.named[n.name] = append(c.named[n.name], dependent{to.path(), to, to.content.elf})
			}
		})
	}
	for _, d := range c.named[path.Base(name)] {
		if d.object.Machine == o.Machine && d.object.Class == o.Class {
			return &d
		}
	}
	return nil
}

// old reports a library without the symbol versions that an object was linked
// with: it comes from an older release than the one that the program was built on.
func old(name string, n *node, d dependent) (lack, bool) {
	o := n.content.elf
	if len(o.Versions) == 0 {
		return lack{}, false // the loader doesn't compare versions then
	}
	var lacks []string
	for _, v := range d.object.Wants[name] {
		if !o.Versions[v] {
			lacks = append(lacks, v)
		}
	}
	if len(lacks) == 0 {
		return lack{}, false
	}
	slices.Sort(lacks)
	return lack{key: "version " + name + " " + lacks[0], rule: "library-version", path: d.path,
		why: fmt.Sprintf("It was linked with a newer %s: %s in the image lacks %s, so that the program can't start.", name, n.path(), strings.Join(lacks, ", ")),
		do:  "Build it on the release of the final stage's base or an older one, or link it statically."}, true
}
