package framework

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/steps"
)

var settingOverridden = plan.Rule{Kind: plan.Keeps, Needs: plan.AllowDrops,
	When:      "Somebody else's unit, drop-in or file of variables overrides a setting of Marathon or Metronome.",
	Unless:    "None unless this plan gives that setting a new value.",
	Unchecked: "start scripts, containers, and Marathon before 1.5"}

// overrides finds the settings that an instance takes from other people's units, drop-ins and files of variables,
// whatever the configuration says. These files stay in place.
type overrides struct {
	f *Framework
	i Instance
}

func (o overrides) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	own := o.ownFiles()
	if q.Rollback || !writesAny(q, lane, own) {
		return nil
	}
	query := daemon.Start{Service: o.f.Name}.Query("")
	facts, read := q.Ask(lane, query)
	if answer, _ := query.In(facts); !read || answer.Late {
		e := settingOverridden.On("the settings of other drop-ins", "possibly, because they can't be read", "")
		return []plan.Effect{e.Assumed("no answer from " + lane)}
	}
	started := daemon.StartedIn(query, facts)
	present := maps.Clone(started.Files)
	maps.Copy(present, started.Units)
	before := o.inOwnFiles(present)
	declared := o.f.declared(o.i, o.inOwnFiles(own))
	for _, s := range o.effective(started, own) {
		wanted, isDeclared := declared.Last(s.Name)
		coverage := declared.Covers(s)
		if own[s.Place] != "" || coverage == plan.Covered || !isDeclared && s.Kind != setting.OfProgram {
			continue
		}
		e := settingOverridden.On(s.Name, s.Place+" sets it, whatever the configuration says",
			"Remove the setting from that file, so that the declared value applies.")
		if coverage != plan.Overridden || before.Contains(wanted) {
			e = e.Waived()
		}
		effects = append(effects, e)
	}
	return effects
}

// ownFiles returns the declared texts by path.
func (o overrides) ownFiles() map[string]string {
	texts := map[string]string{}
	for _, x := range o.f.Files(o.i) {
		texts[x.Path] = cmp.Or(string(x.Content), x.Secret.Reveal())
	}
	if o.f.bare() {
		texts[o.f.UnitPath()] = string(o.f.unit())
	}
	return texts
}

func writesAny(q *plan.Inquiry, lane string, files map[string]string) bool {
	return slices.ContainsFunc(q.PlannedOn(lane), func(c plan.Planned) bool {
		return slices.ContainsFunc(c.Change.Ops, func(op plan.Operation) bool {
			write, ok := op.(steps.WriteFile)
			return ok && files[write.Path] != ""
		})
	})
}

// inOwnFiles reads the settings of the texts at clusterform's paths.
func (o overrides) inOwnFiles(texts map[string]string) setting.List {
	return o.f.canonical(slices.Concat(setting.Unit(texts[o.f.DropInPath()]).Of(setting.OfEnv),
		setting.EnvironmentFile(texts[o.f.EnvironmentPath()]), setting.EnvironmentFile(texts[o.f.SecretsPath()])))
}

// effective returns the settings of the next start, each with its place. Files of variables override Environment,
// and later ones override earlier ones (systemd.exec(5)). Flags of the command line count last.
func (o overrides) effective(started daemon.Started, own map[string]string) (out setting.List) {
	var inline, inFiles, arguments setting.List
	for _, unit := range o.units(started) {
		for _, s := range setting.Unit(cmp.Or(own[unit], started.Units[unit])) {
			switch {
			case s.Name == "EnvironmentFile":
				file := strings.TrimPrefix(s.Value, "-")
				text := cmp.Or(own[file], started.Files[file])
				inFiles = append(inFiles, o.placed(file, setting.EnvironmentFile(text))...)
			case s.Name == "ExecStart":
				arguments = o.placed(unit, o.flagsOf(s.Value))
			case s.Kind != setting.OfFile:
				inline = append(inline, o.placed(unit, setting.List{s})...)
			}
		}
	}
	for _, s := range slices.Concat(inline, inFiles, arguments) {
		out = append(out.Without(func(earlier setting.Setting) bool { return earlier.Name == s.Name }), s)
	}
	return out
}

// units returns the paths of the unit and its drop-ins, in the order in which systemd reads them.
func (o overrides) units(started daemon.Started) []string {
	all := providers.SortedSet(append(slices.Collect(maps.Keys(started.Units)), o.f.DropInPath()))
	dropIns := providers.Filter(all, daemon.IsDropIn)
	slices.SortStableFunc(dropIns, func(a, b string) int { return cmp.Compare(path.Base(a), path.Base(b)) })
	if o.f.bare() {
		return append([]string{o.f.UnitPath()}, dropIns...)
	}
	return append(slices.DeleteFunc(all, daemon.IsDropIn), dropIns...)
}

func (o overrides) placed(file string, settings setting.List) setting.List {
	return providers.Map(o.f.canonical(settings), func(s setting.Setting) setting.Setting {
		s.Place = file
		return s
	})
}

func (o overrides) flagsOf(command string) (out setting.List) {
	given := Running{Flags: map[string]string{}}
	words, _ := steps.Split(command) // systemd also rejects an open quote
	given.arguments(ownArguments(words))
	for _, name := range slices.Sorted(maps.Keys(given.Flags)) {
		flag := o.f.flagSetting(name, given.Flags[name])
		flag.AnyValue = flag.AnyValue || strings.ContainsAny(flag.Value, "$%") // systemd expands these
		out = append(out, flag)
	}
	return out
}
