package view

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/rollout"
)

// fleetPlan restarts the agents of a fleet, a tenth at a time after a canary, and gives each
// of them a file of its own.
func fleetPlan(hosts int) *planfile.Outline {
	const group = "mesos.prod.agents"
	p := &planfile.Outline{Name: "fleet", Blocks: []plan.BlockNeeds{{Block: "zookeeper.main"},
		{Block: "mesos.prod", Needs: []string{"zookeeper.main"}}, {Block: "file.rack", Needs: []string{"mesos.prod"}}}}
	for i := range hosts {
		h := fmt.Sprintf("a%d", i+1)
		p.Lanes = append(p.Lanes, h)
		agent := plan.Addr(`mesos.prod.agent["` + h + `"]`)
		p.Items = append(p.Items,
			planfile.OutlineItem{Addr: agent + ".flags", Lane: h, Path: "/etc/mesos-slave", Source: src(48),
				Within: `mesos "prod"`, Group: group, Action: plan.Update,
				Deltas: []plan.Delta{{Field: "executor_registration_timeout", Before: "5mins", After: "10mins"}}, Ops: []string{"write /etc/mesos-slave/executor_registration_timeout"}},
			planfile.OutlineItem{Addr: agent + ".service", Lane: h, Source: src(48), Within: `mesos "prod"`,
				Group: group, Action: plan.Update, Risk: plan.Risk{Level: plan.Restart},
				Deltas: []plan.Delta{{Field: "restarted", Before: "false", After: "true"}}, Why: []string{string(agent) + ".flags changes"}, Ops: []string{"restart mesos-slave"}},
			planfile.OutlineItem{Addr: plan.Addr(`file.rack["` + h + `"]`), Lane: h, Path: "/etc/rack", Source: src(90),
				Within: `file "rack"`, Action: plan.Update,
				Deltas: []plan.Delta{{Field: "content", Text: true, Before: fmt.Sprintf("rack=%d\nslot=%d\n", i/40, i%40), After: fmt.Sprintf("rack=%d\nslot=%d\nroom=7\n", i/40, i%40)}}})
	}
	p.Groups = []rollout.Start{{Group: group, Members: p.Lanes, Serving: p.Lanes}}
	batch := max(1, hosts/10)
	for from := 0; from < hosts; {
		to := min(hosts, from+batch)
		if from == 0 {
			to = 1 // the canary
		}
		lanes := p.Lanes[from:to]
		p.Timeline = append(p.Timeline, rollout.Step{N: len(p.Timeline) + 1, Lanes: lanes, Groups: []rollout.GroupStep{
			{Group: group, Working: lanes, Down: lanes, Up: lanes, Serving: hosts - len(lanes), Need: hosts - batch, Size: hosts, What: "available agents"}}})
		from = to
	}
	return p
}

// reviewed is samplePlan as files have it.
func reviewed() *planfile.Outline {
	p := samplePlan()
	p.Allow, p.Limit, p.Targets, p.Forget, p.AllowLost = []string{"kills"}, []string{"!a7"}, []string{"mesos.prod"}, []string{"a8"}, true
	p.Blocks = []plan.BlockNeeds{{Block: "file.app", Needs: []string{"mesos.prod"}}, {Block: "mesos.prod", Needs: []string{"package.java", "zookeeper.main"}}, {Block: "package.java"}, {Block: "zookeeper.main"}}
	p.Warnings = []planfile.Warning{{Summary: "Group is not settled", Detail: "m3 does not serve now.",
		Source: src(31)}}
	p.Passes = []planfile.PassNote{{Block: "mesos.prod", Source: src(31),
		Passes: []planfile.PassText{{Title: "TLS beside plaintext", Why: "Frameworks must follow first."},
			{Title: "as declared"}}}}
	return p
}

