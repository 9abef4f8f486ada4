// Package inspect reads the copy of a store as its server would, and says whether all data loads. It has a file
// for each format, needs no configuration, and writes nothing. Start reading at Copy.
package inspect

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
)

// Report is what a copy contains.
type Report struct {
	// Checked says what was checked, "" if the format is unknown.
	Checked string
	// Damage says why a server wouldn't load all data.
	Damage error
	// Doubt is a sentence about data that may be missing.
	Doubt string
	// IDs is nil unless the copy is of ZooKeeper.
	IDs IDs
}

// format reads the files of one copy, in any order.
type format interface {
	file(name string, size int64, content io.Reader)
	// report judges them together. The copy must reach the transaction last, unless that is 0.
	report(last uint64) Report
}

// formats are known by the first directory of a copy.
var formats = map[string]func() format{
	"data/":   func() format { return &zooKeeper{ids: IDs{}} },
	"log/":    func() format { return newRegistry() },
	"swarm/":  func() format { return &raft{} },
	"member/": func() format { return &etcd{damage: errors.New("it has no snapshot")} },
}

type unknown struct{}

func (unknown) file(string, int64, io.Reader) {}
func (unknown) report(uint64) Report          { return Report{} }

// Copy reads a tar archive with gzip. Errors are those of the archive: root unpacks it on hosts, so it may contain
// only directories and regular files, and no path may lead out of it.
func Copy(content io.Reader, last uint64) (Report, error) { return read(content, last, formats) }

func read(content io.Reader, last uint64, formats map[string]func() format) (Report, error) {
	unzipped, err := gzip.NewReader(content)
	if err != nil {
		return Report{}, err
	}
	archive := tar.NewReader(unzipped)
	var data format = unknown{}
	files := 0
	for first := true; ; first = false {
		h, err := archive.Next()
		switch {
		case err == io.EOF:
			_, err = io.Copy(io.Discard, unzipped) // gzip's checksum is at its end
			if files == 0 {
				return Report{Damage: errors.New("the copy is empty")}, err
			}
			return data.report(last), err
		case err != nil:
			return Report{}, err
		case !fs.ValidPath(strings.TrimSuffix(h.Name, "/")):
			return Report{}, fmt.Errorf("the path %q leads out of the copy", h.Name)
		case h.Typeflag == tar.TypeReg && h.Mode&0o6000 == 0:
			files++
			data.file(h.Name, h.Size, archive)
		case h.Typeflag != tar.TypeDir:
			return Report{}, fmt.Errorf("%q isn't a plain file or directory", h.Name)
		case first && formats[h.Name] != nil:
			data = formats[h.Name]()
		}
	}
}

// onlyZeros reports whether the rest of a log is the space that its server has reserved.
func onlyZeros(r io.Reader) bool {
	buffer := make([]byte, 64<<10)
	for {
		n, err := r.Read(buffer)
		for _, b := range buffer[:n] {
			if b != 0 {
				return false
			}
		}
		if err != nil {
			return true
		}
	}
}

// largestRecord is far above what servers accept. A longer record has a damaged length.
const largestRecord = 256 << 20

func damagedAt(name string, offset int64) error {
	return fmt.Errorf("%s has a damaged record at byte %d", name, offset)
}

func wrongSum(name string) error { return fmt.Errorf("%s doesn't match its checksum", name) }
