package cluster

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

var attributeName = lazy.Compile(`^[A-Za-z0-9_][A-Za-z0-9_./-]*$`)

// checkAttributes checks names and values of agent attributes: both stand in
// one flag, where a colon and a semicolon have a meaning.
func checkAttributes(given providers.Attr[map[string]string], v *version.Version) diag.List {
	var ds diag.List
	for _, k := range slices.Sorted(maps.Keys(given.V)) {
		value := given.V[k]
		switch {
		case !attributeName.MatchString(k):
			ds = append(ds, diag.Errorf(given.Item(k), "Invalid attribute name",
				"Invalid attribute name %q: use only letters, digits, dots, dashes, slashes and underscores.", k)...)
		case strings.TrimSpace(value) == "" || strings.ContainsAny(value, ";\n"):
			ds = append(ds, diag.Errorf(given.Item(k), "Invalid attribute value",
				"The value of the attribute %s must not be empty or contain a semicolon or a line break.", k)...)
		case !readable(value):
			ds = append(ds, diag.Errorf(given.Item(k), "Invalid attribute value",
				"The agent fails to start with %s = %q: an attribute must be a number, ranges such as \"[1-5]\", or text without square or curly brackets and with balanced parentheses.", k, value)...)
		case release.OddNumbersCrash.In(v) && !release.OddNumbersPass.In(v) && oddNumber(value):
			ds = append(ds, diag.Errorf(given.Item(k), "Invalid attribute value",
				"Mesos reads %s = %q as a number, and agents of Mesos 1.8 to 1.11 crash on negative or non-finite numbers. Write it as text, such as \"UTC%[2]s\".", k, value)...)
		case strings.Contains(strings.TrimSpace(value), " ") && !strings.HasPrefix(value, "["):
			ds = append(ds, diag.Warnf(given.Item(k), "Blanks are lost",
				"Mesos removes spaces from attributes: frameworks see %s = %q, and a constraint on %q never matches.", k, strings.ReplaceAll(value, " ", ""), value)...)
		}
	}
	return ds
}

// readable reports whether an agent can read the value of an attribute
// (src/common/values.cpp and attributes.cpp: ranges are the only use of brackets).
func readable(v string) bool {
	if strings.HasPrefix(strings.TrimSpace(v), "[") {
		_, is, err := amount.ParseRanges("an attribute", strings.TrimSpace(v))
		return is && err == nil && strings.HasSuffix(strings.TrimSpace(v), "]")
	}
	open := 0
	for _, r := range v {
		switch r {
		case '(':
			open++
		case ')':
			open--
		case '[', ']', '{', '}':
			return false
		}
		if open < 0 {
			return false
		}
	}
	return open == 0
}

// oddNumber reports whether an attribute is a number that src/common/values.cpp cannot
// convert (convertToFixed).
func oddNumber(v string) bool {
	n, err := strconv.ParseFloat(strings.TrimSpace(v), 64)
	return err == nil && (n < 0 || math.IsInf(n, 0) || math.IsNaN(n))
}
