package swarm

import (
	"cmp"
	"fmt"
	"regexp"
)

// Swarm expands the templates in a mount when a task starts. So the same text can name other files after an update,
// even after one that replaces no task.
var (
	labelInTemplate = regexp.MustCompile(`\.Service\.Labels(?:\.(\w+)|\s+["\x60]([^"\x60]+))`)
	nameInTemplate  = regexp.MustCompile(`\.(Service\.(Name|ID)|Task\.Name)\b`)
)

// changedInput names a value that the templates of a mount use, and that the update changes; "" for none.
func (u Update) changedInput(m mount) string {
	text := fmt.Sprintln(m.Source, m.Target, m.storage())
	for _, match := range labelInTemplate.FindAllStringSubmatch(text, -1) {
		if key := cmp.Or(match[1], match[2]); u.From.Labels[key] != u.To.Labels[key] {
			return "the label " + key
		}
	}
	if u.From.Name != u.To.Name && nameInTemplate.MatchString(text) {
		return "the name of the service"
	}
	return ""
}
