package inspect

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"maps"
)

// ZNodes returns the data of some nodes in a copy of ZooKeeper, by path. It leaves out those without data, and doesn't
// end the ephemeral ones of closed sessions. The copy must have passed Copy.
func ZNodes(content io.Reader, wanted func(path string) bool) (map[string][]byte, error) {
	t := &tree{wanted: wanted, nodes: map[string][]byte{}, writes: map[string]write{}}
	report, err := read(content, 0, map[string]func() format{"data/": func() format { return t }})
	if err := cmp.Or(err, report.Damage); err != nil {
		return nil, err
	}
	if report.Checked == "" {
		return nil, errors.New("it isn't a copy of ZooKeeper")
	}
	return t.nodes, nil
}

// tree has the wanted nodes of the newest complete snapshot, and the last write of each in the logs.
// Source: zookeeper.jute, FileSnap.java and DataTree.java of ZooKeeper 3.4 to 3.9.
type tree struct {
	wanted func(path string) bool
	zxid   uint64 // of the snapshot
	nodes  map[string][]byte
	writes map[string]write
	damage error
}

// write has no data if it deletes its node.
type write struct {
	zxid uint64
	data []byte
}

func (t *tree) file(name string, _ int64, content io.Reader) {
	switch kind, zxid, compression := parseZooName(name); {
	case kind == "log":
		// Copy has judged the damage: it doesn't count in a log before the snapshot.
		_ = readZooLog(name, bufio.NewReader(content), t.readTransaction)
	case kind == "snapshot" && zxid >= t.zxid:
		if nodes, err := t.readSnapshot(compression, content); err == nil {
			t.zxid, t.nodes = zxid, nodes
		}
	}
}

func (t *tree) report(uint64) Report {
	for path, w := range t.writes {
		if w.zxid > t.zxid {
			t.nodes[path] = w.data
		}
	}
	maps.DeleteFunc(t.nodes, func(_ string, data []byte) bool { return len(data) == 0 })
	return Report{Checked: "nodes", Damage: t.damage}
}

func (t *tree) readSnapshot(compression string, content io.Reader) (map[string][]byte, error) {
	const header, session, aclID, stat = 16, 12, 8, 60
	plain, err := decompress(compression, content)
	if err != nil {
		return nil, err
	}
	in := &jute{r: bufio.NewReader(plain)}
	in.skip(header)
	in.skip(session * in.int())
	for lists := in.int(); lists > 0 && in.err == nil; lists-- {
		in.skip(aclID)
		for entries := in.int(); entries > 0 && in.err == nil; entries-- {
			in.int()    // permissions
			in.buffer() // scheme
			in.buffer() // id
		}
	}
	nodes := map[string][]byte{}
	for path := string(in.buffer()); path != "/" && in.err == nil; path = string(in.buffer()) {
		if data := in.buffer(); t.wanted(path) {
			nodes[path] = data
		}
		in.skip(aclID + stat)
	}
	in.skip(sealSize)
	return nodes, in.err
}

// The types of transactions that change the data of nodes. Source: ZooDefs.OpCode.
const (
	opError           = -1
	opCreate          = 1
	opDelete          = 2
	opSetData         = 5
	opMulti           = 14
	opCreate2         = 15
	opCreateContainer = 19
	opDeleteContainer = 20
	opCreateTTL       = 21
)

func (t *tree) readTransaction(zxid uint64, transaction []byte) {
	const typeAt = 28 // after the session, its counter, the zxid and the time
	in := &jute{r: bytes.NewReader(transaction)}
	in.skip(typeAt)
	for path, data := range in.changes(in.int()) {
		if t.wanted(path) && zxid > t.writes[path].zxid {
			t.writes[path] = write{zxid, data}
		}
	}
	t.damage = cmp.Or(t.damage, in.err)
}

// changes returns the new data of the nodes in a transaction of a type.
func (j *jute) changes(op int) map[string][]byte {
	all := map[string][]byte{}
	switch op {
	case opCreate, opCreate2, opCreateContainer, opCreateTTL, opSetData:
		path := string(j.buffer())
		all[path] = j.buffer()
	case opDelete, opDeleteContainer:
		all[string(j.buffer())] = nil
	case opMulti:
		for parts := j.int(); parts > 0 && j.err == nil; parts-- {
			op := j.int()
			if op == opError { // none of its parts takes effect
				return nil
			}
			part := jute{r: bytes.NewReader(j.buffer())}
			maps.Copy(all, part.changes(op))
			j.err = cmp.Or(j.err, part.err)
		}
	}
	return all
}

// jute reads ZooKeeper's serialization. After an error, it returns zero values.
type jute struct {
	r   io.Reader
	err error
}

func (j *jute) copy(to io.Writer, n int) {
	if j.err == nil && n > 0 {
		_, j.err = io.CopyN(to, j.r, int64(n))
	}
}

func (j *jute) skip(n int) { j.copy(io.Discard, n) }

func (j *jute) int() int {
	var n int32
	if j.err == nil {
		j.err = binary.Read(j.r, binary.BigEndian, &n)
	}
	return int(n)
}

// buffer reads a string or bytes. Their length is -1 for null.
func (j *jute) buffer() []byte {
	var b bytes.Buffer
	j.copy(&b, j.int())
	return b.Bytes()
}
