# shellcheck shell=sh
# Who uses the ports and directories of a host, from /proc. users.go reads the answers.

# processes: name, parent, unit and task of every process, as PID/FILE:TEXT. No other value of
# an environment leaves the host.
processes() {
  grep -sE '^(Name|PPid):' [0-9]*/status /dev/null
  grep -sE '^0::|:name=systemd:' [0-9]*/cgroup /dev/null
  grep -saoE 'MESOS_SANDBOX=|MARATHON_APP_ID=/[a-z0-9./-]*' [0-9]*/environ /dev/null
  containers
  return 0
}

# containers prints PID/runs:/NAME for every "docker run --name NAME" that waits for its
# container, and PID/container:/NAME for the container's first process.
containers() {
  runs=$(grep -lsx 'Name:.docker' [0-9]*/status | while IFS=/ read -r pid _; do
    tr '\0' '\n' <"$pid/cmdline" | awk -v pid="$pid" 'named || sub(/^--name=/, "") { print pid "/runs:/" $0; exit }
      { named = $0 == "--name" }'
  done 2>/dev/null | grep -x '[0-9]*/runs:/[A-Za-z0-9][A-Za-z0-9_.-]*') || return 0
  echo "$runs"
  echo "$runs" | sed 's|.*/||' | xargs docker inspect -f '{{.State.Pid}}/container:{{.Name}}' 2>/dev/null
}

# links: what all processes have open, under headings PID/fd:.
links() { ls -ln [0-9]*/fd self/fd 2>/dev/null; }

# connections prints, with addresses as the kernel writes them:
#   address ADDRESS          of this host; "inner ADDRESS" for one of its containers
#   listens PID PORT
#   client PEER ADDRESS:PORT a peer that is connected in two samples, half a second apart
#   calls PID ADDRESS:PORT
connections() {
  {
    echo '= earlier'
    cat net/tcp net/tcp6
    sleep 0.5 || sleep 1
    echo '= address'
    cat net/tcp net/tcp6
    # shellcheck disable=SC2012 # the names are numbers
    ls -ln self/ns/net [0-9]*/ns/net | awk -v own="$(readlink self/ns/net)" \
      '$NF ~ /^net:/ && $NF != own && !seen[$NF]++ { print $(NF - 2) + 0 }' |
      while read -r pid; do
        echo '= inner'
        cat "$pid/net/tcp" "$pid/net/tcp6"
      done
    echo '= links'
    links
  } 2>/dev/null | awk '
    function say(line) { if (!said[line]++) print line }
    $1 == "=" { part = $2; table++; next }
    part == "links" {
      if (/\/fd:$/) pid = $1 + 0
      else if (pid && ($NF in listens)) say("listens " pid " " listens[$NF])
      else if (pid && ($NF in calls)) say("calls " pid " " calls[$NF])
      next
    }
    { split($2, near, ":"); split($3, far, ":"); socket = "socket:[" $10 "]" }
    $4 == "0A" { open[table, near[2]]; if (part == "address") listens[socket] = near[2] }
    $4 != "01" { next }
    part == "earlier" { earlier[far[1], $2]; next }
    { say(part " " near[1]) }
    (table, near[2]) in open { if (part == "address" && ((far[1], $2) in earlier)) say("client " far[1] " " $2); next }
    part == "address" || near[1] != far[1] { calls[socket] = $3 }'
  processes
}

# holders DIRECTORY prints:
#   holds PID   a process that works in it, runs a program or has a file open there, or has it
#               mounted in a container
#   mount PATH  a file system that is mounted in it, or a place where it is mounted
holders() {
  dir=$(cd -P -- "$1" 2>/dev/null && pwd) || return 0
  {
    ls -lnd [0-9]*/cwd [0-9]*/exe
    links
    echo '= own'
    cat self/mountinfo
    echo '= mounts'
    grep -s '' [0-9]*/mountinfo /dev/null
  } 2>/dev/null | dir=$dir awk '
    function say(line) { if (!said[line]++) print line }
    function within(path, top) { return top == "/" || index(path "/", top "/") == 1 }
    function own(  i) {
      for (i = 1; i <= n; i++)
        if (dev[i] == device && within(root[i], source)) { if (at[i] != dir) say("mount " at[i]) }
        else if (at[i] != dir && within(at[i], dir)) say("mount " at[i])
    }
    BEGIN { dir = ENVIRON["dir"] }
    $0 == "= own" { part = $2; gsub(/ /, "\\040", dir); next }
    $0 == "= mounts" { part = $2; own(); next }
    part == "own" {
      n++; dev[n] = $3; root[n] = $4; at[n] = $5; shared[$3, $4, $5]
      if (within(dir, $5) && length($5) >= length(top)) {
        top = $5; device = $3
        source = ($4 == "/" ? "" : $4) (top == "/" ? dir : substr(dir, length(top) + 1))
        if (source == "") source = "/"
      }
      next
    }
    part == "mounts" { if ($3 == device && within($4, source) && !(($3, $4, $5) in shared)) say("holds " ($1 + 0)); next }
    /\/fd:$/ && NF == 1 { pid = $1 + 0; listing = 1; next }
    (i = index($0, " -> ")) && within(substr($0, i + 4), dir) && !/ \(deleted\)$/ {
      if (!listing) { $0 = substr($0, 1, i); pid = $NF + 0 }
      if (pid) say("holds " pid)
    }'
  processes
}

export LC_ALL=C QUOTING_STYLE=literal
command -v awk >/dev/null || { echo 'the host has no awk' >&2; exit 1; }
cd /proc || exit 1
