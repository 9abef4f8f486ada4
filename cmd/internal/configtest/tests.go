// Package configtest runs the test files of a configuration (*.cftest.hcl) on throw-away hosts. A rehearsal is such a
// file too.
//
// It knows neither flags nor how hosts are made: the caller does that. Start reading at Tests.Run. runs.go has a run
// block, commands.go what it does, conditions.go what it asserts, and site.go how a configuration is adapted.
package configtest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Tests runs test files: each on hosts of its own, which have the names of the
// configuration's hosts and are removed in the end. A file whose runs only plan needs none.
type Tests struct {
	// Options are for a session. Their View is asked for each run.
	Options run.Options
	Make    Maker
	// Obstacles says why Make can't work on this machine. It is nil for hosts in memory, which need nothing.
	Obstacles func() diag.List
	View      view.Tests
	Keep      bool // leaves the hosts
	// Unchanged also rehearses a version that declares the same as the other one.
	Unchanged bool
	// Again lists the hosts that earlier tests left. If it is set, each file continues on its own ones.
	Again func() ([]*Machines, error)
	// Interrupted says after a run that the user stopped it.
	Interrupted bool
}

// Run runs files one after the other, and reports whether all tests passed.
func (t *Tests) Run(ctx context.Context, files []*config.Test) bool {
	// All files are prepared first, so that no host is made if this machine lacks something for one of them.
	opened := providers.Map(files, t.open)
	for _, f := range opened {
		defer f.versions.remove()
		f.prepare(ctx)
	}
	good, lacks := true, t.lacks(ctx, providers.Filter(opened, (*file).makesHosts))
	for _, f := range opened {
		if t.Interrupted = t.Interrupted || ctx.Err() != nil; t.Interrupted {
			break
		}
		t.View.File(f.File)
		good = f.run(ctx, lacks) && good
	}
	t.Interrupted = t.Interrupted || ctx.Err() != nil
	t.View.Done()
	return good && !t.Interrupted
}

// Check finds the mistakes in files that can be found without hosts, and without other versions of the configuration.
func (t *Tests) Check(ctx context.Context, files []*config.Test) (ds diag.List, src view.Sources) {
	src = func(string) []byte { return nil }
	for _, f := range files {
		if failed := t.open(f).check(ctx); failed != nil {
			ds, src = append(ds, failed.Diagnostics...), failed.Sources.Or(src)
		}
	}
	return ds, src
}

// file is a test file while it runs.
type file struct {
	*Tests
	*config.Test
	site     *site
	versions versions
	sources  view.Sources // of all runs
	// machines is nil if its runs only plan.
	machines *Machines
	progress progress

	// What prepare has found:
	unchanged bool             // both versions declare the same
	failed    *view.TestResult // nil unless the file has errors
	evaluated []*eval.Result   // for the runs that apply
}

func (t *Tests) open(f *config.Test) *file {
	lab := f.Lab
	lab.Isolated = lab.Isolated || needsHosts(f)
	return &file{Tests: t, Test: f, site: newSite(lab), sources: Sources([]*config.Test{f})}
}

func needsHosts(f *config.Test) bool {
	return slices.ContainsFunc(f.Runs, func(r *config.TestRun) bool { return r.Command != "plan" })
}

// lacks returns the result of all files with hosts if this machine lacks something for one of them, or else nil.
func (t *Tests) lacks(ctx context.Context, files []*file) *view.TestResult {
	if len(files) == 0 || t.Obstacles == nil {
		return nil
	}
	lacks := view.TestResult{Status: view.TestError, Sources: files[0].sources, Diagnostics: t.Obstacles()}
	for _, f := range files {
		lacks.Sources = f.sources.Or(lacks.Sources)
		for _, res := range f.evaluated {
			lacks.Diagnostics = append(lacks.Diagnostics, t.Options.Lacks(ctx, res)...)
		}
	}
	if lacks.Diagnostics == nil {
		return nil
	}
	lacks.Diagnostics = run.Ended(ctx, run.OncePerLack(lacks.Diagnostics))
	return &lacks
}

func (f *file) makesHosts() bool { return !f.unchanged && f.failed == nil && needsHosts(f.Test) }

// run runs a prepared file. Only the first file with hosts shows the diagnostics of lacks.
func (f *file) run(ctx context.Context, lacks *view.TestResult) bool {
	makesHosts := f.makesHosts()
	switch {
	case f.unchanged:
		for _, note := range f.versions.notes {
			f.View.Note(note)
		}
		f.skip(0, "both versions declare the same")
		return true
	case f.failed != nil:
		f.report(*f.failed)
		f.skip(0, "the file has errors")
		return false
	case makesHosts && lacks != nil:
		if lacks.File == "" {
			lacks.File = f.File
			f.report(*lacks)
		}
		f.skip(0, "there are no hosts")
		return false
	case makesHosts:
		if failed := f.failure(ctx, f.unreadableImages(ctx)); failed != nil {
			f.report(*failed)
			f.skip(0, "an image can't be read")
			return false
		}
	}
	first := 0
	if makesHosts {
		began := time.Now()
		defer f.release(ctx)
		var err error
		if first, err = f.provide(ctx); err != nil {
			ds := run.Ended(ctx, run.Problems(err, "Hosts can't be created"))
			f.report(view.TestResult{File: f.File, Status: view.TestError, Elapsed: time.Since(began),
				Diagnostics: ds, Sources: Sources([]*config.Test{f.Test})})
			f.skip(0, "there are no hosts")
			return false
		}
		f.View.Hosts(f.site.hostNames(), time.Since(began))
		for _, note := range f.machines.Notes {
			f.View.Note(note)
		}
	}
	for _, note := range append(f.site.notes(), f.versions.notes...) {
		f.View.Note(note)
	}
	for _, r := range providers.Filter(f.Runs, f.isOther) {
		f.View.Note(fmt.Sprintf("%s is installed as it is now. To rehearse its changes, test it too.", r.From.Text))
	}
	since := time.Now()
	for i := first; i < len(f.Runs); i++ {
		r := f.runBlock(ctx, i, since)
		f.report(r)
		if r.Status == view.TestFail || r.Status == view.TestError {
			f.skip(i+1, fmt.Sprintf("%q failed", r.Name))
			if ctx.Err() == nil && !f.Interrupted {
				f.blameIsolation(r)
			}
			return false
		}
	}
	return true
}

