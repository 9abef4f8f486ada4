// Package transfer has the queries and operations that copy a directory from one host to another with rsync.
//
// rsync never writes to the target itself. It fills TARGET.clusterform/data, which one rename then puts in the place
// of the empty target. So a killed copy is never taken for a whole one, and no copy overwrites data.
// The package knows no apps. Start reading at Copy; transfer.sh has the commands.
package transfer

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

//go:embed transfer.sh
var commands string

// patience is how long it may take to list a directory.
const patience = 10 * time.Minute

// Place is a directory of a host, with a clean, absolute path.
type Place struct{ Host, Dir string }

func (p Place) String() string { return p.Dir + " on " + p.Host }

// Overlaps reports whether one of the directories is, or contains, the other.
func (p Place) Overlaps(other Place) bool {
	a, b := p.Dir+"/", other.Dir+"/"
	return p.Host == other.Host && (strings.HasPrefix(a, b) || strings.HasPrefix(b, a))
}

func (p Place) script(command string, arguments ...string) string {
	var line strings.Builder
	line.WriteString(command + " " + steps.Quote(p.Dir))
	for _, a := range arguments {
		line.WriteString(" " + steps.Quote(a))
	}
	return commands + line.String()
}

func (p Place) query(command string, arguments ...string) steps.Output {
	return steps.Output{Script: p.script(command, arguments...), Timeout: patience}
}

// read returns the lines that a command prints.
func (p Place) read(ask plan.Ask, command string, arguments ...string) ([]string, error) {
	q := p.query(command, arguments...)
	f, err := ask(q)
	switch out, _ := q.In(f); {
	case err != nil:
		return nil, err
	case out.Late || out.Status != 0:
		why := cmp.Or(strings.TrimSpace(string(out.Stderr)), p.Dir+" can't be read")
		return nil, fmt.Errorf("on %s, %s", p.Host, why)
	default:
		return strings.Split(strings.TrimSuffix(string(out.Stdout), "\n"), "\n"), nil
	}
}

// Size is disk space in kilobytes.
type Size int64

func (s Size) String() string {
	if s >= 1<<20 {
		return fmt.Sprintf("%.1f GB", float64(s)/(1<<20))
	}
	return fmt.Sprintf("%d MB", (s+1023)>>10)
}

func parseSize(text string) (Size, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	return Size(n), err
}

// Measure returns the size of a source. ask reaches its host.
func (p Place) Measure(ask plan.Ask) (Size, error) {
	lines, err := p.read(ask, "measure")
	if err != nil {
		return 0, err
	}
	return parseSize(lines[0])
}

// Empty reports whether a source has nothing but directories.
func (p Place) Empty(ask plan.Ask) (bool, error) {
	lines, err := p.read(ask, "empty")
	return err == nil && lines[0] == "empty", err
}

// Links returns the files and directories outside a source to which its symbolic links lead. A copy lacks them.
func (p Place) Links(ask plan.Ask) ([]string, error) {
	lines, err := p.read(ask, "links")
	if err != nil || lines[0] == "" {
		return nil, err
	}
	return lines, nil
}

// Namesakes returns up to three entries of a source that are named after its host or after the container of a task.
func (p Place) Namesakes(ask plan.Ask, task string) (hostname string, entries []string, err error) {
	lines, err := p.read(ask, "namesakes", task)
	if err != nil {
		return "", nil, err
	}
	return lines[0], lines[1:], nil
}

// UnnamedVolumes returns the paths at which a task on the host has files in a volume that Docker has made for it.
// The id of an app stands for all its tasks.
func (p Place) UnnamedVolumes(ask plan.Ask, task string) ([]string, error) {
	lines, err := p.read(ask, "unnamed", task)
	if err != nil || lines[0] == "" {
		return nil, err
	}
	return lines, nil
}

// Listener is an open port. Its protocol is tcp or udp.
type Listener struct {
	Port     int
	Protocol string
}

// Listeners returns the ports at which other hosts reach an app of Marathon in the network of this host.
func (p Place) Listeners(ask plan.Ask, app string) (ports []Listener, err error) {
	lines, err := p.read(ask, "listeners", app)
	for _, line := range lines {
		digits, protocol, _ := strings.Cut(line, "/")
		if port, err := strconv.Atoi(digits); err == nil {
			ports = append(ports, Listener{port, protocol})
		}
	}
	return ports, err
}

// Barrier returns the nearest directory that keeps other users out: "." for the place itself, a parent, or "".
func (p Place) Barrier(ask plan.Ask) (string, error) {
	lines, err := p.read(ask, "barrier")
	if err != nil {
		return "", err
	}
	return lines[0], nil
}

// Stage says what a target holds.
type Stage string

