package linux

import (
	"bytes"
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/packet"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps"
)

// A vendor extends its key by publishing it again. That changes the digest of the file, but not the fingerprint of the
// key. A host downloads such a key as a fact, so that the diff can check it and write nothing but this key.

// renewalPeriod is the time before its expiry in which plans look for an extended key, and doctor warns.
const renewalPeriod = 60 * 24 * time.Hour

// never is the expiry of a key that has none.
var never = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// publicKey is one primary key with its subkeys and signatures.
type publicKey struct {
	fingerprint string
	packets     []byte
	expires     time.Time
}

// publicKeys returns the valid keys of a file, armoured or binary.
func publicKeys(file []byte) (keys []publicKey) {
	if binary := unarmoured(string(file)); binary != nil {
		file = binary
	}
	var parts []*bytes.Buffer
	for packets := packet.NewOpaqueReader(bytes.NewReader(file)); ; {
		p, err := packets.Next()
		if err != nil {
			break
		}
		if p.Tag == tagPublicKey {
			parts = append(parts, &bytes.Buffer{})
		}
		if len(parts) > 0 && slices.Contains(tagsOfKey, p.Tag) {
			_ = p.Serialize(parts[len(parts)-1]) // to memory
		}
	}
	for _, part := range parts {
		if e, err := openpgp.ReadEntity(packet.NewReader(bytes.NewReader(part.Bytes()))); err == nil {
			keys = append(keys, publicKey{fmt.Sprintf("%X", e.PrimaryKey.Fingerprint), part.Bytes(), expiryOf(e)})
		}
	}
	return keys
}

// The packets of a public key are the primary key, signatures, user ids and subkeys (RFC 9580, 5 and 10.1).
const tagPublicKey = 6

var tagsOfKey = []uint8{tagPublicKey, 2, 13, 14, 17}

// expiryOf returns the time at which a key, or the last of its subkeys for signing, expires.
func expiryOf(e *openpgp.Entity) time.Time {
	end := func(key *packet.PublicKey, s *packet.Signature) time.Time {
		if s == nil || s.KeyLifetimeSecs == nil || *s.KeyLifetimeSecs == 0 {
			return never
		}
		return key.CreationTime.Add(time.Duration(*s.KeyLifetimeSecs) * time.Second).UTC()
	}
	self, _ := e.PrimarySelfSignature()
	var subkeys []time.Time
	for _, s := range e.Subkeys {
		if s.Sig.FlagSign {
			subkeys = append(subkeys, end(s.PublicKey, s.Sig))
		}
	}
	primary := end(e.PrimaryKey, self)
	if subkeys == nil {
		return primary
	}
	return slices.MinFunc([]time.Time{primary, slices.MaxFunc(subkeys, time.Time.Compare)}, time.Time.Compare)
}

func (k publicKey) expiry() string {
	switch {
	case k.packets == nil:
		return ""
	case k.expires.Equal(never):
		return "never"
	}
	return k.expires.Format(time.DateOnly)
}

func askKey(path string) steps.File { return steps.File{Path: path, Content: 1 << 20} }

// vendorKey is the key at a URL that has a certain fingerprint.
type vendorKey struct{ url, path, fingerprint string }

func (s Repository) vendorKey() vendorKey { return vendorKey{s.KeyURL, s.KeyPath, s.KeyFingerprint} }

func (k vendorKey) Queries() []plan.Query { return []plan.Query{askKey(k.path), steps.Clock{}} }
func (k vendorKey) Claim() plan.Claim     { return File{Path: k.path}.Claim() }

// among returns the key from a file; its packets are nil if the file lacks it.
func (k vendorKey) among(file []byte) publicKey {
	for _, key := range publicKeys(file) {
		if key.fingerprint == k.fingerprint {
			return key
		}
	}
	return publicKey{}
}

func (k vendorKey) Diff(in plan.Input) plan.Change {
	have, _ := askKey(k.path).In(in.Facts)
	clock, _ := steps.Clock{}.In(in.Facts)
	old := k.among(have.Content)
	if bytes.Equal(old.packets, have.Content) && old.expires.After(clock.Now.Add(renewalPeriod)) {
		return plan.NoChange()
	}
	f, answered := in.Ask(in.Lane, steps.Published(k.url))
	switch {
	case answered:
		return k.renewal(f)
	case have.Kind == steps.Regular: // it was just written
		return plan.NoChange()
	}
	return unread()
}

