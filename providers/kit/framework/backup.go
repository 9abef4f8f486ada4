package framework

import (
	"fmt"
	"strings"
)

// Marathon 1.5 and later copies its stored data to backup_location before it migrates them
// (Migration.scala). No change can get in between, and it happens whenever an instance of the new
// version is elected, even in the middle of a rollout.

const backupFlag = "backup_location"

// backupPrefix returns the start of the location that the block sets itself.
func (s *Software) backupPrefix() string { return "file://" + s.backupDir() + "/before-" }

func (s *Software) backupDir() string { return "/var/lib/" + s.Name }

// backUp sets a location on the instance's host, where the version has the flag and the block doesn't
// set it. Each minor version has its own file.
func (f *Framework) backUp() {
	_, given := f.Flags[backupFlag]
	if _, found := f.Table().Lookup(f.Component, backupFlag, f.Version); given || !found.Accepted() {
		return
	}
	v := f.Version.Segments()
	f.backups = f.backupDir()
	f.Flags.Set(backupFlag, fmt.Sprintf("%s%d.%d.tar", f.backupPrefix(), v[0], v[1]))
}

// backupAdvice says how the data from before a migration are kept.
func (f *Framework) backupAdvice() string {
	to := f.Flags[backupFlag]
	switch path, local := strings.CutPrefix(to.Value, "file://"); {
	case to.Value == "":
		return "Copy that tree before you apply"
	case to.Secret || !local: // a location in S3 may contain keys
		return "It first copies that tree to its backup_location"
	default:
		return "It first copies that tree to " + path + " on its host"
	}
}
