# cf_state_dir: makes the directory that clusterform keeps of this configuration.
cf_state_dir() {
  [ -d "$cf_state" ] || (umask 077 && mkdir -p -- "$cf_state") || cf_die "$cf_state cannot be made."
  if [ -e "$cf_state/policy-rc.d" ]; then cf_start_again; fi
}

# cf_unheard NAME SCRIPT: runs it to its end, also when nobody is left to hear what it
# says: a package manager that cannot write goes no further. What it says is told every
# second; the host keeps the end of it, however much that is. The file "on" has the name
# of what runs.
cf_unheard() {
  cf_state_dir
  cf_w=$cf_state/said
  (umask 077 && rm -rf -- "$cf_w" && mkdir -- "$cf_w" "$cf_w/1" "$cf_w/2" && mkfifo -- "$cf_w/1/in" "$cf_w/2/in" &&
    printf '%s\n' "$1" >"$cf_w/on") ||
    cf_die "$cf_w cannot be written: nothing was begun. Its disk is full or read-only."
  ( cf_hear "$cf_w/1" & wait $! ) &
  cf_h=$!
  ( cf_hear "$cf_w/2" & wait $! ) &
  cf_h="$cf_h $!"
  (
    cf_n='0 0' cf_e='0 0'
    # The signal only wakes it: one that is lost or ignored must not keep the run.
    trap : TERM
    while [ -e "$cf_w/on" ]; do
      sleep 1 >/dev/null 2>&1 &
      wait $!
      cf_tell
    done
    cf_tell
  ) &
  cf_b=$!
  (eval "$2") >"$cf_w/1/in" 2>"$cf_w/2/in"
  cf_k=$?
  # What it left in the background may hold on to the pipes, and is not waited for.
  # shellcheck disable=SC2086 # a list of processes
  ( sleep 1; kill -KILL $cf_h ) >/dev/null 2>&1 &
  cf_u=$!
  # shellcheck disable=SC2086 # a list of processes
  wait $cf_h 2>/dev/null
  { kill -KILL "$cf_u"; wait "$cf_u"; } 2>/dev/null
  rm -f -- "$cf_w/on"
  kill -TERM "$cf_b" 2>/dev/null
  wait "$cf_b" 2>/dev/null
  # It may not have come to listening for that yet.
  if [ $? = 143 ]; then cf_n='0 0' cf_e='0 0'; cf_tell; fi
  if [ "$cf_k" != 0 ] && { [ ! -e "$cf_w/1/in" ] || [ ! -e "$cf_w/2/in" ]; }; then
    printf '\n%s\n' "the disk of $cf_state is full or failing, and its output is lost. Free some space there" >&2
  fi
  rm -rf -- "$cf_w"
  return "$cf_k"
}

# cf_hear DIR: keeps the end of what comes through the pipe there, in files with numbers.
# Whoever still writes when the command has ended is listened to, or it would end.
# If the disk takes no more, it removes the pipe's name, which needs no space.
cf_hear() {
  exec <"$1/in" >/dev/null 2>&1
  cf_n=0
  while [ -e "$cf_w/on" ]; do
    # It counts what was written at a time, which may be a line.
    dd of="$1/$cf_n" bs=1024 count=256 || { rm -f -- "$1/in"; break; }
    [ -s "$1/$cf_n" ] || exit 0
    cf_n=$((cf_n + 1))
    if [ -e "$1/$((cf_n - 16))" ]; then rm -f -- "$1/$((cf_n - 16))"; fi
  done
  exec cat
}

# cf_tell: prints what has come to be said since the last time.
cf_tell() {
  # shellcheck disable=SC2086 # a list of arguments
  cf_new "$cf_w/1" $cf_n
  cf_n="$cf_i $cf_o"
  # shellcheck disable=SC2086 # a list of arguments
  cf_new "$cf_w/2" $cf_e >&2
  cf_e="$cf_i $cf_o"
}

# cf_new DIR FILE SIZE: prints what cf_hear has put there after so much of that file, and
# sets cf_i and cf_o to where it ends. Of much only the end is printed.
cf_new() {
  cf_i=$2 cf_o=$3 cf_l=$2
  for cf_q in "$1"/[0-9]*; do
    cf_q=${cf_q##*/}
    case $cf_q in *[!0-9]*) continue ;; esac
    if [ "$cf_q" -gt "$cf_l" ]; then cf_l=$cf_q; fi
  done
  if [ "$cf_l" -gt "$cf_i" ]; then
    if [ "$((cf_l - cf_i))" -gt 16 ]; then cf_i=$((cf_l - 16)) cf_o=0; fi
    {
      tail -c "+$((cf_o + 1))" "$1/$cf_i"
      while cf_i=$((cf_i + 1)); [ "$cf_i" -lt "$cf_l" ]; do cat "$1/$cf_i"; done
    } 2>/dev/null | tail -c 262144
    cf_i=$cf_l cf_o=0
  fi
  [ -e "$1/$cf_i" ] || return 0
  cf_q=$(wc -c <"$1/$cf_i")
  if [ "$cf_q" -gt "$cf_o" ]; then
    tail -c "+$((cf_o + 1))" "$1/$cf_i" | head -c "$((cf_q - cf_o))"
    cf_o=$cf_q
  fi
}

# cf_record NAME [DIGEST]: notes that a command has succeeded, or takes that back before
# it runs. What cannot be noted is run again if this run ends too early.
cf_record() {
  if [ -n "$2" ]; then
    (umask 077 && mkdir -p -- "$cf_state/ran" && printf '%s\n' "$2" >"$cf_state/ran/$1") 2>/dev/null
  elif [ -e "$cf_state/ran/$1" ]; then
    rm -f -- "$cf_state/ran/$1" || exit 1
  fi
  :
}

# cf_forget DIR: removes everything kept of a configuration, and the directory of
# all configurations when it was the last.
cf_forget() {
  if [ -e "$1/policy-rc.d" ]; then cf_start_again; fi
  rm -rf -- "$1" && { rmdir -- "${1%/*}" 2>/dev/null || :; }
}
