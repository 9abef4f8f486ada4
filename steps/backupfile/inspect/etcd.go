package inspect

import (
	"bytes"
	"crypto/sha256"
	"io"
)

// etcd checks a snapshot that the server has sent: its database, and then the SHA-256 of that.
type etcd struct{ damage error }

func (e *etcd) file(name string, size int64, content io.Reader) {
	if name != "member/snapshot.db" {
		return
	}
	sum := sha256.New()
	_, _ = io.CopyN(sum, content, size-sha256.Size) // after an error, the sums differ
	sent, _ := io.ReadAll(content)
	e.damage = nil
	if !bytes.Equal(sent, sum.Sum(nil)) {
		e.damage = wrongSum(name)
	}
}

func (e *etcd) report(uint64) Report {
	return Report{Checked: "the snapshot's digest", Damage: e.damage}
}
