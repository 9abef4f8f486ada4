package linux

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Host checks what every host needs whatever runs there, such as free space. No block declares
// it, and it changes nothing.
type Host struct {
	// Dirs are the declared directories, whose file systems are checked beside the usual ones.
	Dirs []string
}

var _ plan.StatusReporter = Host{}

// fullDisk is the usage of a file system, in percent, from which on it is reported as full.
const fullDisk = 90

// usualDirs are where systems and daemons write by default.
var usualDirs = []string{"/", "/var", "/var/lib", "/var/log", "/tmp",
	"/var/lib/docker", "/var/lib/mesos", "/var/lib/zookeeper"}

// conditions tells one thing in each line: file systems as "disk" (or "inodes"), percent,
// kilobytes (or inodes) left and path, and whether the host waits for a reboot.
func (h Host) conditions() steps.Output {
	dirs := shellescape.QuoteCommand(slices.Concat(usualDirs, h.Dirs))
	return steps.Output{Script: `for k in disk inodes; do
  o=-Pk; [ $k = disk ] || o=-Pi
  df $o ` + dirs + ` 2>/dev/null | awk -v k=$k 'NR > 1 && $5 ~ /%/ { sub("%", "", $5); at = k " " $5 " " $4; $1 = $2 = $3 = $4 = $5 = ""; sub(/^ */, " "); print at $0 }' | sort -u
done
[ -z "$(` + steps.RebootReasons.Script + `)" ] || echo reboot`}
}

// ownName prints the host's name where the host can't resolve it.
var ownName = steps.Output{Script: `n=$(cat /proc/sys/kernel/hostname)
getent hosts "$n" >/dev/null 2>&1 || ! command -v getent >/dev/null || echo "$n"`}

func (Host) Queries() []plan.Query { return nil }

// Claim implements plan.Spec: nothing is owned.
func (Host) Claim() plan.Claim { return plan.Claim{} }

// Diff implements plan.Spec: nothing changes.
func (Host) Diff(plan.Input) plan.Change { return plan.NoChange() }

func (h Host) StatusQueries() []plan.Query {
	return []plan.Query{h.conditions(), dueRestarts, steps.Clock{}}
}

func (h Host) Checks() plan.StatusReporter {
	return plan.Reporter(h.check, h.conditions(), ownName, steps.Clock{})
}

func (h Host) Status(in plan.Input) []plan.Report {
	r := plan.Report{Kind: "host", Findings: dueFindings(in.Facts)}
	var fullest plan.ReportField
	most := -1
	for line := range lines(h.conditions(), in.Facts) {
		f := strings.SplitN(line, " ", 4)
		if f[0] == "reboot" {
			r.Findings = append(r.Findings, plan.Finding{Problem: "updates wait for a reboot", Symptom: plan.Advisory,
				Remedy: "Reboot the hosts that need it, one at a time: clusterform reboot -if-needed"})
		}
		if len(f) < 4 {
			continue
		}
		used, _ := strconv.Atoi(f[1])
		left, _ := strconv.ParseInt(f[2], 10, 64)
		if f[0] == "disk" && used > most {
			most = used
			fullest = plan.ReportField{Name: "disk_used_percent", Value: used,
				Text: fmt.Sprintf("%s %d%% full", f[3], used)}
		}
		symptom := plan.Advisory
		if left == 0 {
			symptom = plan.Fault
		}
		switch {
		case used < fullDisk:
		case f[0] == "disk":
			r.Findings = append(r.Findings, plan.Finding{Problem: fmt.Sprintf("%s is %d%% full: %d MB are left", f[3], used, left/1024),
				Symptom: symptom,
				Remedy: "Free space there. To find large directories: sudo du -xhd2 " +
					shellescape.Quote(f[3]) + " | sort -h | tail"})
		default:
			r.Findings = append(r.Findings, plan.Finding{Problem: fmt.Sprintf("%s has %d free inodes left (%d%% used)", f[3], left, used),
				Symptom: symptom,
				Remedy: "Remove small files there. To find them: sudo du -x --inodes -d2 " +
					shellescape.Quote(f[3]) + " | sort -n | tail"})
		}
	}
	if most >= 0 {
		r.Facts = []plan.ReportField{fullest}
	}
	return []plan.Report{r}
}

func (h Host) check(in plan.Input) []plan.Report {
	r := h.Status(in)[0]
	r.Facts = nil
	for name := range lines(ownName, in.Facts) {
		r.Findings = append(r.Findings, plan.Finding{Problem: "can't resolve its own name " + name + ", and Java programs need that to start",
			Remedy: "Add the name to /etc/hosts: echo '127.0.1.1 " + name + "' | sudo tee -a /etc/hosts"})
	}
	return []plan.Report{r}
}

// lines are those that a query printed.
func lines(q steps.Output, f plan.Facts) iter.Seq[string] {
	out, _ := q.In(f)
	return strings.FieldsFuncSeq(string(out.Stdout), func(r rune) bool { return r == '\n' })
}
