package process

import (
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

var _ minimum.Limited = Daemon{}

// limit returns the pair that bounds the version of Docker, nil if any version may do.
func (p *Preflight) limit() *minimum.Pair {
	if p == nil || p.OwnDockerAPI || !callsDocker(p.Want) {
		return nil
	}
	return limitOf(p.Version)
}

func limitOf(mesos *version.Version) *minimum.Pair {
	switch {
	case release.Docker29.In(mesos):
		return nil
	case release.Docker26.In(mesos):
		return &minimum.DockerEntrypoints
	}
	return &minimum.DockerImages
}

// callsDocker reports whether an agent with these flags calls the host's client of Docker. Another
// program may ask for any version of the API.
func callsDocker(flags map[string]string) bool {
	return slices.Contains(strings.Split(flags["containerizers"], ","), "docker") &&
		slices.Contains([]string{"", "docker", "/usr/bin/docker"}, flags["docker"])
}

// Limit implements minimum.Limited.
func (s Daemon) Limit() *minimum.Pair { return s.Host.limit() }

// HadLimit implements minimum.Limited. The files tell the flags of an agent that is down.
func (s Daemon) HadLimit(f plan.Facts) bool {
	now, _ := s.running(f)
	if !now.Read {
		file, _ := FlagFile(s.Dirs[0] + "/containerizers").In(f)
		now.Flags = map[string]string{"containerizers": strings.TrimSpace(string(file.Content))}
	}
	if from := s.Jump.From(f); from != nil && limitOf(from) != s.Limit() {
		return false
	}
	return callsDocker(now.Flags) && !slices.Contains(now.Env, minimum.DockerAPI)
}
