package source

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/distro"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// buildsDir holds what was built, a directory for each set of inputs.
const buildsDir = "/var/lib/clusterform-builds"

// recipe is the version of the build steps. It must change when the same inputs are built in
// another way.
const recipe = "1"

// Build is a program built from source on a host, once for each set of inputs, and packed for
// all hosts of its kind. The pack contains what is installed below Prefix, and is named after
// the kind of host that it runs on.
type Build struct {
	Name        string // of the block
	Upload      *steps.Upload
	URL, Digest string
	Prefix      string
	Configure   []string
	Check       bool // run make check before make install
	Jobs        int  // 0: as many as there are processors
	// Script builds it instead of configure and make, "" for these. It finds the source in its
	// working directory, and puts what belongs in Prefix into the directory $OUT.
	Script string `json:",omitempty"`
	// Packages are what the build needs; nil takes the row of the host's
	// distribution.
	Packages []string
	Timeout  time.Duration // of each step
}

// key tells builds of different inputs apart.
func (s Build) key() string {
	h := sha256.New()
	fmt.Fprintf(h, "%s %s %s %q", recipe, s.Digest, s.Prefix, s.Configure)
	if s.Script != "" {
		fmt.Fprintf(h, " %q", s.Script)
	}
	return hex.EncodeToString(h.Sum(nil))
}

func (s Build) dir() string { return buildsDir + "/" + s.Name + "-" + s.key()[:16] }

// pack is where the result for a kind of host is.
func (s Build) pack(sys steps.SystemFact) string {
	return s.dir() + "/" + sys.Kind() + ".tar.gz"
}

func (s Build) Queries() []plan.Query {
	return []plan.Query{steps.System{}, steps.Listing{Path: s.dir()}}
}

func (s Build) Claim() plan.Claim { return plan.Claim{Kind: "build", ID: s.dir()} }

func (s Build) Diff(in plan.Input) plan.Change {
	sys, ok := steps.System{}.In(in.Facts)
	list, ok2 := steps.Listing{Path: s.dir()}.In(in.Facts)
	if !ok || !ok2 {
		return plan.Change{Action: plan.Unknown}
	}
	if !distro.IsLinux(sys) {
		return plan.Change{Refusal: plan.Impossible("This host doesn't run Linux. clusterform builds and runs Mesos on Linux only. On macOS you can build Mesos by hand: clusterform show -build-recipe macos prints the commands.")}
	}
	pack := s.pack(sys)
	has := func(name string) bool {
		return slices.ContainsFunc(list.Entries, func(e steps.Entry) bool { return e.Name == name && e.Kind == steps.Regular })
	}
	if has(path.Base(pack)) && has(path.Base(pack)+".sha256") {
		return plan.NoChange()
	}
	needs := s.Packages
	row, known := distro.Of(sys)
	configure := slices.Clone(row.Configure)
	if needs == nil {
		if len(row.Build) == 0 {
			why := fmt.Sprintf("what a build needs there is known for %s", distro.Known(func(r distro.Row) bool { return len(r.Build) > 0 && !r.BuildOnly }))
			if known {
				why = row.Note
			}
			return plan.Change{Refusal: plan.Impossiblef("Mesos can't be built on %s %s: %s. Use another builder, or set build_packages.", sys.ID, sys.VersionID, why)}
		}
		needs = row.Build
	} else {
		// Whoever names the packages also chooses the arguments for configure.
		configure = nil
	}
	c := plan.Change{Action: plan.Create, Deltas: []plan.Delta{{Field: "source", After: s.Digest}, {Field: "for", After: sys.Kind()}}}
	if s.Script == "" {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "configure", After: strings.Join(s.arguments(configure), " ")})
	} else {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "script", After: s.Script, Text: true})
	}
	if known && row.Note != "" && s.Packages == nil {
		c.Notes = append(c.Notes, row.Note)
	}
	c.Ops = s.ops(needs, configure, pack)
	return c
}

func (s Build) arguments(more []string) []string {
	return slices.Concat([]string{"--prefix=" + s.Prefix}, more, s.Configure)
}

