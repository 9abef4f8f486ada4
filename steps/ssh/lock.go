package ssh

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// The lock is the file "lock" in the directory of the configuration, held with
// flock(1) on descriptor 9 of the session's shell, so that the kernel gives it
// back when the shell is gone, whatever ended it. The shell closes the
// descriptor for everything it starts (steps.Message does). Line 1 of the file
// is the Holder, line 2 the shell's process id; its modification time is the
// heartbeat. The Holder stays there when the shell ends, so that a run whose
// connection was lost can tell whether anybody had the lock since. Where there is no
// flock, a directory "lock.d" with the shell's id and start time stands for it.
//
// sshd may keep a connection for hours after the workstation has lost power. So the client
// sends empty lines (session.Beat), and a process beside the shell checks whether the shell has
// woken up to read them. A shell that hasn't, six times in a row, is ended if it runs nothing:
// work that was begun is finished under the lock.

// beat is how often a client shows that it lives; the host looks half as often.
const beat = 5 * time.Second

// lockScript takes the lock, as commands of the session's own shell, ahead of a
// message; cf_lk says what came of it. Another run's unlockScript may remove the directory at any moment, so
// cf_open tries again. Without "command", a failed exec would end the shell.
const lockScript = `if :; then {
cf_lk=held cf_ld=%[1]s cf_lh=%[2]s
cf_open() {
  for cf_li in 1 2 3 4 5; do
    if mkdir -p -- "$cf_ld" && command exec 9>>"$cf_ld/lock"; then return 0; fi
  done 2>/dev/null
  return 1
}
cf_take() {
  umask 077
  cf_open || { cf_lk=error; return; }
  [ "$cf_lf" = 1 ] || exec 9>&-
  [ "$cf_lf" = 1 ] || mkdir -- "$cf_ld/lock.d" 2>/dev/null || {
    cf_lo=; read -r cf_lo 2>/dev/null <"$cf_ld/lock.d/by"
    if cf_runs $cf_lo; then return; fi
    rm -rf -- "$cf_ld/lock.d"; mkdir -- "$cf_ld/lock.d" 2>/dev/null || return
  }
  cf_lk=taken
}
cf_runs() {
  [ -n "$2" ] && { read -r cf_ls </proc/$1/stat; } 2>/dev/null || return 1
  cf_lp=$1 cf_lt=$2
  set -- ${cf_ls##*') '}
  [ "${20}" = "$cf_lt" ]
}
cf_lf=0; if command -v flock >/dev/null 2>&1; then cf_lf=1; fi
} 9>&- </dev/null; fi
if :; then
%[4]s
cf_take
if [ "$cf_lk$cf_lf" = taken1 ]; then
  if flock -n 9 && [ "$cf_ld/lock" -ef /proc/$$/fd/9 ]; then :; else cf_lk=held; exec 9>&-; fi
elif [ "$cf_lk" = taken ]; then
  read -r cf_ls </proc/$$/stat; cf_ls=${cf_ls##*') '}; set -- $cf_ls; printf '%%s\n' "$$ ${20}" >"$cf_ld/lock.d/by"
fi
if [ "$cf_lk" = taken ]; then
  cf_lw=; { read -r cf_lw <"$cf_ld/lock"; } 2>/dev/null
  { umask 077; printf '%%s\n%%s\n' "$cf_lh" "$$" >"$cf_ld/lock"; } 2>/dev/null || cf_lk=error
  ( exec 9>&- </dev/null >/dev/null 2>&1
    cd /; s= was= n=0; trap 'kill $s; exit' TERM HUP INT
    read -r me l </proc/self/stat
    works() {
      for f in /proc/[0-9]*/stat; do
        read -r l <$f || continue
        set -- "${l%%%% *}" ${l##*') '}
        if [ "$3" = $$ ] && [ "$1" != "$me" ] && [ "$2" != Z ]; then return 0; fi
      done
      return 1
    }
    while sleep %[3]s & s=$!; wait $s; kill -0 $$; do
      now=; while read -r k v; do case $k in voluntary*) now=$v ;; esac; done </proc/$$/status
      if [ -z "$now" ] || [ "$now" != "$was" ] || works; then
        was=$now n=0; touch -c "$cf_ld/lock"
      elif n=$((n + 1)); [ $n = 6 ]; then
        kill -KILL $$; exit
      fi
    done ) &
  cf_hb=$!
  trap 'kill $cf_hb 2>/dev/null' EXIT
fi
fi
`

