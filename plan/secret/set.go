package secret

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan/secret/guess"
)

// shortest is the length below which a piece of a secret is not searched for
// on its own: redacting every "a" would destroy the output without hiding
// anything.
const shortest = 4

// Set collects the secrets of a run and removes their text from output: the
// text as it is, each of its lines, and its base64, JSON, URL and shell-quoted
// forms. Names stay readable; see names.go and words.go. Safe for concurrent
// use. The zero Set is ready.
type Set struct {
	mu    sync.Mutex
	texts map[string]standing
	names names
	// search is nil after a change: a configuration may add thousands of secrets before the first text is redacted.
	search *search
}

// standing is what a set knows of a text.
type standing int

const (
	unknown standing = iota
	exempt
	key
	derived
	published
	declared
)

// A document with a secret also has values such as true, 1.10 and /etc, so derived secrets must be longer.
const (
	shortestDerived = 6
	// shortestDerivedWord is the length below which a common word is hidden only where it looks like a password.
	shortestDerivedWord = 8
)

// Add makes the set know t. Unset and very short secrets are ignored.
func (s *Set) Add(t Text) { s.note(t.Reveal(), declared, published) }

// AddDerived is Add for a value that was computed from a secret.
func (s *Set) AddDerived(t Text) { s.note(t.Reveal(), derived, unknown) }

// Exempt makes later calls of AddDerived ignore a text.
func (s *Set) Exempt(text string) { s.note(text, exempt, unknown) }

// AddKey is Exempt for a key of a sensitive map. Keys name hosts, apps and variables, so only RedactKeys hides them.
func (s *Set) AddKey(text string) { s.note(text, key, exempt) }

// Publish is Exempt that also undoes earlier calls of AddKey and AddDerived. It never undoes Add.
func (s *Set) Publish(text string) { s.note(text, published, derived) }

// note gives a text a standing, unless it has a higher one than overrides.
func (s *Set) note(text string, next, overrides standing) {
	if s == nil || text == "" || len(text) < shortest && next != key {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.texts == nil {
		s.texts = map[string]standing{}
	}
	if s.texts[text] <= overrides {
		s.texts[text], s.search = next, nil
	}
}

// Empty reports whether the set knows no text.
func (s *Set) Empty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.texts) == 0
}

// Declares reports whether Add was called with a text.
func (s *Set) Declares(t Text) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.texts[t.Reveal()] == declared
}

// shortestDistinctive is the length from which a text doesn't occur by chance in the files of an image.
const shortestDistinctive = 8

// Distinctive returns the declared secrets that prove a leak wherever they are found. A word, a path or a name may also
// stand for something else.
func (s *Set) Distinctive() (texts []Text) {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for text, is := range s.texts {
		text = strings.TrimSpace(text)
		if is == declared && len(text) >= shortestDistinctive && !commonWord.MatchString(text) && !s.names[text] &&
			guess.CanBeSecret(text) {
			texts = append(texts, New(text))
		}
	}
	return texts
}

// search finds the forms of a set's secrets. It never changes.
type search struct {
	replacer *strings.Replacer // nil for none
	// inNames matches the forms that also occur in names; nil for none.
	inNames *regexp.Regexp
	// words are the forms that are common words. Each says whether it is also hidden where it stands alone.
	words map[string]bool
	names names
}

func (s *Set) currentSearch() *search {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.search == nil {
		s.search = newSearch(s.texts, maps.Clone(s.names))
	}
	return s.search
}

func newSearch(texts map[string]standing, names names) *search {
	out, others := &search{words: map[string]bool{}, names: names}, map[string]bool{}
	for text, is := range texts {
		if is != declared && is != derived {
			continue
		}
		for _, f := range forms(text) {
			switch {
			case len(f) < shortest, others[f], is == derived && texts[f] == published:
			case commonWord.MatchString(f):
				out.words[f] = out.words[f] || is == declared || len(f) >= shortestDerivedWord
			case is == declared || len(f) >= shortestDerived:
				others[f] = true
			}
		}
	}
	var patterns, pairs []string
	for _, f := range names.parts(slices.Sorted(maps.Keys(others))) {
		patterns = append(patterns, regexp.QuoteMeta(f))
		delete(others, f)
	}
	if patterns != nil {
		// Sorted alternatives share their beginnings, which keeps the search fast for thousands.
		out.inNames = regexp.MustCompile(strings.Join(patterns, "|"))
		out.inNames.Longest()
	}
	for _, f := range longestFirst(others) {
		pairs = append(pairs, f, Redacted)
	}
	if pairs != nil {
		out.replacer = strings.NewReplacer(pairs...)
	}
	return out
}

