package providers

import (
	"fmt"
	"slices"
	"time"
)

// SortedSet is a list in order, each of its words once.
func SortedSet(list []string) []string {
	list = slices.Clone(list)
	slices.Sort(list)
	return slices.Compact(list)
}

// Days is a duration in words where it is of whole days.
func Days(d time.Duration) string {
	if day := 24 * time.Hour; d%day == 0 {
		return fmt.Sprintf("%d days", d/day)
	}
	return d.String()
}

var numerals = []string{"no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"}

// Count is a number of things in words: one task, two tasks, 12 tasks.
func Count(n int, what string) string {
	s := fmt.Sprint(n)
	if n >= 0 && n < len(numerals) {
		s = numerals[n]
	}
	if n != 1 {
		what += "s"
	}
	return s + " " + what
}

// Map converts each element of a list. It returns nil for an empty one.
func Map[T, U any](list []T, convert func(T) U) (out []U) {
	for _, x := range list {
		out = append(out, convert(x))
	}
	return out
}

// Filter returns the elements of a list that match, nil for none.
func Filter[T any](list []T, match func(T) bool) (out []T) {
	for _, x := range list {
		if match(x) {
			out = append(out, x)
		}
	}
	return out
}

// First returns the first element of a list that matches.
func First[T any](list []T, match func(T) bool) (found T, ok bool) {
	if i := slices.IndexFunc(list, match); i >= 0 {
		return list[i], true
	}
	return found, false
}

// Given counts the arguments that are set, among some that exclude each other.
func Given(set ...bool) int { return len(Filter(set, func(b bool) bool { return b })) }
