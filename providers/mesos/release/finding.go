package release

import (
	"fmt"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"
)

// Status is what a version makes of a flag name.
type Status int

const (
	Known      Status = iota
	Deprecated        // read, but on its way out without a successor flag
	Renamed           // read, but UseInstead is its name now
	NotYet            // comes with a later version
	Removed           // gone: the daemon refuses to start
	Unknown           // no version has it
)

func (s Status) String() string {
	return [...]string{"known", "deprecated", "renamed", "not yet", "removed", "unknown"}[s]
}

// Finding is the answer of Table.Lookup.
type Finding struct {
	Row            // of the flag, with the name that was asked for
	Status         Status
	Component      Component
	Version        *version.Version
	UseInstead     string    // the name to use with this version
	Nearest        string    // a similar name; only when Unknown
	OtherComponent Component // the daemon that does have this flag; only when Unknown
}

// Accepted reports whether a daemon of that version starts with the flag.
func (f Finding) Accepted() bool { return f.Status <= Renamed }

// Problem says in one full sentence what is wrong; it is empty for Known.
func (f Finding) Problem() string {
	what := fmt.Sprintf("The flag %q", f.Name)
	who, product := f.Component.program(), f.Component.product()
	if f.Component == Env {
		what, who = fmt.Sprintf("The environment variable %q", f.Name), "Mesos"
	}
	if f.Version != nil {
		who += " " + f.Version.Core().String()
		if _, is := OfClusterD(f.Version); is {
			who = Name(f.Version)
		}
	}
	switch f.Status {
	case Unknown:
		if f.OtherComponent != "" {
			return fmt.Sprintf("%s belongs to mesos-%s; mesos-%s doesn't have it.", what, f.OtherComponent, f.Component)
		}
		return fmt.Sprintf("%s doesn't exist in %s.", what, who)
	case NotYet:
		return fmt.Sprintf("%s was added in %s; %s doesn't have it.", what, f.Since.of(product), who)
	case Removed:
		return fmt.Sprintf("%s was removed in %s %s; %s doesn't have it.", what, product, f.RemovedIn, who)
	case Renamed:
		return fmt.Sprintf("%s is the old name of %q since %s %s; %s still reads it.", what, f.UseInstead, product, f.DeprecatedSince, who)
	case Deprecated:
		return fmt.Sprintf("%s is deprecated since %s %s; %s still reads it.", what, product, f.DeprecatedSince, who)
	}
	return ""
}

// Advice says what to do about it; it may be empty.
func (f Finding) Advice() string {
	switch {
	case f.Status == Known:
		return ""
	case f.UseInstead != "":
		return fmt.Sprintf("Use %q with this version.", f.UseInstead)
	case f.Instead != "":
		return fmt.Sprintf("Use %s instead.", f.Instead)
	case f.Status == NotYet:
		return fmt.Sprintf("Remove it, or use %s or later.", f.Since.of(f.Component.product()))
	case f.Status == Removed:
		return "Leave it out."
	case f.Nearest != "":
		return fmt.Sprintf("Did you mean %q?", f.Nearest)
	}
	return ""
}

// Text says what is wrong, what follows from that ("" for nothing), and what to do.
func (f Finding) Text(consequence string) string {
	parts := []string{f.Problem(), consequence, f.Advice()}
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), " ")
}