// lockTime notes the time of the lock's file. Where nothing is changed under the
// lock, unlockScript brings it back: a run with nothing to do leaves no trace.
const lockTime = `cf_lm=$(stat -c %y -- "$cf_ld/lock" 2>/dev/null 9>&- </dev/null)`

// lockReport prints what lockScript found: its word, and when it took the lock who
// had it before, else the host's clock, the last heartbeat, the programs above and with
// the shell that has it, what that runs to its end, then the file.
const lockReport = `printf '%s\n' "${cf_lk:-none}"
[ "${cf_lk-}" != taken ] || { printf '%s\n' "${cf_lw-}"; exit 0; }
date +%s
date -r DIR/lock +%s 2>/dev/null || stat -c %Y DIR/lock 2>/dev/null || echo 0
n=; p=; { read -r l; read -r p; } 2>/dev/null <DIR/lock
while [ "${p:-0}" -gt 1 ] && { read -r l </proc/$p/stat; } 2>/dev/null; do
  l=${l#*'('}; n="$n ${l%%[ )]*}"; set -- ${l##*') '}; p=$2
done 2>/dev/null
printf '%s\n' "$n"
l=; { read -r l <DIR/said/on; } 2>/dev/null; printf '%s\n' "$l"
cat DIR/lock 2>/dev/null || :`

// unlockScript gives the lock back. On a host without a ledger it removes the lock's files, and must not touch them
// afterwards: they may be another run's by then.
const unlockScript = `if :; then
if [ "${cf_lk-}" = taken ]; then
  trap - EXIT
  kill $cf_hb; wait $cf_hb
  if [ -e "$cf_ld/ledger.json" ]; then
    if [ -e "$cf_ld/lock" ]; then true >"$cf_ld/lock"; fi
    if [ -n "${cf_lm-}" ]; then touch -c -d "$cf_lm" -- "$cf_ld/lock"; fi
    rm -rf -- "$cf_ld/lock.d"
  else
    rm -f -- "$cf_ld/lock"
    rm -rf -- "$cf_ld/lock.d"
    rmdir -- "$cf_ld" && rmdir -- "${cf_ld%/*}"
  fi
  exec 9>&-
  cf_lk=
fi
fi </dev/null >/dev/null 2>&1
`

// Lock takes the lock for as long as the session lives. A lock is followed by a read before
// anything is changed, so the next queries, or those of the last Read, are sent in the same
// message and answered under the lock.
func (h *lane) Lock(ctx context.Context, holder plan.Holder, next []plan.Query) error {
	if next != nil {
		h.last, h.early = next, true
	}
	_, err := h.lock(ctx, holder)
	return err
}

// lockAgain takes the lock again after a lost connection. If somebody else has had it in
// between, what this run knows of the host is out of date. The host may keep the old connection
// for a while, and finishes what was begun in it first.
func (h *lane) lockAgain(ctx context.Context) error {
	h.last, h.early = nil, false // whoever is about to read does so
	last, err := h.lock(ctx, *h.holder)
	for since := time.Now(); time.Since(since) < 20*h.all.beat; last, err = h.lock(ctx, *h.holder) {
		var held *plan.LockedError
		if !errors.As(err, &held) || held.Holder.Run != "" && held.Holder.Run != h.holder.Run {
			break
		}
		select {
		case <-ctx.Done():
		case <-time.After(h.all.beat / 2):
		}
	}
	held, isHeld := errors.AsType[*plan.LockedError](err)
	if isHeld && held.Holder.Run != "" && held.Holder.Run != h.holder.Run {
		last, err = held.Holder, nil
	}
	if err == nil && (last.Run != h.holder.Run || last.PID != h.holder.PID) {
		h.overtaken = &plan.OvertakenError{Lane: h.name, Holder: last}
		err = h.overtaken
	}
	if err != nil {
		h.drop() // a session without the lock is of no use
		return h.lockLost(err)
	}
	return nil
}

