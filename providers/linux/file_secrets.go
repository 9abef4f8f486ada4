package linux

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/steps"
)

// The settings of a daemon can have secrets that aren't marked as sensitive, such as its variables. Their blocks
// have no argument for the mode of the file, so the operator's choice on the host counts.

// settingLine matches NAME=VALUE, and "NAME": "VALUE" of JSON.
var settingLine = lazy.Compile(`(?m)^[ \t]*(?:([\w.-]+)=["']?|"([\w.-]+)": ")(.*?)["']?,?$`)

// unmarkedSecret returns the name of a setting that looks like a secret, in a daemon's file that is declared as
// readable for everybody. It returns "" for none.
func (s File) unmarkedSecret() string {
	if s.Keep == "" || private(uint32(s.mode())) {
		return ""
	}
	for _, m := range settingLine.FindAllStringSubmatch(string(s.Content), -1) {
		// A file that a released version left private stays so.
		if name := m[1] + m[2]; guess.Setting(name, m[3]) || guess.Released(name, m[3]) {
			return name
		}
	}
	return ""
}

// staysPrivate reports whether the file on the host keeps its mode and owner.
func (s File) staysPrivate(have steps.FileFact) bool {
	return private(have.Mode) && have.Mode != 0 && s.unmarkedSecret() != ""
}

// readableSecret warns of a secret that everybody can read once the file is written.
func (s File) readableSecret() []string {
	if name := s.unmarkedSecret(); name != "" {
		return []string{name + " looks like a secret, and every user of the host can read this file. " +
			"If you restrict it with chmod, it keeps that mode"}
	}
	return nil
}

// AsReleased implements plan.Revised: earlier releases compared the mode and owner of every file.
func (s File) AsReleased() plan.Spec {
	s.Keep = ""
	return s
}
