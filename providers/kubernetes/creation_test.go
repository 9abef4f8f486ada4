package kubernetes

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps/kube"
)

const claimTemplate = "template: {}, volumeClaimTemplates: [{metadata: {name: data}}]"

func TestNewSetNamesExistingClaims(t *testing.T) {
	const named = "takes over the PersistentVolumeClaim shop/data-db-0 "
	set := stored(t, statefulKind, "db", "", claimTemplate)
	claim := stored(t, claimKind, "data-db-0", "", "")
	labelled := stored(t, claimKind, "data-db-0", "labels: {"+OwnerLabel+": them}", "")
	history := func(owner string) kube.Object {
		return stored(t, secretKind, "db.versions", "annotations: {"+HistoryOwner+": '"+owner+"'}", "")
	}
	for name, c := range map[string]struct {
		live                 objects
		ofManifest, rollback bool
		want                 string
	}{
		"no claims":                    {live: objects{history("them"), stored(t, claimKind, "data-dbs-0", "", "")}},
		"left by us":                   {live: objects{claim, history("us")}, want: named + "()"},
		"left by others":               {live: objects{claim, history("them")}, want: named + "(takeover)"},
		"left by an earlier release":   {live: objects{claim, history("")}, want: named + "(takeover)"},
		"made by hand":                 {live: objects{claim}, want: named + "(takeover)"},
		"declared by others":           {live: objects{labelled, history("us")}, want: named + "(takeover)"},
		"a rollback":                   {live: objects{claim}, rollback: true, want: named + "()"},
		"a manifest":                   {live: objects{claim}, ofManifest: true, want: named + "()"},
		"a manifest, a claim of other": {live: objects{labelled}, ofManifest: true, want: named + "(takeover)"},
	} {
		got := effectsIn(c.live, plan.Inquiry{Rollback: c.rollback}, declaring().Creation(set, c.ofManifest))
		if summary(got) != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestAnotherNamespaceNamesWhatStays(t *testing.T) {
	const (
		ours = "labels: {" + OwnerLabel + ": us}"
		rows = "leaves behind the PersistentVolumeClaim shop/data-db-0 (data-loss)"
	)
	set, claim := stored(t, statefulKind, "db", ours, claimTemplate), stored(t, claimKind, "data-db-0", ours, "")
	web := stored(t, "apps/Deployment", "web", ours, "template: {}")
	theirs := stored(t, "apps/Deployment", "wiki", "labels: {"+OwnerLabel+": them}", "template: {}")
	for name, c := range map[string]struct {
		old       kube.Object
		declared  objects
		hasLedger bool
		want      string
	}{
		"a database":              {old: set, want: "leaves behind the StatefulSet shop/db (), " + rows},
		"a claim":                 {old: claim, want: rows},
		"no data":                 {old: web, want: "leaves behind the Deployment shop/web ()"},
		"another configuration":   {old: theirs},
		"another block keeps it":  {old: set, declared: objects{set}},
		"an environment that ran": {old: set, hasLedger: true},
	} {
		want := c.old.Clone()
		want.Set("metadata.namespace", "second")
		q := plan.Inquiry{Known: map[string]plan.Facts{"k": {kube.NoLedger{}.Key(): !c.hasLedger}}}
		got := effectsIn(objects{set, claim, web, theirs}, q, declaring(c.declared...).Creation(want, false))
		if summary(got) != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
