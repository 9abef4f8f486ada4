// Package image is the provider of images: the blocks image and builder.
//
// It owns what the blocks may contain, their translation into recipes, and the
// decision whether an image is to be built (Image.Diff). How a recipe becomes a
// graph is in images, how that is built in images/buildkit, which this package must
// not import. Start reading at Provider, then expand.go and spec.go.
package image

import (
	"github.com/clusterform/clusterform/providers"
)

// Provider returns the provider of images.
func Provider() providers.Provider {
	return providers.Provider{
		Name:   "image",
		Settle: settle,
		Blocks: []providers.Block{
			providers.Define("image", "A container image, built in stages by BuildKit",
				false, expand).Exporting(map[string]string{
				"name":   "the label",
				"tag":    "the image's first tag; null if there are no tags",
				"format": "format of the manifest",
				"digest": "digest of the built image",
				"ref":    "reference with the digest, to run the image",
			}),
			providers.Define("builder", "A BuildKit daemon that builds images", false, expandBuilder),
		},
	}
}
