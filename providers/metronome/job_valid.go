package metronome

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

var (
	jobID = lazy.Compile(`^[a-z0-9]+(-+[a-z0-9]+)*(\.[a-z0-9]+(-+[a-z0-9]+)*)*$`)
	// singleDashes are the versions that refuse two dashes in a row (jobspec_v0.schema.json).
	singleDashes = version.MustConstraints(version.NewConstraint(">= 0.6.43, < 0.6.70"))
	// lenient matches the objects in which Metronome's schema allows unknown fields.
	lenient = lazy.Compile(`^(schedules\[|dependencies\[|run\.(env|secrets)\.)`)
)

// split returns the jobs of a list, as Metronome's API returns them; nil for a single job.
func split(json string) (parts []app.Part, err error) {
	file, _ := definition.Parse(json) // AcceptJob reports the error
	list, isList := file.([]any)
	if one, _ := file.(definition.JSON); !isList {
		list = []any{one}
	}
	ofChronos := func(o definition.JSON) bool {
		return o["name"] != nil && o["run"] == nil && (o["schedule"] != nil || o["parents"] != nil)
	}
	if slices.ContainsFunc(definition.Objects(list), ofChronos) {
		return nil, errors.New("holds a job of Chronos. Put it into a chronos block instead")
	} else if slices.ContainsFunc(definition.Objects(list), func(o definition.JSON) bool { return o["cron"] != nil }) {
		return nil, errors.New("holds a schedule, not a job. Put it into the list schedules of the job, " +
			"or write a schedule block")
	} else if !isList {
		return nil, nil
	} else if len(list) == 0 {
		return nil, errors.New("holds a list without jobs. Add one, or remove the block")
	}
	for i, v := range list {
		o, _ := v.(definition.JSON)
		p := app.Part{Def: o}
		if p.Name, _ = o["id"].(string); p.Name == "" {
			return nil, fmt.Errorf("has no job with an id at [%d] of its list", i)
		}
		for _, d := range definition.Objects(o["dependencies"]) {
			p.After = append(p.After, fmt.Sprint(d["id"]))
		}
		parts = append(parts, p)
	}
	return parts, nil
}

// check reports what this version of Metronome would refuse or silently ignore.
func check(w *definition.Writer, v *version.Version) {
	c := definition.Checker{Platform: "Metronome", Version: v, Say: w.Say, Ignored: w.Ignored,
		IgnoresIn: lenient.MatchString}
	c.Check(fields(), w.Def, "")
	validate(w, v)
	checkEnd(w, time.Now())
}

// validate reports fields that are valid on their own, but which Metronome refuses or silently
// ignores in this combination (JobRunSpec.scala, JobSpec.scala, Network.scala,
// MarathonImplicits.scala).
func validate(w *definition.Writer, v *version.Version) {
	o, say := w.Def, w.Say
	if id, _ := o["id"].(string); !jobID.MatchString(id) || singleDashes.Check(v.Core()) && strings.Contains(id, "--") {
		say("id", "must have lower case letters and digits, with dots between its parts and single dashes within "+
			"them; this is %q. Set name", id)
	}
	if id := definition.Repeated(definition.Objects(o["dependencies"]), "id"); id != nil {
		say("dependencies", "have %q twice", id)
	}
	definition.Each(o, "run.placement.constraints[]", func(path string, c definition.JSON) {
		if c["value"] == nil {
			w.Ignored(path, "has no value, so Metronome silently ignores it")
		}
	})
	schedules := definition.Objects(o["schedules"])
	switch {
	case len(schedules) > 1:
		say("schedules", "can have one schedule only")
	case len(schedules) == 1 && len(definition.Objects(o["dependencies"])) > 0:
		say("dependencies", "can't be combined with a schedule")
	case len(schedules) == 1:
		s := schedules[0]
		if _, _, err := schedule(s); err != nil {
			say("schedules[0]."+err.field, "%s", err.why)
		}
		if id, _ := s["id"].(string); !jobID.MatchString(id) {
			say("schedules[0].id", "must have lower case letters, digits, dashes and dots; this is %q", id)
		}
	}
	run := definition.Member(o, "run")
	container := run["docker"] != nil || run["ucr"] != nil
	args, _ := run["args"].([]any)
	switch {
	case run["cmd"] == nil && !container && len(args) > 0:
		say("run.args", "needs an image. Without one, write command as one line for a shell")
	case run["cmd"] == nil && !container:
		say("", "needs something to run. Set command or image")
	case run["cmd"] == "":
		say("run.cmd", "must not be empty")
	case run["cmd"] != nil && len(args) > 0:
		say("run.args", "can't be combined with cmd")
	case run["docker"] != nil && run["ucr"] != nil:
		say("run.ucr", "can't be combined with docker")
	}
	if n, _ := run["gpus"].(float64); n > 0 && run["docker"] != nil {
		say("run.gpus", "aren't available with docker. Use ucr")
	}
	validateVolumes(w, run, container)
	validateNetworks(run, container, say)
}

func validateVolumes(w *definition.Writer, run definition.JSON, container bool) {
	used, say := map[string]bool{}, w.Say
	for i, v := range definition.Objects(run["volumes"]) {
		at := fmt.Sprintf("run.volumes[%d]", i)
		name, secret := v["secret"].(string)
		switch {
		case secret && run["docker"] != nil:
			say(at, "has a secret, which needs ucr instead of docker")
		case secret == (v["hostPath"] != nil), secret == (v["mode"] != nil):
			say(at, "needs either secret, or hostPath and mode")
		case !container:
			w.Ignored(at, "needs an image: Metronome silently ignores volumes of tasks without a container")
		}
		used[name] = secret
	}
	env := definition.Member(run, "env")
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if s, ok := env[name].(definition.JSON); ok {
			of := fmt.Sprint(s["secret"])
			if used[of] = true; definition.Member(run, "secrets")[of] == nil {
				say("run.env."+name, "refers to the secret %q, which secrets doesn't have", of)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(definition.Member(run, "secrets"))) {
		if !used[name] {
			say("run.secrets."+name, "isn't used by env or volumes, and Metronome refuses that")
		}
	}
}

func validateNetworks(run definition.JSON, container bool, say definition.Say) {
	nets, names := definition.Objects(run["networks"]), map[string]bool{}
	for i, n := range nets {
		at, own := fmt.Sprintf("run.networks[%d]", i), n["mode"] == "container"
		switch {
		case !container && n["mode"] != "host":
			say(at, "needs an image: tasks without a container use the network of their agent")
		case own != (n["name"] != nil):
			say(at, "needs a name with the mode container, and can't have one with other modes")
		case len(nets) > 1 && (!own || run["docker"] != nil):
			say("run.networks", "can have several networks only with the mode container and ucr")
		case names[fmt.Sprint(n["name"])]:
			say(at, "is the second network %v", n["name"])
		}
		names[fmt.Sprint(n["name"])] = true
	}
}
