//go:build acceptance

package kubernetes

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/observer"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

var (
	kubernetesSeed      = flag.Uint64("kubernetes-seed", 1, "seed of the first generated history on Kubernetes")
	kubernetesHistories = flag.Uint64("kubernetes-histories", 2, "number of generated histories on Kubernetes")
)

// In a history, a step is a bystander, "neighbour", "rollback", "destroy", or edits that are then applied: a block is
// added or removed, "switch" uses the other block of the cluster, "scale" changes the replicas of the queue,
// "rename" the name of the site, and "grow" enlarges the volumes of apps. A refused run is repeated with the consent
// that it asks for. In these histories, that must be the one after "!".
var writtenKubernetesHistories = map[string]string{
	"contents": "manifest.space manifest.kind, claim, shelf, neighbour, manifest.space !in-use, " +
		"manifest.kind !in-use, manifest.space manifest.kind, destroy",
	"blocks": "manifest.files app.cache job.report app.db manifest.site, switch, rollback, switch rename, rename",
	"takeover": "helm, cron, secret, copy, app.cache !takeover, job.report !takeover, manifest.login !takeover, " +
		"app.cache job.report manifest.login, app.cache, rollback, destroy",
	"volumes": "app.db manifest.queue manifest.files, rows, grow, app.db app.pg !data-loss, scale !data-loss, " +
		"manifest.queue !data-loss, app.db, app.db manifest.files",
}

func generateKubernetesHistory(seed uint64) (steps []string) {
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(from []string) string { return from[random.IntN(len(from))] }
	edits := append(slices.Sorted(maps.Keys(declarables)), "switch", "scale", "grow", "rename",
		"manifest.space", "manifest.kind")
	others := append(slices.Sorted(maps.Keys(bystanders)), "neighbour", "rollback")
	for range 8 {
		steps = append(steps, pick(others), pick(others), pick(edits)+" "+pick(edits)+" "+pick(edits))
	}
	return append(steps, "destroy")
}

// TestAcceptanceKubernetesHistories changes a configuration among other people's objects, on a real control plane.
// After each run, its plan must have named every difference that kubectl sees. The flags -kubernetes-seed and
// -kubernetes-histories choose the histories.
func TestAcceptanceKubernetesHistories(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	c := newControlPlane(t)
	t.Run("identity", func(t *testing.T) { kubernetesIdentity(t, c) })
	for name, text := range writtenKubernetesHistories {
		t.Run(name, func(t *testing.T) { runKubernetesHistory(t, c, name, strings.Split(text, ", "), true) })
	}
	for seed := *kubernetesSeed; seed < *kubernetesSeed+*kubernetesHistories; seed++ {
		name := fmt.Sprint("seed", seed)
		t.Run(name, func(t *testing.T) { runKubernetesHistory(t, c, name, generateKubernetesHistory(seed), false) })
	}
}

type kubernetesHistory struct {
	t      *testing.T
	c      controlPlane
	dir    harness.Dir
	prefix string
	edits  map[string]bool
	grown  int
	seen   sightings
	theirs map[string]bool // by UID
}

func runKubernetesHistory(t *testing.T, c controlPlane, name string, steps []string, written bool) {
	h := &kubernetesHistory{t: t, c: c, dir: suite.NewDir(t, nil), prefix: name + "-", edits: map[string]bool{},
		theirs: map[string]bool{}}
	for _, namespace := range []string{"one", "two", "shop"} {
		c.kubectl(t, "create", "namespace", h.prefix+namespace)
	}
	h.edit("")
	h.seen = c.observe(t, h.prefix)
	for i, step := range steps {
		step, wanted, _ := strings.Cut(step, " !")
		consent := ""
		switch {
		case bystanders[step] != "" || step == "neighbour":
			h.arrive(step, written)
		case step == "rollback":
			consent = h.run("apply", "-rollback")
		case step == "destroy":
			consent = h.run("destroy")
		default:
			h.edit(step)
			consent = h.run("apply")
			suite.Must(t, h.dir, 0, "plan", "-detailed-exitcode")
		}
		t.Logf("step %d: %s; consent: %q", i+1, step, consent)
		if written && consent != wanted {
			t.Errorf("it needs the consent %q, want %q", consent, wanted)
		}
		if t.Failed() {
			t.Fatalf("after the steps: %s", strings.Join(steps[:i+1], ", "))
		}
	}
}

func (h *kubernetesHistory) fill(text string) string {
	return strings.NewReplacer("@", h.prefix, "BLOCK", map[bool]string{false: "one", true: "two"}[h.edits["switch"]],
		"SITE", map[bool]string{false: "site", true: "www"}[h.edits["rename"]],
		"SIZE", fmt.Sprint(1+h.grown, "GiB"),
		"REPLICAS", map[bool]string{false: "2", true: "1"}[h.edits["scale"]]).Replace(text)
}

func (h *kubernetesHistory) edit(edits string) {
	for name := range strings.FieldsSeq(edits) {
		h.edits[name] = !h.edits[name]
		if name == "grow" {
			h.grown++
		}
	}
	text := fmt.Sprintf(h.fill(twoBlocksHCL), h.c.kubeconfig)
	for _, block := range slices.Sorted(maps.Keys(declarables)) {
		if kind, label, _ := strings.Cut(block, "."); h.edits[block] {
			text += fmt.Sprintf("%s %q {\n%s}\n", kind, label, h.fill(declarables[block].text))
		}
	}
	suite.Write(h.t, h.dir, "main.cf.hcl", text)
}

