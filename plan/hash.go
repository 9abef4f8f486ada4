package plan

import (
	"crypto/sha256"
	"encoding/hex"
)

// Hash returns the SHA-256 in hexadecimal.
func Hash(b []byte) string {
	h := sha256.Sum256(b)
	var text [2 * sha256.Size]byte
	hex.Encode(text[:], h[:])
	return string(text[:])
}
