package app

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers"
)

// LogOptions say which output to read.
type LogOptions struct {
	Stream string // Stdout or Stderr
	Bytes  int    // before the end, where reading starts
	Failed bool   // read the task that failed last, instead of those that run
	Run    string // read the tasks of this run of a job
}

// LoggedTasks returns the tasks whose output is read: those that run or, if none does, the one that ended last.
func LoggedTasks(w Workload, ask Ask, o LogOptions) (tasks []Instance, err error) {
	if !o.Failed && o.Run == "" {
		tasks, err = w.Tasks(ask, false)
	}
	if err == nil && len(tasks) == 0 {
		return chooseEnded(w, ask, o)
	}
	return tasks, err
}

func chooseEnded(w Workload, ask Ask, o LogOptions) ([]Instance, error) {
	all, err := w.Tasks(ask, true)
	all = slices.DeleteFunc(all, func(t Instance) bool {
		return o.Failed && t.State != Failed || o.Run != "" && t.Run != o.Run
	})
	switch {
	case err != nil:
		return nil, err
	case len(all) == 0 && o.Failed:
		return nil, errors.New("the platform remembers no task of it that failed")
	case len(all) == 0 && o.Run != "":
		return nil, fmt.Errorf("the platform remembers no task of the run %s", o.Run)
	case len(all) == 0:
		return nil, errors.New("no task of it runs, and the platform remembers none that ended")
	case o.Run != "":
		return all, nil
	}
	// The containers of a task end together.
	last := []Instance{all[len(all)-1]}
	for _, t := range slices.Backward(all[:len(all)-1]) {
		known := slices.ContainsFunc(last, func(l Instance) bool { return l.Container == t.Container })
		sibling := t.Container != "" && last[0].Container != "" && t.Node == last[0].Node
		if !known && sibling && t.Outdated == last[0].Outdated {
			last = append(last, t)
		}
	}
	return last, nil
}

// How much of each stream a failure shows.
const (
	shownLines = 10
	shownBytes = 4096
)

// LastLines returns the end of what the last failed task of the present version wrote or, without
// one, a task that isn't healthy; "" if there is neither. run chooses a run of a job.
func LastLines(w Workload, ask Ask, run string) string {
	tasks, err := w.Tasks(ask, true)
	if err != nil {
		return "The tasks can't be listed: " + err.Error()
	}
	var task Instance
	for _, t := range tasks {
		if !t.Outdated && t.Run == run && (t.State == Failed || t.State == Unhealthy && task.State != Failed) {
			task = t
		}
	}
	if task.ID == "" {
		return ""
	}
	out, of := "", fmt.Sprintf("%s on %s", cmp.Or(task.Container, "the task"), task.Host)
	if c, tells := w.(CheckLogger); tells {
		if text := lastLinesOf(c.FailedCheck(ask, task)); text != "" {
			out = fmt.Sprintf("Last health check of %s:\n%s", of, text)
		}
	}
	check, previous := out, ""
	for _, stream := range []string{Stderr, Stdout} {
		text, err := tail(w, ask, task, stream)
		if err != nil {
			return out + fmt.Sprintf("The output of %s can't be read: %v", of, err)
		}
		if text != "" && text == previous { // the platform doesn't separate the streams
			return check + fmt.Sprintf("Last lines of %s:\n%s", of, text)
		}
		if previous = text; text != "" {
			out += fmt.Sprintf("Last lines of %s of %s:\n%s", stream, of, text)
		}
	}
	return cmp.Or(out, fmt.Sprintf("There is no output of %s.", of))
}

// tail returns the last lines of a stream, indented.
func tail(w Workload, ask Ask, task Instance, stream string) (string, error) {
	text, err := lastBytes(w, ask, task, stream)
	return lastLinesOf(text), err
}

func lastBytes(w Workload, ask Ask, task Instance, stream string) (text []byte, _ error) {
	next, err := w.Logs(ask, []Instance{task}, stream, shownBytes)
	if err != nil {
		return nil, err
	}
	chunks, err := next()
	for _, c := range chunks {
		text = append(text, c.Text...)
	}
	return text, err
}

// wholeLines splits the result of lastBytes.
func wholeLines(text []byte) []string {
	lines := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' || r == '\r' })
	if len(text) >= shownBytes && len(lines) > 1 {
		return lines[1:] // it is cut, and so may be a secret in it, which then wouldn't be redacted
	}
	return lines
}

func lastLinesOf(text []byte) (out string) {
	lines := wholeLines(text)
	for _, line := range lines[max(0, len(lines)-shownLines):] {
		out += "  " + line + "\n"
	}
	return out
}

// Which chooses a running task.
type Which struct {
	Instance  int    // from 1, in the order of the hosts
	Container string // "" where there is only one
}

// Exec runs a command in the environment of a running task, and returns its exit status.
func Exec(a App, c Console, which Which, command []string) (int, error) {
	tasks, err := a.Tasks(c.Ask, false)
	var names []string
	for _, t := range tasks {
		names = append(names, t.Container)
	}
	switch names = providers.SortedSet(names); {
	case err != nil:
		return 0, err
	case len(tasks) == 0:
		return 0, fmt.Errorf("no task of %s runs", a.Name())
	case which.Container == "" && len(names) > 1:
		return 0, fmt.Errorf("it has several containers; choose one with -container: %s", strings.Join(names, ", "))
	case which.Container != "" && !slices.Contains(names, which.Container):
		return 0, fmt.Errorf("it has no container %q", which.Container)
	case which.Container != "":
		tasks = slices.DeleteFunc(tasks, func(t Instance) bool { return t.Container != which.Container })
	}
	if which.Instance < 1 || which.Instance > len(tasks) {
		return 0, fmt.Errorf("there is no instance %d; it has %s",
			which.Instance, providers.Count(len(tasks), "running task"))
	}
	slices.SortFunc(tasks, func(x, y Instance) int {
		return cmp.Or(cmp.Compare(x.Host, y.Host), cmp.Compare(x.ID, y.ID))
	})
	return a.Exec(c, tasks[which.Instance-1], command)
}
