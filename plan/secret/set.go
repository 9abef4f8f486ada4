package secret

import (
	"encoding/base64"
	"encoding/json"
	"net/url"
	"sort"
	"strings"
	"sync"
)

// shortest is the length below which a piece of a secret is not searched for
// on its own: redacting every "a" would destroy the output without hiding
// anything.
const shortest = 4

// Set collects the secrets of a run and removes their text from output: the
// text as it is, each of its lines, and its base64, JSON, URL and shell-quoted
// forms. Secrets that are common words stay in names; see words.go. Safe for
// concurrent use. The zero Set is ready.
type Set struct {
	mu    sync.RWMutex
	seen  map[string]bool
	forms []string // longest first
	repl  *strings.Replacer
	words map[string]bool // the forms that are common words; forms lacks them
}

// Add makes the set know t. Unset and very short secrets are ignored.
func (s *Set) Add(t Text) {
	v := t.Reveal()
	if s == nil || len(v) < shortest {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seen == nil {
		s.seen, s.words = map[string]bool{}, map[string]bool{}
	}
	if s.seen[v] {
		return
	}
	s.seen[v] = true
	for _, f := range forms(v) {
		switch {
		case len(f) < shortest, s.seen["\x00"+f]:
		case commonWord.MatchString(f):
			s.words[f] = true
		default:
			s.seen["\x00"+f] = true
			s.forms = append(s.forms, f)
		}
	}
	s.repl = nil
}

// replacer builds the replacer again when secrets were added since: a
// configuration may add thousands before the first text is redacted.
func (s *Set) replacer() *strings.Replacer {
	s.mu.RLock()
	r, empty := s.repl, len(s.forms) == 0
	s.mu.RUnlock()
	if r != nil || empty {
		return r
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.repl != nil {
		return s.repl
	}
	sort.Slice(s.forms, func(i, j int) bool {
		if len(s.forms[i]) != len(s.forms[j]) {
			return len(s.forms[i]) > len(s.forms[j])
		}
		return s.forms[i] < s.forms[j]
	})
	pairs := make([]string, 0, 2*len(s.forms))
	for _, f := range s.forms {
		pairs = append(pairs, f, Redacted)
	}
	s.repl = strings.NewReplacer(pairs...)
	return s.repl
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
	if r := s.replacer(); r != nil {
		text = r.Replace(text)
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if len(s.words) == 0 {
		return text
	}
	return redactWords(text, s.words, wordsAlone)
}

// unescapeHTML turns the JSON of json.Marshal into that of most other encoders.
var unescapeHTML = strings.NewReplacer(`\u003c`, "<", `\u003e`, ">", `\u0026`, "&")

func forms(v string) []string {
	out := []string{v}
	trimmed := strings.TrimRight(v, "\r\n")
	out = append(out, trimmed)
	if strings.Contains(trimmed, "\n") {
		for _, line := range strings.Split(trimmed, "\n") {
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
		for shift := 0; shift < 3; shift++ {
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