// arrive makes a bystander. In a generated history, its name may be taken, or its namespace or kind missing.
func (h *kubernetesHistory) arrive(name string, needed bool) {
	text := h.fill(bystanders[name])
	args := []string{"create", "--validate=false", "-f=-"}
	if !strings.Contains(text, "namespace:") {
		args = append(args, "-n="+h.prefix+"shop")
	}
	if strings.Contains(text, "VOLUME") {
		text = strings.ReplaceAll(text, "VOLUME", h.c.kubectl(h.t, "get", "statefulset/db", "-n="+h.prefix+"shop",
			"--ignore-not-found", "-o=jsonpath={.spec.volumeClaimTemplates[0].metadata.name}"))
	}
	if name != "neighbour" {
		if out, err := h.c.try(h.t, "---\n"+text, args...); err != nil && needed {
			h.t.Errorf("%v: %s", err, out)
		}
	} else if h.seen.has("Namespace @space") {
		files := map[string]string{"main.cf.hcl": fmt.Sprintf(h.fill(neighbourHCL), h.c.kubeconfig)}
		suite.Must(h.t, suite.NewDir(h.t, files), 0, "apply", "-auto-approve")
	}
	before := h.seen
	h.seen = h.c.observe(h.t, h.prefix)
	for name, o := range h.seen {
		if !before.has(name) {
			h.theirs[o.Metadata.UID] = true
		}
	}
}

var askedConsent = regexp.MustCompile(`-allow=([a-z-]+):`)

// run returns the consent that a command needed.
func (h *kubernetesHistory) run(args ...string) (consent string) {
	args = append(args, "-auto-approve", "-json")
	r := h.dir.Run(h.t.Context(), args...)
	if r.Code == 7 {
		h.compare(nil, "")
		var all []string
		for _, match := range askedConsent.FindAllStringSubmatch(r.Stdout, -1) {
			all = append(all, match[1])
		}
		slices.Sort(all)
		consent = strings.Join(slices.Compact(all), ",")
		r = h.dir.Run(h.t.Context(), append(args, "-allow="+consent)...)
	}
	h.compare(observer.ReadPlan(r.Stdout), consent)
	if r.Code != 0 || h.t.Failed() {
		h.t.Error(r)
	}
	return consent
}

// compare checks that a plan has named all differences, and that the losses among them had consent.
func (h *kubernetesHistory) compare(p observer.Plan, consent string) {
	before := h.seen
	h.seen = h.c.observe(h.t, h.prefix)
	for _, d := range p.Unnamed(before.snapshot(h.prefix), h.seen.snapshot(h.prefix)) {
		h.t.Errorf("the plan didn't name: %v", d)
	}
	for name, o := range before {
		needs := ""
		switch gone := h.seen[name].Metadata.UID != o.Metadata.UID; {
		case h.theirs[o.Metadata.UID] && gone:
			needs = "in-use"
		case h.theirs[o.Metadata.UID] && !maps.Equal(o.fields(), h.seen[name].fields()):
			needs = "takeover"
		case gone && declarerOf(name) == "":
			needs = "data-loss"
		}
		if !strings.Contains(consent, needs) {
			h.t.Errorf("the %s is changed or gone without -allow=%s", name, needs)
		}
	}
}

const settingHCL = `
manifest "setting" {
  cluster = kubernetes.main
  content = "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: setting}}"
}`

// kubernetesIdentity points one context at another cluster, between a plan and its apply.
func kubernetesIdentity(t *testing.T, c controlPlane) {
	d := c.configuration(t, "identity", "admin", settingHCL)
	suite.Rewrite(t, d, "cluster.cf.hcl", fmt.Sprintf("kubeconfig = %q", c.kubeconfig), "")
	d.Env = []string{"KUBECONFIG=" + c.kubeconfig}
	id := c.kubectl(t, "get", "namespace/kube-system", "-o=jsonpath={.metadata.uid}")
	suite.Want(t, suite.Must(t, d, 0, "plan", "-out=saved.plan").Stdout, "kubernetes.main is the cluster "+id+" at https://")

	other := startControlPlane(t, c.bin)
	other.kubectl(t, "create", "namespace", "identity")
	there := d
	there.Env = []string{"KUBECONFIG=" + other.kubeconfig}
	suite.Want(t, suite.Must(t, there, 6, "apply", "saved.plan").Stderr, `is\s+another\s+cluster`)
	suite.Must(t, d, 0, "apply", "saved.plan")

	t.Log("somebody copies the namespace with its ledger")
	copied := c.kubectl(t, "get", "-n=identity", "-o=json", "configmap/setting", "secret/clusterform-identity")
	if out, err := other.try(t, copied, "create", "-f=-"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	suite.Want(t, suite.Must(t, there, 7, "destroy", "-auto-approve").Stderr, id)

	t.Log("a login with the role edit in one namespace needs no consent")
	c.kubectl(t, "create", "rolebinding", "edit", "-n=identity", "--clusterrole=edit", "--user=nobody")
	suite.Want(t, suite.Must(t, d, 0, "destroy", "-auto-approve", "-var=context=nobody").Stdout, "is the cluster at https://")
}
