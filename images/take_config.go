package images

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	dockerspec "github.com/moby/docker-image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/images/take"
)

// This file has what a take step does with the configuration of its stage.

// LostConfig is the word in allow that accepts an image without the configuration of its original.
const LostConfig = "lost-config"

// Gained is the word in allow that accepts an image without what its original has gained.
const Gained = "gained"

// completeTake returns a take step with its defaults. If the step keeps the configuration of its
// stage, b gets that.
func (g *Graph) completeTake(r *Recipe, s *Stage, st Step, b *built) (*Step, error) {
	var start take.Start
	if st.Copy.Take.KeepsConfig() {
		from, err := g.source(r, st.Copy.From, b)
		if err != nil {
			return nil, err
		}
		keepConfig(&b.config.Config, from.config.Config, s)
		started := b.config.Config
		if s == r.Final() {
			started.Entrypoint, started.Cmd = r.Config.process(started.Entrypoint, started.Cmd)
			started.Healthcheck = r.Config.health(started.Healthcheck)
		}
		start, _ = startOf(started)
		if first := from.config.Config.Entrypoint; len(first) > 0 && first[0] == entrypoint.ProgramPath {
			start.Paths = append(start.Paths, entrypoint.Dir)
		}
	}
	if s == r.Final() && s.lastTake() == st.Copy.Take {
		start.Scripts, start.Workdir = r.Started(), b.config.Config.WorkingDir
	}
	start.Zone = lookup(b.config.Config.Env, "TZ")
	step := *st.Copy
	step.Take = step.Take.Completed(start)
	st.Copy = &step
	return &st, nil
}

// Started returns the programs that the recipe itself has a container start.
func (r *Recipe) Started() (programs []string) {
	commands := append([][]string{slices.Concat(r.Config.Entrypoint, r.Config.Command)}, r.Startup.Before...)
	if h := r.Config.Healthcheck; h != nil && h.Test[0] == "CMD" {
		commands = append(commands, h.Test[1:])
	}
	for _, command := range commands {
		programs = append(programs, command[:min(1, len(command))]...)
	}
	return programs
}

func (s *Stage) lastTake() (last *take.Request) {
	for _, st := range s.Steps {
		if st.Copy != nil {
			last = cmp.Or(st.Copy.Take, last)
		}
	}
	return last
}

// process returns the entrypoint and the command of an image, given those of its base.
func (c Config) process(entry, command []string) (_, _ []string) {
	if c.Entrypoint != nil {
		entry, command = c.Entrypoint, nil // the command of the base doesn't fit another entrypoint
	}
	if c.Command != nil {
		command = c.Command
	}
	return entry, command
}

// health returns the health check of an image, given that of its base.
func (c Config) health(base *dockerspec.HealthcheckConfig) *dockerspec.HealthcheckConfig {
	h := c.Healthcheck
	if h == nil {
		return base
	}
	return &dockerspec.HealthcheckConfig{Test: h.Test, Interval: time.Duration(h.Interval),
		Timeout: time.Duration(h.Timeout), StartPeriod: time.Duration(h.StartPeriod), Retries: h.Retries}
}

// keepConfig copies a configuration, except for what the stage s sets itself.
func keepConfig(to *dockerspec.DockerOCIImageConfig, from dockerspec.DockerOCIImageConfig, s *Stage) {
	for _, variable := range from.Env {
		name, value, _ := strings.Cut(variable, "=")
		if _, own := s.Env[name]; !own {
			to.Env = setEnv(to.Env, name, value)
		}
	}
	to.Env = withDirs(to.Env, "PATH", s.Path)
	if s.Workdir == "" {
		to.WorkingDir = cmp.Or(from.WorkingDir, to.WorkingDir)
	}
	to.Entrypoint, to.Cmd = from.Entrypoint, from.Cmd
	to.User, to.StopSignal = cmp.Or(from.User, to.User), cmp.Or(from.StopSignal, to.StopSignal)
	to.Healthcheck = cmp.Or(from.Healthcheck, to.Healthcheck)
	to.ExposedPorts = union(to.ExposedPorts, slices.Collect(maps.Keys(from.ExposedPorts)))
	to.Volumes = union(to.Volumes, slices.Collect(maps.Keys(from.Volumes)))
	if to.Labels == nil {
		to.Labels = map[string]string{}
	}
	maps.Copy(to.Labels, from.Labels)
}

