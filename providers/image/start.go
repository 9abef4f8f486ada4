package image

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/containerd/platforms"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// This file implements app.Built. It only knows the blocks of the configuration, not the base images of registries.

// start is what a container of an image starts with, before its templates are read.
type start struct {
	app.ImageStart
	templates []images.Template
	startup   rules.Startup
}

// startOf includes the stages and images that a stage begins with, or keeps the configuration of.
func startOf(r *images.Recipe, s *images.Stage) start {
	out := originStart(r, s.From)
	for _, step := range s.Steps {
		out.LacksShell = out.LacksShell && !mayAddShell(step)
		if step.Copy != nil {
			out.Files = append(out.Files, string(step.Copy.Content))
		}
		if step.Copy != nil && step.Copy.Take != nil && step.Copy.Take.KeepsConfig() {
			kept := originStart(r, step.Copy.From)
			out.Entrypoint, out.Command, out.templates = kept.Entrypoint, kept.Command, kept.templates
			out.startup = kept.startup
			out.Exposed, out.Volumes = append(out.Exposed, kept.Exposed...), append(out.Volumes, kept.Volumes...)
			maps.Copy(out.Env, kept.Env)
		}
	}
	maps.Copy(out.Env, s.Env)
	return out
}

func originStart(r *images.Recipe, o images.Origin) start {
	out := start{Env: map[string]string{}}
	switch o.Kind {
	case images.FromScratch:
		out.LacksShell = true
	case images.FromRegistry:
		out.LacksShell = isDistroless(o.Name)
	case images.FromStage:
		out = startOf(r, r.Stage(o.Name))
	case images.FromImage:
		out = imageStart(o.Image)
	}
	return out
}

func imageStart(r *images.Recipe) start {
	if r.Dockerfile != nil {
		return start{ImageStart: dockerfileStart(r.Dockerfile.Needs.Start)}
	}
	out := startOf(r, r.Final())
	for _, t := range r.Templates {
		out.templates = slices.DeleteFunc(out.templates, func(base images.Template) bool { return base.Name == t.Name })
		out.templates = append(out.templates, t)
	}
	out.startup = r.StartupAfter(out.startup)
	if r.Config.Entrypoint != nil {
		out.Entrypoint, out.Command = r.Config.Entrypoint, nil
	}
	if r.Config.Command != nil {
		out.Command = r.Config.Command
	}
	out.Volumes = append(out.Volumes, r.Config.Volumes...)
	out.Exposed = append(out.Exposed, providers.Map(r.Config.Expose, withoutProtocol)...)
	return out
}

func dockerfileStart(d images.DockerfileStart) app.ImageStart {
	out := app.ImageStart{Env: map[string]string{}, Entrypoint: d.Entrypoint, Command: d.Command,
		Exposed: providers.Map(d.Expose, withoutProtocol)}
	maps.Copy(out.Env, d.Env)
	copiesShell := slices.ContainsFunc(d.Copies, func(to string) bool {
		return slices.Contains(shellPlaces, to)
	})
	out.LacksShell = (d.Base == "scratch" || isDistroless(d.Base)) && !d.Runs && !copiesShell
	return out
}

func withoutProtocol(port string) string {
	number, _, _ := strings.Cut(port, "/")
	return number
}

// Start implements app.Built.
func (h *Handle) Start() app.ImageStart {
	s := imageStart(h.Product.Recipe)
	s.Renderer, s.Defaults = entrypoint.ProgramPath, map[string]string{}
	for _, t := range s.templates {
		s.addTemplate(t)
		s.Rendered = append(s.Rendered, cmp.Or(t.To, t.Path))
	}
	if s.startup.Variables != nil {
		// The app's own arguments are settings as a template is. Addresses are those of others, or only repeat them.
		own := providers.Filter(slices.Concat(s.Entrypoint, s.Command), func(word string) bool {
			return slices.Contains(s.startup.Arguments, word)
		})
		required := s.Required
		s.addTemplate(images.Template{Content: []byte(strings.Join(own, " ")), Variables: s.startup.Variables})
		s.Required = append(required, s.missing(strings.Join(s.startup.Arguments, "\n"), s.startup.Variables)...)
	}
	s.Required = providers.SortedSet(s.Required)
	return s.ImageStart
}

// variableUse matches $NAME, ${NAME} and ${NAME:-default}.
var variableUse = lazy.Compile(`\$\{?(\w+)(?::-([^}\n]*)\})?`)

// missing returns the variables without which a text can't be rendered.
func (s *start) missing(text string, listed []images.Variable) []string {
	_, names := rules.Render([]byte(text), listed, func(name string) (string, bool) {
		value, set := s.Env[name]
		return value, set || name == rules.NameServer || s.Env[name+rules.FileSuffix] != ""
	})
	return names
}

func (s *start) addTemplate(t images.Template) {
	if t.Path == "" { // its files may have defaults
		s.Required = append(s.Required, s.missing(string(t.Content), t.Variables)...)
	}
	s.Templates = append(s.Templates, string(t.Content))
	for _, use := range variableUse.FindAllStringSubmatch(string(t.Content), -1) {
		name, fallback := use[1], use[2]
		v, isListed := providers.First(t.Variables, func(v images.Variable) bool { return v.Name == name })
		if v.Default != nil {
			fallback = *v.Default
		}
		if isListed {
			s.Defaults[name] = cmp.Or(s.Defaults[name], fallback)
		}
	}
}

// Delivers implements app.Built.
func (h *Handle) Delivers(name string) bool {
	repository, _, byDigest := strings.Cut(name, "@")
	return slices.ContainsFunc(h.Product.Tags, func(tag string) bool {
		return tag == repository || byDigest && strings.HasPrefix(tag, repository+":")
	})
}

// Platforms implements app.Built.
func (h *Handle) Platforms(lanes map[string]plan.Facts) (out []string) {
	status, _ := images.Status{Product: h.Product}.In(lanes[h.Builder.Name])
	for _, name := range append([]string{status.Input.Platform}, h.Product.Recipe.Platforms...) {
		if p, err := platforms.Parse(name); err == nil {
			out = append(out, platforms.Format(platforms.Normalize(p)))
		}
	}
	return out
}

// IsOCI implements app.Built.
func (h *Handle) IsOCI() bool { return !h.Product.Recipe.Config.Docker }

// Allows implements app.Built.
func (h *Handle) Allows(word string) bool { return slices.Contains(h.Product.Ignore, word) }
