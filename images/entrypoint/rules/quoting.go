package rules

import "slices"

import "bytes"

// Quoting names the syntax of a rendered file, so that a value stays one value in it, with the same text.
// How a value is written depends on where its reference stands, such as in double quotes or in none.
type Quoting string

const (
	None  Quoting = "none" // as "", but a variable with it doesn't follow its template
	JSON  Quoting = "json"
	YAML  Quoting = "yaml"
	Shell Quoting = "shell"
	XML   Quoting = "xml"
	TOML  Quoting = "toml"
	// Properties is that of Java, and Env that of .env files.
	Properties Quoting = "properties"
	Env        Quoting = "env"
	// EnvExpand is for .env files whose reader also replaces $NAME in quotes, as dotenv-expand does.
	EnvExpand  Quoting = "env-expand"
	JavaScript Quoting = "javascript"
	// URL encodes a part of a URL. The quoting of the template applies to the result.
	URL Quoting = "url"
)

// Quotings are all valid ones.
var Quotings = []Quoting{JSON, YAML, Shell, XML, TOML, Properties, Env, EnvExpand, JavaScript, URL, None}

func (q Quoting) valid() bool {
	if slices.Contains(Quotings, q) {
		return true
	}
	return q == ""
}

// Quotes reports whether values are changed.
func (q Quoting) Quotes() bool { return q != "" && q != None }

// regions returns the parts of a text that can hold values, in their order.
func (q Quoting) regions(text []byte) []region {
	s := &scanner{text: text}
	switch q {
	case JSON:
		s.json()
	case YAML:
		s.yaml()
	case Shell:
		s.shell(false)
	case XML:
		s.xml()
	case TOML:
		s.toml()
	case Properties:
		s.properties()
	case Env:
		s.dotenv(dotenvValue)
	case EnvExpand:
		s.dotenv(expandedValue)
	case JavaScript:
		for s.javascript(); s.take("}"); {
			s.javascript()
		}
	}
	return s.regions
}

// region is a part of a text in which values are written in one way.
type region struct {
	start, end int
	write      writer
	// whole is for a scalar without quotes: write gets all of its text, since quotes must go around it.
	whole bool
}

// writer returns a value as it is written, or else why it can't be.
type writer func(value string) (text, problem string)

// gap stands for a value while the regions of a text are found.
const gap = 0

