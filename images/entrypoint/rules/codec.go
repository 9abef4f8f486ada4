package rules

import (
	"bytes"
	"strconv"
	"strings"
)

// header names the format. Another number is another format.
const header = "clusterform templates 1"

// Encode validates s and writes it as lines of a keyword and its text, for example
//
//	clusterform templates 1
//	init false
//	argument ${DATABASE}
//	wait 60 ${DATABASE}
//	before migrate
//	word --all
//	required DATABASE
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
// After a variable, the lines quoting, from and split are about that variable. Lines are left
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
	variables := func(list []Variable) {
		for _, v := range list {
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
			if v.Split {
				line("split", "words")
			}
		}
	}
	if s.Init != nil {
		line("init", strconv.FormatBool(*s.Init))
	}
	for _, text := range s.Arguments {
		line("argument", text)
	}
	for _, w := range s.Waits {
		line("wait", strconv.Itoa(w.Seconds)+" "+w.Address)
	}
	for _, command := range s.Before {
		line("before", command[0])
		for _, word := range command[1:] {
			line("word", word)
		}
	}
	variables(s.Variables)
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
		if t.Syntax != "" {
			line("syntax", t.Syntax)
		}
		variables(t.Variables)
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
		return s.Startup.add(keyword, text)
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
	case "syntax":
		t.Syntax = text
		return text == Go
	default:
		if keyword != "quoting" || len(t.Variables) > 0 {
			return addVariable(&t.Variables, keyword, text)
		}
		t.Quoting = Quoting(text)
	}
	return true
}

func (s *Startup) add(keyword, text string) bool {
	switch last := len(s.Before) - 1; {
	case keyword == "init":
		s.Init = new(text == "true")
	case keyword == "argument":
		s.Arguments = append(s.Arguments, text)
	case keyword == "wait":
		limit, address, _ := strings.Cut(text, " ")
		seconds, err := strconv.Atoi(limit)
		s.Waits = append(s.Waits, Wait{address, seconds})
		return err == nil
	case keyword == "before":
		s.Before = append(s.Before, []string{text})
	case keyword == "word" && last >= 0:
		s.Before[last] = append(s.Before[last], text)
	default:
		return addVariable(&s.Variables, keyword, text)
	}
	return true
}

func addVariable(list *[]Variable, keyword, text string) bool {
	switch last := len(*list) - 1; {
	case keyword == "required":
		*list = append(*list, Variable{Name: text})
	case keyword == "default":
		name, value, found := strings.Cut(text, " ")
		*list = append(*list, Variable{Name: name, Default: &value})
		return found
	case last < 0:
		return false
	case keyword == "quoting":
		(*list)[last].Quoting = Quoting(text)
	case keyword == "from" && text == "file":
		(*list)[last].File = true
	case keyword == "split" && text == "words":
		(*list)[last].Split = true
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
