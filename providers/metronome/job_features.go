package metronome

import (
	"fmt"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

// plainFeatures has the defaults of fields.txt as usual values.
var plainFeatures = []definition.Plain{
	{Path: "run.user", Feature: app.User},
	{Path: "run.disk", Feature: app.Disk, Usual: "0"},
	{Path: "run.gpus", Feature: app.GPUs, Usual: "0"},
	{Path: "run.artifacts", Feature: app.Fetch},
	{Path: "run.secrets", Feature: app.StoredSecret},
	{Path: "run.env", Feature: app.StoredSecret},
	{Path: "run.docker.privileged", Feature: app.Privileged},
	{Path: "run.docker.forcePullImage", Feature: app.AlwaysPull},
	{Path: "run.ucr.privileged", Feature: app.Privileged},
	{Path: "run.ucr.image.forcePull", Feature: app.AlwaysPull},
	{Path: "run.ucr.image.kind", Usual: `"docker"`},
	{Path: "run.taskKillGracePeriodSeconds", Feature: app.StopGrace},
	{Path: "run.maxLaunchDelay", Feature: app.Backoff, Usual: "3600"},
	{Path: "dependencies"},
}

// describe implements app.Kind.Describe. What it doesn't know stays a setting without a feature.
func describe(in *providers.Instance) ([]app.Setting, diag.List) {
	d := &definition.Describer{Writer: &definition.Writer{In: in, Kind: "job", Root: "run"}}
	if d.Native("metronome", readOnly); d.Diags.HasErrors() {
		return nil, d.Diags
	}
	for _, s := range definition.Objects(definition.Take(d.Def, "schedules")) { // there is one at most
		d.Common("schedules", func(b *providers.Body, at string) { b.Block("schedule", scheduleOf(s, at)) })
	}
	definition.Tidy(d.Def)
	d.Argument("id", "name")
	d.Argument("description", "description")
	d.Argument("run.docker.image", "image")
	d.Argument("run.ucr.image.id", "image")
	d.Task()
	d.Volumes("run.volumes")
	d.Networks("run.networks")
	d.Parameters("run.docker.parameters")
	for i, c := range definition.Objects(definition.Take(d.Def, "run.placement.constraints")) {
		text := func(name string) string { v, _ := c[name].(string); return v }
		d.Constraint(fmt.Sprintf("run.placement.constraints[%d]", i), text("attribute"), text("operator"), text("value"))
	}
	if restart, _ := definition.Take(d.Def, "run.restart").(definition.JSON); restart["policy"] == "ON_FAILURE" {
		d.Add("run.restart", app.Retries, "", nil)
	}
	definition.Tidy(d.Def)
	d.Plain(plainFeatures)
	d.Rest("run")
	return d.Settings, nil
}
