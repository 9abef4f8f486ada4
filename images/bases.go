package images

import (
	"maps"
	"slices"
	"strings"

	"github.com/containerd/platforms"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
)

// Resolved is what the reference of a base means.
type Resolved struct {
	Digest string
	// Manifests are those of an index, if they are known.
	Manifests []ocispecs.Descriptor
}

// has reports whether it includes each of the digests that an image has recorded.
func (r Resolved) has(recorded string) bool {
	lacks := func(digest string) bool {
		is := func(m ocispecs.Descriptor) bool { return m.Digest.String() == digest }
		return digest != r.Digest && !slices.ContainsFunc(r.Manifests, is)
	}
	return recorded != "" && !slices.ContainsFunc(strings.Fields(recorded), lacks)
}

// manifestFor returns the digest that a builder takes for a platform, "" for none.
func (r Resolved) manifestFor(p ocispecs.Platform) (digest string) {
	var best *ocispecs.Platform
	only := platforms.Only(p)
	for _, m := range r.Manifests {
		if m.Platform != nil && only.Match(*m.Platform) && (best == nil || only.Less(*m.Platform, *best)) {
			best, digest = m.Platform, m.Digest.String()
		}
	}
	return digest
}

// inDocker ends the digest of a base that no registry gave, but the builder's Docker.
const inDocker = "@docker"

// InDocker is the entry in Input.Bases for the image with this id in the builder's Docker.
func InDocker(id string) string { return id + inDocker }

// DockerID is the inverse of InDocker; ok is false for other entries.
func DockerID(base string) (id string, ok bool) { return strings.CutSuffix(base, inDocker) }

// MovedBases returns the references that no longer mean what an earlier input has. Docker's id only counts against
// another id: it says nothing about the digest in a registry that is down, or about a build that recorded no digest.
func (in Input) MovedBases(was Input) (moved []string) {
	for _, ref := range slices.Sorted(maps.Keys(in.Bases)) {
		now, before := in.Bases[ref], was.Bases[ref]
		_, isID := DockerID(now)
		_, wasID := DockerID(before)
		if now != "" && now != before && (wasID || !isID) && !in.Resolved[ref].has(before) {
			moved = append(moved, ref)
		}
	}
	return moved
}

// Pins returns the digests that a build must use, by reference.
func (in Input) Pins() map[string]string {
	pins := maps.Clone(in.Bases)
	for ref, r := range in.Resolved {
		pins[ref] = r.Digest
	}
	return pins
}

// Narrowed returns the input as the image of a recipe records it: with only the manifests that its build reads. native
// is the builder's platform, nil if there are several builders. Narrowing it again changes nothing.
func (in Input) Narrowed(r *Recipe, native *ocispecs.Platform) Input {
	read := r.platformsRead(native)
	in.Bases, in.Resolved = maps.Clone(in.Bases), maps.Clone(in.Resolved)
	for ref, base := range in.Resolved {
		var digests []string
		for _, p := range read {
			digests = append(digests, base.manifestFor(p))
		}
		slices.Sort(digests)
		if joined := strings.TrimSpace(strings.Join(slices.Compact(digests), " ")); joined != "" {
			in.Bases[ref] = joined
		}
		in.Resolved[ref] = Resolved{Digest: base.Digest}
	}
	return in
}

// platformsRead returns those for which a build may read bases, nil if they are unknown.
func (r *Recipe) platformsRead(native *ocispecs.Platform) (read []ocispecs.Platform) {
	names := slices.Clone(r.Platforms)
	if len(names) == 0 {
		names = []string{Native}
	}
	for _, x := range r.All() {
		if x.Dockerfile != nil {
			names = append(names, x.Dockerfile.Needs.Platforms...)
		}
		for _, s := range x.Used() {
			names = append(names, s.Platform)
		}
	}
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return name == "" }) {
		p, err := platforms.Parse(name)
		if name == Native && native != nil {
			p = *native
		} else if err != nil {
			return nil
		}
		read = append(read, p)
	}
	return read
}
