package workloads

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps/kube"
)

// writer puts the definition of a workload together.
type writer struct {
	workload workload
	in       *providers.Instance
	id       string // the name as declared
	b        Pod
	pod      object // the spec of the pod
	ports    []port
	out      definition
	ds       diag.List
}

// port is a declared port with its number and its name in the pod.
type port struct {
	app.Port
	number int
	inPod  string
	// repeated is 1 more than the index of an earlier port with the same number and protocol, 0 for none.
	repeated int
}

func (w *writer) errorf(at diag.Range, summary, detail string, args ...any) {
	w.ds = append(w.ds, diag.Errorf(at, summary, detail, args...)...)
}

// begin decodes the nested block into own, of which pod is a part, and names the workload. The cluster has defaults.
func begin(in *providers.Instance, own any, pod *Pod, name word, c *kubernetes.Cluster) *writer {
	w := &writer{in: in, id: name.Or(app.DefaultName(in)), pod: object{}}
	for _, b := range in.Body.Blocks {
		if b.Type == blockName {
			w.ds = providers.Decode(b.Body, own)
		}
	}
	w.b = *pod
	w.workload.kind, w.workload.namespace, w.workload.timeout = in.Type, pod.Namespace.Or(c.Namespace), app.Deadline
	w.workload.hosts = in.World.Hosts
	w.b.FetchImage.V = pod.FetchImage.Or(c.FetchImage)
	w.ds = append(w.ds, kubernetes.CheckNamespace(pod.Namespace)...)
	w.workload.name = dashed(w.id)
	if w.workload.name != "" && unicode.IsDigit(rune(w.workload.name[0])) {
		w.workload.name = w.workload.kind + "-" + w.workload.name // the name of a Service starts with a letter
	}
	// Controllers append up to 11 characters, and the result must fit into a label.
	w.workload.name = app.Shortened(w.workload.name, 52)
	if !kubernetes.DNSLabel.MatchString(w.workload.name) {
		w.errorf(name.Place(in.Range), "Invalid name on Kubernetes", "Kubernetes doesn't accept the name %q. Set name "+
			"to letters and digits, with dashes between them.", w.workload.name)
	}
	w.workload.shown = w.workload.name
	if w.workload.namespace != c.Namespace {
		w.workload.shown = w.workload.namespace + "/" + w.workload.name
	}
	return w
}

func dashed(name string) string {
	return strings.NewReplacer("/", "-", ".", "-", "_", "-").Replace(strings.ToLower(strings.Trim(name, "/")))
}

// add adds an object to the definition, and returns it.
func (w *writer) add(kind kube.Kind, notes map[string]string, spec object) object {
	o := w.workload.ref(kind).New()
	o.Set("metadata.labels", w.workload.selector())
	put(o, "metadata.annotations", annotations(notes))
	put(o, "spec", spec)
	w.out.Objects = append(w.out.Objects, o)
	return o
}

var (
	annotationKey = lazy.Compile(`(?i)^([a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*/)?` +
		`[a-z0-9]([\w.-]{0,61}[a-z0-9])?$`)
	notInKey = lazy.Compile(`[^a-zA-Z0-9]+`)
)

// annotationOf returns a key that the server accepts for the name of a label.
func annotationOf(name string) string {
	if annotationKey.MatchString(name) {
		return name
	}
	plain := strings.Trim(notInKey.ReplaceAllString(name, "-"), "-")
	return fmt.Sprintf("%s-%.6s", strings.TrimRight(fmt.Sprintf("%.56s", cmp.Or(plain, "label")), "-"),
		plan.Hash([]byte(name)))
}

func annotations(labels map[string]string) map[string]string {
	out := map[string]string{}
	for name, value := range labels {
		out[annotationOf(name)] = value
	}
	return out
}

// finish places the workload on a cluster.
func (w *writer) finish(p Platform) {
	w.workload.clusters, w.workload.owner = p.clusters, p.cluster.Owner
	w.workload.claim = p.cluster.Lane + ":" + w.workload.shown
	w.encode()
	for _, o := range w.out.Objects {
		if !w.ds.HasErrors() {
			w.ds = append(w.ds, p.cluster.Declare(w.in, o, w.workload.claim)...)
		}
	}
}

func (w *writer) encode() {
	text, _ := json.Marshal(w.out) // it has only values of JSON
	w.workload.text = secret.New(string(text))
}

