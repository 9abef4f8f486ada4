package take

import "slices"

// Lookup reads single files of a stage. Err says whether one was unreadable.
type Lookup struct{ t *tree }

// NewLookup reads nothing yet.
func NewLookup(files Files) Lookup { return Lookup{newTree(files)} }

// Text returns a regular file of up to 64 MB that isn't a program, or "".
func (l Lookup) Text(file string) string {
	const largest = 64 << 20
	if n := l.t.find(file); n != nil && n.Size <= largest && n.object() == nil {
		return l.t.content(n)
	}
	return ""
}

// Glob returns the regular files that match a pattern, sorted.
func (l Lookup) Glob(pattern string) []string {
	found := slices.DeleteFunc(l.t.glob(pattern), func(file string) bool {
		n := l.t.find(file)
		return n == nil || !n.Mode.IsRegular()
	})
	return append([]string(nil), found...)
}

// Err returns the first error.
func (l Lookup) Err() error { return l.t.err }
