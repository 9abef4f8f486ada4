package minimum

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Pair is what one program needs of another on the same host.
type Pair struct {
	Program, Needs string
	Otherwise      string // what happens without it
	Remedy         string // without a full stop

	// The rest is set if later versions of the other program are unfit. Below is the first of its major
	// versions that is, Packages are its names, and Version prints the installed version.
	Below    int
	Pin      string // a further remedy, unless the host can't get an earlier version
	Packages []string
	Version  steps.Output
}

// The pairs, with their sources.
var (
	// Marathon calls the bindings as it starts (Main.scala), and Metronome contains Marathon.
	JavaBindings = Pair{Program: "Marathon or Metronome", Needs: "a libmesos with Java bindings",
		Otherwise: "it fails to start",
		Remedy: "Set libmesos to a package_source with Apache's build, or run the framework from a container. " +
			"See docs/platforms/packages.md"}
	// Agents read ContainerConfig of each image (src/docker/docker.cpp), which Docker's API 1.45 omits.
	DockerImages = Pair{Program: "The containerizer docker of Apache's Mesos", Needs: "a Docker before 26",
		Otherwise: "every new Docker task fails",
		Remedy: `Set env = { ` + DockerAPI + ` = "1.44" } in the agents block (with Docker's classic image store), ` +
			"or use ClusterD 0.9.0 or later",
		Pin:   `Or declare version = "< 26" for Docker`,
		Below: 26, Packages: dockerPackages, Version: dockerVersion}
	// Up to 0.8.0, agents need the Entrypoint of each image (commit abc0162cc). Docker's API 1.52 omits an empty one.
	DockerEntrypoints = Pair{Program: "The containerizer docker of ClusterD before 0.9.0", Needs: "a Docker before 29",
		Otherwise: "every new task whose image has no entrypoint fails",
		Remedy:    `Use ClusterD 0.9.0 or later, or set env = { ` + DockerAPI + ` = "1.51" } in the agents block`,
		Pin:       `Or declare version = "< 29" for Docker`,
		Below:     29, Packages: dockerPackages, Version: dockerVersion}
	// With containerd's store, the default of a new Docker 29, no version of the API has that field (moby,
	// daemon/containerd/image_inspect.go).
	ClassicStore = Pair{Program: "Apache's Mesos with " + DockerAPI, Needs: "Docker's classic image store",
		Otherwise: "every new Docker task fails",
		Remedy: "Set features = { containerd-snapshotter = false } in Docker's daemon settings, " +
			"or use ClusterD 0.9.0 or later"}
	// It is the default of the flags authenticators and authenticatee. source.CRAMMD5 installs it.
	CRAMMD5 = Pair{Program: "Mesos with credentials", Needs: "the SASL mechanism CRAM-MD5",
		Otherwise: "nobody can authenticate"}
)

var (
	dockerPackages = []string{"docker.io", "docker-ce", "docker-ee", "docker", "moby-engine"}
	dockerVersion  = steps.Output{Script: `PATH=$PATH:/usr/sbin:/usr/local/bin dockerd --version 2>/dev/null |
  sed -n 's/^Docker version \([0-9.]*\).*/\1/p'`}
)

// DockerAPI is the variable that makes Docker's client ask for an older version of the API.
const DockerAPI = "DOCKER_API_VERSION"

// Pairs returns the whole table.
func Pairs() []Pair {
	return []Pair{JavaBindings, DockerImages, DockerEntrypoints, ClassicStore, CRAMMD5}
}

// Problem describes a pair that doesn't work. cause is a sentence about the other program.
func (p Pair) Problem(cause string) string {
	return fmt.Sprintf("%s needs %s, or %s. %s", p.Program, p.Needs, p.Otherwise, cause)
}

// Refusal is Problem with the remedy.
func (p Pair) Refusal(cause string) string { return p.Problem(cause) + " " + p.Remedies() + "." }

// Remedies returns Remedy and Pin.
func (p Pair) Remedies() string { return strings.TrimSuffix(p.Remedy+". "+p.Pin, ". ") }

// Diagnostic is the error of a declaration.
func (p Pair) Diagnostic(at diag.Range, cause string) diag.List {
	return diag.Errorf(at, "Programs can't work together", "%s", p.Refusal(cause))
}

// Report is the finding of doctor.
func (p Pair) Report(cause string) []plan.Report {
	problem := strings.TrimSuffix(p.Problem(cause), ".")
	return []plan.Report{{Kind: "host", Findings: []plan.Finding{{Problem: problem, Remedy: p.Remedies()}}}}
}

// Verify returns an operation that fails if a condition in shell holds after an installation.
func (p Pair) Verify(condition, cause string) plan.Operation {
	return steps.Command{Label: "check for " + p.Needs,
		Script: fmt.Sprintf("if %s; then echo %s >&2; exit 1; fi", condition, steps.Quote(p.Refusal(cause)))}
}

// exceeds reports whether a version, as any package manager writes it, is unfit.
func (p Pair) exceeds(version string) bool {
	major, _, _ := strings.Cut(linux.UpstreamVersion(version), ".")
	n, _ := strconv.Atoi(major)
	return n >= p.Below
}

// installed returns the version of the other program on a host, "" for none.
func (p Pair) installed(f plan.Facts) string {
	answer, _ := p.Version.In(f)
	return string(bytes.TrimSpace(answer.Stdout))
}

// InstalledDocker returns the version of Docker on an agent that runs Docker tasks, nil if the plan hasn't read it.
func InstalledDocker(f plan.Facts) *version.Version {
	v, _ := version.NewVersion(DockerImages.installed(f))
	return v
}