// summarized is reviewed with an overview that has one of everything.
func summarized() *planfile.Outline {
	p := reviewed()
	line := func(a plan.Action, field, before, after string, hosts ...string) planfile.Line {
		return planfile.Line{Action: a, Field: field, Before: before, After: after, Hosts: hosts}
	}
	mesos := planfile.Block{Addr: "mesos.prod", Source: src(31), Notes: []planfile.Note{{Text: "12 tasks run there"}},
		Lines: []planfile.Line{line(plan.Update, "masters.quorum", "1", "2"), line(plan.Delete, "agents", "", "", "a2"),
			{Action: plan.Update, Field: "secret", Secrecy: plan.Secret, Remark: "rotates"}}}
	for i := range 5 {
		mesos.Lines = append(mesos.Lines, line(plan.Create, "rack", "", itoa(i), "a"+itoa(i)))
	}
	p.Overview = &planfile.Overview{
		Blocks: []planfile.Block{mesos,
			{Addr: "file.motd", Source: src(80),
				Lines: []planfile.Line{line(plan.Create, "", "", "path /etc/motd", "m1")}},
			{Addr: "file.app", Lines: []planfile.Line{{Action: plan.Update, Delta: p.Items[9].Deltas[0]}}}},
		Impacts: []planfile.Impact{
			{Kind: plan.Exposes, Object: "port 8080", Needs: "access", Harm: planfile.OpensAccess},
			{Kind: planfile.Downtime, Object: "app.db", Detail: "it has one instance", Harm: planfile.Unavailable},
			{Kind: plan.Restarts, Object: "service.cron", Hosts: []string{"a1"}, Harm: planfile.Restarting}},
		Order: []planfile.Turn{
			{N: 1, Names: []string{"mesos.prod.masters"}, Hosts: []string{"m2", "m3", "m1"}, AtOnce: 1, Seconds: 90,
				Verbs: []string{"restart"}, Remarks: []string{"the leader last"}},
			{N: 2, Names: []string{"mesos.prod.agents.ssd"}, Hosts: []string{"a2"}, Verbs: []string{"move 12 tasks"}}}}
	return p
}

