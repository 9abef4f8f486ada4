# cf_packager: sets cf_i to apt, dnf, yum or none.
cf_packager() {
  cf_i=none
  if command -v apt-get >/dev/null 2>&1; then cf_i=apt
  elif command -v dnf >/dev/null 2>&1; then cf_i=dnf
  elif command -v yum >/dev/null 2>&1; then cf_i=yum
  fi
}

# cf_locks: the version locks of dnf and yum, as lines that begin with [EPOCH:]NAME-VERSION. In dnf5's file, a lock is a
# package with the comparator "=" (dnf5-versionlock(8)).
cf_locks() {
  for cf_o in "$cf_root/etc/dnf/plugins/versionlock.list" "$cf_root/etc/yum/pluginconf.d/versionlock.list"; do
    if [ -r "$cf_o" ]; then sed -n '/^[^#]/p' "$cf_o"; fi
  done
  [ ! -r "$cf_root/etc/dnf/versionlock.toml" ] || awk -F '"' '
    $1 ~ /^ *name *= *$/ { name = $2 }
    $1 ~ /^ *comparator *= *$/ && $2 == "=" { print name "-0" }' "$cf_root/etc/dnf/versionlock.toml"
}

# cf_packages NAME...: what is installed, a line per package, then when it was.
cf_packages() {
  cf_packager
  printf 'Manager=%s\n' "$cf_i"
  case $cf_i in
  apt)
    dpkg-query -W -f='P|${Package}|${Status}|${Version}|${Architecture}\nR|${Package}|${Recommends}\n' -- "$@" 2>/dev/null
    cf_n= cf_k=0
    cf_l="$cf_root/var/lib/dpkg/info"
    for cf_p; do
      shift
      for cf_o in "$cf_l/$cf_p.list" "$cf_l/$cf_p":*.list; do
        if [ -e "$cf_o" ]; then set -- "$@" "$cf_o"; fi
      done
    done
    [ $# = 0 ] || stat -c 'T|%Y|%n' -- "$@"
    ;;
  dnf | yum)
    rpm -q --qf 'P|%{NAME}|install ok installed|%|EPOCH?{%{EPOCH}:}:{}|%{VERSION}-%{RELEASE}|%{ARCH}|%{INSTALLTIME}\n' -- "$@"
    cf_locks | sed 's/^/L|/'
    ;;
  esac
  return 0
}

# cf_package_contents NAME...: for each package a line C|NAME|DIGEST of the checksums of its files
# and of its scripts. debContents and rpmContents in providers/linux make the same digest of a
# package file. Dpkg keeps the checksums of configuration files apart.
cf_package_contents() {
  cf_packager
  for cf_p; do
    case $cf_i in
    apt)
      for cf_o in "$cf_root/var/lib/dpkg/info/$cf_p".md5sums "$cf_root/var/lib/dpkg/info/$cf_p":*.md5sums; do
        [ -e "$cf_o" ] || continue
        cf_o=${cf_o%.md5sums}
        cf_n=${cf_o##*/}
        cf_k=$({
          cat -- "$cf_o.md5sums" "$cf_o.preinst" "$cf_o.postinst" "$cf_o.prerm" "$cf_o.postrm" 2>/dev/null
          dpkg-query -W -f='${Conffiles}\n' -- "$cf_n" | sed -n 's/^ \(.* [0-9a-f]\{32\}\)$/\1/p' | LC_ALL=C sort
        } | sha256sum)
        printf 'C|%s|%s\n' "$cf_n" "${cf_k%% *}"
      done
      ;;
    dnf | yum)
      rpm -q --quiet -- "$cf_p" || continue
      cf_k=$(rpm -q --qf '[%{BASENAMES} %{FILEDIGESTS}\n]%|PREIN?{%{PREIN}}|%|POSTIN?{%{POSTIN}}|%|PREUN?{%{PREUN}}|%|POSTUN?{%{POSTUN}}|' -- "$cf_p" | sha256sum)
      printf 'C|%s|%s\n' "$cf_p" "${cf_k%% *}"
      ;;
    esac
  done
}