// Check reports a host that has an unfit version. It needs the answer to Version.
func (p Pair) Check(f plan.Facts) []plan.Report {
	if v := p.installed(f); p.exceeds(v) {
		return p.Report("This host has version " + v + ".")
	}
	return nil
}

// RefuseUpgrades refuses upgrades of packages that would bring an unfit version.
func (p Pair) RefuseUpgrades(pending []plan.Delta) string {
	for _, d := range pending {
		if slices.Contains(p.Packages, d.Field) && p.exceeds(d.After) && !p.exceeds(d.Before) {
			return p.Refusal(fmt.Sprintf("This would upgrade %s to %s.", d.Field, d.After)) +
				" If no block declares the package, put it on hold."
		}
	}
	return ""
}

// Limited is the role of a daemon that may fail with later versions of another program.
type Limited interface {
	daemon.Role
	// Limit returns the pair, nil if the declared daemon has none.
	Limit() *Pair
	// HadLimit reports whether the pair also applies to the daemon that the host has now.
	HadLimit(plan.Facts) bool
}

// Dependent is the role of a daemon that runs on after its pair broke, and fails at its next start.
type Dependent interface {
	daemon.Role
	// RefuseStart returns the refusal of a start on the host as it is, nil for none. It is unsafe if the start
	// would succeed, and do harm.
	RefuseStart(plan.Facts) *plan.Refusal
}

// LimitOf returns the limit of a spec, nil for none.
func LimitOf(spec plan.Spec) *Pair {
	if role, ok := daemon.RoleOf[Limited](spec); ok {
		return role.Limit()
	}
	return nil
}

// Settle holds each host to the limits of its daemons, whichever block declares the other program. A plan
// is refused only if it breaks a pair: a host that is broken already must stay open to other changes.
func Settle(all []*plan.Resource) (ds diag.List) {
	packages := map[string][]*plan.Resource{} // by host
	for _, r := range all {
		if pkg, ok := r.Spec.(linux.Package); ok && !pkg.Absent {
			packages[r.Lane] = append(packages[r.Lane], r)
		}
	}
	reported := map[diag.Range]bool{}
	for _, service := range all {
		role, ok := daemon.RoleOf[Limited](service.Spec)
		if !ok || role.Limit() == nil {
			continue
		}
		l := limit{Pair: *role.Limit(), role: role, lane: service.Lane}
		for _, r := range packages[l.lane] {
			if slices.Contains(l.Packages, r.Spec.(linux.Package).Name) {
				l.pkg = r
			}
		}
		service.Refuse(l.refuse, l.Version)
		if l.pkg == nil {
			continue
		}
		l.pkg.Refuse(l.refuse, append(service.Spec.Queries(), l.Version)...)
		l.pkg.AlsoVerify(l.verify)
		if v := l.declared(); v != "" && !reported[l.pkg.Source] {
			reported[l.pkg.Source] = true
			ds = append(ds, l.Diagnostic(l.pkg.Source, fmt.Sprintf("The declared version is %q.", v))...)
		}
	}
	return ds
}

// limit is a pair on one host.
type limit struct {
	Pair
	role Limited
	lane string
	pkg  *plan.Resource // of the other program, nil if no block declares it
}

// declared returns the declared version if it allows only unfit ones, and "" otherwise.
func (l limit) declared() string {
	pkg := l.pkg.Spec.(linux.Package)
	declared := cmp.Or(pkg.FileVersion, pkg.Version)
	for constraint := range strings.SplitSeq(declared, ",") {
		if l.exceeds(strings.TrimLeft(constraint, " ~>=")) {
			return declared
		}
	}
	return ""
}

// expected returns the version that the host has after the plan, "" if that isn't known. Old lists of
// packages count: newer ones offer no older version.
func (l limit) expected(f plan.Facts) string {
	if l.pkg == nil {
		return l.installed(f)
	}
	pkg := l.pkg.Spec.(linux.Package)
	if v := pkg.Expected(f, true); v != "" {
		return v
	}
	return pkg.Offered(f)
}

func (l limit) broken(f plan.Facts) bool { return l.role.HadLimit(f) && l.exceeds(l.installed(f)) }

func (l limit) refuse(facts map[string]plan.Facts) *plan.Refusal {
	f := facts[l.lane]
	switch v, oldest := l.expected(f), l.oldest(f); {
	case l.broken(f):
	case l.exceeds(oldest) && (v == "" || l.exceeds(v)):
		l.Pin = ""
		cause := "This host's repositories have no version before " + linux.UpstreamVersion(oldest)
		if v == "" {
			cause += ", so remove the declared one"
		}
		return plan.Impossible(l.Refusal(cause + "."))
	case l.exceeds(v):
		return plan.Impossible(l.Refusal("This host has or would get version " + linux.UpstreamVersion(v) + "."))
	}
	return nil
}

// oldest returns the oldest version that the host's lists offer; "" if the plan may bring other repositories.
func (l limit) oldest(f plan.Facts) string {
	if l.pkg == nil || len(l.pkg.Triggers) > 0 {
		return ""
	}
	return l.pkg.Spec.(linux.Package).Oldest(f)
}

// verify checks a version that only new lists of packages decide.
func (l limit) verify(in plan.Input) []plan.Operation {
	if l.pkg.Spec.(linux.Package).Expected(in.Facts, len(l.pkg.Triggers) > 0) != "" || l.broken(in.Facts) {
		return nil
	}
	condition := fmt.Sprintf(`v=$(%s) && [ "${v%%%%.*}" -ge %d ] 2>/dev/null`, l.Version.Script, l.Below)
	return []plan.Operation{l.Verify(condition, "This host's repositories brought a later version.")}
}
