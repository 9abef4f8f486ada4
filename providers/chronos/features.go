package chronos

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/steps"
)

var plainFeatures = []definition.Plain{
	{Path: "disk", Feature: app.Disk},
	{Path: "runAsUser", Feature: app.User, Usual: `"root"`},
	{Path: "retries", Feature: app.Retries, Usual: "0"},
	{Path: "container.forcePullImage", Feature: app.AlwaysPull},
}

// unneeded are the fields that a run doesn't depend on, with what changes without them.
var unneeded = map[string]string{
	"owner":                 "Nobody gets a mail when a run fails.",
	"ownerName":             "Nobody gets a mail when a run fails.",
	"highPriority":          "Its runs don't start before those of other jobs.",
	"softError":             "It only matters to jobs that depend on this one, and no other platform has these.",
	"dataProcessingJobType": "Nothing counts the elements that a run has processed.",
}

// spellings is definition.Describer.Spellings.
var spellings = map[string][]string{"env": {"environmentVariables"}, "cmd": {"command"}, "args": {"arguments"},
	"fetch": {"uris"}}

// read returns a writer with the definition in a job's block.
func read(in *providers.Instance) *definition.Writer {
	w := &definition.Writer{In: in, Kind: "job"}
	w.Native(blockName, nil)
	if !w.Diags.HasErrors() && (text(w.Def["name"]) == "" || w.Def["schedule"] == nil && w.Def["parents"] == nil) {
		w.Say("json", "must hold a job of Chronos, with a name, and a schedule or parents")
	}
	return w
}

type describer struct{ definition.Describer }

// describe implements app.Kind.Describe. What it doesn't know stays a setting without a feature.
func describe(in *providers.Instance) ([]app.Setting, diag.List) {
	d := &describer{definition.Describer{Writer: read(in), Own: in.Body}}
	if d.Diags.HasErrors() {
		return nil, d.Diags
	}
	d.Def = normal(d.Def)
	d.Whole, d.Spellings = definition.Copied(d.Def), spellings
	d.variables()
	d.Argument("name", "name")
	d.Argument("description", "description")
	d.schedule()
	d.program()
	constraints, _ := d.take("constraints").([]any)
	for i, c := range constraints {
		words := append(texts(c), "", "", "")
		d.Constraint(fmt.Sprintf("constraints[%d]", i), words[0], words[1], words[2])
	}
	if seconds := d.take("maxCompletionTime"); seconds != nil {
		d.Add("maxCompletionTime", app.RunDeadline, "", plain(seconds)+"s")
	}
	definition.Tidy(d.Def)
	d.Plain(plainFeatures)
	d.Rest("container")
	for _, name := range slices.Sorted(maps.Keys(d.Def)) {
		if says := unneeded[name]; says != "" {
			d.AddAs(name, app.Setting{Fit: app.Differs, Says: says})
		} else {
			d.Add(name, "", "", nil)
		}
	}
	return d.Settings, nil
}

func (d *describer) take(path string) any { return definition.Take(d.Def, path) }

// variables adds those that Chronos gives every run, and that no job can override (MesosTaskBuilder.scala).
func (d *describer) variables() {
	for variable, field := range map[string]string{"CHRONOS_JOB_NAME": "name", "CHRONOS_JOB_OWNER": "owner"} {
		definition.Place(d.Def, "env."+variable, text(d.Def[field]))
	}
	for resource, field := range map[string]string{"CPU": "cpus", "MEM": "mem", "DISK": "disk"} {
		n := plain(d.Def[field])
		if !strings.Contains(n, ".") {
			n += ".0"
		}
		definition.Place(d.Def, "env.CHRONOS_RESOURCE_"+resource, n)
	}
}

func (d *describer) program() {
	runtime, network := definition.Bare, cmp.Or(text(d.take("container.network")), "HOST")
	switch kind := d.take("container.type"); {
	case definition.Member(d.Def, "container")["image"] == nil:
	case kind == "MESOS":
		runtime = definition.InMesos
	default:
		runtime = definition.InDocker
		d.take("runAsUser") // Mesos doesn't pass it to docker run
	}
	d.Argument("container.image", "image")
	d.Parameters("container.parameters")
	d.command(runtime)
	d.Sandbox("fetch", runtime)
	d.JobEnvironment(network == "HOST")
	for _, field := range []string{"cpus", "mem"} {
		if _, isNumber := d.Def[field].(float64); !isNumber {
			d.Work(field, "It must be a number.", app.Advise("Write %s as a number.", field))
		}
	}
	d.Task()
	d.Volumes("container.volumes")
	if name := text(d.take("container.networkName")); name != "" || network == "USER" {
		d.Add("container.network", app.Network, "", name)
	}
}

// command gives the command the form that it has on Marathon.
func (d *describer) command(r definition.Runtime) {
	line, shell, arguments := text(d.take("command")), d.take("shell") == true, texts(d.take("arguments"))
	switch {
	case strings.HasPrefix(line, "http") || strings.HasPrefix(line, "ftp"): // Chronos fetches it, and nothing else
		d.Def["fetch"] = []any{object{"uri": line, "executable": true}}
		d.Def["cmd"], arguments = steps.Quote("./"+path.Base(line)), nil
	case line == "":
	case shell: // Mesos ignores the arguments
		d.Def["cmd"], arguments = line, nil
	default:
		d.Add("command", app.Entrypoint, "", line)
		if r != definition.InDocker && len(arguments) > 0 {
			arguments = arguments[1:] // the first is the name of the program
		}
	}
	if len(arguments) > 0 {
		d.Def["args"] = providers.Map(arguments, func(word string) any { return word })
	}
}

func (d *describer) schedule() {
	s, err := scheduleOf(d.Def)
	var line, zone string
	if err == nil {
		line, zone, err = s.cron()
	}
	all := app.Arguments{"concurrent": d.take("concurrent") == true, "enabled": d.take("disabled") != true}
	if late, ok := parsePeriod(text(d.take("epsilon"))); ok && late != (period{}) {
		all["starting_deadline"] = (time.Duration(late.days)*day + late.exact).String()
	}
	field, parents := "schedule", texts(d.take("parents"))
	d.take("schedule")
	d.take("scheduleTimeZone")
	out := app.Setting{Fit: app.Differs, Says: "The schedule applies at once, even if its start is in the future."}
	if len(parents) > 0 {
		field, err = "parents", fmt.Errorf("it runs after %s", strings.Join(parents, ", "))
	}
	switch own := app.Sets(d.Own, "schedule"); {
	case own:
		out.Says = "The schedule block takes its place."
	case err != nil:
		d.Work(field, fmt.Sprintf("Cron can't express when it runs: %v.", err),
			app.Advise("Choose the times of the job in a schedule block. With enabled = false, "+
				"it only runs on request."))
		return
	default:
		all["cron"], all["timezone"] = line, zone
	}
	out.Common.Block("schedule", app.BodyOf(all))
	d.AddAs(field, out)
}
