package inspect

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"

	"github.com/syndtr/goleveldb/leveldb"
	"github.com/syndtr/goleveldb/leveldb/journal"
	"github.com/syndtr/goleveldb/leveldb/opt"
	"github.com/syndtr/goleveldb/leveldb/storage"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/clusterform/clusterform/plan/limits"
)

// registry loads the LevelDB of a Mesos master in memory. The key 0 has the state of the replica, and each other key
// is a position in the log plus one (Mesos src/log/leveldb.cpp).
type registry struct {
	files   storage.Storage
	strict  opt.Strict
	levelDB bool // it has any of LevelDB's files
	hasLog  bool
	highest uint64            // key
	actions map[uint64]action // by position
	damage  error
}

func newRegistry() *registry {
	return &registry{files: storage.NewMemStorage(), strict: opt.StrictAll, actions: map[uint64]action{}}
}

var levelFiles = map[string]storage.FileType{
	"MANIFEST-%d": storage.TypeManifest, "%d.log": storage.TypeJournal,
	"%d.ldb": storage.TypeTable, "%d.sst": storage.TypeTable,
}

func levelFile(name string) (file storage.FileDesc, ok bool) {
	for pattern, kind := range levelFiles {
		if _, err := fmt.Sscanf(name+"\n", pattern+"\n", &file.Num); err == nil {
			file.Type = kind
			return file, true
		}
	}
	return file, false
}

func (r *registry) file(name string, size int64, content io.Reader) {
	if path.Base(name) == "CURRENT" {
		text, err := io.ReadAll(io.LimitReader(content, 256))
		manifest, _ := levelFile(strings.TrimSpace(string(text))) // SetMeta rejects the zero value
		r.levelDB = true
		r.damage = cmp.Or(r.damage, err, r.files.SetMeta(manifest))
		return
	}
	file, ok := levelFile(path.Base(name))
	if !ok {
		return
	}
	r.levelDB = true
	// A file that ends with a page may be in the middle of a write, or padded by an old version of LevelDB.
	whole := size%4096 != 0
	if file.Type == storage.TypeJournal {
		r.hasLog = true
		if err := r.readLog(journal.NewReader(content, nil, whole, true)); err != nil {
			r.damage = fmt.Errorf("%s: %w", name, err)
		}
		return
	}
	if file.Type == storage.TypeManifest && !whole {
		r.strict &^= opt.StrictManifest
	}
	to, err := r.files.Create(file)
	if err == nil {
		_, err = io.Copy(to, content)
		to.Close()
	}
	r.damage = cmp.Or(r.damage, err)
}

// readLog reads batches, each after its sequence number in 8 bytes and its count in 4. leveldb.Open can't do that: it
// rejects batches from before the sequence number in the manifest, which the original LevelDB leaves in its log.
func (r *registry) readLog(log *journal.Reader) error {
	const headerSize = 12
	for {
		record, err := log.Next()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		data, err := limits.ReadAll(record)
		if err == io.ErrUnexpectedEOF { // only a reader that isn't strict says so
			continue
		}
		var batch leveldb.Batch
		if err := cmp.Or(err, batch.Load(data[min(len(data), headerSize):])); err != nil {
			return err
		}
		if err := batch.Replay(r); err != nil {
			return err
		}
	}
}

// Put implements leveldb.BatchReplay. Keys of more than ten digits begin with an A.
func (r *registry) Put(key, record []byte) {
	number, _ := strconv.ParseUint(strings.TrimPrefix(string(key), "A"), 10, 64)
	r.highest = max(r.highest, number)
	if number > 0 {
		r.actions[number-1] = max(r.actions[number-1], actionOf(record))
	}
}

// Delete implements leveldb.BatchReplay. A master only deletes old positions.
func (r *registry) Delete([]byte) {}

func (r *registry) report(last uint64) Report {
	if !r.levelDB {
		return Report{}
	}
	if !r.hasLog {
		return Report{Damage: errors.New("its file *.log is missing")}
	}
	reached, damage := r.load()
	if damage == nil {
		damage = r.checkEnd(reached, last)
	}
	return Report{Checked: fmt.Sprintf("positions up to %d", reached), Damage: cmp.Or(r.damage, damage)}
}

func (r *registry) load() (reached uint64, damage error) {
	db, err := leveldb.Open(r.files, &opt.Options{ErrorIfMissing: true, Strict: r.strict})
	if err != nil {
		return 0, err
	}
	defer db.Close()
	keys := db.NewIterator(nil, nil)
	defer keys.Release()
	// Earlier gaps are no damage: a replica may keep old positions that the others truncated while it was down.
	for keys.Next() {
		r.Put(keys.Key(), keys.Value())
	}
	if r.highest == 0 {
		return 0, cmp.Or(keys.Error(), errors.New("the log has no entries"))
	}
	return r.highest - 1, keys.Error()
}

// action is what a position has. It is written several times, and the highest value counts.
type action int

const (
	missing     action = iota // or unreadable
	bookkeeping               // a promise, a truncation or a filled gap
	appended                  // a state of the registry
)

// actionOf reads a Record, whose only bytes are an Action (Mesos src/messages/log.proto).
func actionOf(record []byte) action {
	const actionType, appendField = 2, 7
	numbers, message, ok := fields(record)
	if !ok || numbers[1] != actionType {
		return missing
	}
	for len(message) > 0 {
		field, _, size := protowire.ConsumeField(message)
		switch {
		case size < 0:
			return missing
		case field == appendField:
			return appended
		}
		message = message[size:]
	}
	return bookkeeping
}

// checkEnd checks the last transaction. A master appends the whole registry for each one, and then
// truncates the log before it, so nothing may be missing from there on.
func (r *registry) checkEnd(reached, last uint64) error {
	if reached < last {
		return fmt.Errorf("it ends at the position %d, but the leader had made %d transactions", reached, last)
	}
	for at := reached; r.actions[at] != appended; at-- {
		if r.actions[at] == missing || at == 0 {
			return fmt.Errorf("its last transaction is missing or damaged at the position %d", at)
		}
	}
	return nil
}
