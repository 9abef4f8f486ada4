//go:build acceptance

package kubernetes

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/kubetest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// manifestExample returns the block of the reference's example, for the cluster kubernetes.main.
func manifestExample(t *testing.T) string {
	page := fixture.ReadFile(t, suite.InProject("docs/reference/blocks/manifest.md"))
	example := regexp.MustCompile(`(?s)manifest "pods".*\n}\n`).Find(page)
	if example == nil {
		t.Fatal("the example of the reference is missing")
	}
	return strings.ReplaceAll(string(example), "kubernetes.lab", "kubernetes.main")
}

const storeVolumeHCL = `
manifest "volume" {
  cluster = kubernetes.main
  content = yamlencode({
    apiVersion = "v1", kind = "PersistentVolume", metadata = { name = "store" }
    spec = {
      storageClassName = "local", accessModes = ["ReadWriteOnce"]
      capacity = { storage = "1Gi" }, hostPath = { path = "/srv/store" }
    }
  })
}
`

const storeAppHCL = `
app "store" {
  platform   = kubernetes.main
  image      = %[1]q
  command    = "exec $MESOS_SANDBOX/start"
  instances  = 1
  env        = { VERSION = "1" }
  depends_on = [manifest.volume]

  port "http" { host = 8099 }
  health { http = "/starts" }
  volume "/data" { size = "8MiB" }

  kubernetes {
    constraints   = ["disk=ssd"]
    storage_class = "local"
    fetch         = ["%[2]s/start"]
    fetch_image   = %[1]q
    stop_grace    = "1s"
  }
}
`

const storeStart = "#!/bin/sh\necho $VERSION >>/data/starts\nexec httpd -f -p $PORT_HTTP -h /data\n"

// runPods runs and removes the reference's manifest, and an app with a volume, a download, a constraint and a host
// port. Only the node w1 has the label disk=ssd.
func runPods(l *kubetest.Cluster) {
	t, shell := l.T, l.Registry+"/library/shell:1"
	files := fixture.ServeDir(t, l.S, suite.NewDir(t, map[string]string{"start": storeStart}).Path)
	suite.Write(t, l.Dir, "store.cf.hcl", fmt.Sprintf(storeAppHCL, shell, files))
	suite.Write(t, l.Dir, "pods.cf.hcl", storeVolumeHCL+strings.NewReplacer("registry.k8s.io", l.Registry+"/k8s",
		"nginx:1.30", shell+"\n          command: [httpd, -f, -h, /usr/share/nginx/html]",
		"busybox:1.37", shell).Replace(manifestExample(t)))
	l.Apply()
	suite.Rewrite(t, l.Dir, "store.cf.hcl", `VERSION = "1"`, `VERSION = "2"`)
	l.Apply()
	suite.Want(t, suite.On(t, l.S, "k1", "curl -fsS "+suite.Address(t, l.S, "w1")+":8099/starts"), "^1\n2\n$")
	l.Kubectl("k1", "wait pod/two-containers --for=condition=Ready --timeout=3m")
	suite.Want(t, l.Kubectl("k1", "exec two-containers -c writer -- wget -qO- 127.0.0.1"), `\d\d:\d\d:\d\d`)
	l.Kubectl("k1", "wait pod/list-pods --for=jsonpath={.status.phase}=Succeeded --timeout=3m")
	suite.Want(t, l.Kubectl("k1", "logs list-pods"), `list-pods +\d/1`)

	suite.Write(t, l.Dir, "store.cf.hcl", "")
	l.Apply()
	suite.Want(t, l.Kubectl("k1", "delete pvc --all"), "store-0")
	suite.Write(t, l.Dir, "pods.cf.hcl", "")
	l.Apply()
}
