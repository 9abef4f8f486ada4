# cf_apt ARGUMENT...: apt-get that asks nothing and keeps changed configuration files. cf_via,
# cf_direct and cf_methods are those of Via in op.go. Apt always verifies signatures.
cf_apt() {
  if [ -n "$cf_methods" ]; then
    set -- -o Dir::Bin::Methods="$cf_methods" -o Acquire::By-Hash=no -o Acquire::Check-Valid-Until=false -o Acquire::PDiffs=false "$@"
  elif [ -n "$cf_via" ]; then
    # The proxy has a certificate of its own. It is accepted only for servers that the proxy
    # replaces: those that this host's settings name, except for cf_direct.
    # shellcheck disable=SC2013 # host names are single words
    for cf_v in $(grep -Eohrs 'https?://[^/"[:space:]]+' "$cf_root/etc/apt" | sed 's,.*[/@],,; s,:[0-9]*$,,' | sort -u); do
      case " $cf_direct " in
      *" $cf_v "*) set -- -o "Acquire::http::Proxy::$cf_v=DIRECT" -o "Acquire::https::Proxy::$cf_v=DIRECT" "$@" ;;
      *) set -- -o "Acquire::http::Proxy::$cf_v=$cf_via" -o "Acquire::https::Proxy::$cf_v=$cf_via" \
        -o "Acquire::https::$cf_v::Verify-Peer=false" -o "Acquire::https::$cf_v::Verify-Host=false" "$@" ;;
      esac
    done
    set -- -o Acquire::http::Proxy="$cf_via" -o Acquire::https::Proxy="$cf_via" \
      -o Acquire::http::Proxy-Auto-Detect= -o Acquire::http::ProxyAutoDetect= -o Acquire::https::Proxy-Auto-Detect= -o Acquire::https::ProxyAutoDetect= \
      -o Acquire::Check-Valid-Until=false -o Acquire::PDiffs=false "$@"
    unset no_proxy NO_PROXY
  fi
  [ -z "${cf_pins-}" ] || set -- -o Dir::Etc::Preferences="$cf_pins" "$@"
  export DEBIAN_FRONTEND=noninteractive DEBIAN_PRIORITY=critical UCF_FORCE_CONFFOLD=1 \
    APT_LISTCHANGES_FRONTEND=none APT_LISTBUGS_FRONTEND=none NEEDRESTART_SUSPEND=1
  apt-get -y -q -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \
    -o DPkg::Lock::Timeout=300 -o Acquire::Retries=3 -o APT::Install-Recommends=false "$@"
}

# cf_dpkg ARGUMENT...: dpkg that asks nothing and keeps changed configuration files.
cf_dpkg() { DEBIAN_FRONTEND=noninteractive dpkg --force-confdef --force-confold "$@"; }

# cf_apt_update ARGUMENT...: updates the lists of available packages. Apt itself does
# not wait for another one that does the same, such as the daily one of the host. Before
# 2.1.16 it knows no APT::Update::Error-Mode and succeeds with the lists that it had: what it
# says tells.
cf_apt_update() {
  ( cf_twins ) || return
  cf_k=0
  while :; do
    { cf_l=$(LC_ALL=C; export LC_ALL; cf_apt "$@" update 2>&1 >&3); cf_x=$?; } 3>&1
    case $cf_x:$cf_l in 0:*) break ;; *lists/lock*) ;; *) break ;; esac
    [ "$cf_k" -lt 150 ] || break
    [ "$cf_k" != 0 ] || printf 'Waiting for another package manager to end.\n'
    sleep 2
    cf_k=$((cf_k + 1))
  done
  [ -z "$cf_l" ] || printf '%s\n' "$cf_l" >&2
  case $cf_x:$cf_l in 0:*'Some index files failed to download'*) return 100 ;; esac
  return "$cf_x"
}

