package images

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// Used are the stages that the image is made of, in the order of their
// declaration: what the final stage refers to, and what that refers to.
func (r *Recipe) Used() []*Stage {
	used := map[*Stage]bool{}
	var mark func(*Stage)
	mark = func(s *Stage) {
		if s == nil || used[s] {
			return
		}
		used[s] = true
		for _, o := range r.origins(s) {
			if o.Kind == FromStage {
				mark(r.Stage(o.Name))
			}
		}
	}
	mark(r.Final())
	return slices.DeleteFunc(slices.Clone(r.Stages), func(s *Stage) bool { return !used[s] })
}

// origins are everything a stage takes something from, for the final one with that of envsubst and
// the named contexts of a Dockerfile.
func (r *Recipe) origins(s *Stage) []Origin {
	out := []Origin{s.From}
	for _, st := range s.Steps {
		if st.Copy != nil {
			out = append(out, st.Copy.From)
			continue
		}
		for _, m := range st.Run.Mounts {
			if m.From != nil {
				out = append(out, *m.From)
			}
		}
	}
	if s == r.Final() && r.Envsubst != nil && r.Envsubst.From != nil {
		out = append(out, *r.Envsubst.From)
	}
	if d := r.Dockerfile; d != nil {
		for _, name := range slices.Sorted(maps.Keys(d.Contexts)) {
			out = append(out, d.Contexts[name])
		}
	}
	return out
}

// Steps are those of the used stages.
func (r *Recipe) Steps() (out []Step) {
	for _, s := range r.Used() {
		out = append(out, s.Steps...)
	}
	return out
}

// sources are the origins of one kind in the used stages.
func (r *Recipe) sources(kind OriginKind) (out []Origin) {
	for _, s := range r.Used() {
		out = append(out, r.origins(s)...)
	}
	return slices.DeleteFunc(out, func(o Origin) bool { return o.Kind != kind })
}

// Paths are the patterns of files of the context that the image is made of; whole
// says that all of them are.
func (r *Recipe) Paths() (patterns []string, whole bool) {
	if r.Context == nil {
		return nil, false
	}
	if r.Dockerfile != nil {
		return nil, true
	}
	add := func(o Origin, sources ...string) {
		if o.Kind == FromContext {
			patterns = append(patterns, sources...)
		}
	}
	for _, st := range r.Steps() {
		if st.Copy != nil {
			add(st.Copy.From, st.Copy.Sources...)
			continue
		}
		for _, m := range st.Run.Mounts {
			if m.From != nil {
				add(*m.From, m.Source)
			}
		}
	}
	slices.Sort(patterns)
	return slices.Compact(patterns), slices.ContainsFunc(patterns, func(p string) bool { return Clean(p) == "." })
}

// Reads is Paths, but for a Dockerfile it has only the files that its steps name. Their builder gets all.
func (r *Recipe) Reads() (patterns []string, whole bool) {
	d := r.Dockerfile
	if d == nil || r.Context == nil || d.Needs.Open || d.Frontend != "" {
		return r.Paths()
	}
	for _, source := range d.Needs.Sources {
		pattern := Clean(path.Join("/", source))
		if pattern == "." || strings.ContainsAny(source, `$\'"`) || strings.Contains(source, "**") {
			return nil, true
		}
		patterns = append(patterns, pattern)
	}
	return patterns, false
}

// Clean returns a path of the context without slashes at its ends and without "." or "..", except
// where it leads out of the context. "." is the whole context.
func Clean(p string) string { return path.Clean(strings.TrimLeft(p, "/")) }

// Runs reports whether the image for a platform needs programs of that platform to
// be run while it is built.
func (r *Recipe) Runs(platform string) bool {
	type visit struct {
		stage      *Stage
		own, image string
	}
	seen := map[visit]bool{}
	var runs func(r *Recipe, v visit) bool
	runs = func(r *Recipe, v visit) bool {
		if v.stage.Platform != "" {
			v.own = v.stage.Platform
		}
		if seen[v] {
			return false
		}
		seen[v] = true
		if v.own == platform && slices.ContainsFunc(v.stage.Steps, func(st Step) bool { return st.Run != nil }) {
			return true
		}
		for i, o := range r.origins(v.stage) {
			switch {
			case o.Kind == FromImage && runs(o.Image, visit{o.Image.Final(), v.own, v.own}):
				return true
			case o.Kind == FromStage && i == 0 && runs(r, visit{r.Stage(o.Name), v.own, v.image}):
				return true
			case o.Kind == FromStage && i > 0 && runs(r, visit{r.Stage(o.Name), v.image, v.image}):
				return true
			}
		}
		return false
	}
	return runs(r, visit{r.Final(), platform, platform})
}

// HostNetwork reports whether a step asks for the network of the builder's host.
func (r *Recipe) HostNetwork() bool {
	asks := func(st Step) bool { return st.Run != nil && st.Run.Network == "host" }
	return slices.ContainsFunc(r.All(), func(x *Recipe) bool {
		return x.Dockerfile != nil && x.Dockerfile.Needs.HostNetwork || slices.ContainsFunc(x.Steps(), asks)
	})
}

// All are this recipe and those of other blocks that it is made of, each once,
// what is needed first before what needs it.
func (r *Recipe) All() []*Recipe {
	var out []*Recipe
	var visit func(*Recipe)
	visit = func(x *Recipe) {
		if slices.Contains(out, x) {
			return
		}
		for _, o := range x.sources(FromImage) {
			visit(o.Image)
		}
		out = append(out, x)
	}
	visit(r)
	return out
}

// Bases are the references of images in registries that this image and those it is
// made of take something from, sorted.
func (r *Recipe) Bases() []string {
	var out []string
	for _, x := range r.All() {
		if x.Dockerfile != nil {
			out = append(out, x.Dockerfile.Needs.Bases...)
		}
		for _, o := range x.sources(FromRegistry) {
			out = append(out, o.Name)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Base returns the image of a registry that a recipe begins with, "" for none.
func (r *Recipe) Base() string {
	if r.Dockerfile != nil {
		return ""
	}
	from := r.Final().From
	for from.Kind == FromStage {
		from = r.Stage(from.Name).From
	}
	switch from.Kind {
	case FromImage:
		return from.Image.Base()
	case FromRegistry:
		return from.Name
	}
	return ""
}
