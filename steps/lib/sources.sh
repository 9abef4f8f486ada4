# Before 1.1, apt reads no .sources, and knows no key that is for one repository alone.
# There each of them has a twin that says the same in the old way, and its key is taken
# for all repositories.

# cf_twins: brings the twins up to date.
cf_twins() {
  cf_d=$cf_root/etc/apt/sources.list.d cf_q=$cf_root/etc/apt/trusted.gpg.d
  set -- "$cf_d"/*.sources "$cf_d"/*.sources.list
  if ! [ -e "$1" ] && ! [ -e "$2" ]; then return 0; fi
  case $(apt-get --version) in 'apt 0.'* | 'apt 1.0'*) ;; *) return 0 ;; esac
  for cf_o in "$cf_d"/*.sources.list "$cf_q"/*.sources.gpg; do
    cf_k=${cf_o##*/}
    if ! [ -e "$cf_d/${cf_k%.*}" ]; then rm -f -- "$cf_o"; fi
  done
  for cf_e in "$cf_d"/*.sources; do
    [ -e "$cf_e" ] || continue
    cf_k=$(sed -n 's/^Signed-By: //p' "$cf_e")
    if [ -n "$cf_k" ]; then
      [ -r "$cf_k" ] || cf_die "The key $cf_k of $cf_e cannot be read."
      ( cf_begin "$cf_q/${cf_e##*/}.gpg"; cf_unarmoured "$cf_k" >"$cf_t" || cf_full; cf_flush; cf_rename ) || exit
    fi
    ( cf_begin "$cf_e.list"; cf_one_line "$cf_e" >"$cf_t" || cf_full; cf_flush; cf_rename ) || exit
  done
}

# cf_key_read FILE: ends the item where apt cannot read the key of a .sources: text, which
# it takes since 1.4.
cf_key_read() {
  cf_k=$(sed -n 's/^Signed-By: //p' "$cf_root$1" 2>/dev/null)
  if [ -n "$cf_k" ] && grep -q -s '^-----BEGIN PGP' "$cf_k"; then
    case $(apt-get --version) in 'apt 1.'[123].*) cf_die "apt on this host can't read ASCII-armoured keys such as $cf_k. Use the URL of a binary key, or set key." ;; esac
  fi
}

# cf_unarmoured KEY: the key without its armour, if it has one.
cf_unarmoured() {
  if grep -q '^-----BEGIN PGP' "$1"; then
    sed -e '1,/^-----BEGIN PGP/d' "$1" | sed -e '1,/^[[:space:]]*$/d' -e '/^[=-]/,$d' | base64 -d -i
  else
    cat -- "$1"
  fi
}

# cf_one_line FILE: the lines of a .list for a .sources.
cf_one_line() {
  awk '{ k = $1; sub(/^[^ ]* */, ""); v[k] = $0 }
  END {
    gsub(/ +/, ",", v["Architectures:"])
    if (v["Architectures:"] != "") o = " arch=" v["Architectures:"]
    if (v["Trusted:"] == "yes") o = o " trusted=yes"
    if (o != "") o = " [" o " ]"
    a = split(v["Types:"], t, " "); b = split(v["URIs:"], u, " "); c = split(v["Suites:"], s, " ")
    if (v["Components:"] != "") e = " " v["Components:"]
    for (i = 1; i <= a; i++) for (j = 1; j <= b; j++) for (k = 1; k <= c; k++) print t[i] o " " u[j] " " s[k] e
  }' "$1"
}

# cf_sources: the files in which apt looks for repositories, each a line "=PATH" and its
# text with a blank before each line, then "LEDGER-"id": "PATH"," for each of them that a
# configuration made. Nothing where apt knows no key of one repository.
cf_sources() {
  command -v apt-get >/dev/null 2>&1 || return 0
  case $(apt-get --version) in 'apt 0.'* | 'apt 1.0'*) return 0 ;; esac
  cf_d=$cf_root/etc/apt/sources.list
  set --
  for cf_o in "$cf_d" "$cf_d.d"/*.list "$cf_d.d"/*.sources; do
    if [ -f "$cf_o" ] && [ -r "$cf_o" ]; then set -- "$@" "$cf_o"; fi
  done
  [ $# = 0 ] || awk 'FNR == 1 { print "=" FILENAME } { print " " $0 }' "$@"
  grep -H -s -A 1 -x -e '"kind": "repository",' -e '"kind": "file",' "$cf_root"/var/lib/clusterform/*/ledger.json | grep -F '"id": "/etc/apt/sources.list'
  return 0
}