# cf_apt_ready: waits for another package manager (apt before 1.9.11 does not) and
# repairs what an interrupted one left.
cf_apt_ready() {
  cf_k=0
  while [ "$cf_k" -lt 150 ] && cf_dpkg_locked; do
    [ "$cf_k" != 0 ] || printf 'Waiting for another package manager to end.\n'
    sleep 2
    cf_k=$((cf_k + 1))
  done
  cf_k=
  for cf_o in "$cf_root"/var/lib/dpkg/updates/[0-9]*; do
    if [ -e "$cf_o" ]; then cf_k=1; fi
  done
  if [ -n "$cf_k" ] || [ -n "$(dpkg --audit 2>/dev/null)" ]; then
    printf 'An earlier installation was interrupted: it is completed first.\n'
    cf_dpkg --configure -a || cf_apt -f install
  fi
}

# cf_dpkg_locked: whether another process has a lock of dpkg. Small images have no fuser;
# the kernel lists locks by the inodes of their files.
cf_dpkg_locked() {
  if command -v fuser >/dev/null 2>&1; then
    fuser "$cf_root/var/lib/dpkg/lock" "$cf_root/var/lib/dpkg/lock-frontend" >/dev/null 2>&1
    return
  fi
  for cf_o in $(stat -c %i "$cf_root/var/lib/dpkg/lock" "$cf_root/var/lib/dpkg/lock-frontend" 2>/dev/null); do
    if grep -q "POSIX .*:$cf_o 0 " /proc/locks 2>/dev/null; then return 0; fi
  done
  return 1
}

# cf_others_policy: whether the policy-rc.d is that of another run, which lives.
cf_others_policy() {
  # shellcheck disable=SC2046 # two numbers
  set -- $(sed -n 's,.*/proc/\([0-9]*\)/stat[^=]*= \([0-9]*\) .*,\1 \2,p' "$cf_root/usr/sbin/policy-rc.d" 2>/dev/null)
  [ $# = 2 ] && [ "$1" != $$ ] && [ "$(cut -d' ' -f22 "/proc/$1/stat" 2>/dev/null)" = "$2" ]
}

# cf_no_start: packages' scripts ask policy-rc.d whether they may start a service.
# Ours says no only while this very shell lives, so that a killed run leaves
# nothing that matters; a policy that was there is kept beside it. One run at a time
# can have it, and can install.
cf_no_start() {
  cf_k=0
  while [ "$cf_k" -lt 300 ] && cf_others_policy; do
    sleep 1
    cf_k=$((cf_k + 1))
  done
  cf_p=$cf_root/usr/sbin/policy-rc.d cf_t=$cf_root/usr/sbin/.policy-rc.d.clusterform-tmp
  read -r cf_l <"/proc/$$/stat" || cf_die "The process table of this host cannot be read."
  # shellcheck disable=SC2086 # the fields of stat
  cf_l=$(set -- ${cf_l##*') '}; printf %s "${20}")
  printf '' >"$cf_state/policy-rc.d" || cf_die "$cf_state cannot be written."
  if [ -e "$cf_p" ] && ! grep -q '^# clusterform' "$cf_p"; then
    cp -p -- "$cf_p" "$cf_p.clusterform-kept" || cf_die "$cf_p cannot be kept."
  fi
  printf '#!/bin/sh\n# clusterform: no service is started while it installs packages\nif [ "$(cut -d" " -f22 /proc/%s/stat 2>/dev/null)" = %s ]; then exit 101; fi\nif [ -x %s ]; then exec %s "$@"; fi\nexit 0\n' \
    "$$" "$cf_l" "$cf_p.clusterform-kept" "$cf_p.clusterform-kept" >"$cf_t" &&
    chmod 755 "$cf_t" && mv -f "$cf_t" "$cf_p" || cf_die "$cf_p cannot be written."
}

# cf_start_again: removes what cf_no_start put in place.
cf_start_again() {
  cf_p=$cf_root/usr/sbin/policy-rc.d
  if cf_others_policy; then
    :
  elif ! [ -e "$cf_p" ] || grep -q '^# clusterform' "$cf_p"; then
    # The rest of a killed run may put the original back at the same time.
    if [ -e "$cf_p.clusterform-kept" ]; then
      mv -f "$cf_p.clusterform-kept" "$cf_p" || [ ! -e "$cf_p.clusterform-kept" ]
    elif grep -qs '^# clusterform' "$cf_p"; then
      rm -f "$cf_p"
    fi
  else
    rm -f "$cf_p.clusterform-kept"
  fi
  rm -f "$cf_root/usr/sbin/.policy-rc.d.clusterform-tmp" "$cf_state/policy-rc.d"
}

# cf_spare PATTERN...: before and after a transaction; afterwards it removes the
# copies of packaged configuration files that the transaction left under /etc.
# The times of their content are the packager's, hence the change time.
cf_spare() {
  if [ "$1" = before ]; then
    printf '' >"$cf_state/transaction" || cf_die "$cf_state cannot be written."
    return
  fi
  for cf_o; do
    find "$cf_root/etc" -xdev -type f -name "$cf_o" -cnewer "$cf_state/transaction" -exec rm -f -- {} +
  done
  rm -f "$cf_state/transaction"
}

# cf_install REFRESH NOSTART DOWNGRADE {NAME VERSION FILE}...: installs packages in
# one transaction; VERSION and FILE may be empty.
cf_install() {
  cf_rf=$1 cf_ns=$2 cf_dg=$3
  shift 3
  cf_state_dir
  cf_packager
  case $cf_i in
  apt) cf_install_apt "$@" ;;
  dnf | yum) cf_install_rpm "$@" ;;
  *) cf_die "This host has no supported package manager: apt, dnf or yum." ;;
  esac
}

