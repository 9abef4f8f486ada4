package source

import (
	"bytes"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// CRAMMD5 installs the plugin of SASL with which libmesos authenticates. The packages of Mesosphere and
// Apache depend on it, and builds bring it; ClusterD's packages and archives don't. The plugin stays
// when the block is removed, like any dependency.
type CRAMMD5 struct {
	Library string // path of libmesos
	// Omitted says that the triggers of the resource install libmesos without the plugin.
	Omitted bool
}

// CRAMMD5 returns the spec for a host whose libmesos is at a path, and comes from s, which may be nil.
func (s *Source) CRAMMD5(library, declared string) CRAMMD5 {
	return CRAMMD5{Library: library, Omitted: s.ClusterD(declared) != nil || s != nil && s.Kind == Archive}
}

// AskCRAMMD5 prints "absent" on hosts without the plugin.
var AskCRAMMD5 = steps.Output{Script: `for dir in /usr/lib /usr/lib64 /usr/lib/*-linux-* /usr/local/lib; do
  for plugin in "$dir"/sasl2/libcrammd5.so*; do [ ! -e "$plugin" ] || exit 0; done
done
echo absent`}

func (s CRAMMD5) Queries() []plan.Query {
	return []plan.Query{steps.System{}, AskCRAMMD5, AskLibrary(s.Library)}
}

// Claim implements plan.Spec: nothing is owned.
func (CRAMMD5) Claim() plan.Claim { return plan.Claim{} }

// lacking returns the package with the plugin if the host needs it, and "" otherwise.
func (s CRAMMD5) lacking(in plan.Input) string {
	plugin, _ := AskCRAMMD5.In(in.Facts)
	library := BindingsOn(in.Facts, s.Library)
	needed := library == WithJava || library == WithoutJava || s.Omitted && len(in.Changed) > 0
	switch sys, _ := (steps.System{}).In(in.Facts); {
	case !needed || !bytes.HasPrefix(plugin.Stdout, []byte("absent")):
		return ""
	case sys.Packages == "apt":
		return "libsasl2-modules"
	}
	return "cyrus-sasl-md5"
}

const withoutCRAMMD5 = "credentials need the SASL mechanism CRAM-MD5, which this host doesn't have"

func (s CRAMMD5) Diff(in plan.Input) plan.Change {
	name := s.lacking(in)
	if name == "" {
		return plan.NoChange()
	}
	return plan.Change{Action: plan.Create, Deltas: []plan.Delta{{Field: "package", After: name}},
		Why: []string{withoutCRAMMD5}, Ops: []plan.Operation{installs([]string{name})}}
}

func (s CRAMMD5) Checks() plan.StatusReporter { return plan.Reporter(s.check) }

func (s CRAMMD5) check(in plan.Input) []plan.Report {
	name := s.lacking(in)
	if name == "" {
		return nil
	}
	return []plan.Report{{Kind: "host", Findings: []plan.Finding{
		{Problem: withoutCRAMMD5, Remedy: "Run clusterform apply, which installs " + name}}}}
}
