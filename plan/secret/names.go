package secret

import (
	"index/suffixarray"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret/guess"
)

// A sensitive document often has the name of a host or a database beside the password. Hiding that name where the
// configuration declares it breaks the scripts that read it, and tells the reader what the document has.

const longestName = 255

var (
	// nameForm matches the names of hosts, blocks, users and images, addresses with their ports, and paths.
	nameForm = lazy.Compile(`^[\pL\pN._/:-]+$`)
	// beforeQuotedPassword matches the words with which programs and SQL quote a password.
	beforeQuotedPassword = lazy.Compile(
		`(?i)(^|\s)(pass(word|phrase|wd)|secret|token|identified( with \w+)? by)( is)?:? [\\"'` + "`" + `]*$`)
	// lastFields matches as much of a line's end as a setting with its value needs: password = VALUE.
	lastFields = lazy.Compile(`(\S+\s+){0,2}\S*$`)
)

// AddName makes output show a name even if it equals or contains a secret. Texts in other forms are ignored.
func (s *Set) AddName(name string) {
	if s == nil || name == "" || len(name) > longestName {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.names[name] || !nameForm.MatchString(name) {
		return
	}
	if s.names == nil {
		s.names = names{}
	}
	s.names[name], s.search = true, nil
}

// AddLabel is AddName for a name that output has only in addresses and headings. A common word stays readable there
// anyway, and hidden where a program quotes it.
func (s *Set) AddLabel(label string) {
	if !commonWord.MatchString(label) {
		s.AddName(label)
	}
}

// names are those that a configuration declares in clear.
type names map[string]bool

// parts returns the texts that occur in a name.
func (n names) parts(texts []string) (parts []string) {
	if len(texts) == 0 {
		return nil
	}
	index := suffixarray.New([]byte(strings.Join(slices.Collect(maps.Keys(n)), "\n")))
	for _, text := range texts {
		if index.Lookup([]byte(text), 1) != nil && nameForm.MatchString(text) {
			parts = append(parts, text)
		}
	}
	return parts
}

// redactOutside hides the matches that no name covers.
func (n names) redactOutside(text string, secrets *regexp.Regexp) string {
	var out strings.Builder
	done := 0
	for _, at := range secrets.FindAllStringIndex(text, -1) {
		if from, to := at[0], at[1]; !n.cover(text, from, to) {
			out.WriteString(text[done:from] + Redacted)
			done = to
		}
	}
	return out.String() + text[done:]
}

// cover reports whether text[from:to] is a name or a part of one, and doesn't stand where a password would.
func (n names) cover(text string, from, to int) bool {
	ends := edges(text, to, 1)
	for _, begin := range edges(text, from, -1) {
		for _, end := range ends {
			if n[text[begin:end]] {
				return !inLogin(text, from, to)
			}
		}
	}
	return false
}

// edges returns the positions at which a name around a position could begin (step -1) or end (step 1).
func edges(text string, start, step int) (positions []int) {
	for at := start; 0 <= at && at <= len(text) && (at-start)*step <= longestName; at += step {
		if at < len(text) && !utf8.RuneStart(text[at]) {
			continue
		}
		before, _ := utf8.DecodeLastRuneInString(text[:at])
		after, _ := utf8.DecodeRuneInString(text[at:])
		inWord := alphanumeric(before) && alphanumeric(after)
		if !inWord || colourAtEnd(text[:at]) {
			positions = append(positions, at)
		}
		if at != start && (unicode.IsSpace(before) || unicode.IsSpace(after)) {
			break
		}
	}
	return positions
}

func alphanumeric(r rune) bool { return unicode.IsLetter(r) || unicode.IsNumber(r) }

// colourAtEnd reports whether a text ends with an escape sequence for a colour, whose m is no part of a word.
func colourAtEnd(text string) bool {
	rest, found := strings.CutSuffix(text, "m")
	return found && strings.HasSuffix(strings.TrimRight(rest, "0123456789;"), "\x1b[")
}

// inLogin reports whether text[from:to] looks like the value of a secret setting, or a part of a login.
func inLogin(text string, from, to int) bool {
	before := text[max(0, from-surroundings):from]
	before = before[strings.LastIndexByte(before, '\n')+1:]
	after := text[to:min(len(text), to+surroundings)]
	if end := strings.IndexFunc(after, unicode.IsSpace); end >= 0 {
		after = after[:end]
	}
	return beforePassword.MatchString(before) || beforeQuotedPassword.MatchString(before) ||
		guess.Text(lastFields.FindString(before)+text[from:to]+after)
}
