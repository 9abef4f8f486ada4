package definition

import (
	"strings"
	"unicode"

	"github.com/clusterform/clusterform/plan/lazy"
)

// format is a kind of string that a table of fields names in angle brackets.
type format struct {
	want    string
	accepts func(string) bool
}

const (
	label     = `[a-z0-9]([a-z0-9-]*[a-z0-9])?`
	labelRule = "lower case letters and digits, with dashes between them"
)

var formats = map[string]format{
	"<filled>": {"a string that isn't empty", matching(`(?s).+`, 0)},
	"<label>":  {labelRule, matching(label, 0)},
	"<name>":   {"up to 63 " + labelRule, matching(label, 63)},
	"<path>":   {"a string of 1 to 1024 characters", matching(`(?s).+`, 1024)},
	"<id>": {"an id with lower case letters, digits, dashes and dots between its slashes",
		matching(`(/?(\.\.|(`+label+`\.)*`+label+`)?($|/))+`, 0)},
	"<uri>": {"a URI of up to 1024 characters, with spaces and other special characters escaped, such as %20",
		func(s string) bool { return s != "" && len([]rune(s)) <= 1024 && javaURI(s) }},
}

// matching accepts strings that aren't empty, match as a whole and have at most this length, 0 for any.
func matching(pattern string, longest int) func(string) bool {
	re := lazy.Compile(`^(?:` + pattern + `)$`)
	return func(s string) bool {
		return s != "" && re.MatchString(s) && (longest == 0 || len([]rune(s)) <= longest)
	}
}

var (
	// uriParts splits a URI into scheme, authority, path, query and fragment (RFC 3986, appendix B).
	uriParts  = lazy.Compile(`^(?:([^:/?#]*):)?(//[^/?#]*)?([^?#]*)(\?[^#]*)?(#.*)?$`)
	uriScheme = lazy.Compile(`^[A-Za-z][A-Za-z0-9+.-]*$`)
	uriEscape = lazy.Compile(`%[0-9A-Fa-f]{2}`)
	uriIPv6   = lazy.Compile(`^//([^@\[\]]*@)?\[[0-9A-Fa-f:.]+\](:\d*)?$`)
)

// javaURI reports whether java.net.URI parses a string. It is stricter than net/url.
func javaURI(s string) bool {
	illegal := func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || strings.ContainsRune("\"%<>\\^`{|}", r)
	}
	if strings.ContainsFunc(uriEscape.ReplaceAllString(s, "x"), illegal) || strings.Count(s, "#") > 1 {
		return false
	}
	m := uriParts.FindStringSubmatch(s)
	scheme, authority, path, query := m[1], m[2], m[3], m[4]
	hasScheme := strings.HasPrefix(s, scheme+":")
	switch {
	case hasScheme && (!uriScheme.MatchString(scheme) || authority+path+query == ""):
		return false
	case hasScheme && authority == "" && !strings.HasPrefix(path, "/"): // opaque, such as mailto:a
		return true
	case authority+path+query+m[5] == "//":
		return false
	}
	return !strings.ContainsAny(path, "[]") && (!strings.ContainsAny(authority, "[]") || uriIPv6.MatchString(authority))
}
