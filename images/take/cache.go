package take

import (
	"encoding/binary"
	"strings"
)

// Python's ctypes.util.find_library asks "/sbin/ldconfig -p", which prints the loader's cache. Without
// both, it finds no library, not even one that the image has.

// listLibraries takes ldconfig and the cache for an object that is Python's module _ctypes.
func (s *selection) listLibraries(p pending) {
	const lister = "/sbin/ldconfig"
	if !strings.HasPrefix(p.node.Name, "_ctypes.") {
		return
	}
	program := s.find(lister)
	if program == nil || program.object() == nil || s.target.entry("/sbin") != nil {
		return // a script needs a shell, and the target's /sbin may conflict with the stage's link
	}
	c := p.cause.because(data, "lists libraries for ctypes.util.find_library of Python")
	if s.add(lister, c) != nil {
		s.add(loaderCache, c.of(dependencies)) // each installed library changes it
	}
}

// trimCache reduces a cache that is only taken for its list to the libraries of the image: programs
// load an optional library if it is listed. It also updates the cache that an earlier step trimmed.
func (s *selection) trimCache() {
	file := s.find(loaderCache)
	c, taken := s.taken[file]
	there := s.target.text(loaderCache)
	if file == nil || !taken && there == "" {
		return
	}
	content := s.text(loaderCache)
	table, ok := readCacheTable(content)
	switch {
	case c.rank > data && isTrimmed(there): // the loader needs the whole cache from now on
	case c.rank <= data && ok && (there == "" || isTrimmed(there) && table.hasStringsOf(there)):
		content = table.only(s.willHave)
	default:
		return
	}
	delete(s.taken, file)
	s.write(loaderCache, content, "lists the libraries of the image")
}

// willHave reports whether a path of the stage leads to a file in the image.
func (s *selection) willHave(file string) bool {
	end, way := s.resolve(file)
	for _, n := range append(way, end) {
		if _, taken := s.taken[n]; !taken {
			return s.target.find(file) != nil
		}
	}
	return true
}

// cacheTable is a cache of glibc's loader: a header, entries of one size, and the strings that these
// point to. An older format may come first. Source: glibc, sysdeps/generic/dl-cache.h.
type cacheTable struct {
	text            string
	order           binary.ByteOrder
	header, strings int // offsets in text
}

const (
	cacheMagic = "glibc-ld.so.cache1.1"
	// Sizes, and offsets in the header and in an entry.
	cacheHeader, cacheEntry           = 48, 24
	cacheCount, cacheFlags, cacheFile = 20, 28, 8
	cacheName, cacheHardware          = 4, 16
	cacheBigEndian                    = 3
)

func readCacheTable(text string) (cacheTable, bool) {
	t := cacheTable{text: text, order: binary.LittleEndian, header: strings.Index(text, cacheMagic)}
	if t.header < 0 || len(text) < t.header+cacheHeader {
		return t, false
	}
	if text[t.header+cacheFlags]&3 == cacheBigEndian {
		t.order = binary.BigEndian
	}
	end := int64(t.header+cacheHeader) + cacheEntry*t.number(t.header+cacheCount)
	t.strings = int(end)
	return t, end <= int64(len(text))
}

func (t cacheTable) number(at int) int64 { return int64(t.order.Uint32([]byte(t.text[at : at+4]))) }

// files returns the listed files by the names of their libraries, in the loader's order. It skips the
// variants for certain processors: the image may run on any.
func (t cacheTable) files() map[string][]string {
	out, pointed := map[string][]string{}, []byte(t.text[t.header:])
	for at := t.header + cacheHeader; at < t.strings; at += cacheEntry {
		if t.number(at+cacheHardware)|t.number(at+cacheHardware+4) == 0 {
			name := cString(pointed, t.number(at+cacheName))
			out[name] = append(out[name], cString(pointed, t.number(at+cacheFile)))
		}
	}
	return out
}

// only returns the cache with the entries of some files. The strings keep their places.
func (t cacheTable) only(keep func(file string) bool) string {
	out, first := []byte(t.text), t.header+cacheHeader
	clear(out[first:t.strings])
	pointed, count := []byte(t.text[t.header:]), 0
	for at := first; at < t.strings; at += cacheEntry {
		if keep(cString(pointed, t.number(at+cacheFile))) {
			copy(out[first+count*cacheEntry:], t.text[at:at+cacheEntry])
			count++
		}
	}
	t.order.PutUint32(out[t.header+cacheCount:], uint32(count))
	return string(out)
}

// hasStringsOf reports whether another cache was made of this one.
func (t cacheTable) hasStringsOf(other string) bool {
	return len(other) == len(t.text) && other[t.strings:] == t.text[t.strings:]
}

// isTrimmed recognises the result of only by the cleared entry after its last one.
func isTrimmed(cache string) bool {
	t, ok := readCacheTable(cache)
	return ok && strings.HasPrefix(cache[t.strings:], strings.Repeat("\x00", cacheEntry))
}
