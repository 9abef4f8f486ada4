//go:build acceptance

package kubernetes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// withManifest returns a configuration that applies objects.yaml, and kubectl for its namespace.
func (c controlPlane) withManifest(t *testing.T, name, objects string) (harness.Dir, func(...string) string) {
	d := c.configuration(t, name, "admin", `
manifest "all" {
  cluster = kubernetes.main
  content = file("objects.yaml")
  timeout = "5m"
}`)
	suite.Write(t, d, "objects.yaml", objects)
	return d, func(args ...string) string { return c.kubectl(t, append(args, "-n", name)...) }
}

// Without nodes, a Job with a deadline fails, and one without completions is complete.
const jobsYAML = `---
{apiVersion: batch/v1, kind: Job, metadata: {name: migrate}, spec: {activeDeadlineSeconds: 1,
 ttlSecondsAfterFinished: 0, template: {spec: {restartPolicy: Never, containers: [{name: c, image: "migrate:1"}]}}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: once}, spec: {completions: 0, ttlSecondsAfterFinished: 0,
 template: {spec: {restartPolicy: Never, containers: [{name: c, image: "once:1"}]}}}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: aggregated}, rules: [], aggregationRule:
 {clusterRoleSelectors: [{matchLabels: {rbac.authorization.k8s.io/aggregate-to-view: "true"}}]}}
`

func kubernetesJobs(t *testing.T, c controlPlane) {
	d, kubectl := c.withManifest(t, "jobs", jobsYAML)
	first := suite.Must(t, d, 1, "apply", "-auto-approve")
	suite.Want(t, first.Stdout+first.Stderr, `migrate.*the\s+Job\s+has\s+failed`, `2 added`)
	suite.Want(t, suite.Must(t, d, 2, "plan", "-detailed-exitcode").Stdout, `so it runs again`, `1 to add`)
	suite.Rewrite(t, d, "objects.yaml", "activeDeadlineSeconds: 1", "completions: 0", "migrate:1", "migrate:2")
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve").Stdout, `-/\+.*migrate`)
	suite.Eventually(t, "the Jobs to expire", func() bool { return kubectl("get", "jobs", "-o=name") == "" })
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Must(t, d, 0, "status")
	suite.Want(t, kubectl("get", "clusterrole/aggregated", "-o=jsonpath={.rules}"), `pods`)
	suite.Rewrite(t, d, "objects.yaml", "once:1", "once:2")
	suite.Want(t, suite.Must(t, d, 2, "plan", "-detailed-exitcode").Stdout, `once:2`, `1 to add`)
}

const shopYAML = `---
{apiVersion: v1, kind: ConfigMap, metadata: {name: conf}, data: {mode: old}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 0
  selector: {matchLabels: {tier: web}}
  template:
    metadata: {labels: {tier: web}}
    spec: {containers: [{name: c, image: "shop:1", env: [{name: DEBUG, value: "1"}]}]}
`

func kubernetesTakeover(t *testing.T, c controlPlane) {
	d, kubectl := c.withManifest(t, "takeover", shopYAML)
	if out, err := c.try(t, shopYAML, "apply", "-n=takeover", "-f=-"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	kubectl("set", "env", "deployment/shop", "BY_HAND=1")
	show := func(paths string) string {
		return kubectl("get", "configmap/conf", "deployment/shop", "-o=jsonpath="+paths)
	}

	suite.Rewrite(t, d, "objects.yaml", `, env: [{name: DEBUG, value: "1"}]`, "")
	suite.Want(t, suite.Must(t, d, 7, "apply", "-auto-approve").Stderr, `drops \S+DEBUG`)
	suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=drops")
	suite.Want(t, show("{..env[*].name}"), `^BY_HAND$`)

	t.Log("a program that isn't an autoscaler has scaled it")
	kubectl("patch", "deployment/shop", "--subresource=scale", "--field-manager=k9s", "--type=merge",
		`-p={"spec":{"replicas":1}}`)
	suite.Want(t, suite.Must(t, d, 2, "drift").Stdout, `replicas`)

	t.Log("the strategy changes in place")
	suite.Rewrite(t, d, "objects.yaml", "replicas: 0", "replicas: 0\n  strategy: {type: Recreate}",
		`"shop:1"`, `"shop:1", envFrom: [{configMapRef: {name: env-1}}]`,
		"apiVersion: apps/v1", "{apiVersion: v1, kind: ConfigMap, metadata: {name: env-1}}\n---\napiVersion: apps/v1")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, show("{..strategy}"), `^{"type":"Recreate"}$`)

	t.Log("a failed manifest goes back")
	suite.Rewrite(t, d, "objects.yaml", "mode: old", "mode: new, more: a", "shop:1", "shop:2",
		"replicas: 0", "replicas: 1", "env-1", "env-2")
	suite.Rewrite(t, d, "main.cf.hcl", `"5m"`, `"2s"`)
	suite.Want(t, suite.Must(t, d, 1, "apply", "-auto-approve").Stderr, `The\s+change\s+was\s+rolled\s+back`)
	suite.Want(t, show("{..data} {..spec.replicas} {..containers[0].image}"), `^{"mode":"old"} 0 shop:1$`)
	kubectl("get", "configmap/env-1")
	suite.Rewrite(t, d, "main.cf.hcl", `"2s"`, `"5m"`)
	suite.Rewrite(t, d, "objects.yaml", "replicas: 1", "replicas: 0")

	t.Log("a selector changes by a replacement")
	suite.Rewrite(t, d, "objects.yaml", "tier: web", "tier: front")
	suite.Want(t, suite.Must(t, d, 7, "apply", "-auto-approve").Stdout, `can't change its spec.selector`,
		`drops \S+BY_HAND`)
	suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=takeover,drops")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
}

