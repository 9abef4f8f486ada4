package secret

import (
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret/guess"
)

// A secret such as postgres or 8080 also occurs in texts that have nothing to do with it. Hiding it there garbles
// them, and tells the reader what the secret is. So a word is hidden only where it may stand for the secret.

var (
	// commonWord matches the secrets that may be a word of a language, the name of a program, or a port.
	commonWord = lazy.Compile(`^([A-Z]?[a-z]{1,12}|[A-Z]{1,12}|[0-9]{1,5})$`)
	// token matches a word, or an escape sequence whose last letter mustn't count as the start of one.
	token = lazy.Compile(`\x1b\[[0-9;]*m|\\[nrt]|%[0-9A-F]{2}|[\pL\pN]+`)

	// beforeName and afterName match the surroundings of a word that is part of a name: of a path, an address, a
	// host, an image or a block.
	beforeName = lazy.Compile(`([\pL\pN\]][._-]|/|\w\["|\bin [a-z_]+ ")$`)
	afterName  = lazy.Compile(`^([._/-][\pL\pN]|:[0-9]|" \{)`)
	// beforePassword matches the short options in which programs take a password.
	beforePassword = lazy.Compile(`(^|[\s"'])-[apwP]["', ]*$`)
)

// surroundings is how many bytes before a word can matter.
const surroundings = 64

// redactWords hides words in the lines that look as if they had a secret, and after the options for passwords. With
// alone, it also hides those that aren't part of a name, if their value in s.words is true.
func (s *search) redactWords(text string, alone bool) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		hasSecret := sync.OnceValue(func() bool { return guess.Text(line) })
		done := 0
		for _, at := range token.FindAllStringIndex(line, -1) {
			from, to := at[0], at[1]
			if _, is := s.words[line[from:to]]; !is && strings.HasSuffix(line[:from+1], "-p") {
				from++ // mysql -pWORD
			}
			alsoAlone, is := s.words[line[from:to]]
			if !is || s.names.cover(line, from, to) {
				continue
			}
			before := line[max(0, from-surroundings):from]
			inName := beforeName.MatchString(before) || afterName.MatchString(line[to:])
			if alone && alsoAlone && !inName || beforePassword.MatchString(before) || hasSecret() {
				out.WriteString(line[done:from] + Redacted)
				done = to
			}
		}
		out.WriteString(line[done:])
	}
	return out.String()
}
