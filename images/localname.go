package images

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
)

// SharedKey identifies the directory to builders. They find the files again that they have of it,
// and get only the changes. Other directories have other keys, also those of other projects.
func (c *Context) SharedKey() string {
	h := sha256.Sum256([]byte(c.Dir))
	return "clusterform-" + hex.EncodeToString(h[:12])
}

// LocalName is what the files are called between us and the builder: the same in
// every checkout.
func (c *Context) LocalName() string {
	h := sha256.Sum256([]byte(c.Scope + "\n" + c.Name + "\n" + strings.Join(c.Ignored(), "\n")))
	if c.Named { // its files have other modes
		return "named-" + hex.EncodeToString(h[:6])
	}
	return "context-" + hex.EncodeToString(h[:6])
}

// Ignored are the patterns of everything that is left out.
func (c *Context) Ignored() []string { return slices.Concat(c.Ignore, c.Made) }

// String names the directory in a sentence.
func (c *Context) String() string {
	if c.Name == "." {
		return "the directory of the configuration"
	}
	return "the directory " + c.Name
}
