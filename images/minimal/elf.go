package minimal

import (
	"bytes"
	"debug/buildinfo"
	"debug/elf"
	"runtime/debug"
	"slices"
	"strings"
)

// object is what the loader of the system would want to know about an ELF file.
type object struct {
	Class    elf.Class
	Machine  elf.Machine
	Interp   string
	Soname   string
	Needed   []string
	Versions map[string]bool     // symbol versions it defines
	Wants    map[string][]string // symbol versions it needs, by library
	Debug    int64               // bytes of sections that only a debugger reads
	Mentions []bool              // which rows of needs have a marker in it
	Modules  []string            // of a Go program: path and version of each

	OpenSSLDir   string // of OpenSSL's libcrypto
	DefaultTrust bool   // it has OpenSSL read authorities from that directory
}

// readELF returns nil for what only looks like an ELF file.
func readELF(data []byte) *object {
	f, err := elf.NewFile(bytes.NewReader(data))
	if err != nil {
		return nil
	}
	defer f.Close()
	o := &object{Class: f.Class, Machine: f.Machine, Versions: map[string]bool{}, Wants: map[string][]string{}}
	for _, p := range f.Progs {
		if p.Type == elf.PT_INTERP && p.Filesz < 4096 {
			b := make([]byte, p.Filesz)
			if _, err := p.ReadAt(b, 0); err == nil {
				o.Interp = strings.TrimRight(string(b), "\x00")
			}
		}
	}
	for _, s := range f.Sections {
		if strings.HasPrefix(s.Name, ".debug_") || strings.HasPrefix(s.Name, ".zdebug_") {
			o.Debug += int64(s.FileSize)
		}
	}
	// Parts of a damaged or unusual file that can't be read count as missing, and cause no
	// finding.
	o.Needed, _ = f.ImportedLibraries()
	if names, err := f.DynString(elf.DT_SONAME); err == nil && len(names) > 0 {
		o.Soname = names[0]
	}
	if vs, err := f.DynamicVersions(); err == nil {
		for _, v := range vs {
			o.Versions[v.Name] = true
		}
	}
	if ns, err := f.DynamicVersionNeeds(); err == nil {
		for _, n := range ns {
			for _, d := range n.Needs {
				if d.Flags&elf.VER_FLG_WEAK == 0 {
					o.Wants[n.Name] = append(o.Wants[n.Name], d.Dep)
				}
			}
		}
	}
	if info, err := buildinfo.Read(bytes.NewReader(data)); err == nil {
		o.Modules = goModules(info)
	}
	mentions := func(marker string) bool { return bytes.Contains(data, []byte(marker)) }
	for _, n := range needs {
		o.Mentions = append(o.Mentions, slices.ContainsFunc(n.markers, mentions))
	}
	if strings.HasPrefix(o.Soname, "libcrypto.") {
		o.OpenSSLDir = OpenSSLDir(data)
	} else if slices.ContainsFunc(o.Needed, func(name string) bool { return strings.HasPrefix(name, "libcrypto.") }) {
		o.DefaultTrust = !strings.HasPrefix(o.Soname, "libssl.") && slices.ContainsFunc(defaultTrust, mentions)
	}
	return o
}

// goModules returns the names and versions of a Go program's parts. A program that was built without
// modules, as Debian's are, has only the path of its main package.
func goModules(info *debug.BuildInfo) (modules []string) {
	own := info.Main
	if own.Path == "" && info.Path != "command-line-arguments" {
		own.Path = info.Path
	}
	for _, m := range append([]*debug.Module{&own}, info.Deps...) {
		if m.Replace != nil {
			m = m.Replace
		}
		if m.Path != "" {
			modules = append(modules, m.Path+" "+m.Version)
		}
	}
	return append(modules, "stdlib "+strings.TrimPrefix(info.GoVersion, "go"))
}

// machines are the ELF machines of the architectures that images name.
var machines = []struct {
	architecture string
	machine      elf.Machine
	class        elf.Class
}{
	{"386", elf.EM_386, elf.ELFCLASS32},
	{"amd64", elf.EM_X86_64, elf.ELFCLASS64},
	{"arm", elf.EM_ARM, elf.ELFCLASS32},
	{"arm64", elf.EM_AARCH64, elf.ELFCLASS64},
	{"loong64", elf.EM_LOONGARCH, elf.ELFCLASS64},
	{"mips64le", elf.EM_MIPS, elf.ELFCLASS64},
	{"ppc64le", elf.EM_PPC64, elf.ELFCLASS64},
	{"riscv64", elf.EM_RISCV, elf.ELFCLASS64},
	{"s390x", elf.EM_S390, elf.ELFCLASS64},
}

// runsOn reports whether an image for this architecture can run the object. An
// amd64 machine runs programs for 386 too, an arm64 one often those for arm.
func (o *object) runsOn(architecture string) bool {
	for _, m := range machines {
		if m.architecture == architecture {
			return o.Machine == m.machine ||
				m.machine == elf.EM_X86_64 && o.Machine == elf.EM_386 || m.machine == elf.EM_AARCH64 && o.Machine == elf.EM_ARM
		}
	}
	return true // an architecture that is not in the table: nothing can be said
}

// RunsOn reports whether an image for this architecture can run an ELF file for the machine.
func RunsOn(machine elf.Machine, architecture string) bool {
	return (&object{Machine: machine}).runsOn(architecture)
}

// architecture is the name images use for the machine of an object.
func (o *object) architecture() string {
	for _, m := range machines {
		if m.machine == o.Machine && m.class == o.Class {
			return m.architecture
		}
	}
	return o.Machine.String()
}
