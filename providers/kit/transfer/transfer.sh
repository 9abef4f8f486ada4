# shellcheck shell=sh
# The commands of package transfer. Each gets the directory as its first argument.
set -eu

fail() {
  printf '%s\n' "$*" >&2
  exit 1
}

# Prints the kilobytes of a directory. The status of du doesn't count, because files may vanish meanwhile.
size() {
  total=$(du -sk -- "$1/" 2>/dev/null | awk 'NR == 1 { print $1 }')
  [ -n "$total" ] || fail "du prints no size for $1. Run du -sk there to see why"
  echo "$total"
}

need_rsync() {
  rsync --info=progress2 --version >/dev/null 2>&1 ||
    fail 'rsync 3.1 or later is missing. First apply a package "rsync" block for this host'
}

measure() {
  need_rsync
  [ -d "$1" ] || fail "$1 isn't a directory"
  size "$1"
}

empty() {
  [ -n "$(find "$1/" ! -type d -print -quit 2>/dev/null)" ] || echo empty
}

# Prints the existing paths outside the directory to which its links lead. Files may vanish meanwhile.
links() {
  cd -P -- "$1"
  find . -type l -exec readlink -e -- {} + 2>/dev/null |
    top=$PWD/ awk 'index($0 "/", ENVIRON["top"]) != 1' | sort -u
}

# Prints the Docker containers of the task $1, or of the app with that id.
containers() {
  for container in $(docker ps -q --filter name=mesos- 2>/dev/null); do
    if docker inspect -f '{{range .Config.Env}}{{println .}}{{end}}' "$container" |
      grep -qxF -e "MESOS_TASK_ID=$1" -e "MARATHON_APP_ID=$1"; then
      echo "$container"
    fi
  done
}

# Prints the host names that the task $1 can have.
hostnames() {
  uname -n
  for container in $(containers "$1"); do
    docker inspect -f '{{.Config.Hostname}}' "$container"
  done
}

# Prints a host name of the task $2, and the first entries that have its first label as a word. Logs and locks don't
# count.
namesakes() {
  cd -P -- "$1"
  for hostname in $(hostnames "$2"); do
    name=${hostname%%.*}
    entries=$(find . -mindepth 1 -maxdepth 4 \( -name "$name" -o -name "${name}[-_.]*" -o -name "*[-_.@]$name" -o \
      -name "*[-_.@]${name}[-_.]*" \) ! -name '*.log*' ! -name '*.err' ! -name '*.pid' ! -name '*.lock' \
      -prune -printf '%P\n' 2>/dev/null | sort | head -n 3)
    if [ -n "$entries" ]; then
      printf '%s\n' "$hostname" "$entries"
      return
    fi
  done
}

# Prints where the Docker container of the task $2 has volumes without a name that hold files.
unnamed() {
  mounts='{{range .Mounts}}{{if eq (len .Name) 64}}{{.Source}}:{{println .Destination}}{{end}}{{end}}'
  for container in $(containers "$2"); do
    docker inspect -f "$mounts" "$container" | while IFS=: read -r source inside; do
      if [ -n "$source" ] && [ -n "$(find "$source" -type f -size +0 -print -quit)" ]; then
        printf '%s\n' "$inside"
      fi
    done
  done | sort
}

# Prints the processes of the app $1. Servers such as nginx overwrite their environment, so descendants count too.
processes() {
  {
    grep -lzxF "MARATHON_APP_ID=$1" /proc/[0-9]*/environ 2>/dev/null | cut -d / -f 3
    for container in $(containers "$1"); do
      docker inspect -f '{{.State.Pid}}' "$container"
    done
    grep -H '^PPid:' /proc/[0-9]*/status 2>/dev/null
  } | awk 'NF == 1 { own[$1]; next }
    { split($1, part, "/"); parent[part[3]] = $2 }
    END { for (pid in parent) for (p = pid; p in parent; p = parent[p]) if (p in own) { print pid; break } }'
}

# Prints the TCP and UDP ports on which the app $2 listens in the network of the host (proc_net(5)). Those on loopback
# don't count, nor does the range from which the kernel picks ports, as for an executor.
listeners() {
  picked=$(cat /proc/sys/net/ipv4/ip_local_port_range)
  {
    for pid in $(processes "$2"); do
      find "/proc/$pid/fd" -lname 'socket:*' -printf '%l\n' 2>/dev/null || :
    done
    cat /proc/net/tcp /proc/net/tcp6 /proc/net/udp /proc/net/udp6 2>/dev/null
  } | awk 'NF == 1 { own[$1]; next }
    $2 ~ /^(0+FFFF0000)?......7F:|^0+01000000:/ { next }
    ($4 == "0A" || $4 == "07") && ("socket:[" $10 "]") in own {
      sub(/.*:/, "0x", $2)
      print $2, ($4 == "07" ? "udp" : "tcp")
    }' |
    sort -u | while read -r port protocol; do
      if [ $((port)) -lt "${picked%%[!0-9]*}" ] || [ $((port)) -gt "${picked##*[!0-9]}" ]; then
        echo "$((port))/$protocol"
      fi
    done
}

