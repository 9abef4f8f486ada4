// Package rules says how the configuration templates of an image become files
// when its container starts. It owns the rules of substitution, the description
// of the templates (Spec) with its encoding in the image, and the statuses with
// which a start ends. It is pure: text and values go in, text comes out.
//
// It is compiled into the entrypoint program, whose size is limited, so it
// imports nothing but a few small packages of the standard library; in particular
// not fmt or anything of this module.
//
// Start reading at Render, then Template.Fill and Startup.
package rules

// Places in the image.
const (
	// Dir holds everything the entrypoint needs. It is meant for the image
	// only: the app has no business there.
	Dir = "/.clusterform"
	// ProgramPath is where the entrypoint lies, in both of its forms, mode 0755.
	ProgramPath = Dir + "/entrypoint"
	// SpecPath is where the program looks for the encoded Spec, mode 0444.
	SpecPath = Dir + "/templates.spec"
	// FileMode is the default mode of rendered files: they may hold secrets, so only
	// the user the container runs as can read them. An app may rewrite its own file.
	FileMode = 0o600
	// RootFileMode is the default when the container starts as root. Servers such as
	// nginx, redis and postgres then switch to another user, which must read the file.
	RootFileMode = 0o644
)

// Statuses with which the entrypoint ends when the app was not started. The
// lower ones are those of sysexits.h, the last two those of every shell.
const (
	StatusUsage         = 64  // there is no app to start
	StatusSpec          = 65  // the encoded Spec is damaged or of another format
	StatusUnreadable    = 66  // a template, the file of a variable or the Spec cannot be read
	StatusUnavailable   = 69  // an address doesn't answer in time
	StatusUnwritable    = 73  // a rendered file cannot be written
	StatusMissing       = 78  // a variable is not set and has no default, or its value can't be quoted
	StatusNotExecutable = 126 // the app is there and cannot be run
	StatusNotFound      = 127 // the app, or the interpreter it names, is not there
)

// Spec says what the entrypoint of an image does.
type Spec struct {
	Startup
	Templates []Template // in the order in which they are rendered
}

// Go is the Syntax of a template with the actions of Go's text/template.
const Go = "go"

// Template is one file to render.
type Template struct {
	Name   string // what messages call it, e.g. server.properties
	Source string // absolute path of the template in the image
	Target string // absolute path of the rendered file, never the Source
	// Mode are the permission bits of the rendered file; 0 is the default for the
	// user the container starts as.
	Mode uint32
	// Owner is the user or user:group that gets the rendered file, as chown takes
	// it; "" leaves it to the user the container starts as.
	Owner string
	// Variables lists what is replaced; all else stays byte for byte.
	Variables []Variable
	// Quoting is that of variables without their own; "" writes values unchanged.
	Quoting Quoting
	Syntax  string // "" or Go
}

// ModeFor returns the mode of the rendered file when this user renders it.
func (t Template) ModeFor(uid int) uint32 {
	switch {
	case t.Mode != 0:
		return t.Mode
	case uid == 0:
		return RootFileMode
	}
	return FileMode
}

// Variable is one name that a template may refer to. A nil Default makes it
// required: the app is not started while the environment does not set it.
type Variable struct {
	Name    string
	Default *string `json:",omitempty"` // applies when the variable is unset or empty
	Quoting Quoting `json:",omitempty"`
	File    bool    `json:",omitempty"` // the file that NAME_FILE names comes before defaults
	Split   bool    `json:",omitempty"` // an argument with it becomes as many as it has words
}

// Error is a mistake in a Spec, a full sentence without the final period.
type Error string

func (e Error) Error() string { return string(e) }

// reserved starts the names that the shell form of the entrypoint uses itself.
const reserved = "_cf_"

// ValidName reports whether name can be listed: ASCII letters, digits and
// underscores, not starting with a digit, and not starting with _cf_.
func ValidName(name string) bool {
	if name == "" || identifier([]byte(name)) != len(name) {
		return false
	}
	return len(name) < len(reserved) || name[:len(reserved)] != reserved
}

// Validate reports the first mistake: an unusable name or path, a name listed
// twice, two templates with one target, or a target that is its own source.
func (s Spec) Validate() error {
	if err := validVariables("", s.Variables); err != nil {
		return err
	}
	targets := map[string]string{}
	for _, t := range s.Templates {
		in := "template \"" + t.Name + "\": "
		if t.Name == "" || hasNUL(t.Name) {
			return Error("a template has no usable name")
		}
		for _, p := range []string{t.Source, t.Target} {
			if !validPath(p) {
				return Error(in + "\"" + p + "\" is not the absolute path of a file")
			}
		}
		if t.Source == t.Target {
			return Error(in + "it would be rendered over itself, and the second start of a container would find no template")
		}
		if t.Mode > 0o777 {
			return Error(in + "its mode has more than permission bits")
		}
		if t.Owner != "" && !validOwner(t.Owner) {
			return Error(in + "\"" + t.Owner + "\" must be a user or user:group")
		}
		if !t.Quoting.valid() {
			return Error(in + "its quoting is unknown")
		}
		if other, taken := targets[t.Target]; taken {
			return Error(in + "template \"" + other + "\" is rendered to " + t.Target + " too")
		}
		targets[t.Target] = t.Name
		if err := validVariables(in, t.Variables); err != nil {
			return err
		}
	}
	return nil
}

func validVariables(in string, variables []Variable) error {
	listed := map[string]bool{}
	for _, v := range variables {
		switch {
		case !ValidName(v.Name):
			return Error(in + "\"" + v.Name + "\" cannot be the name of a variable")
		case listed[v.Name]:
			return Error(in + "variable " + v.Name + " is listed twice")
		case !v.Quoting.valid():
			return Error(in + "the quoting of " + v.Name + " is unknown")
		case v.Default != nil && hasNUL(*v.Default):
			return Error(in + "the default of " + v.Name + " has a NUL byte, which no variable can hold")
		}
		listed[v.Name] = true
	}
	return nil
}

func hasNUL(s string) bool {
	for i := range len(s) {
		if s[i] == 0 {
			return true
		}
	}
	return false
}

// validOwner holds for user and user:group. The first character can't make an option
// of it.
func validOwner(owner string) bool {
	parts, length := 1, 0
	for i := range len(owner) {
		switch c := owner[i]; {
		case c == ':':
			if length == 0 || parts == 2 {
				return false
			}
			parts, length = 2, 0
			continue
		case c <= ' ', c == 0x7f, c == '/', c == '-' && length == 0:
			return false
		}
		length++
	}
	return length > 0
}

// validPath holds for /a/b in its shortest form: no empty part, no dots, no
// slash at the end.
func validPath(p string) bool {
	if len(p) < 2 || p[0] != '/' || hasNUL(p) {
		return false
	}
	part := ""
	for i := 1; i <= len(p); i++ {
		if i < len(p) && p[i] != '/' {
			part += p[i : i+1]
			continue
		}
		if part == "" || part == "." || part == ".." {
			return false
		}
		part = ""
	}
	return true
}
