package solve

import (
	"cmp"
	stdcontext "context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/docker/cli/cli/config"
	"github.com/docker/cli/cli/config/configfile"
	"github.com/docker/cli/cli/config/types"
	"github.com/moby/buildkit/session"
	"github.com/moby/buildkit/session/auth"
	"github.com/moby/buildkit/session/auth/authprovider"
	sessioncontent "github.com/moby/buildkit/session/content"
	"github.com/moby/buildkit/session/filesync"
	"github.com/moby/buildkit/session/secrets/secretsprovider"
	"github.com/moby/buildkit/session/sshforward/sshprovider"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/images/context"
)

// buildSession is the session through which the builder asks for files, secrets and credentials.
type buildSession struct {
	*session.Session
	// suffixes tell apart the names by which frontends ask for the files of Dockerfiles.
	suffixes map[*images.Recipe]string
	ended    sync.WaitGroup

	proxies images.Proxies
}

func (s *buildSession) end() {
	_ = s.Close()
	s.ended.Wait()
}

// session opens the session for a group of images: files, secrets, agents, credentials, and the
// store that the result is written to.
func (l *Solver) session(ctx stdcontext.Context, c *builder.Conn, makes map[int]images.Make, keys []int) (*buildSession, error) {
	var ps []*images.Product
	var recipes []*images.Recipe
	for _, k := range keys {
		p := makes[k].Product
		ps = append(ps, p)
		for _, r := range p.Recipe.All() {
			if !slices.Contains(recipes, r) {
				recipes = append(recipes, r)
			}
		}
	}
	// Images of one session share files, so these are later than the latest epoch.
	var since int64
	for _, p := range ps {
		t, err := l.timing(p.Recipe)
		if err != nil {
			return nil, err
		}
		if t.files != keptTimes {
			since = max(since, t.latest+1)
		}
	}
	dirs, err := localDirs(recipes, since)
	if err != nil {
		return nil, err
	}
	key, suffixes := "clusterform", dockerfileSuffixes(recipes)
	for r, suffix := range suffixes {
		own, err := dockerfileDirs(r, since)
		if err != nil {
			return nil, err
		}
		for name, dir := range own {
			dirs[name+suffix] = dir
		}
		if suffix == "" {
			key = r.Context.SharedKey() // without a suffix, only this tells directories apart
		}
	}
	s, err := session.NewSession(ctx, key)
	if err != nil {
		return nil, err
	}
	s.Allow(filesync.NewFSSyncProvider(dirs))
	values, err := l.secretValues(recipes)
	if err != nil {
		return nil, err
	}
	s.Allow(secretsprovider.FromMap(values))
	if agents := agentsOf(recipes, l.Env); len(agents) > 0 {
		a, err := sshprovider.NewSSHAgentProvider(agents)
		if err != nil {
			return nil, fmt.Errorf("a step needs an SSH agent, but %w. Start one: eval $(ssh-agent); ssh-add", err)
		}
		s.Allow(a)
	}
	s.Allow(l.credentials())
	stores, err := cacheStores(ps)
	if err != nil {
		return nil, err
	}
	cs, err := l.Store.Content()
	if err != nil {
		return nil, err
	}
	stores["export"] = content.Store(cs)
	s.Allow(sessioncontent.NewAttachable(stores))
	out := &buildSession{Session: s, suffixes: suffixes}
	// The session outlives a cancelled build for as long as the builder needs to
	// let go of it.
	run := stdcontext.WithoutCancel(ctx)
	out.ended.Go(func() { _ = s.Run(run, c.DialSession()) })
	return out, nil
}

// localDirs are the contexts that recipes copy from, by the names that their graphs
// have for them.
func localDirs(recipes []*images.Recipe, since int64) (filesync.StaticDirSource, error) {
	type use struct {
		ctx   *images.Context
		paths []string
		whole bool
	}
	uses := map[string]*use{}
	for _, r := range recipes {
		if r.Context == nil || r.Dockerfile != nil {
			continue
		}
		u := uses[r.Context.LocalName()]
		if u == nil {
			u = &use{ctx: r.Context}
			uses[r.Context.LocalName()] = u
		}
		paths, whole := r.Paths()
		u.paths, u.whole = append(u.paths, paths...), u.whole || whole
	}
	out := filesync.StaticDirSource{}
	for name, u := range uses {
		var include []string
		var err error
		if !u.whole {
			if include, err = context.Follow(u.ctx.Dir, u.paths); err != nil {
				return nil, err
			}
		}
		if out[name], err = files(u.ctx.Dir, u.ctx.Ignored(), include, u.ctx.Named, since); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// credentials answers the builder's questions for registries: those of the
// configuration first, then Docker's.
func (l *Solver) credentials() session.Attachable {
	file := dockerConfig(l.Env)
	docker := authprovider.LoadAuthConfig(file)
	provider := authprovider.NewDockerAuthProvider(authprovider.DockerAuthProviderConfig{
		AuthConfigProvider: func(ctx stdcontext.Context, host string, scopes []string, fresh authprovider.ExpireCachedAuthCheck) (types.AuthConfig, error) {
			for _, r := range l.Registries {
				if r.Username != "" && isAt(r, host) {
					return types.AuthConfig{ServerAddress: host, Username: r.Username, Password: r.Password.Reveal()}, nil
				}
			}
			return docker(ctx, host, scopes, fresh)
		},
	})
	return ownTokens{provider.(auth.AuthServer), l.Registries}
}

// dockerConfig is Docker's file of credentials; one that cannot be read has none.
func dockerConfig(env func(string) string) *configfile.ConfigFile {
	f, err := config.Load(cmp.Or(env("DOCKER_CONFIG"), filepath.Join(env("HOME"), ".docker")))
	if err != nil || f == nil {
		return configfile.New("")
	}
	return f
}
