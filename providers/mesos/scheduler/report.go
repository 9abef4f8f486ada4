package scheduler

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/steps"
)

// maxOutput of a task is kept, from its beginning.
const maxOutput = 1 << 20

// Probe is a POSIX shell command that tells how the surroundings of a task look
// from inside. Each line is one key and its value:
//
//	cf:hostname, cf:uid, cf:cpus (those it may run on)
//	cf:memory_limit (bytes), cf:cpu_quota (CPUs), cf:cpu_shares, cf:pids_limit:
//	    the smallest limit of the cgroups above it, "none" where there is none
//	cf:cgroup (1 or 2), cf:root (the file system type of /)
//	cf:net:HOST:PORT open, closed, or unknown where nothing can ask
//
// Reports are read by Result.Report. Targets are HOST:PORT.
func Probe(targets ...string) string {
	var b strings.Builder
	b.WriteString(probe)
	for _, t := range targets {
		host, port, _ := strings.Cut(t, ":")
		fmt.Fprintf(&b, "reach %s %s\n", steps.Quote(host), steps.Quote(port))
	}
	return b.String()
}

// probe reads limits of both cgroup versions, upwards from the task's own group:
// a task without its own cgroup namespace sees the whole tree, one with it sees
// its group as the root. Version 1 writes "no limit" as a number near 2^63.
const probe = `say() { echo "cf:$1 $2"; }
say hostname "$(hostname 2>/dev/null || cat /proc/sys/kernel/hostname)"
say uid "$(id -u)"
say cpus "$(nproc 2>/dev/null || grep -c ^processor /proc/cpuinfo)"
say root "$(while read -r _ dir type _; do [ "$dir" = / ] && t=$type; done </proc/mounts; echo "$t")"
version=1
[ -e /sys/fs/cgroup/cgroup.controllers ] && version=2
say cgroup $version
group() { # the directory of this process's group of a controller
	while IFS=: read -r _ names dir; do
		case "$version,$names," in
		2,,) echo "/sys/fs/cgroup|$dir"; return ;;
		1,*"$1",*) for at in "/sys/fs/cgroup/$1" "/sys/fs/cgroup/$names"; do [ -d "$at" ] && echo "$at|$dir" && return; done ;;
		esac
	done </proc/self/cgroup
}
least() { # the smallest number in a file of the groups from here upwards
	where=$(group "$1"); root=${where%%|*}; dir=${where#*|}; best=none
	[ -d "$root$dir" ] || dir=
	while :; do
		if [ -r "$root$dir/$2" ]; then
			read -r v _ <"$root$dir/$2"
			case "$v" in max|-1|*[!0-9]*|'') ;; *)
				if [ ${#v} -lt 19 ] && { [ "$best" = none ] || [ "$v" -lt "$best" ]; }; then best=$v; fi ;;
			esac
		fi
		[ -z "$dir" ] && break
		dir=${dir%/*}
	done
	echo "$best"
}
quota() { # CPUs that the nearest quota gives
	where=$(group cpu); root=${where%%|*}; dir=${where#*|}
	[ -d "$root$dir" ] || dir=
	while :; do
		q=; p=
		if [ $version = 2 ]; then [ -r "$root$dir/cpu.max" ] && read -r q p <"$root$dir/cpu.max"
		elif [ -r "$root$dir/cpu.cfs_quota_us" ]; then read -r q <"$root$dir/cpu.cfs_quota_us"; read -r p <"$root$dir/cpu.cfs_period_us"; fi
		case "$q" in ''|max|-1) ;; *) echo "$q $p" | awk '{printf "%.3f\n", $1/$2}'; return ;; esac
		[ -z "$dir" ] && break
		dir=${dir%/*}
	done
	echo none
}
if [ $version = 2 ]; then
	say memory_limit "$(least memory memory.max)"; say cpu_shares "$(least cpu cpu.weight)"; say pids_limit "$(least pids pids.max)"
else
	say memory_limit "$(least memory memory.limit_in_bytes)"; say cpu_shares "$(least cpu cpu.shares)"; say pids_limit "$(least pids pids.max)"
fi
say cpu_quota "$(quota)"
reach() {
	if command -v bash >/dev/null && command -v timeout >/dev/null; then timeout 5 bash -c 'exec 3<>"/dev/tcp/$1/$2"' - "$1" "$2" 2>/dev/null; r=$?
	elif command -v nc >/dev/null; then nc -w 5 "$1" "$2" </dev/null >/dev/null 2>&1; r=$?
	elif command -v curl >/dev/null; then curl -s -o /dev/null --connect-timeout 5 --max-time 6 "telnet://$1:$2" </dev/null; r=$?; [ $r = 28 ] && r=0
	else say "net:$1:$2" unknown; return; fi
	if [ $r = 0 ]; then say "net:$1:$2" open; else say "net:$1:$2" closed; fi
}
`

