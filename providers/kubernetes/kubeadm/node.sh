#!/bin/sh
# The operations on nodes. One of these functions is called after this text, with its arguments in variables.
# host.sh comes before it.
set -e
PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin
etc=/etc/kubernetes
# On a memory file system, for files with tokens and keys.
work=$(mktemp -d -p /run)
trap 'rm -rf "$work"' EXIT
invitation=/run/clusterform-invitation-$NODE

fail() { echo "$*" >&2; exit 1; }

# adm ends a failure with its cause, because the last line becomes the message.
adm() {
  kubeadm "$@" 2>"$work/errors" && return
  grep -v 'stack trace' "$work/errors" >&2
  grep -m 1 -o '\[ERROR .*' "$work/errors" >&2 || true
  exit 1
}

admin() { kubectl --kubeconfig=$etc/admin.conf --cache-dir=/run/clusterform/kubectl "$@"; }

etcd() {
  kubectl --kubeconfig=/dev/null --server=https://127.0.0.1:2379 --certificate-authority=$etc/pki/etcd/ca.crt \
    --client-certificate=$etc/pki/etcd/healthcheck-client.crt --client-key=$etc/pki/etcd/healthcheck-client.key \
    create --raw "/v3/$1" -f -
}

# again repeats a command for a minute: servers restart, and etcd refuses changes shortly after others.
again() {
  n=0
  until "$@"; do
    n=$((n + 1))
    [ "$n" -lt 30 ] || return 1
    sleep 2
  done
}

check_version() {
  have=$(kubeadm version -o short)
  [ "$have" = "v$VERSION" ] || fail "kubeadm has the version $have, but $VERSION is declared."
}

# copy_rewritten copies files of kubeadm into a directory, except those that a second one has with the same content.
copy_rewritten() {
  mkdir -p "$1"
  chmod 700 "$1"
  for path in $(rewritten); do
    [ ! -e "$path" ] || cmp -s "$path" "${2:-/dev/null}/${path##*/}" || cp "$path" "$1"
  done
}

write_record() {
  printf %s "$RECORD" >$etc/clusterform.new
  sync
  mv $etc/clusterform.new $etc/clusterform.json
}

# reset removes the node from its host. It doesn't talk to the cluster, which may be gone.
reset() {
  theirs >"$work/theirs"
  if started; then
    dismantle
  else
    # A joining control plane has the keys of the cluster by then.
    files | grep "^$etc/" | grep -vxFf "$work/theirs" | xargs -r rm -f
    [ -n "$(ls /var/lib/kubelet/pods 2>/dev/null)" ] || systemctl disable --now kubelet 2>/dev/null || true
  fi
  rm -f $etc/clusterform.json $etc/clusterform.joining $etc/clusterform.found $etc/clusterform.etcd \
    $etc/clusterform.renewing
  rm -rf $etc/clusterform.written
}

