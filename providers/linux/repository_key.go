package linux

import (
	"bufio"
	"strings"

	"github.com/ProtonMail/go-crypto/openpgp/armor"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/providers"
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

// KeyDownload has the attributes of a signing key that hosts download.
type KeyDownload struct {
	KeyURL         providers.Attr[string] `cf:"key_url" reaches:"url" doc:"URL that the hosts download the signing key from"`
	KeyFingerprint providers.Attr[string] `cf:"key_fingerprint" doc:"fingerprint of the key at key_url, as gpg --show-keys prints it; if the vendor extends the key, patch and apply renew it"`
	KeySHA256      providers.Attr[string] `cf:"key_sha256" doc:"digest of the file at key_url, instead of key_fingerprint"`
}

var fingerprint = lazy.Compile(`^([0-9A-F]{40}|[0-9A-F]{64})$`)

// SetIn gives a repository the key. base is the path of its file, and suffix tells the format of the download.
func (k KeyDownload) SetIn(s *Repository, base, suffix string) diag.List {
	s.KeyURL, s.KeyPath, s.KeyDigest = k.KeyURL.V, base+suffix, strings.ToLower(k.KeySHA256.V)
	switch {
	case k.KeyFingerprint.Set && k.KeySHA256.Set:
		return diag.Errorf(k.KeySHA256.At, "Fingerprint and digest of one key",
			"key_fingerprint and key_sha256 are mutually exclusive. Remove key_sha256.")
	case k.KeySHA256.Set:
		return CheckDigest(k.KeySHA256)
	}
	s.KeyPath, s.KeyFingerprint = base+".gpg", strings.ToUpper(strings.Join(strings.Fields(k.KeyFingerprint.V), ""))
	if !fingerprint.MatchString(s.KeyFingerprint) {
		return diag.Errorf(k.KeyFingerprint.Place(k.KeyURL.At), "Signing key without a valid fingerprint",
			"A downloaded key needs key_fingerprint, with 40 hexadecimal digits. Show it, and compare it with the one "+
				"that the vendor states:\n  curl -fsSL %s | gpg --show-keys", steps.PlainURL(k.KeyURL.V))
	}
	return nil
}
