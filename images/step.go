package images

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/moby/buildkit/client/llb"
	"github.com/opencontainers/go-digest"

	"github.com/clusterform/clusterform/plan/diag"
)

// step does one step of a stage.
func (g *Graph) step(r *Recipe, s *Stage, st *Step, b *built) error {
	name := st.Describe()
	b.history(name, false)
	if s.Name != "" {
		name = s.Name + ": " + name
	}
	name = r.Addr + " " + name
	if st.Run != nil {
		return g.run(r, s, st, b, name)
	}
	if st.Copy.Take != nil {
		st, err := g.completeTake(r, s, *st, b)
		if err != nil {
			return err
		}
		if err := g.take(r, st, b, name); err != nil {
			return err
		}
		return g.bytecode(r, st, b)
	}
	return g.copy(r, st, b, name)
}

func (g *Graph) run(r *Recipe, s *Stage, st *Step, b *built, name string) error {
	run := st.Run
	args := run.Args
	if args == nil {
		shell := s.Shell
		if shell == nil {
			shell = defaultShell
		}
		args = append(slices.Clone(shell), run.Command)
	}
	opts := []llb.RunOption{llb.Args(args)}
	for _, o := range g.options(st.At, name) {
		opts = append(opts, o)
	}
	for _, e := range b.config.Config.Env {
		k, v, _ := strings.Cut(e, "=")
		opts = append(opts, llb.AddEnv(k, v))
	}
	env := map[string]string{}
	maps.Copy(env, b.env)
	maps.Copy(env, run.Env)
	for _, k := range slices.Sorted(maps.Keys(env)) {
		opts = append(opts, llb.AddEnv(k, env[k]))
	}
	opts = append(opts, g.Proxies.option(func(name string) bool {
		_, own := env[name]
		return own || lookup(b.config.Config.Env, name) != ""
	})...)
	dir := b.config.Config.WorkingDir
	switch {
	case path.IsAbs(run.Workdir):
		dir = run.Workdir
	case run.Workdir != "":
		dir = path.Join("/", dir, run.Workdir)
	}
	if dir != "" {
		opts = append(opts, llb.Dir(dir))
	}
	if run.User != "" {
		opts = append(opts, llb.User(run.User))
	}
	switch run.Network {
	case "none":
		opts = append(opts, llb.Network(llb.NetModeNone))
	case "host":
		opts = append(opts, llb.Network(llb.NetModeHost))
	}
	for i := range run.Mounts {
		o, err := g.mount(r, &run.Mounts[i], b)
		if err != nil {
			return err
		}
		opts = append(opts, o)
	}
	b.state = b.state.Run(opts...).Root()
	return nil
}

func (g *Graph) mount(r *Recipe, m *Mount, b *built) (llb.RunOption, error) {
	switch m.Kind {
	case SecretMount:
		opts := []llb.SecretOption{llb.SecretID(SecretID(r, m.ID)), llb.SecretFileOpt(m.UID, m.GID, int(mode(m.Mode, 0o400)))}
		if m.Env != "" {
			opts = append(opts, llb.SecretAsEnvName(m.Env))
			if m.Target == "" {
				return llb.AddSecretWithDest(SecretID(r, m.ID), nil, opts...), nil
			}
		}
		return llb.AddSecret(m.Target, opts...), nil
	case SSHMount:
		target := cmp.Or(m.Target, "/run/buildkit/ssh_agent")
		return withEnv{llb.AddSSHSocket(llb.SSHID(AgentID(m.ID)), llb.SSHSocketOpt(target, m.UID, m.GID, int(mode(m.Mode, 0o600)))), "SSH_AUTH_SOCK", target}, nil
	case TmpfsMount:
		return llb.AddMount(m.Target, llb.Scratch(), llb.Tmpfs(llb.TmpfsSize(m.Size))), nil
	case CacheMount:
		sharing := map[string]llb.CacheMountSharingMode{"": llb.CacheMountShared, "shared": llb.CacheMountShared, "private": llb.CacheMountPrivate, "locked": llb.CacheMountLocked}[m.Sharing]
		from := llb.Scratch()
		var opts []llb.MountOption
		if m.From != nil {
			st, err := g.files(r, *m.From, b)
			if err != nil {
				return nil, err
			}
			from = st
			if m.Source != "" {
				opts = append(opts, llb.SourcePath(path.Join("/", m.Source)))
			}
		} else if m.Mode != nil || m.UID != 0 || m.GID != 0 {
			// A new cache gets the declared mode and owner.
			from = llb.Scratch().File(llb.Mkdir("/cache", mode(m.Mode, 0o755), llb.WithUIDGID(m.UID, m.GID), llb.WithCreatedTime(fileTime)), llb.WithCustomName("make cache "+m.Target))
			opts = append(opts, llb.SourcePath("/cache"))
		}
		return llb.AddMount(m.Target, from, append(opts, llb.AsPersistentCacheDir(m.ID, sharing))...), nil
	case BindMount:
		st, err := g.files(r, *m.From, b)
		if err != nil {
			return nil, err
		}
		opts := []llb.MountOption{llb.SourcePath(path.Join("/", m.Source))}
		if m.Writable {
			opts = append(opts, llb.ForceNoOutput)
		} else {
			opts = append(opts, llb.Readonly)
		}
		return llb.AddMount(m.Target, st, opts...), nil
	}
	return nil, fmt.Errorf("a mount of kind %q cannot be made", m.Kind)
}

