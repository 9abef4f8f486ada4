package linux

import (
	"cmp"
	"io/fs"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/steps"
)

// meta is the mode, owner and group of a path. In a spec, the zero value of each means that it isn't declared.
type meta struct {
	mode         fs.FileMode
	owner, group string
}

// wasFound reports whether an existing path was there before clusterform. In one that clusterform made, another mode or
// owner than the default is drift.
func wasFound(in plan.Input) bool { return in.Owned == nil || before(*in.Owned) || in.Found }

// over completes what is declared with what an existing path has.
func (m meta) over(have steps.FileFact, f plan.Facts) meta {
	m.mode = cmp.Or(m.mode, fs.FileMode(have.Mode), closed)
	if root, _ := Ownership("", "", f); root != "" { // no other session can give a file away
		m.owner, m.group = cmp.Or(m.owner, have.Owner), cmp.Or(m.group, have.Group)
	}
	return m
}

// mayBringFiles reports whether the change of a resource may put a file at another one's path, as a package does.
func mayBringFiles(key string) bool {
	parts := plan.Addr(laneless(key)).Instance().Parts()
	return len(parts) < 2 || !slices.Contains([]string{"directory", "file", "user", "group"}, parts[len(parts)-2])
}

// hasSecret reports whether the content is declared as secret, or looks like it.
func (s File) hasSecret() bool { return s.Secret.IsSet() || s.Unmarked != "" }

func (s File) mode() fs.FileMode {
	if s.hasSecret() {
		return Bits(s.Mode, 0o600)
	}
	return Bits(s.Mode, 0o644)
}

// keepsMeta reports whether the file on the host decides what the declaration leaves open. The readers of a secret
// were chosen there, and so were those of a file that a package brought.
func (s File) keepsMeta(have steps.FileFact, in plan.Input) bool {
	switch {
	case have.Kind != steps.Regular:
		return false
	case !s.block:
		return s.Unmarked != "" && private(have.Mode)
	}
	return wasFound(in) || private(have.Mode) && (s.hasSecret() || len(in.Owned.Found) > 0)
}

// forHost returns the file with the mode, owner and group that it must have.
func (s File) forHost(have steps.FileFact, in plan.Input) File {
	m := meta{s.Mode, s.Owner, s.Group}
	if s.keepsMeta(have, in) {
		if m = m.over(have, in.Facts); s.Mode == 0 && s.hasSecret() && !private(uint32(m.mode)) {
			m.mode &^= 0o007
		}
	}
	if reader := cmp.Or(s.Group, s.Reader); m.mode == 0 && s.Unmarked != "" && reader != "" {
		m.mode, m.group = 0o640, reader
	}
	if s.Mode = m.mode; s.executable {
		s.Mode |= s.mode() | s.mode()&0o444>>2
	}
	s.Owner, s.Group = Ownership(m.owner, m.group, in.Facts)
	if have.Kind == steps.Regular {
		s.Mode, s.Owner, s.Group = keptMeta(in, have, s.Mode, s.Owner, s.Group)
	}
	return s
}

var readersLockedOut = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
	When: "A file that every user can read has a secret, and gets a tighter mode although its content stays. A " +
		"program that reads it as another user is locked out.",
	Unless: "None if the block names the mode, or if somebody opened a file that was applied as a secret."}

// explainClosing adds to a change why a file without a declared mode isn't readable for everybody.
func (s File) explainClosing(c *plan.Change, have steps.FileFact, in plan.Input) {
	wasOpen := have.Kind == steps.Regular && !private(have.Mode)
	if s.Mode != 0 || !s.hasSecret() || !c.IsChange() || have.Kind == steps.Regular && !wasOpen || in.Ignores("mode") {
		return
	}
	reason, remedy := "its content is secret", "Let its reader have it: set owner, or group with mode = \"0640\"."
	if s.Unmarked != "" {
		reason = s.Unmarked + " looks like a secret"
	}
	if remedy += " To keep it open, set mode = \"0644\"."; !s.block {
		remedy = "If another program reads it, give it that program's group and the mode 0640 on the host."
	}
	_, rewritten := c.Ops[len(c.Ops)-1].(steps.WriteFile)
	repairs := in.Made() && (in.Owned.Data["unmarked"] != "" || in.Owned.Data["sha256"] == "") // it was a secret
	switch {
	case wasOpen && !rewritten && !repairs:
		c.Effects = append(c.Effects, readersLockedOut.On(s.Path, "other users can no longer read it: "+reason, remedy))
	case s.block && (s.Unmarked != "" || wasOpen && !repairs):
		c.Notes = append(c.Notes, "other users can't read "+s.Path+", because "+reason+"; mode chooses its readers")
	}
}

// OfDaemon returns the file as one of a daemon in the named configuration. Such settings can have secrets that aren't
// marked as sensitive, and their blocks have no argument for the mode.
func (s File) OfDaemon(config string) File {
	s.Original = OriginalPath(config, s.Path)
	if s.mode() != 0o644 {
		return s
	}
	if name := guess.SecretSetting(string(s.Content)); name != "" {
		s.Mode, s.Unmarked = 0, name
	}
	return s
}

// AsReleased implements plan.Revised: earlier releases gave every file the default mode and owner.
func (s File) AsReleased() plan.Spec {
	s.block, s.Unmarked = false, ""
	return s
}

// AsReleased implements plan.Revised, as for files.
func (s Directory) AsReleased() plan.Spec {
	s.Mode = s.mode()
	s.Owner, s.Group = Ownership(s.Owner, s.Group, nil)
	return s
}
