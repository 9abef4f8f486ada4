# cf_root stands before paths of the service manager and package manager; it is
# empty but in tests.

# cf_manager: sets cf_i to systemd, upstart, sysv or none.
cf_manager() {
  cf_i=none
  if [ -d "$cf_root/run/systemd/system" ]; then
    cf_i=systemd
  elif [ -d "$cf_root/etc/init" ] && case $(initctl version 2>/dev/null) in *upstart*) ;; *) false ;; esac; then
    cf_i=upstart
  elif [ -d "$cf_root/etc/init.d" ]; then
    cf_i=sysv
  fi
}

# cf_linked NAME: whether a script of /etc/init.d starts in a multi-user runlevel.
cf_linked() {
  for cf_o in "$cf_root"/etc/rc[2345].d/S[0-9][0-9]"$1" "$cf_root"/etc/rc.d/rc[2345].d/S[0-9][0-9]"$1"; do
    if [ -e "$cf_o" ] || [ -L "$cf_o" ]; then return 0; fi
  done
  return 1
}

# cf_says NAME: what a script of /etc/init.d says of its service, in the statuses of
# LSB: 0 it runs, 1 to 3 it does not, 4 nobody can tell. A script without `status`
# prints its usage with any status. Where it cannot tell, a live process in a pid file
# decides. Sets cf_h to the process that runs, 0 when that is not known.
cf_says() {
  cf_l=$("$cf_root/etc/init.d/$1" status 2>&1 </dev/null)
  cf_x=$? cf_h=0
  case $cf_l in *[Uu]sage:*) cf_x=4 ;; esac
  case $cf_x in [123]) return "$cf_x" ;; esac
  for cf_o in "$cf_root/run/$1.pid" "$cf_root/run/$1/$1.pid" "$cf_root/var/run/$1.pid"; do
    if [ "$cf_h" = 0 ] && [ -r "$cf_o" ]; then read -r cf_h <"$cf_o"; fi
  done
  case $cf_h in *[!0-9]* | '') cf_h=0 ;; esac
  if [ ! -d "/proc/$cf_h" ]; then cf_h=0; fi
  if [ "$cf_h" != 0 ]; then cf_x=0; fi
  return "$cf_x"
}

# cf_units WANT UNIT...: what the manager says of units, as blocks of properties in
# the order asked. WANT is a list like " 0 3 " of the units whose process is wanted.
cf_units() {
  cf_w=$1
  shift
  cf_manager
  printf 'Manager=%s\n' "$cf_i"
  case $cf_i in
  systemd) cf_units_systemd "$@" ;;
  none) ;;
  *) cf_now; cf_units_other "$@" ;;
  esac
}


# cf_units_systemd UNIT...: times in microseconds where systemctl can print them
# (since 247), otherwise its monotonic ones with the clocks to convert them by.
cf_units_systemd() {
  cf_show "$@" || return 1
  cf_survey
  [ -z "$cf_b" ] || for cf_u; do
    cf_u=${cf_u%.service}
    if [ -e "$cf_root/etc/init.d/$cf_u" ] && cf_linked "$cf_u"; then printf 'Linked=%s\n' "$cf_u"; fi
  done
  if [ -n "$cf_g" ]; then
    # The alias of a disabled unit has no link: only the unit's file knows it.
    cf_a=$(cf_aliases) cf_n=
    for cf_u; do
      shift
      case $cf_a in
      *" $cf_u="*)
        cf_o=${cf_a##*" $cf_u="}
        cf_n=${cf_o%%' '*}
        printf 'Alias=%s %s\n' "$cf_u" "$cf_n"
        cf_u=$cf_n
        ;;
      esac
      set -- "$@" "$cf_u"
    done
    [ -z "$cf_n" ] || { cf_show "$@" && cf_survey; } || return 1
  fi
  [ "$cf_w" = ' ' ] || cf_processes "$@"
  # shellcheck disable=SC2086 # a list of arguments
  cf_asked $cf_j
  # shellcheck disable=SC2086 # a list of files
  cf_changes $cf_f
  printf '\n%s\n' "$cf_s"
}

# cf_survey: goes through what systemctl said, once. Sets cf_f to the files of all units, cf_j
# to those of the units that links start at boot, and cf_l to these units. cf_q: one of them is
# indirect; cf_b: one may be a script of /etc/init.d; cf_g: one was not found.
cf_survey() {
  cf_f= cf_j= cf_l= cf_q= cf_b= cf_g= cf_n= cf_u= cf_k=
  set -f
  IFS='
'
  # Id comes before the other properties that are looked at here.
  for cf_o in $cf_s Id=; do
    case $cf_o in
    Id=*)
      cf_f="$cf_f$cf_n"
      if [ -n "$cf_k" ]; then cf_j="$cf_j$cf_n" cf_l="$cf_l $cf_u"; fi
      cf_u=${cf_o#Id=} cf_n= cf_k=
      ;;
    FragmentPath=?* | SourcePath=?* | DropInPaths=?*) cf_n="$cf_n ${cf_o#*=}" ;;
    UnitFileState=enabled*) cf_k=1 ;;
    UnitFileState=indirect*) cf_k=1 cf_q=1 ;;
    UnitFileState= | UnitFileState=generated | UnitFileState=bad) cf_b=1 ;;
    LoadState=not-found) cf_g=1 ;;
    esac
  done
  unset IFS
  set +f
}

