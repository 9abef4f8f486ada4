package linux

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// A template with a secret keeps its diff. The configuration tells which parts of the new text are secret. Nothing
// tells that of the old text, so only its unchanged lines are shown.

// hiddenLine replaces a line of the host's file that the declared one lacks.
const hiddenLine = "(hidden: this line may have an old secret)\n"

// mask returns the lines of a template without its secrets, and the texts that no output may have. It returns
// nothing if all of the text must stay hidden.
func mask(t providers.Text) (lines []string, secrets []secret.Text) {
	text := t.Reveal()
	if len(t.Secrets) == 0 || len(text) > shownContent || !isText([]byte(text)) {
		return nil, nil
	}
	var masked strings.Builder
	done := 0
	for _, span := range t.Secrets {
		part := text[span.From:span.To]
		secrets = append(secrets, secret.New(part))
		masked.WriteString(text[done:span.From])
		for line := range strings.Lines(part) {
			masked.WriteString(secret.Redacted)
			if strings.HasSuffix(line, "\n") {
				masked.WriteString("\n")
			}
		}
		done = span.To
	}
	masked.WriteString(text[done:])
	// The rest may have a secret that nobody marked. The guess takes a variable of the shell for none.
	if guess.Text(strings.ReplaceAll(masked.String(), secret.Redacted, "${x}")) {
		return nil, nil
	}
	lines = slices.Collect(strings.Lines(masked.String()))
	for i, line := range slices.Collect(strings.Lines(text)) {
		if line != lines[i] { // a secret may be too short to be searched for
			secrets = append(secrets, secret.New(strings.TrimSpace(line)))
		}
	}
	return lines, secrets
}

// maskedTexts returns the contents before and after a change, without secrets. Both are "" if they can't be shown.
func (s File) maskedTexts(have steps.FileFact) (before, after string) {
	if s.Masked == nil || have.Truncated || !isText(have.Content) {
		return "", ""
	}
	shown := map[string]string{}
	for i, line := range slices.Collect(strings.Lines(s.Secret.Reveal())) {
		shown[line] = s.Masked[i]
	}
	var old strings.Builder
	for line := range strings.Lines(string(have.Content)) {
		masked, unchanged := shown[line]
		if !unchanged {
			masked = hiddenLine
		}
		old.WriteString(masked)
	}
	return old.String(), strings.Join(s.Masked, "")
}
