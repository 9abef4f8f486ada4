package process

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// needs asks for the kernel options, modules and programs that the declared isolators need. The
// script prints "config" if the kernel's options can be read, then those that are on, as in the
// kernel's configuration. It prints "module" and "program" for those that exist.
func (p *Preflight) needs() (q steps.Output, needs []release.Isolator) {
	options, modules, programs := []string{}, []string{}, []string{}
	for _, i := range p.isolators() {
		if len(i.Options) == 0 && i.Program == "" {
			continue
		}
		needs = append(needs, i)
		options = slices.AppendSeq(options, maps.Keys(i.Options))
		modules = slices.AppendSeq(modules, maps.Values(i.Options))
		programs = append(programs, i.Program)
	}
	slices.Sort(options)
	slices.Sort(modules)
	return steps.Output{Script: fmt.Sprintf(`r=$(uname -r)
for f in /proc/config.gz /boot/config-$r /lib/modules/$r/config; do
  if [ -r $f ]; then echo config; { zcat $f 2>/dev/null || cat $f; } | grep -E '^CONFIG_(%s)='; break; fi
done
for m in %s; do
  if [ -e /sys/module/$m ] || grep -q "/$m\.ko" /lib/modules/$r/modules.dep /lib/modules/$r/modules.builtin 2>/dev/null; then echo module $m; fi
done
for p in %s; do if command -v $p >/dev/null; then echo program $p; fi; done; :`,
		strings.Join(options, "|"), strings.Join(modules, " "), strings.Join(programs, " "))}, needs
}

// CheckQueries returns the questions that only doctor asks.
func (p *Preflight) CheckQueries() (qs []plan.Query) {
	if q, needs := p.needs(); len(needs) > 0 {
		qs = append(qs, q)
	}
	if pair := p.limit(); pair != nil {
		qs = append(qs, pair.Version)
	}
	if p.Store != nil {
		qs = append(qs, p.Store.Output)
	}
	return qs
}

// Check reports what the daemon misses on its host.
func (p *Preflight) Check(f plan.Facts) []plan.Report {
	if pair := p.limit(); pair != nil {
		return append(p.checkIsolators(f), pair.Check(f)...)
	}
	if p.Store != nil && p.Store.Unfit(f) {
		return append(p.checkIsolators(f), minimum.ClassicStore.Report(InContainerd)...)
	}
	return p.checkIsolators(f)
}

// checkIsolators reports what isolators miss in the kernel and on the host.
func (p *Preflight) checkIsolators(f plan.Facts) []plan.Report {
	q, needs := p.needs()
	out, asked := q.In(f)
	if len(needs) == 0 || !asked {
		return nil
	}
	there := map[string]bool{}
	for line := range strings.Lines(string(out.Stdout)) {
		there[strings.TrimSpace(line)] = true
	}
	r := plan.Report{Kind: "kernel"}
	find := func(remedy, format string, args ...any) {
		r.Findings = append(r.Findings, plan.Finding{Problem: fmt.Sprintf(format, args...), Remedy: remedy})
	}
	for _, i := range needs {
		for _, option := range slices.Sorted(maps.Keys(i.Options)) {
			module := i.Options[option]
			switch asModule := there["CONFIG_"+option+"=m"]; {
			case !there["config"], there["CONFIG_"+option+"=y"], there["module "+module]:
			case asModule:
				find("Install it (Ubuntu: linux-modules-extra-$(uname -r), CentOS: kernel-modules-extra), or remove the isolator",
					"the isolator %s needs the kernel module %s, which isn't installed", i.Name, module)
			default:
				find("Boot a kernel that has it, or remove the isolator", "the isolator %s needs CONFIG_%s, and this kernel was built without it", i.Name, option)
			}
		}
		if i.Program != "" && !there["program "+i.Program] {
			find("Install it, for instance with a package block", "the isolator %s needs the program %s, which isn't installed", i.Name, i.Program)
		}
	}
	return []plan.Report{r}
}