func (s Build) ops(needs, configure []string, pack string) []plan.Operation {
	work := s.dir() + "/work"
	archive := s.dir() + "/source" + tarSuffix(linux.FileName(s.Upload, s.URL))
	root := work + "/root" + s.Prefix
	run := func(label, dir, script string) plan.Operation {
		return steps.Command{Label: label, Dir: dir, Script: script, Env: map[string]string{"LC_ALL": "C"}, Timeout: s.Timeout}
	}
	var ops []plan.Operation
	if len(needs) > 0 {
		ops = append(ops, installs(needs))
	}
	ops = append(ops,
		steps.MakeDir{Path: s.dir(), Mode: 0o755, Owner: "root", Group: "root"},
		// What an earlier attempt left.
		steps.Remove{Path: work, Recursive: true},
		steps.MakeDir{Path: work + "/build"},
		linux.Bring(s.Upload, s.URL, s.Digest, archive),
		steps.Unpack{Archive: archive, Dir: work + "/source", Strip: 1},
	)
	if s.Script != "" {
		ops = append(ops, run("build "+s.Name, work+"/source", "set -e\nexport OUT="+steps.Quote(root)+"\nmkdir -p -- \"$OUT\"\n"+s.Script))
	} else {
		ops = append(ops, s.make(run, work, configure)...)
	}
	// The pack is sorted and has no timestamps of its own, so that equal builds give equal
	// packs as far as their compiler allows.
	return append(ops,
		run("pack "+s.Name, root, fmt.Sprintf(`p=%s
rm -f -- "$p" "$p.sha256" &&
find . | LC_ALL=C sort | tar --no-recursion --numeric-owner --owner=0 --group=0 -cf - -T - | gzip -n -c >"$p.part" &&
d=$(sha256sum <"$p.part") && chmod 644 "$p.part" && mv -f -- "$p.part" "$p" &&
printf '%%s\n' "${d%%%% *}" >"$p.sha256.part" && chmod 644 "$p.sha256.part" && mv -f -- "$p.sha256.part" "$p.sha256"`, steps.Quote(pack))),
		steps.Remove{Path: work, Recursive: true},
		steps.Remove{Path: archive},
	)
}

// make builds with configure and make.
func (s Build) make(run func(label, dir, script string) plan.Operation, work string, configure []string) []plan.Operation {
	args := providers.Map(s.arguments(configure), steps.Quote)
	jobs := fmt.Sprint(s.Jobs)
	if s.Jobs == 0 {
		jobs = `"$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN 2>/dev/null || echo 1)"`
	}
	ops := []plan.Operation{
		run("configure "+s.Name, work+"/build", `if ! [ -x ../source/configure ]; then
  echo "there is no configure script: the archive must be that of a release, which was bootstrapped" >&2
  exit 1
fi
exec ../source/configure `+strings.Join(args, " ")),
		run("build "+s.Name, work+"/build", "exec make -j "+jobs+" V=0"),
	}
	if s.Check {
		ops = append(ops, run("test "+s.Name, work+"/build", "exec make check"))
	}
	return append(ops, run("install "+s.Name+" for packing", work+"/build", "exec make install DESTDIR="+steps.Quote(work+"/root")))
}

var tarSuffixes = []string{".tar.bz2", ".tar.gz", ".tar.xz", ".tgz", ".tar"}

func tarSuffix(name string) string {
	name, _, _ = strings.Cut(name, "?")
	suffix, _ := providers.First(tarSuffixes, func(x string) bool { return strings.HasSuffix(name, x) })
	return suffix
}

// installs returns the operation that installs packages from the host's repositories.
func installs(names []string) plan.Operation {
	specs := providers.Map(names, func(n string) steps.PackageSpec { return steps.PackageSpec{Name: n} })
	return steps.Install{Packages: specs, Refresh: true, NoStart: true}
}

// removeBuild removes what was built and packed.
func removeBuild(c plan.Orphan) plan.Spec {
	dir := steps.File{Path: c.ID}
	return providers.Removal{Asks: []plan.Query{dir}, Decide: func(f plan.Facts) plan.Change {
		switch have, _ := dir.In(f); {
		case have.Kind == steps.Absent:
			return plan.NoChange()
		case c.Adopted:
			return plan.Change{Action: plan.Forget, Why: []string{"it existed before clusterform"}}
		}
		return plan.Change{
			Notes: []string{"packages installed for the build stay"},
			Ops:   []plan.Operation{steps.Remove{Path: dir.Path, Recursive: true}, steps.Remove{Path: buildsDir, OnlyEmpty: true}},
		}
	}}
}
