package functions

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"hash"
	"unicode/utf8"

	"github.com/google/uuid"
	"github.com/klauspost/compress/gzip"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
)

var (
	base64EncodeFunc = text("string", func(a []string) (string, error) {
		return base64.StdEncoding.EncodeToString([]byte(a[0])), nil
	})
	base64DecodeFunc = text("string", func(a []string) (string, error) {
		b, err := base64.StdEncoding.DecodeString(a[0])
		switch {
		case err != nil:
			return "", function.NewArgErrorf(0, "it isn't valid base64")
		case !utf8.Valid(b):
			return "", function.NewArgErrorf(0, "it doesn't decode to UTF-8 text, and strings are always text")
		case cty.NormalizeString(string(b)) != string(b):
			return "", function.NewArgErrorf(0, "it decodes to characters that HCL normalizes, such as combining "+
				"accents; content_base64 of a file block keeps the bytes")
		}
		return string(b), nil
	})
	base64GzipFunc = text("string", func(a []string) (string, error) {
		var b bytes.Buffer
		// Go's own compressor would make the result depend on the Go that built clusterform.
		z := gzip.NewWriter(&b)
		_, err := z.Write([]byte(a[0]))
		err = cmp.Or(err, z.Close())
		return base64.StdEncoding.EncodeToString(b.Bytes()), err
	})
	uuidV5Func = text("namespace name", func(a []string) (string, error) {
		space, named := map[string]uuid.UUID{"dns": uuid.NameSpaceDNS, "url": uuid.NameSpaceURL,
			"oid": uuid.NameSpaceOID, "x500": uuid.NameSpaceX500}[a[0]]
		if !named && space.UnmarshalText([]byte(a[0])) != nil {
			return "", function.NewArgErrorf(0, "must be a UUID, dns, url, oid or x500")
		}
		return uuid.NewSHA1(space, []byte(a[1])).String(), nil
	})
)

// addHashes adds each hash of a text and of a file, in hex and in base64.
func addHashes(t map[string]function.Function, e Env) {
	add := func(name string, hash func() hash.Hash, encode func([]byte) string) {
		t[name] = text("string", func(a []string) (string, error) {
			h := hash()
			h.Write([]byte(a[0]))
			return encode(h.Sum(nil)), nil
		})
		t["file"+name] = text("path", func(a []string) (string, error) {
			sum, err := e.digest(a[0], name, hash())
			return encode(sum), err
		})
	}
	add("md5", md5.New, hex.EncodeToString)
	add("sha1", sha1.New, hex.EncodeToString)
	add("sha256", sha256.New, hex.EncodeToString)
	add("sha512", sha512.New, hex.EncodeToString)
	add("base64sha256", sha256.New, base64.StdEncoding.EncodeToString)
	add("base64sha512", sha512.New, base64.StdEncoding.EncodeToString)
}
