package swarm

import (
	"cmp"
	"fmt"
	"regexp"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
)

// Swarm expands the templates in a mount when a task starts. So the same text can name other files after an update,
// even after one that replaces no task.
var (
	labelInTemplate = lazy.Compile(`\.Service\.Labels(?:\.(\w+)|\s+["\x60]([^"\x60]+))`)
	nameInTemplate  = lazy.Compile(`\.(Service\.(Name|ID)|Task\.Name)\b`)
)

var action = regexp.MustCompile(`\{\{[^}]*\.Service\.[^}]*\}\}`)

func (m mount) templateText() string { return fmt.Sprintln(m.Source, m.Target, m.storage()) }

// templateText returns the templates by which a program may find its data within a mount.
func (s ServiceSpec) templateText() string {
	c := s.TaskTemplate.ContainerSpec
	ofVariables := providers.Map(c.Env, func(v variable) string { return v.actions })
	return fmt.Sprintln(action.FindAllString(c.Hostname, -1), ofVariables)
}

// labelsIn returns the labels of its service that a template uses.
func labelsIn(template string) (keys []string) {
	for _, match := range labelInTemplate.FindAllStringSubmatch(template, -1) {
		keys = append(keys, cmp.Or(match[1], match[2]))
	}
	return keys
}

// changedInput names a value that a template uses, and that the update changes; "" for none.
func (u Update) changedInput(template string) string {
	for _, key := range labelsIn(template) {
		if u.From.Labels[key] != u.To.Labels[key] {
			return "the label " + key
		}
	}
	if u.From.Name != u.To.Name && nameInTemplate.MatchString(template) {
		return "the name of the service"
	}
	return ""
}

// InFirstTask expands the templates for a service's name and labels, and for the slot. It keeps the others.
func InFirstTask(template, service string, labels map[string]string) string {
	template = action.ReplaceAllStringFunc(template, func(one string) string {
		if keys := labelsIn(one); len(keys) == 1 {
			return labels[keys[0]]
		}
		return nameTemplate.ReplaceAllLiteralString(one, service)
	})
	return slotTemplate.ReplaceAllLiteralString(template, "1")
}
