// Package arfile writes the container of Debian packages, for tests and stand-ins. It imports nothing of the project.
package arfile

import "fmt"

// Member is a file in a package, such as control.tar.gz.
type Member struct {
	Name    string
	Content []byte
}

// Deb returns a package with these members after debian-binary. Sources: deb(5), ar(5).
func Deb(members ...Member) []byte {
	out := []byte("!<arch>\n")
	for _, m := range append([]Member{{"debian-binary", []byte("2.0\n")}}, members...) {
		// The time, the owner and the group are 0.
		out = fmt.Appendf(out, "%-16s%-12d%-6d%-6d%-8s%-10d`\n%s", m.Name, 0, 0, 0, "100644", len(m.Content), m.Content)
		if len(m.Content)%2 == 1 {
			out = append(out, '\n')
		}
	}
	return out
}