func pageOf(t testing.TB, p *planfile.Outline) string {
	t.Helper()
	b, err := Page(p, secrets())
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestPage(t *testing.T) {
	text := pageOf(t, reviewed())
	golden(t, "page.html", text[strings.Index(text, "<header>"):strings.Index(text, "<script>")])
	none := pageOf(t, &planfile.Outline{Name: "prod", Lanes: []string{"m1"}})
	if !strings.Contains(none, "prod is as declared on 1 host.") || strings.Contains(none, "<h2") {
		t.Errorf("a plan without changes:\n%s", none[strings.Index(none, "<header>"):strings.Index(none, "<script>")])
	}
}

func TestPageBeginsWithTheOverview(t *testing.T) {
	text := pageOf(t, summarized())
	golden(t, "page-overview.html", text[strings.Index(text, "<header>"):strings.Index(text, `<h2 id="hosts">`)])
	if strings.Contains(text, "drains") {
		t.Error("tasks drain, and don't move")
	}
}

func TestPageColoursFollowTheOutcome(t *testing.T) {
	app := func(a plan.Action, level plan.Level, effects ...plan.Effect) []planfile.OutlineItem {
		return []planfile.OutlineItem{{Addr: `module.shop.app.web["a"]`, Lane: "m1", Action: a, Effects: effects,
			Risk: plan.Risk{Level: level, Tasks: 2}}}
	}
	overview := func(kind plan.EffectKind, object string) *planfile.Overview {
		x := planfile.Impact{Kind: kind, Object: object, Harm: planfile.HarmOf(kind, "")}
		return &planfile.Overview{Impacts: []planfile.Impact{x}}
	}
	removal := app(plan.Delete, plan.Kills, plan.Effect{Kind: plan.Closes, Object: "port 80"})
	restart := []planfile.OutlineItem{{Addr: "service.db", Lane: "m1", Group: "service.db", Action: plan.Update,
		Risk: plan.Risk{Level: plan.Drains, Tasks: 6}}}
	alone := []rollout.Step{{N: 1, Groups: []rollout.GroupStep{{Group: "service.db", Down: []string{"m1"}, Size: 1}}}}
	group := []rollout.Start{{Group: "service.db", Members: []string{"m1"},
		Apps: []rollout.AppCost{{Name: "/db"}}}}
	for _, c := range []struct {
		name       string
		plan       planfile.Outline
		has, lacks []string
	}{
		{"rolling update", planfile.Outline{Items: app(plan.Update, plan.Drains), Overview: &planfile.Overview{}},
			[]string{"Nothing stands out", `"badge low">replaces 2 tasks`}, []string{`medium"`, `high"`}},
		{"rolling update, saved earlier", planfile.Outline{Items: app(plan.Update, plan.Drains)},
			[]string{"Nothing stands out"}, []string{`medium"`, `high"`}},
		{"removed app", planfile.Outline{Items: removal, Overview: overview(plan.Closes, "port 80")},
			[]string{`"high"><strong>Closes: port 80</strong>`, `href="#c1"`, "Unchanged: 1 host"},
			[]string{"Tasks end"}},
		{"removed app, saved earlier", planfile.Outline{Items: removal},
			[]string{"Affects data, access", "Unchanged: 1 host"}, nil},
		{"downtime", planfile.Outline{Items: restart, Timeline: alone, Groups: group,
			Overview: overview(planfile.Downtime, "service.db")},
			[]string{`"high"><dt>service.db</dt><dd>downtime`, `"count high"`, "Tasks move: 1 host"}, nil},
		{"downtime, saved earlier", planfile.Outline{Items: restart, Timeline: alone, Groups: group},
			[]string{`"high"><dt>/db</dt><dd>downtime`, `"count high"`}, nil},
		{"unnoticed outage", planfile.Outline{Items: restart, Timeline: alone, Overview: &planfile.Overview{}},
			[]string{"serve for a while", `"count medium"`}, []string{`high"`, "downtime"}},
	} {
		c.plan.Lanes = []string{"m1"}
		text := pageOf(t, &c.plan)
		text = text[strings.Index(text, "<header>"):strings.Index(text, "<script>")]
		for _, part := range slices.Concat(c.has, c.lacks) {
			if want := slices.Contains(c.has, part); strings.Contains(text, part) != want {
				t.Errorf("%s: has %s: %v\n%s", c.name, part, !want, text)
			}
		}
	}
}

func TestPageAsksAboutDowntime(t *testing.T) {
	p := &planfile.Outline{Name: "prod", Lanes: []string{"m1"},
		Items: []planfile.OutlineItem{{Addr: "mesos.prod.service", Lane: "m1", Action: plan.Update}},
		Timeline: []rollout.Step{{N: 1, Groups: []rollout.GroupStep{
			{Group: "mesos.prod.masters", Working: []string{"m1"}, Down: []string{"m1"}, Size: 1, What: "quorum"}}}}}
	if text := pageOf(t, p); !strings.Contains(text, "mesos.prod.masters has downtime") {
		t.Errorf("the restart of the only master isn't asked about:\n%s", text[strings.Index(text, "<header>"):])
	}
}

// elements calls f for each element of a page.
func elements(t *testing.T, page string, f func(*html.Node)) {
	t.Helper()
	doc, err := html.Parse(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	for n := range doc.Descendants() {
		if n.Type == html.ElementNode {
			f(n)
		}
	}
}

// hostile is text that does harm if it isn't escaped, in the ways that matter inside elements,
// attributes, scripts and styles.
const hostile = `</script></style></title></pre>--><script>parent.evil=1</script><img src=//192.0.2.1 onerror=evil=1>"' onclick="evil=1 javascript:evil=1 {{.}} ${evil} ` + "\x00\x1b[31m\u202e\u2066\xff hunter22"

// everywhere adds text to every string of a plan but its actions.
func everywhere(v reflect.Value, text string) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			everywhere(v.Elem(), text)
		}
	case reflect.Struct:
		for _, field := range v.Fields() {
			if field.CanSet() {
				everywhere(field, text)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			everywhere(v.Index(i), text)
		}
	case reflect.Map:
		for _, k := range v.MapKeys() {
			old := v.MapIndex(k)
			v.SetMapIndex(k, reflect.Value{})
			v.SetMapIndex(reflect.ValueOf(k.String()+text), reflect.ValueOf(old.String()+text))
		}
	case reflect.String:
		if v.Type() != reflect.TypeFor[plan.Action]() {
			v.SetString(v.String() + text)
		}
	}
}

func TestPageKeepsTextOfUsersText(t *testing.T) {
	t.Run("without an overview", func(t *testing.T) { keepsText(t, reviewed()) })
	t.Run("with an overview", func(t *testing.T) { keepsText(t, summarized()) })
}

