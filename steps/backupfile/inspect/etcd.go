package inspect

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
)

// etcd checks a snapshot that the server has sent: its database, and then the SHA-256 of that.
type etcd struct {
	revision uint64
	damage   error
}

// These are the keys that the revision depends on.
const (
	keyBucket           = "key"
	metaBucket          = "meta"
	finishedCompaction  = "finishedCompactRev"
	scheduledCompaction = "scheduledCompactRev"
)

func (e *etcd) file(name string, size int64, content io.Reader) {
	if name != "member/snapshot.db" {
		return
	}
	size = max(0, size-sha256.Size)
	sum := sha256.New()
	database := io.TeeReader(io.LimitReader(content, size), sum)
	db := readBolt(database, uint64(size), keyBucket, metaBucket, finishedCompaction, scheduledCompaction)
	_, _ = io.Copy(io.Discard, database) // after an error, the sums differ
	if want, _ := io.ReadAll(io.LimitReader(content, sha256.Size)); !bytes.Equal(want, sum.Sum(nil)) {
		e.damage = wrongSum(name)
		return
	}
	e.revision = revisionOf(db)
	e.damage = nil
	if db.damaged {
		e.damage = errors.New(name + " isn't a database of etcd")
	}
}

// revisionOf returns the revision with which a server starts (restore in etcd's server/storage/mvcc/kvstore.go).
// A compaction may have removed the newest keys.
func revisionOf(db *bolt) uint64 {
	buckets := db.below(db.take(db.root)).values
	meta := db.bucket(buckets[metaBucket]).values
	compacted := max(leadingNumber(meta[finishedCompaction]), leadingNumber(meta[scheduledCompaction]))
	return max(1, compacted, db.bucket(buckets[keyBucket]).highest)
}

func (e *etcd) report(last uint64) Report {
	r := Report{Checked: fmt.Sprintf("revisions up to %d", e.revision), Damage: e.damage}
	if r.Damage == nil && e.revision < last {
		r.Damage = fmt.Errorf("it ends with the revision %d, but the members had reached %d", e.revision, last)
	}
	return r
}