// quoted returns the text with its values, each in the quoting of its variable, or else in this one.
func (d draft) quoted(template Quoting) ([]byte, *Failure) {
	text := make([]byte, 0, len(d.text)+len(d.text)/16+64)
	var gaps []reference
	done := 0
	for _, r := range d.references {
		text, done = append(text, d.text[done:r.at]...), r.at
		if r.quoting == "" {
			r.quoting = template
		}
		if r.quoting == URL {
			r.value, r.quoting = percentEncoded(r.value), template
		}
		if !r.quoting.Quotes() || r.quoting == URL {
			text = append(text, r.value...) // it may have quotes or brackets of its own
			continue
		}
		if escapes := len(text) - len(bytes.TrimRight(text, `\`)); r.quoting == JavaScript && escapes%2 == 1 {
			text = text[:len(text)-1] // bundlers write \${NAME} between backquotes
		}
		r.at = len(text)
		text, gaps = append(text, gap), append(gaps, r)
	}
	return fillGaps(append(text, d.text[done:]...), gaps)
}

func fillGaps(text []byte, gaps []reference) ([]byte, *Failure) {
	var out []byte
	ahead := map[Quoting][]region{}
	done := 0
	for len(gaps) > 0 {
		r := gaps[0]
		regions, scanned := ahead[r.quoting]
		if !scanned {
			regions = r.quoting.regions(text)
		}
		for len(regions) > 0 && regions[0].end <= r.at {
			regions = regions[1:]
		}
		ahead[r.quoting] = regions
		in := region{write: onlyWord}
		if len(regions) > 0 && regions[0].start <= r.at {
			in = regions[0]
		}
		if !in.whole {
			in.start, in.end = r.at, r.at+1
		}
		if in.start < done {
			return nil, &Failure{StatusMissing, r.name + " is in one scalar with a variable of another quoting"}
		}
		out, done = append(out, text[done:in.start]...), in.start
		value := ""
		for ; len(gaps) > 0 && gaps[0].at < in.end; gaps = gaps[1:] {
			value, done = value+string(text[done:gaps[0].at])+gaps[0].value, gaps[0].at+1
		}
		written, problem := in.write(value + string(text[done:in.end]))
		if problem != "" {
			return nil, &Failure{StatusMissing, "the value of " + r.name + " can't be written as " + string(r.quoting) + ": " + problem}
		}
		out, done = append(out, written...), in.end
	}
	if done == 0 {
		return text, nil
	}
	return append(out, text[done:]...), nil
}

// onlyWord writes values where no syntax escapes them, such as in a name.
func onlyWord(value string) (text, problem string) {
	if !isWord(value) {
		return "", "at its place in the template, only letters, digits and ._-/% are safe. " +
			"Refer to it in an ordinary string in double quotes"
	}
	return value, ""
}

func isWord(s string) bool {
	for i := range len(s) {
		if !isAlphanumeric(s[i]) && !among(s[i], "._-/%") {
			return false
		}
	}
	return true
}

func isAlphanumeric(c byte) bool { return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || isDigit(c) }

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func among(c byte, set string) bool { return bytes.IndexByte([]byte(set), c) >= 0 }

// replaced returns s with each c replaced.
func replaced(s string, c byte, with string) string {
	var out []byte
	for i := range len(s) {
		if s[i] == c {
			out = append(out, with...)
		} else {
			out = append(out, s[i])
		}
	}
	return string(out)
}

const hexDigits = "0123456789ABCDEF"

// percentEncoded keeps only the unreserved characters of RFC 3986, 2.3.
func percentEncoded(s string) string {
	var out []byte
	for i := range len(s) {
		if c := s[i]; isAlphanumeric(c) || among(c, "-._~") {
			out = append(out, c)
		} else {
			out = append(out, '%', hexDigits[c>>4], hexDigits[c&15])
		}
	}
	return string(out)
}

// scanner finds the regions of a text. It accepts any text: what it doesn't understand is in no region.
type scanner struct {
	text    []byte
	at      int
	regions []region
}

func (s *scanner) more() bool { return s.at < len(s.text) }

// peek returns the byte n places ahead; the text ends with endless newlines.
func (s *scanner) peek(n int) byte {
	if s.at+n >= len(s.text) {
		return '\n'
	}
	return s.text[s.at+n]
}

// skip moves on by n bytes, at most to the end.
func (s *scanner) skip(n int) { s.at = min(s.at+n, len(s.text)) }

// take skips a word if it comes next.
func (s *scanner) take(word string) bool {
	found := bytes.HasPrefix(s.text[s.at:], []byte(word))
	if found {
		s.skip(len(word))
	}
	return found
}

// skipTo moves to the next byte of a set, or to the end.
func (s *scanner) skipTo(set string) {
	for s.more() && !among(s.peek(0), set) {
		s.at++
	}
}

func (s *scanner) skipAll(set string) {
	for s.more() && among(s.peek(0), set) {
		s.at++
	}
}

// add records the region from start to here.
func (s *scanner) add(start int, w writer) {
	s.regions = append(s.regions, region{start: start, end: s.at, write: w})
}

// upTo records the region from here to the next byte of a set.
func (s *scanner) upTo(set string, w writer) {
	start := s.at
	s.skipTo(set)
	s.add(start, w)
}

// closedBy records the region from here to a word, and skips that.
func (s *scanner) closedBy(word string, w writer) {
	start := s.at
	for s.more() && !bytes.HasPrefix(s.text[s.at:], []byte(word)) {
		s.at++
	}
	s.add(start, w)
	s.skip(len(word))
}