// withEnv sets a variable together with another option.
type withEnv struct {
	llb.RunOption
	name, value string
}

func (w withEnv) SetRunOption(e *llb.ExecInfo) {
	w.RunOption.SetRunOption(e)
	llb.AddEnv(w.name, w.value).SetRunOption(e)
}

// AgentID is what an SSH agent is called between us and the builder.
func AgentID(id string) string { return cmp.Or(id, "default") }

// files is the file system that something is copied from.
func (g *Graph) files(r *Recipe, o Origin, b *built) (llb.State, error) {
	switch o.Kind {
	case FromContext:
		return llb.Local(r.Context.LocalName(), llb.SharedKeyHint(r.Context.SharedKey()), llb.LocalUniqueID(r.Context.LocalName()+g.Run), g.location(o.At), llb.WithCustomName("files of "+r.Context.Name)), nil
	case FromHTTP:
		return llb.HTTP(o.Name, llb.Checksum(digest.Digest(o.Checksum)), llb.Filename(fileName(o.Name)), llb.Chmod(0o644), g.location(o.At), llb.WithCustomName("fetch "+o.Name)), nil
	case FromGit:
		opts := []llb.GitOption{llb.GitRef(o.Checksum), llb.GitChecksum(o.Checksum), g.location(o.At), llb.WithCustomName("fetch " + o.Name)}
		if o.Secret != "" {
			opts = append(opts, llb.AuthTokenSecret(TokenID(r, o.Secret)))
		}
		return llb.Git(o.Name, "", opts...), nil
	case FromScratch:
		return llb.Scratch(), nil
	}
	from, err := g.source(r, o, b)
	if err != nil {
		return llb.State{}, err
	}
	return from.state, nil
}

// source is the stage or image that b copies from.
func (g *Graph) source(r *Recipe, o Origin, b *built) (*built, error) {
	p := b.platform
	if o.Kind == FromStage {
		p = b.image // whatever the platform of the stage that copies from it
	}
	return g.from(r, o, p, b.image)
}

// fileName is the last part of a URL's path.
func fileName(url string) string {
	url, _, _ = strings.Cut(url, "?")
	url, _, _ = strings.Cut(url, "#")
	if n := path.Base(url); n != "." && n != "/" {
		return n
	}
	return "download"
}

