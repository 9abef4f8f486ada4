package inspect

import "bytes"

// IDs are the UUIDs that occur in a copy. Frameworks of Mesos store their own id, and those of their tasks and
// volumes, as text. So a framework can't know a thing whose id is missing here, whatever its format is.
type IDs map[string]bool

// In a shape, x is a hex digit. The id of a framework is that of a master with a number.
const (
	uuidShape      = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"
	frameworkShape = uuidShape + "-xxxx"
)

// Lacks reports whether a name has a UUID that doesn't occur in the copy.
func (ids IDs) Lacks(name string) bool {
	own := IDs{}
	own.add([]byte(name))
	for id := range own {
		if ids != nil && !ids[id] {
			return true
		}
	}
	return false
}

func (ids IDs) add(text []byte) {
	const firstDash = 8
	for at := firstDash; at < len(text); at++ {
		next := bytes.IndexByte(text[at:], '-')
		if next < 0 {
			return
		}
		at += next
		for _, shape := range []string{uuidShape, frameworkShape} {
			if rest := text[at-firstDash:]; hasShape(rest, shape) && !ids[string(rest[:len(shape)])] {
				ids[string(rest[:len(shape)])] = true
			}
		}
	}
}

func hasShape(text []byte, shape string) bool {
	if len(text) < len(shape) {
		return false
	}
	for i, b := range text[:len(shape)] {
		if '0' <= b && b <= '9' || 'a' <= b && b <= 'f' {
			b = 'x'
		} else if b != '-' {
			return false
		}
		if b != shape[i] {
			return false
		}
	}
	return true
}
