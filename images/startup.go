package images

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/containerd/platforms"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/plan/diag"
)

// This file decides whether an image gets our entrypoint, and what that does.

// asksForEntrypoint reports whether the recipe has something that only our entrypoint does.
func (r *Recipe) asksForEntrypoint() bool {
	s := r.Startup
	return len(r.Templates)+len(s.Arguments)+len(s.Variables)+len(s.Before) > 0 || s.Init != nil && *s.Init
}

// setsApp reports whether the recipe names what its containers start. Such an image gets an init by default.
func (r *Recipe) setsApp() bool { return len(r.Config.Entrypoint)+len(r.Config.Command) > 0 }

// addEntrypoint puts our entrypoint before the app, if the recipe needs it or the base has it. inherited says that the
// base has it.
func (g *Graph) addEntrypoint(r *Recipe, b *built, inherited bool) error {
	c := &b.config.Config
	label, listed := c.Labels[entrypoint.Label]
	_, unsupported := entrypoint.Binary(entrypoint.Spec{}, platforms.FormatAll(b.platform))
	wantsInit := r.setsApp() && unsupported == nil && r.Startup.NeedsInit(appOf(c.Entrypoint, c.Cmd))
	if !inherited && !wantsInit && !r.asksForEntrypoint() {
		return nil
	}
	c.Entrypoint = entrypoint.Command(appOf(c.Entrypoint, nil)...)
	if inherited && !listed {
		if !r.asksForEntrypoint() {
			return nil
		}
		return diag.Errorf(r.At, "Unsuitable base", "%s has templates, but an older clusterform built it without "+
			"listing them. Rebuild it to add templates.", r.Final().From)
	}
	var all entrypoint.Spec
	if listed {
		var err error
		if all, err = entrypoint.Decode([]byte(label)); err != nil {
			return diag.Errorf(r.At, "Unsuitable base", "The templates of %s are invalid: %v.", r.Final().From, err)
		}
	}
	all.Startup = r.StartupAfter(all.Startup)
	own, err := g.findTemplates(r, b)
	if err != nil {
		return err
	}
	all.Templates = slices.DeleteFunc(all.Templates, func(base entrypoint.Template) bool {
		return slices.ContainsFunc(own, func(t placedTemplate) bool { return t.Name == base.Name })
	})
	for _, t := range own {
		all.Templates = append(all.Templates, t.spec())
	}
	text, err := all.Encode()
	if err != nil {
		return placedList(err, r.At)
	}
	if inherited && own == nil && bytes.Equal(text, []byte(label)) {
		return nil
	}
	if c.Labels == nil {
		c.Labels = map[string]string{}
	}
	c.Labels[entrypoint.Label] = string(text)
	return g.writeEntrypoint(r, b, all, own)
}

// StartupAfter adds the recipe's Startup to that of its base. As in a Dockerfile, another entrypoint replaces the steps
// before the base's app.
func (r *Recipe) StartupAfter(base rules.Startup) rules.Startup {
	own := r.Startup
	if r.Config.Entrypoint != nil {
		base.Waits, base.Before = nil, nil
	}
	base.Variables = slices.DeleteFunc(slices.Clone(base.Variables), func(v Variable) bool {
		return slices.ContainsFunc(own.Variables, func(other Variable) bool { return other.Name == v.Name })
	})
	return rules.Startup{Init: cmp.Or(own.Init, base.Init), Arguments: slices.Concat(base.Arguments, own.Arguments),
		Variables: slices.Concat(base.Variables, own.Variables), Waits: slices.Concat(base.Waits, own.Waits),
		Before: slices.Concat(base.Before, own.Before)}
}

// spec returns what the recipe alone asks of the entrypoint, before the files of its templates are found.
func (r *Recipe) spec() entrypoint.Spec {
	out := entrypoint.Spec{Startup: r.Startup}
	for _, t := range r.Templates {
		out.Templates = append(out.Templates, t.alone().spec())
	}
	return out
}