# cf_apt_knows NAME[=VERSION]: whether a repository has it. apt-cache fails for an
# unknown name, and says nothing for an unknown version.
cf_apt_knows() { [ -n "$(apt-cache show -- "$1" 2>/dev/null)" ]; }

# cf_apt_version NAME VERSION: the version, or the newest revision of it where the
# repositories have it as such alone: a plan that brings the repository could not
# ask them.
cf_apt_version() {
  if ! cf_apt_knows "$1=$2"; then
    cf_v=$(apt-cache madison "$1" 2>/dev/null | while IFS='| ' read -r cf_o cf_q cf_e; do
      case $2:$cf_q in
      *-*:"$2".[a-z]* | "$2:$2"-* | "$2":[0-9]*:"$2"-*) printf %s "$cf_q"; break ;;
      esac
    done)
    if [ -n "$cf_v" ]; then printf %s "$cf_v"; return; fi
  fi
  printf %s "$2"
}

# cf_recommended: for each PACKAGE/NAME in cf_needs, prints NAME if PACKAGE recommends it and the host lacks it.
cf_recommended() {
  for cf_o in $cf_needs; do
    case $(dpkg-query -W -f='${Status}' -- "${cf_o#*/}" 2>/dev/null) in *' installed') continue ;; esac
    apt-cache show --no-all-versions -- "${cf_o%/*}" | sed -n 's/^Recommends://p' | tr -s ' ,' '\n' |
      grep -x -F -e "${cf_o#*/}"
  done
}

# cf_dependency_pins: prints apt's preferences, with the usual priority for the dependencies of the packages that blocks
# take from a limited repository. It fails if the host has no such repository.
cf_dependency_pins() {
  cf_q=
  cat "$cf_root/etc/apt/preferences" 2>/dev/null
  for cf_o in "$cf_root"/etc/apt/preferences.d/clusterform-*.pref; do
    cf_v=$(sed -n '1s/^Package: \([^*]\)/\1/p' "$cf_o" 2>/dev/null)
    [ -n "$cf_v" ] || continue
    # shellcheck disable=SC2086 # a list of packages
    cf_q=$(apt-cache depends --recurse --important $cf_v | grep '^[a-z0-9]' | tr '\n' ' ')
    printf '\nPackage: %s\n%s\nPin-Priority: 500\n' "$cf_v $cf_q" "$(sed -n 2p "$cf_o")"
  done
  [ -n "$cf_q" ]
}

