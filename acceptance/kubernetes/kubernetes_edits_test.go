//go:build acceptance

package kubernetes

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

const editsHCL = `
manifest "all" {
  cluster = kubernetes.main
  wait    = false
  content = <<-END
    ---
    {apiVersion: v1, kind: Secret, metadata: {name: key}, stringData: {pem: ""}}
    ---
    {apiVersion: v1, kind: Service, metadata: {name: queue}, spec: {ports: [{port: 1}]}}
    ---
    {apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: team},
     roleRef: {kind: ClusterRole, name: view}, subjects: [{kind: User, name: ann}]}
    ---
    {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, spec: {replicas: 3,
     updateStrategy: {type: OnDelete}, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}},
     spec: {containers: [{name: c, image: "web:1", args: ["amqp://queue"]}]}}}}
  END
}`

// kubernetesEdits changes a manifest whose objects others use or have written to.
func kubernetesEdits(t *testing.T, c controlPlane) {
	d := c.configuration(t, "edits", "admin", editsHCL)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Rewrite(t, d, "main.cf.hcl", "replicas: 3,", "")
	suite.Rewrite(t, d, "main.cf.hcl", "web:1", "web:2")
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve").Stdout, "keep their old version")
	suite.Want(t, c.kubectl(t, "get", "-n=edits", "statefulset/web", "-o=jsonpath={.spec.replicas}"), "^3$")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	c.kubectl(t, "patch", "-n=edits", "secret/key", `-p={"stringData": {"pem": "generated"}}`)
	c.kubectl(t, "set", "subject", "-n=edits", "rolebinding/team", "--user=bob")
	suite.Rewrite(t, d, "main.cf.hcl", "name: queue", "name: broker")
	refusal := suite.Must(t, d, 7, "apply", "-auto-approve").Stderr
	for _, effect := range []string{"deletes the value in the key pem", "drops items in subjects",
		"breaks the StatefulSet edits/web"} {
		suite.Want(t, refusal, effect)
	}
	suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=data-loss,drops,in-use")
}

const growthHCL = `
app "db" {
  platform  = kubernetes.main
  image     = "db:1"
  instances = 0
  volume "/data" { size = "1GiB" }
  volume "/cache" {
    host = "/srv/first"
    data = "disposable"
  }
}`

// kubernetesGrowth grows a volume, and plays its storage driver.
func kubernetesGrowth(t *testing.T, c controlPlane) {
	d := c.configuration(t, "growth", "admin", growthHCL)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	claim := c.kubectl(t, "get", "-n=growth", "statefulset/db",
		"-o=jsonpath={.spec.volumeClaimTemplates[0].metadata.name}") + "-db-0"
	const common = "storageClassName: growth, accessModes: [ReadWriteOnce]"
	if out, err := c.try(t, `---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: growth}, provisioner: a}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: growth},
 spec: {capacity: {storage: 1Gi}, csi: {driver: a, volumeHandle: a}, `+common+`}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: `+claim+`},
 spec: {resources: {requests: {storage: 1Gi}}, `+common+`}}`, "create", "-n=growth", "-f=-"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c.await(t, "wait", "-n=growth", "pvc/"+claim, "--for=jsonpath={.status.phase}=Bound")
	suite.Rewrite(t, d, "main.cf.hcl", "1GiB", "2GiB")
	suite.Want(t, suite.Must(t, d, 1, "plan").Stderr, "allowVolumeExpansion")

	c.kubectl(t, "patch", "storageclass/growth", `-p={"allowVolumeExpansion": true}`)
	code := make(chan int, 1)
	go func() { code <- d.Run(t.Context(), "apply", "-auto-approve").Code }()
	c.await(t, "wait", "-n=growth", "pvc/"+claim, "--for=jsonpath={.spec.resources.requests.storage}=2Gi")
	c.kubectl(t, "patch", "-n=growth", "pvc/"+claim, "--subresource=status",
		`-p={"status": {"capacity": {"storage": "2Gi"}}}`)
	if got := <-code; got != 0 {
		t.Fatalf("apply ended with %d", got)
	}
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	t.Log("a disposable directory is replaced without consent")
	suite.Rewrite(t, d, "main.cf.hcl", "/srv/first", "/srv/second")
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve").Stdout, "leaves behind the data in /srv/first")
}

const databaseHCL = `
app "db" {
  platform  = kubernetes.main
  image     = "db:1"
  instances = 0
  volume "/data" { size = "1GiB" }
}`

// kubernetesClaims follows the claim of a database to another namespace, and to another configuration.
func kubernetesClaims(t *testing.T, c controlPlane) {
	d := c.configuration(t, "claims", "admin", databaseHCL)
	run := func(code int, args ...string) string {
		t.Helper()
		r := suite.Must(t, d, code, args...)
		return suite.OneLine(r.Stdout + r.Stderr)
	}
	run(0, "apply", "-auto-approve")
	c.kubectl(t, "scale", "-n=claims", "statefulset/db", "--replicas=1")
	c.await(t, "get", "-n=claims", "pod/db-0")
	c.kubectl(t, "scale", "-n=claims", "statefulset/db", "--replicas=0")
	const claim = `the PersistentVolumeClaim claims/data-\w+-db-0`

	t.Log("another namespace would start an empty database")
	c.kubectl(t, "create", "namespace", "claims-next")
	suite.Rewrite(t, d, "cluster.cf.hcl", `namespace  = "claims"`, `namespace  = "claims-next"`)
	suite.Want(t, run(7, "plan"), "leaves behind the StatefulSet claims/db", "leaves behind "+claim, "-allow=data-loss")
	run(0, "plan", "-allow=data-loss")
	suite.Rewrite(t, d, "cluster.cf.hcl", `"claims-next"`, `"claims"`)

	t.Log("the configuration that has left the claim gets it back")
	run(0, "destroy", "-auto-approve")
	suite.Want(t, run(0, "plan"), "takes over "+claim)

	t.Log("another one needs consent, and then counts as the owner")
	suite.Rewrite(t, d, "cluster.cf.hcl", `name = "claims"`, `name = "other"`)
	suite.Want(t, run(7, "plan"), "takes over "+claim, `the configuration "claims" has left`, "-allow=takeover")
	run(0, "apply", "-auto-approve", "-allow=takeover")
	run(0, "destroy", "-auto-approve")
	suite.Want(t, run(0, "plan"), `the configuration "other" has left`)
}
