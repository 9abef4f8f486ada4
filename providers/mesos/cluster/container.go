package cluster

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// inContainer sets the flags that an agent in a container needs, and warns of tasks that it would
// lose.
func (s *settling) inContainer(a *agentsBlock, g *Group) {
	if !inImage(g.From) {
		return
	}
	// An image may include systemd, but it doesn't run in the container, and the agent would exit
	// because of that.
	if row, found := release.Flags().Lookup(release.Agent, "systemd_enable_support", s.c.Version); found.Accepted() {
		s.usual(row.Name, false)
	}
	for _, d := range a.Disks {
		if !slices.ContainsFunc(g.From.Options, func(o string) bool { return strings.Contains(o, d.Path+":") }) {
			s.errorf(d.Range, "Disk is not in the container", "The agents %q run in containers that contain only their work_dir: data of tasks on %s would be lost, or the agent would fail to start. Add --volume=%s:%s to the options of the image.", g.name, d.Path, d.Path, d.Path)
			return
		}
	}
	if slices.Contains(a.Containerizers.V, "docker") {
		if s.c.TLS.On && !s.byHand.Has("docker_mesos_image") {
			s.errorf(a.Range, "Executors without certificates",
				"The agents %q and the executors of their tasks run in containers that see only Docker's socket and their sandbox. Without the certificates in %s, executors end at once and every task fails. Set docker_mesos_image in flags to an image that contains these files, install Mesos on the hosts of these agents, or set tls { enabled = false }.", g.name, tlsDir)
			return
		}
		// Otherwise the executors would end with the agent's container (Mesos
		// docs/docker-containerizer.md).
		s.usual("docker_mesos_image", g.From.Image)
	}
	if len(a.Containerizers.V) == 0 || slices.Contains(a.Containerizers.V, "mesos") {
		s.add(diag.Warnf(a.Containerizers.Place(a.Range), "Tasks end with the agent",
			"The agents %q run in containers, and tasks of the Mesos containerizer run inside them: each restart of an agent ends its tasks. Set containerizers = [\"docker\"], so that tasks get their own containers.", g.name))
	}
}
