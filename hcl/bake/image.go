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
	im.fixChoices()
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
			im.losef("%s wasn't converted. %s", attribute, remedy)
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
	contexts := slices.Collect(maps.Values(object(w.targets[name]["contexts"])))
	dirs := w.usual(texts(append(contexts, w.targets[name]["context"])))
	for _, dir := range slices.Sorted(slices.Values(dirs)) {
		if !strings.Contains(dir, ":") && !filepath.IsAbs(dir) && isMissing(filepath.Join(w.from, dir)) {
			return "its context " + dir + " doesn't exist. Create that first, or build the target that writes it."
		}
	}
	return ""
}

// plainTexts are the attributes whose values are written as they are.
var plainTexts = []string{"args", "labels", "tags", "platforms", "target", "dockerfile", "context"}

// fixChoices gives their usual values to the expressions that decide which block is written, as type=registry does in
// cache-to.
func (im *image) fixChoices() {
	fixed := texts(im.take(fixedAttributes))
	for _, name := range sorted(im.left) {
		im.left[name] = mapStrings(im.left[name], func(entry string) any {
			f, isFormula := im.formulas[entry]
			if !isFormula || f.required || slices.Contains(plainTexts, name) {
				return entry
			}
			fixed = append(fixed, name)
			return f.usual
		})
	}
	slices.Sort(fixed)
	for _, name := range slices.Compact(fixed) {
		im.losef("an expression in %s is written as its value with the defaults of the variables.", name)
	}
}

// claims reports whether no earlier block delivers to a place.
func (im *image) claims(place string) bool {
	im.claimed[place] = cmp.Or(im.claimed[place], im.name)
	if other := im.claimed[place]; other != im.name {
		im.losef("it isn't delivered to %s, because %s is. Give it another place.", place, other)
	}
	return im.claimed[place] == im.name
}

func isRemote(context string) bool {
	return strings.Contains(strings.TrimPrefix(context, "cwd://"), "://") || strings.HasPrefix(context, "git@")
}

const whyChanging = "%s wasn't converted, because it depends on the time or the machine."

// dropChanging removes the values that differ from run to run or from machine to machine.
func (im *image) dropChanging() {
	for _, name := range sorted(im.left) {
		if entries := maps.Clone(object(im.left[name])); entries != nil {
			for _, key := range sorted(entries) {
				if changes(entries[key]) {
					im.losef(whyChanging, key+" in "+name)
					delete(entries, key)
				}
			}
			im.left[name] = entries
		} else if entries, isList := im.left[name].([]any); isList && changes(entries) {
			im.losef(whyChanging, "an entry of "+name)
			im.left[name] = slices.DeleteFunc(slices.Clone(entries), changes)
		} else if changes(im.left[name]) {
			im.losef(whyChanging, name)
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
	im.setMap(&b, "args", im.take("args"))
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

// setMap writes a map, or layers.
func (im *image) setMap(b *body, name string, value any) {
	var parts []string
	definitions, _ := layersOf(value)
	for _, definition := range definitions {
		expressions := map[string]string{}
		for key, entry := range object(definition) {
			if changes(entry) {
				im.losef(whyChanging, key+" in "+name)
			} else if entry != nil {
				expressions[im.plain(key)] = im.quote(text(entry))
			}
		}
		if computed, ok := definition.(string); ok {
			parts = append(parts, im.quote(computed))
		} else if len(expressions) > 0 {
			parts = append(parts, objectOf(expressions))
		}
	}
	code := strings.Join(parts, ", ")
	if len(parts) > 1 {
		code = "merge(" + code + ")"
	}
	variables, _ := im.references(code)
	mayBeNull := strings.Contains(code, " null") ||
		slices.ContainsFunc(variables, func(name string) bool { return im.variables[name].fallback == "null" })
	if mayBeNull && name == "labels" {
		code = "{ for key, value in " + code + " : key => value if value != null }"
	}
	if code != "" {
		b.set(name, code)
	}
}

// contexts returns the expressions of the named contexts.
func (im *image) contexts() map[string]string {
	out, contexts := map[string]string{}, object(im.take("contexts"))
	for _, name := range sorted(contexts) {
		value := text(contexts[name])
		switch other, isBlock := targetOf(im.plain(value)); {
		case value == "":
		case isBlock && im.obstacle(other) == "":
			out[name] = "image." + label(other)
		case isBlock:
			im.losef("the context %s wasn't converted, because %s has no block.", name, other)
		case strings.HasPrefix(im.plain(value), "docker-image:"):
			out[name] = im.quote(value)
		case isRemote(im.plain(value)):
			im.losef("the context %s wasn't converted, because it is a URL. Fetch it in another image block.", name)
		default:
			out[name] = im.quote(im.path(value))
		}
	}
	return out
}

// names writes tags, platforms, labels and annotations.
func (im *image) names() {
	im.tags()
	im.platforms()
	im.setMap(&im.body, "labels", im.take("labels"))
	annotations := map[string]any{}
	for _, entry := range texts(im.take("annotations")) {
		key, value, _ := strings.Cut(entry, "=")
		annotations[key[strings.Index(key, ":")+1:]] = value // without the level, as in index:KEY
	}
	im.setMap(&im.body, "annotations", annotations)
}

func (im *image) tags() {
	tags, format := texts(im.take("tags")), "%s"
	if tags == nil {
		return
	}
	lacksTag := func(name string) bool { return !strings.Contains(path.Base(name), ":") }
	for i, tag := range tags {
		switch _, isFormula := im.formulas[tag]; {
		case !slices.ContainsFunc(im.usual(tags[i:i+1]), lacksTag), im.formulas[path.Base(tag)].required:
		case isFormula:
			format = `[for tag in %s : strcontains(basename(tag), ":") ? tag : "${tag}:latest"]`
		default:
			tags[i] += ":latest"
		}
	}
	im.set("tags", fmt.Sprintf(format, im.list(tags)))
	push := im.push()
	if push != "false" && slices.ContainsFunc(im.usual(tags), func(tag string) bool { return !im.claims(tag) }) {
		push = "false"
	}
	im.set("push", push)
}

// push returns an expression. Docker's tools push only if they are asked to.
func (im *image) push() string {
	for _, o := range optionsOf(im.left["output"], "dest") {
		switch kind := im.plain(o["type"]); {
		case kind != "registry" && (kind != "image" || o["push"] == ""), o["push"] == "false":
		case o["name"] != "":
			im.losef("it isn't pushed, because its output has another name. Write that in tags, and set push = true.")
		case im.unasked:
			im.losef("it isn't pushed, because the file has no default group. Set push = true, or use -target.")
		case marker.MatchString(o["push"]):
			return "tostring(" + im.quote(o["push"]) + `) == "true"`
		default:
			return text(kind == "registry" || o["push"] == "true")
		}
	}
	return "false"
}

// platforms writes nothing for local alone, which is the default.
func (im *image) platforms() {
	entries := strings.FieldsFunc(strings.Join(texts(im.take("platforms")), ","), func(r rune) bool { return r == ',' })
	if len(entries) == 0 || slices.Equal(entries, []string{"local"}) {
		return
	}
	if i := slices.Index(entries, "local"); i >= 0 {
		entries[i] = localPlatform
	}
	code := im.list(entries)
	if slices.ContainsFunc(entries, marker.MatchString) {
		code = `[for p in split(",", join(",", ` + code + `)) : p if p != "" && p != "local"]`
	}
	im.set("platforms", code)
}
