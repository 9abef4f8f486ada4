package rules

import "bytes"

// header names the format. Another number is another format.
const header = "clusterform templates 1"

// Encode validates s and writes it as lines of a keyword and its text, for example
//
//	clusterform templates 1
//	template server.properties
//	source /.clusterform/0
//	target /etc/app/server.properties
//	mode 640
//	owner app:app
//	quoting yaml
//	required BIND_ADDRESS
//	default PASSWORD none
//	quoting url
//	from file
//
// After a variable, the lines quoting and from are about that variable. These two, mode and owner are left
// out where the defaults apply. Backslashes and newlines inside a text are escaped (\\ and \n); nothing else is.
// The same Spec gives the same bytes.
func (s Spec) Encode() ([]byte, error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	out := []byte(header + "\n")
	line := func(keyword, text string) {
		out = append(append(out, keyword...), ' ')
		for i := range len(text) {
			switch c := text[i]; c {
			case '\\':
				out = append(out, `\\`...)
			case '\n':
				out = append(out, `\n`...)
			default:
				out = append(out, c)
			}
		}
		out = append(out, '\n')
	}
	for _, t := range s.Templates {
		line("template", t.Name)
		line("source", t.Source)
		line("target", t.Target)
		if t.Mode != 0 {
			line("mode", Octal(t.Mode))
		}
		if t.Owner != "" {
			line("owner", t.Owner)
		}
		if t.Quoting != "" {
			line("quoting", string(t.Quoting))
		}
		for _, v := range t.Variables {
			if v.Default == nil {
				line("required", v.Name)
			} else {
				line("default", v.Name+" "+*v.Default)
			}
			if v.Quoting != "" {
				line("quoting", string(v.Quoting))
			}
			if v.File {
				line("from", "file")
			}
		}
	}
	return out, nil
}

// Decode reads what Encode wrote and validates it.
func Decode(data []byte) (Spec, error) {
	var s Spec
	rest, ok := bytes.CutPrefix(data, []byte(header+"\n"))
	if !ok {
		return s, Error("it does not begin with the line \"" + header + "\": it was written by another version")
	}
	for len(rest) > 0 {
		var line []byte
		if line, rest, ok = bytes.Cut(rest, []byte("\n")); !ok {
			return s, Error("its last line is cut off")
		}
		keyword, escaped, ok := bytes.Cut(line, []byte(" "))
		text, whole := unescape(escaped)
		if !ok || !whole || !s.add(string(keyword), text) {
			return s, Error("this line is not understood: " + string(line))
		}
	}
	return s, s.Validate()
}

// add takes one line in; false when it has no place where it stands.
func (s *Spec) add(keyword, text string) bool {
	if keyword == "template" {
		s.Templates = append(s.Templates, Template{Name: text})
		return true
	}
	if len(s.Templates) == 0 {
		return false
	}
	t := &s.Templates[len(s.Templates)-1]
	switch keyword {
	case "source":
		t.Source = text
	case "target":
		t.Target = text
	case "mode":
		for i := range len(text) {
			if text[i] < '0' || text[i] > '7' || i > 2 {
				return false
			}
			t.Mode = t.Mode<<3 | uint32(text[i]-'0')
		}
		return t.Mode != 0
	case "owner":
		t.Owner = text
	case "quoting":
		if n := len(t.Variables); n > 0 {
			t.Variables[n-1].Quoting = Quoting(text)
		} else {
			t.Quoting = Quoting(text)
		}
	case "from":
		if len(t.Variables) == 0 || text != "file" {
			return false
		}
		t.Variables[len(t.Variables)-1].File = true
	case "required":
		t.Variables = append(t.Variables, Variable{Name: text})
	case "default":
		name := text[:identifier([]byte(text))]
		if len(name) == len(text) || text[len(name)] != ' ' {
			return false
		}
		value := text[len(name)+1:]
		t.Variables = append(t.Variables, Variable{Name: name, Default: &value})
	default:
		return false
	}
	return true
}

// Octal writes permission bits as chmod takes them: 644.
func Octal(mode uint32) string {
	return string([]byte{'0' + byte(mode>>6&7), '0' + byte(mode>>3&7), '0' + byte(mode&7)})
}

func unescape(b []byte) (string, bool) {
	out := make([]byte, 0, len(b))
	for i := 0; i < len(b); i++ {
		c := b[i]
		if c == '\\' {
			i++
			switch {
			case i < len(b) && b[i] == '\\':
			case i < len(b) && b[i] == 'n':
				c = '\n'
			default:
				return "", false
			}
		}
		out = append(out, c)
	}
	return string(out), true
}