// report shows a result. The user didn't write the file of a rehearsal, so no error quotes it.
func (f *file) report(r view.TestResult) {
	for i, d := range r.Diagnostics {
		if f.isRehearsal() && d.Subject != nil && d.Subject.File == f.File {
			r.Diagnostics[i].Subject, r.Diagnostics[i].Within = nil, ""
		}
	}
	f.View.Result(f.versions.named(r))
}

// prepare does everything that needs no hosts, so that mistakes are told before minutes are spent on these.
func (f *file) prepare(ctx context.Context) {
	unfound := f.versions.find(ctx, f.Options.Dir, f.Runs)
	if f.failed = f.failure(ctx, unfound); f.failed != nil {
		return
	}
	if f.unchanged = f.isUnchanged(ctx); f.unchanged {
		return
	}
	if f.failed = f.check(ctx); f.failed == nil && f.site.shrink() {
		f.failed = f.check(ctx)
	}
	f.failed = cmp.Or(f.failed, f.failure(ctx, f.site.unknownOmissions()))
}

// failure is the result of a file that can't run, or nil without diagnostics.
func (f *file) failure(ctx context.Context, ds diag.List) *view.TestResult {
	if ds == nil {
		return nil
	}
	return &view.TestResult{File: f.File, Status: view.TestError, Diagnostics: run.Ended(ctx, ds), Sources: f.sources}
}

// check evaluates the runs without any host, which also tells the site what they need.
func (f *file) check(ctx context.Context) *view.TestResult {
	failed := view.TestResult{File: f.File, Status: view.TestError, Sources: Sources([]*config.Test{f.Test})}
	told := map[string]bool{}
	f.site.arguments, f.evaluated = map[argument][]adaptedValue{}, nil
	for i, r := range f.Runs {
		if f.versions.lacks(r) {
			continue
		}
		o, r := f.forRun(i)
		o.Expanded = f.site.expanded
		res, ds := run.Load(ctx, o.Options)
		if len(r.Expected) > 0 {
			_, ds = res.Blocks(r.Expected)
		} else if !ds.HasErrors() {
			ds = checkConditions(res, r)
		}
		for _, d := range ds {
			if d.Severity == diag.Error && !told[d.Error()] {
				told[d.Error()] = true
				failed.Diagnostics = append(failed.Diagnostics, d)
				failed.Sources = run.SourcesOf(res).Or(failed.Sources)
			}
		}
		f.sources = run.SourcesOf(res).Or(f.sources)
		f.site.evaluated(res)
		if r.Command == "apply" && len(r.Expected) == 0 && res.Desired != nil {
			f.evaluated = append(f.evaluated, res)
		}
		if !f.isOther(r) {
			f.site.compareName(res.Name)
		}
	}
	if failed.Diagnostics == nil {
		return nil
	}
	return &failed
}

// forRun are the options for one run. The file is parsed again for each evaluation, because evaluating changes its
// expressions.
func (f *file) forRun(i int) (run.Options, *config.TestRun) {
	again, _ := config.ParseTest(f.Source, f.File)
	r, o := again.Runs[i], f.Options
	r.Timeout = f.slower(r.Timeout)
	vars := &config.Vars{Name: f.File, Source: f.Source, Attrs: slices.Concat(again.Vars, r.Vars)}
	o.Vars = append(slices.Clone(o.Vars), eval.Var{Parsed: vars})
	o.Values, o.Testing, o.Disposable = true, true, true
	o.Prompt, o.Lookup = nil, nil
	if r.From.Text != "" {
		o.Dir, o.SpareVars = f.versions.dirs[r.From.Text], true
		o.Vars = f.versions.variables(r.From.Text, f.Options.Dir, o.Vars)
		if !f.isOther(r) {
			o.Home = f.Options.Dir
		}
	}
	o.Placement = f.site.placement(i, f.machines)
	if f.machines == nil {
		o.Hosts = run.NewHosts
	} else if f.machines.mirror != nil {
		o.Registries = f.machines.mirror.Transport()
	}
	return o, r
}

func (f *file) slower(d time.Duration) time.Duration {
	if f.machines == nil {
		return d
	}
	return d * max(f.machines.Slowdown, 1)
}

// skip reports the runs that are not started: a run builds on those before it.
func (f *file) skip(from int, why string) {
	for _, r := range f.Runs[from:] {
		f.View.Result(view.TestResult{File: f.File, Name: r.Name, Status: view.TestSkip, Why: why, Rest: true})
	}
}
