#!/bin/sh
# These functions tell what kubeadm has made for us on a host from what others have put there. They change nothing.
etc=/etc/kubernetes
kubelet=/var/lib/kubelet

# files lists what kubeadm reset would delete, apart from the kubelet's working data. It takes tests of find.
files() {
  for path in "$etc"/*.conf $etc/manifests/ $etc/pki/ "$kubelet"/* "$kubelet"/.[!.]*; do
    case ${path#"$kubelet"/} in
    pods | pod-resources | plugins | plugins_registry | device-plugins | checkpoints | image_manager | *_state) ;;
    *) [ ! -e "$path" ] || find "$path" -xdev \( -type f -o -type l \) "$@" -print ;;
    esac
  done
}

# found lists those files that were there before our attempt. Early releases wrote no list, only the mark.
found() {
  if [ ! -e $etc/clusterform.joining ] && [ ! -e $etc/clusterform.json ]; then
    files
  elif [ -e $etc/clusterform.found ]; then
    cat $etc/clusterform.found
  elif [ ! -e $etc/clusterform.json ]; then
    files ! -cnewer $etc/clusterform.joining
  fi
}

made() { [ -e "$1" ] && ! found | grep -qxF "$1"; }

# theirs lists the files that were there before, and those that kubeadm never writes.
theirs() {
  programs='etcd|kube-(apiserver|controller-manager|scheduler)'
  keys='ca|sa|apiserver(-etcd-client|-kubelet-client)?|front-proxy-(ca|client)|etcd/(ca|server|peer|healthcheck-client)'
  {
    files | grep -vxE -e "$etc/manifests/($programs)\.yaml" -e "$etc/pki/($keys)\.(crt|key|pub)" \
      -e "$etc/((super-)?admin|(bootstrap-)?kubelet|controller-manager|scheduler)\.conf" \
      -e "$kubelet/(pki/kubelet.*|(instance-)?config\.yaml|kubeadm-flags\.env)" || true
    files | grep -xF "$(found)" || true
  } | sort -u
}

# started succeeds if our attempt got past the checks of kubeadm. The mark alone doesn't say that.
started() {
  [ -e $etc/clusterform.json ] || [ -e $etc/clusterform.etcd ] || made $kubelet/kubeadm-flags.env ||
    made $etc/manifests/etcd.yaml || made $etc/kubelet.conf
}

# own_etcd prints the data directory of our etcd, if the host has one. A reset notes it before the manifest goes.
own_etcd() {
  if made $etc/manifests/etcd.yaml; then
    sed -n 's/^ *- --data-dir=//p' $etc/manifests/etcd.yaml | tail -n 1
  elif [ -e $etc/clusterform.etcd ]; then
    cat $etc/clusterform.etcd
  fi
}

# rewritten lists the files that an upgrade or a restore writes again. $copies has them as kubeadm last left them.
copies=$etc/clusterform.written
rewritten() {
  for program in etcd kube-apiserver kube-controller-manager kube-scheduler; do
    echo $etc/manifests/$program.yaml
  done
  echo $kubelet/config.yaml
}

# expected says whether kubeadm has written one of them on this node. Only a control plane has these certificates.
expected() {
  case $1 in
  */etcd.yaml) [ -e $etc/pki/etcd/server.crt ] ;;
  */manifests/*) [ -e $etc/pki/apiserver.crt ] ;;
  esac
}

# edited lists those that somebody has changed or deleted since.
# Early releases kept no copies, but wrote the record last.
edited() {
  [ ! -e $etc/clusterform.json ] || for path in $(rewritten); do
    if [ -e "$copies/${path##*/}" ]; then
      cmp -s "$path" "$copies/${path##*/}" || echo "$path"
    elif [ -e "$path" ]; then
      find "$path" -newer $etc/clusterform.json
    elif expected "$path"; then
      echo "$path"
    fi
  done
}

# survey prints a line for each finding; see host.go. $1 is the directory that a new etcd needs, or empty.
survey() {
  own=$(own_etcd)
  [ -z "$own" ] || [ ! -e "$own/member" ] || echo "etcd $own/member"
  [ -z "$1" ] || for path in "$1"/* "$1"/.[!.]*; do
    case $path in
    "${own%/}"/member | "${own%/}"/member.* | */lost+found) ;;
    *) [ ! -e "$path" ] || echo "foreign $path" ;;
    esac
  done
  if started; then
    echo "started yes"
    return
  fi
  for path in $etc/manifests/etcd.yaml $etc/manifests/kube-apiserver.yaml $etc/kubelet.conf "$kubelet"/pods/*; do
    [ ! -e "$path" ] || echo "foreign $path"
  done
  cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk '$4 == "0A" { sub(/.*:/, "", $2); print "port", $2 }'
}
