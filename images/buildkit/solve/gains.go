package solve

import (
	"encoding/json"
	"path/filepath"
	"slices"

	"github.com/opencontainers/go-digest"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/take"
	"github.com/clusterform/clusterform/plan/diag"
)

// warnOfGains names what the original of a take step has gained since the step was written. The first build of the
// step on this machine is the measure. Before that, only the expected omissions of a generated step can be told.
func (l *Solver) warnOfGains(r *images.Recipe, s images.Source) {
	if s.Request.Shrink != nil || !s.Request.KeepsConfig() {
		return
	}
	file, _ := filepath.Abs(s.At.File)                          // it only tells projects apart
	step, _ := json.Marshal([]any{file, s.Platform, s.Request}) // strings always can be
	key := digest.FromBytes(step).String()
	var before []take.Omission
	if json.Unmarshal(l.Store.Recall(key), &before) != nil {
		before = s.Omitted
		text, _ := json.Marshal(before)
		l.Store.Remember(key, text)
	}
	// image shrink writes a file with the name of its block.
	isGenerated := "image."+filepath.Base(file) == r.Addr+".cf.hcl"
	var lines []string
	for _, o := range s.Omitted {
		isNew := !slices.ContainsFunc(before, func(old take.Omission) bool { return old.Name == o.Name })
		if isNew || o.Expected && isGenerated {
			lines = append(lines, o.String())
		}
	}
	if lines != nil {
		l.warn(diag.Warnf(s.At, "Original has gained files", "%s lacks these parts of %s:%s\n\n"+
			"Add them to take, or replace from and take with a shrink block, which follows its original. "+
			"To do without them, set allow = [%q].", r.Addr, s.Name, indented(lines), images.Gained))
	}
}
