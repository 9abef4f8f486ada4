package metronome

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/steps"
)

// recognise finds the jobs of the Metronomes that run.
var recognise = &providers.Recognise{
	Ask: func(s *providers.Survey, host string) []plan.Query {
		if h, ok := on(s, host); ok {
			return []plan.Query{h.all()}
		}
		return nil
	},
	Find: func(s *providers.Survey) (out []providers.Found) {
		labels := map[string]bool{}
		for _, m := range s.Found("metronome") {
			h, ok := on(s, m.Handle.(string))
			if !ok {
				continue
			}
			all, err := h.all().Decode[[]json.RawMessage](s.Facts[h.Hosts[0]])
			if err != nil {
				s.Omit(&m, "all jobs of "+m.Address(), problem(err))
				continue
			}
			for _, raw := range all {
				one, err := parse(raw)
				if err != nil {
					named, _ := steps.DecodePart[struct{ ID string }](raw) // the error is the same
					s.Omit(&m, "the job "+named.ID, "its definition is unreadable: "+err.Error())
					continue
				}
				owner := definition.Member(one.def, "labels")[definition.OwnerLabel]
				if s.Adoptable(fmt.Sprint("the job ", one.def["id"]), owner) {
					out = append(out, blockOf(h, one.def, m.Address(), labels))
				}
			}
		}
		return out
	},
}

// on returns the Metronome on a host. Of several instances, only the one on the first host is
// returned.
func on(s *providers.Survey, host string) (*Handle, bool) {
	r, ok := software.First(s, host)
	if !ok {
		return nil, false
	}
	return &Handle{Hosts: []string{host}, Version: r.Version, API: steps.API{Proxied: true, Servers: []steps.Server{{URL: "http://" + r.Address(s)}}}}, true
}

// essential removes everything from a definition that means the same without it.
func essential(h *Handle, have definition.JSON) definition.JSON {
	out, j := definition.Copied(have), Job{Handle: h}
	for name := range out {
		if !fields().Has(name) || slices.Contains(readOnly, name) {
			delete(out, name)
		}
	}
	for _, s := range definition.Objects(out["schedules"]) {
		delete(s, "nextRunAt")
	}
	want := j.normal(have)
	definition.Trim(out, func() bool {
		now := definition.Copied(out)
		if definition.Member(now, "run") == nil {
			now["run"] = definition.JSON{}
		}
		require(definition.Member(now, "run"))
		return len(definition.Differences(want, j.normal(now), "")) == 0
	})
	return out
}

func blockOf(h *Handle, have definition.JSON, platform string, labels map[string]bool) providers.Found {
	id := fmt.Sprint(have["id"])
	label := definition.LabelFor("job", strings.ReplaceAll(id, ".", "/"), labels)
	out := providers.Found{Labels: []string{label}}
	b := &out.Body
	r := definition.Reader{Def: essential(h, have), Root: "run", Body: b, At: h.Hosts[0] + ":/v1/jobs"}
	b.Set("platform", providers.RefTo(platform), "")
	if id != label {
		b.SetText("name", id, r.At)
	}
	if text, ok := r.Def["description"].(string); ok {
		b.SetText("description", text, r.At)
	}
	run := definition.Member(r.Def, "run")
	if image, ok := definition.Member(run, "docker")["image"].(string); ok {
		b.SetText("image", image, r.At)
		delete(definition.Member(run, "docker"), "image")
	}
	r.Task()
	if list := definition.Objects(r.Def["schedules"]); len(list) > 0 {
		b.Block("schedule", scheduleOf(list[0], r.At))
	}
	for _, name := range []string{"id", "description", "schedules", "run"} {
		delete(r.Def, name)
	}
	if len(r.Def) > 0 { // fields that the block has no arguments for
		if run == nil {
			run = definition.JSON{}
		}
		run["json"] = string(definition.Encoded(r.Def))
	}
	r.Native("metronome", run)
	return out
}

// scheduleOf is the inverse of defineSchedule.
func scheduleOf(s definition.JSON, at string) (b providers.Body) {
	text := func(name string) string { v, _ := s[name].(string); return v }
	b.SetText("cron", text("cron"), at)
	b.SetText("timezone", text("timezone"), at)
	if n, ok := s["startingDeadlineSeconds"].(float64); ok {
		b.SetText("starting_deadline", fmt.Sprintf("%ds", int(n)), at)
	}
	if p := text("concurrencyPolicy"); p != "" {
		b.Set("concurrent", cty.BoolVal(p == "ALLOW"), at)
	}
	if on, ok := s["enabled"].(bool); ok {
		b.Set("enabled", cty.BoolVal(on), at)
	}
	return b
}
