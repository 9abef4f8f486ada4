package rules

import "bytes"

const (
	// NameServer is a variable that the entrypoint supplies to templates if the environment doesn't.
	NameServer = "CLUSTERFORM_NAMESERVER"
	// ResolverPath is the file that its value comes from.
	ResolverPath = "/etc/resolv.conf"
)

// FirstNameServer returns the first address in a resolv.conf, "" if it has none. An IPv6 address is
// in brackets, so that a port can follow; nginx accepts no other form.
func FirstNameServer(settings []byte) string {
	for line := range bytes.Lines(settings) {
		rest, found := bytes.CutPrefix(line, []byte("nameserver"))
		for len(rest) > 0 && rest[0] <= ' ' {
			rest = rest[1:]
		}
		end := 0
		for end < len(rest) && rest[end] > ' ' {
			end++
		}
		switch {
		case !found || end == 0:
		case bytes.IndexByte(rest[:end], ':') >= 0:
			return "[" + string(rest[:end]) + "]"
		default:
			return string(rest[:end])
		}
	}
	return ""
}