// copy doesn't set times. They are set back after the build, if at all. With
// the epoch in the graph, each commit would run all later steps again. With a fixed time, two
// versions of a web page would have the same ETag.
func (g *Graph) copy(r *Recipe, st *Step, b *built, name string) error {
	c := st.Copy
	to := c.To
	if !path.IsAbs(to) {
		slash := strings.HasSuffix(to, "/") || to == "." || to == ""
		to = path.Join("/", b.config.Config.WorkingDir, to)
		if slash && to != "/" {
			to += "/"
		}
	}
	opts := g.options(st.At, name)
	switch c.From.Kind {
	case FromNothing:
		b.name(c.Owner, st.At)
		b.state = b.state.File(owned(path.Clean(to), mode(c.Mode, 0o755), c.Owner), opts...)
		return nil
	case FromAccount:
		return g.account(st, b, opts)
	}
	var action *llb.FileAction
	link := c.Link
	if link {
		there, ok, err := g.linkable(b, path.Clean(to))
		if err != nil {
			return err
		}
		if link = ok; ok && there != "/" {
			action = mkdir(nil, there)
		}
	}
	owner := chown(c.Owner)
	b.name(c.Owner, st.At)
	if c.From.Kind == FromContent {
		if dir := path.Dir(path.Clean(to)); dir != "/" {
			action = action.Mkdir(dir, 0o755, owner, llb.WithParents(true))
		}
		var fileOpts []llb.MkfileOption
		if c.Owner != "" {
			fileOpts = append(fileOpts, owner)
		}
		b.apply(action.Mkfile(to, mode(c.Mode, 0o644), c.Content, fileOpts...), link, opts)
		return nil
	}
	from, err := g.files(r, c.From, b)
	if err != nil {
		return err
	}
	info := llb.CopyInfo{FollowSymlinks: true, CopyDirContentsOnly: true, CreateDestPath: true, AllowWildcard: true,
		AttemptUnpack: c.Unpack, ExcludePatterns: c.Exclude}
	if c.Mode != nil {
		info.Mode = &llb.ChmodOpt{Mode: mode(c.Mode, 0)}
	}
	sources := c.Sources
	if c.From.Kind == FromHTTP {
		// The file itself: of a directory the content would be copied as it is.
		sources, info.AllowWildcard = []string{fileName(c.From.Name)}, false
	}
	if dir, _ := path.Split(to); c.Mode != nil && path.Clean(dir) != "/" {
		// Create the directory first. The mode is meant for the files, but a builder would also
		// give it to directories that it creates for them, and nobody could enter those.
		action = action.Mkdir(path.Clean(dir), 0o755, owner, llb.WithParents(true))
	}
	for _, src := range sources {
		one := info
		// A pattern may match nothing if there is another source. For files of the context, Check
		// has made sure that there is.
		one.AllowEmptyWildcard = isPattern(src) && len(sources) > 1 &&
			(c.From.Kind == FromContext || slices.ContainsFunc(sources, func(s string) bool { return !isPattern(s) }))
		action = action.Copy(from, path.Join("/", c.Subdir, src), to, &one, owner)
	}
	b.apply(action, link, opts)
	return nil
}

// linkable reports whether files can be added to a path by a layer of its own, which doesn't
// depend on the layers below. The directories in that layer replace those below and always belong
// to root with mode 0755, and a link below would become a directory. there is the last directory
// on the way that exists.
func (g *Graph) linkable(b *built, to string) (there string, ok bool, err error) {
	there = "/"
	if g.Look == nil || to == "/" {
		return there, true, nil
	}
	way, err := g.Look(b.state, b.platform, to)
	if err != nil {
		return there, false, err
	}
	for i, s := range way {
		if i == strings.Count(to, "/")-1 && fs.FileMode(s.Mode).IsRegular() {
			break // it is replaced
		}
		if fs.FileMode(s.Mode) != fs.ModeDir|0o755 || s.Uid != 0 || s.Gid != 0 {
			return there, false, nil
		}
		there = path.Join(there, path.Base(s.Path))
	}
	return there, true, nil
}

// apply does something to the files of a stage, within it or as a layer of its own.
func (b *built) apply(a *llb.FileAction, link bool, opts []llb.ConstraintsOpt) {
	if !link {
		b.state = b.state.File(a, opts...)
		return
	}
	layer := llb.Scratch().Platform(b.platform).File(a, opts...)
	b.state = llb.Merge([]llb.State{b.state, layer}, opts...).Platform(b.platform)
}

// chown returns the owner of copied files, which is root by default.
func chown(owner string) llb.ChownOption {
	if owner == "" {
		return llb.WithUIDGID(0, 0)
	}
	return llb.WithUser(owner)
}

// Named is a file owner that is given by name. If the image has no such user or group, builders
// silently give the files to root.
type Named struct {
	Owner string // user or user:group
	At    diag.Range
	Files llb.State // whose /etc/passwd and /etc/group count
}

// name notes that the next step gives files to this owner.
func (b *built) name(owner string, at diag.Range) {
	if strings.Trim(owner, "0123456789:") != "" {
		b.named = append(slices.Clip(b.named), Named{owner, at, b.state})
	}
}
