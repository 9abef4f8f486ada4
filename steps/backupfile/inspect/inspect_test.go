package inspect

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/adler32"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/syndtr/goleveldb/leveldb"
	"github.com/syndtr/goleveldb/leveldb/util"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/klauspost/compress/snappy/xerial"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

type files map[string][]byte

// with returns the files with one replaced, or without it for nil.
func (f files) with(name string, content []byte) files {
	out := maps.Clone(f)
	if out[name] = content; content == nil {
		delete(out, name)
	}
	return out
}

func (f files) damaged(name string, at int) files {
	content := bytes.Clone(f[name])
	content[at] ^= 0x55
	return f.with(name, content)
}

func (f files) report(dir string, last uint64) Report { return must(Copy(f.archive(dir), last)) }

func (f files) archive(dir string) io.Reader {
	var b bytes.Buffer
	zipped := must(gzip.NewWriterLevel(&b, gzip.NoCompression))
	archive := tar.NewWriter(zipped)
	must(0, archive.WriteHeader(&tar.Header{Name: dir, Typeflag: tar.TypeDir}))
	for name, content := range f {
		must(0, archive.WriteHeader(&tar.Header{Name: dir + name, Size: int64(len(content))}))
		must(archive.Write(content))
	}
	must(0, errors.Join(archive.Close(), zipped.Close()))
	return &b
}

// cases are by name. want is a part of the damage, or of what was checked if there is none.
type cases map[string]struct {
	files files
	last  uint64
	want  string
}

