package bake

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// image is the block of one target while it is written.
type image struct {
	*writer
	body
	// left are the attributes that no part of the block has taken yet.
	left  target
	name  string
	notes []string
}

func (im *image) take(name string) any {
	defer delete(im.left, name)
	return im.left[name]
}

func (im *image) losef(format string, args ...any) {
	note := im.name + ": " + fmt.Sprintf(format, args...)
	im.notes, im.lost = append(im.notes, note), append(im.lost, note)
}

// remedies say what takes the place of attributes that blocks lack.
var remedies = map[string]string{
	"network":         "Write RUN --network=host or --network=none in the Dockerfile.",
	"no-cache":        "Run image build -no-cache.",
	"no-cache-filter": "image build -no-cache applies to all stages.",
	"shm-size":        "Write RUN --mount=type=tmpfs,target=/dev/shm in the Dockerfile.",
}

// image returns the block of a target, or only a comment if there can't be one.
func (w *writer) image(name string) string {
	im := &image{writer: w, name: name, left: maps.Clone(w.targets[name])}
	if why := w.obstacle(name); why != "" {
		im.losef("no block is written, because %s", why)
		return comments(im.notes)
	}
	if description := text(im.take("description")); description != "" {
		im.notes = append(im.notes, w.plain(description))
	}
	im.dropChanging()
	im.dockerfile()
	im.names()
	im.outputs()
	im.secrets()
	im.caches()
	im.attestations()
	im.take("pull") // bases are always looked up
	for _, attribute := range sorted(im.left) {
		if empty := []string{"", "false", "[]", "map[]"}; !slices.Contains(empty, text(im.left[attribute])) {
			remedy := cmp.Or(remedies[attribute], "Blocks have no such setting.")
			im.losef("%s isn't carried over. %s", attribute, remedy)
		}
	}
	return comments(im.notes) + im.block("image", label(name))
}

// obstacle says why a target can't be a block, "" if it can.
func (w *writer) obstacle(name string) string {
	switch t := w.targets[name]; {
	case t == nil:
		return "the file doesn't build it."
	case isRemote(w.plain(text(t["context"]))):
		return "its context is a URL. Clone the repository, and name its directory."
	case text(t["dockerfile-inline"]) != "":
		return "its Dockerfile is inline. Save that to a file."
	}
	return ""
}

func isRemote(context string) bool {
	return strings.Contains(strings.TrimPrefix(context, "cwd://"), "://") || strings.HasPrefix(context, "git@")
}

// dropChanging removes the values that differ from run to run or from machine to machine.
func (im *image) dropChanging() {
	const why = "%s isn't carried over, because it depends on the time or the machine."
	for _, name := range sorted(im.left) {
		if entries := maps.Clone(object(im.left[name])); entries != nil {
			for _, key := range sorted(entries) {
				if changes(entries[key]) {
					im.losef(why, key+" in "+name)
					delete(entries, key)
				}
			}
			im.left[name] = entries
		} else if entries, isList := im.left[name].([]any); isList && changes(entries) {
			im.losef(why, "an entry of "+name)
			im.left[name] = slices.DeleteFunc(slices.Clone(entries), changes)
		} else if changes(im.left[name]) {
			im.losef(why, name)
			delete(im.left, name)
		}
	}
}

func changes(v any) bool {
	switch v := v.(type) {
	case []any:
		return slices.ContainsFunc(v, changes)
	case map[string]any:
		return changes(slices.Collect(maps.Values(v)))
	}
	return v == changing{}
}

func (im *image) dockerfile() {
	context := im.path(text(im.take("context")))
	if context != "." {
		im.set("context", im.quote(context))
	}
	var b body
	file := cmp.Or(text(im.take("dockerfile")), "Dockerfile")
	if filepath.IsAbs(file) || strings.HasPrefix(file, "cwd://") {
		file = relative(im.to, context, im.path(file))
	}
	if path.Clean(file) != "Dockerfile" {
		b.set("path", im.quote(file))
	}
	if stage := text(im.take("target")); stage != "" {
		b.set("target", im.quote(stage))
	}
	im.setMap(&b, "args", object(im.take("args")))
	if contexts := im.contexts(); len(contexts) > 0 {
		b.set("contexts", objectOf(contexts))
	}
	im.add(b, "dockerfile")
}

// relative returns a file as seen from a directory. Both are absolute, or relative to base.
func relative(base, dir, file string) string {
	abs := func(p string) string {
		if !filepath.IsAbs(p) {
			p, _ = filepath.Abs(filepath.Join(base, p))
		}
		return p
	}
	rel, _ := filepath.Rel(abs(dir), abs(file)) // absolute paths always have one
	return filepath.ToSlash(rel)
}

func (im *image) setMap(b *body, name string, values map[string]any) {
	expressions := map[string]string{}
	for key, value := range values {
		if value != nil {
			expressions[key] = im.quote(text(value))
		}
	}
	if len(expressions) > 0 {
		b.set(name, objectOf(expressions))
	}
}

// contexts returns the expressions of the named contexts.
func (im *image) contexts() map[string]string {
	out, contexts := map[string]string{}, object(im.take("contexts"))
	for _, name := range sorted(contexts) {
		value := text(contexts[name])
		kind, other, _ := strings.Cut(im.plain(value), ":")
		switch isBlock := kind == "target" || kind == "service"; {
		case value == "":
		case isBlock && im.obstacle(other) == "":
			out[name] = "image." + label(other)
		case isBlock:
			im.losef("the context %s isn't carried over, because %s has no block.", name, other)
		case kind == "docker-image":
			out[name] = im.quote(value)
		case isRemote(im.plain(value)):
			im.losef("the context %s isn't carried over, because it is a URL. Fetch it in another image block.", name)
		default:
			out[name] = im.quote(im.path(value))
		}
	}
	return out
}

// names writes tags, platforms, labels and annotations.
func (im *image) names() {
	tags := texts(im.take("tags"))
	for i, tag := range tags {
		if name := path.Base(im.plain(tag)); !strings.Contains(name, ":") && !im.isRequired(name) {
			tags[i] += ":latest"
		}
	}
	if tags != nil {
		im.set("tags", im.list(tags))
		// Docker's tools push only if they are asked to.
		im.set("push", text(slices.ContainsFunc(optionsOf(im.left["output"], "dest"), pushes)))
	}
	if platforms := strings.Join(texts(im.take("platforms")), ","); platforms != "" {
		im.set("platforms", im.list(strings.Split(platforms, ",")))
	}
	im.setMap(&im.body, "labels", object(im.take("labels")))
	annotations := map[string]any{}
	for _, entry := range texts(im.take("annotations")) {
		key, value, _ := strings.Cut(entry, "=")
		annotations[key[strings.Index(key, ":")+1:]] = value // without the level, as in index:KEY
	}
	im.setMap(&im.body, "annotations", annotations)
}

// isRequired reports whether a text is a variable without a default.
func (w *writer) isRequired(s string) bool {
	return slices.ContainsFunc(w.variables, func(v variable) bool { return v.required && s == v.marker() })
}
