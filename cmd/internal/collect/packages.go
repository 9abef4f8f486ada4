package collect

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/bundle"
	"github.com/clusterform/clusterform/steps/bundle/apt"
)

// install is an operation that installs packages, with its arguments for apt-get.
type install struct {
	need
	args []string
}

// packages gets what is installed, with all dependencies.
func (c *collector) packages(ctx context.Context, all []need) {
	installs := map[string][]install{} // by host
	pins := map[string]string{}        // that the configuration declares, by host
	digests := map[string]string{}     // of files on hosts, by host and path
	for _, n := range all {
		switch o := n.op.(type) {
		case steps.Fetch:
			digests[n.Lane+o.Path] = o.Digest
		case steps.WriteFile:
			if o.Upload != nil {
				digests[n.Lane+o.Path] = c.put(n, o.Upload)
			}
			if apt.IsPreferences(o.Path) {
				pins[n.Lane] += string(contentOf(o)) + "\n\n"
			}
		case steps.Install:
			if args := c.arguments(n, o, digests); args != nil {
				installs[n.Lane] = append(installs[n.Lane], install{n, args})
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(c.catalogs)) {
		if at := c.catalogs[key]; !c.failed() {
			c.fetch(ctx, at, c.resolve(ctx, at, installs, pins))
		}
	}
}

// arguments returns the packages of an operation that the bundle has to resolve.
func (c *collector) arguments(n need, o steps.Install, digests map[string]string) (args []string) {
	at := c.of[n.Lane]
	if at == nil {
		return nil // readRepositories has reported the host
	}
	for _, spec := range o.Packages {
		if spec.Within != "" {
			spec.Version = cmp.Or(linux.Newest(at.Versions(spec.Name), spec.Within), spec.Within)
		}
		arg := at.Find(spec.Name, spec.Version)
		if spec.File != "" {
			arg = c.fromFile(n, at, spec, digests[n.Lane+spec.File])
		} else if arg == "" && !at.part {
			c.unknown(n, at, spec)
		}
		if arg != "" {
			args = append(args, arg)
		}
		for _, name := range spec.Needs {
			if part := at.Find(name, ""); part != "" {
				args = append(args, part)
			}
		}
	}
	return args
}

// resolve asks apt what the hosts of a catalog download, and returns it with a block that needs it.
//
// Each host has three kinds of requests. With all its packages at once, apt says whether they can be
// installed. With each operation alone, it adds the alternatives that a host chooses before the later
// operations have run. Without installed packages, it adds what a reinstalled host needs.
func (c *collector) resolve(ctx context.Context, at *catalog, installs map[string][]install,
	pins map[string]string) map[*apt.Package]diag.Range {
	var requests []apt.Request
	var places []diag.Range
	ask := func(s apt.State, args []string, place diag.Range) int {
		same := func(r apt.Request) bool { return r.State == s && slices.Equal(r.Install, args) }
		if i := slices.IndexFunc(requests, same); i >= 0 {
			return i
		}
		requests, places = append(requests, apt.Request{State: s, Install: args}), append(places, place)
		return len(requests) - 1
	}
	asked := map[string][]int{} // by host: each operation alone, then all at once
	for _, host := range at.hosts {
		state, together := c.Hosts[host].State, []string{}
		state.Preferences = pins[host] + state.Preferences
		for _, one := range installs[host] {
			together = append(together, one.args...)
			asked[host] = append(asked[host], ask(state, one.args, one.Source))
		}
		if list := installs[host]; list != nil {
			asked[host] = append(asked[host], ask(state, together, list[0].Source))
			ask(apt.State{Preferences: state.Preferences}, together, list[0].Source)
		}
	}
	if requests == nil {
		return nil
	}
	answers, err := at.Resolve(requests, at.files, func(script string) (string, error) {
		return c.Apt(ctx, at.hosts, script)
	})
	if err != nil {
		if !c.stopped(ctx, err) {
			c.fail(places[0], "Dependencies of packages are unknown",
				"bundle asks apt which packages %s needs, but %s.", at.system, strings.TrimRight(err.Error(), "."))
		}
		return nil
	}
	for _, host := range at.hosts {
		if list := asked[host]; list != nil && answers[list[len(list)-1]].Problem != "" {
			i := list[slices.IndexFunc(list, func(i int) bool { return answers[i].Problem != "" })]
			c.fail(places[i], "Dependency can't be satisfied", "apt can't install %s on %s:\n\n%s\n\n"+
				"Declare the repository that has the missing packages, or other versions.",
				strings.Join(requests[i].Install, ", "), at.system, answers[i].Problem)
		}
	}
	needed := map[*apt.Package]diag.Range{}
	for i, a := range slices.Backward(answers) {
		for _, p := range a.Packages {
			needed[p] = places[i]
		}
	}
	return needed
}

// fetch downloads packages into the bundle.
func (c *collector) fetch(ctx context.Context, at *catalog, needed map[*apt.Package]diag.Range) {
	list := slices.SortedFunc(maps.Keys(needed), func(a, b *apt.Package) int { return strings.Compare(a.URL, b.URL) })
	each(ctx, list, func(p *apt.Package) {
		if c.failed() {
			return // a server that is down would be reported for each of its packages
		}
		sum, size, err := c.Maker.Get(ctx, p.URL, p.Digest)
		if err != nil {
			c.notDownloaded(ctx, needed[p], p.URL, err)
			return
		}
		c.add(bundle.Item{Kind: bundle.Package, Name: p.Name, Version: p.Version, System: at.system,
			URL: steps.PlainURL(p.URL), Digest: sum, Size: size})
	})
}

// put adds a package file of this machine, and returns its digest; other files come with the
// configuration.
func (c *collector) put(n need, up *steps.Upload) string {
	if !strings.HasSuffix(up.Local, ".deb") {
		return up.Digest
	}
	f, err := os.Open(up.Local)
	if err == nil {
		defer f.Close()
		_, _, err = c.Maker.Put(f)
	}
	if err != nil {
		c.fail(n.Source, "File can't be read", "%s.", err)
	}
	return up.Digest
}

// fromFile adds a package that is installed from a file, and returns it as an argument of apt-get.
func (c *collector) fromFile(n need, at *catalog, spec steps.PackageSpec, sum string) string {
	size, ok := c.Maker.Size(sum)
	if !ok {
		c.fail(n.Source, "Dependencies of a package are unknown", "The package %s comes from a file that is made on a host, so this machine can't read what it needs. Leave it out with -target or -limit.", spec.Name)
		return ""
	}
	r, err := c.Maker.Open(sum)
	var m linux.PackageMeta
	if err == nil {
		defer r.Close()
		m, err = linux.ReadPackage(r, spec.File)
	}
	if err != nil {
		c.fail(n.Source, "Package can't be read", "%s: %s.", spec.Name, err)
		return ""
	}
	c.add(bundle.Item{Kind: bundle.Package, Name: m.Name, Version: m.Version, System: at.system, Digest: sum, Size: size})
	p := apt.Local(m.Control)
	if !slices.ContainsFunc(at.files, func(known *apt.Package) bool { return known.String() == p.String() }) {
		at.files = append(at.files, p)
	}
	return p.String()
}

func (c *collector) unknown(n need, at *catalog, spec steps.PackageSpec) {
	if have := at.Versions(spec.Name); have != nil {
		c.fail(n.Source, "Version of a package isn't available", "The repositories for %s have no version %s of %s, only %s. Declare one of these, or the repository that has it.", at.system, spec.Version, spec.Name, strings.Join(have, ", "))
		return
	}
	if by := at.Providers(spec.Name); by != nil {
		c.fail(n.Source, "Virtual package", "%s is a virtual package. Declare one that provides it: %s.", spec.Name, strings.Join(by[:min(5, len(by))], ", "))
		return
	}
	c.fail(n.Source, "Package isn't available", "The repositories for %s have no package %s. Check the name, or declare the repository that has it.", at.system, spec.Name)
}