func (all cases) run(t *testing.T, dir string) {
	t.Helper()
	for name, c := range all {
		r := c.files.report(dir, c.last)
		got := r.Checked
		if r.Damage != nil {
			got = r.Damage.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func zooLog(zxids ...uint64) []byte {
	out := append([]byte("ZKLG"), make([]byte, 12)...)
	for _, zxid := range zxids {
		body := binary.BigEndian.AppendUint64(make([]byte, 12), zxid)
		out = binary.BigEndian.AppendUint64(out, uint64(adler32.Checksum(body)))
		out = binary.BigEndian.AppendUint32(out, uint32(len(body)))
		out = append(append(out, body...), 'B')
	}
	return append(out, make([]byte, 100)...)
}

func TestZooKeeper(t *testing.T) {
	const epoch = 1 << 32
	good := files{"snapshot.3": EmptySnapshot(), "log.1": zooLog(1, 2), "log.3": zooLog(3, 4), "log.5": zooLog(5, 6)}
	cases{
		"good":                   {good, 6, "up to 0x6"},
		"a new epoch":            {good.with("log.100000001", zooLog(epoch+1)), 0, "up to 0x100000001"},
		"no snapshot":            {good.with("snapshot.3", nil), 6, "up to 0x6"},
		"an unfinished snapshot": {good.with("snapshot.9", EmptySnapshot()[:99]), 6, "up to 0x6"},
		"an unfinished record":   {good.with("log.7", zooLog(7)[:35]), 6, "up to 0x6"},
		"damage in an old log":   {good.damaged("log.1", 30), 6, "up to 0x6"},
		"no logs":                {files{"snapshot.3": EmptySnapshot()}, 6, "ends with the transaction 0x3"},
		"a gap":                  {good.with("log.3", nil), 0, "between 0x3 and 0x5 are missing"},
		"a gap in a new epoch":   {good.with("log.100000002", zooLog(epoch+2)), 0, "are missing"},
		"no beginning":           {files{"log.5": zooLog(5)}, 0, "are missing"},
		"a damaged snapshot":     {good.damaged("snapshot.3", 50), 0, "checksum"},
		"a hole":                 {good.with("log.5", append(zooLog(5), zooLog(6)[16:]...)), 0, "damaged record"},
	}.run(t, "data/")
	for at := 16; at < len(good["log.5"])-100; at++ {
		if good.damaged("log.5", at).report("data/", 6).Damage == nil {
			t.Errorf("damage at byte %d passes", at)
		}
	}
}

func TestIDsAreFoundAcrossReads(t *testing.T) {
	const id = "0f8e1c2a-1111-2222-3333-444455556666"
	for _, before := range []int{0, 64<<10 - 40, 64<<10 - 5} {
		ids := files{"snapshot.1": append(make([]byte, before), id+"-0001"...)}.report("data/", 0).IDs
		if ids.Lacks("db#data#"+id) || ids.Lacks(id+"-0001") || !ids.Lacks(id+"-0002") || !ids.Lacks("1"+id[1:]) {
			t.Errorf("after %d bytes: %v", before, ids)
		}
	}
}

func TestRegistry(t *testing.T) {
	dir := t.TempDir()
	db := must(leveldb.OpenFile(dir, nil))
	var earlier []byte
	for key := range 10 {
		must(0, db.Put(fmt.Appendf(nil, "%010d", key), logRecord(7), nil))
		if key == 5 {
			earlier = must(os.ReadFile(filepath.Join(dir, "000001.log")))
			must(0, db.CompactRange(util.Range{}))
		}
	}
	must(0, db.Close())
	page := make([]byte, 4096)
	good, named := files{}, map[string]string{}
	for _, e := range must(os.ReadDir(dir)) {
		good[e.Name()] = must(os.ReadFile(filepath.Join(dir, e.Name())))
		named[filepath.Ext(e.Name())] = e.Name()
	}
	cases{
		"good":            {good, 0, "up to 8"},
		"earlier batches": {good.with(named[".log"], slices.Concat(earlier, good[named[".log"]])), 0, "up to 8"},
		"a padded log":    {good.with(named[".log"], slices.Concat(good[named[".log"]], page)[:4096]), 0, "up to 8"},
		"a damaged log":   {good.damaged(named[".log"], 20), 0, "checksum"},
		"a damaged table": {good.damaged(named[".ldb"], 20), 0, "checksum"},
		"no table":        {good.with(named[".ldb"], nil), 0, "missing"},
		"no log":          {good.with(named[".log"], nil), 0, "missing"},
		"an early end":    {good, 9, "had made 9 transactions"},
	}.run(t, "log/")
}

// logRecord is a position of a replicated log, whose action has one further field.
func logRecord(field protowire.Number) []byte {
	action := protowire.AppendBytes(protowire.AppendTag(number(nil, 1, 1), field, protowire.BytesType), nil)
	return protowire.AppendBytes(protowire.AppendTag(number(nil, 1, 2), 3, protowire.BytesType), action)
}

func TestLastTransactionOfTheRegistry(t *testing.T) {
	nop, state, truncation := logRecord(6), logRecord(7), logRecord(8)
	log := func(records ...[]byte) files {
		dir, out := t.TempDir(), files{}
		db := must(leveldb.OpenFile(dir, nil))
		for position, record := range records {
			if record != nil {
				must(0, db.Put(fmt.Appendf(nil, "%010d", position+1), record, nil))
			}
		}
		must(0, db.Close())
		for _, e := range must(os.ReadDir(dir)) {
			out[e.Name()] = must(os.ReadFile(filepath.Join(dir, e.Name())))
		}
		return out
	}
	cases{
		"an earlier gap":  {log(state, nil, state, truncation, nop), 2, "up to 4"},
		"a later gap":     {log(state, nil, truncation), 0, "damaged at the position 1"},
		"no registry":     {log(nop), 0, "damaged at the position 0"},
		"a broken record": {log(state, truncation, state[:5]), 0, "damaged at the position 2"},
	}.run(t, "log/")
}

func number(message []byte, field protowire.Number, v uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(message, field, protowire.VarintType), v)
}

func raftFile(sum uint32, indexes ...uint64) (out []byte, next uint32) {
	add := func(kind uint64, data []byte) {
		sum = crc32.Update(sum, castagnoli, data)
		record := number(number(nil, 1, kind), 2, uint64(sum))
		record = protowire.AppendBytes(protowire.AppendTag(record, 3, protowire.BytesType), data)
		padding := -len(record) & 7
		out = binary.LittleEndian.AppendUint64(out, uint64(len(record))|uint64(0x80|padding)<<56)
		out = slices.Concat(out, record, make([]byte, padding))
	}
	add(seedRecord, nil)
	for _, index := range indexes {
		add(entryRecord, number(nil, 3, index))
	}
	return append(out, make([]byte, 64)...), sum
}

func TestRaft(t *testing.T) {
	const one, two = "raft/wal-v3-encrypted/0.wal", "raft/wal-v3-encrypted/1.wal"
	first, sum := raftFile(0, 1, 2, 3)
	second, _ := raftFile(sum, 3, 4)
	good := files{one: first, two: second}
	cases{
		"good":               {good, 4, "up to 4"},
		"no end":             {good.with(two, nil), 4, "ends with the entry 3"},
		"no beginning":       {good.with(one, nil), 4, "are missing"},
		"a short file":       {good.with(one, first[:64]), 4, "doesn't continue"},
		"a damaged record":   {good.damaged(one, 28), 4, "damaged record"},
		"a damaged snapshot": {good.with("raft/snap-v3-encrypted/1-2.snap", number(nil, 1, 7)), 4, "checksum"},
	}.run(t, "swarm/")
}

// etcdCopy has a snapshot of etcd 3.4.23. In the compacted one, the last revision has deleted the only key.
func etcdCopy(name string) files {
	zipped := must(os.ReadFile("testdata/etcd-" + name + ".db.gz"))
	return files{"snapshot.db": must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(zipped)))))}
}

