package apps

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers/app"
)

// Versions implements app.App.
func (a App) Versions(ask app.Ask, most int) (list []app.StoredVersion, _ error) {
	names, f, err := a.stored(ask, most+1)
	if err != nil {
		return nil, err
	}
	var before object
	for _, name := range names {
		def, err := a.version(name).DecodeCopy[object](f)
		if err != nil {
			continue // Marathon may have dropped it just now
		}
		if isPod(def) {
			def = fromPod(def)
		}
		for _, field := range readOnly {
			delete(def, field)
		}
		delete(member(def, "labels"), replacesLabel)
		def = withoutAdded(pinned(def, nil))
		list = append(list, app.StoredVersion{Name: name, At: timeOf(name), Change: changeBetween(before, def)})
		before = def
	}
	slices.Reverse(list)
	return list, nil
}

// publicFields are the ends of the fields whose values a list of versions shows. Any other may have been a secret.
var publicFields = []string{"instances", "cpus", "mem", "disk", "image"}

func changeBetween(before, after object) string {
	if before == nil {
		return "the oldest that Marathon keeps"
	}
	var parts []string
	for _, d := range differences(before, after, "") {
		_, isVariable := variableAt(d.Field)
		if name := d.Field[strings.LastIndex(d.Field, ".")+1:]; slices.Contains(publicFields, name) && !isVariable {
			d.Field = fmt.Sprintf("%s %s -> %s", name, d.Before, d.After)
		}
		parts = append(parts, d.Field)
	}
	return cmp.Or(strings.Join(parts, ", "), "restart")
}
