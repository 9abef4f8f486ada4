package plan

import (
	"fmt"
	"strconv"
	"strings"
)

// Report is the state of one thing: a host, a server, an agent, a certificate, a connection.
// The commands status and doctor show reports.
type Report struct {
	Kind string // in the singular, as people call it: "agent"
	Name string
	Host string // "" for what is on no particular host
	// Facts are what a person wants to know of it, in the order in which they are shown.
	// All things of one kind have them in the same order.
	Facts    []ReportField
	Findings []Finding
	// Notes are worth knowing, but change no exit code and stop no run.
	Notes []Finding
	// Open names what strangers can use. Status collects it in one report, and drops the reports without a Kind.
	Open []string `json:"-"`
	// Parts are the things that it consists of, such as tasks. Only the status of one thing asks for them.
	Parts []Report `json:"-"`
	// Unknown: its host can't be read, which is a finding about the host.
	Unknown bool
	// Peers are the other hosts whose change could make it ill: those of an app's tasks, or the far end of a connection.
	Peers []string `json:"-"`
	// Of is the resource that reports, if one does.
	Of Addr `json:"-"`
	// Service is what it provides together with its peers, usually the address of their block. Serves says that it
	// alone proves that the service works.
	Service string `json:"-"`
	Serves  bool   `json:"-"`
	// Leads says that it is the leader of its peers.
	Leads bool `json:"-"`
}

// Well reports whether nobody has to act.
func (r Report) Well() bool { return len(r.Findings) == 0 && !r.Unknown }

// Fact returns the fact with a name, the zero value if there is none.
func (r Report) Fact(name string) ReportField {
	for _, f := range r.Facts {
		if f.Name == name {
			return f
		}
	}
	return ReportField{}
}

// The kinds of the reports about the parts of a host.
const KindDaemon, KindChange = "daemon", "change"

// About names a thing beside its host.
func (r Report) About() string {
	switch {
	case r.Kind == "host", r.Kind == "service", r.Kind == "resource": // the findings name it
		return ""
	case r.Name == r.Host, r.Name == "":
		return r.Kind
	case strings.HasPrefix(r.Name, r.Kind+"."): // the address of its block
		return r.Name
	}
	return r.Kind + " " + r.Name
}

// Total adds up a numeric fact of the reports of one kind.
func Total(list []Report, kind, fact string) (sum float64) {
	for _, r := range list {
		if r.Kind == kind {
			n, _ := strconv.ParseFloat(fmt.Sprint(r.Fact(fact).Value), 64) // an unknown one adds nothing
			sum += n
		}
	}
	return sum
}

// ReportField is a fact with a name for programs and a text for people.
type ReportField struct {
	Name  string
	Value any
	Text  string // "" shows nothing
}

// Finding is something that needs a person. The view hides whole secrets, so its texts must not be cut.
type Finding struct {
	Problem string // what is wrong
	Remedy  string // how to fix it, with the command where there is one
	Quote   string // the line of a log, or the platform's own words
	// Lacks are the services whose failure would explain it; see Report.Service.
	Lacks []string `json:"-"`
	// The diagnosis sets Cause, which names the thing whose finding explains this one, and that finding's Impact.
	Cause, Impact string
	// OutOfService: it was taken out of service. That is no problem on a drained host.
	OutOfService bool    `json:"-"`
	Symptom      Symptom `json:"-"`
}

// Symptom tells a run what a new finding means.
type Symptom int

const (
	// Fault stops the run if it lasts.
	Fault Symptom = iota
	// Unreachable is a Fault that keeps requests or tasks from a host, so the run waits less long for its end.
	Unreachable
	// TasksMissing is a Fault, unless the run itself ends tasks. The steps that do so judge the apps.
	TasksMissing
	// RouteDown is Unreachable, with the exception of TasksMissing.
	RouteDown
	// WrongAnswers: tasks run, and their users get errors. It is Unreachable, also if tasks move, unless the run has
	// deployed an app that the finding Lacks: that step has judged the app.
	WrongAnswers
	// Advisory stops no run: everything still works, or the run isn't the cause.
	Advisory
)

// Reader answers queries by lane. It leaves out the lanes that don't answer.
type Reader func(map[string][]Query) map[string]Facts

// Examiner returns the reports that a run compares before and after it changes hosts. It may leave out those that
// concern none of them. Its first call has all hosts of the later ones.
type Examiner func(read Reader, hosts []string) []Report

// StatusReporter is implemented by specs that can tell how the declared thing is doing.
// The queries travel with those of everything else on the lane; Status is as pure as a
// Diff, and looks at the facts of the other lanes for what concerns several. It asks for
// what may explain a finding, such as a log.
type StatusReporter interface {
	StatusQueries() []Query
	Status(Input) []Report
}

// Diagnoser is a process that knows the errors in its log. A failed step of its member then gets the remedy that status
// would give.
type Diagnoser interface {
	Remedy(log string, lanes map[string]Facts) string
}

// ChecksOf returns what doctor asks about a spec, nil for nothing. That is what no diff can see: a server that another
// host must reach, a repository that must answer.
func ChecksOf(s Spec) StatusReporter {
	if c, has := s.(interface{ Checks() StatusReporter }); has {
		return c.Checks()
	}
	return nil
}

// Reporter makes a StatusReporter of its parts.
func Reporter(status func(Input) []Report, qs ...Query) StatusReporter { return reporter{status, qs} }

type reporter struct {
	status  func(Input) []Report
	queries []Query
}

func (r reporter) StatusQueries() []Query   { return r.queries }
func (r reporter) Status(in Input) []Report { return r.status(in) }
