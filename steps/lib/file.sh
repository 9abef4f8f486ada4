# A file is written as a temporary file beside its path, which is renamed when it
# is complete. Its name starts with .NAME.clusterform-tmp- so that the next run
# can clear what a killed one left.

# cf_place PATH: names the temporary file in cf_t and clears what is left of others.
cf_place() {
  cf_p=$1 cf_d=${1%/*}/
  cf_t=$cf_d.${1##*/}.clusterform-tmp-
  for cf_o in "$cf_t"*; do
    if [ -e "$cf_o" ] || [ -L "$cf_o" ]; then rm -f -- "$cf_o"; fi
  done
  cf_stale "${1%/*}"
  cf_t=$cf_t$cf_x
  # The temporary file is made, never opened: not even a planted link is followed.
  set -C
}

# cf_begin PATH: checks that a file can be there, and begins it.
cf_begin() {
  [ -d "${1%/*}/" ] || cf_die "$1 cannot be written: the directory ${1%/*} does not exist."
  if [ -d "$1" ] && ! [ -L "$1" ]; then cf_die "$1 cannot be written: it is a directory."; fi
  cf_place "$1"
  trap 'cf_undone "the write was interrupted"' HUP INT TERM
}

# cf_undone WHY: removes the temporary file and ends the item.
cf_undone() {
  rm -f -- "$cf_t"
  cf_die "$cf_p wasn't written, and its previous content is unchanged: $1."
}

# cf_full: the content could not be written; says so in terms of space, the usual reason.
cf_full() {
  for cf_o in k i; do
    # shellcheck disable=SC2046 # the columns of df
    set -- $(df -P$cf_o "$cf_d" 2>/dev/null | sed -n '$p')
    if [ "$4" = 0 ]; then cf_undone "no space left on device (the file system of $cf_d is full)"; fi
  done
  cf_undone "writing to $cf_d failed"
}

# cf_own OWNER:GROUP FILE...: changes the owner, unless new files of root's have it already.
cf_own() {
  cf_whom=$1
  shift
  for cf_y; do
    case $cf_whom in root:root | root:) [ -O / ] && [ -G / ] && [ -O "$cf_y" ] && [ -G "$cf_y" ] && continue ;; esac
    chown -h -- "$cf_whom" "$@"
    return
  done
}

# cf_keep_private PATH: sets cf_bits and cf_account to the mode and owner of a file that not everybody may read.
cf_keep_private() {
  [ -f "$1" ] && ! [ -L "$1" ] || return 0
  cf_o=$(stat -c '%u:%g %a' -- "$1") || return 0
  # shellcheck disable=SC2034 # the caller reads them
  case $cf_o in *[0-3]) cf_account=${cf_o% *} cf_bits=${cf_o#* } ;; esac
}

# cf_flush: brings the content of the temporary file to the disk.
cf_flush() { dd if=/dev/null of="$cf_t" conv=notrunc,fsync 2>/dev/null || cf_full; }

# cf_acl NEW OLD: gives a file the ACL of the one that it replaces, limited by its own mode. An empty
# file takes the ACL first, so that the new content never has the old mode. Busybox shows no ACLs.
cf_acl() {
  [ -f "$1" ] && ! [ -L "$1" ] && [ -f "$2" ] && ! [ -L "$2" ] || return 0
  case $(ls -ld -- "$2") in ??????????+*) ;; *) return 0 ;; esac
  cp --attributes-only --preserve=mode -- "$2" "$1.acl" && chmod --reference="$1" -- "$1.acl" &&
    cp --attributes-only --preserve=mode -- "$1.acl" "$1"
  set -- "$1" $?
  rm -f -- "$1.acl"
  return "$2"
}

# cf_rename: puts the temporary file into place. mv must not take a link to a
# directory for the directory.
cf_rename() {
  if [ -d "$cf_p" ]; then rm -f -- "$cf_p" || cf_undone "the link there cannot be replaced"; fi
  cf_acl "$cf_t" "$cf_p" || cf_undone "its ACL cannot be kept"
  mv -f -- "$cf_t" "$cf_p" || cf_undone "the file there cannot be replaced"
  trap - HUP INT TERM
  cf_label "$cf_p"
}

