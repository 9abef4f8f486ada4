package collect

import (
	"context"
	"fmt"
	"os/exec"
	"path"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/kit/distro"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/bundle/apt"
)

// The two parts of a host's apt.State.
var (
	aptStatus      = steps.Output{Script: apt.StatusScript}
	aptPreferences = steps.Output{Script: apt.PreferencesScript}
)

// withApt runs a script on this machine if it has apt, and otherwise on the first of these hosts.
func (s *session) withApt(ctx context.Context, hosts []string, script string) (string, error) {
	if _, err := exec.LookPath("apt-get"); err == nil && runtime.GOOS == "linux" {
		cmd := exec.CommandContext(ctx, "sh")
		cmd.Stdin = strings.NewReader(script)
		out, _ := cmd.CombinedOutput() // the output says what failed
		return string(out), ctx.Err()
	}
	q := steps.Output{Script: script, Timeout: 10 * time.Minute}
	facts, errs := s.Read(ctx, map[string][]plan.Query{hosts[0]: {q}})
	if len(errs) > 0 {
		return "", fmt.Errorf("this machine doesn't have apt, and the host %s is unreachable. "+
			"Run bundle on Debian or Ubuntu, for example in a container", hosts[0])
	}
	out, _ := q.In(facts[hosts[0]])
	return string(out.Stdout) + string(out.Stderr), nil
}

// systems says what the hosts run: as given, or as they answer.
func (s *session) systems(ctx context.Context, o Request) (map[string]Host, diag.List) {
	out := map[string]Host{}
	names := s.Config().Members()
	for _, text := range o.Systems {
		h, which, ds := systemOf(text)
		if ds != nil {
			return nil, ds
		}
		found := false
		for _, name := range names {
			if slices.ContainsFunc(which, func(pattern string) bool { ok, _ := path.Match(pattern, name); return ok }) {
				out[name], found = h, true
			}
		}
		if !found {
			return nil, run.Problem("Unknown host", "-os=%s: no host has such a name. The configuration has: %s.", text, strings.Join(names, ", "))
		}
	}
	asked := map[string][]plan.Query{}
	for _, r := range depend.Selected(o.Plan, s.Config().Desired) {
		if _, known := out[r.Lane]; !known && s.Config().Hosts[r.Lane] != nil {
			asked[r.Lane] = []plan.Query{steps.System{}, steps.Sources(), aptStatus, aptPreferences}
		}
	}
	facts, errs := s.Read(ctx, asked)
	if ds := run.Ended(ctx, nil); ds != nil {
		return nil, ds
	}
	for name, f := range facts {
		sys, _ := steps.System{}.In(f)
		status, _ := aptStatus.In(f)
		pins, _ := aptPreferences.In(f)
		h := Host{System: sys, Entries: linux.AptEntriesOn(f),
			State: apt.State{Status: string(status.Stdout), Preferences: string(pins.Stdout)}}
		if row, ok := distro.Of(sys); ok {
			h.Entries = withoutMirrors(h.Entries, linux.AptEntriesOf("/etc/apt/sources.list", row.Sources(sys.Arch)))
		}
		out[name] = h
	}
	if len(errs) == 0 {
		return out, nil
	}
	ds := run.HostProblems(errs)
	for i := range ds {
		ds[i].Detail += fmt.Sprintf(" To make the bundle without asking the host, say what it runs, for example -os=%s=debian:12/amd64.", ds[i].Host)
	}
	return nil, ds
}

// withoutMirrors are the repositories of a host, or those of its distribution if it has none. Cloud
// images name a file with mirrors instead of a URL: these have what the distribution has.
func withoutMirrors(entries, distribution []linux.AptEntry) []linux.AptEntry {
	if len(entries) == 0 {
		return distribution
	}
	for i, e := range entries {
		if strings.HasPrefix(e.URI, "mirror") && len(distribution) > 0 {
			at := slices.IndexFunc(distribution, func(d linux.AptEntry) bool { return d.Suite == e.Suite })
			entries[i].URI = distribution[max(at, 0)].URI
		}
	}
	return entries
}

// Systems are the values of Request.Systems for all hosts whose packages can be in a bundle.
func Systems() []string {
	var out []string
	for _, r := range distro.Rows() {
		if r.Archive != nil {
			out = append(out, strings.Replace(r.Label(), "-", ":", 1))
		}
	}
	return out
}

// systemOf reads a value of Request.Systems. which are patterns of host names.
func systemOf(text string) (h Host, which []string, ds diag.List) {
	names, system, ok := strings.Cut(text, "=")
	if !ok {
		names, system = "*", text
	}
	system, arch, ok := strings.Cut(system, "/")
	if !ok {
		arch = "amd64"
	}
	id, release, _ := strings.Cut(strings.ToLower(system), ":")
	sys := run.OnNewHost(steps.System{}).(steps.SystemFact)
	sys.ID, sys.VersionID, sys.Arch = id, release, arch
	row, ok := distro.Of(sys)
	if !ok || row.BuildOnly {
		return h, nil, run.Problem("Unknown system", "-os=%s: write [HOSTS=]DISTRIBUTION:RELEASE[/ARCHITECTURE], such as debian:12 or a1,a2=ubuntu:22.04/arm64. Bundles can have packages for %s.",
			text, strings.Join(Systems(), ", "))
	}
	sys.Init, sys.Packages, sys.Codename = row.Init, row.Packages, row.Codename
	return Host{System: sys, Entries: linux.AptEntriesOf("/etc/apt/sources.list", row.Sources(arch))}, strings.Split(names, ","), nil
}
