//go:build acceptance

package kubernetes

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/observer"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// This file has what the histories on Kubernetes declare, what others make, and how both are observed. Histories
// share a cluster, so @ stands for a prefix of their own. The namespaces @one, @two and @shop exist from the start.

// declarable is a block, with the objects that it makes.
type declarable struct {
	text    string
	objects []string
}

func manifestOf(text string) string {
	return "cluster = kubernetes.BLOCK\nnamespace = \"@shop\"\nwait = false\ncontent = <<-END\n---\n" + text + "\nEND\n"
}

const (
	inShop    = "platform = kubernetes.BLOCK\nimage = \"x:1\"\nkubernetes { namespace = \"@shop\" }\n"
	withData  = inShop + "instances = 0\nvolume \"/data\" { size = \"SIZE\" }\n"
	claimSpec = "accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}"
)

var declarables = map[string]declarable{
	"manifest.space": {manifestOf("{apiVersion: v1, kind: Namespace, metadata: {name: @space}}"),
		[]string{"Namespace @space"}},
	"manifest.kind": {manifestOf(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
 metadata: {name: shelves.@x.example.com}, spec: {group: @x.example.com, scope: Namespaced,
 names: {kind: Shelf, plural: shelves},
 versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}`),
		[]string{"CustomResourceDefinition shelves.@x.example.com"}},
	"manifest.files": {manifestOf("{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: files}, spec: {" +
		claimSpec + "}}"), []string{"PersistentVolumeClaim @shop/files"}},
	"manifest.login": {manifestOf("{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {key: sesame}}"),
		[]string{"Secret @shop/login"}},
	"manifest.queue": {manifestOf(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: queue}, spec: {
 replicas: REPLICAS, podManagementPolicy: Parallel, selector: {matchLabels: {a: queue}},
 persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Delete},
 template: {metadata: {labels: {a: queue}}, spec: {containers: [{name: a, image: "x:1"}]}},
 volumeClaimTemplates: [{metadata: {name: log}, spec: {` + claimSpec + `}}]}}`), []string{"StatefulSet @shop/queue"}},
	"manifest.site": {manifestOf(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: SITE}, spec: {replicas: 0,
 selector: {matchLabels: {a: SITE}},
 template: {metadata: {labels: {a: SITE}}, spec: {containers: [{name: a, image: "site:1"}]}}}}`),
		[]string{"Deployment @shop/site", "Deployment @shop/www"}},
	"app.cache": {inShop + "instances = 0\nport \"http\" { container = 80 }\n",
		[]string{"Deployment @shop/cache", "Service @shop/cache"}},
	"app.db":     {withData, []string{"StatefulSet @shop/db"}},
	"app.pg":     {withData, []string{"StatefulSet @shop/pg"}},
	"job.report": {inShop, []string{"CronJob @shop/report"}},
}

// bystanders are made by kubectl. VOLUME is the name of the volume of app.db.
var bystanders = map[string]string{
	"helm": `{apiVersion: v1, kind: Service, metadata: {name: cache, labels: {app.kubernetes.io/managed-by: Helm}},
 spec: {selector: {app: theirs}, ports: [{name: theirs, port: 6379}]}}`,
	"cron": `{apiVersion: batch/v1, kind: CronJob, metadata: {name: report}, spec: {schedule: "0 0 29 2 *",
 jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: "y:1"}]}}}}}}`,
	"secret": "{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {key: theirs}}",
	"shelf":  "{apiVersion: @x.example.com/v1, kind: Shelf, metadata: {name: orders}}",
	"claim": "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: scans, namespace: @space}, spec: {" +
		claimSpec + "}}",
	"rows": "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: VOLUME-db-0}, spec: {" + claimSpec + "}}",
	"copy": `{apiVersion: v1, kind: Service, spec: {ports: [{port: 80}]}, metadata: {name: cache-copy,
 annotations: {clusterform.part-of: app, clusterform.origin: made},
 labels: {clusterform.owner: @ours, app.kubernetes.io/name: cache, app.kubernetes.io/component: app}}}`,
}

const twoBlocksHCL = `
clusterform { name = "@ours" }
kubernetes "one" {
  kubeconfig = %[1]q
  context    = "admin"
  namespace  = "@one"
}
kubernetes "two" {
  kubeconfig = %[1]q
  context    = "certificate"
  namespace  = "@two"
}
`

const neighbourHCL = `
clusterform { name = "neighbour" }
kubernetes "main" {
  kubeconfig = %q
  context    = "admin"
  namespace  = "@space"
}
app "wiki" {
  platform  = kubernetes.main
  image     = "wiki:1"
  instances = 0
}
`

type sighting struct {
	Kind     string
	Metadata struct {
		Name, Namespace, UID, DeletionTimestamp string
		OwnerReferences                         []struct{ UID string }
	}
	Data struct{ Key string }
	Spec struct {
		Replicas int
		Schedule string
		Selector any
	}
}

// sightings are objects by "Kind namespace/name", with @ for the prefix.
type sightings map[string]sighting

// observe lists the objects of a history once the controllers have nothing more to do.
func (c controlPlane) observe(t *testing.T, prefix string) (all sightings) {
	list := func(args ...string) {
		var answer struct{ Items []sighting }
		if err := json.Unmarshal([]byte(c.kubectl(t, args...)), &answer); err != nil {
			t.Fatal(err)
		}
		for _, o := range answer.Items {
			name := o.Kind + " " + strings.TrimPrefix(o.Metadata.Namespace+"/"+o.Metadata.Name, "/")
			ownRecord := strings.HasSuffix(name, prefix+"ours") || strings.Contains(name, "shop/") &&
				strings.HasSuffix(name, ".versions")
			if strings.Contains(name, prefix) && !ownRecord {
				all[strings.ReplaceAll(name, prefix, "@")] = o
			}
		}
	}
	suite.Eventually(t, "the controllers to settle", func() bool {
		all = sightings{}
		list("get", "-A", "-o=json", "namespaces,crds,statefulsets,deployments,cronjobs,services,secrets,pvc")
		if all.has(declarables["manifest.kind"].objects[0]) {
			list("get", "--raw=/apis/"+prefix+"x.example.com/v1/shelves")
		}
		return all.settled()
	})
	return all
}

func (all sightings) has(name string) bool { return all[name].Kind != "" }

const queueClaim = "PersistentVolumeClaim @shop/log-queue-"

func (all sightings) settled() bool {
	for _, o := range all {
		if o.Metadata.DeletionTimestamp != "" {
			return false
		}
	}
	for n := range 2 {
		owned := len(all[fmt.Sprint(queueClaim, n)].Metadata.OwnerReferences) > 0
		if owned != (n < all["StatefulSet @shop/queue"].Spec.Replicas) {
			return false
		}
	}
	return true
}

// declarerOf returns the block that can make an object, "" for none.
func declarerOf(name string) string {
	for block, d := range declarables {
		if slices.Contains(d.objects, name) {
			return block
		}
	}
	return ""
}

func (o sighting) fields() map[string]string {
	return map[string]string{"uid": o.Metadata.UID, "data.key": o.Data.Key, "schedule": o.Spec.Schedule,
		"selector": fmt.Sprint(o.Spec.Selector), "replicas": fmt.Sprint(o.Spec.Replicas)}
}

func (all sightings) snapshot(prefix string) observer.Snapshot {
	s := observer.Snapshot{}
	for name, o := range all {
		thing := observer.Thing{Name: strings.ReplaceAll(name, "@", prefix), Resource: declarerOf(name)}
		if strings.HasPrefix(name, queueClaim) {
			thing.Resource = "manifest.queue"
		}
		if o.Kind == "PersistentVolumeClaim" {
			s.Data(thing, []byte(o.Metadata.UID))
		} else {
			s.Object(thing, o.fields())
		}
	}
	return s
}
