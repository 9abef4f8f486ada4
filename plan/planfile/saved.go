package planfile

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"sort"
	"strings"

	"golang.org/x/crypto/argon2"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// Format is the version of the form of a saved plan.
const Format = 1

// MostBytes is the size of the largest saved plan: about a million changes.
const MostBytes = 1 << 30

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
	return plan.Hash(text)
}

// Load reads a saved plan.
func Load(b []byte) (*Outline, error) {
	var s Outline
	file := savedFile{Outline: &s}
	if err := json.Unmarshal(b, &file); err != nil {
		return nil, fmt.Errorf("this is not a saved plan: %w", err)
	}
	if s.Format != Format {
		return nil, fmt.Errorf("this saved plan has format %d, and this clusterform reads format %d", s.Format, Format)
	}
	const damaged = "this saved plan is damaged, or was edited"
	if s.Name == "" || s.ConfigDigest == "" || s.Items == nil || file.Checksum != "" && file.Checksum != checksum(b) {
		return nil, errors.New(damaged)
	}
	if why := file.contradiction(); why != "" {
		return nil, errors.New(damaged + ": " + why)
	}
	return &s, nil
}

// Options are those the saved plan was made with.
func (s *Outline) Options() plan.Options {
	return plan.Options{Destroy: s.Destroy, Rollback: s.Rollback, Allow: s.Allow, Force: s.Force, Targets: s.Targets,
		Limit: s.Limit, Forget: s.Forget, AllowUnreachable: s.AllowLost, Renew: s.Renew}
}

// Fingerprints are the digests of a saved plan, that of the configuration sealed.
func (s *Outline) Fingerprints() Fingerprints {
	p := NewFingerprints(s.ConfigDigest)
	p.Clusters = s.Clusters
	for _, it := range s.Items {
		if it.Digest != "" {
			p.Add(plan.Key(it.Addr, it.Lane), it.Digest, it.Risk, it.Effects)
			p.InCluster(plan.Key(it.Addr, it.Lane), it.Cluster)
		}
	}
	return p
}

// Fingerprints are the digests that tell whether two plans are the same.
type Fingerprints struct {
	Config string
	Items  map[string]string    // by key, of what changes or could not be read
	Risks  map[string]plan.Risk `json:"-"` // by key
	// Effects are by key, too. They aren't in the digests: a plan that loses less isn't stale.
	Effects map[string][]plan.Effect `json:"-"`
	// clusterOf has Change.Cluster by key.
	clusterOf map[string]string
	// Clusters are by lane.
	Clusters map[string]plan.Identity `json:"-"`
}

// NewFingerprints returns those of a plan without changes.
func NewFingerprints(config string) Fingerprints {
	return Fingerprints{Config: config, Items: map[string]string{}, Risks: map[string]plan.Risk{},
		Effects: map[string][]plan.Effect{}, clusterOf: map[string]string{}}
}

// Add records one change.
func (p Fingerprints) Add(key, digest string, r plan.Risk, effects []plan.Effect) {
	p.Items[key] = digest
	p.Risks[key] = r
	p.Effects[key] = effects
}

// InCluster records the cluster of a change.
func (p Fingerprints) InCluster(key, id string) { p.clusterOf[key] = id }