cf_install_apt() {
  if [ "$cf_ns" = 1 ]; then
    trap cf_start_again EXIT
    trap 'exit 143' HUP INT TERM
    cf_no_start
  fi
  cf_spare before
  cf_apt_ready
  # Old ones know no local files and no --allow-downgrades.
  case $(apt-get --version) in 'apt 0.'* | 'apt 1.0'*) cf_e=1 ;; *) cf_e= ;; esac
  cf_n= cf_f= cf_g= cf_k=1 cf_u= cf_pins=
  while [ "$cf_k" -le $# ]; do
    eval "cf_a=\${$cf_k} cf_b=\${$((cf_k + 1))} cf_c=\${$((cf_k + 2))}"
    if [ -n "$cf_c" ]; then
      if [ -n "$cf_e" ] || cf_has_deb "$cf_c"; then cf_g="$cf_g \"\${$((cf_k + 2))}\""
      else cf_f="$cf_f \"\${$((cf_k + 2))}\""
      fi
    else
      if [ -n "$cf_b" ]; then cf_a="$cf_a=$cf_b" cf_n="$cf_n \"\${$cf_k}=\$(cf_apt_version \"\${$cf_k}\" \"\${$((cf_k + 1))}\")\""; else cf_n="$cf_n \"\${$cf_k}\""; fi
      [ "$cf_rf" = 0 ] || cf_apt_knows "$cf_a" || cf_u=1
    fi
    cf_k=$((cf_k + 3))
  done
  # A source that has nothing to do with these packages may be out of order.
  [ -z "$cf_u" ] || cf_apt_update || printf 'The package lists could not be updated completely.\n' >&2
  cf_needed=
  if [ -n "$cf_needs" ]; then
    cf_needed=$(cf_recommended | tr '\n' ' ')
    cf_n="$cf_n${cf_needed:+ $cf_needed}"
  fi
  while :; do
    cf_d= cf_k=0
    if [ -n "$cf_g" ]; then
      eval "cf_dpkg -i $cf_g" || cf_apt -f install || cf_k=$?
    fi
    if [ "$cf_k" != 0 ] || [ -z "$cf_n$cf_f" ]; then
      :
    elif [ -n "$cf_e" ]; then
      if [ "$cf_dg" = 1 ]; then cf_d=--force-yes; fi
      eval "cf_apt $cf_d install $cf_n" || cf_k=$?
    else
      if [ "$cf_dg" = 1 ]; then cf_d=--allow-downgrades; fi
      eval "cf_apt --no-remove $cf_d install $cf_n $cf_f" || {
        cf_k=$?
        cf_x=$(eval "cf_left_over $cf_d install $cf_n $cf_f")
        if [ -n "$cf_x" ]; then
          cf_x=$(printf '%s\n' "$cf_x" | cf_wanted)
          [ -z "$cf_x" ] || cf_die "This would remove$cf_x, which somebody installed explicitly. If it is no longer needed, remove it first."
          cf_k=0
          eval "cf_apt $cf_d install $cf_n $cf_f" || cf_k=$?
        fi
      }
    fi
    # The distribution's version of a dependency may be too old.
    if [ "$cf_k" != 0 ] && [ -z "$cf_pins" ] && ! eval "cf_apt -s install $cf_n $cf_f" >/dev/null 2>&1 &&
      cf_dependency_pins >"$cf_state/preferences"; then
      cf_pins=$cf_state/preferences
      continue
    fi
    # A mirror throws old versions away, also those in the lists that the host has.
    if [ "$cf_k" = 0 ] || [ "$cf_rf" = 0 ] || [ -n "$cf_u" ] || eval "cf_apt $cf_d --download-only install $cf_n $cf_f" >/dev/null 2>&1; then break; fi
    printf 'Not everything could be downloaded: the package lists are updated, then it is tried again.\n'
    cf_u=1
    cf_apt_update || printf 'The package lists could not be updated completely.\n' >&2
  done
  cf_pins=
  rm -f "$cf_state/preferences"
  cf_spare '*.dpkg-dist' '*.ucf-dist'
  # shellcheck disable=SC2086 # a list of packages
  [ -z "$cf_needed" ] || apt-mark auto $cf_needed >/dev/null
  # Apt also fails because of a package that could not be set up before.
  if [ "$cf_k" != 0 ] && cf_landed "$cf_dg" "$@"; then cf_k=0; fi
  exit "$cf_k"
}