# cf_processes UNIT...: the processes of the units that cf_w names.
cf_processes() {
  cf_e='
'
  cf_a=$cf_s$cf_e$cf_e cf_k=0
  for cf_u; do
    # A timer or a socket has no MainPID: each unit is looked at by itself.
    cf_n=${cf_a%%"$cf_e$cf_e"*} cf_a=${cf_a#*"$cf_e$cf_e"}
    case $cf_w:$cf_n in *" $cf_k "*:*MainPID=*) cf_o=${cf_n#*MainPID=}; cf_process "${cf_o%%[!0-9]*}" ;; esac
    cf_k=$((cf_k + 1))
  done
}

# cf_show UNIT...: sets cf_s to what systemctl says of units.
cf_show() {
  cf_p='-pId,Names,LoadState,ActiveState,SubState,UnitFileState,FragmentPath,SourcePath,DropInPaths,MainPID,NeedDaemonReload,CanReload,NRestarts,ExecMainStartTimestamp,ActiveEnterTimestamp'
  cf_s=$(systemctl show --timestamp=us+utc "$cf_p" -- "$@" 2>/dev/null) || {
    cf_now
    cf_s=$(TZ=UTC systemctl show "$cf_p,ExecMainStartTimestampMonotonic,ActiveEnterTimestampMonotonic" -- "$@")
  }
}

# cf_aliases: " ALIAS=UNIT " for each alias that an [Install] section of a unit's file
# names.
cf_aliases() {
  set --
  for cf_d in lib usr/lib etc; do
    if [ -L "$cf_root/$cf_d" ]; then continue; fi
    for cf_o in "$cf_root/$cf_d"/systemd/system/*.*; do
      if [ -f "$cf_o" ] && [ -r "$cf_o" ] && ! [ -L "$cf_o" ]; then set -- "$@" "$cf_o"; fi
    done
  done
  [ $# = 0 ] || awk '/^Alias[ \t]*=/ {
    n = FILENAME; sub(/.*\//, "", n); sub(/^[^=]*=/, "")
    k = split($0, a, " "); for (i = 1; i <= k; i++) printf " %s=%s ", a[i], n
  }' "$@"
}

# cf_asked PATH...: what the [Install] sections of these files ask for, the links that last
# over a boot and are as asked for, and whether the units start at boot that an indirect one
# names.
cf_asked() {
  for cf_o; do
    shift
    if [ -r "$cf_root$cf_o" ]; then set -- "$@" "$cf_root$cf_o"; fi
  done
  [ $# != 0 ] || return 0
  cf_i=$(awk -v "r=$cf_root" '/^\[/ { i = /^\[Install\]/ }
  i && /^(WantedBy|RequiredBy|Also)[ \t]*=/ {
    print "Install=" substr(FILENAME, length(r) + 1) " " $0
    d = /^W/ ? ".wants" : ".requires"
    if (/^A/) next
    sub(/^[^=]*=/, ""); n = split($0, a, " "); for (k = 1; k <= n; k++) l[a[k] d]
  }
  END { printf "Places="; for (d in l) printf "%s ", d }' "$@")
  cf_n=${cf_i##*Places=} cf_i=${cf_i%Places=*}
  [ -n "$cf_i" ] || return 0 # an empty line ends this part of the answer
  for cf_d in etc lib usr/lib; do
    if [ -L "$cf_root/$cf_d" ]; then continue; fi
    for cf_o in $cf_n; do
      for cf_u in $cf_l; do
        if [ -L "$cf_root/$cf_d/systemd/system/$cf_o/$cf_u" ]; then
          cf_i="${cf_i}Link=$cf_o/$cf_u
"
        fi
      done
    done
  done
  printf %s "$cf_i" # at once: each write becomes a packet
  [ -n "$cf_q" ] || return 0
  for cf_o in $(printf %s "$cf_i" | sed -n 's/^[^ ]* Also[^=]*=//p'); do
    printf 'Also=%s %s\n' "$cf_o" "$(systemctl is-enabled -- "$cf_o" 2>/dev/null)"
  done
}

# cf_changes PATH...: when those of a service manager's files changed that are the
# host's own. Others change with their package, and generated ones all the time.
cf_changes() {
  for cf_o; do
    shift
    case $cf_o in
    /etc/systemd/system/service.d/*) ;;
    /etc/systemd/system/* | /etc/init/* | /etc/init.d/*) if [ -e "$cf_root$cf_o" ]; then set -- "$@" "${cf_o#/}"; fi ;;
    esac
  done
  if [ $# != 0 ] && command -v stat >/dev/null 2>&1; then
    (cd -- "$cf_root/" && exec stat -L -c 'File=%Y|%y|%Z|%z|/%n' -- "$@")
  fi
}

# cf_units_other JOB...: the same for upstart jobs and scripts of /etc/init.d.
cf_units_other() {
  cf_s= cf_k=0 cf_f=
  for cf_u; do
    cf_u=${cf_u%.service} cf_a=inactive cf_b=dead cf_e=disabled cf_g=loaded cf_h=0 cf_n=
    if [ "$cf_i" = upstart ] && [ -e "$cf_root/etc/init/$cf_u.conf" ]; then
      cf_l=$(initctl status "$cf_u" 2>/dev/null)
      case $cf_l in
      *start/running* | *start/post-start*) cf_a=active cf_b=running ;;
      *start/*) cf_a=activating cf_b=start ;;
      *stop/waiting*) ;;
      *stop/*) cf_a=deactivating cf_b=stop ;;
      esac
      case $cf_l in *', process '*) cf_h=${cf_l##*', process '} cf_h=${cf_h%%[!0-9]*} ;; esac
      cf_e=enabled
      if cf_manual "$cf_u"; then cf_e=disabled; fi
      # Early ones are enabled and disabled in that file.
      if ! cf_early; then cf_n=/etc/init/$cf_u.conf; fi
    elif [ -e "$cf_root/etc/init.d/$cf_u" ]; then
      if cf_linked "$cf_u"; then cf_e=enabled; fi
      cf_n=/etc/init.d/$cf_u
      cf_says "$cf_u"
      case $? in
      0) cf_a=active cf_b=running ;;
      1 | 2) cf_a=failed ;;
      esac
    else
      cf_g=not-found cf_e=
    fi
    cf_s="${cf_s}Id=$cf_u
LoadState=$cf_g
ActiveState=$cf_a
SubState=$cf_b
UnitFileState=$cf_e
FragmentPath=$cf_n
MainPID=$cf_h
"
    cf_f="$cf_f $cf_n"
    if [ "$cf_h" != 0 ] && [ -r "/proc/$cf_h/stat" ]; then
      read -r cf_l <"/proc/$cf_h/stat"
      # shellcheck disable=SC2086 # the fields of stat
      cf_s="${cf_s}Ticks=$(set -- ${cf_l##*') '}; printf %s "${20}")
"
    fi
    cf_s="$cf_s
"
    case $cf_w in *" $cf_k "*) cf_process "$cf_h" ;; esac
    cf_k=$((cf_k + 1))
  done
  # shellcheck disable=SC2086 # a list of files
  cf_changes $cf_f
  printf '\n%s' "$cf_s"
}

# cf_manual JOB: whether an upstart job is kept from starting by itself.
cf_manual() {
  if cf_early; then
    # Of several start conditions the last one counts.
    case $(grep '^[[:space:]]*start[[:space:]]\{1,\}on' "$cf_root/etc/init/$1.conf" | tail -n 1) in '' | *clusterform-never*) return 0 ;; esac
    return 1
  fi
  for cf_o in "$cf_root/etc/init/$1.override" "$cf_root/etc/init/$1.conf"; do
    [ -r "$cf_o" ] || continue
    if grep -q '^[[:space:]]*manual[[:space:]]*$' "$cf_o"; then return 0; fi
    # An override that names its own start condition lifts a manual before it.
    if grep -q '^[[:space:]]*start on' "$cf_o"; then return 1; fi
  done
  return 1
}

# cf_early: whether this is an upstart before 1.3, which reads no override files.
cf_early() {
  case $(initctl version 2>/dev/null) in *'upstart 0.'* | *'upstart 1.'[012][.\)]*) return 0 ;; esac
  return 1
}

# cf_process PID: the command line in hexadecimal, the names of the
# environment variables. Values may be secret and stay on the host, except those that are flags of Mesos.
cf_process() {
  if [ "$1" = 0 ]; then return 0; fi
  printf 'Process=%s\n' "$1"
  if [ -r "/proc/$1/cmdline" ]; then
    od -An -v -tx1 <"/proc/$1/cmdline"
    if [ -r "/proc/$1/environ" ]; then
      tr '\n\0' '\001\n' <"/proc/$1/environ" | sed -n -e 's/^MESOS_[^=]*=/Env=&/p' -e t -e 's/^\([^=]*\)=.*/Env=\1/p'
    fi
  fi
}