// highest is the highest of the risks, with its tasks counted together.
func (p Fingerprints) highest() plan.Risk {
	var out plan.Risk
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

// Sealed returns p with the digest of the configuration as a saved plan has it. That digest
// covers the values of sensitive variables, and whoever has the file and the rest of the
// configuration could try millions of passwords per second against a plain hash. Argon2 makes
// each try cost time and memory. The salt is made from the digests of the items.
func (p Fingerprints) Sealed(items map[string]string) Fingerprints {
	salt, err := json.Marshal(items)
	if err != nil {
		panic("plan: fingerprints cannot be marshalled: " + err.Error())
	}
	p.Config = hex.EncodeToString(argon2.IDKey([]byte(p.Config), []byte(plan.Hash(salt)), 2, 64<<10, 1, 32))
	return p
}

// ChangedSince names what differs between the saved plan and the same plan made now.
func (s *Outline) ChangedSince(now Fingerprints) []string {
	then := s.Fingerprints()
	return ChangedSincePlanned(then, now.Sealed(then.Items))
}

// ChangedSincePlanned names what differs between the plan that was shown and the same plan made now; nothing
// when they are the same. Killing fewer tasks isn't a difference, and neither is moving other
// tasks if the plan already moved some.
func ChangedSincePlanned(then, now Fingerprints) []string {
	var out []string
	if then.Config != now.Config {
		out = append(out, "the configuration or its variables")
	}
	for lane, was := range then.Clusters {
		if is, read := now.Clusters[lane]; read && !is.Is(was) {
			out = append(out, fmt.Sprintf("%s: is another cluster: %s, where it was %s", lane, is, was))
		}
	}
	for k, d := range then.Items {
		switch n, ok := now.Items[k]; {
		case !ok:
			out = append(out, k+": has nothing to change any more")
		case plan.OtherCluster(then.clusterOf[k], now.clusterOf[k]):
			out = append(out, fmt.Sprintf("%s: reaches the cluster %s, where it was %s",
				k, now.clusterOf[k], then.clusterOf[k]))
		case n != d && now.Risks[k].Level > then.Risks[k].Level:
			out = append(out, fmt.Sprintf("%s: %s, where it was %s", k, now.Risks[k], then.Risks[k]))
		case n != d:
			out = append(out, k+": would change otherwise")
		case now.Risks[k].Level == plan.Kills && (then.Risks[k].Level < plan.Kills ||
			now.Risks[k].Tasks > then.Risks[k].Tasks):
			out = append(out, fmt.Sprintf("%s: %s, where it was %s", k, now.Risks[k], then.Risks[k]))
		}
	}
	for k := range now.Items {
		if _, ok := then.Items[k]; !ok {
			out = append(out, k+": would change now too")
		}
		for _, e := range then.unannounced(k, now.Effects[k]) {
			out = append(out, k+": now also "+e.Name())
		}
	}
	sort.Strings(out)
	if is, was := now.highest(), then.highest(); len(out) == 0 && is.Level > was.Level {
		out = append(out, fmt.Sprintf("the highest risk: %s, where it was %s", is, was))
	}
	return out
}

// unannounced returns the losses of a change that p didn't show. That includes deletions that need no
// consent: whoever reviewed p may have read that the data stays, or that there is none.
func (p Fingerprints) unannounced(key string, now []plan.Effect) []plan.Effect {
	out := plan.Unannounced(p.Effects[key], now)
	for _, e := range plan.Unshown(p.Effects[key], now) {
		if e.Kind == plan.Deletes && e.Needs == "" {
			out = append(out, e)
		}
	}
	return out
}

// Stale returns the diagnostic for a plan that is out of date. why introduces the list of what
// moved; more is further advice.
func Stale(why string, moved []string, more string) diag.Diagnostic {
	const most = 12
	list := strings.Join(moved[:min(len(moved), most)], "\n  ")
	if len(moved) > most {
		list += fmt.Sprintf("\n  and %d more", len(moved)-most)
	}
	return diag.Diagnostic{Kind: diag.Stale, Summary: "Plan is stale",
		Detail: why + "\n  " + list + "\n\nMake a new plan and review it." + more}
}

// Digest hashes what a plan shows of a change: while nothing changes on the hosts, two
// plans have the same digest. The number of tasks to move isn't part of it, since tasks come
// and go all the time. For tasks that would be lost see Fingerprints.
func Digest(key string, c plan.Change) string {
	type shown struct {
		Key    string
		Action plan.Action
		Deltas []plan.Delta
		Ops    []string
		Risk   plan.Risk
	}
	s := shown{Key: key, Action: c.Action, Deltas: c.Deltas, Risk: c.Risk}
	if s.Risk.Level == plan.Drains || s.Risk.Level == plan.Kills {
		s.Risk = plan.Risk{Level: plan.Restart}
	}
	for _, o := range c.Ops {
		s.Ops = append(s.Ops, o.Describe())
	}
	b, err := json.Marshal(s)
	if err != nil {
		panic("plan: a change cannot be marshalled: " + err.Error())
	}
	return plan.Hash(b)
}
