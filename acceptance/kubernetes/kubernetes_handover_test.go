//go:build acceptance

package kubernetes

import (
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

const handoverYAML = `---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: first},
 roleRef: {kind: ClusterRole, name: view}, subjects: [{kind: ServiceAccount, name: default}]}
---
{apiVersion: v1, kind: Service, metadata: {name: first}, spec: {selector: {a: first}, ports: [{port: 80}]}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: first}, spec: {replicas: 0,
 selector: {matchLabels: {a: first}},
 template: {metadata: {labels: {a: first, tier: back}}, spec: {containers: [{name: c, image: "web:1"}]}}}}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: first},
 spec: {podSelector: {matchLabels: {a: first, tier: back}}}}
`

// kubernetesHandover renames all objects of a manifest, at first with a pod that never starts.
func kubernetesHandover(t *testing.T, c controlPlane) {
	d, kubectl := c.withManifest(t, "handover", handoverYAML)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Rewrite(t, d, "objects.yaml", "first", "second", "replicas: 0", "replicas: 1")
	suite.Rewrite(t, d, "main.cf.hcl", `"5m"`, `"2s"`)
	for range 2 {
		suite.Must(t, d, 1, "apply", "-auto-approve")
		kubectl("get", "networkpolicy,rolebinding,service,deployment", "first")
	}
	suite.Rewrite(t, d, "main.cf.hcl", `"2s"`, `"5m"`)
	suite.Rewrite(t, d, "objects.yaml", "replicas: 1", "replicas: 0")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, kubectl("get", "networkpolicy,rolebinding,service,deployment", "first", "--ignore-not-found"), `^$`)

	t.Log("a policy that keeps its name would leave the old pods uncovered")
	suite.Rewrite(t, d, "objects.yaml", "tier: back", "tier: front")
	suite.Want(t, suite.OneLine(suite.Must(t, d, 7, "plan").Stdout), "exposes the pods .* until the old pods have ended")
}

const statefulYAML = `---
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {selector: {matchLabels: {a: db}},
 template: {metadata: {labels: {a: db}}, spec: {containers: [{name: c, image: "db:1"}]}},
 volumeClaimTemplates: [{metadata: {name: rows}, spec: {` + claimSpec + `}}]}}
`

// kubernetesStatefulSet plays a kubelet that can only start the first image.
func kubernetesStatefulSet(t *testing.T, c controlPlane) {
	d, kubectl := c.withManifest(t, "stateful", statefulYAML)
	apply := func() string {
		said := make(chan string, 1)
		go func() { r := d.Run(t.Context(), "apply", "-auto-approve"); said <- r.Stdout + r.Stderr }()
		for ; len(said) == 0; time.Sleep(time.Second) { // the run has its own limit
			// It fails while there is no such pod.
			_, _ = c.try(t, "", "patch", "-n=stateful", "pod/db-0", "--subresource=status", "--type=json", `-p=[
				{"op": "test", "path": "/spec/containers/0/image", "value": "db:1"},
				{"op": "add", "path": "/status/phase", "value": "Running"},
				{"op": "add", "path": "/status/conditions", "value": [{"type": "Ready", "status": "True"}]}]`)
		}
		return <-said
	}
	suite.Want(t, apply(), "Apply complete")
	suite.Rewrite(t, d, "objects.yaml", "db:1", "db:2")
	suite.Rewrite(t, d, "main.cf.hcl", `"5m"`, `"10s"`)
	suite.Want(t, apply(), `The\s+change\s+was\s+rolled\s+back`)
	suite.Want(t, kubectl("get", "pod/db-0", "-o=jsonpath={..image}"), `^db:1$`)

	t.Log("a replacement keeps the claims as they are, and not the replicas")
	kubectl("scale", "statefulset/db", "--replicas=3")
	suite.Rewrite(t, d, "objects.yaml", "1Gi", "2Gi")
	suite.Want(t, suite.Must(t, d, 7, "plan", "-allow=in-use").Stdout, "drops the replicas", "claims rows-db-")
}

// kubernetesRemnants removes a variable that kubectl create owns too.
func kubernetesRemnants(t *testing.T, c controlPlane) {
	d, kubectl := c.withManifest(t, "remnants", shopYAML)
	if out, err := c.try(t, shopYAML, "create", "-n=remnants", "-f=-"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Rewrite(t, d, "objects.yaml", `, env: [{name: DEBUG, value: "1"}]`, "")
	suite.Want(t, suite.Must(t, d, 7, "plan").Stdout, `keeps \S+DEBUG`)
	kubectl("set", "env", "deployment/shop", "DEBUG-")
	suite.Must(t, d, 0, "apply", "-auto-approve")
}
