package cluster

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// dockerBlock is the Docker engine of a group of agents.
type dockerBlock struct {
	docker.Settings
	Range   diag.Range                    `cf:",range"`
	Shared  providers.Attr[providers.Ref] `cf:"engine" doc:"a docker block that declares the engine, instead of the settings here"`
	Program providers.Attr[string]        `cf:"program" feeds:"docker" doc:"Docker client binary that agents call; default: docker"`
}

const (
	pullTimeout   = "5mins"
	timeoutOfPull = "executor_registration_timeout"
)

func (s *settling) docker(in *providers.Instance, a *agentsBlock, g *Group) {
	uses := slices.Contains(a.Containerizers.V, "docker")
	images := uses || slices.ContainsFunc(a.ImageProviders.V, func(s string) bool { return strings.EqualFold(s, "docker") })
	if images && !s.byHand.Has(timeoutOfPull) {
		s.usual(timeoutOfPull, pullTimeout)
		g.pullTimeout = true
	}
	d := a.Docker
	if d == nil {
		g.NeedsEngine = uses && !s.byHand.Has("docker_socket")
		return
	}
	if a.Containerizers.Set && !uses {
		s.add(diag.Warnf(d.Range, "Docker engine without its containerizer", "containerizers doesn't include docker, so no task can use the engine. Add it, or remove the block."))
	}
	e, ds := d.engine(in, a)
	if s.add(ds); e == nil {
		return
	}
	s.set("docker", d.Program.Or("docker"), d.Program.Place(d.Range))
	s.set("docker_socket", e.Socket, d.Socket.Place(d.Range))
	if !e.External {
		g.Engine = e
	}
	const summary = "Docker needs its classic image store"
	switch {
	case !uses || release.Docker26.In(g.Version):
	case g.needsOldAPI() && e.DefaultsToContainerd():
		s.add(diag.Warnf(d.Range, summary, "%s",
			minimum.ClassicStore.Refusal("A new Docker 29 or later uses containerd's store.")))
	case e.DeclaresContainerdStore():
		s.add(diag.Advisef(d.Range, summary, "%s", minimum.ClassicStore.Refusal(
			"The engine's settings choose containerd's store, so that happens once Docker is upgraded to 29.")))
	}
}

// needsOldAPI reports whether the agents ask for an old version of Docker's API because they can't read later ones.
func (g *Group) needsOldAPI() bool {
	return g.asksOldAPI() && !release.Docker26.In(g.Version)
}

// ImageStore returns the question to the engines of such agents, and nil for others.
func (g *Group) ImageStore() *process.ImageStore {
	if !g.needsOldAPI() || !g.HasContainerizer("docker") {
		return nil
	}
	socket := cmp.Or(g.Flags["docker_socket"].Value, docker.DefaultSocket)
	return process.AskImageStore(socket, g.environment[minimum.DockerAPI])
}

// asksOldAPI reports whether the agents ask for a version of Docker's API that still describes images as they expect.
func (g *Group) asksOldAPI() bool {
	minor, err := strconv.Atoi(strings.TrimPrefix(g.environment[minimum.DockerAPI], "1."))
	return err == nil && (minor <= 44 || minor <= 51 && release.Docker26.In(g.Version))
}

// engine returns the engine that the block declares or refers to.
func (d *dockerBlock) engine(in *providers.Instance, a *agentsBlock) (*docker.Engine, diag.List) {
	switch {
	case !d.Shared.Set:
		return d.Engine(in)
	case !d.IsZero():
		return nil, diag.Errorf(d.Shared.At, "Engine is declared twice",
			"%s has the settings of the engine. Move the other settings there; only program can stay.", d.Shared.V.ID)
	}
	return docker.Find(in, d.Shared, a.Hosts.V)
}

// registryBlock are the credentials of a registry.
type registryBlock struct {
	Host     string                      `cf:",label"`
	Range    diag.Range                  `cf:",range"`
	Username providers.Attr[string]      `cf:"username,required" doc:"user of the registry"`
	Password providers.Attr[secret.Text] `cf:"password,required" doc:"password or token of the user"`
}

// hub is the name under which Docker keeps the credentials of its own registry.
const hub = "https://index.docker.io/v1/"

func (s *settling) registries(in *providers.Instance, a *agentsBlock) {
	if len(a.Registries) == 0 {
		return
	}
	first := a.Registries[0].Range
	if !release.RegistryPasswords.In(s.c.Version) {
		s.errorf(first, "Credentials of a later version", "Registry credentials need the agent flag docker_config, added in Mesos 1.0.0. With older versions, each task must fetch a .dockercfg into its sandbox: add an archive of it to the uris of the app.")
		return
	}
	auths := map[string]map[string]string{}
	for _, r := range a.Registries {
		host := r.Host
		if host == "docker.io" || host == "index.docker.io" {
			host = hub
		}
		switch {
		case host != hub && (strings.Contains(host, "://") || strings.ContainsAny(host, " \t") || host == ""):
			s.errorf(r.Range, "Not the name of a registry", "A registry must be written as in an image name, such as registry.example.com or registry.example.com:5000, without a scheme; this is %q.", r.Host)
		case auths[host] != nil:
			s.errorf(r.Range, "Registry named twice", "This block already has credentials for %s; an agent has one credential per registry.", r.Host)
		case strings.Contains(r.Username.V, ":"):
			s.errorf(r.Username.At, "User with a colon", "The user must not contain a colon, because a colon separates it from the password.")
		}
		auth := basicText(r.Username.V, r.Password.V.Reveal())
		in.World.Secrets.Add(auth)
		auths[host] = map[string]string{"auth": auth.Reveal()}
	}
	s.set("docker_config", "file://"+process.DockerConfigPath, first)
	s.file("docker_config", secretFile(process.DockerConfigPath, operator.Indented(map[string]any{"auths": auths})))
	// The agent logs its flags at each start, this one with the content of its file.
	s.usual("quiet", true)
	if s.byHand.Has("quiet") && !s.byHand.On("quiet") {
		s.note("the agent writes the registry's credentials to the system's log at each start: " +
			"remove quiet from flags to prevent that")
	}
	if !s.byHand.On("authenticate_http_readonly") && !s.c.asksReaders() {
		s.note("the agent shows the registry's credentials at /flags to anybody who can reach it: http_readonly = true in an authentication block prevents that")
	}
}