# cf_candidates NAME|UNLESS...: the versions that repositories offer, newest first,
# of packages that are not installed in the version UNLESS or a revision of it (*
# for any version). For a name that no package has, a line V|NAME|PACKAGE for each
# that provides it. A line "V||" says that apt has no lists. The lists are read as they are;
# neither they nor the caches made of them are touched.
cf_candidates() {
  cf_packager
  cf_n='
'
  cf_l=$cf_n$(
    for cf_p; do shift; set -- "$@" "${cf_p%%[|]*}"; done
    case $cf_i in
    (apt) dpkg-query -W -f='${Status}|${Package}|${Version}\n' -- "$@" 2>/dev/null ;;
    (dnf | yum) rpm -q --qf ' installed|%{NAME}|%{VERSION}-%{RELEASE}\n' -- "$@" ;;
    esac
  )$cf_n
  for cf_p; do
    shift
    cf_o=" installed|${cf_p%%[|]*}|" cf_q=${cf_p#*[|]}
    case $cf_q in
    '') ;;
    '*') case $cf_l in *"$cf_o"*) continue ;; esac ;;
    *) case $cf_l in *"$cf_o$cf_q$cf_n"* | *"$cf_o$cf_q-"*) continue ;; esac ;;
    esac
    set -- "$@" "${cf_p%%[|]*}"
  done
  [ $# != 0 ] || return 0
  case $cf_i in
  apt)
    # An up-to-date cache is used, an outdated one would be written anew: then
    # it is made in memory.
    cf_c=$cf_root/var/cache/apt/pkgcache.bin
    for cf_o in "$cf_root"/var/lib/dpkg/status "$cf_root"/var/lib/apt/lists "$cf_root"/var/lib/apt/lists/* "$cf_root"/etc/apt/* "$cf_root"/etc/apt/*/*; do
      # shellcheck disable=SC3013 # dash, bash and busybox have -nt
      if ! [ -e "$cf_c" ] || [ "$cf_o" -nt "$cf_c" ]; then cf_c=; break; fi
    done
    if [ -n "$cf_c" ]; then cf_c=; else cf_c='-o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache='; fi
    for cf_o in "$cf_root"/var/lib/apt/lists/*_Packages*; do
      [ -e "$cf_o" ] || echo 'V||'
      break
    done
    # shellcheck disable=SC2086 # options
    cf_l=$cf_n$(apt-cache $cf_c madison -- "$@")
    printf '%s\n' "$cf_l"
    for cf_p; do
      shift
      case $cf_l in *" $cf_p | "* | *"$cf_n$cf_p | "*) ;; *) set -- "$@" "$cf_p" ;; esac
    done
    # shellcheck disable=SC2086 # options
    [ $# = 0 ] || apt-cache $cf_c showpkg -- "$@" 2>/dev/null |
      awk '/^Package: / { p = $2; r = 0 } /^Reverse Provides:/ { r = 1; next } r && NF && !s[p " " $1]++ { print "V|" p "|" $1 }'
    ;;
  dnf | yum)
    cf_l=$cf_n$("$cf_i" -q -C --showduplicates list all -- "$@")
    printf '%s\n' "$cf_l"
    for cf_p; do
      case $cf_l in *"$cf_n$cf_p."*) continue ;; esac
      if [ "$cf_i" = dnf ]; then dnf -q -C repoquery --whatprovides "$cf_p" --qf '%{name}\n'
      else yum -q -C provides -- "$cf_p" | sed -n 's/^[0-9]*://; s/^\([^ ]*\)-[^- ]*-[^- ]* : .*/\1/p'
      fi 2>/dev/null | sort -u | sed -n "s/^./V|$cf_p|&/p"
    done
    ;;
  esac
}