func keepsText(t *testing.T, p *planfile.Outline) {
	everywhere(reflect.ValueOf(p), hostile)
	text := pageOf(t, p)
	for _, bad := range []string{"hunter22", "\u202e", "\u2066", "\x00", "\x1b"} {
		if at := strings.Index(text, bad); at >= 0 {
			t.Errorf("%q shows: %s", bad, text[max(0, at-200):at])
		}
	}
	count := map[string]int{}
	elements(t, text, func(n *html.Node) {
		count[n.Data]++
		for _, a := range n.Attr {
			switch {
			case strings.HasPrefix(a.Key, "on"), a.Key == "src", a.Key == "style", a.Key == "srcdoc":
				t.Errorf("<%s> has %s=%q", n.Data, a.Key, a.Val)
			case a.Key == "href" && !regexp.MustCompile(`^(#[a-z0-9]+|data:,)$`).MatchString(a.Val):
				t.Errorf("<%s> leads to %q", n.Data, a.Val)
			}
		}
	})
	if count["script"] != 1 || count["style"] != 1 || count["img"] != 0 || count["title"] != 1 {
		t.Errorf("elements: %v", count)
	}
}

// A page of a thousand hosts opens at once as long as it is small.
func TestPageOfThousandHostsIsSmall(t *testing.T) {
	text := pageOf(t, fleetPlan(1000))
	n := 0
	elements(t, text, func(*html.Node) { n++ })
	if len(text) > 1<<20 || n > 20000 {
		t.Errorf("%d bytes, %d elements", len(text), n)
	}
}

func TestLongRolloutIsFolded(t *testing.T) {
	p := fleetPlan(100)
	p.Timeline = nil
	for i, h := range p.Lanes {
		lane := []string{h}
		p.Timeline = append(p.Timeline, rollout.Step{N: i + 1, Lanes: lane, Groups: []rollout.GroupStep{
			{Group: p.Groups[0].Group, Working: lane, Down: lane, Up: lane, Serving: 99, Need: 98 + i/99, Size: 100, What: "available agents"}}})
	}
	text := pageOf(t, p)
	for _, want := range []string{`<span class="n">1 to 99</span> <span class="who"><b>a1 to a99</b> 99 steps, 1 host at a time: down`, `<span class="n">100</span> <span class="who"><b>a100</b> down`} {
		if !strings.Contains(text, want) {
			t.Errorf("the page doesn't contain %s", want)
		}
	}
}

func TestStepsOfOneMemberAreOneRow(t *testing.T) {
	p, host := fleetPlan(2), []string{"a1"}
	step := rollout.GroupStep{Group: p.Groups[0].Group, Working: host, Serving: 1, Need: 1, Size: 2}
	first, second := step, step
	first.Down, second.Up, second.Drains = host, host, 5
	p.Timeline = []rollout.Step{{N: 1, Groups: []rollout.GroupStep{first}}, {N: 2, Groups: []rollout.GroupStep{second}}}
	const want = `<span class="n">1 to 2</span> <span class="who"><b>a1</b> down; moves 5 tasks`
	if text := pageOf(t, p); !strings.Contains(text, want) {
		t.Errorf("the page doesn't contain %s", want)
	}
}

func BenchmarkPage(b *testing.B) {
	p := fleetPlan(1000)
	for b.Loop() {
		pageOf(b, p)
	}
}

func TestHostRanges(t *testing.T) {
	numbers := func(format string, from, to int) (out []string) {
		for i := from; i <= to; i++ {
			out = append(out, fmt.Sprintf(format, i))
		}
		return out
	}
	for _, c := range []struct {
		hosts []string
		want  string
	}{
		{numbers("a%d", 1, 4), "a1, a2, a3, a4"},
		{numbers("a%d", 1, 100), "a1 to a100"},
		{numbers("h[%d]", 0, 20), "h[0] to h[20]"},
		{append(numbers("a%02d", 1, 20), "b", "a22", "a23"), "a01 to a20, a22, a23, b"},
		{append(numbers("a%d", 1, 12), "a013", "a0"), "a0 to a12, a013"},
		{numbers("a99999999999%d", 10, 22), "a9999999999910 to a9999999999922"},
	} {
		if got := hostRanges(c.hosts); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