# cf_has_deb FILE: whether the version in it is installed. Apt would do nothing then, also if the
# file is another build.
cf_has_deb() {
  cf_x=$(dpkg-deb --showformat='${Package} ${Version}' -W "$1" 2>/dev/null) &&
    [ "$(dpkg-query -W -f='${Status} ${Version}' -- "${cf_x%% *}" 2>/dev/null)" = "install ok installed ${cf_x#* }" ]
}

# cf_landed DOWNGRADE {NAME VERSION FILE}...: whether packages are installed after a
# transaction that failed: another package may be to blame. DOWNGRADE says that they were
# installed before, so that only their versions can tell.
cf_landed() {
  cf_packager
  [ "$cf_i" = apt ] || return
  cf_a=$1 cf_n=
  shift
  while [ $# != 0 ]; do
    [ -n "$1" ] && [ "$cf_a$2" != 1 ] || return
    cf_o=$(dpkg-query -W -f='${Status}|${Version}' -- "$1" 2>/dev/null)
    case $cf_o in
    *' ok installed|'*) case $2:${cf_o#*'|'} in :* | "$2:$2" | "$2:$2"-* | "$2":[0-9]*:"$2"-*) ;; *) return 1 ;; esac ;;
    *) return 1 ;;
    esac
    cf_n="$cf_n $1"
    shift 3
  done
  # What came for another package would go with that.
  # shellcheck disable=SC2086 # a list of packages
  apt-mark manual $cf_n >/dev/null 2>&1
  return 0
}

# cf_left_over ARGUMENT...: the packages that a removal by apt-get would take.
cf_left_over() {
  LC_ALL=C apt-get -s -q -o Debug::NoLocking=1 "$@" 2>/dev/null | sed -n 's/^\(Remv\|Purg\) \([^ ]*\).*/\2/p'
}

# cf_wanted NAME...: of the packages on standard input, a line each, those that
# somebody asked for. The ones that are named do not count, nor does what this
# configuration installed itself.
cf_wanted() {
  cf_o=
  while read -r cf_q; do
    cf_q=${cf_q%%:*}
    case " $* " in *" $cf_q "*) continue ;; esac
    [ -n "$cf_o" ] || cf_o=$(apt-mark showmanual 2>/dev/null | sed 's/:.*//')
    printf '%s\n' "$cf_o" | grep -q -x -F -e "$cf_q" || continue
    cf_ours "$cf_q" || printf ' %s' "$cf_q"
  done
}

# cf_ours NAME: whether this configuration installed the package.
cf_ours() { grep -s -A 1 -x -F '"kind": "package",' "$cf_state/ledger.json" | grep -q -x -F "\"id\": \"$1\","; }

# cf_with_brought NAME...: what else nobody needs once these are gone, but was
# needed until now: asked with everything that nobody needs already as if it had
# been asked for.
cf_with_brought() {
  cf_t=$cf_state/extended_states
  printf '%s\n' "$cf_x" | awk 'NR == FNR { sub(/:.*/, ""); old["Package: " $0] = 1; next }
    !($1 in old) { printf "%s\n\n", $0 }' - RS= FS='\n' "$cf_root/var/lib/apt/extended_states" >"$cf_t" || cf_full
  cf_left_over -o Dir::State::extended_states="$cf_t" --auto-remove remove "$@"
  rm -f -- "$cf_t"
}