# cf_keep PATH NAME: keeps what is at PATH for putting it back, unless an earlier
# state of it is kept already. Nothing at PATH is kept as NAME.absent. A file is
# about to be replaced, never changed in place, so that a second name for it is
# as good as a copy.
cf_keep() {
  [ -n "$cf_backup" ] || cf_die "$1 cannot be kept: there is no directory for it."
  cf_keepable "$2" || return 0
  umask 077
  [ -d "${cf_b%/*}" ] || mkdir -p -- "${cf_b%/*}" || cf_die "${cf_b%/*} cannot be made."
  if [ -f "$1" ] && ! [ -L "$1" ] && ln -- "$1" "$cf_b" 2>/dev/null; then
    :
  elif [ -e "$1" ] || [ -L "$1" ]; then
    if [ -e "$cf_b.part" ] || [ -L "$cf_b.part" ]; then rm -rf -- "$cf_b.part"; fi
    cp -pPR -- "$1" "$cf_b.part" && mv -f -- "$cf_b.part" "$cf_b" ||
      cf_die "$1 is not changed: a copy of it could not be kept in $cf_backup."
  else
    printf '' >"$cf_b.absent" || cf_die "$1 is not changed: its absence could not be noted in $cf_backup."
  fi
  umask 022
}

# cf_keep_one PATH NAME: cf_keep for one of many, which doesn't end the item. Most need no more than a second name.
cf_keep_one() {
  cf_keepable "$2" || return 0
  { [ -f "$1" ] && ! [ -L "$1" ] && [ -d "${cf_b%/*}" ] && ln -- "$1" "$cf_b" 2>/dev/null; } || ( cf_keep "$1" "$2" )
}

