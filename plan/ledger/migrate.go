package ledger

import "github.com/clusterform/clusterform/plan"

// migrate brings a ledger of any other release into today's form.
func (l *Ledger) migrate() {
	if l.Release == plan.Release {
		return
	}
	if l.At.IsZero() && l.Last != nil { // the first release
		l.At = l.Last.Begun
	} else if len(l.History) == 0 && !l.At.IsZero() { // a release without history
		l.History = []*Record{{Run: l.Run, By: l.By, Begun: l.At}}
	}
	l.Release = plan.Release
	for addr, e := range l.Owned {
		migrateEntry(&e)
		l.Owned[addr] = e
	}
	if l.Last != nil {
		for _, pasts := range []map[string]plan.Snapshot{l.Last.Changed, l.Last.Working} {
			for _, past := range pasts {
				if past.Entry != nil {
					migrateEntry(past.Entry)
				}
			}
		}
	}
	if l.Checks != nil && len(l.Checks.Changes) > 0 {
		l.Checks.Changes = []string{UnknownDigest}
	}
}

func migrateEntry(e *plan.Entry) {
	if e.Digest != "" {
		e.Digest = UnknownDigest
	}
	if e.Kind == "added_file" { // 0.4.0
		e.Kind = "file"
	}
}
