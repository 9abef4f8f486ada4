package view

import "strings"

// Topic explains a block or an attribute.
type Topic struct {
	Name, Doc string
	Traits    []string
	Parts     []Topic
}

// PrintTopic shows a topic with its parts.
func (s *Stream) PrintTopic(t Topic) { s.Print(s.topic(t, "")) }

func (s *Stream) topic(t Topic, indent string) string {
	var text strings.Builder
	text.WriteString(indent + s.paint(bold, t.Name) + "  " + s.paint(dim, strings.Join(t.Traits, ", ")) + "\n")
	if t.Doc != "" {
		text.WriteString(s.paragraph(t.Doc, indent+"    "))
	}
	if t.Parts != nil {
		text.WriteString("\n")
	}
	for _, part := range t.Parts {
		text.WriteString(s.topic(part, indent+"  "))
	}
	return text.String()
}