// Accept implements app.AppPlatform.
func (p Platform) Accept(in *providers.Instance, s *app.Spec) (app.App, diag.List) {
	w, b := writeApp(in, s, p.cluster)
	if w.finish(p); w.ds.HasErrors() {
		return nil, w.ds
	}
	a := App{workload: w.workload, cluster: p.cluster, ports: w.ports, ingress: b.Ingress.V,
		acceptsGaps: b.MaxUnavailable.Set || !s.Overlap.Or(s.Node() == "")}
	a.timeout = cmp.Or(s.Timeout.V.Duration, app.Deadline)
	a.native = !b.Variables.Or(true)
	w.ds = append(w.ds, w.checkReach(s, b, p.cluster.NodePorts)...)
	a.instances = s.Instances.Or(-1)
	a.expected = expectedPaths(s.Volumes)
	a.disposable = s.DisposablePaths()
	pod := templateOf(w.out.Objects[0])
	a.stores = writtenDirs(pod)
	for _, volume := range pod.Items("spec.volumes") {
		if claim := volume.Text("persistentVolumeClaim.claimName"); claim != "" {
			a.stores = append(a.stores, claim)
		}
	}
	return a, w.ds
}

// writeApp translates an app.
func writeApp(in *providers.Instance, s *app.Spec, cluster *kubernetes.Cluster) (*writer, *Block) {
	b := new(Block)
	w := begin(in, b, &b.Pod, s.Name, cluster)
	drain := w.programs(s, b)
	w.place(b.Unique.V, b.Spread.V)
	w.pin(s.Node(), b)
	spec, kind := object{"selector": object{"matchLabels": w.workload.selector()}}, deployment
	for _, v := range s.Volumes {
		if v.Host.Set && v.Movable() {
			w.workload.movable = append(w.workload.movable, v.Host.V)
		}
		if name := w.mount(v); v.Size.Set {
			claim := w.claimOf(v, b.StorageClass)
			spec.Add("volumeClaimTemplates", object{"metadata": object{"name": name}, "spec": claim})
			kind = statefulSet
		}
	}
	spec["template"] = w.template(drain)
	if s.Health == nil && !slices.ContainsFunc(s.Containers, func(c app.Container) bool { return c.Health != nil }) {
		spec["minReadySeconds"] = 3 // otherwise a pod that fails at once counts as available
	}
	if kind == deployment {
		w.strategy(spec, b, s.Overlap.Or(s.Node() == ""))
	} else {
		// With the default policy, a pod that never becomes ready would also block the rollback.
		spec["serviceName"], spec["podManagementPolicy"] = w.workload.name, "Parallel"
		if b.MaxSurge.Set || b.MaxUnavailable.Set {
			w.errorf(b.MaxSurge.Place(b.MaxUnavailable.At), "Setting doesn't apply to persistent volumes",
				"A StatefulSet replaces one pod at a time. Remove max_surge and max_unavailable.")
		}
	}
	w.add(kind, s.Labels.V, spec)
	w.grant()
	w.service(b, cluster.NodePorts)
	w.add(budget, nil, object{"maxUnavailable": 1, "unhealthyPodEvictionPolicy": "AlwaysAllow",
		"selector": object{"matchLabels": w.workload.selector()}})
	if b.Ingress.V {
		w.routes(b)
		w.ds = append(w.ds, s.RefuseRestricted("An Ingress")...)
	}
	return w, b
}

const recreate = "Recreate"

var amount = lazy.Compile(`^\d{1,6}%?$`)

func (w *writer) strategy(spec object, b *Block, overlap bool) {
	if !overlap && !b.MaxSurge.Set && !b.MaxUnavailable.Set {
		spec.Set("strategy.type", recreate) // a rolling update doesn't wait for a pod that is ending
		return
	}
	surge, unavailable := "25%", "0"
	if b.HostNetwork.V || slices.ContainsFunc(w.ports, func(p port) bool { return p.Host.Set }) {
		surge = "0" // the successor may need the same node
	}
	if strings.TrimRight(b.MaxSurge.Or(surge), "0%") == "" {
		unavailable = "1"
	}
	for _, row := range []struct {
		field, fallback string
		word
	}{{"maxSurge", surge, b.MaxSurge}, {"maxUnavailable", unavailable, b.MaxUnavailable}} {
		var v any = row.Or(row.fallback)
		if !amount.MatchString(v.(string)) {
			w.errorf(row.At, "Invalid number of pods", "Expected a number or a percentage, such as 1 or \"25%%\".")
		} else if n, err := strconv.Atoi(v.(string)); err == nil {
			v = n
		}
		spec.Set("strategy.rollingUpdate."+row.field, v)
	}
	spec.Set("strategy.type", "RollingUpdate")
}

