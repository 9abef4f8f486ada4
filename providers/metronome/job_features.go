package metronome

import (
	"fmt"
	"slices"

	version "github.com/hashicorp/go-version"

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

// allFields is a version that has every field of the table.
var allFields = version.Must(version.NewVersion("0.6.58"))

func isOwnNetwork(n definition.JSON) bool { return n["mode"] != "host" }

// describe implements app.Kind.Describe. What it doesn't know stays a setting without a feature.
func describe(in *providers.Instance) ([]app.Setting, diag.List) {
	d := &definition.Describer{Writer: &definition.Writer{In: in, Kind: "job", Root: "run"}, Own: in.Body}
	if d.Native("metronome", readOnly); d.Diags.HasErrors() {
		return nil, d.Diags
	}
	d.Whole = definition.Copied(d.Def)
	run, _ := d.Def["run"].(definition.JSON)
	if run == nil {
		run = definition.JSON{}
	}
	d.Def["run"] = fields().Member("run").Fill(run, allFields)
	runtime := definition.Bare
	if run["ucr"] != nil {
		runtime = definition.InMesos
	} else if run["docker"] != nil || app.Sets(in.Body, "image") {
		runtime = definition.InDocker
		delete(run, "user") // Mesos doesn't pass it to docker run
	}
	for _, s := range definition.Objects(definition.Take(d.Def, "schedules")) { // there is one at most
		d.Common("schedules", func(b *providers.Body, at string) { b.Block("schedule", scheduleOf(s, at)) })
	}
	definition.Tidy(d.Def)
	d.Argument("id", "name")
	d.Argument("description", "description")
	d.Argument("run.docker.image", "image")
	d.Argument("run.ucr.image.id", "image")
	d.Parameters("run.docker.parameters")
	d.Sandbox("run.artifacts", runtime)
	d.JobEnvironment(!slices.ContainsFunc(definition.Objects(run["networks"]), isOwnNetwork))
	d.Task()
	d.Volumes("run.volumes")
	d.Networks("run.networks")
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