// startOf returns what a configuration refers to, and its command lines for a shell.
func startOf(c dockerspec.DockerOCIImageConfig) (start take.Start, scripts []string) {
	start = take.Start{Paths: slices.Sorted(maps.Keys(c.Volumes)), Workdir: c.WorkingDir}
	commands := [][]string{appOf(c.Entrypoint, c.Cmd)}
	if h := c.Healthcheck; h != nil && len(h.Test) > 1 {
		commands = append(commands, h.Test[1:])
		if h.Test[0] == "CMD-SHELL" {
			commands[1] = []string{"/bin/sh", "-c", h.Test[1]}
		}
	}
	for _, variable := range c.Env {
		if _, value, _ := strings.Cut(variable, "="); path.IsAbs(value) {
			start.Words = append(start.Words, take.Words(value)...)
		}
	}
	for _, command := range commands {
		start.Words = append(start.Words, take.Words(strings.Join(command, " "))...)
		if len(command) > 0 && command[0] != entrypoint.ProgramPath {
			start.Programs = append(start.Programs, command[0])
		}
		if len(command) > 2 && strings.HasSuffix(command[0], "sh") && command[1] == "-c" {
			scripts = append(scripts, command[2])
		}
	}
	return start, scripts
}

// appOf returns the arguments that start the app, without the renderer of templates.
func appOf(entry, command []string) []string {
	if renderer := entrypoint.Command(); len(entry) >= len(renderer) && entry[0] == renderer[0] {
		entry = entry[len(renderer):]
	}
	return slices.Concat(entry, command)
}

// Original returns an image as one to shrink.
func Original(files take.Files, image dockerspec.DockerOCIImage) take.Original {
	c := image.Config
	start, scripts := startOf(c)
	return take.Original{Start: start, Scripts: scripts, User: c.User, Stage: take.Stage{Files: files,
		Architecture: image.Architecture, Path: cmp.Or(lookup(c.Env, "PATH"), defaultPath),
		LibraryPath: lookup(c.Env, "LD_LIBRARY_PATH")}}
}

// Lost returns the settings that an image lacks although it starts the app of the source, as a Dockerfile
// has them. Other sources only provide tools, and their settings don't matter.
func (s Source) Lost(c dockerspec.DockerOCIImageConfig) (lost []string) {
	from := s.config
	was, is := appOf(from.Entrypoint, from.Cmd), appOf(c.Entrypoint, c.Cmd)
	sameProgram := len(was) > 0 && len(is) > 0 && path.Base(was[0]) == path.Base(is[0])
	hasApp := from.Entrypoint != nil || len(was) > 1 // base images start a bare interpreter
	if s.Request.KeepsConfig() || !sameProgram || !hasApp || s.kind == FromStage {
		return nil
	}
	note := func(instruction string, values ...string) {
		if text := strings.Join(values, " "); text != "" {
			lost = append(lost, instruction+" "+text)
		}
	}
	unless := func(own, value string) string {
		if own != "" {
			return ""
		}
		return value
	}
	note("ENV", s.LeftVariables(c.Env)...)
	note("USER", unless(c.User, from.User))
	note("WORKDIR", unless(c.WorkingDir, strings.TrimSuffix(from.WorkingDir, "/")))
	if len(is) < len(was) && slices.Equal(is[1:], was[1:len(is)]) {
		note("CMD", was[len(is):]...)
	}
	note("EXPOSE", lostKeys(from.ExposedPorts, c.ExposedPorts)...)
	note("VOLUME", lostKeys(from.Volumes, c.Volumes)...)
	note("STOPSIGNAL", unless(c.StopSignal, from.StopSignal))
	note("LABEL", lostKeys(from.Labels, c.Labels)...)
	if from.Healthcheck != nil && c.Healthcheck == nil && len(from.Healthcheck.Test) > 1 {
		note("HEALTHCHECK", from.Healthcheck.Test[1:]...)
	}
	return lost
}

func lostKeys[V any](from, to map[string]V) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(from)), func(key string) bool { _, kept := to[key]; return kept })
}
