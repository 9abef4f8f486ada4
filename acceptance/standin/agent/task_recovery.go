package agent

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
)

// updates is the file task.updates: the record of a task and what of it the
// scheduler has not acknowledged.
type updates struct {
	Task    *task.Task    `json:"task"`
	Pending []task.Status `json:"pending"`
}

// sentinel is a file in the directory of a run that marks the run as ended.
const sentinel = "executor.sentinel"

// checkpointRun writes down what a later agent needs to find the executor. Names
// and places are those of the real agent, the contents JSON.
func (a *Agent) checkpointRun(e *executor) {
	if e.meta == "" {
		return
	}
	executors := filepath.Dir(filepath.Dir(e.meta))
	a.write(filepath.Join(filepath.Dir(filepath.Dir(executors)), "framework.info"), endpoint.Encode(e.framework.info))
	a.write(filepath.Join(executors, "executor.info"), endpoint.Encode(e.hello))
	a.write(filepath.Join(e.meta, "tasks", e.info.ID.Value, "task.info"), endpoint.Encode(e.info))
	a.checkpointTask(e)
	relink(filepath.Join(a.meta, filepath.Dir(e.meta), "latest"), filepath.Join(a.meta, e.meta))
}

func (a *Agent) checkpointTask(e *executor) {
	if e.meta != "" {
		a.write(filepath.Join(e.meta, "tasks", e.info.ID.Value, "task.updates"), endpoint.Encode(updates{e.task, e.pending}))
	}
}

func (a *Agent) sealMeta(e *executor) {
	if e.meta != "" {
		a.write(filepath.Join(e.meta, sentinel), nil)
	}
}

// recoverTasks finds the executors of an earlier run. Running executors have the reregistration
// timeout to connect, and the tasks of the others have failed.
func (a *Agent) recoverTasks() {
	if a.info.ID == nil {
		return
	}
	a.checkFrameworks()
	runs, _ := filepath.Glob(filepath.Join(a.meta, "slaves", a.info.ID.Value, "frameworks", "*", "executors", "*", "runs", "latest")) // a good pattern
	a.mu.Lock()
	for _, latest := range runs {
		a.recoverRun(latest)
	}
	waiting := a.all()
	a.mu.Unlock()
	if a.removeOrphans(waiting); len(waiting) == 0 {
		return
	}
	a.log.Infof("slave.cpp:8235", "Recovering executors")
	for _, e := range waiting {
		a.log.Infof("slave.cpp:8259", "Sending reconnect request to executor '%s' of framework %s", e.hello.Executor, e.hello.Framework)
	}
	time.Sleep(cmp.Or(a.flags.Duration("executor_reregistration_timeout"), 2*time.Second))
	a.log.Infof("slave.cpp:5910", "Cleaning up un-reregistered executors")
	for _, e := range waiting {
		a.mu.Lock()
		if e.recovering {
			state := task.Lost
			if e.framework.info.Can("PARTITION_AWARE") {
				state = task.Gone
			}
			a.status(e, task.Status{State: state, Source: task.FromAgent, Reason: "REASON_EXECUTOR_REREGISTRATION_TIMEOUT",
				Message: "Executor did not reregister within " +
					"" + cmp.Or(a.flags.String("executor_reregistration_timeout"), "2secs")})
			e.destroy()
		}
		a.mu.Unlock()
	}
}

// checkFrameworks ends a strict agent if the metadata of a framework is damaged. Another counts the error.
func (a *Agent) checkFrameworks() {
	files, _ := filepath.Glob(filepath.Join(a.meta, "slaves", a.info.ID.Value, "frameworks", "*", "framework.info"))
	for _, file := range files {
		if data, _ := os.ReadFile(file); json.Valid(data) {
			continue
		}
		if a.flags.Bool("strict") {
			a.failRecovery(info.Says("Failed to read framework info from '%s': Failed to deserialize message", file))
		}
		a.mu.Lock()
		a.counters["slave/recovery_errors"]++
		a.mu.Unlock()
	}
}

// recoverRun reads one executor back.
func (a *Agent) recoverRun(latest string) {
	run, err := os.Readlink(latest)
	if err != nil {
		return
	}
	read := func(into any, path ...string) bool {
		data, err := os.ReadFile(filepath.Join(path...))
		return err == nil && json.Unmarshal(data, into) == nil
	}
	executors := filepath.Dir(filepath.Dir(run))
	e := &executor{recovering: true, wait: firstRepeat}
	var i task.Framework
	var u updates
	id := filepath.Base(executors)
	if !read(&i, filepath.Dir(filepath.Dir(executors)), "framework.info") || i.ID == nil || !read(&e.info, run, "tasks", id, "task.info") || !read(&u, run, "tasks", id, "task.updates") {
		return // it ended before all was written
	}
	f := a.frameworks[i.ID.Value]
	if f == nil {
		a.log.Infof("slave.cpp:8485", "Recovering framework %s", i.ID.Value)
		f = &framework{info: i, executors: map[string]*executor{}}
	}
	e.framework, e.task, e.pending = f, u.Task, u.Pending
	e.hello = wire.Hello{Framework: i.ID.Value, Executor: id, Container: filepath.Base(run)}
	e.meta, _ = filepath.Rel(a.meta, run) // both absolute
	e.dir = filepath.Join(a.flags.String("work_dir"), e.meta)
	if pid, err := os.ReadFile(filepath.Join(run, "pids", "forked.pid")); err == nil {
		e.hello.PID, _ = strconv.Atoi(strings.TrimSpace(string(pid))) // our own writing
	}
	// The counters start with everything in the metadata, however long ago it ended.
	a.countEnd(e.task.State)
	if _, err := os.Stat(filepath.Join(run, sentinel)); err == nil {
		a.counters["slave/executors_terminated"]++
		e.exited, e.recovering = true, false
		past := &framework{info: i, done: []*executor{e}}
		a.past = append(a.past, past)
		return
	}
	a.log.Infof("slave.cpp:10509", "Recovering executor '%s' of framework %s", id, i.ID.Value)
	a.frameworks[i.ID.Value] = f
	f.executors[id] = e
	if !e.alive() {
		go a.gone(e, "has exited while the agent was away")
		return
	}
	go func() { // it isn't a child of this process, so there is no exit status to wait for
		for e.alive() {
			time.Sleep(200 * time.Millisecond)
		}
		a.gone(e, "exited")
	}()
}