func longestFirst(texts map[string]bool) []string {
	return slices.SortedFunc(maps.Keys(texts), func(a, b string) int { return len(b) - len(a) })
}

// Redact returns text with every known secret replaced by Redacted. The text may come from anywhere.
func (s *Set) Redact(text string) string { return s.redact(text, true) }

// RedactPlan is Redact for the texts of a plan. Specs keep their secrets out of these, so a common word that equals a
// secret is hidden only where it looks like a password.
func (s *Set) RedactPlan(text string) string { return s.redact(text, false) }

func (s *Set) redact(text string, wordsAlone bool) string {
	if s == nil || text == "" {
		return text
	}
	find := s.currentSearch()
	if find.replacer != nil {
		text = find.replacer.Replace(text)
	}
	if find.inNames != nil {
		text = find.names.redactOutside(text, find.inNames)
	}
	if len(find.words) == 0 {
		return text
	}
	return find.redactWords(text, wordsAlone)
}

// RedactKeys hides the keys of sensitive maps in a message, except those that are public. It hides short keys and
// common words only in quotes.
func (s *Set) RedactKeys(text string, public func(key string) bool) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := map[string]bool{}
	for k, is := range s.texts {
		if is != key || s.names[k] {
			continue
		}
		for _, form := range keyForms(k) {
			if strings.Contains(text, form) && !public(k) {
				found[form] = true
			}
		}
	}
	for _, form := range longestFirst(found) {
		text = strings.ReplaceAll(text, form, Redacted)
	}
	return text
}

// keyForms returns the ways in which a message may quote a key. The names of flags are quoted in lower case.
func keyForms(key string) []string {
	lower := strings.ToLower(key)
	forms := []string{strconv.Quote(key), strconv.Quote(lower)}
	if len(key) >= shortestDerived && !commonWord.MatchString(key) {
		forms = append(forms, key, lower)
	}
	return forms
}

// unescapeHTML turns the JSON of json.Marshal into that of most other encoders.
var unescapeHTML = strings.NewReplacer(`\u003c`, "<", `\u003e`, ">", `\u0026`, "&")

func forms(v string) []string {
	out := []string{v}
	trimmed := strings.TrimRight(v, "\r\n")
	out = append(out, trimmed)
	if strings.Contains(trimmed, "\n") {
		for line := range strings.SplitSeq(trimmed, "\n") {
			line = strings.TrimSpace(line)
			// Lines such as "-----BEGIN ..." or "}" say nothing secret.
			if len(line) >= 8 && !strings.HasPrefix(line, "-----") {
				out = append(out, line)
			}
		}
	}
	for _, x := range []string{v, trimmed} {
		b := []byte(x)
		out = append(out,
			base64.StdEncoding.EncodeToString(b),
			base64.RawStdEncoding.EncodeToString(b),
			base64.URLEncoding.EncodeToString(b),
			base64.RawURLEncoding.EncodeToString(b),
			url.QueryEscape(x), url.PathEscape(x),
			strings.ReplaceAll(x, "'", `'\''`))
		if j, err := json.Marshal(x); err == nil {
			out = append(out, string(j[1:len(j)-1]), unescapeHTML.Replace(string(j[1:len(j)-1])))
		}
		// Inside a longer base64 text (user:password) the secret starts at
		// one of three alignments; the characters that only it decides are
		// the middle of these.
		for shift := range 3 {
			enc := base64.RawStdEncoding.EncodeToString(append(make([]byte, shift), b...))
			from := (shift*8 + 5) / 6
			to := (shift + len(b)) * 8 / 6
			if to-from >= 8 {
				out = append(out, enc[from:to])
			}
		}
	}
	return out
}
