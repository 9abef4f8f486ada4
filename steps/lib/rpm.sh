# cf_install_rpm {NAME VERSION FILE}...: see cf_install. Packages of this family do
# not start services by themselves.
cf_install_rpm() {
  cf_l=$(
    while [ $# -gt 0 ]; do
      [ -z "$1" ] || rpm -qc -- "$1" 2>/dev/null
      shift 3
    done
  )
  cf_keeping_settings "$cf_l" cf_transaction_rpm "$@"
}

# cf_keeping_settings FILES COMMAND...: runs a transaction, and ends with its status. Rpm replaces
# configuration files that were changed or removed by the packaged ones unless they are marked
# noreplace: afterwards they are as they were. FILES lists them, one in each line.
cf_keeping_settings() {
  cf_spare before
  cf_l=$(
    printf '%s\n' "$1" | while IFS= read -r cf_o; do
      case $cf_o in /*) [ -e "$cf_root$cf_o" ] || [ -L "$cf_root$cf_o" ] || printf '%s\n' "$cf_root$cf_o" ;; esac
    done
  )
  shift
  ( "$@" )
  cf_k=$?
  [ -z "$cf_l" ] || printf '%s\n' "$cf_l" | while IFS= read -r cf_o; do rm -f -- "$cf_o"; done
  find "$cf_root/etc" -xdev -type f -name '*.rpmsave' -cnewer "$cf_state/transaction" | while IFS= read -r cf_o; do
    # It is new to a service that was restarted meanwhile.
    mv -f -- "$cf_o" "${cf_o%.rpmsave}" && touch -- "${cf_o%.rpmsave}"
  done
  cf_spare '*.rpmnew'
  exit "$cf_k"
}

# cf_transaction_rpm {NAME VERSION FILE}...
cf_transaction_rpm() {
  cf_n= cf_k=1
  while [ "$cf_k" -le $# ]; do
    eval "cf_b=\${$((cf_k + 1))} cf_c=\${$((cf_k + 2))}"
    if [ -n "$cf_c" ]; then
      # Yum takes a file of the version that is there for a mistake, dnf for done.
      if cf_has_rpm "$(cf_rpm_of "$cf_c")"; then rpm -U --replacepkgs -- "$cf_c" || exit
      else cf_n="$cf_n \"\${$((cf_k + 2))}\""
      fi
    elif [ -n "$cf_b" ]; then cf_n="$cf_n \"\${$cf_k}-\${$((cf_k + 1))}\""
    else cf_n="$cf_n \"\${$cf_k}\""
    fi
    cf_k=$((cf_k + 3))
  done
  cf_w=
  if [ "$cf_i" = dnf ]; then cf_w=--setopt=install_weak_deps=False; fi
  cf_k=0
  [ -z "$cf_n" ] || eval "$cf_i -y $cf_w install $cf_n" || {
    cf_k=$?
    if [ "$cf_rf" = 1 ]; then
      cf_k=0
      "$cf_i" -y -q clean expire-cache
      eval "$cf_i -y $cf_w install $cf_n" || cf_k=$?
    fi
  }
  # Yum succeeds when one of several is unknown, and when a newer one is there; but not
  # when that is newer than a file.
  while [ $# -gt 0 ]; do
    if [ -n "$3" ]; then
      cf_o=$(cf_rpm_of "$3") cf_a=$3
    else
      [ "$cf_k" = 0 ] || exit "$cf_k"
      cf_o=$1 cf_a=$1
      if [ -n "$2" ]; then cf_o=$1-${2#*:} cf_a=$1-$2; fi
    fi
    if ! cf_has_rpm "$cf_o"; then
      if [ "$cf_dg" = 1 ]; then "$cf_i" -y downgrade "$cf_a" || exit; fi
      cf_has_rpm "$cf_o" || { [ "$cf_k" = 0 ] || exit "$cf_k"; cf_die "$cf_o is not installed after the transaction."; }
    fi
    shift 3
  done
}

# cf_rpm_of FILE: name, version and release of the package in it.
cf_rpm_of() { rpm -qp --qf '%{NAME}-%{VERSION}-%{RELEASE}' -- "$1" 2>/dev/null; }

# cf_has_rpm WHAT: whether a package of that name, or what provides it, is installed.
cf_has_rpm() { [ -n "$1" ] && { rpm -q --quiet -- "$1" || rpm -q --quiet --whatprovides "$1"; }; }

# cf_needing NAME...: of what yum would remove with these because it needs them, directly or
# through others, what somebody asked for; what this configuration installed itself does not
# count.
cf_needing() {
  cf_l= cf_d=
  # Rpm names the direct ones only: those go as well, and it is asked again.
  # shellcheck disable=SC2086 # a list of packages
  while cf_x=$(rpm -e --test -- "$@" $cf_d 2>&1 | sed -n 's/.* is needed by (installed) //p' | sort -u) && [ -n "$cf_x" ]; do
    cf_k=$cf_d
    for cf_o in $cf_x; do
      case " $cf_d " in *" $cf_o "*) ;; *) cf_d="$cf_d $cf_o" ;; esac
    done
    [ "$cf_d" != "$cf_k" ] || break
  done
  for cf_o in $cf_d; do
    cf_q=${cf_o%-*} cf_q=${cf_q%-*}
    cf_ours "$cf_q" || cf_brought "$cf_o" "$cf_q" || printf ' %s' "$cf_q"
  done
}

# cf_brought NAME-VERSION-RELEASE.ARCH NAME: whether the package came with another one.
cf_brought() {
  if [ "$cf_i" = yum ]; then
    grep -q -s '^dep' "$cf_root"/var/lib/yum/yumdb/?/*-"${1%.*}"[.-]"${1##*.}/reason"
  else
    [ -n "$cf_l" ] || cf_l=$(dnf -q -C repoquery --userinstalled --qf '%{name}\n' 2>/dev/null)
    ! printf '%s\n' "$cf_l" | grep -q -x -F -e "$2"
  fi
}
