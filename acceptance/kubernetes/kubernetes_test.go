//go:build acceptance

package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/providertest/apptest"
	"github.com/clusterform/clusterform/steps/kube"
)

// TestAcceptanceKubernetes applies manifests, apps and jobs to a real control plane without nodes. It needs etcd,
// kubectl and the servers of Kubernetes in one directory of PATH, or micromamba to install them.
//
// With CLUSTERFORM_ACCEPTANCE_KUBERNETES="KUBECONFIG CONTEXT IMAGE", it runs all cases of apptest on that cluster
// instead. The image needs sh.
func TestAcceptanceKubernetes(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	if cluster := os.Getenv("CLUSTERFORM_ACCEPTANCE_KUBERNETES"); cluster != "" {
		var kubeconfig, context, image string
		if _, err := fmt.Sscan(cluster, &kubeconfig, &context, &image); err != nil {
			t.Fatalf("CLUSTERFORM_ACCEPTANCE_KUBERNETES must be \"KUBECONFIG CONTEXT IMAGE\": %v", err)
		}
		kubernetesContract(t, kubeconfig, context, image, false)
		return
	}
	c := newControlPlane(t)
	t.Run("all", func(t *testing.T) {
		for name, test := range map[string]func(*testing.T, controlPlane){"manifests": kubernetesManifests,
			"apps": kubernetesApps, "lock": kubernetesLock, "jobs": kubernetesJobs, "takeover": kubernetesTakeover,
			"openshift": kubernetesOpenShift, "sides": kubernetesSecondSide, "edits": kubernetesEdits,
			"growth": kubernetesGrowth, "handover": kubernetesHandover, "stateful": kubernetesStatefulSet,
			"remnants": kubernetesRemnants, "versions": kubernetesRetiredVersion, "claims": kubernetesClaims,
			"contract": func(t *testing.T, c controlPlane) {
				kubernetesContract(t, c.kubeconfig, "admin", "shell:1", true)
			},
		} {
			t.Run(name, func(t *testing.T) { t.Parallel(); test(t, c) })
		}
	})
}

// clusterLanes reaches clusters, and no host.
type clusterLanes struct{ kube.Clusters }

func (c clusterLanes) Open(_ context.Context, name string) (plan.Lane, error) {
	return c.Clusters.Open(name)
}
func (clusterLanes) Join(string, plan.MemberRef)         {}
func (clusterLanes) Shell([]string, string) (int, error) { return 0, errors.New("there is no host") }

func kubernetesContract(t *testing.T, kubeconfig, context, image string, noNodes bool) {
	apptest.Run(t, apptest.Target{Providers: all.Providers, Apps: "kubernetes.main", Jobs: "kubernetes.main",
		Config:   fmt.Sprintf("kubernetes \"main\" {\n kubeconfig = %q\n context = %q\n}\n", kubeconfig, context),
		Settings: fmt.Sprintf("image = %q\nkubernetes { stop_grace = \"1s\" }", image),
		NoHosts:  noNodes, Slow: !noNodes, Forgets: true,
		Connect: func(res *eval.Result) apptest.Hosts { return clusterLanes{kube.New(res.Desired, res.Secrets, nil)} }})
}

// configuration returns one that has its own name and namespace.
func (c controlPlane) configuration(t *testing.T, name, context, blocks string) harness.Dir {
	c.kubectl(t, "create", "namespace", name)
	return suite.NewDir(t, map[string]string{"main.cf.hcl": blocks, "cluster.cf.hcl": fmt.Sprintf(`
clusterform { name = %q }
variable "context" { default = %q }
kubernetes "main" {
  kubeconfig = %q
  context    = var.context
  namespace  = %[1]q
}`, name, context, c.kubeconfig)})
}

