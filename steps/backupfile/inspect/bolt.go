package inspect

import "encoding/binary"

// bolt reads a database of bbolt from a machine with little-endian numbers (its internal/common/page.go and meta.go).
// That library opens only files, and the secrets of a cluster must not reach the workstation's disk.
type bolt struct {
	file     []byte
	pageSize uint64
	visited  map[uint64]bool // pages
	damaged  bool
}

const (
	boltMagic = 0xED0CDAED
	// The headers of pages and of buckets have this size, and so do the elements of a page.
	boltRecord = 16
	// These are the flags of pages.
	branchPage, leafPage = 1, 2
)

// part returns nil for a range outside of b.
func (db *bolt) part(b []byte, at, size uint64) []byte {
	if at > uint64(len(b)) || size > uint64(len(b))-at {
		db.damaged = true
		return nil
	}
	return b[at : at+size]
}

func (db *bolt) number(b []byte, at, size uint64) uint64 {
	var whole [8]byte
	copy(whole[:], db.part(b, at, size))
	return binary.LittleEndian.Uint64(whole[:])
}

// root returns the page with the buckets. In a snapshot, the first meta page has the newest transaction.
func (db *bolt) root() []byte {
	db.damaged = db.number(db.file, 16, 4) != boltMagic
	db.pageSize = db.number(db.file, 24, 4)
	db.visited = map[uint64]bool{}
	return db.page(db.number(db.file, 32, 8))
}

// page returns the file from a page on, because a page may overflow into the next ones.
func (db *bolt) page(id uint64) []byte {
	at := id * db.pageSize
	if db.visited[id] || db.number(db.file, at, 8) != id || db.damaged {
		db.damaged = true
		return nil
	}
	db.visited[id] = true
	return db.file[at:]
}

// bucket returns the entries of a bucket. A small one has its page after its header.
func (db *bolt) bucket(value []byte) map[string][]byte {
	if root := db.number(value, 0, 8); root != 0 {
		return db.entries(db.page(root))
	}
	return db.entries(value[min(boltRecord, len(value)):])
}

// entries returns the keys and values below a page.
func (db *bolt) entries(root []byte) map[string][]byte {
	all := map[string][]byte{}
	for pages := [][]byte{root}; len(pages) > 0 && !db.damaged; pages = pages[1:] {
		page := pages[0]
		for i := range db.number(page, 10, 2) {
			at := boltRecord * (i + 1)
			switch db.number(page, 8, 2) {
			case branchPage:
				pages = append(pages, db.page(db.number(page, at+8, 8)))
			case leafPage:
				start, keySize := at+db.number(page, at+4, 4), db.number(page, at+8, 4)
				all[string(db.part(page, start, keySize))] = db.part(page, start+keySize, db.number(page, at+12, 4))
			default:
				db.damaged = true
			}
		}
	}
	return all
}
