package solve

import (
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
}

func (l *Solver) timing(r *images.Recipe) (timing, error) {
	if r.Epoch != nil {
		return timing{fixedTimes, *r.Epoch}, nil
	}
	if v := l.Env(epochVariable); v != "" {
		n, err := strconv.ParseInt(v, 10, 64)
		if err != nil || n < 0 {
			return timing{}, fmt.Errorf("%s is %q, but must be a number of seconds since 1970, as date +%%s prints it",
				epochVariable, v)
		}
		return timing{fixedTimes, n}, nil
	}
	t := timing{clampedTimes, images.DefaultEpoch}
	switch {
	case r.Dockerfile != nil && slices.Contains(r.Dockerfile.Needs.Args, epochVariable):
		t.files = fixedTimes
	case r.KeepsTimes(), r.SBOM != "", r.Provenance != "": // attestations name the builder's digest
		t.files = keptTimes
	}
	if r.Context == nil {
		return t, nil
	}
	last := l.lastCommit(r.Context.Dir)
	if last.Time != 0 {
		t.epoch = last.Time
	}
	if last.doubt != "" && t.files != keptTimes {
		l.warn(diag.Warnf(r.Context.At, "Image may differ elsewhere", "Files get the time of the last commit that "+
			"changed the context, which is uncertain here: %s.\n\nAnother checkout of the same commit may give "+
			"another digest. Set source_date_epoch, or SOURCE_DATE_EPOCH, to fix the time.", last.doubt))
	}
	return t, nil
}

// lastCommit is the result of commit.Last.
type lastCommit struct {
	commit.Commit
	doubt string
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
	if l.commits == nil {
		l.commits = map[string]lastCommit{}
	}
	l.commits[dir] = last
	return last
}

// clamp sets back the times in the layers that an image doesn't have from its bases. metadata is that of its build.
func (l *Solver) clamp(ctx context.Context, image ocispecs.Descriptor, t timing, metadata map[string][]byte,
	fresh bool) (ocispecs.Descriptor, error) {
	c := store.Clamping{Epoch: t.epoch, Force: t.files == fixedTimes, Reuse: t.files == clampedTimes && !fresh}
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
