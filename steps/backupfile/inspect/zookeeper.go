package inspect

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/adler32"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
)

// zooKeeper checks the files that a server loads: the newest complete snapshot, and the logs from there on. The upper
// half of a transaction's number is its epoch. The lower half counts from 1 in each epoch.
type zooKeeper struct {
	snapshot *zooFile
	logs     []zooFile
	ids      IDs
}

type zooFile struct {
	zxid   uint64 // in its name
	damage error
	runs   []run
}

// run is a sequence of transactions without a gap.
type run struct{ first, last uint64 }

func extend(runs []run, number uint64) []run {
	if n := len(runs); n > 0 && runs[n-1].last+1 == number {
		runs[n-1].last = number
		return runs
	}
	return append(runs, run{number, number})
}

func (z *zooKeeper) file(name string, _ int64, content io.Reader) {
	switch kind, zxid, compression := parseZooName(name); kind {
	case "log":
		log := zooFile{zxid: zxid}
		log.damage = readZooLog(name, bufio.NewReader(content), func(zxid uint64, transaction []byte) {
			z.ids.add(transaction)
			log.runs = extend(log.runs, zxid)
		})
		z.logs = append(z.logs, log)
	case "snapshot":
		complete, damage := z.readSnapshot(name, compression, content)
		if complete && (z.snapshot == nil || zxid > z.snapshot.zxid) {
			z.snapshot = &zooFile{zxid: zxid, damage: damage}
		}
	}
}

// parseZooName splits a name such as snapshot.5f.gz. The kind is "" for other files.
func parseZooName(name string) (kind string, zxid uint64, compression string) {
	kind, rest, _ := strings.Cut(path.Base(name), ".")
	number, compression, _ := strings.Cut(rest, ".")
	zxid, err := strconv.ParseUint(number, 16, 64)
	if err != nil {
		return "", 0, ""
	}
	return kind, zxid, compression
}

// readZooLog reads a header of 16 bytes, and records: Adler-32 in 8 bytes, length in 4, transaction, "B".
// The last record may be cut off. visit must not keep the transaction.
func readZooLog(name string, r io.Reader, visit func(zxid uint64, transaction []byte)) (damage error) {
	var header [16]byte
	if _, err := io.ReadFull(r, header[:]); err != nil || string(header[:4]) != "ZKLG" {
		return damagedAt(name, 0)
	}
	const zxidAt = 12 // after the session and its counter
	var record bytes.Buffer
	for offset := int64(len(header)); ; {
		var head [12]byte
		if _, err := io.ReadFull(r, head[:]); err != nil {
			return nil
		}
		length := int64(binary.BigEndian.Uint32(head[8:]))
		if length > largestRecord {
			return damagedAt(name, offset)
		}
		record.Reset()
		if _, err := io.CopyN(&record, r, length+1); err != nil {
			return nil
		}
		body, end := record.Bytes()[:length], record.Bytes()[length]
		if end == 0 && onlyZeros(r) {
			return nil
		}
		if end != 'B' || length < zxidAt+8 || uint64(adler32.Checksum(body)) != binary.BigEndian.Uint64(head[:]) {
			return damagedAt(name, offset)
		}
		visit(binary.BigEndian.Uint64(body[zxidAt:]), body)
		offset += int64(len(head)) + length + 1
	}
}

// A complete snapshot ends with the Adler-32 of everything before, in 8 bytes, and the string "/".
const (
	snapshotEnd = "\x00\x00\x00\x01/"
	sealSize    = 8 + len(snapshotEnd)
)

func (z *zooKeeper) readSnapshot(name, compression string, content io.Reader) (complete bool, damage error) {
	r, err := decompress(compression, content)
	sum := adler32.New()
	var window bytes.Buffer
	for err == nil {
		_, err = io.CopyN(&window, r, 64<<10)
		z.ids.add(window.Bytes())
		// What stays has room for the seal, and for an id that continues in the next part.
		sum.Write(window.Next(max(0, window.Len()-len(frameworkShape))))
	}
	if window.Len() < sealSize || !bytes.HasSuffix(window.Bytes(), []byte(snapshotEnd)) {
		return false, nil
	}
	sum.Write(window.Next(window.Len() - sealSize))
	if uint64(sum.Sum32()) != binary.BigEndian.Uint64(window.Bytes()) {
		return true, wrongSum(name)
	}
	return true, nil
}

func decompress(method string, r io.Reader) (io.Reader, error) {
	switch method {
	case "gz":
		return gzip.NewReader(r)
	case "snappy":
		return newSnappy(r)
	}
	return r, nil
}

func (z *zooKeeper) report(last uint64) Report {
	reached, damage := z.replay()
	if damage == nil && reached < last {
		damage = fmt.Errorf("it ends with the transaction %#x, but the servers had reached %#x", reached, last)
	}
	r := Report{Checked: fmt.Sprintf("transactions up to %#x", reached), Damage: damage, IDs: z.ids}
	if len(z.logs) == 0 && last == 0 {
		r.Doubt = "The copy has no transaction log, so it lacks everything that was written after its last snapshot."
	}
	return r
}

// replay returns the last transaction that a server would have.
func (z *zooKeeper) replay() (reached uint64, damage error) {
	switch {
	case z.snapshot == nil && len(z.logs) == 0:
		return 0, errors.New("it has no complete snapshot and no log")
	case z.snapshot == nil:
	case z.snapshot.damage != nil:
		return 0, z.snapshot.damage
	default:
		reached = z.snapshot.zxid
	}
	logs := slices.SortedFunc(slices.Values(z.logs), func(a, b zooFile) int { return cmp.Compare(a.zxid, b.zxid) })
	for len(logs) > 1 && logs[1].zxid <= reached {
		logs = logs[1:]
	}
	for _, log := range logs {
		if log.damage != nil {
			return reached, log.damage
		}
		for _, r := range log.runs {
			if r.first > reached+1 && uint32(r.first) > 1 {
				return reached, fmt.Errorf("the transactions between %#x and %#x are missing", reached, r.first)
			}
			reached = max(reached, r.last)
		}
	}
	return reached, nil
}

// EmptySnapshot returns the snapshot of a ZooKeeper server before its first transaction.
func EmptySnapshot() []byte {
	const minusOne = "\xff\xff\xff\xff\xff\xff\xff\xff"
	out := []byte("ZKSN\x00\x00\x00\x02" + minusOne)
	out = append(out, make([]byte, 8)...) // no sessions, and no ACLs
	for _, node := range []string{"", "/zookeeper", "/zookeeper/quota"} {
		out = binary.BigEndian.AppendUint32(out, uint32(len(node)))
		out = append(out, node+"\x00\x00\x00\x00"+minusOne...) // no data, and the open ACL
		out = append(out, make([]byte, 60)...)                 // its stat
	}
	out = append(out, snapshotEnd...)
	out = binary.BigEndian.AppendUint64(out, uint64(adler32.Checksum(out)))
	return append(out, snapshotEnd...)
}
