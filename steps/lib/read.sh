# Nothing here changes anything on the host.

# cf_absent PATH: whether there is certainly nothing at PATH. test alone also fails if a directory on the
# way is closed to the user, if links form a loop, or if a mount is stale.
cf_absent() {
  if [ -e "$1" ] || [ -L "$1" ]; then return 1; fi
  case $1 in /*) cf_way=$1 ;; *) cf_way=./$1 ;; esac
  cf_links=0
  while [ "$cf_links" -le 40 ]; do
    cf_parent=${cf_way%/*}
    if ! [ -d "$cf_parent/" ]; then
      cf_way=$cf_parent
    elif ! [ -x "$cf_parent/" ]; then
      return 1
    elif [ -e "$cf_way" ]; then
      return 0 # a file is where PATH needs a directory
    elif [ -L "$cf_way" ]; then
      cf_way=$(readlink -- "$cf_way") cf_links=$((cf_links + 1))
      case $cf_way in /*) ;; *) cf_way=$cf_parent/$cf_way ;; esac
    else
      # A directory also lists the entries that can't be examined.
      for cf_entry in "$cf_way"*; do [ "$cf_entry" != "$cf_way" ] || return 1; done
      return 0
    fi
  done
  return 1
}

# cf_ledger PATH: prints it, and then those of other configurations, each after a line #other.
# Status 3 says that there is none. Status 4: the user of the session may not read it. A
# directory that he would have to write to and may not is named on standard error.
cf_ledger() {
  cf_k=0
  if [ -r "$1" ]; then cat -- "$1" || return 1
  elif [ -e "$1" ]; then printf '%s\n' "$1: Permission denied" >&2; return 4
  elif [ -L "$1" ]; then cat -- "$1"; return 1
  elif cf_absent "$1"; then cf_k=3
  else printf '%s\n' "$1: Permission denied" >&2; return 4
  fi
  for cf_o in "${1%/*/*}"/*/"${1##*/}"; do
    if [ "$cf_o" != "$1" ] && [ -r "$cf_o" ]; then printf '\n#other\n'; cat -- "$cf_o"; fi
  done
  cf_o=${1%/*}
  while ! [ -d "$cf_o/" ]; do cf_o=${cf_o%/*}; done
  [ -w "$cf_o/" ] || printf '%s/\n' "$cf_o" >&2
  return "$cf_k"
}

# cf_regular PATH...: sets cf_n to the words that name the regular files among them.
# $cf_n is for eval.
cf_regular() {
  cf_n= cf_k=0
  for cf_o; do
    cf_k=$((cf_k + 1))
    if [ -f "$cf_o" ] && ! [ -L "$cf_o" ]; then cf_n="$cf_n \"\${$cf_k}\""; fi
  done
}

# cf_absences PATH...: the number of each absent path and an empty text, each ended by NUL.
cf_absences() {
  cf_k=0 cf_none=
  for cf_o; do
    # Nothing is below a directory that is missing.
    case $cf_o in "${cf_none:-//}"/*) ;; *) cf_absent "$cf_o" && if [ "$cf_links" = 0 ]; then cf_none=$cf_way; fi ;; esac &&
      printf '%s\000\000' "$cf_k"
    cf_k=$((cf_k + 1))
  done
}

# cf_stat PATH...: NUL-ended pairs of a path's number and the target of its symlink, which is empty for an
# absent path; then an empty text; then the names of owners; then a line for each path that exists.
# The lines stay in cf_st.
cf_stat() {
  cf_absences "$@"
  cf_k=0
  for cf_o; do
    if [ -L "$cf_o" ]; then
      printf '%s\000' "$cf_k"
      readlink -n -- "$cf_o"
      printf '\000'
    fi
    cf_k=$((cf_k + 1))
  done
  if command -v stat >/dev/null 2>&1; then
    # A file may have been deleted since the first look.
    cf_st=$(stat -c '%u|%g|%f|%s|%Y|%y|%d|%i|%Z|%z|%n' -- "$@") || cf_absences "$@"
    printf '\000'
    cf_owners "$@"
    [ -z "$cf_st" ] || printf '%s\n' "$cf_st"
    return
  fi
  printf '\000'
  cf_k=0
  for cf_o; do
    if cf_l=$(ls -ld -- "$cf_o"); then printf 'ls|%s|%s\n' "$cf_k" "$cf_l"; fi
    cf_k=$((cf_k + 1))
  done
}

# cf_owners PATH...: names of the users and groups that cf_st has numbers of, except root's.
# stat looks up the names again for every file.
cf_owners() {
  cf_n=
  set -f
  IFS='
'
  for cf_o in $cf_st; do
    case $cf_o in '0|0|'*) ;; *) cf_n=1; break ;; esac
  done
  unset IFS
  set +f
  [ -n "$cf_n" ] || return 0
  # Who isn't root owns other files than root.
  if [ -O / ]; then
    for cf_o; do
      shift
      if [ -L "$cf_o" ] || ! [ -O "$cf_o" ] || ! [ -G "$cf_o" ]; then set -- "$@" "$cf_o"; fi
    done
  fi
  stat -c '=%u|%g|%U|%G' -- "$@" 2>/dev/null
}

# cf_sums PATH...: SHA-256 of the regular files among them.
cf_sums() {
  cf_regular "$@"
  [ -z "$cf_n" ] || { eval "cf_digests $cf_n"; printf '%s\n' "$cf_v"; }
}

# cf_digests PATH...: sets cf_v to what sha256sum prints about regular files. The file cf_known
# has digests from the last apply (Seen.Note). A file whose line in cf_st is the same as then isn't
# read again.
cf_digests() {
  if [ -n "$cf_known" ] && [ -r "$cf_known" ]; then
    cf_v=$(cf_st=$cf_st awk '
    function quoted(s, p, n, i, r) {
      n = split(s, p, "\047")
      r = p[1]
      for (i = 2; i <= n; i++) r = r "\047\\\047\047" p[i]
      return "\047" r "\047"
    }
    BEGIN {
      if ((getline b <"/proc/sys/kernel/random/boot_id") < 1 || (getline l <ARGV[1]) < 1 || l != b) exit 1
      while ((getline l <ARGV[1]) > 0) sum[substr(l, 66)] = substr(l, 1, 64)
      n = split(ENVIRON["cf_st"], a, "\n")
      for (i = 1; i <= n; i++) if (a[i] in sum) {
        p = a[i]
        for (k = 0; k < 10; k++) p = substr(p, index(p, "|") + 1)
        now[p] = sum[a[i]]
      }
      for (i = 2; i < ARGC; i++) if (!(ARGV[i] in now)) c = c " " quoted(ARGV[i])
      if (c != "") {
        c = "exec sha256sum --" c
        while ((c | getline l) > 0) {
          if (ARGC == 3) { print l; exit } # it may write the name in another way
          now[substr(l, 67)] = substr(l, 1, 64)
        }
      }
      for (i = 2; i < ARGC; i++) if (ARGV[i] in now) print now[ARGV[i]] "  " ARGV[i]
    }' "$cf_known" "$@") && return
  fi
  # OpenSSL starts slowly, but uses the processor's instructions for SHA-256. That pays off if
  # stat has shown a regular file (mode 8...) of at least 10 MB.
  case $cf_st in
  *'|8'[0-9a-f][0-9a-f][0-9a-f]'|'[1-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]*)
    cf_v=$(openssl dgst -sha256 -r "$@" 2>/dev/null) && return ;;
  esac
  cf_v=$(sha256sum -- "$@")
}

# cf_times PATH: whether every change of a file there is seen in its times. That isn't so in
# tmpfs, and a network file system may answer from memory. These are ext2 to ext4, XFS, Btrfs,
# overlayfs, ZFS, F2FS and bcachefs.
cf_times() {
  case $(stat -f -c %t -- "$1" 2>/dev/null) in
  ef53 | 58465342 | 9123683e | 794c7630 | 2fc12fc1 | f2f52010 | ca451a4e) return 0 ;;
  esac
  return 1
}

# cf_heads SIZE PATH...: the first SIZE bytes of the regular files among them. The
# last argument of head sees to it that there are headings also for one file.
cf_heads() {
  cf_c=$1
  shift
  cf_regular "$@"
  [ -z "$cf_n" ] || eval "exec head -c $cf_c -- $cf_n /dev/null"
}

# cf_changed SIZE (SUM PATH)...: SHA-256 of the regular files among them, a NUL, then
# the first SIZE bytes of those whose digest does not begin with SUM.
cf_changed() {
  cf_c=$1
  shift
  cf_n= cf_k=0
  for cf_o; do
    cf_k=$((cf_k + 1))
    if [ $((cf_k % 2)) = 0 ] && [ -f "$cf_o" ] && ! [ -L "$cf_o" ]; then cf_n="$cf_n \"\${$cf_k}\""; fi
  done
  cf_s=
  [ -z "$cf_n" ] || { eval "cf_digests $cf_n"; cf_s=$cf_v; }
  printf '%s\n\000' "$cf_s"
  cf_n= cf_k=0
  set -f
  IFS='
'
  # One that could not be read has no line; the others come in order.
  for cf_l in $cf_s; do
    cf_p=${cf_l#*' '}
    while [ "$cf_k" -lt $# ]; do
      cf_k=$((cf_k + 2))
      eval "cf_e=\${$((cf_k - 1))} cf_o=\${$cf_k}"
      if [ "${cf_p#?}" = "$cf_o" ]; then break; fi
    done
    case $cf_l in
    "$cf_e"*) ;;
    *) cf_n="$cf_n \"\${$cf_k}\"" ;;
    esac
  done
  unset IFS
  set +f
  [ -z "$cf_n" ] || eval "head -c $cf_c -- $cf_n /dev/null"
}

# cf_list DIR...: for each =DIRECTORY? and its entries with their kinds, all ended
# by slashes, which no name has in it.
cf_list() {
  for cf_d; do
    if ! [ -d "$cf_d" ]; then
      if [ -e "$cf_d" ] || [ -L "$cf_d" ] || cf_absent "$cf_d"; then printf '=n/'; else printf '=?/'; fi
    elif ! [ -r "$cf_d" ] || ! [ -x "$cf_d" ]; then
      printf '=?/'
    else
      printf '=y/'
      for cf_o in "$cf_d"/* "$cf_d"/.*; do
        cf_k=${cf_o##*/}
        case $cf_k in . | ..) continue ;; esac
        if [ -L "$cf_o" ]; then cf_k=l$cf_k
        elif [ -d "$cf_o" ]; then cf_k=d$cf_k
        elif [ -f "$cf_o" ]; then cf_k=f$cf_k
        elif [ -e "$cf_o" ]; then cf_k=o$cf_k
        else continue
        fi
        printf '%s/' "$cf_k"
      done
    fi
  done
}