func (w *writer) service(b *Block, nodePorts bool) {
	spec, spare := object{"selector": w.workload.selector()}, app.FirstPort
	for _, p := range w.ports {
		if nodePorts && len(p.Routes) > 0 && !b.Ingress.V {
			spec["type"] = "NodePort"
		}
		if p.repeated > 0 { // the ports of a Service must differ
			for slices.ContainsFunc(w.ports, func(other port) bool { return other.number == spare }) {
				spare++
			}
			p.number, spare = spare, spare+1
		}
		spec.Add("ports", object{"name": p.inPod, "port": p.number, "targetPort": w.target(p),
			"protocol": p.protocol()})
	}
	w.oneOf(b.ServiceType, "ClusterIP", "NodePort", "LoadBalancer")
	if put(spec, "type", b.ServiceType.V); w.ports != nil {
		w.add(service, b.ServiceAnnotations.V, spec)
	}
}

func (p port) protocol() string { return strings.ToUpper(p.Protocol.Or("tcp")) }

func (w *writer) oneOf(a word, values ...string) {
	if a.Set && !slices.Contains(values, a.V) {
		w.errorf(a.At, "Invalid value", "Expected one of %s, not %q.", strings.Join(values, ", "), a.V)
	}
}

// routes adds the Ingress, or the Routes.
func (w *writer) routes(b *Block) {
	w.oneOf(b.IngressKind, ingress.Name, kubernetes.Routes.Name)
	openShift := b.IngressKind.V == kubernetes.Routes.Name
	if openShift && b.IngressClass.Set {
		w.errorf(b.IngressClass.At, "Class of a Route", "Routes have no class. Remove ingress_class.")
	}
	spec, hosts := object{}, []string(nil)
	for _, p := range w.ports {
		for n, r := range p.Routes {
			r.HTTPSOnly.V = r.HTTPSOnly.V && !openShift // a Route can redirect
			if r.NeedsFollower() {
				w.errorf(r.Range, "An Ingress can't serve this route", "An Ingress has only host and path. Remove the "+
					"other settings of the route. Use service_type for TCP, and ingress_annotations "+
					"for the features of your ingress controller.")
				continue
			}
			if openShift {
				w.openShiftRoute(b, p, n)
				continue
			}
			path := object{"path": r.Path.Or("/"), "pathType": "Prefix"}
			path.Set("backend.service", object{"name": w.workload.name, "port": object{"name": p.inPod}})
			hosts = append(hosts, strings.ToLower(r.Host.V))
			spec.Add("rules", object{"host": strings.ToLower(r.Host.V), "http": object{"paths": []object{path}}})
		}
	}
	if put(spec, "ingressClassName", b.IngressClass.V); b.IngressTLS.Set {
		spec.Add("tls", object{"hosts": providers.SortedSet(hosts), "secretName": b.IngressTLS.V})
	}
	if hosts != nil {
		w.add(ingress, b.IngressAnnotations.V, spec)
	} else if b.Ingress.V && !slices.ContainsFunc(w.ports, func(p port) bool { return len(p.Routes) > 0 }) {
		w.errorf(b.Ingress.At, "Ingress without a route", "Add a route block to a port of the app, or remove ingress.")
	}
}

// AcceptJob implements app.JobPlatform.
func (p Platform) AcceptJob(in *providers.Instance, s *app.JobSpec) (app.Job, diag.List) {
	w := writeJob(in, s, p.cluster)
	if w.finish(p); w.ds.HasErrors() {
		return nil, w.ds
	}
	return Job{w.workload}, w.ds
}

// keptRuns is how many successful runs of a job stay with their logs, and how many failed ones.
const keptRuns = 5

