package view

import (
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/steps/bundle"
)

// BundleItem is a piece of content in a bundle.
type BundleItem bundle.Item

// BundleItems are several.
func BundleItems(items []bundle.Item) (out []BundleItem) {
	for _, it := range items {
		out = append(out, BundleItem(it))
	}
	return out
}

func (i BundleItem) object() map[string]any {
	return map[string]any{"type": "bundle_item", "kind": string(i.Kind), "name": i.Name, "version": i.Version, "system": i.System, "url": i.URL, "sha256": i.Digest, "bytes": i.Size}
}

func (i BundleItem) cells() []string {
	version := i.Version
	if i.Kind == bundle.Module || i.Kind == bundle.Download { // a digest
		version = version[:min(12, len(version))]
	}
	return []string{string(i.Kind), oneLine(i.Name), oneLine(version), i.System, codec.Size(i.Size)}
}
