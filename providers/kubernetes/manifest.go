package kubernetes

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	yamlutil "k8s.io/apimachinery/pkg/util/yaml"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

type manifestBlock struct {
	Cluster   providers.Attr[providers.Ref]        `cf:"cluster,required" doc:"cluster that gets the objects, such as kubernetes.main"`
	Content   providers.Attr[providers.Text]       `cf:"content,required" doc:"one or more objects in YAML or JSON, such as file(\"web.yaml\"); if it is sensitive, plans show no values"`
	Namespace providers.Attr[string]               `cf:"namespace" doc:"namespace of objects that specify no namespace; default: that of the cluster's block"`
	Wait      providers.Attr[bool]                 `cf:"wait" doc:"wait until Deployments, StatefulSets and DaemonSets are rolled out, Jobs are complete, and Pods are ready or have succeeded; default: true"`
	Timeout   providers.Attr[providers.Duration]   `cf:"timeout" doc:"timeout for each object; default: 10m"`
	Ignore    providers.Attr[providers.StringList] `cf:"ignore_fields" doc:"fields that others manage once an object exists, by their paths in a plan, such as \"spec.replicas\" or \"data.ca.crt\""`
}

// stages has the kinds that come before others. The server refuses objects that refer to missing ones, and new pods
// must not start without their network policies.
var stages = [][]string{
	{"Namespace", "CustomResourceDefinition"},
	{"ServiceAccount", "Role", "ClusterRole", "Secret", "ConfigMap", "PriorityClass", "RuntimeClass", "StorageClass"},
	{"RoleBinding", "ClusterRoleBinding", "Service", "PersistentVolume", "PersistentVolumeClaim", "NetworkPolicy"},
}

func stageOf(o kube.Object) (i int) {
	if tokenAccount(o) != "" { // Kubernetes deletes a token that precedes its account
		return len(stages) - 1
	}
	for i < len(stages) && !slices.Contains(stages[i], o.Text("kind")) {
		i++
	}
	return i
}

func (cs *Clusters) expandManifest(in *providers.Instance, b *manifestBlock) (x providers.Expansion, ds diag.List) {
	c, ok := in.World.Handles[b.Cluster.V.ID].(*Cluster)
	if !ok {
		return x, diag.Errorf(b.Cluster.At, "Not a cluster", "%s isn't a Kubernetes cluster. Set cluster to a "+
			"kubernetes block.", b.Cluster.V.ID)
	}
	if ds = CheckNamespace(b.Namespace); ds != nil {
		return x, ds
	}
	objects, err := parse(b.Content.V.Reveal(), b.Namespace.Or(c.Namespace), b.Content.V.Sensitive)
	if err != nil {
		return x, diag.Errorf(b.Content.At, "Invalid manifest", "%s.", diag.Capitalize(err.Error()))
	}
	if len(objects) == 0 {
		return x, diag.Errorf(b.Content.At, "Empty manifest", "content has no objects, so the plan would delete all "+
			"that it had before. Check the file or the program that writes it. To delete the objects, remove the "+
			"block or set count = 0.")
	}
	isPolicy := func(o kube.Object) bool { return kindOf(o) == policyKind }
	if c.installed != nil && c.installed.Bridged && slices.ContainsFunc(objects, isPolicy) {
		return x, diag.Errorf(b.Content.At, "NetworkPolicy would have no effect", "The network \"bridge\" of %s "+
			"doesn't enforce policies, so all pods would stay open. Remove the policy, or create the cluster with "+
			"network = \"none\" and a plugin that enforces them.", c.Lane)
	}
	x.Resources, ds = c.objects(in, b, objects)
	return x, ds
}

// objects returns the resources that apply objects, with the settings of a block.
func (c *Cluster) objects(in *providers.Instance, b *manifestBlock, objects []kube.Object) (all []*plan.Resource,
	ds diag.List) {
	slices.SortStableFunc(objects, func(a, b kube.Object) int { return stageOf(a) - stageOf(b) })
	barriers, block := []string{c.Lane}, new([]object)
	for _, o := range objects {
		hideData(o, in.World.Secrets)
		Stamp(o, c.Owner)
		spec := object{clusters: c.all, ref: o.Ref(), owner: c.Owner, text: secret.New(o.JSON()), wait: b.Wait.Or(true),
			sensitive: b.Content.V.Sensitive, timeout: cmp.Or(b.Timeout.V.Duration, 10*time.Minute),
			ignored: b.Ignore.V, scalable: o.Get("spec.replicas") != nil, block: block}
		if kindOf(o) == jobKind && o.Part("spec")[jobLifetime] != nil {
			spec.expiring = o.Annotation(digestAnnotation)
		}
		kind, name := strings.TrimSuffix(spec.ref.Kind.Name+"."+spec.ref.Kind.Group(), "."), spec.ref.Name
		spec.id = kind + "/" + spec.ref.Namespace + "/" + name
		if spec.ref.Namespace != b.Namespace.Or(c.Namespace) {
			name = spec.ref.Namespace + "/" + name
		}
		*block = append(*block, spec)
		r := c.resource(in, fmt.Sprintf("object[%q]", strings.ToLower(kind)+"/"+name), spec)
		stage := fmt.Sprintf("%s (stage %d)", in.Addr, stageOf(o))
		if !slices.Contains(barriers, stage) {
			barriers = append(barriers, stage)
		}
		r.Needs, r.In = slices.Clone(barriers[:len(barriers)-1]), []string{stage}
		all, ds = append(all, r), append(ds, c.Declare(in, o, spec.id)...)
	}
	return all, ds
}