func writeJob(in *providers.Instance, s *app.JobSpec, cluster *kubernetes.Cluster) *writer {
	b := new(JobBlock)
	w := begin(in, b, &b.Pod, s.Name, cluster)
	w.container(w.workload.name, in.Range, &s.Task, w.variables(nil, &s.Task, in.Body, ""))
	w.place(nil, nil)
	volumes := providers.Map(s.Volumes, app.JobVolume.AsVolume)
	for _, v := range volumes {
		w.mount(v)
	}
	w.workload.expected = expectedPaths(volumes)
	w.pod["restartPolicy"] = "Never"
	run := object{"backoffLimit": b.Retries.V, "template": w.template(0)}
	put(run, "activeDeadlineSeconds", seconds(b.Deadline.V.Duration))
	// A CronJob needs a schedule, so a job without one is suspended.
	spec := object{"schedule": "0 0 1 1 *", "suspend": true, "successfulJobsHistoryLimit": keptRuns,
		"failedJobsHistoryLimit": keptRuns,
		"jobTemplate":            object{"metadata": object{"labels": w.workload.selector()}, "spec": run}}
	if c := s.Schedule; c != nil {
		parts := strings.Fields(c.Cron.V)
		every := func(i int) bool { return parts[i] == "*" || parts[i] == "?" }
		if len(parts) != 5 || !cronField.MatchString(strings.Join(parts, ",")) {
			w.errorf(c.Cron.At, "Invalid schedule", "Kubernetes needs five fields, such as \"0 2 * * *\", without L, "+
				"W or #.")
		} else if !every(2) && !every(4) {
			w.errorf(c.Cron.At, "Schedule has another meaning on Kubernetes", "Kubernetes runs a job when the day "+
				"of the month or the day of the week matches, not only when both do. Set one of them to *, and "+
				"check the other in the command.")
		}
		if len(parts) == 5 {
			parts[4] = sundayAsZero(parts[4])
		}
		spec["schedule"], spec["timeZone"] = strings.Join(parts, " "), c.Timezone.Or("Etc/UTC")
		spec["suspend"], spec["concurrencyPolicy"] = !c.Enabled.Or(true), "Allow"
		spec["startingDeadlineSeconds"] = seconds(cmp.Or(c.Deadline.V.Duration, 15*time.Minute))
		if !c.Concurrent.Or(true) {
			spec["concurrencyPolicy"] = "Forbid"
		}
	}
	notes := map[string]string{}
	if maps.Copy(notes, s.Labels.V); s.Description.Set {
		notes["kubernetes.io/description"] = s.Description.V
	}
	w.add(cronJob, notes, spec)
	w.grant()
	return w
}

var cronField = lazy.Compile(`^([\d*?,/-]|[a-zA-Z]{3})+$`)

var (
	weekdayRange   = lazy.Compile(`^([0-7])(?:-([0-7])(?:/([1-7]))?)?$`)
	weekdayNumbers = strings.NewReplacer("SUN", "0", "MON", "1", "TUE", "2", "WED", "3", "THU", "4", "FRI", "5",
		"SAT", "6")
)

// sundayAsZero lists the days of each range that ends with 7 or goes past Sunday, because Kubernetes knows only rising
// ranges within 0 to 6.
func sundayAsZero(weekdays string) string {
	var days []string
	for item := range strings.SplitSeq(weekdays, ",") {
		m := weekdayRange.FindStringSubmatch(weekdayNumbers.Replace(strings.ToUpper(item)))
		if m == nil {
			days = append(days, item)
			continue
		}
		first, _ := strconv.Atoi(m[1])
		last, _ := strconv.Atoi(cmp.Or(m[2], m[1]))
		step, _ := strconv.Atoi(cmp.Or(m[3], "1"))
		if last < first {
			last += 7
		}
		if last < 7 {
			days = append(days, item)
			continue
		}
		for day := first; day <= last; day += step {
			days = append(days, strconv.Itoa(day%7))
		}
	}
	return strings.Join(days, ",")
}

// seconds rounds up.
func seconds(d time.Duration) int { return int((d + time.Second - 1) / time.Second) }

// quantity writes a size as the server does.
func quantity(s providers.Size) string {
	units := []string{"", "Ki", "Mi", "Gi", "Ti"}
	for ; s%1024 == 0 && s > 0 && len(units) > 1; s /= 1024 {
		units = units[1:]
	}
	return fmt.Sprint(int64(s), units[0])
}
