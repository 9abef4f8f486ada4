package linux

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

type commandBlock struct {
	Command      providers.Attr[string]             `cf:"command,required" doc:"the command, run by a POSIX shell"`
	Creates      providers.Attr[string]             `cf:"creates" doc:"don't run if this path exists"`
	Unless       providers.Attr[string]             `cf:"unless" doc:"don't run if this command succeeds"`
	OnlyIf       providers.Attr[string]             `cf:"onlyif" doc:"don't run if this command fails"`
	CheckTimeout providers.Attr[providers.Duration] `cf:"check_timeout" doc:"timeout for each of the unless and onlyif commands; default: 30s. If either times out, the command doesn't run"`
	RunOn        providers.Attr[providers.Refs]     `cf:"run_on" doc:"run only when these blocks change. After an interrupted run, the command may run twice"`
	Triggers     providers.Attr[map[string]string]  `cf:"triggers" doc:"run again when these values change"`
	Stdin        providers.Attr[secret.Text]        `cf:"stdin" doc:"standard input; may be secret. Changing stdin doesn't rerun the command: also change triggers"`
	Dir          providers.Attr[string]             `cf:"workdir" was:"dir" doc:"working directory"`
	Env          providers.Attr[map[string]string]  `cf:"env" doc:"environment variables"`
	Timeout      providers.Attr[providers.Duration] `cf:"timeout" doc:"timeout of the command; default: 10m"`
	Label        providers.Attr[string]             `cf:"label" doc:"name in plans and progress"`
	Risk         providers.Attr[string]             `cf:"risk" doc:"safe (default), reload, restart or irreversible"`
}

// defaultTimeout bounds a command that says nothing: a run that hangs for ever
// helps nobody.
const defaultTimeout = 10 * time.Minute

// risks are the words for what a command may cost.
var risks = map[string]plan.Level{
	"safe": plan.Safe, "reload": plan.Reload, "restart": plan.Restart, "irreversible": plan.Irreversible,
}

func expandCommand(in *providers.Instance, b *commandBlock) (providers.Expansion, diag.List) {
	ds := append(checkPath(b.Creates), checkPath(b.Dir)...)
	risk, ok := risks[b.Risk.Or("safe")]
	if !ok {
		ds = append(ds, diag.Errorf(b.Risk.At, "Unknown risk", "risk must be safe, reload, restart or irreversible, not %q.", b.Risk.V)...)
	}
	if !possible(steps.Command{Script: b.Command.V}) {
		ds = append(ds, diag.Errorf(b.Command.At, "Not a command", "It contains a NUL byte, which shells can't read.")...)
	}
	for _, name := range slices.Sorted(maps.Keys(b.Env.V)) {
		if !possible(steps.Command{Env: map[string]string{name: b.Env.V[name]}}) {
			ds = append(ds, diag.Errorf(b.Env.At, "Not an environment variable", "Invalid environment variable %q: use only letters, digits and underscores, don't start with a digit, and have no NUL byte in the value.", name)...)
		}
	}
	for _, script := range []providers.Attr[string]{b.Command, b.Unless, b.OnlyIf} {
		if strings.Contains(script.V, "\r\n") {
			ds = append(ds, diag.Warnf(script.At, "Script with Windows line ends", "Its lines end with CRLF. The shell reads the CR as part of the last word, so most commands fail. Save the file with LF line ends.")...)
		}
	}
	if b.RunOn.Set && (b.Creates.Set || b.Unless.Set || b.OnlyIf.Set || b.Triggers.Set) {
		ds = append(ds, diag.Errorf(b.RunOn.At, "Conflicting conditions", "run_on can't be combined with creates, unless, onlyif or triggers: it runs the command only when blocks change.")...)
	}
	if b.RunOn.Set && len(b.RunOn.V.Paths) > 0 {
		ds = append(ds, diag.Errorf(b.RunOn.At, "A path cannot be watched here", "run_on doesn't accept paths, because the host doesn't record whether a command ran before or after a path changed. Refer to the block that writes the file.")...)
	}
	return forHosts(in, ds, func(m *maker, lane string) {
		s := Command{
			ID: string(in.Addr), Label: b.Label.Or(string(in.Addr)), Script: b.Command.V, Stdin: b.Stdin.V, Dir: b.Dir.V, Env: b.Env.V,
			Creates: b.Creates.V, Unless: b.Unless.V, OnlyIf: b.OnlyIf.V, Triggers: b.Triggers.V, OnChange: b.RunOn.Set,
			CheckTimeout: b.CheckTimeout.V.Duration, Timeout: b.Timeout.V.Duration, Risk: plan.Risk{Level: risk},
		}
		s.Timeout = cmp.Or(s.Timeout, defaultTimeout)
		r := m.add("", lane, s)
		r.Triggers = Resolve(in, lane, b.RunOn.V).Keys
		r.RecordedTriggers = r.Triggers
	})
}