# cf_remove {PATH NAME}...: removes files, each after a copy of it is kept as NAME, unless
# that is empty.
cf_remove() {
  cf_j=0 cf_n= cf_h=0
  while [ "$cf_h" -lt $# ]; do
    cf_h=$((cf_h + 2))
    eval "cf_p=\${$((cf_h - 1))} cf_e=\${$cf_h}"
    [ -z "$cf_e" ] || cf_keep_one "$cf_p" "$cf_e" || { cf_j=1; continue; }
    cf_n="$cf_n \"\${$((cf_h - 1))}\""
  done
  [ -z "$cf_n" ] || eval "rm -f -- $cf_n" || cf_j=1
  exit "$cf_j"
}

# cf_gone PATH
cf_gone() { ! [ -e "$1" ] && ! [ -L "$1" ]; }

# cf_kept COPY: a state of a path is kept there.
cf_kept() { [ -e "$1" ] || [ -L "$1" ] || [ -e "$1.absent" ]; }

# cf_keepable NAME: sets cf_b to where this run keeps the state of a path. Status 1: it has
# kept one already.
cf_keepable() {
  cf_b=$cf_backup/$cf_into/$1
  ! cf_kept "$cf_b"
}

# cf_restore PATH COPY [touch]: puts back what cf_keep kept; nothing kept is nothing to
# do. COPY is relative to the directory of backups, and stays.
cf_restore() {
  cf_b=$cf_backup/$2
  if [ -e "$cf_b.absent" ]; then
    rm -rf -- "$1" || exit 1
  elif [ -e "$cf_b" ] || [ -L "$cf_b" ]; then
    cf_p=$1 cf_t=${1%/*}/.${1##*/}.clusterform-tmp-$cf_x
    [ -d "${1%/*}/" ] || cf_mkdir "${1%/*}" || exit 1
    { rm -rf -- "$cf_t" && cp -pPR -- "$cf_b" "$cf_t"; } || cf_undone "the kept copy cannot be copied"
    if [ -n "$3" ] && ! [ -L "$cf_t" ]; then touch -- "$cf_t"; fi
    if [ -d "$1" ] || { [ -d "$cf_t" ] && ! [ -L "$cf_t" ]; }; then rm -rf -- "$1"; fi
    mv -f -- "$cf_t" "$1" || cf_undone "the kept copy cannot be put in its place"
    cf_label "$1"
  fi
}

# cf_copy FROM TO: copies a file or a link in one step.
cf_copy() {
  cf_o=${2%/*}
  [ -d "$cf_o" ] || (umask 077 && mkdir -p -- "$cf_o") || exit 1
  cf_begin "$2"
  # A name that cp makes itself is made with the mode of what it copies.
  cp -pPR -- "$1" "$cf_t" || cf_undone "it could not be copied from $1"
  [ -L "$cf_t" ] || cf_flush
  cf_rename
}

# cf_copy_all FROM TO NAME: copies what is in a directory, each file in one step. Copies of
# what they replace have names that begin with NAME.
cf_copy_all() {
  [ -d "$1" ] || return 0
  [ -d "$2" ] || { mkdir -p -- "$2" && chmod "$(stat -c %a -- "$1")" -- "$2"; } || exit 1
  for cf_a in "$1"/* "$1"/.[!.]*; do
    if [ -d "$cf_a" ] && ! [ -L "$cf_a" ]; then
      ( cf_copy_all "$cf_a" "$2/${cf_a##*/}" "$3${cf_a##*/}%2F" ) || exit
    elif [ -e "$cf_a" ] || [ -L "$cf_a" ]; then
      ( cf_keep "$2/${cf_a##*/}" "$3${cf_a##*/}" && cf_copy "$cf_a" "$2/${cf_a##*/}" ) || exit
    fi
  done
}

# cf_copy_dir FROM TO: copies a directory as a whole, for root alone, unless TO exists.
cf_copy_dir() {
  if [ -d "$2" ] || ! [ -d "$1" ]; then return 0; fi
  umask 077
  mkdir -p -- "${2%/*}" && rm -rf -- "$2.part" && cp -pPR -- "$1" "$2.part" && mv -- "$2.part" "$2"
}

# cf_staged DIGEST: copies an upload into the temporary file. Status 1: it is at
# the path already. The directory of uploads may be another user's, so what was
# copied is what is verified.
cf_staged() {
  if [ -f "$cf_stage/$1" ] && ! [ -L "$cf_stage/$1" ]; then
    cat -- "$cf_stage/$1" >"$cf_t" || cf_full
    # OpenSSL uses the processor's instructions for SHA-256; many builds of sha256sum don't.
    cf_o=$(openssl dgst -sha256 -r <"$cf_t" 2>/dev/null)
    [ "${cf_o%% *}" = "$1" ] || cf_o=$(sha256sum <"$cf_t")
    [ "${cf_o%% *}" = "$1" ] || cf_undone "the uploaded file was damaged or changed on its way (SHA-256 ${cf_o%% *})"
    return 0
  fi
  if [ -f "$cf_p" ] && ! [ -L "$cf_p" ]; then
    cf_o=$(sha256sum <"$cf_p")
    [ "${cf_o%% *}" != "$1" ] || return 1
  fi
  cf_undone "its content was not uploaded"
}

# cf_dir PATH MODE OWNER:GROUP: makes a directory and its missing parents.
cf_dir() {
  if ! [ -d "$1" ]; then
    if [ -e "$1" ] || [ -L "$1" ]; then cf_die "$1 exists and is not a directory."; fi
    cf_o=${1%/*}/
    [ -d "$cf_o" ] || cf_mkdir "$cf_o" || exit 1
    mkdir -m "$2" -- "$1" || [ -d "$1" ] || exit 1
    cf_label "$1"
    [ "$3" = : ] || cf_own "$3" "$1" || exit 1
    case $2 in 0*) [ -g "$1" ] || return 0 ;; esac
  else
    [ "$3" = : ] || chown -- "$3" "$1" || exit 1
  fi
  # With fewer than five digits, GNU chmod leaves the set-group-ID bit of a directory.
  chmod "0$2" -- "$1"
}

# cf_sweep DIR NAME...: removes all entries but these.
cf_sweep() {
  cf_d=$1
  shift
  for cf_o in "$cf_d"/* "$cf_d"/.[!.]* "$cf_d"/..?*; do
    if ! [ -e "$cf_o" ] && ! [ -L "$cf_o" ]; then continue; fi
    for cf_k; do
      if [ "$cf_o" = "$cf_d/$cf_k" ]; then continue 2; fi
    done
    rm -rf -- "$cf_o" || exit 1
  done
}

# cf_link PATH TARGET: makes a symlink or replaces what is there.
cf_link() {
  cf_begin "$1"
  ln -s -- "$2" "$cf_t" || cf_undone "the link cannot be made"
  cf_rename
}
