package view

import (
	"bytes"
	"fmt"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Upgrade is the way from one version of Mesos to another.
type Upgrade struct {
	From     string
	Stops    []string // the last one is where it ends
	Source   string   // of what is known
	Clusters []ClusterUpgrade
}

// ClusterUpgrade is what changes for one cluster on the way.
type ClusterUpgrade struct {
	Name    string
	Changes []release.Touched[diag.Range]
}

// PrintUpgrade shows the stops, and per cluster what each of them changes: with
// the lines that it concerns, or without any when it concerns every cluster.
func (s *Stream) PrintUpgrade(u Upgrade, src Sources, asJSON bool) {
	if asJSON {
		s.printUpgradeJSON(u)
		return
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s -> %s\n", u.From, strings.Join(u.Stops, " -> "))
	if len(u.Stops) > 1 {
		b.WriteString("At each version: set version and apply. Masters are upgraded first, then agents.\n")
	}
	switch {
	case src == nil:
		b.WriteString("\nThere is no configuration here. Run this beside one to see which of its settings must change.\n")
	case len(u.Clusters) == 0:
		b.WriteString("\nThe configuration has no mesos block, so there is nothing to compare.\n")
	}
	for _, c := range u.Clusters {
		fmt.Fprintf(&b, "\nmesos %q\n", c.Name)
		if len(c.Changes) == 0 {
			b.WriteString("  no known changes\n")
		}
		stop := -1
		for _, ch := range c.Changes {
			at := stopOf(u.Stops, ch.Entering)
			if at != stop {
				fmt.Fprintf(&b, "  up to %s\n", u.Stops[at])
				stop = at
			}
			mark := "-"
			if ch.Fatal && len(ch.Settings) > 0 {
				mark = "!"
			}
			fmt.Fprintf(&b, "    %s %s %s (%s): %s\n", mark, ch.Entering, ch.Component, ch.Kind, ch.What)
			fmt.Fprintf(&b, "      %s\n", ch.Do)
			seen := map[string]bool{}
			for _, set := range ch.Settings {
				line := sourceLine(set.At, src)
				if line != "" && !seen[line] {
					seen[line] = true
					b.WriteString("        " + line + "\n")
				}
			}
		}
	}
	fmt.Fprintf(&b, "\nDaemons fail to start until lines with ! are changed. Source: %s.\n", u.Source)
	s.Print(b.String())
}

// stopOf is the first stop that has a change.
func stopOf(stops []string, entering release.Feature) int {
	for i, s := range stops {
		if v, err := version.NewVersion(s); err == nil && entering.In(v) {
			return i
		}
	}
	return len(stops) - 1
}

// sourceLine is a place with the text of its first line.
func sourceLine(r diag.Range, src Sources) string {
	if r.IsZero() {
		return ""
	}
	out := fmt.Sprintf("%s:%d", r.File, r.Start.Line)
	if lines := bytes.Split(src(r.File), []byte("\n")); r.Start.Line >= 1 && r.Start.Line <= len(lines) {
		out += ": " + strings.TrimSpace(string(lines[r.Start.Line-1]))
	}
	return out
}

func (s *Stream) printUpgradeJSON(u Upgrade) {
	type change struct {
		Entering  string   `json:"entering"`
		Component string   `json:"component"`
		Kind      string   `json:"kind"`
		What      string   `json:"what"`
		Do        string   `json:"do"`
		Fatal     bool     `json:"fatal"`
		Places    []string `json:"places"`
	}
	clusters := map[string][]change{}
	for _, c := range u.Clusters {
		list := []change{}
		for _, ch := range c.Changes {
			o := change{string(ch.Entering), ch.Component, ch.Kind, ch.What, ch.Do, ch.Fatal && len(ch.Settings) > 0, []string{}}
			for _, set := range ch.Settings {
				o.Places = append(o.Places, fmt.Sprintf("%s:%d", set.At.File, set.At.Start.Line))
			}
			list = append(list, o)
		}
		clusters[c.Name] = list
	}
	s.printJSON(Indented(map[string]any{"from": u.From, "stops": u.Stops, "clusters": clusters, "source": u.Source}))
}
