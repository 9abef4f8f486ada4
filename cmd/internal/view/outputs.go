package view

import (
	"bytes"
	"encoding/json"

	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan/secret"
)

// PrintOutputs lists outputs for people.
func (s *Stream) PrintOutputs(list []eval.Output) {
	if len(list) == 0 {
		s.Println("The configuration has no outputs.")
		return
	}
	s.Reveal(s.outputs(list))
}

// PrintOutput shows the value of one output for people.
func (s *Stream) PrintOutput(list []eval.Output, name string) {
	for _, o := range list {
		if o.Name == name {
			s.Reveal(outputText(o) + "\n")
		}
	}
}

// PrintOutputsJSON writes one object: all outputs by name, without the values of those
// that are sensitive; or the value of one, which was asked for by its name.
func (s *Stream) PrintOutputsJSON(list []eval.Output, name string) {
	var v any = outputsObject(list)
	if name != "" {
		v = nil
		for _, o := range list {
			if b := valueOf(o); o.Name == name && b != nil {
				v = b
			}
		}
	}
	s.Reveal(Indented(v) + "\n")
}

func outputsObject(list []eval.Output) map[string]any {
	out := map[string]any{}
	for _, o := range list {
		v := map[string]any{"sensitive": o.Sensitive}
		if t, err := ctyjson.MarshalType(o.Value.Type()); err == nil {
			v["type"] = json.RawMessage(t)
		}
		if b := valueOf(o); b != nil && !o.Sensitive {
			v["value"] = b
		}
		out[o.Name] = v
	}
	return out
}

func outputText(o eval.Output) string {
	b := valueOf(o)
	switch {
	case o.Sensitive:
		return "(sensitive)"
	case b == nil:
		return "(unknown: it depends on a host that didn't answer)"
	}
	var buf bytes.Buffer
	_ = json.Indent(&buf, b, "", "  ") // it is JSON
	return buf.String()
}

// valueOf is a value as JSON, nil when it is not known.
func valueOf(o eval.Output) json.RawMessage {
	if !o.Known() {
		return nil
	}
	b, err := ctyjson.Marshal(o.Value, o.Value.Type())
	if err != nil {
		return nil
	}
	return b
}

// Reveal writes values of the configuration without redaction. The caller has decided by their
// marks what to show. An unmarked value may equal the text of a secret, by chance or because of
// nonsensitive(), and must still be shown.
func (s *Stream) Reveal(text string) {
	s.show(text, func(_ *secret.Set, text string) string { return text })
}

// Write is Print, for libraries that want an io.Writer.
func (s *Stream) Write(p []byte) (int, error) {
	s.Print(string(p))
	return len(p), nil
}
