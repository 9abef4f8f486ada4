package amount

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
)

var rolePart = lazy.Compile(`^[^\s/\\\x08\-][^\s/\\\x08]*$`)

// IsRole follows Mesos docs/roles.md: components of a hierarchy, none of them
// "." or "..", without blanks and backslashes, not beginning with a dash.
func IsRole(role string) bool {
	if role == "*" {
		return true
	}
	for p := range strings.SplitSeq(role, "/") {
		if !rolePart.MatchString(p) || p == "." || p == ".." || p == "*" {
			return false
		}
	}
	return true
}

// RoleProblem says, as a full sentence, why Mesos refuses a name that is no role.
func RoleProblem(role string) string {
	return fmt.Sprintf("Mesos rejects %q: a role must not contain spaces or backslashes or start with a dash, and its parts between slashes must not be \".\", \"..\" or \"*\".", role)
}
