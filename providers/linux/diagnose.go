package linux

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/steps"
)

// Daemon is what a diagnosis knows about the program of a service.
type Daemon struct {
	Unit string
	// Start is how long it may take to answer after its start.
	Start time.Duration
	// Needs are the services without which it runs, but doesn't work; see plan.Report.Service.
	Needs []string
	// Errors are those that its provider knows. The first row that the log matches counts.
	Errors []LoggedError
	// Damaged is the remedy for its damaged data.
	Damaged string
}

// LoggedError is a known line in the log of a daemon.
type LoggedError struct {
	Pattern string // a regular expression
	Remedy  string
	// Follows says that the daemon logs this when one of its Needs fails.
	Follows bool
	// Damaged says that its data is damaged.
	Damaged bool
}

// OwnHost stands in a remedy for the host of its report.
const OwnHost = "\x00host"

// commonErrors are those of the kernel, the C library and systemd.
var commonErrors = []LoggedError{
	{Pattern: `No space left on device`, Remedy: "Free space on its disk. To find the full one: df -h; df -i"},
	{Pattern: `Address already in use`, Remedy: "Stop the program that has its port. To find it: sudo ss -ltnp"},
	{Pattern: `killed by the OOM killer|OOM killer killed`,
		Remedy: "Give it more memory. To see its limit: sudo dmesg | tail"},
}

// Report sets the finding of a member from its verdict.
func (d Daemon) Report(r *plan.Report, in plan.Input, h plan.Health) {
	if h.Hung != "" {
		r.Findings = []plan.Finding{{Problem: "the service " + h.Hung + " hangs: " + h.Why,
			Remedy: "Restart it: clusterform apply"}}
	} else if h.Why != "" {
		d.Diagnose(r, in, h.Why)
	}
}

// Diagnose sets the finding of a daemon that doesn't work. why says what was observed, "" for nothing. If its service
// doesn't run, the finding says that instead.
func (d Daemon) Diagnose(r *plan.Report, in plan.Input, why string) {
	s, asked := steps.Service{Name: d.Unit}.In(in.Facts)
	known, service := asked && s.Error == "", "the service "+d.Unit
	var found plan.Finding
	switch {
	case known && !s.Loaded:
		r.Findings = []plan.Finding{{Problem: service + " isn't installed", Remedy: "Install it: clusterform apply"}}
		return
	case s.Sub == "auto-restart", s.Active == "activating" && s.Restarts > 0:
		found = plan.Finding{Problem: service + " ends soon after each start",
			Remedy: "Start it with its declared settings, and see why it fails: clusterform apply"}
	case known && !s.Running():
		found = plan.Finding{Problem: fmt.Sprintf("%s isn't running (%s)", service, s.Active),
			Remedy: "Start it: clusterform apply"}
	case why != "":
		found = plan.Finding{Problem: why, Lacks: d.Needs,
			Remedy: "Restart it: clusterform reboot -daemon=" + d.Unit + " -limit=" + OwnHost}
	default:
		return
	}
	if s.Active != "inactive" { // the errors of a daemon that somebody stopped explain nothing
		d.quote(&found, d.Log(in), !s.Running())
	}
	r.Findings = []plan.Finding{found}
}

// startup is how long the log of the previous process explains a daemon that has crashed. It is a little more than the
// delay before the restart of Mesos' daemons.
const startup = 25 * time.Second

// Log returns the lines that may explain the present state of the daemon. It asks for them.
func (d Daemon) Log(in plan.Input) []string {
	s, _ := steps.Service{Name: d.Unit}.In(in.Facts)
	clock, _ := steps.Clock{}.In(in.Facts)
	since := clock.Now.Add(-time.Minute)
	switch {
	case s.Active == "failed":
		since = time.Time{}
	case s.Running() && s.Restarts > 0 && clock.Now.Sub(s.StartedAt) < startup:
		since = s.StartedAt.Add(-startup)
	case s.Running() && s.StartedAt.After(since):
		since = s.StartedAt
	}
	q := steps.LogsSince(d.Unit, since)
	f, _ := in.Ask(in.Lane, q)
	log, _ := q.In(f)
	return strings.Split(log.String(), "\n")
}

// gravest match the lines of a log, the most telling kind first: in the formats of glog, Java, HAProxy and Go.
var gravest = []string{
	`EXIT with status|^F\d{4}|FATAL|EMERG|ALERT|level=fatal|^panic: |Failed at step|Failed to load (unknown )?flag`,
	`(Exception|Error): `,
	`^E\d{4}|ERROR|level=error`,
}

// cause returns the first known error that a log has, with its line; "" for none.
func (d Daemon) cause(log []string) (LoggedError, string) {
	for _, e := range slices.Concat(commonErrors, d.Errors) {
		if line := LastLogged(log, e.Pattern); line != "" {
			if e.Damaged {
				e.Remedy = cmp.Or(d.Damaged, e.Remedy)
			}
			return e, line
		}
	}
	return LoggedError{}, ""
}

// Remedy returns that of the cause in a log, "" if none is known.
func (d Daemon) Remedy(log []string) string {
	e, _ := d.cause(log)
	return e.Remedy
}

// Damage returns the line of a log which says that the daemon's data is damaged, "" for none.
func (d Daemon) Damage(log []string) string {
	if e, line := d.cause(log); e.Damaged {
		return line
	}
	return ""
}

// quote adds the line of a log that tells most, and what is known about it.
func (d Daemon) quote(found *plan.Finding, log []string, ended bool) {
	if e, line := d.cause(log); line != "" {
		found.Quote, found.Remedy = line, cmp.Or(e.Remedy, found.Remedy)
		if e.Follows {
			found.Lacks = d.Needs
		}
		return
	}
	for _, pattern := range gravest {
		found.Quote = cmp.Or(found.Quote, LastLogged(log, pattern))
	}
	if ended {
		own := slices.DeleteFunc(slices.Clone(log), ofSystemd.MatchString)
		found.Quote = cmp.Or(found.Quote, LastLogged(log, `code=(killed|dumped)`), LastLogged(own, `\S`))
	}
}

var (
	ofSystemd = lazy.Compile(`^(Start|Stopp)(ed|ing) |^Failed to start |^\S+\.service:? `)
	// logPrefix is the time, the level and the origin of a line: from glog, Marathon or ZooKeeper.
	logPrefix = lazy.Compile(`^[IWEF]\d{4,8} [^\]]+\] (EXIT with status \d+: )?|^\[[0-9 :,.-]+\] +[A-Z]+ +|` +
		`^\d{4}-\d\d-\d\d .*?\d\] - `)
)

// LastLogged returns the last line of a log that matches a regular expression, without its time; "" for none. If the
// expression has a group named quote, it returns only that.
// A match of the group "skip" doesn't count.
func LastLogged(log []string, pattern string) string {
	re := regexp.MustCompile(pattern)
	for _, line := range slices.Backward(log) {
		line = strings.TrimSpace(line)
		match := re.FindStringSubmatch(line)
		if at := re.SubexpIndex("skip"); match == nil || at > 0 && match[at] != "" {
			continue
		}
		if at := re.SubexpIndex("quote"); at > 0 {
			return match[at]
		}
		return logPrefix.ReplaceAllString(line, "")
	}
	return ""
}
