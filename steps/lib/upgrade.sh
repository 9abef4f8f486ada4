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
  cf_spare before
  case $cf_i in
  apt) cf_apt_ready; cf_apt "$@" upgrade ;;
  dnf | yum) "$cf_i" -y "$@" update ;;
  *) cf_die "This host has no supported package manager: apt, dnf or yum." ;;
  esac
  cf_k=$?
  cf_spare '*.dpkg-dist' '*.ucf-dist' '*.rpmnew'
  return "$cf_k"
}