const manifestsHCL = `
variable "maps" { default = 2 }

manifest "maps" {
  cluster = kubernetes.main
  content = join("---\n", [for i in range(var.maps) :
    yamlencode({ apiVersion = "v1", kind = "ConfigMap", metadata = { name = "map-${i}" }, data = { a = "1" } })])
}

app "many" {
  count     = var.maps
  platform  = kubernetes.main
  image     = "many:1"
  instances = 0
}

manifest "more" {
  cluster = kubernetes.main
  content = <<-END
    {apiVersion: example.com/v1, kind: Widget, metadata: {name: one, namespace: extra}, spec: {deep: {size: 1}}}
    ---
    {apiVersion: v1, kind: Namespace, metadata: {name: extra}}
    ---
    {apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {password: sesame-manifest}}
    ---
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: widgets.example.com}
    spec:
      group: example.com
      scope: Namespaced
      names: {kind: Widget, plural: widgets}
      versions:
      - name: v1
        served: true
        storage: true
        schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: idle}
    spec:
      replicas: 0
      selector: {matchLabels: {app: idle}}
      template:
        metadata: {labels: {app: idle}}
        spec:
          containers:
          - {name: main, image: "idle:1", ports: [{containerPort: 80}], resources: {requests: {cpu: 0.5}}}
  END
}
`

func kubernetesManifests(t *testing.T, c controlPlane) {
	d := c.configuration(t, "objects", "token", manifestsHCL)
	suite.Write(t, d, "pods.cf.hcl", manifestExample(t))
	suite.Rewrite(t, d, "pods.cf.hcl", "content =", "wait = false\ncontent =") // no node runs them
	kubectl := func(args ...string) string { return c.kubectl(t, append(args, "-n", "objects")...) }
	kubectl("create", "configmap", "foreign", "--from-literal=a=1")
	kubectl("create", "configmap", "map-0", "--from-literal=a=0", "--from-literal=theirs=1")

	said := suite.Must(t, d, 0, "plan", "-out=saved.plan", "-expand").Stdout
	suite.Want(t, said, `takes\s+it\s+over`, `only\s+after\s+the\s+earlier\s+changes`)
	said += suite.Must(t, d, 0, "apply", "saved.plan").Stdout
	if err := d.Write("said.txt", said); err != nil {
		t.Fatal(err)
	}
	suite.WantNoSecretIn(t, c.token, d.Path)
	suite.WantNoSecretIn(t, "c2VzYW1lLW1hbmlmZXN0", d.Path) // the password in base64

	// An unchanged configuration needs no dry run, and as many requests for 12 objects and apps as for 2.
	requests := func(args ...string) int {
		all, dry := c.requests(t, ""), c.requests(t, "dryRun")
		if suite.Must(t, d, 0, append([]string{"plan", "-detailed-exitcode"}, args...)...); c.requests(t, "dryRun") != dry {
			t.Error("the plan of an unchanged configuration has sent a dry run")
		}
		return c.requests(t, "") - all
	}
	few := requests()
	suite.Must(t, d, 0, "apply", "-auto-approve", "-var=maps=12")
	if many := requests("-var=maps=12"); many != few {
		t.Errorf("%d requests for 12 objects and apps, and %d for 2", many, few)
	}
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, kubectl("get", "configmaps", "-o=name"), `^(configmap/(foreign|kube-root-ca.crt|map-0|map-1)\n){4}$`)

	suite.Must(t, d, 0, "plan", "-detailed-exitcode", "-var=context=certificate")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode", "-var=context=plugin")
	if log, _ := os.ReadFile(filepath.Join(c.dir, "plugin.log")); string(log) != "ran\n" {
		t.Errorf("the plugin should run once: %q", log)
	}
	for context, words := range map[string]string{"wrong": `\(401\)`, "nobody": `"nobody"\s+cannot`,
		"typo": `no\s+context`} {
		if r := d.Run(t.Context(), "plan", "-var=context="+context); r.Code == 0 ||
			strings.Contains(r.Stderr, c.token) {
			t.Errorf("context %s: %s", context, r)
		} else {
			suite.Want(t, r.Stderr, words)
		}
	}

	// Declared fields are repaired. Other fields, and the replicas of an autoscaler, stay.
	kubectl("set", "image", "deployment/idle", "main=idle:2")
	kubectl("set", "env", "deployment/idle", "THEIRS=1")
	kubectl("autoscale", "deployment/idle", "--max=2")
	kubectl("patch", "deployment/idle", "--subresource=scale", "--field-manager=autoscaler", "--type=merge",
		`-p={"spec":{"replicas":1}}`)
	kubectl("patch", "configmap/map-1", "--type=json", `-p=[{"op":"remove","path":"/data/a"}]`)
	kubectl("patch", "secret/db", `-p={"stringData":{"password":"sesame-by-hand"}}`)
	c.kubectl(t, "patch", "widget/one", "-n=extra", "--type=merge", `-p={"spec":{"deep":{"size":2}}}`)
	drift := suite.Must(t, d, 2, "drift").Stdout
	if suite.Want(t, drift, `idle:2`, `map-1`, `data\.password`, `spec\.deep\.size`); strings.Contains(drift, "replicas") {
		t.Errorf("the autoscaler's replicas count as drift:\n%s", drift)
	}
	suite.Rewrite(t, d, "main.cf.hcl", `manifest "more" {`, "manifest \"more\" {\nwait = false")
	suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=data-loss") // the password that was set by hand
	suite.Want(t, kubectl("get", "deployment/idle", "-o=jsonpath={.spec.replicas} {..image} {..env}"), `^1 idle:1 .*THEIRS`)
	requests()

	suite.Rewrite(t, d, "main.cf.hcl", "replicas: 0", "minReadySecond: 1")
	suite.Want(t, suite.Must(t, d, 1, "plan").Stderr, `minReadySecond`)
	suite.Rewrite(t, d, "main.cf.hcl", "minReadySecond: 1", "replicas: 0", "kind: Namespace, metadata: {name: extra}",
		"kind: ConfigMap, metadata: {name: extra}")
	if r := d.Run(t.Context(), "plan"); r.Code == 0 {
		t.Errorf("a namespace that is in use would be deleted: %s", r)
	} else {
		suite.Want(t, r.Stderr, `would\s+also\s+delete\s+manifest.more`)
	}
	suite.Rewrite(t, d, "main.cf.hcl", "kind: ConfigMap, metadata: {name: extra}", "kind: Namespace, metadata: {name: extra}")

	// The objects and the ledger don't depend on the names of blocks.
	const ids = "-o=jsonpath={..uid}"
	before := kubectl("get", "deployments,configmaps,pods", ids)
	suite.Rewrite(t, d, "cluster.cf.hcl", `"main"`, `"renamed"`)
	suite.Rewrite(t, d, "main.cf.hcl", "kubernetes.main", "kubernetes.renamed")
	suite.Rewrite(t, d, "pods.cf.hcl", "kubernetes.main", "kubernetes.renamed")
	if suite.Must(t, d, 0, "apply", "-auto-approve"); kubectl("get", "deployments,configmaps,pods", ids) != before {
		t.Error("a new name of the cluster's block has replaced objects")
	}
}