// renewal gives a host the published key. A host keeps its own if that lasts longer, or if there is no other.
func (k vendorKey) renewal(f plan.Facts) (c plan.Change) {
	have, _ := askKey(k.path).In(f)
	clock, _ := steps.Clock{}.In(f)
	download, _ := steps.Published(k.url).In(f)
	old, key := k.among(have.Content), k.among(download.Stdout)
	why := k.unusable(download)
	switch {
	case why != "" && old.packets == nil:
		c = problem("The host can't get the declared signing key: " + why + ".")
		c.Action = plan.Create // so that its packages aren't reported as missing
		return c
	case why != "":
		c.Notes, key = []string{"its signing key can't be renewed: " + why}, old
	case key.expires.Before(old.expires):
		key = old
	}
	if key.packets != nil && key.expires.Before(clock.Now) {
		c.Notes = append(c.Notes, "its signing key expired on "+key.expiry()+", so apt rejects the repository. "+
			"Ask its vendor for an extended key")
	}
	if c.Action = plan.None; have.Kind == steps.Regular && bytes.Equal(key.packets, have.Content) {
		return c
	}
	c.Action, c.Why = plan.Update, []string{"the published key differs from the host's"}
	c.Deltas = []plan.Delta{{Field: "expires", Before: old.expiry(), After: key.expiry()}}
	if old.packets == nil {
		c.Deltas = []plan.Delta{{Field: "fingerprint", After: k.fingerprint}}
	}
	c.Ops = []plan.Operation{makeParents(path.Dir(k.path)),
		steps.WriteFile{Path: k.path, Content: key.packets, Mode: 0o644, Backup: have.Kind == steps.Regular}}
	return c
}

// unusable says why a download doesn't have the key; "" if it has. Only imaginary hosts answer with nothing.
func (k vendorKey) unusable(download steps.OutputFact) string {
	var found []string
	for _, key := range publicKeys(download.Stdout) {
		found = append(found, key.fingerprint)
	}
	switch {
	case download.Status != 0 || download.Late:
		return fmt.Sprintf("the host can't download %s (%s). Allow the connection, or set key instead of key_url",
			steps.PlainURL(k.url), cmp.Or(strings.Join(strings.Fields(string(download.Stderr)), " "), "no answer"))
	case len(download.Stdout) == 0 || slices.Contains(found, k.fingerprint):
		return ""
	case found == nil:
		return steps.PlainURL(k.url) + " isn't an OpenPGP key. Correct key_url"
	}
	return fmt.Sprintf("%s has the key %s, but key_fingerprint is %s. If the vendor confirms a new key, change "+
		"key_fingerprint", steps.PlainURL(k.url), diag.Listed(found, 4), k.fingerprint)
}

// AskKeyRenewal returns the queries of KeyRenewal, for a key with a fingerprint.
func (s Repository) AskKeyRenewal() []plan.Query {
	return append(s.vendorKey().Queries(), steps.Published(s.KeyURL))
}

// KeyRenewal brings a key up to date before the package lists are. Only apply adds a key.
func (s Repository) KeyRenewal(f plan.Facts) plan.Change {
	if have, _ := askKey(s.KeyPath).In(f); have.Kind != steps.Regular {
		return plan.NoChange()
	}
	return s.vendorKey().renewal(f)
}

// keyFindings reports a key that expires without being renewed.
func (s Repository) keyFindings(f plan.Facts) []plan.Finding {
	have, _ := askKey(s.keyPath()).In(f)
	clock, _ := steps.Clock{}.In(f)
	keys := publicKeys(have.Content)
	if keys == nil {
		return nil
	}
	key := slices.MaxFunc(keys, func(a, b publicKey) int { return a.expires.Compare(b.expires) })
	limit, remedy := clock.Now.Add(renewalPeriod), "Get the extended key from its vendor, and apply."
	switch {
	case s.KeyFingerprint != "":
		limit, remedy = clock.Now, "Once its vendor has extended it, patch and apply renew it."
	case s.KeyURL != "":
		remedy = fmt.Sprintf("To follow the vendor's extensions, replace key_sha256 with key_fingerprint = %q, "+
			"and apply.", key.fingerprint)
	}
	if key.expires.After(limit) {
		return nil
	}
	return []plan.Finding{{Symptom: plan.Advisory, Remedy: remedy,
		Problem: "is valid until " + key.expiry() + "; apt rejects the repository after that day"}}
}
