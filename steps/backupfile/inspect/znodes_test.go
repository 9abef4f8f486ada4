package inspect

import (
	"encoding/binary"
	"fmt"
	"hash/adler32"
	"slices"
	"strings"
	"testing"
)

// juted encodes numbers, texts, and bytes that are encoded already.
func juted(values ...any) (out []byte) {
	for _, value := range values {
		switch v := value.(type) {
		case int:
			out = binary.BigEndian.AppendUint32(out, uint32(v))
		case string:
			out = append(binary.BigEndian.AppendUint32(out, uint32(len(v))), v...)
		case []byte:
			out = append(out, v...)
		}
	}
	return out
}

// logOf returns a log whose transactions are numbered from first.
func logOf(first uint64, transactions ...[]byte) []byte {
	out := append([]byte("ZKLG"), make([]byte, 12)...)
	for i, t := range transactions {
		body := slices.Concat(binary.BigEndian.AppendUint64(make([]byte, 12), first+uint64(i)), make([]byte, 8), t)
		out = binary.BigEndian.AppendUint64(out, uint64(adler32.Checksum(body)))
		out = append(out, juted(string(body), []byte("B"))...)
	}
	return out
}

// snapshotOf returns one with a session, an ACL and one node.
func snapshotOf(path, data string) []byte {
	return juted(make([]byte, 16), 1, make([]byte, 12), 1, make([]byte, 8), 1, 31, "world", "anyone",
		"", -1, make([]byte, 68), path, data, make([]byte, 68), "/", make([]byte, 8), "/")
}

func TestZNodes(t *testing.T) {
	set := func(path, data string) []byte { return juted(opSetData, path, data, 0) }
	base := files{"snapshot.1": snapshotOf("/a/gone", "x"), "snapshot.3": snapshotOf("/a/1", "old"),
		"log.1": logOf(1, set("/a/1", "older"), set("/a/gone", "y"))}
	then := func(transactions ...[]byte) files { return base.with("log.4", logOf(4, transactions...)) }
	create, remove := string(juted("/a/2", "new")), string(juted("/a/1"))
	for name, c := range map[string]struct {
		files files
		want  string
	}{
		"the newest snapshot":    {base, "map[/a/1:old]"},
		"an unfinished snapshot": {base.with("snapshot.9", snapshotOf("/a/1", "new")[:230]), "map[/a/1:old]"},
		"no snapshot":            {files{"log.1": base["log.1"]}, "map[/a/1:older /a/gone:y]"},
		"the last write":         {then(set("/a/1", "b")).with("log.5", logOf(5, set("/a/1", "c"))), "map[/a/1:c]"},
		"a new node":             {then(juted(opCreate2, "/a/2", "new"), set("/b", "x")), "map[/a/1:old /a/2:new]"},
		"a deletion":             {then(juted(opDelete, "/a/1")), "map[]"},
		"no data":                {then(set("/a/1", "")), "map[]"},
		"a multi":                {then(juted(opMulti, 2, opDelete, remove, opCreate, create)), "map[/a/2:new]"},
		"a failed multi":         {then(juted(opMulti, 2, opCreate, create, opError, "")), "map[/a/1:old]"},
		"an unknown form":        {then(juted(opSetData, 99)), "EOF"},
	} {
		nodes, err := ZNodes(c.files.archive("data/"), func(path string) bool { return strings.HasPrefix(path, "/a/") })
		got := fmt.Sprintf("%s", nodes)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
	if _, err := ZNodes(base.archive("swarm/"), func(string) bool { return true }); err == nil {
		t.Error("the copy of a swarm has nodes")
	}
}
