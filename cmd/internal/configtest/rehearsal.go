package configtest

import (
	"context"
	_ "embed"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/write"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// rehearsalText has words in capitals for the values of a Rehearsal.
//
//go:embed rehearsal.cftest.hcl
var rehearsalText string

// Rehearsal is the built-in test of a change. Its fields are arguments of the test file.
type Rehearsal struct {
	From               string
	Allow, Reach, Omit []string
	MaxAgents          int
}

// Rehearse returns the test file of a rehearsal.
func (t *Tests) Rehearse(ctx context.Context, r Rehearsal) (*config.Test, diag.List) {
	o := t.Options.Options
	o.Prompt, o.Lookup, o.Placement = nil, nil, newSite(config.TestLab{}).placement(0, nil)
	res, _ := run.Load(ctx, o) // the check of the file reports its errors
	var others strings.Builder
	for _, dir := range providers.SortedSet(res.Configurations()) {
		fmt.Fprintf(&others, "\nrun %s {\n  from = %s\n}\n", quoted(dir+" comes up"), quoted(pathFrom(o.Dir, dir)))
	}
	from := r.From
	if NamesDirectory(from) {
		from = pathFrom(o.Dir, from)
	}
	list := func(words []string) string { return "[" + strings.Join(providers.Map(words, quoted), ", ") + "]" }
	text := strings.NewReplacer("MAX_AGENTS", strconv.Itoa(r.MaxAgents), "REACH", list(r.Reach), "OMIT", list(r.Omit),
		"OTHERS", others.String(), "FROM", quoted(from), "ALLOW", list(r.Allow),
		"DANGERS", list(plan.Dangers())).Replace(rehearsalText)
	return config.ParseTest([]byte(text), rehearsalFile)
}

// rehearsalFile is no name of a real test file, which ends in .cftest.hcl.
const rehearsalFile = "rehearsal"

func (f *file) isRehearsal() bool { return f.File == rehearsalFile }

// pathFrom returns a directory as a run of the configuration in base names it.
func pathFrom(base, dir string) string {
	relative, err := filepath.Rel(absolute(base), absolute(dir))
	switch {
	case err != nil:
		return absolute(dir)
	case NamesDirectory(relative):
		return relative
	}
	return "./" + relative
}

func quoted(text string) string { return write.Literal(cty.StringVal(text)) }
