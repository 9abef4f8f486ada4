// Package bundle keeps everything that hosts and builds would download in one file, for networks
// without internet access.
//
// The file is a tar archive with an OCI layout: blobs named by their SHA-256 digests, and an
// index with a manifest for each configuration, whose layers are what it needs. Other tools can
// read it. Maker collects the content on a machine with internet access. Open reads the file on
// one without, and Content.Lane gives a host what it would download: operations stay the same,
// only their content comes another way.
//
// This package doesn't know how hosts are reached, nor what a configuration is. Package apt below
// it reads package repositories. Start reading at Item, then Maker and Content.Lane.
package bundle

import (
	"cmp"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// Kind says what an item is for.
type Kind string

const (
	Package  Kind = "package"  // of a package manager
	Index    Kind = "index"    // a file of a repository that lists its packages
	Download Kind = "download" // a file that hosts download by URL
	Module   Kind = "module"   // a module of the configuration, as fetch.Used.Pack writes it
	Program  Kind = "program"  // clusterform itself
	Picture  Kind = "image"    // a container image; see Image
)

// Item is one piece of content in a bundle, with what it is known by.
type Item struct {
	Kind    Kind
	Name    string // for people: the name of a package, a URL without credentials
	Version string // of a package; the pin of a module; the ID of a program for hosts
	System  string // kind of host that it is for (SystemFact.Kind); "" for any
	URL     string // where package managers ask for it, without credentials
	Digest  string // SHA-256, hex
	Size    int64
}

// Image is a container image in a bundle: a manifest of its own, which other tools find too.
type Image struct {
	Name string // the reference that it is delivered to, or its address
	Note string // what the one who added it must know of it
	ocispec.Descriptor
}

const (
	// artifact is the type of the manifests that list items.
	artifact = "application/vnd.clusterform.bundle.v1"
	mark     = "io.clusterform.bundle."
	anything = "application/octet-stream"
)

// descriptor is an item as a layer of its manifest.
func (it Item) descriptor() ocispec.Descriptor {
	notes := map[string]string{mark + "kind": string(it.Kind)}
	for key, v := range map[string]string{"name": it.Name, "version": it.Version, "system": it.System, "url": it.URL} {
		if v != "" {
			notes[mark+key] = v
		}
	}
	media := anything
	if it.Kind == Package {
		media = "application/vnd.debian.binary-package"
	}
	return ocispec.Descriptor{MediaType: media, Digest: digest.NewDigestFromEncoded(digest.SHA256, it.Digest), Size: it.Size, Annotations: notes}
}

func itemOf(d ocispec.Descriptor) Item {
	note := func(key string) string { return d.Annotations[mark+key] }
	return Item{Kind: Kind(note("kind")), Name: note("name"), Version: note("version"), System: note("system"), URL: note("url"),
		Digest: d.Digest.Encoded(), Size: d.Size}
}

// Compare orders items so that the same content gives the same file.
func Compare(a, b Item) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.System, b.System), cmp.Compare(a.Name, b.Name),
		cmp.Compare(a.Version, b.Version), cmp.Compare(a.URL, b.URL), cmp.Compare(a.Digest, b.Digest))
}