# cf_values FILE...: readable ones, each after a heading; their text, not bytes.
cf_values() {
  cf_n= cf_k=0
  for cf_o; do
    cf_k=$((cf_k + 1))
    if [ -f "$cf_o" ] && [ -r "$cf_o" ]; then cf_n="$cf_n \"\${$cf_k}\""; fi
  done
  [ -z "$cf_n" ] || eval "head -c 262144 -- $cf_n /dev/null"
}

# cf_now: seconds since boot, then now.
cf_now() {
  cf_o=
  read -r cf_o 2>/dev/null </proc/uptime
  printf 'Clock=%s %s\n' "${cf_o%% *}" "$(date +%s.%N)"
}

# cf_program PATH: the id of one of clusterform's own programs, unless it has changed since it was
# built. Such a file ends with 64 digits of its id, and 64 of the SHA-256 of all before these.
cf_program() {
  [ -f "$1" ] && cf_n=$(wc -c <"$1") && [ "$cf_n" -gt 128 ] || return 0
  cf_o=$(head -c "$((cf_n - 64))" <"$1" | sha256sum)
  if [ "${cf_o%% *}" = "$(tail -c 64 <"$1" | tr -cd 0-9a-f)" ]; then tail -c 128 <"$1" | head -c 64; fi
}
