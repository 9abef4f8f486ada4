package cli

import (
	"context"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan/diag"
)

func (a *app) outputCommand() *cobra.Command {
	var f hostFlags
	var raw bool
	c := &cobra.Command{Use: "output [NAME]", Short: "Shows the outputs of the configuration in this directory",
		Args: argsBetween(0, 1, "at most the name of one output"),
		Long: `Shows the outputs of the configuration in this directory (or that of -chdir).
Reads hosts only if an output needs them, such as the address of the leading master.

Sensitive outputs are only shown by name, with -raw or -json.`,
		Example: `  clusterform output
  clusterform output -json
  clusterform output -json credentials
  curl "$(clusterform output -raw leader)/state"`}
	c.ValidArgsFunction = completions(func() []string { return a.words(outputNames) })
	f.register(c.Flags())
	c.Flags().Lookup("json").Usage = "as one JSON object: sensitive, type and value of each output; " +
		"with NAME only the value, even if sensitive"
	c.Flags().BoolVar(&raw, "raw", false, "print a string, number or boolean without quotes or a newline")
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		return a.output(ctx, f, argument(args, 0), raw)
	})
	return c
}

func (a *app) output(ctx context.Context, f hostFlags, name string, raw bool) int {
	if raw && (f.json || name == "") {
		return a.fail(problem("Conflicting flags", "-raw needs the name of an output, and can't be combined with -json."))
	}
	asJSON := f.objects()
	s, code := a.open(ctx, f, a.dir, "output")
	if s == nil {
		return code
	}
	defer s.close()
	names := outputNames(s.res)
	if name != "" && !slices.Contains(names, name) {
		ds := unknownOutput(name, names)
		if config.Found(os.DirFS(name)) {
			ds[0].Detail += " The outputs of the configuration in that directory: clusterform -chdir=" + name + " output"
		}
		return a.fail(ds)
	}
	if name != "" {
		names = []string{name}
	}
	values, ds := s.Outputs(s.ctx, names...)
	if name != "" && !ds.HasErrors() && !values[0].Known() {
		ds = notKnown(name, ds)
	}
	s.view.Diagnostics(ds)
	if name != "" && ds.HasErrors() {
		return exitCode(ds)
	}
	if raw {
		return a.rawOutput(values[0])
	}
	switch {
	case asJSON:
		a.out.PrintOutputsJSON(values, name)
	case name != "":
		a.out.PrintOutput(values, name)
	default:
		a.out.PrintOutputs(values)
	}
	return exitCode(ds)
}

// notKnown explains why the requested output has no value. In a list of outputs this is a warning;
// here it's an error.
func notKnown(name string, ds diag.List) diag.List {
	if len(ds) == 0 {
		return problem("Output is unknown", "The output %q needs information that no host has now, such as the leader during an election, or the digest of an image that isn't built.", name)
	}
	for i := range ds {
		ds[i].Severity = diag.Error
	}
	return ds
}

func unknownOutput(name string, names []string) diag.List {
	switch hint := diag.DidYouMean(name, names); {
	case hint != "":
		return problem("Unknown output", "There is no output %q.%s", name, hint)
	case len(names) == 0:
		return problem("Unknown output", "There is no output %q: the configuration declares no outputs.", name)
	}
	return problem("Unknown output", "There is no output %q; there are: %s.", name, strings.Join(names, ", "))
}

// rawOutput shows a sensitive value too, because it was asked for by name.
func (a *app) rawOutput(o eval.Output) int {
	if !o.Value.IsKnown() || o.Value.IsNull() || !o.Value.Type().IsPrimitiveType() {
		return a.fail(problem("Output has no raw form",
			"The output %q is not a known string, number or boolean. Use -json.", o.Name))
	}
	text, _ := convert.Convert(o.Value, cty.String) // every primitive value converts
	a.out.Reveal(text.AsString())
	return exitOK
}
