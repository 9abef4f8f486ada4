package linux

import (
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// uninstall adds an operation to a change, with all that it takes along.
func uninstall(c *plan.Change, op steps.Uninstall) {
	c.Ops = append(c.Ops, op)
	for _, name := range op.Names {
		c.Ends = append(c.Ends, plan.End{Kind: "package", ID: name})
		c.Guards = append(c.Guards, casualties{Name: name, Auto: op.Auto, Purge: op.Purge})
	}
}

// dataDirs are where programs keep data, as opposed to settings, logs and caches (FHS 3.0).
var dataDirs = []string{"/var/lib", "/var/opt", "/var/spool", "/var/www", "/srv", "/home", "/opt"}

var declaredPackageGoes = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A package of the configuration depends on a package that is removed."}

var foreignPackageInTheWay = plan.Rule{Kind: plan.Deletes,
	When: "A package that somebody else installed depends on a removed package, or conflicts with a new one. " +
		"Apply stops before that step."}

var dependenciesGo = plan.Rule{Kind: plan.Deletes,
	When:      "Automatically installed packages go with a removed package.",
	Unchecked: "with dnf and yum, dependencies that are no longer needed"}

// casualties finds the packages and directories that go with a package.
type casualties steps.Casualties

func (c casualties) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	ask := steps.Casualties(c)
	ask.Configuration = q.Name
	f, _ := q.Ask(lane, ask)
	found, read := ask.In(f)
	if !read {
		e := declaredPackageGoes.On("the packages that depend on "+c.Name, "they are unknown", "")
		return []plan.Effect{e.Assumed(noAnswer(lane))}
	}
	unplanned := func(name string) bool { return !q.Ends(plan.Ident{Lane: lane, Kind: "package", ID: name}) }
	for _, name := range providers.Filter(found.Managed, unplanned) {
		effects = append(effects, declaredPackageGoes.On("the package "+name, "it goes with "+c.Name,
			"Keep "+c.Name+" in a package block."))
	}
	for _, name := range providers.Filter(found.Explicit, unplanned) {
		effects = append(effects, foreignPackageInTheWay.On("the package "+name,
			"somebody else installed it, so apply stops before this step; remove it by hand first", ""))
	}
	if len(found.Automatic) > 0 {
		names := strings.Join(providers.SortedSet(found.Automatic), ", ")
		e := dependenciesGo.On("automatically installed packages", names, "")
		e.OnlyTransient = true
		effects = append(effects, e)
	}
	if c.Purge && c.Name == dockerPackage && !deleted(q, lane, dockerDir) {
		effects = append(effects, purgedDockerDir(q, lane)...)
	}
	for _, dir := range providers.SortedSet(found.Directories) {
		if dir == dockerDir || deleted(q, lane, dir) {
			continue
		}
		// A destroy asks for the data of its packages, but not for a declared directory that stays.
		asked := q.Destroy && !slices.Contains(declaredPaths(q, lane), dir)
		effects = append(effects, deletion{dir: dir, unasked: !asked && inside(dir, dataDirs...)}.Effects(q, lane)...)
	}
	return effects
}

var packageDisplaced = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When:      "A new package conflicts with an installed one, with apt, or obsoletes it, with dnf and yum.",
	Unless:    "None unless the configuration declares both.",
	Unchecked: "packages from a file, or from a repository that the host doesn't know yet"}

// displaced finds the packages that conflict with one that is installed from a repository, or that it obsoletes.
type displaced struct {
	by      Package
	version string
}

func (d displaced) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	ask := steps.Casualties{Name: d.by.Name, Install: true, Version: d.version, Configuration: q.Name}
	f, _ := q.Ask(lane, ask)
	found, _ := ask.In(f) // a host that doesn't answer fails the plan
	all := slices.Concat(found.Managed, found.Explicit, found.Automatic, found.Obsolete)
	for _, name := range providers.SortedSet(all) {
		object, detail := "the package "+name, "it conflicts with "+d.by.Name
		if slices.Contains(found.Obsolete, name) {
			detail = d.by.Name + " obsoletes it"
		}
		switch {
		case q.Ends(plan.Ident{Lane: lane, Kind: "package", ID: name}), slices.Contains(d.by.Alternatives, name):
		case slices.Contains(found.Explicit, name):
			effects = append(effects, foreignPackageInTheWay.On(object,
				detail+". Somebody else installed it, so apply stops at this step; remove it by hand first", ""))
		case declaresPackage(q, lane, name):
			effects = append(effects, packageDisplaced.On(object, detail, "Declare only one of the two packages."))
		default:
			effects = append(effects, packageDisplaced.On(object, detail, "").Waived())
		}
	}
	return effects
}

func declaresPackage(q *plan.Inquiry, lane, name string) bool {
	return slices.ContainsFunc(q.DeclaredOn(lane), func(r *plan.Resource) bool {
		s, _ := r.Spec.(Package)
		return s.Name == name && !s.Absent
	})
}

// deleted reports whether another change of the plan deletes a directory, or sets it aside.
func deleted(q *plan.Inquiry, lane, dir string) bool {
	for ; dir != "/"; dir = path.Dir(dir) {
		if q.Ends(plan.Ident{Lane: lane, Kind: "directory", ID: dir}) {
			return true
		}
	}
	return false
}