# cf_uninstall PURGE AUTO NAME...: removes those that are there.
cf_uninstall() {
  cf_pg=$1 cf_au=$2
  shift 2
  cf_packager
  cf_n= cf_k=0
  for cf_o; do
    cf_k=$((cf_k + 1))
    case $cf_i in
    apt)
      case $(dpkg-query -W -f='${Status}' -- "$cf_o" 2>/dev/null) in
      '' | *' not-installed') ;;
      *' config-files') if [ "$cf_pg" = 1 ]; then cf_n="$cf_n \"\${$cf_k}\""; fi ;;
      *) cf_n="$cf_n \"\${$cf_k}\"" ;;
      esac
      ;;
    dnf | yum) if rpm -q --quiet -- "$cf_o"; then cf_n="$cf_n \"\${$cf_k}\""; fi ;;
    *) cf_die "This host has no supported package manager: apt, dnf or yum." ;;
    esac
  done
  [ -n "$cf_n" ] || return 0
  case $cf_i in
  apt)
    cf_apt_ready
    cf_a=remove cf_b=
    cf_x=$(eval "cf_left_over remove $cf_n" | cf_wanted "$@")
    [ -z "$cf_x" ] || cf_die "This would also remove$cf_x, which depends on it and was installed explicitly. If it is no longer needed, remove it first."
    if [ "$cf_pg" = 1 ]; then cf_a=purge; fi
    if [ "$cf_au" = 1 ]; then
      cf_x=$(cf_left_over autoremove)
      if [ -z "$cf_x" ]; then
        cf_b=--auto-remove
      else
        cf_state_dir
        for cf_o in $(eval "cf_with_brought $cf_n"); do
          case " $* " in *" $cf_o "*) ;; *) cf_n="$cf_n $cf_o" ;; esac
        done
      fi
    fi
    eval "cf_apt $cf_b $cf_a $cf_n"
    ;;
  *)
    cf_x=$(eval "cf_needing $cf_n")
    [ -z "$cf_x" ] || cf_die "This would also remove$cf_x, which depends on it and was installed explicitly. If it is no longer needed, remove it first."
    # Rpm leaves configuration files that were changed under another name.
    if [ "$cf_pg" = 1 ]; then cf_state_dir; cf_spare before; fi
    eval "$cf_i -y --setopt=clean_requirements_on_remove=$cf_au remove $cf_n"
    cf_k=$?
    [ "$cf_pg" != 1 ] || cf_spare '*.rpmsave'
    return "$cf_k"
    ;;
  esac
}

# cf_hold NAME 1|0
cf_hold() {
  cf_packager
  case $cf_i in
  apt) if [ "$2" = 1 ]; then apt-mark hold "$1"; else apt-mark unhold "$1"; fi ;;
  dnf | yum)
    "$cf_i" -q versionlock list >/dev/null 2>&1 ||
      cf_die "Packages cannot be held on this host: install the versionlock plugin of $cf_i."
    # Names such as gcc-c++ are no expressions.
    cf_l=$({ "$cf_i" -q versionlock list 2>/dev/null; cf_locks; } | grep -c -E "^([0-9]+:)?$(printf %s "$1" | sed 's/[.+]/[&]/g')-[0-9*]")
    if [ "$2" = 1 ]; then
      [ "$cf_l" != 0 ] || "$cf_i" -q versionlock add "$1"
    else
      [ "$cf_l" = 0 ] || "$cf_i" -q versionlock delete "$1"
    fi
    ;;
  *) cf_die "This host has no supported package manager: apt, dnf or yum." ;;
  esac
}

# cf_refresh FILE {PATH COPY}...: updates the lists of available packages. When that
# fails, only the repository in FILE counts, which is asked alone then; with no FILE, none
# does. Where apt reads no list at all, the paths are put back.
cf_refresh() {
  cf_packager
  case $cf_i in
  apt)
    [ -z "$1" ] || cf_key_read "$1"
    cf_apt_update -o APT::Update::Error-Mode=any && return
    if [ $# -gt 1 ] && ! cf_l=$(cf_apt --print-uris update 2>&1 >/dev/null); then
      cf_a=$1
      shift
      while [ $# -gt 0 ]; do ( cf_restore "$1" "$cf_into/$2" ) || exit; shift 2; done
      cf_die "Apt cannot read its sources with $cf_a, so that was taken back: ${cf_l%%
*}"
    fi
    if [ -e "$1.list" ]; then set -- "$1.list"; fi
    [ -z "$1" ] || cf_apt_update -o APT::Update::Error-Mode=any -o Dir::Etc::sourcelist="$1" -o Dir::Etc::sourceparts=/dev/null \
      -o APT::Get::List-Cleanup=false || return
    ;;
  dnf | yum)
    "$cf_i" -y -q clean expire-cache && "$cf_i" -y -q makecache && return
    cf_o=${1##*/}
    [ -z "$1" ] || "$cf_i" -y -q --disablerepo='*' --enablerepo="${cf_o%.repo}" makecache || return
    ;;
  *) cf_die "This host has no supported package manager: apt, dnf or yum." ;;
  esac
  printf 'The lists of some repositories could not be updated.\n' >&2
}