var (
	apiVersion = lazy.Compile(`^([a-z0-9]([a-z0-9.-]*[a-z0-9])?/)?[a-z0-9]+$`)
	objectName = lazy.Compile(`^[^/%.\s][^/%\s]*$`)
)

// parse reads the objects of a manifest with the parser of kubectl. Its errors don't quote a sensitive text.
func parse(text, namespace string, sensitive bool) (out []kube.Object, _ error) {
	seen, d := map[kube.Ref]bool{}, yamlutil.NewYAMLOrJSONDecoder(strings.NewReader(text), 4096)
	for n := 1; ; n++ {
		var document kube.Object
		var wrongType *json.UnmarshalTypeError
		switch err := d.Decode(&document); {
		case errors.Is(err, io.EOF):
			return out, nil
		case errors.As(err, &wrongType) || err != nil && sensitive:
			return nil, fmt.Errorf("document %d isn't a valid object in YAML or JSON", n)
		case err != nil:
			return nil, fmt.Errorf("document %d: %w", n, err)
		case document == nil:
			continue
		}
		items := []kube.Object{document}
		if strings.HasSuffix(document.Text("kind"), "List") && document["items"] != nil {
			items = document.Items("items")
		}
		for _, o := range items {
			switch ref := o.Ref(); {
			case !apiVersion.MatchString(ref.Kind.APIVersion) || ref.Kind.Name == "" ||
				!objectName.MatchString(ref.Name):
				return nil, fmt.Errorf("document %d needs a valid apiVersion, kind and metadata.name", n)
			case !DNSLabel.MatchString(cmp.Or(ref.Namespace, namespace)):
				return nil, fmt.Errorf("document %d has an invalid metadata.namespace", n)
			case kindOf(o) != definitionKind && hasHugeNumber(map[string]any(o)): // the limits of a schema are floats
				return nil, fmt.Errorf("document %d has a number above 2^53, which would be rounded", n)
			}
			if normalise(o, namespace); seen[o.Ref()] {
				return nil, fmt.Errorf("document %d declares the %s again. Remove one", n, o.Ref())
			}
			out, seen[o.Ref()] = append(out, o), true
		}
	}
}

// normalise removes what only the server writes, so that the output of kubectl get can be applied.
func normalise(o kube.Object, namespace string) {
	dropNulls(map[string]any(o))
	delete(o, "status")
	delete(o.Part("metadata.annotations"), originAnnotation)
	for _, name := range []string{"deployment.kubernetes.io/revision", "deprecated.daemonset.template.generation"} {
		delete(o.Part("metadata.annotations"), name)
	}
	for _, name := range []string{"uid", "resourceVersion", "generation", "creationTimestamp", "managedFields",
		"selfLink"} {
		delete(o.Part("metadata"), name)
	}
	dropPlaceholders(o)
	o.Set("metadata.namespace", cmp.Or(o.Ref().Namespace, namespace))
	// The server stores stringData as data, and doesn't notice when others change it there.
	for key, v := range o.Part("stringData") {
		if text, ok := v.(string); ok && o["kind"] == "Secret" {
			o.Make("data")[key] = base64.StdEncoding.EncodeToString([]byte(text))
			if delete(o.Part("stringData"), key); len(o.Part("stringData")) == 0 {
				delete(o, "stringData")
			}
		}
	}
}

func hasHugeNumber(v any) bool {
	number, _ := v.(float64)
	list, _ := v.([]any)
	return math.Abs(number) >= 1<<53 || slices.ContainsFunc(list, hasHugeNumber) ||
		slices.ContainsFunc(slices.Collect(maps.Values(kube.AsObject(v))), hasHugeNumber)
}

func dropNulls(v any) {
	list, _ := v.([]any)
	maps.DeleteFunc(kube.AsObject(v), func(_ string, field any) bool { return field == nil })
	for _, inner := range slices.AppendSeq(slices.Clone(list), maps.Values(kube.AsObject(v))) {
		dropNulls(inner)
	}
}

// hideData keeps the values of a Secret out of messages, such as those of the server.
func hideData(o kube.Object, secrets *secret.Set) {
	for _, v := range o.Part("data") {
		if text, ok := v.(string); ok && o["kind"] == "Secret" {
			secrets.Add(secret.New(text))
		}
	}
}

// orphan returns the removal of an object that is no longer declared.
func (cs *Clusters) orphan(c plan.Orphan) plan.Spec {
	kind := kube.Kind{APIVersion: c.Data["apiVersion"], Name: c.Data["kind"]}
	return removal{object{clusters: cs, id: c.ID, owner: c.Configuration, timeout: 10 * time.Minute,
		ref: kube.Ref{Kind: kind, Namespace: c.Data["namespace"], Name: c.Data["name"]}}, c.Adopted || c.Existed}
}