// kubernetesSecondSide expects that a proxy doesn't begin to serve the host of an Ingress with a login.
func kubernetesSecondSide(t *testing.T, c controlPlane) {
	d, _ := c.withManifest(t, "sides", `---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: site, annotations: {a.io/auth-url: sso}},
 spec: {rules: [{host: site.test, http: {paths: [{path: /, pathType: Prefix,
 backend: {service: {name: site, port: {number: 80}}}}]}}]}}`)
	suite.Write(t, d, "app.cf.hcl", `
app "next" {
  platform = kubernetes.main
  image    = "site:2"
  port "http" {
    route { host = "site.test" }
  }
}`)
	suite.Want(t, suite.Must(t, d, 7, "plan").Stderr, `app.next.*\s+exposes http://site.test/`)
}

// routesYAML has the fields of a Route that apps use, from route/v1 of OpenShift's API reference.
const routesYAML = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: routes.route.openshift.io}
spec:
  group: route.openshift.io
  scope: Namespaced
  names: {kind: Route, plural: routes}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          status: {type: object, x-kubernetes-preserve-unknown-fields: true}
          spec:
            type: object
            required: [to]
            properties:
              host: {type: string}
              path: {type: string, pattern: "^/"}
              to:
                type: object
                required: [kind, name]
                properties: {kind: {type: string, enum: [Service]}, name: {type: string}}
              port:
                type: object
                required: [targetPort]
                properties: {targetPort: {x-kubernetes-int-or-string: true}}
              tls:
                type: object
                required: [termination]
                properties:
                  termination: {type: string, enum: [edge, passthrough, reencrypt]}
                  insecureEdgeTerminationPolicy: {type: string, enum: [Allow, None, Redirect]}
                  externalCertificate: {type: object, properties: {name: {type: string}}}
`

const openShiftHCL = `
variable "restricted" { default = true }

app "web" {
  platform  = kubernetes.main
  image     = "web:1"
  instances = 0
  port "http" {
    route {
      host       = "web.example.com"
      https_only = true
    }
  }
  kubernetes {
    restricted   = var.restricted
    fetch        = ["https://example.com/site.tgz"]
    ingress      = true
    ingress_kind = "Route"
  }
}

