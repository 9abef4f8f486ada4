package app

import (
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

func TestPortableOnlyForTheDeclaringApp(t *testing.T) {
	var cache Resource
	cache.ID = claimID("kubernetes.main", "cache")
	cache.Volumes = []Volume{{Host: providers.Attr[string]{V: "/srv/", Set: true}}}
	cache.Volumes[0].Data.Set = true
	q := &plan.Inquiry{Declared: []*plan.Resource{{Spec: cache}}}
	if !Portable(q, "kubernetes.main", "cache", "/srv") {
		t.Error("its own declaration doesn't count")
	}
	if Portable(q, "kubernetes.main", "db", "/srv") || Portable(q, "kubernetes.other", "cache", "/srv") {
		t.Error("the declaration covers another app")
	}
}

func TestStatefulApps(t *testing.T) {
	set := func(v string) providers.Attr[string] { return providers.Attr[string]{V: v, Set: true} }
	var persistent Volume
	persistent.Size.Set = true
	disposable := persistent
	disposable.Data = set("disposable")
	for name, c := range map[string]struct {
		volume Volume
		want   bool
	}{
		"persistent":  {persistent, true},
		"disposable":  {disposable, false},
		"a directory": {Volume{Host: set("/srv/db")}, true},
		"a socket":    {Volume{Host: set("/run/docker.sock")}, false},
	} {
		if got := (moving{Volumes: []Volume{c.volume}}).stateful(); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// summary returns the names of effects, each with its consent.
func summary(effects []plan.Effect) string {
	return strings.Join(providers.Map(effects, func(e plan.Effect) string {
		return strings.TrimSpace(e.Name() + " " + e.Needs)
	}), "; ")
}

func TestRemovalNamesItsData(t *testing.T) {
	s := State{Asked: true, Exists: true, LocalData: []string{"/srv/db"}, DeletedVolumes: []string{"pg"}}
	c := Resource{App: knownApp{state: s}, gone: true}.Diff(plan.Input{})
	const both = "leaves behind the data in /srv/db; deletes the persistent volume pg of db"
	for destroy, want := range map[bool]string{false: both + " data-loss", true: both} {
		effects := slices.Clone(c.Effects)
		for _, finder := range c.Guards {
			effects = append(effects, finder.Effects(&plan.Inquiry{Destroy: destroy}, "")...)
		}
		if got := summary(effects); got != want {
			t.Errorf("destroy is %t: %s", destroy, got)
		}
	}
}

func TestSecondWriterNamesTheOthersOnce(t *testing.T) {
	e := SecondWriter("/srv/db", "new", []string{"old", "old"})
	if e.Needs != plan.AllowDataLoss || e.String() != "shares /srv/db: new may write to it at the same time as old" {
		t.Errorf("got %+v", e)
	}
}

func TestTakeoverNeedsConsent(t *testing.T) {
	for name, c := range map[string]struct {
		state State
		owned *plan.Claim
		want  string
	}{
		"made by hand": {State{Exists: true}, nil, "takes over the app db takeover"},
		"adopted":      {State{Exists: true}, &plan.Claim{}, ""},
		"labelled":     {State{Exists: true, Owner: "shop"}, nil, ""},
		"new":          {State{}, nil, ""},
	} {
		if got := summary(c.state.Takeover(plan.Input{Owned: c.owned}, Apps, "db")); got != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestMoveNamesLogsWithoutConsent(t *testing.T) {
	for dir, want := range map[string]string{
		"/srv/db":      "leaves behind the data in /srv/db data-loss",
		"/var/log/web": "leaves behind the data in /var/log/web",
		"/run/web":     "",
	} {
		m := moving{Volumes: []Volume{{Host: providers.Attr[string]{V: dir, Set: true}}}}
		if got := summary(m.declaredData()); got != want {
			t.Errorf("%s, in a move: %q", dir, got)
		}
		if got := summary(State{LocalData: []string{dir}}.localData(Resource{})); got != want {
			t.Errorf("%s, in a rename: %q", dir, got)
		}
	}
}
