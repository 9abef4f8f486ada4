# cf_search DIR DEPTH AFTER LOCAL: see Search in search.go.
cf_search() {
  [ -d "$1" ] || return 0
  [ -r "$1" ] || return 1
  if [ "$4" = 1 ]; then
    case $(stat -f -c %T -- "$1") in nfs* | cifs | smb* | ceph | fuse* | lustre | gpfs | gfs* | ocfs2) return 0 ;; esac
  fi
  cf_d=${1%/}/ cf_k=$2 cf_a=$3
  set --
  if [ -f "$cf_a" ]; then
    # A file that was moved here has only a new change time. So have all files right after they are
    # unpacked, when they get their owner and labels. Busybox can't compare that time.
    set -- -o -newerct "@$(($(stat -c %Z -- "$cf_a") + 300))"
    find "$cf_a" -type d "$@" >/dev/null 2>&1 || set --
    set -- ! -name '*.py[co]' '(' -newer "$cf_a" "$@" ')'
  fi
  find "$cf_d" -mindepth "$cf_k" -maxdepth "$cf_k" | while IFS= read -r cf_o; do
    { find "$cf_o" -type f "$@" 2>/dev/null || [ $? -gt 128 ] || printf '%s\n' "$cf_o"; } | head -n 100
  done
  # The files of a directory that was moved here keep all their times.
  [ -f "$cf_a" ] && [ -r "$cf_a.files" ] || return 0
  (cd -- "$cf_d" && find . -type f ! -name '*.py[co]' ! -name "${cf_a##*/}*" 2>/dev/null) |
    cf_unlisted "$cf_a.files" | head -n 1000 | while IFS= read -r cf_o; do printf '%s\n' "$cf_d$cf_o"; done
}

# cf_unlisted LIST: the relative paths of the input that the file LIST lacks. It may be missing.
cf_unlisted() {
  CF_LIST=$1 awk 'BEGIN { while ((getline p <ENVIRON["CF_LIST"]) > 0) listed[p] }
    { sub(/^\.\//, "") } !($0 in listed)'
}

# cf_list_files DIR: adds the relative paths of the input to the TreeFiles of DIR; see op.go.
cf_list_files() {
  set -- "$1/.clusterform-archive.files"
  [ ! -L "$1" ] || rm -f -- "$1"
  cf_o=$(cf_unlisted "$1") && (umask 077 && printf '%s\n' "$cf_o" >>"$1")
}

# cf_set_aside PATH TO
cf_set_aside() {
  ! cf_gone "$1" || return 0
  cf_gone "$2" || cf_die "$1 cannot be set aside: $2 exists."
  mv -- "$1" "$2"
}

# cf_unpack_over KIND ARCHIVE DIR STRIP ASIDE: as cf_unpack, but first copies the files that it
# replaces to ASIDE; see Unpack in op.go. The copies of a killed run stay.
cf_unpack_over() {
  cf_k=$(cf_members "$1" "$2" | cut -d / -f "$(($4 + 1))-")
  cf_l=$({
    printf '%s\n' "$cf_k" | cf_unlisted "$3/.clusterform-archive.files"
    printf '%s\n' "$cf_k" | while IFS= read -r cf_o; do
      # shellcheck disable=SC3013 # dash, bash and busybox have -nt
      if cf_gone "$3/.clusterform-archive" || [ "$3/$cf_o" -nt "$3/.clusterform-archive" ]; then
        printf '%s\n' "${cf_o#./}"
      fi
    done
  } | LC_ALL=C sort -u | while IFS= read -r cf_o; do [ ! -f "$3/$cf_o" ] || printf '%s\n' "$cf_o"; done)
  [ -z "$cf_l" ] || printf '%s\n' "$cf_l" | while IFS= read -r cf_a; do
    ! cf_gone "$5/$cf_a" || ( cf_copy "$3/$cf_a" "$5/$cf_a" ) || exit
  done || exit
  cf_m=$(printf '%s\n' "$cf_k" | cf_dir_access "$3")
  ( cf_unpack "$1" "$2" "$3" "$4" )
  cf_j=$?
  printf '%s\n' "$cf_m" | cf_reset_access || exit
  [ "$cf_j" = 0 ] || exit "$cf_j"
  printf '%s\n' "$cf_k" | cf_list_files "$3" || exit
  [ -z "$cf_l" ] || printf '%s\n' "$cf_l" | while IFS= read -r cf_a; do
    cf_at=$5/$cf_a
    if cmp -s -- "$3/$cf_a" "$cf_at"; then
      rm -f -- "$cf_at"
      while cf_at=${cf_at%/*} && [ "$cf_at" != /var/backups ] && rmdir -- "$cf_at" 2>/dev/null; do :; done
    fi
  done
}

# cf_dir_access DIR: prints mode, owner and path of DIR, and of the directories in it that exist and
# lead to the relative paths of the input.
cf_dir_access() {
  [ -d "$1" ] || return 0
  awk 'BEGIN { print "." } { do if (!seen[$0]++) print; while (sub(/\/[^\/]*$/, "")) }' |
    while IFS= read -r cf_o; do [ ! -d "$1/$cf_o" ] || printf '%s\0' "$1/$cf_o/"; done |
    xargs -0 stat -L -c '%a %u:%g %n' --
}

# cf_reset_access: gives directories the modes and owners that cf_dir_access has printed.
cf_reset_access() {
  while read -r cf_o cf_a cf_d; do
    [ -d "$cf_d" ] && [ "$(stat -L -c '%a %u:%g' -- "$cf_d")" != "$cf_o $cf_a" ] || continue
    chown -- "$cf_a" "$cf_d" && chmod "0000$cf_o" -- "$cf_d" || return
  done
}

# cf_members KIND ARCHIVE: the paths in an archive, one in each line.
cf_members() {
  # shellcheck disable=SC2086 # an option, or none
  if [ "$1" = zip ]; then unzip -qq -l "$2" | sed 's/^ *[^ ]*  *[^ ]*  *[^ ]*   //'
  else TAR_OPTIONS=--quoting-style=literal tar -t $1 -f "$2"
  fi
}
