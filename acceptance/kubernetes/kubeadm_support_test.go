//go:build acceptance

package kubernetes

import (
	"net"
	"net/http"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/kubetest"
)

// kubernetesDebs makes a flat repository whose packages have the names, versions and units of the official ones.
const kubernetesDebs = `bin=$1 version=$2
mkdir -p "v${version%.*}" && cd "v${version%.*}"
mkdir -p kubelet/usr/lib/systemd/system kubelet/opt/cni/bin kubeadm/usr/lib/systemd/system/kubelet.service.d
for p in bridge host-local loopback portmap; do ln -s /usr/lib/cni/$p kubelet/opt/cni/bin; done
printf '%s\n' '[Service]' 'ExecStart=/usr/bin/kubelet' Restart=always RestartSec=10 '[Install]' \
  WantedBy=multi-user.target >kubelet/usr/lib/systemd/system/kubelet.service
printf '%s\n' '[Service]' EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env ExecStart= \
  'ExecStart=/usr/bin/kubelet --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf \' \
  '--kubeconfig=/etc/kubernetes/kubelet.conf --config=/var/lib/kubelet/config.yaml $KUBELET_KUBEADM_ARGS' \
  >kubeadm/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf
for p in kubeadm kubectl kubelet; do
  mkdir -p $p/DEBIAN $p/usr/bin && cp "$bin/$p" $p/usr/bin/
  printf 'Package: %s\nVersion: %s-1.1\nArchitecture: %s\nMaintainer: nobody\nDescription: %s\n' \
    $p "$version" "$(dpkg --print-architecture)" $p >$p/DEBIAN/control
  [ $p != kubelet ] || echo 'Depends: containernetworking-plugins, iptables' >>$p/DEBIAN/control
  dpkg-deb -Znone --build $p $p.deb >/dev/null
  cat $p/DEBIAN/control
  printf 'Filename: ./%s\nSize: %s\nSHA256: %.64s\n\n' $p.deb "$(wc -c <$p.deb)" "$(sha256sum $p.deb)"
  rm -r $p
done >Packages`

// serveKubernetes serves a repository for each minor version below the URL that it returns: URL/v1.34/.
func serveKubernetes(t *testing.T, address string, versions ...string) string {
	dir := t.TempDir()
	for _, version := range versions {
		fixture.ShellIn(t, dir, kubernetesDebs, kubetest.NodePrograms(t, version), version)
	}
	l, err := net.Listen("tcp", address+":0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.FileServer(http.Dir(dir))}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return "http://" + l.Addr().String()
}
