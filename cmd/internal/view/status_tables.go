package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
)

// column shows a fact of reports.
type column struct{ header, fact string }

var (
	appColumns = []column{{"READY", "ready"}, {"FAILED (1h)", "recent_failures"}, {"AGE", "age_seconds"},
		{"HOSTS", "hosts"}, {"STATE", "state"}}
	useColumns = []column{{"LEADS TO", "target"}, {"CLIENTS", "clients"}, {"LAST USED", "last"}}
)

// columns has the kinds with a table of their own. All others stand among the components.
var columns = map[string][]column{
	"agent": {{"TASKS", "tasks"}, {"FREE CPUS", "cpus_free"}, {"MEMORY", "mem_free"}, {"DISK", "disk_free"},
		{"GPUS", "gpus_free"}, {"VERSION", "version"}, {"STATE", "state"}},
	"job": {{"RUNNING", "active_runs"}, {"SUCCEEDED", "succeeded"}, {"FAILED", "failed"}},
	"app": appColumns, "undeclared app": appColumns, "used name": useColumns, "used port": useColumns,
}

// partColumns has those of the kinds that only the status of one thing shows. They have no health of their own.
var partColumns = map[string][]column{
	app.KindTask: {{"OF", "of"}, {"HOST", "host"}, {"STATE", "state"}, {"VERSION", "version"}, {"AGE", "age_seconds"},
		{"MEMORY (MB)", "memory_bytes"}, {"CPUS", "cpus"}},
	app.KindEndedTask:  {{"HOST", "host"}, {"STATE", "state"}, {"AGO", "age_seconds"}, {"REASON", "reason"}},
	app.KindDeployment: {{"STATE", "state"}},
	app.KindVersion:    {{"AGE", "age_seconds"}, {"CHANGE", "change"}},
	app.KindRun:        {{"STATE", "state"}, {"AGE", "age_seconds"}, {"TOOK", "seconds"}},
	plan.KindDaemon:    {{"STATE", "state"}, {"AGE", "age_seconds"}, {"AUTOMATIC RESTARTS", "restarts"}},
	plan.KindChange: {{"AGO", "age_seconds"}, {"BY", "by"}, {"COMMAND", "operation"}, {"OUTCOME", "outcome"},
		{"BLOCKS", "blocks"}},
}

// A table with more than mostRows shows the ill things, and fills up to fewRows. A component has up to fewRows.
const (
	mostRows = 12
	fewRows  = 3
)

// tables shows the components, the kinds that have columns, and the last change.
func (s *Stream) tables(list []plan.Report, o ReportOptions) string {
	all := o.All
	var components []gridRow
	var tables []string
	footer := ""
	for _, same := range byKind(list) {
		switch first := same[0]; {
		case first.Kind == "last change":
			footer = oneLine("Last change: "+joined(", ", first.Name, stateOf(first))) + "\n" + footer
		case first.Kind == "room":
			for _, r := range same {
				footer += oneLine("Room: "+r.Fact("state").Text) + "\n"
			}
		case first.Kind == "access":
			footer += oneLine("Open: "+first.Fact("open").Text) + "\n"
		case first.Kind == "this machine", first.Kind == "cluster", first.Kind == "check": // they have only findings
		case partColumns[first.Kind] != nil:
			tables = append(tables, s.tableOf(urgentFirst(same), partColumns[first.Kind], all))
		case columns[first.Kind] == nil:
			components = append(components, componentRows(same, all)...)
		default:
			tables = append(tables, s.tableOf(urgentFirst(same), columns[first.Kind], all))
			if first.Fact("target").Name == "" && first.Kind != "undeclared app" && !o.One {
				components = append(components, tallyRow(same, "", freeInAll(same)))
			}
		}
	}
	overview := s.grid([]string{"COMPONENT", "HEALTHY", "HOSTS", "STATE"}, components)
	return joined("\n", overview, joined("\n", tables...), footer)
}

// freeInAll adds up the resources of agents; "" for other kinds, and if none is known.
func freeInAll(list []plan.Report) string {
	if !slices.ContainsFunc(list, func(r plan.Report) bool { return r.Fact("cpus_free").Value != nil }) {
		return ""
	}
	list = slices.DeleteFunc(slices.Clone(list), func(r plan.Report) bool { return !r.Well() })
	text := fmt.Sprintf("%.1f CPUs and %.1f GB of memory unused",
		plan.Total(list, "agent", "cpus_free"), plan.Total(list, "agent", "mem_free")/1024)
	if offered := plan.Total(list, "agent", "cpus_offered"); offered > 0 {
		text += fmt.Sprintf(", %.1f CPUs offered", offered)
	}
	return text
}

func isUnknown(r plan.Report) bool {
	return r.Unknown && r.Kind != "host" || r.Fact("ready").Text == "?" || r.Fact("active_runs").Text == "?"
}

// tallyRow is the first row of a component.
func tallyRow(same []plan.Report, hosts, state string) gridRow {
	well, unknown := 0, 0
	for _, r := range same {
		if r.Well() {
			well++
		} else if isUnknown(r) {
			unknown++
		}
	}
	tally := fmt.Sprintf("%d/%d", well, len(same))
	if unknown == len(same) {
		tally = fmt.Sprintf("?/%d", len(same))
	}
	row := gridRow{cells: []string{upperFirst(pluralOf(same[0].Kind)), tally, hosts, state}}
	if well < len(same) {
		row.style = red
	}
	return row
}

