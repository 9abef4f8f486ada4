package standin

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/md5"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/rpmpack"

	"github.com/clusterform/clusterform/providers/providertest/arfile"
)

const maintainer = "clusterform <noreply@clusterform.invalid>"

// rpmArchs has RPM's names of the architectures. Debian's are those of Go.
var rpmArchs = map[string]string{"amd64": "x86_64", "arm64": "aarch64", "all": "noarch"}

// entry is a file, directory or symbolic link of a package or an archive.
type entry struct {
	path    string
	mode    fs.FileMode
	content []byte // the target of a link
	config  bool
}

// assemble returns directories, programs that lie in bin under their last names, and links, sorted by path.
func assemble(bin string, dirs, programs []string, links map[string]string) ([]entry, error) {
	var entries []entry
	for _, dir := range dirs {
		entries = append(entries, entry{path: path.Clean(dir), mode: fs.ModeDir | 0o755})
	}
	for _, program := range programs {
		content, err := os.ReadFile(filepath.Join(bin, path.Base(program)))
		if err != nil {
			return nil, err
		}
		entries = append(entries, entry{path: program, mode: 0o755, content: content})
	}
	for link, target := range links {
		entries = append(entries, entry{path: link, mode: fs.ModeSymlink | 0o777, content: []byte(target)})
	}
	return sorted(entries), nil
}

func sorted(entries []entry) []entry {
	slices.SortFunc(entries, func(a, b entry) int { return strings.Compare(a.path, b.path) })
	return slices.CompactFunc(entries, func(a, b entry) bool { return a.path == b.path })
}

// pack writes a deb or rpm to out, with the binaries of dir bin.
func pack(format string, l layout, o Options, bin, out string) error {
	entries, err := assemble(bin, l.dirs, l.binaries, l.links)
	if err != nil {
		return err
	}
	for _, it := range l.items {
		content := []byte(it.text)
		if it.from != "" {
			if content, err = render(it.from, l.data); err != nil {
				return err
			}
		}
		entries = append(entries, entry{path: it.path, mode: it.mode, content: content, config: it.config})
	}
	scripts := map[string][]byte{}
	for _, name := range l.scripts {
		if scripts[name], err = render(name, l); err != nil {
			return err
		}
	}
	o.Arch = cmp.Or(l.arch, o.Arch)
	write := l.deb
	if format == "rpm" {
		write = l.rpm
	}
	content, err := write(o, sorted(entries), scripts)
	if err != nil {
		return fmt.Errorf("standin: %s: %w", format, err)
	}
	return os.WriteFile(out, content, 0o644)
}

func (l layout) summary() string { return "Stand-in for " + l.Of + ", for tests" }

// deb returns a package in the format of deb(5).
func (l layout) deb(o Options, entries []entry, scripts map[string][]byte) ([]byte, error) {
	control, err := tarGz("./", l.controlFiles(o, entries, scripts))
	if err != nil {
		return nil, err
	}
	data, err := tarGz(".", withParents(entries))
	if err != nil {
		return nil, err
	}
	return arfile.Deb(arfile.Member{Name: "control.tar.gz", Content: control},
		arfile.Member{Name: "data.tar.gz", Content: data}), nil
}

const controlFormat = `Package: %s
Version: %s-%s
Section: misc
Priority: extra
Architecture: %s
Maintainer: %s
Installed-Size: %d
Homepage: %s
Description: %s
 %s
`

func (l layout) controlFiles(o Options, entries []entry, scripts map[string][]byte) []entry {
	var sums, conffiles []byte
	size := 0
	for _, e := range entries {
		if e.mode.IsRegular() {
			sums = fmt.Appendf(sums, "%x  %s\n", md5.Sum(e.content), strings.TrimPrefix(e.path, "/"))
			size += len(e.content)
		}
		if e.config {
			conffiles = fmt.Appendln(conffiles, e.path)
		}
	}
	control := fmt.Appendf(nil, controlFormat, l.Name, o.Version, o.Release, o.Arch, maintainer, size/1024, l.home,
		l.summary(), strings.ReplaceAll(l.description, "\n", "\n "))
	files := []entry{
		{path: "control", mode: 0o644, content: control},
		{path: "md5sums", mode: 0o644, content: sums},
		{path: "conffiles", mode: 0o644, content: conffiles},
	}
	for name, content := range scripts {
		files = append(files, entry{path: name, mode: 0o755, content: content})
	}
	return sorted(files)
}

// withParents adds the directories above the entries, which dpkg doesn't make by itself.
func withParents(entries []entry) []entry {
	all := slices.Clone(entries)
	for _, e := range entries {
		for dir := path.Dir(e.path); dir != "/"; dir = path.Dir(dir) {
			all = append(all, entry{path: dir, mode: fs.ModeDir | 0o755})
		}
	}
	return sorted(all)
}

// tarGz returns an archive of the entries, with a prefix before their paths.
func tarGz(prefix string, entries []entry) ([]byte, error) {
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	w := tar.NewWriter(z)
	for _, e := range entries {
		h := &tar.Header{Name: prefix + e.path, Mode: int64(e.mode.Perm()), Uname: "root", Gname: "root", ModTime: epoch}
		switch e.mode.Type() {
		case fs.ModeDir:
			h.Typeflag, h.Name = tar.TypeDir, h.Name+"/"
		case fs.ModeSymlink:
			h.Typeflag, h.Linkname = tar.TypeSymlink, string(e.content)
		default:
			h.Typeflag, h.Size = tar.TypeReg, int64(len(e.content))
		}
		if err := w.WriteHeader(h); err != nil {
			return nil, err
		}
		if _, err := w.Write(e.content[:h.Size]); err != nil {
			return nil, err
		}
	}
	err := errors.Join(w.Close(), z.Close())
	return out.Bytes(), err
}

// rpmTypes has the bits of stat(2) for the types of entries.
var rpmTypes = map[fs.FileMode]uint{0: 0o100000, fs.ModeDir: 0o040000, fs.ModeSymlink: 0o120000}

func (l layout) rpm(o Options, entries []entry, scripts map[string][]byte) ([]byte, error) {
	r, err := rpmpack.NewRPM(rpmpack.RPMMetaData{
		Name: l.Name, Version: o.Version, Release: o.Release, Arch: rpmArchs[o.Arch], Epoch: rpmpack.NoEpoch,
		Summary: l.summary(), Description: l.summary() + "\n" + l.description, Group: l.group, URL: l.home,
		Vendor: "clusterform", Packager: maintainer, Licence: "Apache-2.0", BuildHost: "localhost", BuildTime: epoch,
	})
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		file := rpmpack.RPMFile{Name: e.path, Body: e.content, Mode: rpmTypes[e.mode.Type()] | uint(e.mode.Perm()),
			Owner: "root", Group: "root", MTime: uint32(epoch.Unix())}
		if e.config {
			file.Type = rpmpack.ConfigFile | rpmpack.NoReplaceFile
		}
		r.AddFile(file)
	}
	r.AddPrein(string(scripts["preinst"]))
	r.AddPostin(string(scripts["postinst"]))
	r.AddPreun(string(scripts["prerm"]))
	r.AddPostun(string(scripts["postrm"]))
	var out bytes.Buffer
	err = r.Write(&out)
	return out.Bytes(), err
}
