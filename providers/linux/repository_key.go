package linux

import (
	"bufio"
	"strings"

	"github.com/ProtonMail/go-crypto/openpgp/armor"

	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/steps"
)

// AptKey returns the file of a repository's signing key: base, with a suffix for its format.
// apt reads armoured (text) keys only since 1.4 (apt-key(8)), and Ubuntu 16.04 has an older
// version, so such a key is converted to binary here.
func AptKey(base, text string) *File {
	if b := unarmoured(text); b != nil {
		return &File{Path: base + ".gpg", Content: b, Parents: true}
	}
	return &File{Path: base + ".asc", Content: []byte(text), Parents: true}
}

// aptKeyFile is the same for a file on the workstation.
func aptKeyFile(base string, up *steps.Upload, name string) *File {
	if up != nil && up.Size < 1<<20 {
		if text, err := limits.ReadSmall(up.Local); err == nil {
			if b := unarmoured(string(text)); b != nil {
				return &File{Path: base + ".gpg", Content: b, Parents: true}
			}
		}
	}
	return &File{Path: base + keySuffix(name), Source: up, Parents: true}
}

// unarmoured returns the keys of an armoured text in binary form; nil if the text isn't one.
func unarmoured(text string) []byte {
	var out []byte
	for in := bufio.NewReader(strings.NewReader(text)); ; {
		block, err := armor.Decode(in)
		if err != nil {
			return out
		}
		key, err := limits.ReadAll(block.Body)
		if err != nil || block.Type != "PGP PUBLIC KEY BLOCK" {
			return nil
		}
		out = append(out, key...)
	}
}