# cf_resolve NAME CONSTRAINTS: prints the newest version within CONSTRAINTS that the repositories
# offer. If their lists have none, it updates them first.
cf_resolve() {
  cf_candidates "$1|" 2>/dev/null | cf_newest "$@" && return
  ( cf_refresh '' ) >&2
  cf_candidates "$1|" | cf_newest "$@" ||
    cf_die "The repositories of this host have no version of $1 that matches \"$2\". Nothing was installed."
}

# cf_newest NAME CONSTRAINTS: chooses from the output of cf_candidates. It compares as satisfies in
# providers/linux does, but never chooses a pre-release. Of several revisions, apt lists the newest
# first and dnf last.
cf_newest() {
  awk -v name="$1" -v all="$2" '
    function numbers(v) { sub(/[^0-9.].*/, "", v); return v }
    function order(a, b, parts,  x, y, i) {
      split(a, x, "."); split(b, y, ".")
      for (i = 1; i <= parts; i++) if (x[i] + 0 != y[i] + 0) return x[i] - y[i]
      return 0
    }
    function meets(v, bound,  op, d, x) {
      op = bound; sub(/[v0-9].*/, "", op); sub(/^[^0-9]*/, "", bound)
      d = order(v, numbers(bound), 16)
      if (bound ~ /^[0-9.]*[-A-Za-z]/) { if (op == "~>") return 0; if (d == 0) d = 1 }
      if (op == "~>") return d >= 0 && order(v, numbers(bound), split(numbers(bound), x, ".") - 1) == 0
      if (op == "!=") return d != 0
      return d < 0 && op ~ /</ || d > 0 && op ~ />/ || d == 0 && op !~ /^[<>]$/
    }
    function offer(full, later,  v, i) {
      v = full; sub(/^[0-9]*:/, "", v)
      if (v !~ /^[0-9]/ || v ~ /^[0-9.]*~/) return
      v = numbers(v)
      for (i in bounds) if (!meets(v, bounds[i])) return
      if (best == "" || order(v, top, 16) + later > 0) { best = full; top = v }
    }
    BEGIN { gsub(/[ \t]/, "", all); split(all, bounds, ",") }
    $2 == "|" { if ($1 == name && $NF != "Sources") offer($3, 0); next }
    /^[^ ]/ { column = 0; row = $1; sub(/[.][^.]*$/, "", row) }
    { for (f = 1; f <= NF; f++) if (++column == 2 && row == name) offer($f, 1) }
    END { if (best == "") exit 1; print best }'
}

# cf_casualties NAME AUTO PURGE: what an uninstallation takes with it; see Casualties in casualties.go.
cf_casualties() {
  cf_packager
  if [ "$cf_i" != apt ]; then
    cf_needing "$1" >/dev/null
    for cf_o in $cf_d; do
      cf_q=${cf_o%-*} cf_q=${cf_q%-*}
      if cf_ours "$cf_q"; then echo "managed $cf_q"
      elif cf_brought "$cf_o" "$cf_q"; then echo "automatic $cf_q"
      else echo "explicit $cf_q"
      fi
    done
    return 0
  fi
  cf_u= cf_b= cf_l=
  if [ "$2" = 1 ]; then cf_b=--auto-remove; fi
  for cf_q in $(cf_left_over $cf_b remove "$1" | sed 's/:.*//'); do
    [ "$cf_q" != "$1" ] || continue
    if [ -z "$cf_l" ]; then
      cf_l=" $(apt-mark showmanual | sed 's/:.*//' | tr '\n' ' ')"
      [ -z "$cf_b" ] || cf_u=" $(cf_left_over autoremove | sed 's/:.*//' | tr '\n' ' ')"
    fi
    case $cf_u in *" $cf_q "*) continue ;; esac
    if cf_ours "$cf_q"; then echo "managed $cf_q"
    else case $cf_l in *" $cf_q "*) echo "explicit $cf_q" ;; *) echo "automatic $cf_q" ;; esac
    fi
    # Root's files in the directory of a dependency are its bookkeeping, and not a daemon's data.
    [ "$3" = 0 ] || cf_purged "$cf_q" ! -user root
  done
  [ "$3" = 0 ] || cf_purged "$1"
  return 0
}