// Report is what the task found out about its environment: the lines of Probe.
func (r Result) Report() map[string]string {
	out := map[string]string{}
	for line := range strings.Lines(r.Output) {
		if rest, ok := strings.CutPrefix(strings.TrimSpace(line), "cf:"); ok {
			k, v, _ := strings.Cut(rest, " ")
			out[k] = v
		}
	}
	return out
}

// Printed is what the task printed itself: the output without the report, and
// without what an executor says before the task runs.
func (r Result) Printed() string {
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(r.Output)), func(line string) bool {
		begins := func(prefix string) bool { return strings.HasPrefix(line, prefix) }
		return begins("cf:") || slices.ContainsFunc(executorLines, begins)
	})
	return strings.Join(lines, "")
}

// executorLines begin what the executor of Mesos writes into the same file.
var executorLines = []string{"Received SUBSCRIBED event", "Subscribed executor on", "Received LAUNCH event", "Starting task ", "Running '", "Forked command at", "Registered executor on",
	"/usr/libexec/mesos/mesos-containerizer ", "Command exited with status", "Received SHUTDOWN event", "Shutting down", "Received KILL event"}

// read gets the task's output from its agent, beside the loop.
func (r *runner) read(ctx context.Context, j *job) {
	framework, task, agent, failed := r.stream.Framework, j.task, j.agent.URL, j.result.State != finished
	r.pending.Go(func() {
		limited, cancel := context.WithTimeout(ctx, r.spec.Limits.Output)
		defer cancel()
		c := called{job: j}
		if failed || r.spec.Among != nil {
			c.stderr, _ = output(limited, r.agentClient(), agent, framework, task, "stderr") // it may have no sandbox
		}
		if text, err := output(limited, r.agentClient(), agent, framework, task, "stdout"); err == nil {
			c.output = &text
		} else {
			c.err = fmt.Errorf("the task's output could not be read: %w", err)
		}
		r.tell(ctx, c)
	})
}

// routine matches the lines of stderr that executors write in any case: those of their log, and traces of the stack.
// Docker's client adds a few more after its error.
var routine = lazy.Compile(`^([IW]\d{4,8} |WARNING: Logging before|\*\*\* |PC: |\s+@ |\s*$)|` +
	`^(NOTE: Set LIBPROCESS_|Marked '/' as rslave|Overwriting environment variable |Executing pre-exec command |` +
	`Changing root to |Prepared mount )|` +
	`waiting for container: context canceled|'docker run --help'|^ \(exit status \d+\)`)

func withoutRoutine(stderr string) string {
	return strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(stderr)), routine.MatchString), "")
}

// complaint returns the last line of a task's stderr that may say why it has failed.
func complaint(stderr string) string {
	for _, line := range slices.Backward(strings.Split(stderr, "\n")) {
		if !routine.MatchString(line) {
			return strings.ToValidUTF8(line[:min(len(line), 300)], "")
		}
	}
	return ""
}

// agentClient asks agents.
func (r *runner) agentClient() *Client {
	c := &Client{API: r.spec.API, HTTP: r.spec.HTTP}
	c.API.Authorization = r.spec.AgentAuthorization
	return c
}

// output reads a file in a task's sandbox. Agents provide the latest run of an executor at
// a path that doesn't depend on where they keep their files. Agents that don't support this path
// report the directory in their state.
func output(ctx context.Context, c *Client, agent, framework, task, file string) (string, error) {
	text, err := readAll(ctx, c, agent, "/frameworks/"+framework+"/executors/"+task+"/runs/latest/"+file)
	var a *Answer
	if !errors.As(err, &a) || a.Status != http.StatusNotFound {
		return text, err
	}
	var state message.State
	if err := c.get(ctx, agent+"/state", &state); err != nil {
		return "", err
	}
	dir, _ := state.Sandbox(task)
	if dir == "" {
		return "", errors.New("the agent no longer knows the task")
	}
	return readAll(ctx, c, agent, dir+"/"+file)
}

// readAll reads a file in pieces: the agent gives a few pages at a time.
func readAll(ctx context.Context, c *Client, agent, file string) (string, error) {
	var out strings.Builder
	for out.Len() < maxOutput {
		var piece message.FilePart
		err := c.get(ctx, fmt.Sprintf("%s/files/read?path=%s&offset=%d&length=65536", agent, url.QueryEscape(file), out.Len()), &piece)
		if err != nil {
			return "", err
		}
		if len(piece.Data) == 0 {
			break
		}
		out.Write(piece.Data)
	}
	return out.String(), nil
}