const kubernetesAppsHCL = `
app "web" {
  platform  = kubernetes.main
  name      = "/shop/web"
  image     = "web:1"
  command   = "exec web -port $PORT_HTTP -started $(date +%s)"
  instances = 0
  timeout   = "20s"
  cpus      = 0.25
  memory    = "256MiB"
  env       = { MODE = "no", TOKEN = sensitive("sesame-app") }

  port "http" {
    route { host = "web.example.com" }
  }
  health { http = "/health" }

  kubernetes {
    ingress     = true
    constraints = ["disk=ssd"]
    unique      = ["kubernetes.io/hostname"]
    spread      = ["topology.kubernetes.io/zone"]
    fetch       = ["https://example.com/site.tgz"]
    user        = 1000
    pod_spec    = { tolerations = [{ operator = "Exists" }] }
  }
}

app "db" {
  platform  = kubernetes.main
  image     = "db:1"
  instances = 0
  port "sql" { host = 5432 }
  health {}
  volume "/var/lib/db" { size = "1GiB" }
}

app "pair" {
  platform  = kubernetes.main
  instances = 0
  volume "/shared" {}
  container "writer" { image = "writer:1" }
  container "server" {
    image = "server:1"
    port "http" { container = 80 }
  }
}

job "backup" {
  platform = kubernetes.main
  image    = "backup:1"
  command  = ["--all"]
  schedule {
    cron       = "0 2 29 2 *"
    timezone   = "Europe/Berlin"
    concurrent = false
  }
}
`

