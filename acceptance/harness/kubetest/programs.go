//go:build acceptance

package kubetest

import (
	"path"
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
)

// No registry of the tests has the images or the packages of Kubernetes. These functions make both from the real
// programs of conda-forge and Debian.

// Older and Newer are the versions of Kubernetes that suites install.
const Older, Newer = "1.33.4", "1.34.3"

// NodePrograms returns the directory with all programs of a version.
func NodePrograms(t *testing.T, version string) (dir string) {
	t.Run("programs of "+version, func(t *testing.T) { // it ends the lock on the directory
		dir = fixture.FromConda(t, "kubernetes-node="+version, "kubernetes-server="+version, "kubernetes-client="+version)
	})
	if dir == "" {
		t.Skip("the programs of Kubernetes are missing")
	}
	return filepath.Join(dir, "bin")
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

// startCoreDNS keeps the blocks that follow the first one in the cluster's own file.
const startCoreDNS = `{ busybox cat /Corefile; busybox sed '1,/^}/d' /etc/coredns/Corefile; } >/dev/shm/Corefile
exec /coredns -conf /dev/shm/Corefile`

// PushImages puts the images that kubeadm lists for some versions, and kubectl, into REGISTRY/k8s.
func PushImages(t *testing.T, registry string, versions ...string) {
	var base v1.Layer
	var coredns []byte
	t.Run("base of the images", func(t *testing.T) {
		dir := fixture.FromConda(t, "coredns=1.8.4")
		fixture.ShellIn(t, dir, baseLayer)
		base = static.NewLayer(fixture.ReadFile(t, dir+"/base.tar"), types.DockerUncompressedLayer)
		coredns = fixture.ReadFile(t, dir+"/bin/coredns")
	})
	if base == nil {
		t.FailNow()
	}
	// The contract for platforms needs a shell with the usual commands.
	tools := t.TempDir()
	fixture.ShellIn(t, tools, `mkdir -p usr/local/bin
for p in $(busybox --list); do ln -s /usr/bin/busybox "usr/local/bin/$p"; done
mkdir usr/bin && ln -s busybox usr/bin/sh && tar -cf layer.tar usr`)
	fixture.PushImage(t, registry+"/library/shell:1", v1.Config{}, base,
		static.NewLayer(fixture.ReadFile(t, tools+"/layer.tar"), types.DockerUncompressedLayer))
	for _, version := range versions {
		bin := NodePrograms(t, version)
		list := fixture.ShellIn(t, bin, `./kubeadm config images list --kubernetes-version="$1" --image-repository="$2"`,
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
				config.Entrypoint = []string{"busybox", "sh", "-c", startCoreDNS}
				layers = append(layers, fixture.LayerOf(t, map[string][]byte{"Corefile": []byte(corefile)}),
					fixture.LayerOf(t, map[string][]byte{"coredns": coredns}))
			default:
				config.Entrypoint = []string{program}
				layers = append(layers,
					fixture.LayerOf(t, map[string][]byte{"usr/local/bin/" + program: fixture.ReadFile(t, bin+"/"+program)}))
			}
			fixture.PushImage(t, image, config, layers...)
		}
	}
}
