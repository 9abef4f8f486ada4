package docker

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/steps"
)

// settingsChange returns the key of a change of daemon.json or the drop-in on a host, "" for none.
func (e *Engine) settingsChange(q *plan.Inquiry, lane string) string {
	return cmp.Or(changeOf(q, lane, settingsPath), changeOf(q, lane, e.dropInPath()))
}

// pending returns the keys and options of the engine on a host, as they are and as the plan leaves them.
func (e *Engine) pending(q *plan.Inquiry, lane string) (before, after setting.List, known bool) {
	line := steps.Output{Script: e.commandLine()}
	f, read := q.Ask(lane, settingsFile, linkedSettings, line)
	file, _ := settingsFile.In(f)
	linked, _ := linkedSettings.In(f)
	running, _ := line.In(f)
	if !read || running.Late {
		return nil, nil, false
	}
	keys := append(keysOf(file.Content), keysOf(linked.Stdout)...)
	options := optionsOf(strings.Fields(string(running.Stdout)))
	before = joinSettings(keys, options)
	if q.Rollback {
		if text, changes := restored(q, lane, settingsPath); changes {
			keys = keysOf(text)
		}
		if text, changes := restored(q, lane, e.dropInPath()); changes {
			options = optionsOf(strings.Fields(string(text)))
		}
		return before, joinSettings(keys, options), true
	}
	if declared := e.settingsOn(lane); declared != nil {
		keys = keysOf(declared.Content)
	} else if changeOf(q, lane, settingsPath) != "" {
		keys = nil
	}
	if e.dropIn != nil || changeOf(q, lane, e.dropInPath()) != "" {
		options = optionsOf(e.args)
	}
	return before, joinSettings(keys, options), true
}

// restored returns the content of a file after a rollback, and whether that changes or removes the file.
func restored(q *plan.Inquiry, lane, path string) (text []byte, changes bool) {
	for _, c := range q.PlannedOn(lane) {
		for _, op := range c.Change.Ops {
			if back, is := op.(steps.Restore); is && back.Path == path {
				kept := steps.Kept{Path: path, Dir: back.From, Content: settingsFile.Content}
				f, _ := q.Ask(lane, kept)
				answer, _ := kept.In(f)
				text = answer.File.Content
			}
		}
	}
	return text, changeOf(q, lane, path) != ""
}

// PlannedLabels returns the labels of the engine on a host after the plan, and whether the plan changes them.
func (e *Engine) PlannedLabels(q *plan.Inquiry, lane string) (labels map[string]string, changed bool) {
	if e.settingsChange(q, lane) == "" {
		return nil, false
	}
	before, after, _ := e.pending(q, lane)
	labels = labelsOf(after)
	return labels, !maps.Equal(labelsOf(before), labels)
}

func labelsOf(settings setting.List) map[string]string {
	labels := map[string]string{}
	for _, s := range settings {
		if s.Name == "label" {
			name, value, _ := strings.Cut(s.Value, "=")
			labels[name] = value
		}
	}
	return labels
}

// LabelUser is a Client that places tasks by the labels of the engine.
type LabelUser interface {
	// Relabelled returns the effects of new labels.
	Relabelled(q *plan.Inquiry, labels map[string]string) []plan.Effect
}

func (e *Engine) labelEffects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	labels, changed := e.PlannedLabels(q, lane)
	for _, name := range slices.Sorted(maps.Keys(e.clients[lane])) {
		if user, is := e.clients[lane][name].(LabelUser); is && changed {
			effects = append(effects, user.Relabelled(q, labels)...)
		}
	}
	return effects
}
