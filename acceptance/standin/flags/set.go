package flags

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// Has reports whether a flag is set or has a default.
func (s *Set) Has(name string) bool { _, ok := s.values[name]; return ok }

// Given reports whether a flag was set by argument or variable.
func (s *Set) Given(name string) bool { _, ok := s.name[name]; return ok }

// String returns a flag as text, empty when unset.
func (s *Set) String(name string) string { return s.shown[name] }

// Bool returns a flag; false when unset or of another type.
func (s *Set) Bool(name string) bool { v, _ := s.values[name].(bool); return v }

// Int returns a flag; 0 when unset.
func (s *Set) Int(name string) int { v, _ := s.values[name].(int64); return int(v) }

// Duration returns a flag; 0 when unset.
func (s *Set) Duration(name string) time.Duration { v, _ := s.values[name].(time.Duration); return v }

// Address returns zk or master, read from its file when given as file:///path;
// blanks and newlines around it are dropped as the daemons do.
func (s *Set) Address(name string) (string, error) {
	v := s.String(name)
	if !strings.HasPrefix(v, "file://") {
		return v, nil
	}
	data, err := os.ReadFile(strings.TrimPrefix(v, "file://"))
	if err != nil {
		return "", err
	}
	return strings.TrimSpace(string(data)), nil
}

// Map returns the flags as /flags shows them: what is set or defaulted, under
// the name it was loaded by.
func (s *Set) Map() map[string]string {
	out := make(map[string]string, len(s.shown))
	for name, v := range s.shown {
		if n, ok := s.name[name]; ok {
			name = n
		}
		out[name] = v
	}
	return out
}

// Line returns the flags as the start line of the log shows them.
func (s *Set) Line() string {
	var words []string
	for name, v := range s.Map() {
		words = append(words, fmt.Sprintf(`--%s="%s"`, name, v))
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

// protobuf makes the few checks that the daemons make while they turn JSON into
// the flag's message: fields without which a rule means nothing.
func protobuf(name string, v any) error {
	data, ok := v.(json.RawMessage)
	if !ok || name != "acls" {
		return nil
	}
	var acls map[string]json.RawMessage
	if json.Unmarshal(data, &acls) != nil {
		return nil
	}
	objects := map[string]string{ // action -> the object field it must have
		"register_frameworks": "roles", "run_tasks": "users", "get_endpoints": "paths", "teardown_frameworks": "framework_principals",
		"register_agents": "agents", "update_weights": "roles", "view_roles": "roles", "get_maintenance_schedules": "machines",
	}
	for _, action := range slices.Sorted(maps.Keys(objects)) {
		var rules []map[string]json.RawMessage
		if json.Unmarshal(acls[action], &rules) != nil {
			continue
		}
		for i, r := range rules {
			for _, field := range []string{"principals", objects[action]} {
				if _, ok := r[field]; !ok {
					return info.Says("Missing required fields: %s[%d].%s", action, i, field)
				}
			}
		}
	}
	return nil
}
