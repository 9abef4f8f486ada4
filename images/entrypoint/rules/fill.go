package rules

import (
	"slices"
	"strings"
)

// FileSuffix follows the name of a variable in that of another one, which names a file with its value.
const FileSuffix = "_FILE"

// Container is where a template gets its values.
type Container struct {
	Lookup func(name string) (value string, set bool)
	Read   func(path string) ([]byte, error) // nil reads no files
}

// Failure is why a template can't be rendered. Its text never contains a value.
type Failure struct {
	Status int
	Text   string
}

// Fill renders the text of a template as Render does, with two additions:
//
//   - If NAME is missing, or is a File variable without a value, the file that NAME_FILE names has the
//     value. Newlines at the end of the file aren't part of it.
//   - Values are quoted. A default in the text is part of the template, and isn't.
func (t Template) Fill(text []byte, c Container) ([]byte, *Failure) {
	d, missing := substitute(text, t.Variables, c.Lookup)
	files := map[string]string{}
	for _, v := range t.Variables {
		value, _ := c.Lookup(v.Name)
		path, _ := c.Lookup(v.Name + FileSuffix)
		if value != "" || path == "" || c.Read == nil || !v.File && !slices.Contains(missing, v.Name) {
			continue
		}
		content, err := c.Read(path)
		if err != nil {
			// The path isn't shown: it may be the secret, in the wrong variable.
			return nil, &Failure{StatusUnreadable, "cannot read the file that " + v.Name + FileSuffix + " names: " + err.Error()}
		}
		for len(content) > 0 && content[len(content)-1] == '\n' {
			content = content[:len(content)-1]
		}
		files[v.Name] = string(content)
	}
	if len(files) > 0 {
		d, missing = substitute(text, t.Variables, func(name string) (string, bool) {
			if value, read := files[name]; read {
				return value, true
			}
			return c.Lookup(name)
		})
	}
	if missing != nil {
		text := "not set and without a default: " + strings.Join(missing, ", ")
		return nil, &Failure{StatusMissing, strings.Join(append([]string{text}, d.demands...), "; ")}
	}
	return d.quoted(t.Quoting)
}