job "report" {
  platform = kubernetes.main
  image    = "report:1"
  schedule { cron = "0 2 * * 5-7" }
  kubernetes { restricted = var.restricted }
}
`

const localStackHCL = `
module "aws" {
  source       = "clusterform://localstack"
  platform     = kubernetes.main
  image        = "localstack:2026.3.0"
  host         = "aws.example.com"
  ingress_kind = "Route"
  scc          = "anyuid"
}
`

const sccReviewYAML = `---
{apiVersion: authorization.k8s.io/v1, kind: SubjectAccessReview, spec: {
 user: "system:serviceaccount:localstack:localstack",
 resourceAttributes: {verb: use, group: security.openshift.io, resource: securitycontextconstraints, name: %s,
 namespace: localstack}}}`

// kubernetesOpenShift has Pod Security and a definition of Routes, but no router, and nothing that enforces an SCC.
func kubernetesOpenShift(t *testing.T, c controlPlane) {
	d := c.configuration(t, "project", "admin", openShiftHCL)
	kubectl := func(args ...string) string { return c.kubectl(t, append(args, "-n", "project")...) }
	kubectl("label", "namespace/project", "pod-security.kubernetes.io/enforce=restricted")
	suite.Want(t, suite.Must(t, d, 1, "plan").Stderr, `has\s+no\s+kind\s+Route`)
	if out, err := c.try(t, routesYAML, "create", "-f=-"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c.await(t, "get", "routes")

	suite.Want(t, suite.Must(t, d, 0, "plan", "-var=restricted=false").Stdout, `server\s+warns:\s+would\s+violate`)
	if said := suite.Must(t, d, 0, "apply", "-auto-approve").Stdout; strings.Contains(said, "warns") {
		t.Errorf("the pods aren't restricted:\n%s", said)
	}
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Want(t, kubectl("get", "route/web.http", "-o=jsonpath={.spec}"), `web.example.com`, `"Redirect"`)
	kubectl("scale", "deployment/web", "--replicas=1")
	kubectl("create", "job", "run", "--from=cronjob/report")
	suite.Eventually(t, "both pods to be admitted", func() bool {
		return len(strings.Fields(kubectl("get", "pods", "-o=name"))) == 2
	})
	verdict := func(host string) {
		kubectl("patch", "route/web.http", "--subresource=status", "--type=merge", "-p", `{"status": {"ingress": [
			{"host": "`+host+`", "conditions": [{"type": "Admitted", "status": "False", "reason": "Taken"}]}]}}`)
	}
	suite.Must(t, d, 0, "apply", "-auto-approve")
	verdict("web.example.com")
	suite.Want(t, d.Run(t.Context(), "status").Stdout, `rejects\s+the\s+Route`)
	verdict("taken.example.com")
	back := suite.Edit(t, d, "main.cf.hcl", "web.example.com", "taken.example.com")
	suite.Want(t, suite.Must(t, d, 1, "apply", "-auto-approve", "-allow=access").Stderr, `web.http:\s+Taken`)
	suite.Want(t, kubectl("get", "route/web.http", "-o=jsonpath={.spec.host}"), `^web.example.com$`)
	back()
	suite.Rewrite(t, d, "main.cf.hcl", "https_only = true", "")
	suite.Want(t, suite.Must(t, d, 7, "plan").Stderr, `exposes http://web.example.com/`)
	suite.Must(t, d, 0, "destroy", "-auto-approve")
	suite.Want(t, kubectl("get", "routes", "-o=name"), `^$`)

	t.Log("LocalStack runs as root, with its own account")
	d = c.configuration(t, "localstack", "admin", localStackHCL)
	exported := suite.Must(t, d, 0, "app", "export", "-to=kubernetes").Stdout
	if out, err := c.try(t, exported, "apply", "-f=-"); err != nil {
		t.Fatalf("the server refuses the export: %v\n%s\n%s", err, out, exported)
	}
	suite.Want(t, c.kubectl(t, "get", "-n=localstack", "route/localstack.http", "deployment/localstack",
		"-o=jsonpath={..spec.host} {..serviceAccountName}"), `^aws.example.com localstack$`)
	for scc, want := range map[string]string{"anyuid": "true", "privileged": "false"} {
		got, err := c.try(t, fmt.Sprintf(sccReviewYAML, scc), "create", "-f=-", "-o=jsonpath={.status.allowed}")
		if got != want {
			t.Errorf("the account may use %s: %s, %v", scc, got, err)
		}
	}
	suite.Must(t, d, 2, "plan", "-detailed-exitcode") // taking over the export needs no consent
}

// kubernetesRetiredVersion removes an object whose version the server no longer serves.
func kubernetesRetiredVersion(t *testing.T, c controlPlane) {
	const definition = `---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: grants.old.test},
 spec: {group: old.test, scope: Namespaced, names: {kind: Grant, plural: grants}, versions: [
  {name: v1, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}},
  {name: v2, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}`
	if out, err := c.try(t, definition, "create", "-f=-"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c.await(t, "get", "--raw=/apis/old.test/v1")
	d, kubectl := c.withManifest(t, "versions", "---\n{apiVersion: old.test/v1, kind: Grant, metadata: {name: a}}")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	kubectl("patch", "crd/grants.old.test", "--type=json", `-p=[{"op": "remove", "path": "/spec/versions/0"}]`)
	suite.Eventually(t, "the end of v1", func() bool {
		_, err := c.try(t, "", "get", "--raw=/apis/old.test/v1")
		return err != nil
	})
	suite.Must(t, d, 0, "destroy", "-auto-approve")
	suite.Want(t, c.kubectl(t, "get", "--raw=/apis/old.test/v2/grants"), `"items":\[\]`)
}
