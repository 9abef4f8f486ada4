package configtest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"time"

	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/limits"
)

// progress is how far a file has come. It is kept with the hosts, so that the file can continue there.
type progress struct {
	File string    `json:"file"` // absolute
	Run  string    `json:"run"`  // the last one that began
	At   time.Time `json:"at"`
	// Outcome is that of the run's command; nil if that hasn't succeeded.
	Outcome *outcome `json:"outcome,omitempty"`
	// RolledOut says that the last apply changed something that a rollback may undo.
	RolledOut bool `json:"rolled_out,omitempty"`
}

// outcome is what conditions know of a command after it has ended.
type outcome struct {
	Plan ctyjson.SimpleJSONValue `json:"plan"`
	// Planned lists the changes, for people.
	Planned string `json:"planned"`
	// Traffic is nil if no client ran.
	Traffic []view.Traffic `json:"traffic"`
}

const progressFile = "test.json"

// identity tells a file from those of other configurations. That of a rehearsal has no directory in its name.
func (f *file) identity() string {
	path, _ := filepath.Abs(filepath.Join(f.Options.Dir, filepath.Base(f.File))) // without it, no hosts are found again
	return path
}

// save notes how far a run has come.
func (f *file) save(r *config.TestRun, o *outcome) error {
	p := &f.progress
	p.File, p.Run, p.At, p.Outcome = f.identity(), r.Name, time.Now(), o
	if f.machines == nil || !f.Keep && f.Again == nil {
		return nil
	}
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(f.machines.Dir, progressFile), text, 0o600)
}

// resume takes the hosts that were last kept for the file, and returns the index of the last run on them.
func (f *file) resume() (int, error) {
	kept, err := f.Again()
	if err != nil {
		return 0, err
	}
	for _, m := range kept {
		var p progress
		text, _ := limits.ReadLarge(filepath.Join(m.Dir, progressFile)) // other labs have none
		if json.Unmarshal(text, &p) == nil && p.File == f.identity() && p.At.After(f.progress.At) {
			f.machines, f.progress = m, p
		}
	}
	if f.machines == nil {
		return 0, run.Problem("No kept hosts", "No hosts were kept for %s. Run the test with -keep first.", f.File)
	}
	for _, host := range f.site.hostNames() {
		if f.machines.Address(host) == "" {
			return 0, run.Problem("Kept hosts don't fit", "The kept hosts lack %s. Run the test without -again.", host)
		}
	}
	at := slices.IndexFunc(f.Runs, func(r *config.TestRun) bool { return r.Name == f.progress.Run })
	if at < 0 {
		return 0, run.Problem("Kept hosts don't fit", "The kept hosts are at the run %q, which isn't among these. "+
			"Keep its name, or run the test without -again.", f.progress.Run)
	}
	return at, nil
}
