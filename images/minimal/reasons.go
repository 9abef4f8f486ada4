package minimal

import (
	"archive/tar"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path"
	"strconv"
	"strings"
)

// ReasonsDir has one file for each take step of an image, with its Reasons as JSON.
const ReasonsDir = "/.clusterform/taken"

// RemovedFile has the Reasons for which a shrink block removed files.
const RemovedFile = "/.clusterform/removed.json"

// OfPackage separates such a reason from the name of the file's package, if that was removed whole.
const OfPackage = ", package "

// ReasonsFile is the path of the reasons of a step that makes this many layers. It is in the last one.
func ReasonsFile(text []byte, layers int) string {
	sum := sha256.Sum256(text)
	return fmt.Sprintf("%s/%x-%d.json", ReasonsDir, sum[:6], layers)
}

// layersOf returns the number of layers in the name of such a file; without a number, it is one.
func layersOf(name string) int {
	_, count, _ := strings.Cut(strings.TrimSuffix(name, ".json"), "-")
	n, _ := strconv.Atoi(count)
	return max(n, 1)
}

// Reasons say why a step took files, by path. A path without an entry has the reason of the
// closest directory above it.
type Reasons map[string]string

// Of returns the reason for a path, "" if there is none.
func (r Reasons) Of(file string) string {
	for ; file != "/"; file = path.Dir(file) {
		if why, ok := r[file]; ok {
			return why
		}
	}
	return ""
}

// File is a file or a link of the finished file system.
type File struct {
	Path  string `json:"path"`
	Link  string `json:"link,omitempty"`
	Size  int64  `json:"size"`
	Layer int    `json:"layer"`
	// Why is the reason of the take step, or else the step that made the layer.
	Why string `json:"why"`
}

// files lists the files and links of the image.
func (t *tree) files() []File {
	byLayer := map[int]Reasons{}
	if dir, _ := t.lookup(ReasonsDir, true); dir != nil {
		for _, n := range dir.children {
			var r Reasons
			if n.content != nil && json.Unmarshal(n.content.text, &r) == nil && r != nil {
				r[n.path()] = "the reasons in this list"
				for below := range min(layersOf(n.name), n.layer) {
					byLayer[n.layer-below] = r
				}
			}
		}
	}
	var out []File
	t.root.walk(func(p string, n *node) {
		if n.typ == tar.TypeDir {
			return
		}
		f := File{Path: p, Link: n.link, Size: n.bytes(), Layer: n.layer, Why: byLayer[n.layer].Of(p)}
		switch layer := t.layers[n.layer-1]; {
		case f.Why != "":
		case layer.Base:
			f.Why = "part of the base image"
		default:
			f.Why = layer.CreatedBy
		}
		out = append(out, f)
	})
	return out
}
