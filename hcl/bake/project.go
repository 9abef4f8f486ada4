package bake

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/limits"
)

// project is a Compose file with those that it includes, as far as builds depend on them. The loader of
// compose-go isn't used: its library for schemas would add a fifth to the start of every command.
type project struct {
	*source
	dir      string // paths are relative to it
	services map[string]service
	secrets  map[string]any
	models   map[string]map[string]any // of the files that were read
	merges   int                       // of files and services
}

// service has the keys image, platform and build of a service, and build has the long forms of its own.
type service = map[string]any

// deepest limits includes and extends.
const deepest = 100

var errCycle = errors.New("its includes or extends refer to each other in a cycle")

// add merges a file into the project. Paths in it are relative to home.
func (p *project) add(file, home string, depth int) error {
	if depth > deepest {
		return errCycle
	}
	model, err := p.read(file)
	if err != nil {
		return err
	}
	if p.merges += 1 + len(object(model["services"])); p.merges > mostTargets {
		return fmt.Errorf("it has more than %d services and includes, which is the limit", mostTargets)
	}
	for _, entry := range list(model["include"]) {
		if err := p.include(entry, home, depth+1); err != nil {
			return err
		}
	}
	for name, secret := range object(model["secrets"]) {
		own := map[string]any{}
		maps.Copy(own, object(secret))
		if file := text(own["file"]); file != "" {
			own["file"] = below(home, file)
		}
		p.secrets[name] = own
	}
	for _, name := range texts(object(model["services"])[replacedKeys]) {
		delete(p.services, name)
	}
	for _, name := range sorted(object(model["services"])) {
		s, err := p.service(model, name, home, depth)
		if err != nil {
			return err
		}
		p.services[name] = merged(p.services[name], s)
		if build := object(p.services[name]["build"]); build != nil && build["context"] == nil {
			build["context"] = home
		}
	}
	return nil
}

func (p *project) include(entry any, home string, depth int) error {
	files := texts(entry)
	if long := object(entry); long != nil {
		files = texts(long["path"])
	}
	for _, file := range files {
		dir := cmp.Or(text(object(entry)["project_directory"]), filepath.Dir(files[0]))
		if err := p.add(below(home, file), below(home, dir), depth); err != nil {
			return err
		}
	}
	return nil
}

// service returns a service of a file, merged into the one that it extends.
func (p *project) service(model map[string]any, name, home string, depth int) (service, error) {
	written, exists := object(model["services"])[name]
	if !exists {
		return nil, fmt.Errorf("there is no service %q to extend", name)
	} else if depth > deepest {
		return nil, errCycle
	}
	own, extends := longForm(object(written), home), object(written)["extends"]
	if extends == nil {
		return own, nil
	}
	parent, isName := extends.(string)
	if !isName {
		parent = text(object(extends)["service"])
	}
	if file := text(object(extends)["file"]); file != "" {
		var err error
		if model, err = p.read(below(home, file)); err != nil {
			return nil, err
		}
		home = filepath.Dir(below(home, file))
	}
	base, err := p.service(model, parent, home, depth+1)
	return merged(base, own), err
}

// longForm returns a service as it is written, with paths that are relative to the project.
func longForm(written map[string]any, home string) service {
	s := service{"image": written["image"], "platform": written["platform"], "profiles": written["profiles"],
		replacedKeys: written[replacedKeys]}
	if written["build"] == nil {
		return s
	}
	build := map[string]any{}
	maps.Copy(build, object(written["build"]))
	if context, isPath := written["build"].(string); isPath {
		build["context"] = context
	}
	if context := text(build["context"]); context != "" {
		build["context"] = below(home, context)
	}
	contexts := pairs(build["additional_contexts"])
	for name, context := range contexts {
		if name != replacedKeys {
			contexts[name] = below(home, text(context))
		}
	}
	build["args"], build["labels"] = pairs(build["args"]), pairs(build["labels"])
	build["additional_contexts"], s["build"] = contexts, build
	return s
}

// below makes a relative path begin in a directory. Other places, such as URLs, stay as they are.
func below(dir, place string) string {
	if dir == "." || filepath.IsAbs(place) || isRemote(place) || strings.HasPrefix(place, "service:") {
		return place
	}
	return filepath.Join(dir, place)
}

// merged combines two mappings as Compose does: mappings are merged, and lists appended.
func merged(base, later map[string]any) map[string]any {
	out := map[string]any{}
	maps.Copy(out, base)
	for _, key := range texts(later[replacedKeys]) {
		delete(out, key)
	}
	defer delete(out, replacedKeys)
	for key, value := range later {
		_, known := out[key]
		switch v := value.(type) {
		case map[string]any:
			out[key] = merged(object(out[key]), v)
		case []any:
			out[key] = distinct(slices.Concat(list(out[key]), v))
		default:
			if v != nil || !known {
				out[key] = v
			}
		}
	}
	return out
}

// read parses a file. All its scalars are strings or null.
func (p *project) read(file string) (model map[string]any, err error) {
	if !filepath.IsAbs(file) {
		file = filepath.Join(p.dir, file)
	}
	if model, known := p.models[file]; known {
		return model, nil
	}
	content, err := limits.ReadSmall(file)
	if err != nil {
		return nil, err
	}
	var root yaml.Node
	if err := yaml.Unmarshal(codec.Text(content), &root); err != nil {
		return nil, err
	}
	prepare(&root)
	err = root.Decode(&model)
	p.models[file] = model
	return model, err
}

// replacedKeys lists, in a mapping, the keys with the tag !reset or !override. They aren't merged.
const replacedKeys = "(replaced)"

// prepare keeps 1.10 from becoming 1.1, and turns the tags of Compose into replacedKeys.
func prepare(n *yaml.Node) {
	replaced := &yaml.Node{Kind: yaml.SequenceNode}
	for i := len(n.Content) - 2; i >= 0 && n.Kind == yaml.MappingNode; i -= 2 {
		tag := n.Content[i+1].Tag
		if tag == "!reset" || tag == "!override" {
			replaced.Content = append(replaced.Content, n.Content[i])
		}
		if tag == "!reset" {
			n.Content = slices.Delete(n.Content, i, i+2)
		}
	}
	if replaced.Content != nil {
		n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: replacedKeys}, replaced)
	}
	if n.Kind == yaml.ScalarNode && n.Tag != "!!null" && n.Tag != "!!merge" {
		n.Tag = "!!str"
	}
	for _, child := range n.Content {
		prepare(child)
	}
}
