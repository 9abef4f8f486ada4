//go:build acceptance

package acceptance

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// No registry of the tests has the images or the packages of Kubernetes. These functions make both from the real
// programs of conda-forge and Debian.

const olderKubernetes, newerKubernetes = "1.33.4", "1.34.3"

// nodePrograms returns the directory with all programs of a version.
func nodePrograms(t *testing.T, version string) (dir string) {
	t.Run("programs of "+version, func(t *testing.T) { // it ends the lock on the directory
		dir = fromConda(t, "kubernetes-node="+version, "kubernetes-server="+version, "kubernetes-client="+version)
	})
	if dir == "" {
		t.Skip("the programs of Kubernetes are missing")
	}
	return filepath.Join(dir, "bin")
}

func shellIn(t *testing.T, dir, script string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
	var errs bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %s%s", err, out, errs.Bytes())
	}
	return string(out)
}

func contentOf(t *testing.T, file string) []byte {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// baseLayer has etcd from Debian 13, because that of conda-forge is too old for kubeadm, and the tools of kube-proxy.
const baseLayer = `[ ! -e base.tar ] || exit 0
archive=$(apt-get indextargets --format '$(REPO_URI)' | grep -m 1 '/debian/*$')
rm -rf root
mmdebstrap --quiet --variant=extract --include=base-files,busybox,etcd-server,iptables trixie root "$archive"
for p in iptables iptables-save iptables-restore; do ln -s xtables-nft-multi root/usr/sbin/$p; done
rm -rf root/usr/share root/var/cache root/var/lib/apt
tar -C root -cf new.tar . && mv new.tar base.tar && rm -rf root`

// corefile replaces that of kubeadm, which is too new for the CoreDNS of conda-forge and forwards queries.
const corefile = ".:53 {\n errors\n health\n ready\n kubernetes cluster.local\n}\n"

func layerOf(t *testing.T, files map[string][]byte) v1.Layer {
	var all bytes.Buffer
	w := tar.NewWriter(&all)
	for name, content := range files {
		err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(content))})
		if _, failed := w.Write(content); errors.Join(err, failed, w.Flush()) != nil {
			t.Fatal(err, failed)
		}
	}
	return static.NewLayer(all.Bytes(), types.DockerUncompressedLayer)
}

// pushKubernetes puts the images that kubeadm lists for some versions, and kubectl, into REGISTRY/k8s.
func pushKubernetes(t *testing.T, registry string, versions ...string) {
	var base v1.Layer
	var coredns []byte
	t.Run("base of the images", func(t *testing.T) {
		dir := fromConda(t, "coredns=1.8.4")
		shellIn(t, dir, baseLayer)
		base = static.NewLayer(contentOf(t, dir+"/base.tar"), types.DockerUncompressedLayer)
		coredns = contentOf(t, dir+"/bin/coredns")
	})
	if base == nil {
		t.FailNow()
	}
	// The contract for platforms needs a shell with the usual commands.
	tools := t.TempDir()
	shellIn(t, tools, `mkdir -p usr/local/bin
for p in $(busybox --list); do ln -s /usr/bin/busybox "usr/local/bin/$p"; done
mkdir usr/bin && ln -s busybox usr/bin/sh && tar -cf layer.tar usr`)
	pushImage(t, registry+"/library/shell:1", v1.Config{}, base,
		static.NewLayer(contentOf(t, tools+"/layer.tar"), types.DockerUncompressedLayer))
	for _, version := range versions {
		bin := nodePrograms(t, version)
		list := shellIn(t, bin, `./kubeadm config images list --kubernetes-version="$1" --image-repository="$2"`,
			version, registry+"/k8s")
		for image := range strings.FieldsSeq(list + registry + "/k8s/kubectl:v" + version) {
			config, layers := v1.Config{Env: []string{"PATH=/usr/local/bin:/usr/bin:/usr/sbin"}}, []v1.Layer{base}
			switch program, _, _ := strings.Cut(path.Base(image), ":"); program {
			case "etcd":
				image = registry + "/k8s/etcd:3.5.16-0"
			case "pause": // an upgrade runs it with an argument, and expects its end
				config.Entrypoint = []string{"busybox", "sh", "-c",
					"[ $# = 0 ] || exit 0; trap exit TERM; busybox sleep 9999999 & wait", "pause"}
			case "coredns":
				config.Entrypoint = []string{"busybox", "sh", "-c", "exec /coredns -conf /Corefile"}
				layers = append(layers, layerOf(t, map[string][]byte{"Corefile": []byte(corefile)}),
					layerOf(t, map[string][]byte{"coredns": coredns}))
			default:
				config.Entrypoint = []string{program}
				layers = append(layers,
					layerOf(t, map[string][]byte{"usr/local/bin/" + program: contentOf(t, bin+"/"+program)}))
			}
			pushImage(t, image, config, layers...)
		}
	}
}

func pushImage(t *testing.T, reference string, config v1.Config, layers ...v1.Layer) {
	ref, invalid := name.ParseReference(reference, name.Insecure)
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: "linux", Architecture: runtime.GOARCH,
		RootFS: v1.RootFS{Type: "layers"}, Config: config})
	if err = errors.Join(err, invalid); err == nil {
		image, err = mutate.AppendLayers(image, layers...)
	}
	if err == nil {
		err = remote.Write(ref, image)
	}
	if err != nil {
		t.Fatal(err)
	}
}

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
		shellIn(t, dir, kubernetesDebs, nodePrograms(t, version), version)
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

// nodeSettings are the lines of a kubernetes block for lab hosts, which share two processors, a disk and a kernel.
// They use the locals registry, names and max_pods.
const nodeSettings = `
  image_repository = "${local.registry}/k8s"
  service_subnet   = "10.245.0.0/24"

  containerd {
    insecure_registries = [local.registry]
    cri                 = { restrict_oom_score_adj = true }
  }

  kubeadm {
    ignore_preflight = ["NumCPU", "SystemVerification", "CreateJob"]
    kube_proxy       = { conntrack = { maxPerCore = 0, tcpEstablishedTimeout = "0s", tcpCloseWaitTimeout = "0s" } }
    kubelet = {
      maxPods                     = local.max_pods
      evictionHard                = { "memory.available" = "10Mi" }
      imageGCHighThresholdPercent = 100
    }
    cluster = {
      apiServer = { certSANs = local.names }
      etcd      = { local = { imageTag = "3.5.16-0" } }
    }
  }
`

func nodeLocals(registry string) string {
	return fmt.Sprintf("locals {\n  registry = %q\n  names = []\n  max_pods = 110\n}\n", registry)
}
