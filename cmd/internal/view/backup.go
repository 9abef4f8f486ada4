package view

import (
	"cmp"
	"fmt"
	"time"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/steps/backupfile"
)

// PrintBackup describes a backup that was written or verified. done says which.
func (s *Stream) PrintBackup(done, file string, m backupfile.Manifest, asJSON bool) {
	var rows []backupData
	data := []map[string]any{}
	for _, e := range m.Of(backupfile.Data) {
		rows, data = append(rows, backupData(e)), append(data, backupData(e).object())
	}
	created, ledgers := m.Created.UTC().Format(time.RFC3339), len(m.Of(backupfile.Ledger))
	if asJSON {
		s.object(map[string]any{"type": "backup", "file": file, "format_version": m.Format,
			"configuration": m.Configuration, "created": created, "by": m.By, "commit": m.Commit,
			"data": data, "ledgers": ledgers, "unread_hosts": append([]string{}, m.Unread...)})
		return
	}
	made := fmt.Sprintf("%s %s: a backup of %s, made at %s by %s", done, file, m.Configuration, created, m.By)
	if m.Commit != "" {
		made += " from commit " + m.Commit[:min(12, len(m.Commit))]
	}
	s.Println(oneLine(made) + ".")
	List(s, rows, false)
	s.Println(fmt.Sprintf("  ledgers: %d", ledgers))
}

type backupData backupfile.Entry

func (e backupData) object() map[string]any {
	return map[string]any{"name": e.Name, "host": e.Host, "address": e.Address, "bytes": e.Size, "sha256": e.Digest,
		"checked": e.Report.Checked}
}

func (e backupData) cells() []string {
	checked := "checked: " + cmp.Or(e.Report.Checked, "only the archive, because the data has an unknown format")
	return []string{oneLine(e.Name), "from " + oneLine(e.Host+" "+e.Address), codec.Size(e.Size), checked}
}

// Age is a length of time for people, in the largest unit of which it has two.
func Age(d time.Duration) string {
	switch {
	case d >= 48*time.Hour:
		return fmt.Sprintf("%d days", d/(24*time.Hour))
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d hours", d/time.Hour)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d minutes", d/time.Minute)
	}
	return fmt.Sprintf("%d s", max(0, d/time.Second))
}
