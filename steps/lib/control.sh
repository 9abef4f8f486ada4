# cf_service VERB UNIT SETTLE: acts on a service through the manager of the host.
cf_service() {
  cf_manager
  case $cf_i in
  systemd) cf_systemd "$@" ;;
  upstart)
    if [ "$1" = daemon-reload ]; then initctl reload-configuration
    elif [ -e "$cf_root/etc/init/${2%.service}.conf" ]; then cf_job "$1" "${2%.service}" "$3"
    else cf_script "$1" "${2%.service}" "$3"
    fi
    ;;
  sysv) cf_script "$1" "${2%.service}" "$3" ;;
  *) cf_die "No service manager runs on this host, so nothing can be done to ${2%.service}." ;;
  esac
}

cf_systemd() {
  case $1 in
  daemon-reload) systemctl daemon-reload ;;
  start | restart)
    # Starts before this one, also failed ones, shall not make systemd refuse it
    # (StartLimitBurst): a unit that is put back may have been started often.
    systemctl reset-failed -- "$2" 2>/dev/null
    systemctl "$1" -- "$2" || cf_dead "$2"
    cf_settled "$2" "$3"
    ;;
  *)
    # A unit that is a link to its file elsewhere would lose that link.
    if [ "$1" = reenable ] && [ -L "$cf_root/etc/systemd/system/$2" ]; then set -- enable "$2" "$3"; fi
    cf_o=$(systemctl --quiet "$1" -- "$2" 2>&1) || {
      # What is not there does not run and does not start at boot.
      case $1:$(systemctl show -pLoadState -- "$2") in
      stop:*not-found | disable:*not-found | unmask:*not-found) return 0 ;;
      reload:*) cf_logs "$2" >&2 ;;
      esac
      cf_die "${cf_o%%
*}"
    }
    ;;
  esac
}

# cf_settled UNIT SECONDS: fails unless the unit is active and has still the same
# main process that much later. A unit that does its work once need not stay.
cf_settled() {
  cf_l=$(systemctl show -pType,ActiveState,Result,MainPID,NRestarts -- "$1")
  case $cf_l in
  *ActiveState=active* | *ActiveState=reloading*) ;;
  *)
    case $cf_l in
    *Type=oneshot*) case $cf_l in *Result=success*) return 0 ;; esac ;;
    esac
    cf_dead "$1"
    ;;
  esac
  if [ "$2" != 0 ]; then
    sleep "$2"
    cf_o=$(systemctl show -pType,ActiveState,Result,MainPID,NRestarts -- "$1")
    [ "$cf_o" = "$cf_l" ] || cf_dead "$1"
  fi
}

# cf_dead UNIT: says how a unit ended, after the last lines of its log.
cf_dead() {
  cf_logs "$1" >&2
  cf_l=$(systemctl show -pLoadState,ActiveState,SubState,Result,ExecMainStatus,NRestarts -- "$1")
  cf_o=${cf_l#*ExecMainStatus=} cf_o=${cf_o%%[!0-9]*}
  cf_k=${cf_l#*ActiveState=} cf_k=${cf_k%%[!a-z]*}
  case $cf_l in
  *LoadState=not-found*) cf_die "There is no service ${1%.service} on this host." ;;
  *LoadState=masked*) cf_die "${1%.service} is masked." ;;
  *Result=exit-code*) cf_die "${1%.service} ended with status $cf_o right after it was started (now $cf_k)." ;;
  *Result=signal* | *Result=core-dump*) cf_die "${1%.service} was ended by signal $cf_o right after it was started (now $cf_k)." ;;
  *Result=timeout*) cf_die "${1%.service} was not ready within the time its unit allows (now $cf_k)." ;;
  *Result=resources* | *Result=oom*) cf_die "${1%.service} could not get the resources it needs (now $cf_k)." ;;
  *Result=success*)
    case $cf_l in
    *ActiveState=active*) cf_die "${1%.service} ended and was started again while it was watched." ;;
    esac
    ;;
  esac
  cf_die "${1%.service} does not run: it is $cf_k."
}

