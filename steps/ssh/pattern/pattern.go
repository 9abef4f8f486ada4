// Package pattern matches the patterns of OpenSSH (ssh_config(5), PATTERNS): "*", "?", and lists with
// "!" for exclusions.
package pattern

import "strings"

// List reports whether s matches one of the patterns and none that begins with
// "!". Case counts.
func List(s string, patterns []string) bool {
	found := false
	for _, p := range patterns {
		negated := strings.HasPrefix(p, "!")
		p = strings.TrimPrefix(p, "!")
		if p == "" || !Match(s, p) {
			continue
		}
		if negated {
			return false
		}
		found = true
	}
	return found
}

// Fold is List without regard to case.
func Fold(s string, patterns []string) bool {
	low := make([]string, len(patterns))
	for i, p := range patterns {
		low[i] = strings.ToLower(p)
	}
	return List(strings.ToLower(s), low)
}

// Match reports whether the whole of s matches the pattern.
func Match(s, pattern string) bool {
	// The usual backtracking to the last star: linear in practice, and never
	// exponential on hostile patterns.
	si, pi, star, mark := 0, 0, -1, 0
	for si < len(s) {
		switch {
		case pi < len(pattern) && pattern[pi] == '*':
			star, mark = pi, si
			pi++
		case pi < len(pattern) && (pattern[pi] == '?' || pattern[pi] == s[si]):
			si++
			pi++
		case star >= 0:
			mark++
			si, pi = mark, star+1
		default:
			return false
		}
	}
	return strings.Trim(pattern[pi:], "*") == ""
}
