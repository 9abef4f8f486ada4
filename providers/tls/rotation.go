package tls

import (
	"cmp"
	"crypto/x509"
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// A new authority reaches running peers in three passes, so that they never reject each other: all
// trust both authorities, all get new certificates, all drop the old authority. The files on the
// hosts say which pass is next. A pass isn't over before the services have read its files.

// Phase is a pass before the declared state.
type Phase string

const (
	// trustBoth makes the new authorities and adds them to each ca_path. Certificates that work stay.
	trustBoth Phase = "trust"
	// reissue replaces the certificates, and removes no authority from a ca_path.
	reissue Phase = "reissue"
)

// family is all certificates below one root authority, of whichever block, with the root itself if
// it is on a host.
type family struct {
	name     string // of the barrier that all members are in
	members  []*plan.Resource
	services map[string][]linux.Service // by lane
}

// rotations returns a sequence for each family.
func rotations(all []*plan.Resource) (out []*plan.Sequence) {
	families, services := map[string]*family{}, map[string][]linux.Service{}
	ignored := map[string][]string{}
	for _, r := range all {
		if s, ok := r.Spec.(linux.Starter); ok {
			s.Edit(func(s *linux.Service) { services[r.Lane] = append(services[r.Lane], *s) })
		}
		s, ok := r.Spec.(Certificate)
		if !ok || !s.IsCA && s.CA == nil && s.Signer == nil || s.CA != nil && s.CA.AtOnce {
			continue
		}
		// An authority comes before the certificates that refer to it.
		if ignored[r.Key()] = r.IgnoreChanges; s.Signer != nil {
			s.Signer.ignored = ignored[plan.Key(plan.Addr(s.Signer.Addr), s.Signer.Lane)]
		}
		root := string(r.Addr)
		for ; s.Signer != nil; s = s.Signer.Certificate {
			root = s.Signer.Addr
		}
		key := root
		if s.CA != nil {
			key = s.CA.Certificate
		}
		f := families[key]
		if f == nil {
			f = &family{name: root + " (rotation)", services: services}
			families[key] = f
			out = append(out, &plan.Sequence{Block: plan.Addr(f.name), Source: r.Source, Passes: f.passes})
		}
		r.In, f.members = append(slices.Clip(r.In), f.name), append(f.members, r)
	}
	return out
}

// progress is how far a family has come. A host that wasn't read holds it up.
type progress struct {
	old       bool   // a valid certificate of another authority is in use
	outsiders bool   // one of these has no ca_path, so somebody else tells its peers whom to trust
	distrust  bool   // a peer may not trust the new authority yet
	pending   bool   // a peer may not show a new certificate yet
	surplus   bool   // a ca_path has a CA that isn't declared
	trusted   string // the ca_path of an old certificate, for peers that have none yet
}

func (f *family) progress(lanes map[string]plan.Facts) (p progress) {
	for _, r := range f.members {
		s, facts := r.Spec.(Certificate), lanes[r.Lane]
		above, known := s.above(lanes)
		remade := s.Signer != nil && s.Signer.remade(lanes)
		have, read := s.query().In(facts)
		if !read || !known && !remade {
			p.distrust, p.pending = true, true
			continue
		}
		p.distrust = p.distrust || remade || s.lacksTrust(facts, lanes) || f.behind(r.Lane, facts, s.Authorities)
		p.surplus = p.surplus || remade && s.trusted(facts) != "" || others(s.trusted(facts), above+s.AlsoTrusted) != ""
		if s.IsCA {
			continue
		}
		cert, valid := s.valid(have, facts)
		current := cert != nil && !remade && s.signer(cert, above) == s.authority(above)
		p.pending = p.pending || !current || f.behind(r.Lane, facts, s.paths()...)
		if valid && !current && (!selfSigned(cert) || s.isTrusted(cert, facts)) {
			p.old, p.outsiders = true, p.outsiders || s.Authorities == ""
			p.trusted = cmp.Or(p.trusted, s.trusted(facts))
		}
	}
	return p
}

// behind reports whether a service on a lane may run with an older version of one of these files.
func (f *family) behind(lane string, facts plan.Facts, paths ...string) bool {
	return slices.ContainsFunc(f.services[lane], func(s linux.Service) bool { return s.Behind(facts, paths...) })
}

func (f *family) passes(lanes map[string]plan.Facts) (out []plan.Pass, _ diag.List) {
	p := f.progress(lanes)
	add := func(phase Phase, pass plan.Pass) {
		for _, r := range f.members {
			then, s := *r, r.Spec.(Certificate)
			if s.kept = cmp.Or(s.trusted(lanes[r.Lane]), p.trusted); !s.IsCA {
				s.Phase = phase
			}
			then.Spec, pass.Resources = s, append(pass.Resources, &then)
		}
		out = append(out, pass)
	}
	first := p.old && p.distrust
	if first {
		pass := plan.Pass{Title: "peers trust both CAs", Stop: p.outsiders,
			Why: "Peers reject a certificate whose CA they don't know. This pass adds the new CA to " +
				"each ca_path, and keeps the certificates."}
		if p.outsiders {
			pass.Why += " Some certificates have no ca_path: " +
				"give the new CA to their clients before you continue."
		}
		add(trustBoth, pass)
	}
	if p.pending && (p.surplus || first && p.trusted != "") {
		add(reissue, plan.Pass{Title: "certificates of the new CA", Why: "Peers trust the old CA until " +
			"all of them show new certificates. The last pass removes it from each ca_path."})
	}
	return out, nil
}

// valid returns the certificate on the host, or nil, and whether it is valid by the host's clock.
func (s Certificate) valid(have steps.FileFact, f plan.Facts) (*x509.Certificate, bool) {
	now, _ := steps.Clock{}.In(f)
	cert, err := parseCertificate(have.Content)
	return cert, err == nil && now.Now.Before(cert.NotAfter)
}

// trusted is the content of ca_path on the host; "" without one.
func (s Certificate) trusted(f plan.Facts) string {
	have, _ := text(s.Authorities).In(f)
	return string(have.Content)
}

// trusting is the content of ca_path below these authorities.
func (s Certificate) trusting(above string) string {
	all := above + others(s.AlsoTrusted, above)
	return all + others(s.kept, all)
}

// isTrusted reports whether peers have a certificate itself in their ca_path, or get it there.
func (s Certificate) isTrusted(cert *x509.Certificate, f plan.Facts) bool {
	return slices.ContainsFunc(linux.Certificates([]byte(s.trusted(f)+"\n"+s.AlsoTrusted)), cert.Equal)
}

// lacksTrust reports whether ca_path doesn't have the authorities that exist after this plan.
func (s Certificate) lacksTrust(f plan.Facts, lanes map[string]plan.Facts) bool {
	above, _ := s.above(lanes)
	have := s.trusted(f)
	return s.Authorities != "" && (have == "" || others(above, have) != "" || s.Signer != nil && s.Signer.remade(lanes))
}

// others returns the certificates of a PEM text that a second one doesn't have.
func others(text, second string) (out string) {
	known := linux.Certificates([]byte(second))
	for _, c := range linux.Certificates([]byte(text)) {
		if !slices.ContainsFunc(known, c.Equal) {
			out += pemOf("CERTIFICATE", c.Raw)
		}
	}
	return out
}

// holds reports whether the certificate on the host stays in this pass, although it may differ from
// its declaration.
func (s Certificate) holds(in plan.Input) bool {
	if s.Phase != trustBoth {
		return false
	}
	have, _ := s.query().In(in.Facts)
	chain, _ := text(s.Chain).In(in.Facts)
	_, valid := s.valid(have, in.Facts)
	broken, _ := s.broken(in, have)
	return valid && broken == nil && (s.Chain == "" || chain.Kind != steps.Absent)
}

// hold is the change of a certificate that stays: only ca_path gets new content.
func (s Certificate) hold(in plan.Input, have steps.FileFact, outputs []output) plan.Change {
	if !s.lacksTrust(in.Facts, in.Lanes) {
		return s.keep(have, outputs, "", false)
	}
	c := s.keep(have, slices.DeleteFunc(outputs, func(o output) bool { return o.path == s.Authorities }), "", false)
	c.Action, c.Why = plan.Update, append(c.Why, "peers are about to get certificates of a new CA")
	c.Deltas = append(c.Deltas, plan.Delta{Field: "ca_path", Before: "the old CA", After: "both CAs"})
	if s.Parents {
		c.Ops = append(c.Ops, steps.MakeDir{Path: path.Dir(s.Authorities)})
	}
	c.Ops = append(c.Ops, Trust{s})
	return c
}

// Trust writes ca_path with authorities that may not exist before the same run makes them.
type Trust struct{ Certificate Certificate }

var _ steps.Borrower = Trust{}

func (o Trust) Describe() string { return "add the new CA to " + o.Certificate.Authorities }

// Replaces implements steps.Replacer.
func (o Trust) Replaces() []string { return []string{o.Certificate.Authorities} }

func (o Trust) Borrows() []steps.Borrowed { return o.Certificate.signers() }

func (o Trust) With(files []secret.Text) (plan.Operation, error) {
	s := o.Certificate
	return s.write(s.Authorities, s.trusting(s.aboveFrom(files))), nil
}
