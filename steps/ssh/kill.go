package ssh

import (
	"context"
	"fmt"
	"time"

	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/ssh/session"
)

// killWithin bounds the end of remote processes, whatever became of the context
// of the call.
const killWithin = 15 * time.Second

// kill ends the shell of a session and everything it started, through a second
// session. Closing the channel alone would leave a running command behind: sshd
// sends no signal without a terminal.
func (h *lane) kill(sess *session.Session) error {
	sh, greeted := sess.Shell()
	sess.Close()
	if !greeted || sh.PID <= 1 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), killWithin)
	defer cancel()
	m := steps.Message{Items: []steps.Item{{Name: "ending what runs", Script: killScript(sh)}}}
	second, _, done, err := h.secondShell(ctx)
	if err != nil {
		return err
	}
	defer done()
	_, err = second.Do(ctx, nil, m, false, nil)
	return err
}

// killScript ends a shell, the processes of its session (which catches those
// that formed groups of their own, as timeout does), and all descendants (which
// catches those with sessions of their own, as dpkg's). First politely.
func killScript(sh steps.Shell) string {
	return fmt.Sprintf(`root=%d sid=%d
[ -r /proc/self/stat ] || { kill -TERM "$root"; sleep 1; kill -KILL "$root" 2>/dev/null; exit 0; }
# Only a session that is not also this one's is taken as a whole.
read -r l </proc/$$/stat
set -- ${l##*') '}
if [ "$4" = "$sid" ] || [ "$sid" -le 1 ]; then sid=0; fi
list() {
  table= pids=" $root "
  for f in /proc/[0-9]*/stat; do
    { read -r l <"$f"; } 2>/dev/null || continue
    set -- "${l%%%% *}" ${l##*') '}
    case $2 in Z) continue ;; esac
    if [ "$sid" -gt 0 ] && [ "$5" = "$sid" ]; then pids="$pids$1 "; fi
    table="$table $1:$3"
  done
  more=1
  while [ $more = 1 ]; do
    more=0
    for e in $table; do
      case $pids in *" ${e#*:} "*) case $pids in *" ${e%%%%:*} "*) ;; *) pids="$pids${e%%%%:*} "; more=1 ;; esac ;; esac
    done
  done
}
alive() {
  left=
  for p in $pids; do
    { read -r l <"/proc/$p/stat"; } 2>/dev/null || continue
    set -- ${l##*') '}
    [ "$1" = Z ] || left="$left $p"
  done
  [ -n "$left" ]
}
list
for p in $pids; do kill -TERM "$p" 2>/dev/null; done
n=0
while alive; do
  n=$((n + 1))
  if [ $n -gt 15 ]; then break; fi
  sleep 0.2 2>/dev/null || sleep 1
done
# What was started in between, and what does not listen.
old=$left; list
for p in $old $pids; do kill -KILL "$p" 2>/dev/null; done
:`, sh.PID, sh.SID)
}
