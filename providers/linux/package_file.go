package linux

import (
	"archive/tar"
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path"
	"path/filepath"
	"strings"

	"pault.ag/go/debian/deb"

	"github.com/clusterform/clusterform/plan/codec"
)

// PackageMeta is what a package file says about itself; Version is as the
// package manager writes it once it is installed.
type PackageMeta struct {
	Name, Version, Arch string
	// Control is the text of the control file of a .deb, "" for an .rpm.
	Control string
	// Contents is the digest that steps.PackageFact.Contents has once this file is installed; ""
	// if the file doesn't tell.
	Contents string
}

// ReadPackageFile reads a .deb or .rpm file on the workstation: its metadata, and of a .deb also
// its configuration files.
func ReadPackageFile(file string) (PackageMeta, error) {
	f, err := os.Open(file)
	if err != nil {
		return PackageMeta{}, unreadable(file, err)
	}
	defer f.Close()
	return ReadPackage(f, file)
}

// ReadPackage is ReadPackageFile for a file that is open. Its name says what it is.
func ReadPackage(f io.ReaderAt, file string) (m PackageMeta, err error) {
	if strings.HasSuffix(file, ".rpm") {
		m, err = readRPM(bufio.NewReader(io.NewSectionReader(f, 0, math.MaxInt64)))
	} else {
		m, err = readDeb(f)
	}
	if err == nil && (m.Name == "" || m.Version == "") {
		err = errors.New("it has no package name or version")
	}
	if err != nil {
		return m, fmt.Errorf("%s isn't a readable package: %w", filepath.Base(file), err)
	}
	return m, nil
}

var errCutOff = errors.New("it is cut off. Copy or download it again")

// readDeb reads the control file in the control member (deb(5)), and what Contents is made of.
func readDeb(f io.ReaderAt) (PackageMeta, error) {
	files, err := debMember(f, "control.tar")
	if err != nil {
		return PackageMeta{}, err
	}
	if _, err := debMember(f, "data.tar"); errors.Is(err, errCutOff) {
		return PackageMeta{}, err
	}
	parts := map[string][]byte{}
	for {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			parts[path.Clean(h.Name)], err = io.ReadAll(io.LimitReader(files, rpmMost))
		}
		if err != nil {
			return PackageMeta{}, fmt.Errorf("its control member is damaged: %w", err)
		}
	}
	if parts["control"] == nil {
		return PackageMeta{}, errors.New("it has no control file")
	}
	m := PackageMeta{Control: strings.TrimSuffix(string(parts["control"]), "\n") + "\n"}
	for fields := range codec.Stanzas(strings.NewReader(m.Control)) { // the caller misses the name of a damaged one
		m.Name, m.Version, m.Arch = fields["package"], fields["version"], fields["architecture"]
		break
	}
	m.Contents = debContents(parts, f)
	return m, nil
}

// debMember returns the archive that is the member with that prefix.
func debMember(f io.ReaderAt, prefix string) (*tar.Reader, error) {
	plain, err := plainMember(f, prefix)
	if err != nil {
		return nil, err
	}
	return tar.NewReader(io.LimitReader(plain, contentMost)), nil
}

// plainMember is debMember without a limit, before the archive is read.
func plainMember(f io.ReaderAt, prefix string) (io.Reader, error) {
	members, err := deb.LoadAr(f)
	if err != nil {
		return nil, errors.New("it doesn't start like a Debian package")
	}
	for {
		switch m, err := members.Next(); {
		case errors.Is(err, io.EOF):
			return nil, fmt.Errorf("it has no %s", prefix)
		case err != nil, m.Size < 0:
			return nil, errors.New("a header is damaged")
		case !isWhole(m):
			return nil, errCutOff
		case strings.HasPrefix(m.Name, prefix):
			return codec.Decompress(m.Data)
		}
	}
}

func isWhole(m *deb.ArEntry) bool {
	n, _ := m.Data.ReadAt(make([]byte, 1), m.Size-1)
	return n == 1 || m.Size == 0
}

// The tags of an RPM header that name the package (rpm's lib/rpmtag.h).
const (
	rpmName, rpmVersion, rpmRelease, rpmEpoch, rpmArch = 1000, 1001, 1002, 1003, 1022
	rpmInt32                                           = 4
	// rpmMost is more than any header holds: a damaged length must not be
	// believed.
	rpmMost = 64 << 20
)

// readRPM reads the main header, after the lead of 96 bytes and the header of
// signatures, which is padded to 8 bytes.
func readRPM(r io.Reader) (PackageMeta, error) {
	lead := make([]byte, 96)
	if _, err := io.ReadFull(r, lead); err != nil || !bytes.HasPrefix(lead, []byte{0xed, 0xab, 0xee, 0xdb}) {
		return PackageMeta{}, errors.New("it doesn't start like an RPM")
	}
	_, n, err := rpmHeader(r)
	if err != nil {
		return PackageMeta{}, err
	}
	if _, err := io.CopyN(io.Discard, r, int64((8-n%8)%8)); err != nil {
		return PackageMeta{}, err
	}
	tags, _, err := rpmHeader(r)
	if err != nil {
		return PackageMeta{}, err
	}
	first := func(tag uint32) string { return strings.Join(tags[tag][:min(1, len(tags[tag]))], "") }
	m := PackageMeta{Name: first(rpmName), Version: first(rpmVersion) + "-" + first(rpmRelease), Arch: first(rpmArch), Contents: rpmContents(tags)}
	if e := first(rpmEpoch); e != "" && e != "0" {
		m.Version = e + ":" + m.Version
	}
	return m, nil
}

// rpmHeader returns the strings of each tag, or its first number, and the length of the data.
func rpmHeader(r io.Reader) (map[uint32][]string, int, error) {
	intro := make([]byte, 16)
	if _, err := io.ReadFull(r, intro); err != nil || !bytes.HasPrefix(intro, []byte{0x8e, 0xad, 0xe8}) {
		return nil, 0, errors.New("a header is damaged")
	}
	count, size := int(binary.BigEndian.Uint32(intro[8:])), int(binary.BigEndian.Uint32(intro[12:]))
	if count < 0 || size < 0 || count*16+size > rpmMost {
		return nil, 0, errors.New("a header is damaged")
	}
	buf := make([]byte, count*16+size)
	if _, err := io.ReadFull(r, buf); err != nil {
		return nil, 0, errors.New("it is truncated")
	}
	data, tags := buf[count*16:], map[uint32][]string{}
	for i := range count {
		e := buf[i*16:]
		tag, kind, at := binary.BigEndian.Uint32(e), binary.BigEndian.Uint32(e[4:]), int(binary.BigEndian.Uint32(e[8:]))
		switch {
		case at < 0 || at >= len(data):
		case kind == rpmInt32 && at+4 <= len(data):
			tags[tag] = []string{fmt.Sprint(binary.BigEndian.Uint32(data[at:]))}
		case kind == 6 || kind == 8 || kind == 9: // strings
			rest := data[at:]
			for n := binary.BigEndian.Uint32(e[12:]); n > 0 && len(rest) > 0; n-- {
				var s []byte
				s, rest, _ = bytes.Cut(rest, []byte{0})
				tags[tag] = append(tags[tag], string(s))
			}
		}
	}
	return tags, size, nil
}
