package report

import (
	"strings"
	"unicode"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
)

// This file decides what a finding shows of its value.

// showValues gives each finding the text of its value, and drops the value itself.
func (p party) showValues() {
	hidden := map[diag.Range]bool{}
	markSensitive(p.written.In.Body, hidden)
	for i := range p.Findings {
		f := &p.Findings[i]
		switch {
		case f.Given == nil:
		case hidden[f.At]:
			f.Shown = secret.Redacted
		default:
			f.Shown = shortened(oneLine(withoutSecrets(f.Name, f.Given)))
		}
		f.Given = nil
	}
}

// markSensitive adds the places of the arguments and entries that have a sensitive value.
func markSensitive(b providers.Body, places map[diag.Range]bool) {
	for _, a := range b.Attrs {
		if !a.Value.ContainsMarked() {
			continue
		}
		places[a.At] = true
		whole, marks := a.Value.Unmark()
		for key, at := range a.Items {
			isOpen := len(marks) == 0 && whole.Type().IsObjectType() && whole.Type().HasAttribute(key) &&
				!whole.GetAttr(key).ContainsMarked()
			places[at] = !isOpen
		}
	}
	for _, n := range b.Blocks {
		markSensitive(n.Body, places)
	}
}

// withoutSecrets returns a copy of a value of JSON without the texts that look like secrets.
func withoutSecrets(name string, v any) any {
	switch v := v.(type) {
	case string:
		key, value, _ := strings.Cut(v, "=") // as in a parameter of Docker
		if providers.LikelySecret(name, v) || providers.HoldsLogin(name, v) || providers.LikelySecret(key, value) {
			return secret.Redacted
		}
	case []any:
		if providers.LikelySecret(name, oneLine(v)) && isWords(v) { // a password may follow its option
			return secret.Redacted
		}
		return providers.Map(v, func(item any) any { return withoutSecrets(name, item) })
	case map[string]any:
		out := map[string]any{}
		for key, entry := range v {
			out[key] = withoutSecrets(key, entry)
		}
		if key, named := v["key"].(string); named && v["value"] != nil {
			out["value"] = withoutSecrets(key, v["value"])
		}
		return out
	}
	return v
}

func isWords(list []any) bool {
	_, is := providers.First(list, func(item any) bool { _, isText := item.(string); return isText })
	return is
}

// oneLine returns a plain text as it is, and other values as JSON.
func oneLine(v any) string {
	if text, is := v.(string); is && !strings.ContainsFunc(text, unicode.IsControl) {
		return text
	}
	return codec.JSON(v)
}

// longestValue is how many bytes of a script or a list are enough to recognise it.
const longestValue = 160

// shortened cuts between words, so that no part of a secret escapes its redaction.
func shortened(text string) string {
	if len(text) <= longestValue {
		return text
	}
	if end := strings.LastIndexAny(text[:longestValue], " ,"); end > 0 {
		return text[:end] + " …"
	}
	return text
}