const (
	Vacant    Stage = "vacant"
	Occupied  Stage = "occupied"  // files that no copy has brought
	Delivered Stage = "delivered" // a whole copy, which its new user may have changed
)

// Target is the state of a directory that gets a copy.
type Target struct {
	Stage Stage
	// Disk identifies its file system on the host. Copied is what an unfinished copy has there already.
	Disk         string
	Free, Copied Size
	// Source is that of the last copy, zero for none.
	Source Place
}

// Inspect reads a target. ask reaches its host.
func (p Place) Inspect(ask plan.Ask) (Target, error) {
	lines, err := p.read(ask, "inspect")
	if err != nil {
		return Target{}, err
	}
	if len(lines) != 6 {
		return Target{}, fmt.Errorf("%s.clusterform/source on %s is damaged. Delete it", p.Dir, p.Host)
	}
	free, err := parseSize(lines[2])
	copied, other := parseSize(lines[3])
	return Target{Stage(lines[0]), lines[1], free, copied, Place{lines[4], lines[5]}}, errors.Join(err, other)
}

// Copy is the way of a directory to another place. Its operations run on any lane, in the order of its methods.
type Copy struct {
	Name     string // for people
	From, To Place
}

// On returns an operation that runs on a host, whatever the lane of its step is.
func On(host string, op plan.Operation) plan.Operation {
	return steps.Delegate{What: op.Describe(), Lane: host, Ops: []plan.Operation{op}}
}

func (c Copy) command(what, command string, arguments ...string) plan.Operation {
	return On(c.To.Host, steps.Command{Label: fmt.Sprintf(what, c.Name), Script: c.To.script(command, arguments...)})
}

func (c Copy) rsync(what, command string, options ...string) plan.Operation {
	return On(c.To.Host, steps.Pipe{What: fmt.Sprintf(what, c.Name), Script: c.To.script(command, options...),
		Peer: c.From.Host, PeerScript: c.From.script("serve")})
}

// Begin records the source at the target.
func (c Copy) Begin() plan.Operation {
	return c.command("prepare the copy of %s", "begin", c.From.Host, c.From.Dir)
}

// Bulk copies files that are in use.
func (c Copy) Bulk() plan.Operation {
	return c.rsync("copy %s while it is in use", "copy", "--sparse", "--partial")
}

// CatchUp copies what has changed during Bulk.
func (c Copy) CatchUp() plan.Operation { return c.rsync("copy the changes of %s", "copy", "--inplace") }

// Quiet waits until no process has a file of the source open for writing.
func (c Copy) Quiet() plan.Operation {
	wait := steps.WaitFor{What: "the writers of " + c.Name + " to end", Timeout: time.Minute,
		Queries: []plan.Query{c.From.query("writers")}, Hint: "Stop them: the copy would lack what they write.",
		Until: func(f plan.Facts) (bool, string) {
			pids, err := c.From.read(func(...plan.Query) (plan.Facts, error) { return f, nil }, "writers")
			if err != nil {
				return false, err.Error()
			}
			return pids[0] == "", "these processes have files open for writing: " + strings.Join(pids, ", ")
		}}
	return steps.Delegate{What: "wait until nothing writes to " + c.Name, Lane: c.From.Host, Ops: []plan.Operation{wait}}
}

// Rest copies the blocks that have changed since CatchUp.
func (c Copy) Rest() plan.Operation { return c.rsync("copy the rest of %s", "copy", "--inplace") }

// Compare replaces the files whose checksums differ: a write doesn't always change a file's time.
func (c Copy) Compare() plan.Operation {
	return c.rsync("compare %s", "copy", "--checksum", "--sparse")
}

// Confirm fails if anything is left to copy.
func (c Copy) Confirm() plan.Operation { return c.rsync("check that %s is unchanged", "confirm") }

// Deliver turns a confirmed copy into the target.
func (c Copy) Deliver() plan.Operation { return c.command("put %s in place", "deliver") }

// CheckCurrent fails if the source of a delivered copy has changed since. from and to reach the two hosts.
func (c Copy) CheckCurrent(from, to plan.Ask) error {
	copied, err := c.To.read(to, "copied")
	if err != nil || copied[0] == "" {
		return err
	}
	keep := fmt.Sprintf("To keep the copy, delete %s.clusterform/listing on %s", c.To.Dir, c.To.Host)
	switch now, err := c.From.read(from, "summarize"); {
	case err != nil:
		return fmt.Errorf("%s may have changed after the copy: %w. %s", c.From, err, keep)
	case now[0] != "" && now[0] != copied[0]:
		return fmt.Errorf("%s has changed after the copy. %s. To copy again, remove the new app, move %s away, and "+
			"start the old app", c.From, keep, c.To)
	}
	return nil
}
