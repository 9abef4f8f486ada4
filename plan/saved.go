package plan

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"

	"golang.org/x/crypto/argon2"

	"github.com/clusterform/clusterform/plan/diag"
)

// SavedFormat is the version of the form of a saved plan.
const SavedFormat = 1

// Redacted returns the outline in a form that may be stored and shared. dir is the directory of the
// configuration. redact is applied to every text that came from a host or the configuration,
// except names. The outline includes the warnings in ds.
func (p *Plan) Redacted(dir string, redact func(string) string, ds diag.List) *Outline {
	all := func(texts []string) []string {
		texts = slices.Clone(texts)
		for i, t := range texts {
			texts[i] = redact(t)
		}
		return texts
	}
	s, prints := p.Outline(), p.Fingerprints()
	s.Directory, s.ConfigDigest = dir, prints.sealed(prints.Items).Config
	s.Blocks = p.desired.Blocks()
	for i := range s.Items {
		it := &s.Items[i]
		it.Digest = prints.Items[Key(it.Addr, it.Lane)]
		it.Path, it.UsedBy = redact(it.Path), all(it.UsedBy)
		it.Deltas, it.Ops, it.Why, it.Notes = slices.Clone(it.Deltas), all(it.Ops), all(it.Why), all(it.Notes)
		for n, d := range it.Deltas {
			d = d.Redacted()
			d.Before, d.After = redact(d.Before), redact(d.After)
			it.Deltas[n] = d
		}
	}
	s.Unreachable = maps.Clone(s.Unreachable)
	for lane, why := range s.Unreachable {
		s.Unreachable[lane] = redact(why)
	}
	for _, d := range ds.Sorted() {
		if d.Severity == diag.Warning {
			w := Warning{Summary: d.Summary, Detail: redact(d.Detail), Host: d.Host}
			if d.Subject != nil {
				w.Source = *d.Subject
			}
			s.Warnings = append(s.Warnings, w)
		}
	}
	return s
}

// Encode renders an outline for a file.
func (s *Outline) Encode() ([]byte, error) {
	b, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	b, err = json.MarshalIndent(savedFile{s, checksum(b)}, "", " ")
	if err != nil {
		return nil, err
	}
	return append(b, '\n'), nil
}

// savedFile is an outline in a file. Plans of the first releases have no checksum.
type savedFile struct {
	*Outline
	Checksum string `json:"checksum"`
}

// checksum covers all values of a valid JSON object except its checksum, however it is formatted.
// It shows damage and edits; it isn't a signature.
func checksum(text []byte) string {
	var all map[string]any
	_ = json.Unmarshal(text, &all)
	delete(all, "checksum")
	text, _ = json.Marshal(all)
	return hash(text)
}

// LoadSaved reads a saved plan.
func LoadSaved(b []byte) (*Outline, error) {
	var s Outline
	file := savedFile{Outline: &s}
	if err := json.Unmarshal(b, &file); err != nil {
		return nil, fmt.Errorf("this is not a saved plan: %w", err)
	}
	if s.Format != SavedFormat {
		return nil, fmt.Errorf("this saved plan has format %d, and this clusterform reads format %d", s.Format, SavedFormat)
	}
	if s.Name == "" || s.ConfigDigest == "" || s.Items == nil || file.Checksum != "" && file.Checksum != checksum(b) {
		return nil, errors.New("this saved plan is damaged, or was edited")
	}
	return &s, nil
}

// Options are those the saved plan was made with.
func (s *Outline) Options() Options {
	return Options{Destroy: s.Destroy, Rollback: s.Rollback, Allow: s.Allow, Force: s.Force, Targets: s.Targets, Limit: s.Limit, Forget: s.Forget, AllowUnreachable: s.AllowLost}
}

// Fingerprints are the digests of a saved plan, that of the configuration sealed.
func (s *Outline) Fingerprints() Fingerprints {
	p := Fingerprints{Config: s.ConfigDigest, Items: map[string]string{}, Risks: map[string]Risk{}}
	for _, it := range s.Items {
		if it.Digest != "" {
			p.add(Key(it.Addr, it.Lane), it.Digest, it.Risk)
		}
	}
	return p
}

// Fingerprints are the digests that tell whether two plans are the same.
type Fingerprints struct {
	Config string
	Items  map[string]string // by key, of what changes or could not be read
	Risks  map[string]Risk   `json:"-"` // by key
}

func (p Fingerprints) add(key, digest string, r Risk) { p.Items[key], p.Risks[key] = digest, r }

// highest is the highest of the risks, with its tasks counted together.
func (p Fingerprints) highest() Risk {
	var out Risk
	for _, r := range p.Risks {
		switch {
		case r.Level > out.Level:
			out = r
		case r.Level == out.Level:
			out.Tasks += r.Tasks
		}
	}
	return out
}

// Fingerprints are the digests of the plan.
func (p *Plan) Fingerprints() Fingerprints {
	out := Fingerprints{Config: p.ConfigDigest, Items: map[string]string{}, Risks: map[string]Risk{}}
	for _, it := range p.Items {
		if it.Change.IsChange() || it.Change.Action == Wait || it.Change.Action == Unknown {
			out.add(it.Key(), changeDigest(it), it.Change.Risk)
		}
	}
	return out
}

// sealed returns p with the digest of the configuration as a saved plan has it. That digest
// covers the values of sensitive variables, and whoever has the file and the rest of the
// configuration could try millions of passwords per second against a plain hash. Argon2 makes
// each try cost time and memory. The salt is made from the digests of the items.
func (p Fingerprints) sealed(items map[string]string) Fingerprints {
	salt, err := json.Marshal(items)
	if err != nil {
		panic("plan: fingerprints cannot be marshalled: " + err.Error())
	}
	p.Config = hex.EncodeToString(argon2.IDKey([]byte(p.Config), []byte(hash(salt)), 2, 64<<10, 1, 32))
	return p
}

// ChangedSince names what differs between the saved plan and the same plan made now.
func (s *Outline) ChangedSince(now *Plan) []string {
	then := s.Fingerprints()
	return ChangedSincePlanned(then, now.Fingerprints().sealed(then.Items))
}

// ChangedSincePlanned names what differs between the plan that was shown and the same plan made now; nothing
// when they are the same. Killing fewer tasks isn't a difference, and neither is moving other
// tasks if the plan already moved some.
func ChangedSincePlanned(then, now Fingerprints) []string {
	var out []string
	if then.Config != now.Config {
		out = append(out, "the configuration or its variables")
	}
	for k, d := range then.Items {
		switch n, ok := now.Items[k]; {
		case !ok:
			out = append(out, k+": has nothing to change any more")
		case n != d && now.Risks[k].Level > then.Risks[k].Level:
			out = append(out, fmt.Sprintf("%s: %s, where it was %s", k, now.Risks[k], then.Risks[k]))
		case n != d:
			out = append(out, k+": would change otherwise")
		case now.Risks[k].Level == Kills && (then.Risks[k].Level < Kills || now.Risks[k].Tasks > then.Risks[k].Tasks):
			out = append(out, fmt.Sprintf("%s: %s, where it was %s", k, now.Risks[k], then.Risks[k]))
		}
	}
	for k := range now.Items {
		if _, ok := then.Items[k]; !ok {
			out = append(out, k+": would change now too")
		}
	}
	sort.Strings(out)
	if is, was := now.highest(), then.highest(); len(out) == 0 && is.Level > was.Level {
		out = append(out, fmt.Sprintf("the highest risk: %s, where it was %s", is, was))
	}
	return out
}
