package providers

import (
	"cmp"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base32"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
)

// ShortestSecret is the least length of a configuration's secret. Whoever has one login can test guesses against it.
const ShortestSecret = 32

// AddSecret is the remedy for a configuration without a secret.
const AddSecret = `Add clusterform { secret = var.secret } and variable "secret" { sensitive = true }, and run ` +
	"clusterform init."

// Key is the configuration's secret, bound to one cluster. Its logins and its CA are derived from it, so they are
// stored nowhere but on the hosts that need them. A change of the derivation would lock every cluster out.
type Key struct {
	// Seed is public, and separates clusters that have the same secret.
	Seed   string
	secret secret.Text
	hide   *secret.Set
}

// Key returns the key for a seed; nil if the configuration names no secret.
func (w *World) Key(seed string) *Key {
	if !w.Secret.IsSet() {
		return nil
	}
	return &Key{seed, w.Secret, w.Secrets}
}

// Key returns the key of a block; nil if the block is open, or if the configuration names no secret.
func (in *Instance) Key(open Attr[bool]) *Key {
	if open.V {
		return nil
	}
	seed := in.World.Name + "/" + string(in.Addr)
	if in.World.Disposable { // throw-away hosts get no login of the real cluster
		seed = "test/" + seed
	}
	return in.World.Key(cmp.Or(in.World.Seeds[in.Addr], seed))
}

// Bytes derives 32 bytes with HKDF (RFC 5869).
func (k *Key) Bytes(purpose string) []byte {
	derived, err := hkdf.Key(sha256.New, []byte(k.secret.Reveal()), []byte(k.Seed), "clusterform "+purpose, sha256.Size)
	if err != nil {
		panic("providers: " + err.Error()) // only other lengths fail
	}
	return derived
}

// Word derives 32 lower-case letters and digits, which need no quoting in any URL or file.
func (k *Key) Word(purpose string) string {
	return strings.ToLower(base32.StdEncoding.EncodeToString(k.Bytes(purpose)[:20]))
}

// Password derives a Word that all output hides.
func (k *Key) Password(purpose string) secret.Text {
	password := secret.New(k.Word("password " + purpose))
	k.hide.Add(password)
	return password
}

// Login is what an operator needs to use a server.
type Login struct {
	Block    plan.Addr
	Server   string // a URL, or the address as its clients write it
	User     string
	Password secret.Text
	CA       string // PEM; "" if it isn't known here, or if the server has no TLS
}

// Defaulted returns the attribute with a value that counts as set, unless the user has set it. It has no place.
func Defaulted[T any](a Attr[T], value T) Attr[T] {
	if !a.Set {
		a.V, a.Set = value, true
	}
	return a
}
