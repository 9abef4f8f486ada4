package kubeadm

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

type object = kube.Object

// upgrade is the spec that gives an existing node the declared version and settings, and renews its certificates.
type upgrade struct{ m member }

var _ plan.Reverter = upgrade{}

func (u upgrade) Queries() []plan.Query { return u.m.Queries() }

func (u upgrade) Digest() string { return indented(u.m.record()) }

func (upgrade) Claim() plan.Claim { return plan.Claim{Kind: "kubernetes-settings", ID: "kubelet"} }

func (upgrade) Note(plan.Input) map[string]string { return nil }

func (u upgrade) Return(past plan.Snapshot) plan.Spec { return u.m.Return(past) }

// impossible refuses a change that kubeadm can't make to a node.
func (m member) impossible(own state) plan.Change {
	want, have := m.record(), own.version()
	for _, name := range slices.Sorted(maps.Keys(want.Fixed)) {
		switch before, after := own.Fixed[name], want.Fixed[name]; {
		case before == after:
		case name == roleKey || name == addressKey || name == "name":
			return plan.Impossiblef("The %s of a node can't change from %q to %q. Remove the host from the cluster, "+
				"apply, and add it again.", name, before, after).Change()
		default:
			return plan.Impossiblef("%s is fixed when the cluster is created. It is %q, and can't become %q.",
				name, before, after).Change()
		}
	}
	switch {
	case m.version.older(have):
		return plan.Unsafef("The node has Kubernetes %s, and can't go back to %s. Set version = %[1]q.",
			have, m.version).Change()
	case m.ControlPlane && m.version.minor > have.minor+1:
		return plan.Unsafef("An upgrade can't skip a minor version. The node has %s: upgrade to 1.%d first.",
			have, have.minor+1).Change()
	}
	return plan.Change{}
}

func (u upgrade) Diff(in plan.Input) plan.Change {
	m, own := u.m, stateOf(in.Facts)
	if !own.joined {
		return plan.NoChange()
	} else if c := m.impossible(own); c.Refusal != nil {
		return c
	}
	want, c := m.record(), plan.Change{Action: plan.Update, Final: true, Risk: plan.Risk{Level: plan.Restart}}
	for _, d := range []plan.Delta{
		{Field: "cluster", Before: indented(own.Cluster), After: indented(want.Cluster), Text: true},
		{Field: "kubelet", Before: indented(own.Kubelet), After: indented(want.Kubelet), Text: true},
	} {
		if d.Before != d.After {
			c.Deltas = append(c.Deltas, d)
		}
	}
	configures, upgrades := len(c.Deltas) > 0, own.Version != want.Version
	end, renews := own.expiry()
	if mark, _ := renewalMark.In(in.Facts); mark.Kind == steps.Regular {
		renews = true
		c.Why = append(c.Why, "the last renewal didn't finish, so programs may still use the old certificates")
	}
	if !configures && !upgrades && !renews {
		return plan.NoChange()
	}
	_, cluster := m.admin(in.Lanes)
	if why := m.unfit(in.Facts); why != "" {
		return plan.Impossible(why).Change()
	} else if why := m.ahead(in, cluster); why != "" && !m.ControlPlane {
		return plan.Unsafe(why).Change()
	}
	if m.ControlPlane && own.hasQuorum() {
		c.Ops = append(c.Ops, m.snapshot())
	}
	if m.ControlPlane && len(m.ControlPlanes) < 3 {
		c.Notes = append(c.Notes, "the API may not answer while this control plane restarts; pods keep running")
	}
	if renews {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "certificates", After: "renewed",
			Before: "until " + end.UTC().Format(time.DateOnly)})
		c.Ops = append(c.Ops, m.kubeadm("renew the certificates", "renew", m.initConfiguration(own.version())),
			m.serving())
	}
	if configures && m.ControlPlane {
		const names = "apiServer.certSANs"
		renamed := indented(object(own.Cluster).Get(names)) != indented(object(want.Cluster).Get(names))
		c.Ops = append(c.Ops, m.kubeadm("publish the settings", "publish", m.initConfiguration(m.published(own)),
			"NEW_NAMES", map[bool]string{true: "yes"}[renamed]))
	}
	label, how := "apply the settings", "node"
	if upgrades {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "version", Before: own.Version, After: want.Version})
		if label = "upgrade the node"; m.Host == m.ControlPlanes[0] {
			label, how = "upgrade the cluster", "apply --yes v"+want.Version
		}
	}
	// Pods don't survive a kubelet of another minor version. They survive other restarts, but may count as not ready
	// until their next probe (issue 100277 of Kubernetes), and then get no requests.
	switch {
	case own.version().minor != m.version.minor, m.Worker && m.canMove(cluster):
		c.Ops = append(c.Ops, m.drain(&c, in))
	case m.Worker:
		c.Notes = append(c.Notes, "its pods can't move; they keep running, but may get no requests for a moment")
	}
	if configures || upgrades {
		c.Ops = append(c.Ops, m.kubeadm(label, "upgrade", "", "HOW", how, "IGNORE", strings.Join(m.ignored, ",")))
		c.Guards = append(c.Guards, handEdits{})
	}
	return c
}