# Prints the nearest of the directory and its parents that others can't enter; "." for the directory itself.
barrier() {
  above=$(readlink -m -- "$1")
  name=.
  while [ "$above" != / ]; do
    if [ -d "$above" ] && [ -n "$(find "$above" -maxdepth 0 ! -perm -001)" ]; then
      printf '%s\n' "$name"
      return
    fi
    above=$(dirname -- "$above")
    name=$above
  done
}

# Prints a digest of the names, sizes and times of the files; nothing if the directory is gone.
summarize() {
  [ ! -d "$1" ] || find "$1/" -type f -printf '%P %s %Ts\0' | LC_ALL=C sort -z | cksum
}

# Prints the digest that the copy had when it was compared.
copied() {
  [ ! -e "$1.clusterform/listing" ] || cat -- "$1.clusterform/listing"
}

# Prints the fields of Target, one in each line.
inspect() {
  need_rsync
  if [ -L "$1" ] || [ -f "$1" ] || mountpoint -q -- "$1"; then
    fail "$1 is a link, a file or a mount point. Use a directory, which may be below a mount point"
  fi
  if [ -d "$1" ] && [ -e "$1.clusterform/compared" ] && [ ! -e "$1.clusterform/data" ]; then
    echo delivered
  elif [ -d "$1" ] && [ -n "$(ls -A -- "$1")" ]; then
    echo occupied
  else
    echo vacant
  fi
  above=$1
  while [ ! -d "$above" ]; do above=$(dirname -- "$above"); done
  stat -L -c %d -- "$above"
  echo $(($(stat -f -c '%a * %S' -- "$above") / 1024))
  if [ -d "$1.clusterform/data" ]; then size "$1.clusterform/data"; else echo 0; fi
  cat -- "$1.clusterform/source" 2>/dev/null || printf '\n\n'
}

# Waits for the rsync of a killed run.
enter() {
  cd -- "$1.clusterform"
  exec 8>lock
  flock -w 120 8 || fail "another copy to $1 is running"
}

# begin DIR HOST SOURCE
begin() {
  mkdir -p -- "$1.clusterform"
  enter "$1"
  chmod 700 .
  [ ! -d "$1" ] || [ -z "$(ls -A -- "$1")" ] || fail "$1 holds other data"
  rm -f compared
  mkdir -p data
  printf '%s\n' "$2" "$3" >source.new
  mv source.new source
}

# Serves the directory on the standard streams. The other side can neither write nor read anything else.
serve() {
  cd -- "$1"
  settings=$(mktemp)
  trap 'rm -f -- "$settings"' EXIT
  printf '%s\n' 'log file = /dev/null' 'reverse lookup = no' '[data]' 'path = .' 'read only = yes' \
    'use chroot = yes' 'uid = 0' 'gid = 0' 'numeric ids = yes' >"$settings"
  rsync --server --daemon --config="$settings" . || [ $? = 24 ] # files have vanished
}

# Runs rsync against the server at the descriptors 3 and 4. Its remote shell must end when the server does.
pull() {
  [ -d data ] || fail "the copy isn't prepared"
  rsync --archive --hard-links --acls --xattrs --numeric-ids --delete --blocking-io \
    --rsh='sh -c "exec 5<&0 2>&- 8>&-; cat <&5 >&4 & exec cat <&3 4>&- 5<&-"' "$@" peer::data/ data/
}

# copy DIR OPTION...
copy() {
  enter "$1"
  shift
  exec 3<&0 4>&1 >&2
  pull --info=progress2 --no-inc-recursive --human-readable --outbuf=N "$@" || [ $? = 24 ]
  sync -f data 2>/dev/null || sync
}

confirm() {
  enter "$1"
  exec 3<&0 4>&1 >&2
  differences=$(pull --dry-run --itemize-changes)
  if [ -n "$differences" ]; then
    printf '%s\n' "$differences" | head -n 5
    fail "These files differ. Stop whatever writes to them. If nothing does, delete $PWD/data"
  fi
  summarize data >listing
  : >compared
  sync listing compared .
}

# The kernel refuses to rename a directory onto one that has entries.
deliver() {
  enter "$1"
  [ -e compared ] || fail "the copy wasn't compared"
  [ ! -d data ] || mv -T data "$1"
  sync . ..
}

# Prints the processes that have a file of the directory open or mapped for writing, in any container.
writers() {
  {
    find /proc/[0-9]*/fd /proc/[0-9]*/map_files -type l -perm -200 -exec stat -L -c '%d:%i %n' {} + 2>/dev/null || :
    find "$1/" -type f -printf '%D:%i\n'
  } | awk 'NF == 2 { split($2, part, "/"); pid[$1] = part[3]; next } $1 in pid { print pid[$1] }' | sort -u
}
