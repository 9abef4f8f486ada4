package solve

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/buildkit/exporter/containerimage/exptypes"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/images/commit"
	buildcontext "github.com/clusterform/clusterform/images/context"
	"github.com/clusterform/clusterform/plan/diag"
)

const epochVariable = "SOURCE_DATE_EPOCH"

// fileTimes says what happens to the times of an image's files.
type fileTimes int

const (
	// keptTimes leaves them as the builder made them.
	keptTimes fileTimes = iota
	// clampedTimes sets them back to the last commit, in changed layers only, unless that would harm the image.
	clampedTimes
	// fixedTimes sets them back in all layers, because the user has asked for an epoch. A Dockerfile gets it as an
	// argument, which is part of its cache keys.
	fixedTimes
)

// timing is how an image gets its times.
type timing struct {
	files fileTimes
	epoch int64 // the image's time of creation, in seconds since 1970
	// latest and spread are the Epoch and the Spread of store.Clamping.
	latest, spread int64
}

const (
	// besideCommit is the spread for files that aren't committed. It is small, so that later commits get later times.
	besideCommit = 256
	// withoutCommit is that outside of Git: from 1980 to 1997.
	withoutCommit = 1 << 29
)

func fixedAt(epoch int64) timing { return timing{files: fixedTimes, epoch: epoch, latest: epoch} }

func (l *Solver) timing(r *images.Recipe) (timing, error) {
	if r.Epoch != nil {
		return fixedAt(*r.Epoch), nil
	}
	if v := l.Env(epochVariable); v != "" {
		n, err := strconv.ParseInt(v, 10, 64)
		if err != nil || n < 0 {
			return timing{}, fmt.Errorf("%s is %q, but must be a number of seconds since 1970, as date +%%s prints it",
				epochVariable, v)
		}
		return fixedAt(n), nil
	}
	t := timing{files: clampedTimes, epoch: images.DefaultEpoch}
	switch {
	case r.Dockerfile != nil && slices.Contains(r.Dockerfile.Needs.Args, epochVariable):
		t.files = fixedTimes
	case r.KeepsTimes(), r.SBOM != "", r.Provenance != "": // attestations name the builder's digest
		t.files = keptTimes
	}
	var last lastCommit
	if r.Context != nil {
		last = l.lastCommit(r.Context.Dir)
	}
	t.epoch = cmp.Or(last.Time, t.epoch)
	switch t.latest = t.epoch; {
	case t.files != clampedTimes:
	case last.Time == 0:
		t.latest, t.spread = t.epoch+withoutCommit, withoutCommit
	case slices.ContainsFunc(last.uncommitted, reads(r)):
		t.spread = besideCommit
	}
	if last.doubt != "" && t.files != keptTimes {
		l.warn(diag.Warnf(r.Context.At, "Image may differ elsewhere", "Files get the time of the last commit that "+
			"changed the context, which is uncertain here: %s.\n\nAnother checkout of the same commit may give "+
			"another digest. Set source_date_epoch, or SOURCE_DATE_EPOCH, to fix the time.", last.doubt))
	}
	return t, nil
}

// reads returns whether a recipe takes a path of its context.
func reads(r *images.Recipe) func(string) bool {
	o := buildcontext.Options{Ignore: r.Context.Ignored()}
	if paths, whole := r.Paths(); !whole {
		o.Paths = append([]string{}, paths...)
	}
	return o.Reads
}

// lastCommit is the result of commit.Last.
type lastCommit struct {
	commit.Commit
	doubt       string
	uncommitted []string
}

func (l *Solver) lastCommit(dir string) lastCommit {
	l.commitsMu.Lock()
	defer l.commitsMu.Unlock()
	last, known := l.commits[dir]
	if known {
		return last
	}
	git, _ := builder.LookPath(l.Env, "git") // Last tells if it is missing
	last.Commit, last.doubt = commit.Last(context.Background(), git, dir)
	if last.Time != 0 {
		last.uncommitted = commit.Uncommitted(context.Background(), git, dir)
	}
	if l.commits == nil {
		l.commits = map[string]lastCommit{}
	}
	l.commits[dir] = last
	return last
}

// clamp sets back the times in the layers that an image doesn't have from its bases. metadata is that of its build.
func (l *Solver) clamp(ctx context.Context, addr string, image ocispecs.Descriptor, t timing,
	metadata map[string][]byte, fresh bool) (ocispecs.Descriptor, error) {
	c := store.Clamping{Epoch: t.latest, Spread: t.spread, Force: t.files == fixedTimes,
		Reuse: t.files == clampedTimes && !fresh}
	if earlier, built := l.Store.Last(addr); built && c.Reuse {
		c.Earlier, _ = l.Store.DiffIDs(earlier) // without them, a changed layer still gets another time
	}
	for key, config := range metadata {
		if !strings.HasPrefix(key, exptypes.ExporterImageBaseConfigKey) || len(config) == 0 {
			continue
		}
		var base ocispecs.Image
		if err := json.Unmarshal(config, &base); err != nil {
			return image, err
		}
		c.Except = append(c.Except, base.RootFS.DiffIDs...)
	}
	return l.Store.Clamp(ctx, image, c)
}
