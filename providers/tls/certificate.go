// Package tls makes certificates on hosts: self-signed, or signed by a certificate
// authority whose key the configuration gives, or that is a certificate on a host
// itself. The private key is made when the change is carried out, goes to the host
// it belongs to, and is kept nowhere else; that of an authority on a host is
// fetched for the moment of signing.
//
// A certificate that is on the host is kept as long as it is what was declared
// and not near its end by the host's own clock. The package performs no I/O on
// hosts; it must not import hcl/..., cmd or steps/ssh. Start reading at
// Certificate.Diff, then Issue; authority.go has the authorities, and rotation.go the
// passes in which one replaces another.
package tls

import (
	"crypto"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Certificate is a certificate with its key, and what is made of them.
type Certificate struct {
	Path, KeyPath string // absolute; PEM
	// Chain, when not "", gets the certificate followed by the authority's.
	Chain string
	// Authorities, when not "", gets the certificates of the authority and of those above it,
	// for clients that verify the certificate.
	Authorities string
	// AlsoTrusted are further authorities for that file, as PEM.
	AlsoTrusted  string `json:",omitempty"`
	Keystore     *Keystore
	CommonName   string
	Organization string
	DNS, IPs     []string // sorted; IPs in their usual form
	KeyType      string   // one of KeyTypes
	Validity     time.Duration
	RenewBefore  time.Duration
	IsCA         bool
	// CA or Signer signs it; without either it signs itself.
	CA     *Authority
	Signer *Signer
	// Mode is of everything but the key; 0 means 0644. KeyMode 0 means 0600,
	// and is that of the keystore, too.
	Mode, KeyMode fs.FileMode
	Owner, Group  string // "" means root
	Parents       bool   // make missing directories
	// Originals is a directory for the files that were at its paths before, to be restored when
	// the block is gone; "" keeps none.
	Originals string
	// Phase is set in the passes of a rotation, except for authorities. kept are the authorities that
	// ca_path keeps in them.
	Phase Phase `json:",omitempty"`
	kept  string
}

// mostContent bounds what is read of a certificate file.
const mostContent = 64 << 10

func (s Certificate) query() steps.File { return text(s.Path) }

// text asks for a file with certificates.
func text(p string) steps.File { return steps.File{Path: p, Content: mostContent} }

func (s Certificate) Queries() []plan.Query {
	qs := []plan.Query{s.query(), steps.File{Path: s.KeyPath}, s.publicKey(), steps.Clock{}}
	for _, p := range []string{s.Chain, s.Authorities} {
		if p != "" {
			qs = append(qs, text(p))
		}
	}
	if s.Keystore != nil {
		qs = append(qs, steps.File{Path: s.Keystore.Path})
	}
	if s.Originals != "" {
		qs = append(qs, steps.File{Path: complete(s.Originals)})
	}
	return qs
}

// publicKey asks for the public half of the key, as far as the host can tell it: the
// key itself stays where it is.
func (s Certificate) publicKey() steps.Output {
	return steps.Output{Script: "openssl pkey -passin pass: -pubout -in " + steps.Quote(s.KeyPath)}
}

// stray reports whether the key on the host is not that of the certificate.
func (s Certificate) stray(have steps.FileFact, f plan.Facts) bool {
	out, _ := s.publicKey().In(f)
	block, _ := pem.Decode(out.Stdout)
	cert, err := parseCertificate(have.Content)
	if out.Status != 0 || block == nil || err != nil {
		return false
	}
	pub, err := x509.ParsePKIXPublicKey(block.Bytes)
	mine, ok := pub.(interface{ Equal(crypto.PublicKey) bool })
	return err == nil && ok && !mine.Equal(cert.PublicKey)
}

func (s Certificate) Claim() plan.Claim {
	c := plan.Claim{Kind: "certificate", ID: s.Path,
		Declared: plan.Declared{Places: s.paths()[1:], Owner: s.Owner, Group: s.Group}}
	c.Data = map[string]string{"key": s.KeyPath, "chain": s.Chain, "authorities": s.Authorities,
		"originals": s.Originals}
	if s.Parents {
		c.Data["parents"] = "true"
	}
	if s.Keystore != nil {
		c.Data["keystore"], c.Data[s.Keystore.made()] = s.Keystore.Path, "true"
	}
	maps.DeleteFunc(c.Data, func(_, v string) bool { return v == "" })
	return c
}

// paths are those of all its files, the certificate first.
func (s Certificate) paths() []string {
	return providers.Map(s.outputs(nil), func(o output) string { return o.path })
}

func (s Certificate) owner() (string, string) { return linux.Ownership(s.Owner, s.Group, nil) }

func (s Certificate) mode() fs.FileMode    { return linux.Bits(s.Mode, 0o644) }
func (s Certificate) keyMode() fs.FileMode { return linux.Bits(s.KeyMode, 0o600) }

// output is one file that the certificate consists of.
type output struct {
	field, path string
	mode        fs.FileMode
	fact        steps.FileFact
	// made returns the content of the file, from the certificate and those above it; nil if the
	// file can't be made again without the key.
	made func(cert, above string) string
}

func (s Certificate) outputs(f plan.Facts) []output {
	fact := func(q steps.File) steps.FileFact { v, _ := q.In(f); return v }
	out := []output{
		{"path", s.Path, s.mode(), fact(s.query()), nil},
		{"key_path", s.KeyPath, s.keyMode(), fact(steps.File{Path: s.KeyPath}), nil},
	}
	if s.Chain != "" {
		out = append(out, output{"chain_path", s.Chain, s.mode(), fact(text(s.Chain)), func(cert, above string) string { return lines(cert) + above }})
	}
	if s.Authorities != "" {
		out = append(out, output{"ca_path", s.Authorities, s.mode(), fact(text(s.Authorities)),
			func(_, above string) string { return s.trusting(above) }})
	}
	if s.Keystore != nil {
		out = append(out, output{"keystore", s.Keystore.Path, s.keyMode(), fact(steps.File{Path: s.Keystore.Path}), nil})
	}
	return out
}

func (s Certificate) Diff(in plan.Input) plan.Change {
	if in.Found {
		in.Owned = nil // its files were never written by clusterform
	}
	c := s.diff(in)
	c.Broken = c.IsChange() && s.unusable(in.Facts) != ""
	if len(c.Ops) > 0 || s.holds(in) {
		if first := s.keepOriginals(in); first != nil {
			c.Ops = append(first, c.Ops...)
			switch c.Action {
			case plan.Create:
				c.Action, c.Why = plan.Update, append(c.Why, "some of its files exist, but don't belong to a certificate")
			case plan.None:
				c.Action, c.Why = plan.Update, append(c.Why, "its files are copied, because a later pass replaces them")
			}
		}
	}
	return c
}

func (s Certificate) diff(in plan.Input) plan.Change {
	have, ok := s.query().In(in.Facts)
	now, ok2 := steps.Clock{}.In(in.Facts)
	if !ok || !ok2 {
		return plan.Change{Action: plan.Unknown}
	}
	outputs := s.outputs(in.Facts)
	for _, o := range outputs {
		if o.fact.Kind == steps.Dir || o.fact.Kind == steps.Other {
			return plan.Change{Action: plan.None, Refusal: plan.Impossiblef("%s exists, but isn't a file. clusterform doesn't replace it: remove it by hand, or choose another path.", o.path)}
		}
	}
	above, known := s.above(in.Lanes)
	if have.Kind == steps.Absent {
		c := plan.Change{Action: plan.Create, Deltas: s.all(above), Ops: []plan.Operation{s.issue(now.Now)}}
		if in.Made() {
			c.Why = append(c.Why, s.Path+" was removed from the host since the last apply")
		}
		return c
	}
	if s.holds(in) {
		return s.dropped(in.Owned, s.hold(in, have, outputs))
	}
	s = s.less(in, have)
	deltas, why, notes := s.compare(have, now.Now, above, known)
	if s.Signer != nil && s.Signer.remade(in.Lanes) && !slices.ContainsFunc(deltas, func(d plan.Delta) bool { return d.Field == "ca" }) {
		deltas = append(deltas, plan.Delta{Field: "ca", Before: s.authority(above), After: "(made anew)"})
		why = append(why, "its CA "+s.Signer.Addr+" is replaced by a new one")
	}
	broken, because := s.broken(in, have)
	deltas, why = append(deltas, broken...), append(why, because...)
	if in.Renew && !s.IsCA && (s.CA != nil || s.Signer != nil) && len(deltas) == 0 { // clients pin self-signed ones
		deltas = []plan.Delta{{Field: "key", Before: "the present one", After: "a new one", Inherited: true}}
		why = []string{"-renew asks for a new one"}
	}
	if len(deltas) > 0 {
		c := plan.Change{Action: plan.Update, Deltas: deltas, Why: why, Ops: []plan.Operation{s.issue(now.Now)}}
		if s.IsCA {
			c.Notes = append(c.Notes, "clients that trust only the new CA reject certificates signed by the old one")
		}
		return s.dropped(in.Owned, c)
	}
	c := s.dropped(in.Owned, s.keep(have, outputs, above, known))
	c.Notes = append(c.Notes, notes...)
	return c
}

// unusable says why no daemon could start with the files on the host, "" if one could.
func (s Certificate) unusable(f plan.Facts) string {
	for _, o := range s.outputs(f) {
		if o.fact.Kind == steps.Absent {
			return o.path + " is missing"
		} else if o.fact.Kind == steps.Regular && o.fact.Size == 0 {
			return o.path + " is empty"
		}
	}
	if have, _ := s.query().In(f); len(linux.Certificates(have.Content)) == 0 {
		return s.Path + " contains no readable certificate"
	}
	return ""
}

// broken returns the reasons why the files on the host can't serve as they are.
func (s Certificate) broken(in plan.Input, have steps.FileFact) (deltas []plan.Delta, why []string) {
	for _, o := range s.outputs(in.Facts)[1:] {
		if o.fact.Kind == steps.Absent && o.made == nil {
			deltas = append(deltas, plan.Delta{Field: o.field, After: o.path})
			why = append(why, fmt.Sprintf("%s doesn't exist, and only this host has the key: a new one is made", o.path))
		}
	}
	if s.stray(have, in.Facts) {
		deltas = append(deltas, plan.Delta{Field: "key_path", Before: "the key of another certificate", After: s.KeyPath})
		why = append(why, s.KeyPath+" doesn't contain the certificate's key, which only this host has: a new one is made")
	}
	if s.Keystore != nil && in.Owned != nil && s.Keystore.otherwise(in.Owned.Data) {
		deltas = append(deltas, plan.Delta{Field: "keystore", Before: otherKeystore, After: s.Keystore.Path})
		why = append(why, "the keystore has another password, format or alias, and only this host has the key: a new one is made")
	}
	return deltas, why
}

const otherKeystore = "another password, format or alias"

// claimedFiles has the attributes of further files, by their keys in a claim.
var claimedFiles = []struct{ data, field string }{
	{"key", "key_path"}, {"chain", "chain_path"}, {"authorities", "ca_path"}, {"keystore", "keystore"}}

// dropped adds the removal of files that are no longer declared: they may hold
// the key.
func (s Certificate) dropped(owned *plan.Claim, c plan.Change) plan.Change {
	if owned == nil {
		return c
	}
	now := s.Claim().Data
	for _, o := range claimedFiles {
		p := owned.Data[o.data]
		if p == "" || p == s.Path || slices.Contains(slices.Collect(maps.Values(now)), p) {
			continue
		}
		if c.Action == plan.None {
			c.Action = plan.Update
		}
		if o.data == "chain" || o.data == "authorities" || o.data == "keystore" && now[o.data] == "" {
			c.Deltas = append(c.Deltas, plan.Delta{Field: o.field, Before: p})
		}
		c.Why = append(c.Why, p+" is no longer declared")
		c.Ops = append(c.Ops, steps.Remove{Path: p, Backup: true})
	}
	return c
}

// keep repairs everything but the certificate itself: files made from it, modes and owners.
func (s Certificate) keep(have steps.FileFact, outputs []output, above string, known bool) plan.Change {
	c := plan.NoChange()
	owner, group := s.owner()
	for _, o := range outputs {
		if o.made != nil && known {
			if want := o.made(string(have.Content), above); string(o.fact.Content) != want {
				c.Deltas = append(c.Deltas, plan.Delta{Field: o.field, Text: true, Before: string(o.fact.Content), After: want})
				why := " doesn't match the certificate"
				if o.path == s.Authorities && others(string(o.fact.Content), want) != "" {
					why = " has a CA that isn't declared"
				}
				c.Why = append(c.Why, o.path+why)
				c.Ops = append(c.Ops, s.write(o.path, want))
				continue
			}
		}
		if o.fact.Mode != uint32(o.mode) || !o.fact.OwnedBy(owner) || !o.fact.OfGroup(group) {
			c.Deltas = append(c.Deltas, plan.Delta{
				Field:  o.field,
				Before: modeAndOwner(o.fact.Mode, o.fact.Owner, o.fact.Group),
				After:  modeAndOwner(uint32(o.mode), owner, group),
			})
			c.Why = append(c.Why, "mode or owner of "+o.path+" differ from the configuration")
			c.Ops = append(c.Ops, steps.SetMeta{Path: o.path, Mode: o.mode, SetMode: true, Owner: owner, Group: group})
		}
	}
	if len(c.Ops) > 0 {
		c.Action = plan.Update
	}
	return c
}

func modeAndOwner(mode uint32, owner, group string) string {
	return fmt.Sprintf("%#o %s:%s", mode, owner, group)
}

func (s Certificate) write(p, content string) steps.WriteFile {
	owner, group := s.owner()
	return steps.WriteFile{Path: p, Content: []byte(content), Mode: s.mode(), Owner: owner, Group: group, Backup: true}
}

// all returns the deltas of a new certificate.
func (s Certificate) all(above string) []plan.Delta {
	var ds []plan.Delta
	for _, f := range s.fields(nil, above) {
		if f.after != "" {
			ds = append(ds, plan.Delta{Field: f.name, After: f.after})
		}
	}
	for _, o := range s.outputs(nil) {
		ds = append(ds, plan.Delta{Field: o.field, After: o.path})
	}
	return ds
}

// less returns the certificate with the attributes that the configuration ignores as they are
// on the host.
func (s Certificate) less(in plan.Input, have steps.FileFact) Certificate {
	if len(in.Ignored) == 0 {
		return s
	}
	cert, err := parseCertificate(have.Content)
	if err != nil {
		return s
	}
	for _, f := range s.fields(cert, "") {
		if !in.Ignores(f.name) {
			continue
		}
		switch f.name {
		case "common_name":
			s.CommonName = f.before
		case "organization":
			s.Organization = f.before
		case "dns_names":
			s.DNS = providers.SortedSet(cert.DNSNames)
		case "ip_addresses":
			s.IPs = strings.FieldsFunc(f.before, func(r rune) bool { return r == ',' || r == ' ' })
		case "key_type":
			s.KeyType = f.before
		}
	}
	return s
}

type field struct{ name, before, after string }

// fields compares what a certificate says with what is declared.
func (s Certificate) fields(have *x509.Certificate, above string) []field {
	var cn, org, dns, ips, key, ca, signer string
	if have != nil {
		cn, org = have.Subject.CommonName, strings.Join(have.Subject.Organization, ", ")
		dns = strings.Join(providers.SortedSet(have.DNSNames), ", ")
		ips = strings.Join(providers.SortedSet(providers.Map(have.IPAddresses, net.IP.String)), ", ")
		key, ca = keyTypeOf(have.PublicKey), fmt.Sprint(have.IsCA)
		signer = s.signer(have, above)
	}
	isCA := ""
	if s.IsCA || have != nil {
		isCA = fmt.Sprint(s.IsCA)
	}
	return []field{
		{"common_name", cn, s.CommonName},
		{"organization", org, s.Organization},
		{"dns_names", dns, strings.Join(s.DNS, ", ")},
		{"ip_addresses", ips, strings.Join(s.IPs, ", ")},
		{"key_type", key, s.KeyType},
		{"is_ca", ca, isCA},
		{"ca", signer, s.authority(above)},
	}
}

func nameOf(c *x509.Certificate) string { return shown(c.Subject) }

// shown is a name without the number that tells the generations of an authority apart.
func shown(n pkix.Name) string {
	n.SerialNumber = ""
	return n.String()
}

// compare returns the reasons why the certificate on the host must be replaced. If the
// authority isn't known, the certificate is assumed to be signed by it.
func (s Certificate) compare(have steps.FileFact, now time.Time, above string, known bool) (ds []plan.Delta, why, notes []string) {
	cert, err := parseCertificate(have.Content)
	if err != nil || have.Kind != steps.Regular {
		return []plan.Delta{{Field: "path", Before: "no certificate", After: s.Path}}, []string{s.Path + " contains no readable certificate"}, nil
	}
	for _, f := range s.fields(cert, above) {
		if f.before != f.after && (known || f.name != "ca") {
			ds = append(ds, plan.Delta{Field: f.name, Before: f.before, After: f.after})
			why = append(why, "the certificate on the host was made with another "+f.name)
		}
	}
	end := cert.NotAfter
	date := end.UTC().Format("2006-01-02")
	switch {
	case now.Before(cert.NotBefore):
		from := cert.NotBefore.UTC().Format(time.RFC3339)
		ds = append(ds, plan.Delta{Field: "validity", Before: "from " + from, After: providers.Days(s.Validity)})
		why = append(why, "by the host's clock, it isn't valid before "+from)
	case !now.Add(s.RenewBefore).After(end):
	case s.capped(cert, above, known):
		// A new certificate would end on the same day.
		notes = append(notes, "the certificate expires on "+date+" with its CA, and can only be renewed after the CA")
	default:
		ds = append(ds, plan.Delta{Field: "validity", Before: "until " + date, After: providers.Days(s.Validity),
			Inherited: true}) // nobody changed it
		if now.After(end) {
			why = append(why, "it expired on "+date)
		} else {
			why = append(why, fmt.Sprintf("it expires on %s, which is within %s", date, providers.Days(s.RenewBefore)))
		}
	}
	return ds, why, notes
}

// parseCertificate reads the first certificate of PEM text.
func parseCertificate(text []byte) (*x509.Certificate, error) {
	for {
		block, rest := pem.Decode(text)
		if block == nil {
			return nil, fmt.Errorf("it contains no PEM certificate")
		}
		if block.Type == "CERTIFICATE" {
			return x509.ParseCertificate(block.Bytes)
		}
		text = rest
	}
}

// dirs are the directories of the files, for making the missing ones.
func (s Certificate) dirs() []string {
	var out []string
	for _, p := range s.paths() {
		if d := path.Dir(p); !slices.Contains(out, d) {
			out = append(out, d)
		}
	}
	return out
}