func kubernetesApps(t *testing.T, c controlPlane) {
	d := c.configuration(t, "shop", "certificate", kubernetesAppsHCL)
	kubectl := func(args ...string) string { return c.kubectl(t, append(args, "-n", "shop")...) }
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Want(t, suite.Must(t, d, 0, "status").Stdout, `Apps +3/3`, `\nweb [^\n]*healthy`, `JOB.*backup`)
	suite.Want(t, kubectl("get", "statefulsets,ingresses,cronjobs", "-o=name"), `statefulset.apps/db`, `/shop-web`, `/backup`)

	exported := suite.Must(t, d, 0, "app", "export", "-to=kubernetes").Stdout
	if strings.Contains(exported, "sesame") || strings.Contains(exported, "clusterform") {
		t.Errorf("the export has a secret, or marks of clusterform:\n%s", exported)
	}
	const strictly = "apply --server-side --force-conflicts --dry-run=server --validate=strict " +
		"--warnings-as-errors -f -"
	if out, err := c.try(t, exported, strings.Fields(strictly)...); err != nil {
		t.Errorf("the server refuses the export: %v\n%s\n%s", err, out, exported)
	}

	suite.Rewrite(t, d, "main.cf.hcl", `"web:1"`, `"web:2"`, "instances = 0\n  timeout", "instances = 1\n  timeout")
	suite.Want(t, suite.Must(t, d, 1, "apply", "-auto-approve").Stderr, `unschedulable`, `The\s+change\s+was\s+rolled\s+back`)
	suite.Want(t, kubectl("get", "deployment/shop-web", "-o=jsonpath={.spec.replicas} {..containers[0].image}"), `^0 web:1$`)
	suite.Rewrite(t, d, "main.cf.hcl", `"web:2"`, `"web:1"`, "instances = 1\n  timeout", "instances = 0\n  timeout")

	suite.Must(t, d, 0, "apply", "-auto-approve")
	kubectl("delete", "service/shop-web")
	kubectl("set", "env", "deployment/shop-web", "MODE=by-hand")
	suite.Want(t, suite.Must(t, d, 2, "drift").Stdout, `env\.MODE`, `Service`)
	suite.Rewrite(t, d, "main.cf.hcl", `route { host = "web.example.com" }`, "", "ingress     = true", "")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, kubectl("get", "services,ingresses", "-o=name"), `^service/db\nservice/pair\nservice/shop-web\n$`)

	suite.Rewrite(t, d, "main.cf.hcl", `"1GiB"`, `"512MiB"`)
	suite.Want(t, suite.Must(t, d, 1, "plan").Stderr, `refuses\s+the\s+StatefulSet\s+db`)
	suite.Rewrite(t, d, "main.cf.hcl", `"512MiB"`, `"1GiB"`)

	suite.Must(t, d, 0, "destroy", "-auto-approve")
	const kinds = "deployments,statefulsets,services,poddisruptionbudgets,cronjobs,leases,secrets"
	suite.Want(t, kubectl("get", kinds, "-o=name"), `^(secret/[\w-]+\.versions\n)*$`)
}

// kubernetesLock expects that a second run is refused while the first lives, and takes over when it is killed.
func kubernetesLock(t *testing.T, c controlPlane) {
	d := c.configuration(t, "locks", "admin", `
variable "instances" { default = 1 }
app "stuck" {
  platform  = kubernetes.main
  image     = "stuck:1"
  instances = var.instances
}`)
	first := d.Command(t.Context(), "apply", "-auto-approve")
	if err := first.Start(); err != nil {
		t.Fatal(err)
	}
	c.await(t, "get", "deployment/stuck", "-n=locks")
	if r := d.Run(t.Context(), "apply", "-auto-approve", "-var=instances=0"); r.Code == 0 {
		t.Errorf("two runs hold the lock: %s", r)
	} else {
		suite.Want(t, r.Stderr, `Lock is held`)
	}
	_ = first.Process.Kill()
	_ = first.Wait() // it was killed
	suite.Must(t, d, 0, "apply", "-auto-approve", "-var=instances=0")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode", "-var=instances=0")
}