func (h *lane) lockLost(err error) error {
	return fmt.Errorf("the connection to %s was lost, and with it the lock: %w", h.name, err)
}

// lock takes the lock, and returns its last holder.
func (h *lane) lock(ctx context.Context, holder plan.Holder) (last plan.Holder, err error) {
	who, err := json.Marshal(holder)
	if err != nil {
		return last, err
	}
	dir := h.all.paths.Dir
	noted := ":"
	if h.early {
		noted = lockTime
	}
	h.early, h.unused = false, h.early
	before := fmt.Sprintf(lockScript, steps.Quote(dir), steps.Quote(string(who)), fmt.Sprint((2 * h.all.beat).Seconds()), noted)
	var m steps.Message
	decode := func([]steps.Result) (plan.Reading, error) { return plan.Reading{}, nil }
	qs := h.last
	h.last, h.ahead = nil, nil // a second try, while another run holds it, reads nothing
	if qs != nil {
		m, decode = h.seen.CompileRead(qs, h.all.paths.Ledger)
	}
	n := len(m.Items)
	m.Items = append(m.Items, h.lockMessage().Items...)
	rctx, cancel := h.limitRead(ctx, &m, qs)
	defer cancel()
	rs, err := h.do(rctx, "taking the lock", []byte(before), m, false, nil)
	if err != nil {
		return last, err
	}
	state, st := parseLock(rs[n].Stdout)
	switch state {
	case "taken":
		h.holder = &holder
		h.mu.Lock()
		if h.sess != nil {
			h.sess.Beat(h.all.beat)
		}
		h.mu.Unlock()
		if reading, err := decode(rs[:n]); err == nil && qs != nil {
			h.ahead = &ahead{keys(qs), reading, time.Now()}
		}
		_, named, _ := strings.Cut(string(rs[n].Stdout), "\n")
		_ = json.NewDecoder(strings.NewReader(named)).Decode(&last) // a new or broken lock names nobody
		return last, nil
	case "held":
		return last, &plan.LockedError{Lane: h.name, Holder: st.Holder, Beat: st.Beat, Gone: st.Gone, Doing: st.Doing}
	case "error":
	default:
		return last, fmt.Errorf("the lock on %s can't be taken: unexpected answer of its shell: %q %q", h.name, rs[n].Stdout, rs[n].Stderr)
	}
	return last, fmt.Errorf("the lock on %s can't be taken: the login user can't write to %s (set sudo = true, or free disk space)", h.name, dir)
}

func (h *lane) lockMessage() steps.Message {
	return single("lock", strings.ReplaceAll(lockReport, "DIR", steps.Quote(h.all.paths.Dir)))
}

// Unlock gives the lock back and ends the heartbeat.
func (h *lane) Unlock(ctx context.Context) error {
	if h.holder == nil {
		return nil
	}
	h.holder, h.ahead, h.overtaken = nil, nil, nil
	h.mu.Lock()
	sess := h.sess
	h.mu.Unlock()
	if sess == nil || sess.Err() != nil {
		return nil // the lock went with the session
	}
	before := unlockScript
	if !h.unused {
		before = h.seen.Note(h.all.paths.Ledger) + "cf_lm=\n" + before
	}
	_, err := h.do(ctx, "giving the lock back", []byte(before), single("unlock", ":"), false, nil)
	return err
}

// local are the programs that may be above our shell once its connection has ended. Programs
// that serve connections, such as sshd, aren't among them.
var local = []string{"sh", "dash", "bash", "ash", "busybox", "ksh", "zsh", "env", "sudo", "su", "doas"}

// orphaned reports whether none of the programs above a shell, itself first, serves a
// connection.
func orphaned(programs []string) bool {
	return len(programs) > 0 && !slices.ContainsFunc(programs, func(p string) bool { return !slices.Contains(local, p) })
}

