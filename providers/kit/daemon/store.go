package daemon

import (
	"fmt"
	"path"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// Store describes data that the members of a group replicate. A backup copies it from one member
// while that one runs, and a restore gives the copy to all members. Package stores does both.
type Store struct {
	// Name is the same on all hosts, and identifies the data in a backup.
	Name string
	// Dirs are the declared paths of the directories with the data. Their keys name them in backups, and are
	// variables in Copy and Prepare. Several keys may have the same path. A restore replaces the whole
	// directory, and gives it to the owner of its parent or, if that is root, to its former owner.
	Dirs map[string]string
	// Read reads the answers to Queries. With Empty, the queries of the service must be enough for the rank.
	Queries []plan.Query
	Read    func(plan.Facts) Replica
	// Empty reports whether a member that doesn't serve has lost its data. May be nil.
	Empty func(q *plan.Inquiry, lane string) bool
	// Essential names what Empty looks for, if that is only a part of the data.
	Essential string
	// Rejects says in sentences why an installed member wouldn't start with the copy of a server of some
	// version, or not with the settings that it has. May be nil.
	Rejects func(f plan.Facts, version string) string
	// Flush are optional operations before Copy, after which the files have the last change.
	Flush []plan.Operation
	// Copy is a script for sh -e that copies the files into the empty directories ./KEY. It is tried
	// again if it fails. For a file that the daemon appends to, it calls: appended FILE DIRECTORY.
	Copy string
	// Prepare is an optional script that edits the unpacked copy before the daemon reads it. $age
	// is the age of the backup in seconds.
	Prepare string
	// Loses says in sentences what a restore costs. Caveat, if any, is a warning for every backup.
	Loses, Caveat string
	// Address is set if the copy includes the identity of its member. It is then restored to a single
	// member with the same Address, and a later apply adds the others.
	Address string
	// These are optional operations of a restore. Stopped follow the stop of the service, and Replaced the
	// arrival of the data. Started follow the start of all members. run and begun identify the attempt, and last is
	// the last transaction of the copy.
	Stopped, Started []plan.Operation
	Replaced         func(run string, begun time.Time, last uint64) []plan.Operation
	// Interrupts find what else is lost when a restore stops the service.
	Interrupts []plan.Guard
	// Reverts returns the finders of the effects of going back to a copy. May be nil.
	Reverts func(backupfile.Entry) []plan.Guard
	// Instead has the keys of resources whose work these operations do. A restore leaves them alone.
	Instead []string
	// Membership selects resources that only say who the members are. A restore also applies them on installed
	// hosts. May be nil.
	Membership func(*plan.Resource) bool
	// Repair says in a sentence how to get a good copy if all candidates are damaged.
	Repair string

	unfinished steps.File
}

// Replica is what a host says of its member.
type Replica struct {
	// The member with the highest Rank is copied first. With 0 it may lack data, and Why says so.
	Rank int
	Why  string
	// InUse are the Dirs of the running server, and AtStart those in the files that it reads when it starts.
	// Each is nil if it is unknown.
	InUse, AtStart map[string]string
	// Last is the last transaction that it knows, 0 if it doesn't tell.
	Last    uint64
	Version string
	// Nodes, Tokens, NodeStates and Objects are for backupfile.Entry. They may be nil.
	Nodes, Tokens map[string]string
	NodeStates    map[string]census.Node
	Objects       []string
}

// With returns the service with data that belongs into backups.
func (s Service) With(store Store, configuration string) Service {
	store.unfinished = steps.File{Path: Unfinished(configuration, s.Name)}
	s.Store = &store
	return s
}

// Unfinished is the path of a file that exists from the moment when a restore stops a service until
// all members have the data of the backup.
func Unfinished(configuration, service string) string {
	return path.Join(steps.PathsFor(configuration, "").Dir, "restoring-"+service)
}

// MustNotStart says why a service must not start, "" if it may: some members of its group may have
// restored data, and others not.
func (s Service) MustNotStart(f plan.Facts) string {
	if s.Store == nil {
		return ""
	}
	if mark, _ := s.Store.unfinished.In(f); mark.Kind != steps.Regular {
		return ""
	}
	return fmt.Sprintf("A restore of %s didn't finish, so its members may have different data. Run clusterform "+
		"restore again. If you have repaired the data by hand, remove %s.", s.Store.Name, s.Store.unfinished.Path)
}