# dismantle ends a node that has run. kubeadm empties whole directories, so other people's files are put back. Its
# phase for etcd is skipped: that empties /var/lib/etcd, whoever has data there, and even on a worker.
dismantle() {
  mkdir -p /var/backups/kubernetes
  aside=$(mktemp -d "/var/backups/kubernetes/$(date -u +%Y-%m-%dT%H%M%SZ).XXXX")
  files | tar -cPf "$aside/files.tar" -T -
  data=$(own_etcd)
  echo "$data" >$etc/clusterform.etcd
  rm -f $etc/admin.conf
  failed=
  (adm reset --force --skip-phases=remove-etcd-member --cri-socket=unix:///run/containerd/containerd.sock) || failed=1
  [ ! -s "$work/theirs" ] || tar -xpPf "$aside/files.tar" -T "$work/theirs"
  [ -z "$failed" ] || exit 1
  systemctl disable --now kubelet 2>/dev/null || true
  [ -z "$data" ] || for path in "$data"/member "$data"/member.*; do
    [ ! -e "$path" ] || mv "$path" "$aside"
  done
  echo "the files of the node are in $aside"
  if [ -d /var/lib/cni/networks/pods ]; then
    ip link delete cni0 2>/dev/null || true
    rm -r /var/lib/cni/networks/pods
  fi
  ip route flush proto 108
  # Mesos and Podman also have chains that begin with CNI-.
  iptables-save >"$work/rules"
  grep -vF -e KUBE- -e 'name: \"pods\"' "$work/rules" | iptables-restore
}

# begin undoes an earlier attempt. The mark tells the next run that what it finds is unfinished.
begin() {
  cat >"$work/input"
  check_version
  if [ -e $etc/clusterform.joining ] || [ -e $etc/clusterform.json ]; then reset; fi
  mkdir -p $etc/pki
  files >$etc/clusterform.found
  : >$etc/clusterform.joining
  systemctl daemon-reload
  systemctl enable --quiet kubelet
}

finish() {
  copy_rewritten $etc/clusterform.written
  write_record
  rm $etc/clusterform.joining
}

create() {
  begin
  adm init --config="$work/input" --skip-token-print --skip-phases=show-join-command
  finish
}

# join reads the keys that control planes share from the first line, and kubeadm's configuration from the others.
join() {
  begin
  sed 1d "$work/input" >"$work/config"
  if [ "$ROLE" != worker ]; then sed 1q "$work/input" | base64 -d | tar -C $etc/pki -x --backup=numbered; fi
  adm join --config="$work/config"
  finish
}

# invite leaves a token for a node, and for a control plane also the shared keys.
invite() {
  umask 077
  again kubeadm token create --kubeconfig=$etc/admin.conf --ttl=20m --description="for-$NODE" --print-join-command \
    >"$invitation"
  if [ "$ROLE" != worker ]; then
    tar -C $etc/pki -cf "$work/keys" ca.crt ca.key sa.key sa.pub front-proxy-ca.crt front-proxy-ca.key \
      etcd/ca.crt etcd/ca.key
    base64 -w 0 "$work/keys" >>"$invitation"
  fi
}

revoke() {
  rm -f "$invitation"
  again delete_tokens
}

# delete_tokens lists them on each try: a deletion that timed out may have succeeded.
delete_tokens() {
  kubeadm token list --kubeconfig=$etc/admin.conf >"$work/tokens" || return 1
  # The part before the dot is public.
  awk -v note="for-$NODE" '$5 == note { print substr($1, 1, 6) }' "$work/tokens" | while read -r id; do
    kubeadm token delete --kubeconfig=$etc/admin.conf "$id" || exit 1
  done
}

# save writes a snapshot of etcd into a file. A snapshot ends with the digest of the rest.
save() {
  echo '{}' | etcd maintenance/snapshot | sed -n 's/.*"blob":"\([^"]*\)".*/\1/p' | base64 -d >"$1"
  [ "$(head -c -32 "$1" | sha256sum | cut -c 1-64)" = "$(tail -c 32 "$1" | od -An -v -tx1 | tr -d ' \n')" ] ||
    fail "The snapshot of etcd is incomplete. Check the space in $(dirname "$1")."
}

# snapshot saves etcd, and keeps the last five copies. Other programs may save theirs in the same directory.
snapshot() {
  umask 077
  dir=/var/backups/etcd
  mkdir -p $dir
  save $dir/clusterform.new
  file=$dir/$(date -u +%Y-%m-%dT%H%M%SZ).clusterform.db
  mv $dir/clusterform.new "$file"
  echo "saved $file"
  find $dir -maxdepth 1 -name '*Z.clusterform.db' | sort -r | tail -n +6 | xargs -r rm
}

drop_member() {
  echo '{}' | etcd cluster/member/list >"$work/members" || return
  id=$(tr '{' '\n' <"$work/members" | grep -F -e "\"name\":\"$NODE\"" -e "\"https://$ADDRESS:2380\"" |
    sed -n '1s/.*"ID":"\([0-9]*\)".*/\1/p')
  [ -z "$id" ] || echo "{\"ID\":\"$id\"}" | etcd cluster/member/remove >/dev/null
}

remove_member() { again drop_member; }

delete_node() { again admin delete node "$NODE" --ignore-not-found; }

# drain first restarts the Deployments that run only on this node, so that their new pods serve before the old ones end.
drain() {
  found=$(again admin get node "$NODE" --ignore-not-found -o 'jsonpath={.metadata.name} {.spec.unschedulable}')
  case $found in
  '') return ;;
  *' true') ;;
  *) again admin patch node "$NODE" \
    -p '{"metadata":{"annotations":{"clusterform.cordoned":"true"}},"spec":{"unschedulable":true}}' ;;
  esac
  for one in $RESTART; do
    again admin rollout restart -n "${one%/*}" "deployment/${one#*/}"
  done
  for one in $RESTART; do
    admin rollout status --timeout="$TIMEOUT" -n "${one%/*}" "deployment/${one#*/}" || [ -n "$FLAGS" ] ||
      fail "The Deployment $one didn't start on another node in $TIMEOUT. Look at its pods, or set allow_kills."
  done
  # shellcheck disable=SC2086 # a list of flags
  admin drain "$NODE" --ignore-daemonsets --delete-emptydir-data --skip-wait-for-delete-timeout=120 \
    --timeout="$TIMEOUT" $FLAGS
}

uncordon() {
  marked=$(again admin get node "$NODE" -o 'jsonpath={.metadata.annotations.clusterform\.cordoned}')
  [ -z "$marked" ] || again admin patch node "$NODE" \
    -p '{"metadata":{"annotations":{"clusterform.cordoned":null}},"spec":{"unschedulable":null}}'
}

label() {
  again admin patch node "$NODE" -p "$LABELS"
  [ -z "$TAINT" ] || again admin taint node "$NODE" --overwrite "$TAINT"
}

