package take

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"encoding/json"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/images/minimal"
)

// memory is a stage: the content of files by path. "-> TARGET" is a link, and "/" an empty directory.
type memory map[string]string

func (m memory) List(dir string) ([]Entry, error) {
	entries := map[string]Entry{}
	for file, content := range m {
		rest, below := strings.CutPrefix(file, strings.TrimSuffix(dir, "/")+"/")
		if !below {
			continue
		}
		name, _, deeper := strings.Cut(rest, "/")
		e := Entry{Name: name, Mode: 0o644, Size: int64(len(content))}
		switch target, link := strings.CutPrefix(content, "-> "); {
		case name == "root":
			e.Mode = fs.ModeDir | 0o700
		case deeper || content == "/":
			e.Mode = fs.ModeDir | 0o755
		case link:
			e.Mode, e.Link = fs.ModeSymlink|0o777, target
		case strings.HasSuffix(dir, "bin"):
			e.Mode = 0o755
		}
		entries[name] = e
	}
	return slices.Collect(maps.Values(entries)), nil
}

func (m memory) Read(file string, offset, length int64) ([]byte, error) {
	return []byte(m[file][offset : offset+length]), nil
}

func (m memory) plus(more memory) memory {
	out := maps.Clone(m)
	maps.Copy(out, more)
	maps.DeleteFunc(out, func(_, content string) bool { return content == "" })
	return out
}

// so describes an ELF file; the zero machine is that of amd64.
type so struct {
	machine                        elf.Machine
	interp, soname, rpath, runpath string
	needs, symbols                 string // separated by spaces
}

// file returns the object without section headers.
func (o so) file() string {
	const headers, address = 64 + 3*56, 0x400000
	names := "\x00" + strings.ReplaceAll(o.symbols, " ", "\x00") + "\x00"
	var dynamic []elf.Dyn64
	text := func(tag elf.DynTag, values string) {
		for v := range strings.FieldsSeq(values) {
			dynamic = append(dynamic, elf.Dyn64{Tag: int64(tag), Val: uint64(len(names))})
			names += v + "\x00"
		}
	}
	text(elf.DT_NEEDED, o.needs)
	text(elf.DT_SONAME, o.soname)
	text(elf.DT_RPATH, o.rpath)
	text(elf.DT_RUNPATH, o.runpath)
	size := uint64(len(names))
	dynamic = append(dynamic, elf.Dyn64{Tag: int64(elf.DT_STRTAB), Val: address + headers},
		elf.Dyn64{Tag: int64(elf.DT_STRSZ), Val: size}, elf.Dyn64{})
	if o.machine == 0 {
		o.machine = elf.EM_X86_64
	}
	header := elf.Header64{Type: uint16(elf.ET_DYN), Machine: uint16(o.machine), Phoff: 64, Phentsize: 56, Phnum: 3}
	copy(header.Ident[:], elf.ELFMAG+"\x02\x01\x01")
	var b bytes.Buffer
	for _, part := range []any{header, []elf.Prog64{
		{Type: uint32(elf.PT_LOAD), Vaddr: address, Filesz: headers + size},
		{Type: uint32(elf.PT_INTERP), Off: headers + size, Filesz: uint64(len(o.interp))},
		{Type: uint32(elf.PT_DYNAMIC), Off: headers + size + uint64(len(o.interp)), Filesz: uint64(16 * len(dynamic))},
	}, []byte(names + o.interp), dynamic} {
		if err := binary.Write(&b, binary.LittleEndian, part); err != nil {
			panic(err)
		}
	}
	return b.String()
}

const (
	ld  = "/lib64/ld-linux-x86-64.so.2"
	lib = "/usr/lib/x86_64-linux-gnu/"
)

func program(needs string) string { return so{interp: ld, needs: needs + " libc.so.6"}.file() }
func library(needs string) string { return so{needs: needs + " libc.so.6"}.file() }

// debian has /lib as a link into /usr, as Debian 12 does.
var debian = memory{
	"/lib": "-> usr/lib", "/lib64": "-> usr/lib64", "/bin": "-> usr/bin",
	"/usr" + ld:                  "-> /lib/x86_64-linux-gnu/ld-linux-x86-64.so.2",
	lib + "ld-linux-x86-64.so.2": so{soname: "ld-linux-x86-64.so.2"}.file(),
	lib + "libc.so.6":            so{soname: "libc.so.6", needs: "ld-linux-x86-64.so.2"}.file(),
	lib + "libz.so.1":            "-> libz.so.1.2",
	lib + "libz.so.1.2":          library(""),
	lib + "libunused.so.1":       library(""),
	"/usr/bin/sh":                program(""),
}

// glibc is what every program of debian needs.
const glibc = " /lib /lib64 /usr" + ld + " " + lib + "ld-linux-x86-64.so.2 " + lib + "libc.so.6"

func list(words string) Names { return Names{List: strings.Fields(words)} }

func stage(files Files) Stage {
	return Stage{Name: "stage build", Files: files, Architecture: "amd64", Path: "/usr/local/bin:/usr/bin"}
}

// made carries out the actions of a layer, and returns its files and their reasons.
func made(t *testing.T, from memory, l *Layer) (memory, minimal.Reasons) {
	t.Helper()
	out, reasons := memory{}, minimal.Reasons{}
	for _, p := range l.Parts {
		maps.Copy(out, madePart(t, from, p, reasons))
	}
	return out, reasons
}

// madePart returns the files of one part, and adds its reasons.
func madePart(t *testing.T, from memory, p Part, reasons minimal.Reasons) memory {
	t.Helper()
	out := memory{}
	for _, a := range p.Actions {
		below := func(file, _ string) bool { return file == a.Path || strings.HasPrefix(file, a.Path+"/") }
		switch {
		case a.To != "":
			out[a.To] = from[a.Path]
		case a.Kind == Copy:
			for file, content := range from {
				if below(file, "") {
					out[file] = content
				}
			}
		case a.Kind == Remove:
			maps.DeleteFunc(out, below)
		case a.Kind == MakeTemp:
			out[a.Path] = "/"
		case a.Kind == Write && path.Dir(a.Path) == minimal.ReasonsDir:
			if err := json.Unmarshal(a.Content, &reasons); err != nil {
				t.Fatal(err)
			}
		case a.Kind == Write:
			out[a.Path] = string(a.Content)
		}
	}
	return out
}

func mustSelect(t *testing.T, r Request, from Stage, to Target) *Layer {
	t.Helper()
	l, err := Select(&r, from, to)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func wantFiles(t *testing.T, got memory, want string) {
	t.Helper()
	for file := range strings.FieldsSeq(want) {
		if _, ok := got[file]; !ok {
			t.Errorf("%s is missing", file)
		}
	}
	for file := range got {
		if !slices.Contains(strings.Fields(want), file) {
			t.Errorf("%s is taken", file)
		}
	}
}