# cf_said: at most 20 lines of a log, in their order. It prefers the line with which the daemon ended, or what stands
# before a usage; then the latest errors and warnings, each kind once; then the last lines. What precedes the last
# start counts only if the service manager made that start after a crash. It leaves out stack frames, the requests of
# gates, an agent's bookkeeping, and the advice of Mesos to erase all containers.
cf_said() {
  awk 'function take(i, more) {
    do { if (!(i in keep)) kept++; keep[i++] } while (more-- > 0 && i <= n && !head[i])
  }
  /^[ \t]*$|@ +(0x[0-9a-f]+|\(nil\)) |^[ \t]*at [^ ]+\(.*\)/ { next }
  / - Processing [a-z][a-z][a-z][a-z] command from |\] HTTP (GET|POST) for |\] Processing call GET_/ { next }
  /(^|: )I[0-9].* (gc|task_status_update_manager)\.cpp:/ { next }
  {
    glog = /(^|: |!)[IWEF][0-9][0-9][0-9][0-9]+ [0-9][0-9]:/
    own = glog || /^(Start|Stopp)(ed|ing) |\.service:? |(^|[^A-Za-z])(INFO|WARN|ERROR|FATAL)[^A-Za-z]|level=/
    if (own && !/(^|: )  /) skip = 0
  }
  /(^|: )Usage: / { fatal = n > from + 2 ? n - 2 : from + 1; usage = n; skip = 1 }
  /If recovery failed due to|To remedy this do as follows/ { skip = 1 }
  skip || /:ZOO_INFO@/ { next }
  { l[++n] = $0; head[n] = own; tail[n] = glog ? 3 : 1 }
  /[Ss]chedul(ed|ing) restart/ { crashed = 1 }
  /^Start(ed|ing) / && !crashed { from = n; fatal = usage = 0 }
  /^Started / { crashed = 0 }
  glog ? /(^|: )F[0-9]|\] EXIT with status/ : /FATAL|EMERG|ALERT|level=fatal|^panic: |^terminate called/ { fatal = n }
  glog ? /(^|: )W[0-9]/ : /WARN|level=warn/ { rank[n] = 1 }
  glog ? /(^|: )E[0-9]|\] Terminating executor .* because / : /ERROR|level=error|^Exception in / { rank[n] = 2 }
  END {
    if (fatal && fatal <= n) take(fatal, 7)
    if (usage) take(usage, 0)
    for (r = 2; r > 0; r--) for (i = n; i > from && kept < 17 - 4 * r; i--) {
      if (rank[i] != r) continue
      kind = l[i]; gsub(/ *[0-9][0-9a-fx]*/, "", kind)
      if (!seen[kind]++) take(i, tail[i])
    }
    last = fatal ? 4 : 20 - kept
    for (i = 1; i <= n; i++) if (i in keep || i > n - last && (head[i] || !fatal)) print l[i]
  }'
}

# cf_logs UNIT [SINCE]: the last of its log. Only the journal knows SINCE, in seconds from 1970.
cf_logs() {
  # With the flag quiet, Mesos writes the reason why it ends only to its log directory.
  if [ -e "$cf_root/etc/${1%.service}/quiet" ] || [ -e "$cf_root/etc/${1%.service}/?quiet" ]; then
    find -L "$cf_root/var/log/mesos" -name 'mesos-*.ERROR' -mmin -2 -exec grep -h '^[EF][0-9]' {} + 2>/dev/null |
      tail -n 3
  fi
  if [ -d "$cf_root/run/systemd/system" ]; then
    journalctl --sync 2>/dev/null
    # Old versions of systemd can't tell the unit of a process that has ended at once.
    cf_d=${1%.service}
    if journalctl --no-pager -q -n 2000 -o cat ${2:+"--since=@$2"} "_SYSTEMD_UNIT=$cf_d.service" + "UNIT=$cf_d.service" + \
      "SYSLOG_IDENTIFIER=$cf_d" 2>/dev/null | cf_said | grep ''; then
      # The daemon of an init script has a log of its own.
      [ -e "$cf_root/run/systemd/generator.late/$cf_d.service" ] || return 0
    fi
  fi
  for cf_d in "$cf_root/var/log/upstart/${1%.service}.log" "$cf_root/var/log/${1%.service}.log" "$cf_root/var/log/${1%.service}/${1%.service}.log"; do
    if [ -s "$cf_d" ]; then tail -n 2000 -- "$cf_d" | cf_said; break; fi
  done
  # Mesos' packages hand what their daemons print to syslog.
  for cf_d in "$cf_root/var/log/syslog" "$cf_root/var/log/messages"; do
    if [ -r "$cf_d" ]; then tail -n 4000 "$cf_d" | grep -F " ${1%.service}[" | cf_said; fi
  done
  return 0
}

