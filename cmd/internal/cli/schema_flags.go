package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	goversion "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

// flagsAt has the attributes that take the flags of a daemon.
var flagsAt = map[string]release.Component{"mesos.masters.flags": release.Master, "mesos.agents.flags": release.Agent}

// flagSchema describes a flag of a daemon, for the argument flags of its block. A flag that
// changed has an entry for each form. Versions are those of Mesos.
type flagSchema struct {
	Name       string          `json:"name"`
	Type       string          `json:"type"`
	Default    *string         `json:"default,omitempty"` // of the newest version that has it
	Values     []string        `json:"values,omitempty"`
	Since      release.Feature `json:"since,omitempty"` // "" when it is older than what clusterform knows
	Deprecated release.Feature `json:"deprecated_since,omitempty"`
	Removed    release.Feature `json:"removed_in,omitempty"`
	Replaces   []string        `json:"replaces,omitempty"`
	ReplacedBy string          `json:"replaced_by,omitempty"`
}

func schemaOfFlag(f release.Flag) flagSchema {
	x := flagSchema{Name: f.Name, Type: string(f.Type), Default: f.Default, Values: f.Values, Since: f.Since,
		Deprecated: f.DeprecatedSince, Removed: f.RemovedIn, Replaces: f.OldNames,
		ReplacedBy: cmp.Or(f.RenamedTo, f.Instead)}
	if f.SinceOrEarlier {
		x.Since = ""
	}
	return x
}

func flagsOf(c release.Component) []flagSchema {
	out := providers.Map(release.Flags().Of(c, nil), schemaOfFlag)
	slices.SortFunc(out, func(a, b flagSchema) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Since, b.Since), cmp.Compare(a.Removed, b.Removed),
			cmp.Compare(a.Type, b.Type))
	})
	return out
}

// explainFlags describes a flag of an attribute in flagsAt, for programs and for people. Without a name, it lists all.
func explainFlags(path string, attribute attributeSchema, name string) (any, view.Topic, diag.List) {
	daemon := flagsAt[path]
	if name == "" {
		t := attribute.topic(path)
		t.Parts = providers.Map(release.Flags().Of(daemon, nil), flagHeading)
		return struct {
			attributeSchema
			Flags []flagSchema `json:"flags"`
		}{attribute, flagsOf(daemon)}, t, nil
	}
	f, finding := release.Flags().Lookup(daemon, name, nil)
	if finding.Status == release.Unknown {
		return nil, view.Topic{}, problem("Unknown flag", "%s\n\nAll names: clusterform schema %s",
			finding.Text(""), path)
	}
	t := flagHeading(f)
	t.Name, t.Doc = path+"."+f.Name, flagFacts(f)
	return schemaOfFlag(f), t, nil
}

func flagHeading(f release.Flag) view.Topic {
	t := view.Topic{Name: f.Name, Traits: []string{string(f.Type)}}
	if f.Default != nil {
		t.Traits = append(t.Traits, "default: "+defaultOfFlag(f.Default))
	}
	if f.RemovedIn != "" {
		t.Traits = append(t.Traits, "removed")
	} else if f.DeprecatedSince != "" {
		t.Traits = append(t.Traits, "deprecated")
	}
	return t
}

func defaultOfFlag(value *string) string {
	if value == nil {
		return "none"
	}
	return cmp.Or(*value, `""`)
}

// costsOfFlag words release.Flag.Restart.
var costsOfFlag = map[string]string{
	"recover": "may be incompatible with the agent's checkpointed state; see on_incompatible",
	"drain":   "affects the running containers",
}

// flagFacts has a line for each thing that the table knows about a flag.
func flagFacts(f release.Flag) string {
	var defaults []string
	for _, h := range f.DefaultHistory {
		defaults = append(defaults, defaultOfFlag(h.Default)+" from "+releaseName(h.From))
	}
	since, required := releaseName(f.Since), ""
	if f.SinceOrEarlier {
		since += " or earlier"
	}
	if f.Required {
		required = "since " + releaseName(cmp.Or(f.RequiredSince, f.Since))
	}
	var lines []string
	for _, fact := range []struct{ label, text string }{
		{"Not allowed in flags; set by", settings.SetBy(f.Component, f.Name)},
		{"Values", strings.Join(f.Values, ", ")},
		{"Minimum", f.Min},
		{"Maximum", f.Max},
		{"Required", required},
		{"Required if", f.RequiredIf},
		{"Since", since},
		{"Also in", strings.Join(providers.Map(f.BackportedTo, releaseName), ", ")},
		{"Deprecated since", releaseName(f.DeprecatedSince)},
		{"Removed in", releaseName(f.RemovedIn)},
		{"Replaces", strings.Join(f.OldNames, ", ")},
		{"Replaced by", cmp.Or(f.RenamedTo, f.Instead)},
		{"Defaults", strings.Join(defaults, ", ")},
		{"Only on", f.Platform},
		{"Only in builds with", f.Build},
		{"A change", costsOfFlag[f.Restart]},
		{"Note", f.Note},
	} {
		if fact.text != "" {
			lines = append(lines, fmt.Sprintf("%s: %s", fact.label, fact.text))
		}
	}
	return strings.Join(lines, "\n")
}

// releaseName is a version of a table as people call it; "" for none.
func releaseName(f release.Feature) string {
	v, err := goversion.NewVersion(string(f))
	if err != nil {
		return ""
	}
	return release.Name(v)
}