// handEdits finds the files of kubeadm that somebody has changed on a node. kubeadm writes them again.
type handEdits struct{}

var editedFiles = steps.Output{Script: hostLibrary + "edited"}

var editsAreOverwritten = plan.Rule{Kind: plan.Drops, Needs: plan.AllowDrops,
	When: "An upgrade, new settings or a restore write a static pod manifest or the kubelet's `config.yaml` again, " +
		"and somebody has edited it.",
	Unchecked: "edits of the ConfigMaps `kubeadm-config` and `kubelet-config`, which new settings replace"}

// Effects implements plan.Guard.
func (handEdits) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	f, _ := q.Ask(lane, editedFiles)
	text, why := answer(f, editedFiles)
	if why != "" {
		return []plan.Effect{editsAreOverwritten.On("any edits of kubeadm's files", "they are unknown: "+why, "").
			Assumed(silence(f, editedFiles))}
	}
	for file := range strings.FieldsSeq(text) {
		effects = append(effects, editsAreOverwritten.On("the edits of "+file,
			"somebody has changed or deleted it since kubeadm wrote it",
			"Declare the settings that must stay in the kubeadm block. Unless an early release wrote the "+
				"files, "+etc+"/clusterform.written has them without the edits."))
	}
	return effects
}

// published is the version that the cluster's settings must name. The first control plane raises it when it is
// upgraded, and the others follow it.
func (m member) published(own state) version {
	if m.Host == m.ControlPlanes[0] {
		return own.version()
	}
	return m.version
}

// readyTimeout allows for the pull of images.
const readyTimeout = 5 * time.Minute

func (m member) wait(what string, problem func(state) string) steps.WaitFor {
	return steps.WaitFor{What: what, Queries: queries(m.ControlPlane), Timeout: readyTimeout, Interval: time.Second,
		Logs: "kubelet", Until: func(f plan.Facts) (bool, string) {
			why := problem(stateOf(f))
			return why == "", why
		}}
}

func (m member) serving() steps.WaitFor { return m.wait("the control plane to serve", state.unhealthy) }

// healthy waits until the node runs the declared version, and the API server has heard from it since it restarted.
func (m member) healthy() steps.WaitFor {
	w := m.wait("the node to be ready", func(s state) string {
		node, _ := s.node()
		switch running := node.Text("status.nodeInfo.kubeletVersion"); {
		case m.ControlPlane && s.unhealthy() != "":
			return s.unhealthy()
		case s.unready() == "" && running != "v"+s.Version:
			return "its kubelet has the version " + running
		}
		return cmp.Or(s.unready(), s.unheard())
	})
	w.Queries = append(w.Queries, ownLease, ownKubelet)
	w.Checks = "the node is ready"
	return w
}