func TestEtcd(t *testing.T) {
	good := etcdCopy("large")
	signed := func(db []byte) files {
		sum := sha256.Sum256(db)
		return files{"snapshot.db": slices.Concat(db, sum[:])}
	}
	cases{
		"good":         {good, 153, "revisions up to 153"},
		"small":        {etcdCopy("small"), 3, "revisions up to 3"},
		"compacted":    {etcdCopy("compacted"), 154, "revisions up to 154"},
		"behind":       {good, 154, "ends with the revision 153, but the members had reached 154"},
		"damaged":      {good.damaged("snapshot.db", 2), 0, "checksum"},
		"cut off":      {signed(good["snapshot.db"][:9000]), 0, "isn't a database"},
		"another file": {signed([]byte("pages")), 0, "isn't a database"},
		"missing":      {files{"version": []byte("1.34")}, 0, "no snapshot"},
	}.run(t, "member/")
}

func TestEtcdIsStreamed(t *testing.T) {
	small := etcdCopy("large")["snapshot.db"]
	file := make([]byte, 3*boltWindow, 3*boltWindow+sha256.Size) // the other pages are free
	copy(file, small[:len(small)-sha256.Size])
	sum := sha256.Sum256(file)
	file = append(file, sum[:]...)

	var e etcd
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	e.file("member/snapshot.db", int64(len(file)), bytes.NewReader(file))
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; e.damage != nil || e.revision != 153 || used > 2*boltWindow {
		t.Errorf("%+v, with %d MB", e, used>>20)
	}
}

func TestSnappyBlocks(t *testing.T) {
	plain := bytes.Repeat([]byte("znode "), 30000)
	packed := xerial.Encode(nil, plain)
	for _, missing := range []int{0, 1} {
		r, err := newSnappy(bytes.NewReader(packed[:len(packed)-missing]))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(r); (err == nil) != (missing == 0) || err == nil && !bytes.Equal(got, plain) {
			t.Errorf("without %d bytes: got %d bytes, %v", missing, len(got), err)
		}
	}
}

// FuzzCopy gives each format a file with any content. It must be judged, not crash the reader.
func FuzzCopy(f *testing.F) {
	wal, _ := raftFile(0, 1, 2, 3)
	database := etcdCopy("small")["snapshot.db"]
	names := []struct {
		dir, name string
		seed      []byte
	}{
		{"data/", "log.1", zooLog(1, 2)},
		{"data/", "snapshot.3", EmptySnapshot()},
		{"data/", "snapshot.3.snappy", nil},
		{"log/", "000001.log", logRecord(7)},
		{"swarm/", "raft/wal-v3-encrypted/0.wal", wal},
		{"swarm/", "raft/snap-v3-encrypted/1-2.snap", number(nil, 1, 7)},
		{"member/", "snapshot.db", database[:len(database)-sha256.Size]},
	}
	for i, n := range names {
		f.Add(uint8(i), n.seed)
		f.Add(uint8(i), n.seed[:len(n.seed)/2])
	}
	f.Fuzz(func(t *testing.T, which uint8, content []byte) {
		n := names[int(which)%len(names)]
		if n.dir == "member/" { // the database is only read behind a right checksum
			sum := sha256.Sum256(content)
			content = slices.Concat(content, sum[:])
		}
		if r := (files{n.name: content}).report(n.dir, 0); r.Damage == nil && r.Checked == "" {
			t.Errorf("%s%s is neither checked nor damaged", n.dir, n.name)
		}
	})
}
