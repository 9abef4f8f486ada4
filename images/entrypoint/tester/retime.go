//go:build linux

package main

import (
	"encoding/binary"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// retime has Python's compiled modules below a directory record the time that their sources will get. Python ignores
// one with another time, so those that are stale already are removed. Source: PEP 552.
func retime(root string, seconds uint32) error {
	return filepath.WalkDir(root, func(file string, d fs.DirEntry, err error) error {
		dir := filepath.Dir(file)
		if err != nil || !d.Type().IsRegular() || filepath.Ext(file) != ".pyc" || filepath.Base(dir) != "__pycache__" {
			return err
		}
		content, err := os.ReadFile(file)
		if err != nil || len(content) < 12 {
			return err
		}
		const firstWithFlags = 3392 // the magic number of Python 3.7
		recorded := content[4:]
		if binary.LittleEndian.Uint16(content) >= firstWithFlags {
			if recorded = content[8:]; content[4] != 0 {
				return nil // it records a hash
			}
		}
		module, _, _ := strings.Cut(d.Name(), ".")
		source, err := os.Lstat(filepath.Join(dir, "..", module+".py"))
		if err != nil || binary.LittleEndian.Uint32(recorded) != uint32(source.ModTime().Unix()) {
			return os.Remove(file)
		}
		binary.LittleEndian.PutUint32(recorded, seconds)
		return os.WriteFile(file, content, 0)
	})
}
