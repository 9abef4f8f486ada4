# cf_system: what kind of host this is.
cf_system() {
  cf_manager
  printf 'Init=%s\n' "$cf_i"
  cf_packager
  printf 'Packages=%s\n' "$cf_i"
  case $cf_i in
  apt) cf_arch; printf 'Arch=%s\n' "$cf_o" ;;
  *) printf 'Machine=%s\n' "$(uname -m)" ;;
  esac
  cf_whoami
  printf 'User=%s\n' "$cf_o"
  [ -r "$cf_root/sys/devices/system/cpu/online" ] || printf 'CPUs=%s\n' "$(nproc 2>/dev/null)"
  cf_values "$cf_root/proc/sys/kernel/osrelease" "$cf_root/proc/sys/kernel/hostname" "$cf_root/proc/meminfo" \
    "$cf_root/proc/self/mounts" "$cf_root/sys/devices/system/cpu/online" "$cf_root/sys/fs/selinux/enforce" "$cf_root/selinux/enforce" \
    "$cf_root/etc/redhat-release" "$cf_root/etc/lsb-release" "$cf_root/usr/lib/os-release" "$cf_root/etc/os-release"
}

# cf_arch: sets cf_o to the architecture of Debian packages. Every program run costs
# as much as all else here, and the C library's file list is named after it.
cf_arch() {
  cf_o=
  for cf_l in "$cf_root"/var/lib/dpkg/info/libc6:*.list; do cf_o=$cf_o:$cf_l; done
  cf_o=${cf_o#*/libc6:}
  case $cf_o in
  *[!a-z0-9]*.list | [!a-z]*) cf_o=$(dpkg --print-architecture) ;;
  *) cf_o=${cf_o%.list} ;;
  esac
}

# cf_whoami: sets cf_o to the name of the session's user.
cf_whoami() {
  cf_o=
  while read -r cf_k cf_l cf_a cf_e; do
    if [ "$cf_k" = Uid: ]; then cf_o=$cf_a; break; fi
  done 2>/dev/null </proc/self/status
  if [ "$cf_o" = 0 ]; then cf_o=root; else cf_o=$(id -un); fi
}

# cf_accounts USERS GROUPS: entries of users and groups, both lists are quoted words
# for eval. All groups are listed, since they say who is in them. Of a password
# only its first character leaves the host, which tells a locked one.
cf_accounts() {
  if command -v getent >/dev/null 2>&1; then
    if [ -n "$1" ]; then
      eval "getent passwd $1" | sed 's/^/U:/'
      eval "getent shadow $1" 2>/dev/null | sed -n 's/^\([^:]*\):\(.\{0,1\}\).*/S:\1:\2/p'
    fi
    getent group | sed 's/^/G:/'
    [ -z "$2" ] || eval "getent group $2" | sed 's/^/G:/'
  else
    [ -z "$1" ] || { sed 's/^/U:/' "$cf_root/etc/passwd"; sed -n 's/^\([^:]*\):\(.\{0,1\}\).*/S:\1:\2/p' "$cf_root/etc/shadow" 2>/dev/null; }
    sed 's/^/G:/' "$cf_root/etc/group"
  fi
  return 0
}

# cf_sh SECONDS SCRIPT: runs a script that may take so long, 0 for any time. Status
# 124 is a time-out. timeout needs a program, and a script must not be seen on a
# command line: it is read from descriptor 4.
cf_sh() {
  if [ "$1" = 0 ] || ! command -v timeout >/dev/null 2>&1; then
    eval "$2"
    return
  fi
  cf_l="$1"
  # Before 1.30, busybox took the time as an option.
  timeout -t 1 true >/dev/null 2>&1 && cf_l="-t $1"
  exec 5<&0
  printf 'exec 4<&-\n%s\n' "$2" | {
    exec 4<&0 0<&5 5<&-
    # shellcheck disable=SC2086 # options and the limit
    exec timeout $cf_l sh /dev/fd/4
  }
}

# cf_output SECONDS SCRIPT: runs a script that is asked for its output. cf_late is 1
# when it was ended because its time was up: a script may end with status 124 by
# itself, long before.
cf_output() {
  cf_u=; read -r cf_u cf_o 2>/dev/null </proc/uptime
  ( cf_sh "$1" "$2" )
  cf_k=$? cf_late=0
  case $cf_k in 124 | 143)
    cf_o=; read -r cf_o cf_e 2>/dev/null </proc/uptime
    if [ -z "$cf_u" ] || [ -z "$cf_o" ] || [ "$((${cf_o%.*} - ${cf_u%.*}))" -ge "$1" ]; then cf_late=1; fi ;;
  esac
  return "$cf_k"
}
