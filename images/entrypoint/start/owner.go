//go:build linux

package start

import (
	"bytes"
	"syscall"
)

// owner is who gets a file; -1 leaves the user or the group as it is.
type owner struct{ uid, gid int }

// errOwner is what write returns when this user can't give the file away. No system
// call returns it for a file.
const errOwner = syscall.EUSERS

// lookUp finds the numbers of user or user:group in the image. Numbers need no entry
// there. unknown says what is missing.
func lookUp(text string) (own owner, unknown string) {
	user, group, grouped := bytes.Cut([]byte(text), []byte(":"))
	own.gid = -1
	var ok bool
	if own.uid, ok = number("/etc/passwd", user); !ok {
		return own, "/etc/passwd has no user " + string(user)
	}
	if grouped {
		if own.gid, ok = number("/etc/group", group); !ok {
			return own, "/etc/group has no group " + string(group)
		}
	}
	return own, ""
}

// number is the third field of the line that a name begins, or the name itself where
// it is a number.
func number(file string, name []byte) (int, bool) {
	if n, ok := parse(name); ok {
		return n, true
	}
	table, _ := read(file)
	for len(table) > 0 {
		var line []byte
		line, table, _ = bytes.Cut(table, []byte("\n"))
		first, rest, _ := bytes.Cut(line, []byte(":"))
		if !bytes.Equal(first, name) {
			continue
		}
		_, rest, _ = bytes.Cut(rest, []byte(":"))
		id, _, _ := bytes.Cut(rest, []byte(":"))
		return parse(id)
	}
	return 0, false
}

func parse(digits []byte) (int, bool) {
	n := 0
	for _, c := range digits {
		if c < '0' || c > '9' || n > 1<<31/10-1 {
			return 0, false
		}
		n = n*10 + int(c-'0')
	}
	return n, len(digits) > 0
}
