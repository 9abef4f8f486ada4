# cf_refresh_all: updates the lists of available packages, and fails if any repository does.
cf_refresh_all() {
  cf_packager
  case $cf_i in
  apt) cf_apt_update -o APT::Update::Error-Mode=any ;;
  dnf | yum) "$cf_i" -y -q clean expire-cache && "$cf_i" -y -q --setopt='*.skip_if_unavailable=0' makecache ;;
  *) cf_die "This host has no supported package manager: apt, dnf or yum." ;;
  esac
}

# cf_upgrade OPTION...: upgrades all packages. Changed configuration files stay as they are.
cf_upgrade() {
  cf_state_dir
  cf_packager
  case $cf_i in
  apt)
    cf_spare before
    cf_apt_ready
    cf_apt "$@" upgrade
    cf_k=$?
    cf_spare '*.dpkg-dist' '*.ucf-dist'
    return "$cf_k"
    ;;
  dnf | yum) cf_keeping_settings "$(rpm -qac 2>/dev/null)" "$cf_i" -y "$@" update ;;
  *) cf_die "This host has no supported package manager: apt, dnf or yum." ;;
  esac
}

# cf_save_files PATH...: copies those that are files or links, for cf_return_files.
cf_save_files() {
  cf_state_dir
  rm -rf -- "$cf_state/declared" && mkdir -m 700 -- "$cf_state/declared" || exit 1
  cf_k=0
  for cf_o; do
    cf_k=$((cf_k + 1))
    if [ -f "$cf_o" ] || [ -L "$cf_o" ]; then cp -pP -- "$cf_o" "$cf_state/declared/$cf_k" || exit 1; fi
  done
}

# cf_return_files PATH...: restores those that differ from their copies. They get the current time,
# because a service may have started with the packaged file.
cf_return_files() {
  cf_k=0
  for cf_a; do
    cf_k=$((cf_k + 1))
    cf_b=$cf_state/declared/$cf_k
    if cf_gone "$cf_b" || [ "$(cf_print "$cf_a")" = "$(cf_print "$cf_b")" ]; then continue; fi
    [ -d "${cf_a%/*}/" ] || cf_mkdir "${cf_a%/*}"
    ( cf_copy "$cf_b" "$cf_a" ) || exit
    [ -L "$cf_a" ] || touch -- "$cf_a"
  done
  rm -rf -- "$cf_state/declared"
}

# cf_print PATH: a fingerprint of a file or a link.
cf_print() { readlink -- "$1" || { stat -c '%a %u %g' -- "$1" && sha256sum <"$1"; } 2>/dev/null; }

# cf_updates OPTION...: what dnf or yum would do, in lines of "upgrade NAME.ARCH VERSION" and
# "obsolete OLD OLD-VERSION NEW NEW-VERSION". Their rows have three columns, and may be wrapped. The row
# of an obsolete package is indented, and follows that of its successor.
# shellcheck disable=SC2120 # Upgrade.Query passes options
cf_updates() {
  cf_packager
  [ "$cf_i" != none ] || cf_die "it has neither apt, dnf nor yum"
  cf_l=$(LC_ALL=C "$cf_i" -q -C "$@" check-update)
  case $? in 0 | 100) ;; *) return 1 ;; esac
  printf '%s\n' "$cf_l" | awk '
    /^Obsoleting/ { obsoleting = 1; next }
    /: / { next }
    /^[^ ]/ { n = 0 }
    n == 0 { indented = /^ / }
    { for (i = 1; i <= NF; i++) row[++n] = $i }
    n < 3 { next }
    { n = 0; name = row[1]; sub(/[.][^.]*$/, "", name) }
    !obsoleting { print "upgrade", row[1], row[2]; next }
    indented { if (name != by) print "obsolete", name, row[2], by, version; next }
    { by = name; version = row[2] }'
}

# cf_successors NAME...: the packages that would replace these, or those on hold. Neither --exclude
# nor the version lock of yum keeps a package from being replaced.
cf_successors() {
  cf_l=$(cf_updates) || return
  printf '%s\n' "$cf_l" | while read -r cf_a cf_o cf_e cf_b cf_e; do
    [ "$cf_a" = obsolete ] || continue
    case " $* " in
    *" $cf_o "*) ;;
    *) cf_locks | grep -q "^[0-9:]*$cf_o-[0-9]" || continue ;;
    esac
    printf '%s\n' "$cf_b"
  done
}
