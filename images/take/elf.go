package take

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"strings"
)

// object is what a loader reads of an ELF program or library.
type object struct {
	class   elf.Class
	machine elf.Machine
	interp  string
	soname  string
	needed  []string
	rpath   []string
	runpath []string
	names   []byte // the string table, with the names of imported functions
}

// mentions reports whether the object imports or defines a symbol. Linkers let names share their
// ends, so a longer name with this end also counts.
func (o *object) mentions(symbol string) bool { return bytes.Contains(o.names, []byte(symbol+"\x00")) }

// headSize covers the headers and the loader's name in usual files, so that they cost one request.
const headSize = 4096

// segment is a program header.
type segment struct {
	kind                  elf.ProgType
	offset, address, size int64
}

// elfFile reads numbers of the size and byte order of one file. The offsets are those of the System V
// ABI, "Object Files". Package debug/elf finds libraries by section headers, which loaders ignore
// and which some programs lack.
type elfFile struct {
	order binary.ByteOrder
	word  int // bytes of an address
	read  func(offset, length int64) []byte
}

// number returns the nth word of data.
func (f elfFile) number(data []byte, n int) int64 {
	if f.word == 4 {
		return int64(f.order.Uint32(data[4*n:]))
	}
	return int64(f.order.Uint64(data[8*n:]))
}

// readObject returns nil for other files than ELF programs and libraries.
func (t *tree) readObject(n *node) *object {
	head := t.part(n, 0, headSize)
	if len(head) < 64 || !bytes.HasPrefix(head, []byte(elf.ELFMAG)) {
		return nil
	}
	f := elfFile{order: binary.LittleEndian, word: 8, read: func(offset, length int64) []byte {
		if size := int64(len(head)); offset >= 0 && length >= 0 && offset <= size && length <= size-offset {
			return head[offset : offset+length]
		}
		return t.part(n, offset, length)
	}}
	if elf.Data(head[elf.EI_DATA]) == elf.ELFDATA2MSB {
		f.order = binary.BigEndian
	}
	o := &object{class: elf.Class(head[elf.EI_CLASS]), machine: elf.Machine(f.order.Uint16(head[18:]))}
	if o.class == elf.ELFCLASS32 {
		f.word = 4
	}
	if kind := elf.Type(f.order.Uint16(head[16:])); kind != elf.ET_EXEC && kind != elf.ET_DYN {
		return nil
	}
	segments := f.segments(head)
	for _, s := range segments {
		switch s.kind {
		case elf.PT_INTERP:
			o.interp = cString(f.read(s.offset, s.size), 0)
		case elf.PT_DYNAMIC:
			f.dynamic(o, f.read(s.offset, s.size), segments)
		}
	}
	return o
}

func (f elfFile) segments(head []byte) []segment {
	addresses := head[24:] // e_entry, e_phoff, e_shoff
	sizes := addresses[3*f.word+6:]
	size, count := int(f.order.Uint16(sizes)), int(f.order.Uint16(sizes[2:]))
	if size < 5*f.word {
		return nil
	}
	var out []segment
	for rest := f.read(f.number(addresses, 1), int64(size*count)); len(rest) >= size; rest = rest[size:] {
		out = append(out, segment{elf.ProgType(f.order.Uint32(rest)), f.number(rest, 1), f.number(rest, 2), f.number(rest, 4)})
	}
	return out
}

// dynamic reads the dynamic section into o.
func (f elfFile) dynamic(o *object, section []byte, segments []segment) {
	values := map[elf.DynTag][]int64{}
	for ; len(section) >= 2*f.word && f.number(section, 0) != int64(elf.DT_NULL); section = section[2*f.word:] {
		tag := elf.DynTag(f.number(section, 0))
		values[tag] = append(values[tag], f.number(section, 1))
	}
	if len(values[elf.DT_STRTAB]) == 0 || len(values[elf.DT_STRSZ]) == 0 {
		return
	}
	table := values[elf.DT_STRTAB][0]
	for _, s := range segments {
		if s.kind == elf.PT_LOAD && s.address <= table && table < s.address+s.size {
			o.names = f.read(s.offset+table-s.address, values[elf.DT_STRSZ][0])
		}
	}
	texts := func(tag elf.DynTag) (out []string) {
		for _, offset := range values[tag] {
			out = append(out, cString(o.names, offset))
		}
		return out
	}
	o.needed = texts(elf.DT_NEEDED)
	o.soname = strings.Join(texts(elf.DT_SONAME), "")
	o.rpath = dirList(strings.Join(texts(elf.DT_RPATH), ":"))
	o.runpath = dirList(strings.Join(texts(elf.DT_RUNPATH), ":"))
}

func cString(data []byte, offset int64) string {
	if offset < 0 || offset >= int64(len(data)) {
		return ""
	}
	text, _, _ := bytes.Cut(data[offset:], []byte{0})
	return string(text)
}

// dirList splits a value such as that of PATH.
func dirList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ':' || r == '\n' })
}
