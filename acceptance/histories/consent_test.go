package histories

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/world"
)

// afterRefusal demands that a command is refused and changes nothing, also the second time. It returns the
// command with the consent that the refusal asks for.
func (t *trial) afterRefusal(c world.Command, danger string) world.Command {
	flag := "-allow=" + danger
	for range 2 {
		o := t.run(c, cut{})
		o.exits = []int{7}
		t.judge(o)
		if said := o.said.String(); !strings.Contains(said, flag) {
			panic(violation{"a refusal names its flag", fmt.Sprintf("%s is missing in:\n%s", flag, said)})
		}
	}
	c.Args = slices.Insert(slices.Clone(c.Args), 1, flag)
	return c
}

// leaves runs a command that must succeed, and change exactly these values.
func (t *trial) leaves(c world.Command, want snapshot) {
	o := t.run(c, cut{})
	o.exits = []int{0}
	o.must(want)
	t.judge(o)
}

// teamsDir holds the files of configurations without a name.
const teamsDir = "/srv/teams"

const teamHCL = `
file %[1]q {
  on      = host.m2
  path    = "` + teamsDir + `/%[1]s"
  content = %[1]q
}
`

// teamCommand applies a configuration that is named after its directory, TEAM/deploy.
func (t *trial) teamCommand(team, blocks string) world.Command {
	c := t.command("apply")
	c.Name = team + "/deploy"
	c.HCL = t.w.Site().HCL([]string{"m2"}) + blocks
	return c
}

// applyNamesake lets a second team apply a configuration with the default name of the first one.
func (t *trial) applyNamesake() {
	apply := func(team string) world.Command { return t.teamCommand(team, fmt.Sprintf(teamHCL, team)) }
	file := func(team string) key { return key{fileOf, "m2", teamsDir + "/" + team} }
	first, second := "red", "blue"
	if t.seen[file(second)] != "" {
		first, second = second, first
	}
	t.leaves(apply(first), snapshot{file(first): first})
	t.leaves(t.afterRefusal(apply(second), "takeover"), snapshot{file(first): "", file(second): second})
}

// dropSetting adds a variable to an adopted agent's original file, and changes the agents.
func (t *trial) dropSetting(n int) {
	t.settle()
	file := key{fileOf, t.declared.agents[n%len(t.declared.agents)], "/etc/default/mesos-slave"}
	if t.seen[file] != handMadeAgent.files[file.name] {
		return
	}
	t.w.Write(file.of, map[string]string{file.name: t.seen[file] + "\nexport SITE_SHELF=7"})
	t.look()
	t.handEdits = append(t.handEdits, snapshot{file: t.seen[file]})
	t.edit(func(c *config) { changeNamed("timeout").edit(t, c, n) })
	t.applyWith(t.afterRefusal(t.command("apply"), "drops"), succeeds, cut{})
	t.closeRollout()
}
