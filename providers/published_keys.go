package providers

import (
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
)

// publishedKeys are the digests of the public keys whose private keys are, or were, in the examples.
var publishedKeys = []string{
	"d3aac86b28257936c9312b038b8f72794e421aa7f60f6c500d4dc48d0889fed6",
	"c2312b8f6bf9b0b5bff43952c5386481c9e34b58ad08f187ea39997a1dba7fee",
}

// WarnOfPublishedKeys checks the arguments of a block and of its nested blocks.
func (b Body) WarnOfPublishedKeys() (ds diag.List) {
	for _, name := range slices.Sorted(maps.Keys(b.Attrs)) {
		ds = append(ds, WarnOfPublishedKey(b.Attrs[name].At, textsIn(b.Attrs[name].Value)...)...)
	}
	for _, nested := range b.Blocks {
		ds = append(ds, nested.Body.WarnOfPublishedKeys()...)
	}
	return ds
}

// WarnOfPublishedKey checks the texts that an argument has, or names.
func WarnOfPublishedKey(at diag.Range, texts ...string) diag.List {
	if !slices.ContainsFunc(texts, containsPublishedKey) {
		return nil
	}
	return diag.Advisef(at, "Private key is public", "This key is published with the examples of clusterform, so "+
		"anybody can pose as its owner. Replace the key and its certificate; "+
		"clusterform init -from=tls DIR writes a new pair.")
}

// textsIn returns a string, or the strings of a map, such as the certificates of a proxy.
func textsIn(v cty.Value) (texts []string) {
	v, _ = v.Unmark()
	switch t := v.Type(); {
	case v.IsNull() || !v.IsKnown():
	case t == cty.String:
		return []string{v.AsString()}
	case t.IsMapType() || t.IsObjectType():
		for _, element := range v.Elements() {
			if element.Type() == cty.String {
				texts = append(texts, textsIn(element)...)
			}
		}
	}
	return texts
}

func containsPublishedKey(text string) bool {
	if !strings.Contains(text, "PRIVATE KEY-----") {
		return false
	}
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if slices.Contains(publishedKeys, publicDigest(block.Bytes)) {
			return true
		}
	}
	return false
}

// publicDigest is "" for anything but a private key. The published keys are elliptic, and these have two encodings.
func publicDigest(der []byte) string {
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		key, err = x509.ParseECPrivateKey(der)
	}
	signer, isSigner := key.(crypto.Signer)
	if err != nil || !isSigner {
		return ""
	}
	public, err := x509.MarshalPKIXPublicKey(signer.Public())
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(public))
}
