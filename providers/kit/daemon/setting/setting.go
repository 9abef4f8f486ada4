// Package setting reads the settings of daemons from shell files, units and command lines, in a form
// without their spelling. Every reader returns all that it reads: a line that it doesn't understand is
// a setting too, which only the same line covers.
//
// It must not import the provider of any particular daemon. Start reading at Setting.
package setting

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/providers"
)

// Kind is the form of a setting.
type Kind int

const (
	OfFile     Kind = iota // a key of a settings file or a unit
	OfShell                // a statement that isn't a plain assignment
	OfEnv                  // a variable
	OfJava                 // an option of the Java virtual machine
	OfProgram              // a flag
	OfStarting             // how a unit starts the process, whose own settings say more
)

// Setting is one argument, variable or line.
type Setting struct {
	Kind Kind
	// Name and Value are the same for all spellings. Value may be secret.
	Name, Value string
	// Text is for people, and has no secret. Raw is the setting as it was written.
	Text, Raw string
	// Place is where it was found, if that isn't the file or process that was read.
	Place string
	// AnyValue says that Value can't be compared: it is computed, or names a file that clusterform
	// keeps elsewhere.
	AnyValue bool
	// Implied marks a default: among declared settings that of clusterform, and among found ones that
	// of the program.
	Implied bool
}

// List is settings in the order in which they were read.
type List []Setting

// Last returns the last setting with a name.
func (l List) Last(name string) (Setting, bool) {
	for _, s := range slices.Backward(l) {
		if s.Name == name {
			return s, true
		}
	}
	return Setting{}, false
}

// Has reports whether there is a setting with a name.
func (l List) Has(name string) bool {
	_, ok := l.Last(name)
	return ok
}

// Contains reports whether there is a setting with the same name and value.
func (l List) Contains(s Setting) bool {
	return slices.ContainsFunc(l, func(o Setting) bool { return o.Name == s.Name && o.Value == s.Value })
}

// Of returns the settings of one kind.
func (l List) Of(kind Kind) List { return l.Without(func(s Setting) bool { return s.Kind != kind }) }

// Without returns the settings for which drop is false.
func (l List) Without(drop func(Setting) bool) List { return slices.DeleteFunc(slices.Clone(l), drop) }

// Imply marks the settings for which implied is true as defaults.
func (l List) Imply(implied func(Setting) bool) List {
	return providers.Map(l, func(s Setting) Setting {
		s.Implied = s.Implied || implied(s)
		return s
	})
}

// Covers returns what the declared settings l say of one that was found.
func (l List) Covers(found Setting) plan.Coverage {
	coverage := plan.Undeclared
	for _, s := range l {
		switch {
		case s.Name != found.Name:
		case s.Value == found.Value, s.AnyValue, found.AnyValue, found.Implied && !s.Implied:
			return plan.Covered
		case !s.Implied:
			coverage = plan.Overridden
		}
	}
	return coverage
}

// Key returns a key of a settings file.
func Key(name, value string) Setting { return pair(OfFile, name, value) }

// Flag returns a flag, by its name without dashes.
func Flag(name, value string) Setting { return pair(OfProgram, "--"+name, value) }

// Variable returns a variable. Its Text has no value, because other users of a host can't read that.
func Variable(name, value string) Setting {
	s := pair(OfEnv, name, value)
	s.Text = name
	return s
}

// plainValue matches values that can be shown. Structured or long ones may hide a secret.
var plainValue = lazy.Compile(`^([\w.,:+*-]{1,19}|/[\w./-]*)$`)

func pair(kind Kind, name, value string) Setting {
	s := Setting{Kind: kind, Name: name, Value: value, Text: name, Raw: name + "=" + value}
	if plainValue.MatchString(value) && !s.LikelySecret() {
		s.Text = s.Raw
	}
	return s
}

// LikelySecret reports whether the value looks like a secret.
func (s Setting) LikelySecret() bool { return guess.Setting(s.Name, s.Value) }

// SecretAsReleased is LikelySecret for decisions that baselines depend on, such as the mode of a file.
func (s Setting) SecretAsReleased() bool { return guess.ReleasedForDaemons(s.Name, s.Value) }

// inherited matches the variables that service managers, shells and start wrappers set by themselves.
var inherited = lazy.Compile(`^(_|f|file|PATH|LANG|LANGUAGE|LC_\w+|HOME|LOGNAME|USER|SHELL|SHLVL|PWD|OLDPWD|` +
	`TERM|MAIL|LD_LIBRARY_PATH|INVOCATION_ID|JOURNAL_STREAM|NOTIFY_SOCKET|PIDFILE|JOB|INSTANCE|RESULT|` +
	`(SYSTEMD|MEMORY_PRESSURE|UPSTART|SUDO|SSH|XDG)_\w+|(RUNTIME|STATE|CACHE|LOGS|CONFIGURATION)_DIRECTORY|` +
	`(RUN|PREV)LEVEL)$`)

// Inherited reports whether a process may have a variable that nobody set for it.
func Inherited(name string) bool { return inherited.MatchString(name) }