# cf_job VERB JOB SETTLE: upstart. An early one is kept from starting a job by a last
# start condition in the job's own file: an event that nobody emits.
cf_job() {
  cf_l=$(initctl status "$2" 2>/dev/null)
  cf_a=$cf_root/etc/init/$2.override cf_e=manual
  if cf_early; then cf_a=$cf_root/etc/init/$2.conf cf_e='start on clusterform-never'; fi
  case $1 in
  start | restart)
    # Upstart's own restart keeps the configuration that the job was started with.
    case $1:$cf_l in restart:*start/*) initctl stop "$2" >/dev/null || exit 1; cf_l= ;; esac
    case $cf_l in *start/*) ;; *) initctl start "$2" >/dev/null || { cf_logs "$2" >&2; cf_die "$2 could not be started."; } ;; esac
    cf_l=$(initctl status "$2")
    case $cf_l in *start/running*) ;; *) cf_logs "$2" >&2; cf_die "$2 ended right after it was started: $cf_l." ;; esac
    if [ "$3" != 0 ]; then
      sleep "$3"
      cf_o=$(initctl status "$2")
      [ "$cf_o" = "$cf_l" ] || { cf_logs "$2" >&2; cf_die "$2 ended while it was watched: $cf_o."; }
    fi
    ;;
  stop) case $cf_l in *start/*) initctl stop "$2" >/dev/null ;; esac ;;
  reload) initctl reload "$2" ;;
  disable | mask) cf_manual "$2" || cf_edit "$cf_a" '' "$cf_e" ;;
  enable | reenable | unmask)
    if cf_manual "$2"; then
      cf_edit "$cf_a" "/^[[:space:]]*${cf_e}[[:space:]]*\$/d" ''
      if cf_manual "$2"; then cf_die "$2 does not start at boot by its own file $cf_root/etc/init/$2.conf."; fi
    fi
    ;;
  esac
}

# cf_edit FILE SED LINE: edits lines of a file (an absent one is empty), or with
# a LINE appends that; what becomes empty is removed.
cf_edit() {
  cf_begin "$1"
  if [ -e "$1" ]; then
    if [ -n "$3" ]; then cat -- "$1" >"$cf_t" && { [ -z "$(tail -c 1 "$1")" ] || echo >>"$cf_t"; }; else sed "$2" "$1" >"$cf_t"; fi || cf_full
  fi
  [ -z "$3" ] || printf '%s\n' "$3" >>"$cf_t" || cf_full
  if [ -s "$cf_t" ]; then cf_flush; cf_rename; else rm -f -- "$cf_t" "$1"; fi
}

# cf_script VERB NAME SETTLE: a script of /etc/init.d. What it starts inherits its
# output, which must not be the session's. Such a service cannot be masked: it is
# kept from starting at boot.
cf_script() {
  cf_a=$cf_root/etc/init.d/$2
  case $1 in
  daemon-reload) return 0 ;;
  stop | disable | mask) [ -e "$cf_a" ] || return 0 ;;
  *) [ -e "$cf_a" ] || cf_die "There is no service $2 on this host." ;;
  esac
  case $1 in
  start | stop | restart | reload)
    cf_state_dir
    case $1 in
    reload) set -- reload "$2" 0 ;;
    stop | restart)
      # Scripts may fail at stopping what does not run.
      cf_says "$2"
      case $?:$1 in
      [123]:stop) return 0 ;;
      [123]:restart) set -- start "$2" "$3" ;;
      esac
      ;;
    esac
    rm -f -- "$cf_state/output"
    "$cf_a" "$1" >"$cf_state/output" 2>&1
    cf_k=$?
    cat -- "$cf_state/output"
    rm -f -- "$cf_state/output"
    [ "$cf_k" = 0 ] || { cf_logs "$2" >&2; cf_die "$cf_a $1 ended with status $cf_k."; }
    case $1 in
    start | restart)
      cf_says "$2"
      cf_k=$?
      if [ "$cf_k" = 0 ] && [ "$3" != 0 ]; then
        sleep "$3"
        cf_says "$2"
        cf_k=$?
      fi
      # 4 and above: the script cannot tell.
      case $cf_k in 1 | 2 | 3) cf_logs "$2" >&2; cf_die "$2 ended right after it was started." ;; esac
      ;;
    esac
    ;;
  enable | reenable | unmask)
    if command -v update-rc.d >/dev/null 2>&1; then
      update-rc.d "$2" defaults >/dev/null && update-rc.d "$2" enable >/dev/null
    elif command -v chkconfig >/dev/null 2>&1; then
      chkconfig --add "$2" && chkconfig "$2" on
    else
      cf_die "$2 cannot be enabled: this host has neither update-rc.d nor chkconfig."
    fi
    ;;
  disable | mask)
    if ! cf_linked "$2"; then return 0; fi
    if command -v update-rc.d >/dev/null 2>&1; then update-rc.d "$2" disable >/dev/null
    elif command -v chkconfig >/dev/null 2>&1; then chkconfig "$2" off
    else cf_die "$2 cannot be disabled: this host has neither update-rc.d nor chkconfig."
    fi
    ;;
  esac
}
