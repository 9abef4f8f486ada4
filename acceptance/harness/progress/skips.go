package main

import (
	"encoding/json"
	"path"
	"regexp"
	"strings"
)

// lacking matches the reason of a skip that a complete test machine never has.
var lacking = regexp.MustCompile(
	`is missing|not installed|: install |on PATH|not found in \$PATH|needs root|as root only|only root`)

// missingTools lists the tests that were skipped for lack of a tool or of root, with their reasons.
func missingTools(from *events) []string {
	var found []string
	last := map[string]string{} // the last line that each test logged
	from.each(func(line []byte) {
		var e event
		if json.Unmarshal(line, &e) != nil || e.Test == "" {
			return
		}
		name, text := path.Base(e.Package)+"."+e.Test, strings.TrimSpace(e.Output)
		switch {
		case e.Action == "skip" && lacking.MatchString(last[name]):
			found = append(found, name+": "+last[name])
		case text != "" && !strings.HasPrefix(text, "--- "):
			last[name] = text
		}
	})
	return found
}