# publish stores the settings in the cluster, from where kubeadm takes them on each node.
publish() {
  cat >"$work/config"
  check_version
  adm init phase upload-config all --config="$work/config"
  if [ -n "$NEW_NAMES" ]; then # kubeadm keeps an existing certificate; the server notices the new one
    sed "s|^  \"kind\": \"ClusterConfiguration\",|&\"certificatesDir\": \"$work\",|" "$work/config" >"$work/beside"
    cp $etc/pki/ca.crt $etc/pki/ca.key "$work"
    adm init phase certs apiserver --config="$work/beside"
    cp "$work/apiserver.crt" "$work/apiserver.key" $etc/pki
  fi
}

# upgrade also notes what a failed attempt has written, so that the next one doesn't take it for an edit.
upgrade() {
  check_version
  copy_rewritten "$work/before"
  attempts=0
  # shellcheck disable=SC2086 # a subcommand with its flags
  until (adm upgrade $HOW --ignore-preflight-errors="$IGNORE"); do
    attempts=$((attempts + 1))
    # kubeadm asks a busy server only once for its settings, and has changed nothing by then.
    [ "$attempts" -ge 4 ] || ! grep -q 'failed to get config map' "$work/errors" || continue
    copy_rewritten $etc/clusterform.written "$work/before"
    exit 1
  done
  copy_rewritten $etc/clusterform.written
  write_record
}

stopped() { ! ctr -n k8s.io tasks ls | grep -q "^$1 .* RUNNING"; }

# end stops programs of the control plane. A running kubelet starts them again.
end() {
  for name; do
    for id in $(ctr -n k8s.io containers ls -q "labels.\"io.kubernetes.container.name\"==$name,$in_system"); do
      # ctr fails if the program has just ended by itself. The API server does so after a minute.
      stopped "$id" || ctr -n k8s.io tasks kill "$id" || :
      again stopped "$id" || ctr -n k8s.io tasks kill -s KILL "$id" || again stopped "$id"
    done
  done
}
in_system='labels."io.kubernetes.pod.namespace"==kube-system'

# renew ends the programs that read their certificates only when they start. The new certificates don't show
# whether that has happened, so a file marks the renewal as unfinished.
renew() {
  cat >"$work/config"
  : >$etc/clusterform.renewing
  adm certs renew all --config="$work/config"
  end kube-controller-manager kube-scheduler kube-apiserver
  rm $etc/clusterform.renewing
}

# copy_data fills the directories of a backup. It leaves out the certificates that name this host.
copy_data() {
  save "$PWD/member/snapshot.db"
  sed -n 's/^  "version": "\([0-9]*\.[0-9]*\).*/\1/p' $etc/clusterform.json >member/version
  cp -RLp $etc/pki/. pki
  for name in apiserver apiserver-etcd-client apiserver-kubelet-client front-proxy-client etcd/server etcd/peer \
    etcd/healthcheck-client; do
    rm -f pki/$name.crt pki/$name.key
  done
}

check_copy() {
  have=$(cat "${member:?}/version")
  [ "$have" = "$MINOR" ] ||
    fail "The backup is of Kubernetes $have, but $MINOR is declared. Restore it with its own minor version."
}

stop_plane() {
  [ ! -e $etc/manifests/etcd.yaml ] || end kube-controller-manager kube-scheduler kube-apiserver etcd
}

# revive makes a control plane from the copy in $DIR. It needs no other node. The token gives etcd a new identity, so
# that it rejects former members. The higher revision makes clients drop what they have cached.
revive() {
  cat >"$work/config"
  check_version
  image=$(kubeadm config images list --config="$work/config" | grep '/etcd:')
  ctr -n k8s.io images ls -q | grep -qxF "$image" || adm config images pull --config="$work/config"
  ctr -n k8s.io run --rm --mount "type=bind,src=$DIR,dst=/copy,options=rbind:rw" "$image" "restore-$RUN" \
    etcdutl snapshot restore /copy/snapshot.db --data-dir=/copy/new --name="$NODE" --initial-cluster="$PEERS" \
    --initial-advertise-peer-urls="https://$ADDRESS:2380" --initial-cluster-token="$RUN" \
    --bump-revision="$BUMP" --mark-compacted
  mv "$DIR"/new/member/* "$DIR"
  rm -r "$DIR/new" "$DIR/snapshot.db" "$DIR/version"
  chmod 700 "$DIR/.."
  rm -f $etc/admin.conf $etc/super-admin.conf $etc/controller-manager.conf $etc/scheduler.conf $etc/kubelet.conf \
    /var/lib/kubelet/pki/kubelet-client-*.pem $etc/clusterform.joining
  write_record
  systemctl daemon-reload
  systemctl enable --quiet kubelet
  for phase in 'certs all' 'kubeconfig all' 'etcd local' 'control-plane all' kubelet-start; do
    # shellcheck disable=SC2086 # a phase with its part
    adm init phase $phase --config="$work/config"
  done
  copy_rewritten $etc/clusterform.written
}

# settle does the rest of kubeadm init, which needs a running cluster.
settle() {
  cat >"$work/config"
  again admin get node "$NODE"
  for phase in mark-control-plane 'upload-config all' 'kubelet-finalize all'; do
    # shellcheck disable=SC2086 # a phase with its part
    again kubeadm init phase $phase --config="$work/config"
  done
}
