// Package fetch describes the files that a task gets before it starts, by the rules of Mesos' fetcher
// (src/launcher/fetcher.cpp). It must import only the standard library.
package fetch

import (
	"cmp"
	"net/url"
	"path"
	"strings"
)

// File is one file for the working directory of a task.
type File struct {
	// URI is a URL, or an absolute path on the task's host.
	URI string `json:"uri"`
	// Path is relative to the working directory; default: the file name in URI.
	Path string `json:"path,omitempty"`
	// Extract unpacks an archive into the working directory, unless the file is Executable.
	Extract    bool `json:"extract,omitempty"`
	Executable bool `json:"executable,omitempty"`
}

// HostFiles is the directory below which a container has the files of its host.
const HostFiles = "/.clusterform/host"

// Authorities is the directory of a host with the certificates that it trusts.
const Authorities = "/etc/ssl/certs"

// OnHost returns the path of a file on the host, and "" for one that is downloaded.
func (f File) OnHost() string {
	if p := strings.TrimPrefix(f.URI, "file://"); path.IsAbs(p) {
		return path.Clean(p)
	}
	return ""
}

// Name returns the path in the working directory, "" if the URI has no file name.
func (f File) Name() string {
	name := f.OnHost()
	if u, err := url.Parse(f.URI); name == "" && err == nil {
		name = u.Path
	}
	if strings.Trim(name, "/.") == "" {
		return f.Path
	}
	return cmp.Or(f.Path, path.Base(name))
}

// Format is a kind of archive.
type Format int

const (
	Plain Format = iota
	Tar
	TarGzip
	TarBzip2
	TarXZ
	Zip
	Gzip // one file
)

var endings = []struct {
	text   string
	format Format
}{
	{".tar", Tar}, {".tgz", TarGzip}, {".tar.gz", TarGzip}, {".tbz2", TarBzip2}, {".tar.bz2", TarBzip2},
	{".txz", TarXZ}, {".tar.xz", TarXZ}, {".zip", Zip}, {".gz", Gzip},
}

// Format returns how the file is unpacked.
func (f File) Format() Format {
	for _, e := range endings {
		if f.Extract && !f.Executable && strings.HasSuffix(f.Name(), e.text) {
			return e.format
		}
	}
	return Plain
}

// Unzipped returns the name of the file that the format Gzip holds.
func (f File) Unzipped() string { return strings.TrimSuffix(path.Base(f.Name()), ".gz") }
