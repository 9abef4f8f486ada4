package inspect

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"maps"
	"slices"
)

// bolt reads a database of bbolt from a machine with little-endian numbers (its internal/common/page.go and meta.go).
// That library opens only files, and the secrets of a cluster must not reach the workstation's disk. So each page is
// summarised as it passes. Only the walk from the root shows which pages are in use.
type bolt struct {
	wanted  []string // the keys whose values are kept
	root    uint64   // the page with the buckets
	pages   []summary
	damaged bool
}

// summary is what matters of a page, or of all pages of a bucket.
type summary struct {
	valid    bool
	children []uint64
	highest  uint64            // of the numbers that its keys begin with
	values   map[string][]byte // of wanted keys
}

const (
	boltMagic = 0xED0CDAED
	// The headers of pages and of buckets have this size, and so do the elements of a page.
	boltRecord = 16
	// These are the flags of pages.
	branchPage, leafPage = 1, 2
	// boltWindow is how much is seen of a page that overflows into the next ones. Such a page has at most four large
	// values, and etcd's limit for each is 1.5 MB by default.
	boltWindow = 32 << 20
)

// part returns nil for a range outside of b.
func part(b []byte, at, size uint64) []byte {
	if at > uint64(len(b)) || size > uint64(len(b))-at {
		return nil
	}
	return b[at : at+size]
}

func littleEndian(b []byte, at, size uint64) uint64 {
	var whole [8]byte
	copy(whole[:], part(b, at, size))
	return binary.LittleEndian.Uint64(whole[:])
}

// leadingNumber returns 0 if b is too short.
func leadingNumber(b []byte) uint64 {
	if len(b) < 8 {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}

// readBolt summarises a file. In a snapshot, the first meta page has the newest transaction.
func readBolt(file io.Reader, size uint64, wanted ...string) *bolt {
	r := bufio.NewReaderSize(file, int(min(size, boltWindow)))
	peek := func(n uint64) []byte {
		b, _ := r.Peek(int(min(n, boltWindow))) // a short page is invalid
		return b
	}
	meta := peek(40)
	db := &bolt{wanted: wanted, root: littleEndian(meta, 32, 8)}
	pageSize := littleEndian(meta, 24, 4)
	if littleEndian(meta, 16, 4) != boltMagic || pageSize < 1024 || pageSize > boltWindow {
		return db
	}
	// Overflows aren't skipped: those of a free page may be in use again.
	for id := range size / pageSize {
		var page summary
		if head := peek(boltRecord); littleEndian(head, 0, 8) == id {
			length := min((1+littleEndian(head, 12, 4))*pageSize, size-id*pageSize)
			page = db.summarise(peek(length), length)
		}
		if _, err := r.Discard(int(pageSize)); err != nil {
			break
		}
		db.pages = append(db.pages, page)
	}
	return db
}

// summarise takes the visible part of a page, and its whole length.
func (db *bolt) summarise(page []byte, length uint64) summary {
	flags, count := littleEndian(page, 8, 2), littleEndian(page, 10, 2)
	if flags != branchPage && flags != leafPage || part(page, boltRecord, count*boltRecord) == nil {
		return summary{}
	}
	s := summary{valid: true}
	for i := range count {
		at := boltRecord * (i + 1)
		if flags == branchPage {
			s.children = append(s.children, littleEndian(page, at+8, 8))
			continue
		}
		start := at + littleEndian(page, at+4, 4)
		keySize, valueSize := littleEndian(page, at+8, 4), littleEndian(page, at+12, 4)
		if start+keySize+valueSize > length {
			return summary{}
		}
		key := part(page, start, keySize)
		s.highest = max(s.highest, leadingNumber(key))
		if slices.Contains(db.wanted, string(key)) {
			if s.values == nil {
				s.values = map[string][]byte{}
			}
			s.values[string(key)] = bytes.Clone(part(page, start+keySize, valueSize))
		}
	}
	return s
}

// take returns a page once, so that a cycle counts as damage.
func (db *bolt) take(id uint64) (page summary) {
	if id < uint64(len(db.pages)) {
		page, db.pages[id] = db.pages[id], summary{}
	}
	return page
}

// bucket summarises a bucket. A small one has its page after its header.
func (db *bolt) bucket(value []byte) summary {
	if root := littleEndian(value, 0, 8); root != 0 {
		return db.below(db.take(root))
	}
	page := value[min(boltRecord, len(value)):]
	return db.below(db.summarise(page, uint64(len(page))))
}

// below joins the summaries of a page and of all that it leads to.
func (db *bolt) below(root summary) summary {
	all := summary{values: map[string][]byte{}}
	var open []uint64
	for page := root; page.valid; page, open = db.take(open[0]), open[1:] {
		all.highest = max(all.highest, page.highest)
		maps.Copy(all.values, page.values)
		if open = append(open, page.children...); len(open) == 0 {
			return all
		}
	}
	db.damaged = true
	return all
}
