package inspect

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// raft checks the log and the newest snapshot of a swarm's manager. They have the formats of etcd. Only their payloads
// are encrypted, so the check needs no key.
type raft struct {
	snapshot uint64 // its index
	damage   error  // of that snapshot
	logs     []raftLog
}

type raftLog struct {
	name string
	// One checksum runs through all files. seed is its value before this one, and sum after it.
	seed, sum uint32
	runs      []run
	damage    error
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// These are types of records.
const entryRecord, seedRecord = 2, 4

func (r *raft) file(name string, _ int64, content io.Reader) {
	switch path.Dir(name) {
	case "swarm/raft/wal-v3-encrypted":
		log := raftLog{name: name}
		log.damage = log.read(bufio.NewReader(content))
		r.logs = append(r.logs, log)
	case "swarm/raft/snap-v3-encrypted":
		var term, index uint64
		if _, err := fmt.Sscanf(path.Base(name), "%x-%x.snap", &term, &index); err != nil || index < r.snapshot {
			return
		}
		r.snapshot = index
		r.damage = nil
		if !matchesItsSum(bufio.NewReader(content)) {
			r.damage = wrongSum(name)
		}
	}
}

// matchesItsSum reads a snapshot, which is a protocol buffer of a checksum and the data.
func matchesItsSum(r *bufio.Reader) bool {
	next := func() uint64 {
		n, _ := binary.ReadUvarint(r) // after an error, the tags or the sums differ
		return n
	}
	sumTag, want, dataTag, length := next(), next(), next(), next()
	if sumTag != protowire.EncodeTag(1, protowire.VarintType) || dataTag != protowire.EncodeTag(2, protowire.BytesType) {
		return false
	}
	sum := crc32.New(castagnoli)
	n, err := io.Copy(sum, r)
	return err == nil && uint64(n) == length && sum.Sum32() == uint32(want)
}

// read reads frames: a length in 7 bytes, that of the padding in 1, and a record of type, checksum and data.
// The last frame may be cut off.
func (l *raftLog) read(r io.Reader) error {
	var frame bytes.Buffer
	for offset := int64(0); ; {
		var head [8]byte
		if _, err := io.ReadFull(r, head[:]); err != nil {
			return nil
		}
		length := int64(binary.LittleEndian.Uint64(head[:]) << 8 >> 8)
		if length == 0 && onlyZeros(r) {
			return nil
		}
		if length == 0 || length > largestRecord {
			return damagedAt(l.name, offset)
		}
		frame.Reset()
		if _, err := io.CopyN(&frame, r, length+int64(head[7]&7)); err != nil {
			return nil
		}
		record, data, ok := fields(frame.Bytes()[:length])
		if record[1] == seedRecord && offset == 0 {
			l.seed = uint32(record[2])
			l.sum = l.seed
		}
		l.sum = crc32.Update(l.sum, castagnoli, data)
		if !ok || l.sum != uint32(record[2]) {
			return damagedAt(l.name, offset)
		}
		if record[1] == entryRecord {
			entry, _, _ := fields(data) // type, term, index
			l.runs = extend(l.runs, entry[3])
		}
		offset += int64(len(head) + frame.Len())
	}
}

// fields reads a protocol buffer that has numbers in its first fields, and at most one field of bytes.
func fields(message []byte) (numbers [4]uint64, data []byte, ok bool) {
	for len(message) > 0 {
		field, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			return numbers, nil, false
		}
		switch value := message[protowire.SizeTag(field):size]; {
		case kind == protowire.BytesType:
			data, _ = protowire.ConsumeBytes(value)
		case kind == protowire.VarintType && int(field) < len(numbers):
			numbers[field], _ = protowire.ConsumeVarint(value)
		}
		message = message[size:]
		ok = true
	}
	return numbers, data, ok
}

func (r *raft) report(last uint64) Report {
	reached, damage := r.replay()
	if damage == nil && reached < last {
		damage = fmt.Errorf("it ends with the entry %d, but the managers had reached %d", reached, last)
	}
	return Report{Checked: fmt.Sprintf("entries up to %d", reached), Damage: cmp.Or(r.damage, damage)}
}

func (r *raft) replay() (reached uint64, damage error) {
	if len(r.logs) == 0 {
		return 0, errors.New("it has no raft log")
	}
	slices.SortFunc(r.logs, func(a, b raftLog) int { return cmp.Compare(a.name, b.name) })
	reached = r.snapshot
	for i, log := range r.logs {
		if log.damage != nil {
			return reached, log.damage
		}
		if i > 0 && log.seed != r.logs[i-1].sum {
			return reached, fmt.Errorf("%s doesn't continue %s", log.name, r.logs[i-1].name)
		}
		for _, entries := range log.runs {
			if entries.first > reached+1 {
				return reached, fmt.Errorf("the entries between %d and %d are missing", reached, entries.first)
			}
			reached = max(r.snapshot, entries.last) // a new leader may overwrite entries
		}
	}
	return reached, nil
}