# cf_displaced NAME VERSION: like cf_casualties, for the packages that go when this one is installed. Apt
# removes those that conflict with it; dnf and yum replace those that it obsoletes, and list them as
# "replacing NAME.ARCH".
cf_displaced() {
  cf_packager
  cf_l=
  if [ "$cf_i" != apt ]; then
    [ "$cf_i" = none ] || LC_ALL=C "$cf_i" -C --assumeno install -- "$1${2:+-$2}" 2>/dev/null |
      sed -n 's/^  *replacing  *\([^ ]*\)[.][^. ]* .*/obsolete \1/p'
    return 0
  fi
  for cf_q in $(cf_left_over install "$1${2:+=$(cf_apt_version "$1" "$2")}" | sed 's/:.*//'); do
    [ -n "$cf_l" ] || cf_l=" $(apt-mark showmanual | sed 's/:.*//' | tr '\n' ' ')"
    if cf_ours "$cf_q"; then echo "managed $cf_q"
    else case $cf_l in *" $cf_q "*) echo "explicit $cf_q" ;; *) echo "automatic $cf_q" ;; esac
    fi
  done
}

# cf_each_displaced NAME VERSION...: cf_displaced for each pair, and a line that ends its answer. Apt takes seconds
# to start on a slow host, so it is asked about single packages only if all together displace something.
cf_each_displaced() {
  cf_packager
  if [ "$cf_i" = apt ] && [ $# -gt 2 ] && (cf_displace_nothing "$@"); then return 0; fi
  while [ $# -gt 0 ]; do
    (cf_displaced "$1" "$2")
    echo '#end'
    shift 2
  done
}

# cf_displace_nothing NAME VERSION...: whether apt can install all of these without a removal. Those that it doesn't
# know don't count: their repository comes with the same run. It needs a shell of its own.
cf_displace_nothing() {
  set -f
  cf_l=
  while [ $# -gt 0 ]; do
    cf_l="$cf_l $1${2:+=$(cf_apt_version "$1" "$2")}"
    shift 2
  done
  # shellcheck disable=SC2086 # names and versions have no blanks
  if ! cf_o=$(LC_ALL=C apt-get -s -q -o Debug::NoLocking=1 install $cf_l 2>&1); then
    cf_u=" $(printf '%s\n' "$cf_o" | sed -n -e 's/^E: Unable to locate package //p' \
      -e "s/^E: Package '\(.*\)' has no installation candidate/\1/p" \
      -e "s/^E: Version '.*' for '\(.*\)' was not found/\1/p" | tr '\n' ' ')"
    for cf_q in $cf_l; do
      case $cf_u in *" ${cf_q%%=*} "*) ;; *) set -- "$@" "$cf_q" ;; esac
    done
    [ $# -gt 0 ] || return 0
    cf_o=$(LC_ALL=C apt-get -s -q -o Debug::NoLocking=1 install "$@" 2>&1) || return 1
  fi
  ! printf '%s\n' "$cf_o" | grep -q -e '^Remv ' -e '^Purg '
}

# cf_purged NAME TEST...: the directories that the package's script names after rm -r, if they have
# files that pass the tests of find.
cf_purged() {
  cf_p=$cf_root/var/lib/dpkg/info/$1
  shift
  # shellcheck disable=SC2020 # each of the three ends a command
  cat -- "$cf_p.postrm" "$cf_p":*.postrm 2>/dev/null | sed 's/#.*//' | tr ';&|' '\n\n\n' |
    sed -n 's/--recursive/-r/; s/.*rm\(  *-[a-z-]*\)*  *-[a-z]*[rR]//p' |
    tr -d "\"'" | tr '\t' ' ' | tr ' ' '\n' |
    sed -n 's,/[*]*$,,; /^\/./p' | sort -u | while read -r cf_o; do
    [ -z "$(find "$cf_root$cf_o/" -type f "$@" 2>/dev/null | head -n 1)" ] || printf 'directory %s\n' "$cf_o"
  done
}
