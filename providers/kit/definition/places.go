package definition

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// This file finds where a field of a definition is written, and its value there.

// replacing has the arguments of a block that replace a field of the definition.
var replacing = map[string]string{"container.docker.image": "image", "cmd": "command"}

// written returns the value and the place of the field at a path, or of the block's argument that replaces it.
func (d *Describer) written(path string) (given any, at diag.Range) {
	field := strings.TrimPrefix(path, d.Root+".")
	if own := d.Own.Attrs[replacing[field]]; !own.Value.IsNull() {
		return textOf(own), own.At
	}
	if name, key, _ := strings.Cut(field, "."); name == "env" || name == "labels" {
		if own := d.Own.Attrs[name]; !own.Value.IsNull() && key != "" {
			if entries, _ := decoded(own.Value).(JSON); entries[key] != nil {
				return entries[key], cmp.Or(own.Items[key], own.At)
			}
		}
	}
	return valueAt(d.Whole, path), d.PlaceOf(path)
}

// textOf returns a text or a list, and nil for a reference to a block.
func textOf(v providers.Value) any {
	if v.Value.Type().IsObjectType() {
		return nil
	}
	return decoded(v.Value)
}

// PlaceOf is At, but uses the Items of the attribute json. A report puts the places in its file there, by path.
func (d *Describer) PlaceOf(path string) diag.Range {
	at, inJSON := d.source(d.Below + path)
	inFile := d.own.Attrs["json"].Items
	if !inJSON || len(inFile) == 0 {
		return at
	}
	for p := path; p != ""; p = p[:max(0, strings.LastIndexAny(p, ".["))] {
		for _, spelled := range d.spellingsOf(p) {
			if place, found := inFile[d.Below+spelled]; found {
				return place
			}
		}
	}
	return cmp.Or(inFile[strings.TrimSuffix(d.Below, ".")], at)
}

func (d *Describer) spellingsOf(path string) []string {
	all := []string{path}
	for usual, others := range d.Spellings {
		if rest, begins := strings.CutPrefix(path, usual); begins {
			all = append(all, providers.Map(others, func(other string) string { return other + rest })...)
		}
	}
	return all
}

// placeEntries gives the entries of an argument the places of those in the field at a path.
func (d *Describer) placeEntries(b *providers.Body, argument, path string) {
	v, has := b.Attrs[argument]
	if !has || !v.Value.Type().IsObjectType() {
		return
	}
	v.Items = map[string]diag.Range{}
	for key := range v.Value.Type().AttributeTypes() {
		v.Items[key] = d.PlaceOf(path + "." + key)
	}
	b.Attrs[argument] = v
}

// valueAt follows a path such as a.b[1].c. The last name may have dots. It returns nil if there is no such field.
func valueAt(v any, path string) any {
	if path = strings.TrimPrefix(path, "."); path == "" {
		return v
	}
	switch v := v.(type) {
	case JSON:
		if whole, has := v[path]; has {
			return whole
		} else if end := strings.IndexAny(path, ".["); end > 0 {
			return valueAt(v[path[:end]], path[end:])
		}
	case []any:
		digits, rest, _ := strings.Cut(strings.TrimPrefix(path, "["), "]")
		if i, err := strconv.Atoi(digits); err == nil && i >= 0 && i < len(v) {
			return valueAt(v[i], rest)
		}
	}
	return nil
}