// stateOf joins the facts of a component.
func stateOf(r plan.Report) string {
	if r.Unknown {
		return "unknown"
	}
	var texts []string
	for _, f := range r.Facts {
		texts = append(texts, f.Text)
	}
	return joined(", ", texts...)
}

// componentRows has one row for the hosts that are in the same state.
func componentRows(same []plan.Report, all bool) (rows []gridRow) {
	state := func(r plan.Report) string {
		if r.Name == r.Host || stateOf(r) == "" {
			return stateOf(r)
		}
		return joined(": ", r.Name, stateOf(r))
	}
	told := slices.DeleteFunc(slices.Clone(same), func(r plan.Report) bool { return state(r) == "" })
	groups := groupedBy(urgentFirst(told), state)
	for i, group := range groups {
		if i == fewRows && len(groups) > i+1 && !all {
			return append(rows, gridRow{cells: []string{"", "", "", omitted(len(groups) - i)}})
		}
		var hosts []string
		for _, r := range group {
			hosts = append(hosts, r.Host)
		}
		on := someOf(slices.Compact(hosts), 4)
		if i == 0 {
			rows = append(rows, tallyRow(same, on, state(group[0])))
		} else {
			rows = append(rows, gridRow{[]string{"", "", on, state(group[0])}, styleOf(group[0])})
		}
	}
	if rows == nil {
		return []gridRow{tallyRow(same, "", namesOfServices(same))}
	}
	return rows
}

// namesOfServices stands in for the facts that services lack.
func namesOfServices(list []plan.Report) string {
	var names []string
	for _, r := range list {
		if r.Kind == "service" && !slices.Contains(names, r.Name) {
			names = append(names, r.Name)
		}
	}
	return someOf(names, 4)
}

// urgentFirst sorts the ill things to the front, then the fullest disks and the certificates that expire first.
func urgentFirst(list []plan.Report) []plan.Report {
	rank := map[style]int{red: -2, yellow: -1}
	margin := func(r plan.Report) int {
		days, _ := r.Fact("days_left").Value.(int)
		used, _ := r.Fact("disk_used_percent").Value.(int)
		return days - used
	}
	slices.SortStableFunc(list, func(a, b plan.Report) int {
		return cmp.Or(rank[styleOf(a)]-rank[styleOf(b)], margin(a)-margin(b))
	})
	return list
}

// styleOf is "" for a thing that needs no attention. Nobody has to act on an address that leads nowhere.
func styleOf(r plan.Report) style {
	switch {
	case !r.Well():
		return red
	case len(r.Notes) > 0, r.Fact("target").Value == "":
		return yellow
	}
	return ""
}

// tableOf shows things of one kind in its columns.
func (s *Stream) tableOf(same []plan.Report, columns []column, all bool) string {
	kind := same[0].Kind
	headers := []string{strings.ToUpper(kind)}
	for _, c := range columns {
		headers = append(headers, c.header)
	}
	spread := slices.ContainsFunc(same, func(r plan.Report) bool { return r.Host != same[0].Host })
	var rows []gridRow
	for i, r := range same {
		if !all && len(same) > mostRows && (i == mostRows || i >= fewRows && styleOf(r) == "") {
			return s.grid(headers, rows) + omitted(len(same)-i)
		}
		if spread && r.Name != r.Host && partColumns[kind] == nil {
			r.Name = joined(" on ", r.Name, r.Host)
		}
		row := gridRow{[]string{r.Name}, styleOf(r)}
		for _, c := range columns {
			fact := r.Fact(c.fact)
			if fact.Name == "" && c.fact != "gpus_free" {
				fact.Text = "?"
			}
			row.cells = append(row.cells, fact.Text)
		}
		rows = append(rows, row)
	}
	return s.grid(headers, rows)
}

// App is the report of an app.
type App struct {
	plan.Report
	OnPlatform string // its name there
}

// Apps shows the problems of apps, their table, and the URLs of their tasks.
func Apps(s *Stream, apps []App, asJSON bool) {
	var reports []plan.Report
	var urls []gridRow
	told := map[any]bool{}
	for _, a := range apps {
		shown := a.Report
		if state := a.Fact("state").Value; isUnknown(shown) && told[state] { // the same for all apps of a platform
			shown.Findings, shown.Unknown = nil, true
		}
		told[a.Fact("state").Value] = true
		if a.Kind != "app" {
			shown.Kind, shown.Name, shown.Notes = "app", a.Name+" (undeclared)", nil
		}
		reports = append(reports, shown)
		list, _ := a.Fact("urls").Value.([]string)
		for _, url := range list {
			urls = append(urls, gridRow{cells: []string{a.Name, url}})
		}
		if asJSON {
			o := map[string]any{"type": a.Kind, "address": a.Of, "name": a.OnPlatform,
				"findings": findingObjects(a.Findings)}
			for _, f := range a.Facts {
				o[f.Name] = f.Value
			}
			s.object(o)
		}
	}
	if !asJSON && len(apps) > 0 {
		sized := slices.Insert(slices.Clone(appColumns), 1,
			column{"MEMORY (MB)", "memory_bytes"}, column{"CPUS", "cpus"})
		s.Print(joined("\n", s.problems(reports, true), s.tableOf(reports, sized, true),
			s.grid([]string{"APP", "URL"}, urls)))
	}
}
