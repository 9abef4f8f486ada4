# Many small files are written together: all of their content and one flush first (cf_rooms, cf_within, cf_settle),
# then one rename for those of each directory (cf_move), then cf_clear for those that were not wanted in the end.
#
# A file waits, under its own name, in a directory within the one it belongs to: the room. Its name has the
# configuration in it, whose lock says that no other run is at work in its rooms.

# cf_due {STATUSES WORD}...: sets cf_n to the words whose statuses are all 0. $cf_n is for eval.
cf_due() {
  cf_n= cf_k=0
  for cf_o; do
    cf_k=$((cf_k + 1))
    case $((cf_k % 2)):$cf_o in 0:* | 1:*[!0]*) ;; *) cf_n="$cf_n \"\${$((cf_k + 1))}\"" ;; esac
  done
}

# cf_parents {STATUSES PATH}...: makes those directories that are not there, and their missing parents.
cf_parents() {
  cf_due "$@"
  eval "set -- $cf_n"
  if ! cf_labels && mkdir -p -- "$@" 2>/dev/null; then exit 0; fi
  cf_j=0
  for cf_p; do [ -d "$cf_p" ] || cf_mkdir "$cf_p" || cf_j=1; done
  exit "$cf_j"
}

# cf_dirs MODE OWNER:GROUP {STATUSES PATH}...: makes plain directories, each as cf_dir does, as far as that is possible.
cf_dirs() {
  cf_h=$1 cf_u=$2 cf_j=0
  shift 2
  cf_due "$@"
  eval "set -- $cf_n"
  cf_n= cf_k=0
  for cf_p; do
    cf_k=$((cf_k + 1))
    if [ -e "$cf_p" ] || [ -L "$cf_p" ]; then
      ( cf_dir "$cf_p" "$cf_h" "$cf_u" ) || cf_j=1
    else
      cf_n="$cf_n \"\${$cf_k}\""
    fi
  done
  eval "set -- $cf_n"
  if [ $# != 0 ] && mkdir -m "$cf_h" -- "$@" 2>/dev/null; then
    cf_label "$@"
    [ "$cf_u" = : ] || cf_own "$cf_u" "$@" || cf_j=1
    for cf_p; do
      if [ -g "$cf_p" ]; then chmod "0$cf_h" -- "$@" || cf_j=1; break; fi
    done
  else
    # One whose parent is missing, one that cannot be made.
    for cf_p; do ( cf_dir "$cf_p" "$cf_h" "$cf_u" && cf_label "$cf_p" ) || cf_j=1; done
  fi
  exit "$cf_j"
}

# cf_stale DIR: clears rooms there that a killed run left. One of prod-eu is none of
# prod.
cf_stale() {
  for cf_o in "$1/.clusterform-tmp-${cf_state##*/}-"*; do
    if [ -d "$cf_o" ] && [ "${cf_o%-*}" = "$1/.clusterform-tmp-${cf_state##*/}" ] && [ "${cf_o##*-}" != "$cf_x" ]; then
      rm -rf -- "$cf_o"
    fi
  done
}

# cf_rooms_in DIR...: sets cf_room to the name of this run's rooms, and cf_n to those of the directories that exist.
cf_rooms_in() {
  cf_room=.clusterform-tmp-${cf_state##*/}-$cf_x cf_n= cf_k=0
  for cf_d; do
    cf_k=$((cf_k + 1))
    if [ -d "$cf_d/" ]; then cf_n="$cf_n \"\${$cf_k}/\$cf_room\""; fi
  done
}

# cf_rooms DIR...: makes a room in each that exists.
cf_rooms() {
  for cf_d; do cf_stale "$cf_d"; done
  cf_rooms_in "$@"
  umask 077
  [ -z "$cf_n" ] || eval "mkdir -- $cf_n" || cf_die "Nothing can be written there."
  cf_n= cf_k=0
  set -C
}

# cf_within PATH: begins a file in its room, and remembers it for cf_settle; fails when there is no room.
cf_within() {
  cf_p=$1 cf_d=${1%/*}/
  [ -d "$cf_d$cf_room" ] || return 1
  cf_t=$cf_d$cf_room/${1#"$cf_d"} cf_k=$((cf_k + 1))
  cf_n="$cf_n \"\$cf_f$cf_k\""
  eval "cf_f$cf_k=\$cf_t"
}

# cf_settle MODE OWNER:GROUP: gives both to the files that were begun, and brings them to the disk. A mode without
# execute and special bits has come from the umask. An old sync flushes everything.
cf_settle() {
  [ -n "$cf_n" ] || return 0
  cf_h=$1 cf_u=$2
  eval "set -- $cf_n"
  [ "$cf_u" = : ] || cf_own "$cf_u" "$@" || cf_die "Their owner cannot be set to $cf_u."
  case $cf_h in 0[0246][0246][0246]) ;; *) chmod "$cf_h" -- "$@" || cf_die "Their mode cannot be set." ;; esac
  sync "$@" 2>/dev/null || cf_die "They couldn't be flushed to disk."
  cf_n= cf_k=0
}

# cf_move DIR {STATUSES NAME}...: renames files of a room into their directory, all that can be; sets cf_j to 1 when one
# cannot.
cf_move() {
  cf_d=$1 cf_t=$1/.clusterform-tmp-${cf_state##*/}-$cf_x
  shift
  cf_due "$@"
  eval "set -- $cf_n"
  for cf_o in "$cf_d"/.*.clusterform-tmp-*; do
    [ -e "$cf_o" ] || [ -L "$cf_o" ] || continue
    for cf_p; do
      case $cf_o in "$cf_d/.$cf_p.clusterform-tmp-"*) rm -f -- "$cf_o" ;; esac
    done
  done
  cf_n= cf_k=0 cf_l=
  for cf_o; do
    cf_k=$((cf_k + 1)) cf_p=$cf_d/$cf_o
    if ! [ -d "$cf_t" ]; then
      printf '%s\n' "$cf_p cannot be written: the directory $cf_d does not exist." >&2
      cf_j=1
      continue
    elif [ -d "$cf_p" ] && ! { [ -L "$cf_p" ] && rm -f -- "$cf_p"; }; then
      printf '%s\n' "$cf_p cannot be written: it is a directory." >&2
      cf_j=1
      continue
    elif [ -f "$cf_p" ]; then
      # One look shows that none of them has an ACL.
      [ -n "$cf_l" ] || cf_l=:$(cd "$cf_d/" && ls -ld -- "$@" 2>/dev/null)
      case $cf_l in *'+ '*) cf_acl "$cf_t/$cf_o" "$cf_p" || { cf_j=1; continue; } ;; esac
    fi
    cf_n="$cf_n \"\$cf_t/\${$cf_k}\""
  done
  [ -n "$cf_n" ] || return 0
  eval "mv -f -- $cf_n \"\$cf_d/\"" || cf_j=1
  if cf_labels; then
    for cf_o; do shift; set -- "$@" "$cf_d/$cf_o"; done
    cf_label "$@"
  fi
}

# cf_moved PATH: whether cf_move renamed the file. It runs in the shell of the message.
cf_moved() {
  set -- "${1%/*}/.clusterform-tmp-${cf_state##*/}-$cf_x" "${1##*/}"
  [ -d "$1" ] && ! [ -e "$1/$2" ]
}

# cf_clear DIR...: removes the rooms there.
cf_clear() {
  cf_rooms_in "$@"
  [ -z "$cf_n" ] || eval "rm -rf -- $cf_n"
}
