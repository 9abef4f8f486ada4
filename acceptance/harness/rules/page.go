package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// section is a heading of the manual's page, with the directories whose rules stand below it.
type section struct {
	title string
	dirs  []string
}

// sections are in the order of the page. The first that has a rule's directory, or one above it, takes the rule.
var sections = []section{
	{"Files, packages and services", []string{"providers/linux"}},
	{"Mesos and ZooKeeper", []string{"providers/mesos", "providers/zookeeper"}},
	{"Marathon and Metronome", []string{"providers/marathon", "providers/metronome", "providers/kit/framework"}},
	{"Daemons", []string{"providers/kit/daemon", "providers/tls"}},
	{"Apps and jobs", []string{"providers/app", "providers/kit/placement"}},
	{"Proxies and routes", []string{"providers/proxy"}},
	{"Docker", []string{"providers/docker"}},
	{"Swarm", []string{"providers/swarm"}},
	{"Kubernetes", []string{"providers/kubernetes"}},
	{"Backups", []string{"providers/backup"}},
	{"Hosts and configurations", product},
}

func (r *rule) section() string {
	contains := func(dir string) bool { return strings.HasPrefix(r.dir+"/", dir+"/") }
	i := slices.IndexFunc(sections, func(s section) bool { return slices.ContainsFunc(s.dirs, contains) })
	return sections[i].title
}

// tables returns the rules as the manual lists them.
func tables(rules []*rule) string {
	rules = slices.Clone(rules)
	slices.SortStableFunc(rules, func(a, b *rule) int { return cmp.Compare(a.fields["Kind"], b.fields["Kind"]) })
	rows := map[string]string{}
	for _, r := range rules {
		rows[r.section()] += r.row()
	}
	var page strings.Builder
	for _, s := range sections {
		if rows[s.title] != "" {
			fmt.Fprintf(&page, "\n## %s\n\n| effect | when | consent |\n|---|---|---|\n%s", s.title, rows[s.title])
		}
	}
	return page.String()
}

func (r *rule) row() string {
	when := r.fields["When"]
	if unchecked := r.fields["Unchecked"]; unchecked != "" {
		when += " Not checked: " + unchecked + "."
	}
	consent := "none"
	if needs := r.fields["Needs"]; needs != "" {
		consent = "`" + needs + "`"
	}
	if unless := r.fields["Unless"]; unless != "" {
		consent += ". " + unless
	}
	cell := strings.NewReplacer("|", `\|`).Replace
	return fmt.Sprintf("| %s | %s | %s |\n", r.fields["Kind"], cell(when), cell(consent))
}
