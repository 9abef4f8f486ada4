package framework

import (
	"fmt"
	"path"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// An instance keeps its library in memory, so one without Java bindings shows only at the next start, and
// instances exit whenever the leading master changes. Each library is therefore judged as early as it can
// be read: a local file by validate, a build or an installed one by plan, and a download as it arrives.

func (l library) queries() []plan.Query {
	return []plan.Query{steps.File{Path: l.path}, source.AskLibrary(l.path), steps.System{}}
}

// coming describes the library that its source brings to a host.
func (l library) coming(facts plan.Facts) source.Library {
	if l.way == foreign {
		return source.Library{}
	}
	sys, _ := steps.System{}.In(facts)
	return l.from.Library(l.version, sys)
}

// validate rejects a library whose source has no bindings. It only warns if hosts may have another.
func (l library) validate(at diag.Range) diag.List {
	coming := l.coming(nil)
	if coming.Bindings != source.WithoutJava {
		return nil
	}
	ds := minimum.JavaBindings.Diagnostic(at, coming.Why)
	if coming.Likely {
		ds[0].Severity = diag.Warning
	}
	return ds
}

// guardLibrary checks the changes of an instance's library l, and of the cluster's if it leaves that.
func (f *Framework) guardLibrary(host string, l library) {
	if l.bring != nil {
		l.bring.Refuse(func(facts map[string]plan.Facts) *plan.Refusal {
			if coming := l.coming(facts[host]); coming.Bindings == source.WithoutJava {
				return plan.Impossible(minimum.JavaBindings.Refusal(coming.Why))
			}
			return nil
		}, steps.System{})
		l.bring.AlsoVerify(l.verify)
	}
	if old := f.clusterLibrary(host); old.way == withDaemon && old.bring != l.bring {
		f.guardFormerLibrary(host, old, l)
	}
}

// guardFormerLibrary protects the cluster's library while an instance still loads it. The masters change
// before the framework does, so one run can't do both.
func (f *Framework) guardFormerLibrary(host string, old, l library) {
	inUse := func(facts plan.Facts) bool { return f.loads(facts) == old.path && old.path != l.path }
	old.bring.Refuse(func(facts map[string]plan.Facts) *plan.Refusal {
		coming := old.coming(facts[host])
		if coming.Bindings != source.WithoutJava || !inUse(facts[host]) {
			return nil
		}
		return plan.Impossiblef("%s %s still loads %s on this host. "+
			"Apply its change first, with the old source of Mesos, and with another package_source as libmesos.",
			minimum.JavaBindings.Problem(coming.Why), f.Addr, old.path)
	}, append(f.asksLibrary(), steps.System{})...)
	old.bring.AlsoVerify(func(in plan.Input) []plan.Operation {
		if !inUse(in.Facts) {
			return nil
		}
		return old.verify(in)
	})
}

// verify checks what no plan can read: a download, and whether the host has the libraries that one needs
// which comes without a package manager.
func (l library) verify(in plan.Input) (ops []plan.Operation) {
	if l.coming(in.Facts).Bindings == source.Unread {
		condition := fmt.Sprintf("[ \"$(%s)\" = %s ]", source.AskLibrary(l.path).Script, source.WithoutJava)
		ops = append(ops, minimum.JavaBindings.Verify(condition, "The new "+l.path+" has none."))
	}
	if l.way == asPrograms || l.way == unpacked {
		ops = append(ops, steps.Command{Label: "check that " + l.path + " loads",
			Script: fmt.Sprintf(loadsText, steps.Quote(l.path), steps.Quote(path.Dir(l.path)))})
	}
	return ops
}

const loadsText = `library=%s
[ -e "$library" ] || { echo "There is no $library. Check the package_source of libmesos." >&2; exit 1; }
missing=$(LD_LIBRARY_PATH=%s ldd "$library" 2>&1 | grep -e '=> not found' -e 'version .* not found') ||
  exit 0
echo "$library needs libraries that this host lacks. Declare their packages, or use a build for its distribution:" >&2
echo "$missing" >&2
exit 1`

// unfit says why the library that an instance has on its host can't work, "" if it can.
func (f *Framework) unfit(l library, facts plan.Facts) string {
	if source.BindingsOn(facts, l.path) != source.WithoutJava {
		return ""
	}
	return l.path + " on this host has none."
}

var _ minimum.Dependent = Role{}

// RefuseStart implements minimum.Dependent.
func (s Role) RefuseStart(facts plan.Facts) *plan.Refusal {
	if cause := s.f.unfit(s.f.library(s.i.Host.Name), facts); cause != "" {
		return plan.Impossible(minimum.JavaBindings.Refusal(cause))
	}
	return nil
}

// checkLibrary is the report of doctor.
func (f *Framework) checkLibrary(host string, facts plan.Facts) []plan.Report {
	if cause := f.unfit(f.library(host), facts); cause != "" {
		return minimum.JavaBindings.Report(cause)
	}
	return nil
}

// lacksLibrary says that a host has no library, if others must install it. An instance that runs beside the
// containers of Mesos has found one.
func (f *Framework) lacksLibrary(host string, facts plan.Facts) string {
	l := f.library(host)
	have, asked := steps.File{Path: l.path}.In(facts)
	service, _ := steps.Service{Name: f.Name}.In(facts)
	if l.way != foreign || !asked || have.Kind != steps.Absent || f.installation(host) != nil && service.Running() {
		return ""
	}
	return fmt.Sprintf("There is no %s on this host, which %s needs to talk to Mesos, and no block installs it. "+
		"Set libmesos to a package_source of Mesos with the version of the masters.", l.path, f.Title)
}