func parseLock(out []byte) (state string, st plan.LockState) {
	lines := strings.SplitN(string(out), "\n", 7)
	for len(lines) < 7 {
		lines = append(lines, "")
	}
	now, _ := strconv.ParseInt(strings.TrimSpace(lines[1]), 10, 64)
	last, _ := strconv.ParseInt(strings.TrimSpace(lines[2]), 10, 64)
	if last > 0 {
		st.Beat = max(0, time.Duration(now-last)*time.Second)
	}
	st.Gone, st.Doing = lines[0] == "held" && orphaned(strings.Fields(lines[3])), lines[4]
	_ = json.Unmarshal([]byte(lines[5]), &st.Holder) // an unreadable holder is an unknown one
	st.PID, _ = strconv.Atoi(strings.TrimSpace(lines[6]))
	if st.PID > 1 && strings.TrimSpace(lines[3]) == "" {
		st.Holder.Run = "" // its shell has just ended: the lock is free, or another run's by now
	}
	return lines[0], st
}

// lockProbe finds out whether the lock is held without taking it.
const lockProbe = `cf_lk=free
if [ -e DIR/lock ]; then
  if command -v flock >/dev/null 2>&1; then
    flock -n DIR/lock true || cf_lk=held
  elif [ -e DIR/lock.d/by ]; then
    read -r p t <DIR/lock.d/by
    if { read -r l </proc/$p/stat; } 2>/dev/null; then set -- ${l##*') '}; [ "${20}" != "$t" ] || cf_lk=held; fi
  fi
fi
`

// LockStatus tells who holds the lock of this configuration on a host.
func (l *Lanes) LockStatus(ctx context.Context, name string) (plan.LockState, error) {
	h, err := l.open(ctx, name)
	if err != nil {
		return plan.LockState{}, err
	}
	script := strings.ReplaceAll(lockProbe+lockReport, "DIR", steps.Quote(l.paths.Dir))
	rs, err := h.do(ctx, "reading who holds the lock", nil, single("lock", script), false, nil)
	if err != nil {
		return plan.LockState{}, err
	}
	state, st := parseLock(rs[0].Stdout)
	st.Held = state == "held"
	return st, nil
}

// BreakLock frees the lock by ending the session that holds it, with all it
// runs. It returns what the lock was before.
func (l *Lanes) BreakLock(ctx context.Context, name string) (plan.LockState, error) {
	st, err := l.LockStatus(ctx, name)
	if err != nil || !st.Held {
		return st, err
	}
	if st.PID <= 1 {
		return st, fmt.Errorf("the lock on %s is held by an unknown process: end the one that \"fuser %s/lock\" names", name, l.paths.Dir)
	}
	h, err := l.open(ctx, name)
	if err != nil {
		return st, err
	}
	script := "set -- 0 0 0 0\n{ read -r l </proc/" + strconv.Itoa(st.PID) + "/stat; } 2>/dev/null && set -- ${l##*') '}\nprintf '%s\\n' \"$4\""
	rs, err := h.do(ctx, "checking the holder of the lock", nil, single("lock", script), false, nil)
	if err != nil {
		return st, err
	}
	sid, _ := strconv.Atoi(strings.TrimSpace(string(rs[0].Stdout)))
	// The run may be alive and reconnect: it must find that it lost the lock.
	kill := fmt.Sprintf("printf '\\n%%s\\n' %d >%s/lock\n", st.PID, steps.Quote(l.paths.Dir)) + killScript(steps.Shell{PID: st.PID, SID: sid})
	if _, err := h.do(ctx, "ending the holder of the lock", nil, single("kill", kill), false, nil); err != nil {
		return st, err
	}
	after, err := l.LockStatus(ctx, name)
	if err == nil && after.Held {
		err = fmt.Errorf("the lock on %s is still held although its holder (process %d) was ended", name, st.PID)
	}
	return st, err
}

// single is a message of one script.
func single(name, script string) steps.Message {
	return steps.Message{Items: []steps.Item{{Name: name, Script: script}}}
}
