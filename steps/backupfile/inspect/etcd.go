package inspect

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// etcd checks a snapshot that the server has sent: its database, and then the SHA-256 of that.
type etcd struct {
	revision uint64
	damage   error
}

func (e *etcd) file(name string, _ int64, content io.Reader) {
	if name != "member/snapshot.db" {
		return
	}
	text, _ := io.ReadAll(content) // after an error, the sums differ
	end := max(0, len(text)-sha256.Size)
	if sum := sha256.Sum256(text[:end]); !bytes.Equal(text[end:], sum[:]) {
		e.damage = wrongSum(name)
		return
	}
	db := bolt{file: text[:end]}
	e.revision = revisionOf(&db)
	e.damage = nil
	if db.damaged {
		e.damage = errors.New(name + " isn't a database of etcd")
	}
}

// revisionOf returns the revision with which a server starts (restore in etcd's server/storage/mvcc/kvstore.go).
// A compaction may have removed the newest keys.
func revisionOf(db *bolt) uint64 {
	buckets := db.entries(db.root())
	var last uint64
	note := func(revision []byte) {
		if len(revision) >= 8 {
			last = max(last, binary.BigEndian.Uint64(revision))
		}
	}
	for key := range db.bucket(buckets["key"]) {
		note([]byte(key))
	}
	meta := db.bucket(buckets["meta"])
	note(meta["finishedCompactRev"])
	note(meta["scheduledCompactRev"])
	return max(last, 1)
}

func (e *etcd) report(last uint64) Report {
	r := Report{Checked: fmt.Sprintf("revisions up to %d", e.revision), Damage: e.damage}
	if r.Damage == nil && e.revision < last {
		r.Damage = fmt.Errorf("it ends with the revision %d, but the members had reached %d", e.revision, last)
	}
	return r
}
