package planner

import (
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/plan/secret/guess"
)

// A spec hides the secrets that it declares. This file hides the others, for all kinds of resources: those that the
// ledgers remember, and those that a guess finds. It leaves the changes alone, so that no digest depends on it.

// sensitiveFields returns the fields of an item in which its lane may have an earlier secret.
func (p *Plan) sensitiveFields(it *Item) ledger.Fields {
	fields := slices.Concat(ledger.Sensitive(&it.Entry), ledger.Sensitive(it.Inherited))
	if len(p.others.secrets) > 0 {
		fields = slices.Concat(fields, p.others.secrets[secretKey(it.Lane, it.Object())])
	}
	// After an unfinished run, the object may be in its state from before the last rollout.
	if l := p.Read.Ledgers[it.Lane]; l != nil && (p.Options.Rollback || l.Unsettled) {
		present := l.Owned[string(it.Addr)]
		fields = slices.Concat(fields, ledger.Sensitive(&present), l.Last.SensitiveBefore(string(it.Addr)))
	}
	return fields
}

// secretKey identifies the object that has a secret. A path is the same under all kinds of claims.
func secretKey(lane string, c plan.Claim) claimKey {
	if !c.Shared && strings.HasPrefix(c.ID, "/") {
		c.Kind = ""
	}
	return keyOf(lane, c)
}

// Guesses has the verdicts on deltas. Most of a plan's texts are the same on many hosts.
type Guesses map[plan.Delta]bool

// Secret is LikelySecret, with each delta examined once.
func (g Guesses) Secret(d plan.Delta) bool {
	verdict, known := g[d]
	if !known {
		verdict = LikelySecret(d)
		g[d] = verdict
	}
	return verdict
}

// LikelySecret reports whether either side of a delta looks like a secret.
func LikelySecret(d plan.Delta) bool {
	return guess.Setting(d.Field, d.Before) || guess.Setting(d.Field, d.After)
}

// ShownDeltas returns the deltas of an item as the person who makes the plan may see them.
func (p *Plan) ShownDeltas(it *Item, g Guesses) (shown []plan.Delta) {
	sensitive := p.sensitiveFields(it)
	for _, d := range it.Change.Deltas {
		if d.Secrecy < plan.Hidden && (!d.Effect && sensitive.Has(d.Field) || g.Secret(d)) {
			d.Secrecy = plan.Hidden
		}
		shown = append(shown, d.Shown())
	}
	return shown
}

// describe names an operation without the secrets that its description may have, such as the signature of a URL.
func describe(op plan.Operation) string { return guess.Hide(op.Describe(), secret.Redacted) }

// UndeclaredSecrets returns the secrets that the plan hides although the configuration doesn't mark them. Hosts may
// quote them in their errors.
func (p *Plan) UndeclaredSecrets() *secret.Set {
	set, searched := &secret.Set{}, map[string]bool{}
	search := func(text string) {
		if !searched[text] {
			searched[text] = true
			for _, found := range guess.Secrets(text) {
				set.Add(secret.New(found))
			}
		}
	}
	for _, it := range p.Items {
		for _, op := range it.Change.Ops {
			search(op.Describe())
		}
		sensitive := p.sensitiveFields(it)
		for _, d := range it.Change.Deltas {
			if d.Secret() {
				continue
			}
			search(d.Before)
			search(d.After)
			if !sensitive.Has(d.Field) {
				continue
			}
			values := valuesOnlyIn(d.Before, d.After)
			if p.Options.Rollback {
				values = append(values, valuesOnlyIn(d.After, d.Before)...)
			}
			for _, value := range values {
				set.Add(secret.New(value))
			}
		}
	}
	return set
}

// lineValue captures the value in a line: what follows = or :, its only word, or the second of two in a file.
var lineValue = regexp.MustCompile(`^\s*(?:[^=:]*[=:]\s*["']?(.*?)["',;]*|(\S+)|\S+[ \t]+(\S+)\n)\s*$`)

// lineShape is what a line keeps when a value in it changes.
type lineShape struct {
	first string
	words int
}

// valuesOnlyIn returns the values in those lines of a text that another text lacks. In a line of any syntax, these
// are also the words that differ from the other text's lines of that shape.
func valuesOnlyIn(text, other string) (values []string) {
	shared, similar := map[string]bool{}, map[lineShape][]string{}
	for line := range strings.Lines(other) {
		shared[line] = true
		if words := strings.Fields(line); len(words) > 0 {
			shape := lineShape{words[0], len(words)}
			similar[shape] = append(similar[shape], words...)
		}
	}
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if shared[line] || len(words) == 0 {
			continue
		}
		if match := lineValue.FindStringSubmatch(line); match != nil {
			values = append(values, match[1]+match[2]+match[3])
		}
		known := similar[lineShape{words[0], len(words)}]
		for _, word := range words {
			if known != nil && !slices.Contains(known, word) {
				values = append(values, strings.Trim(word, `"',;`))
			}
		}
	}
	return values
}
