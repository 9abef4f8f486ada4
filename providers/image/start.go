package image

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/providers"
)

// The methods in this file implement app.Built. They only know the blocks of the configuration, not the
// base images of registries.

// start is what a container of an image starts with.
type start struct {
	templates  []images.Template
	env        map[string]string
	texts      []string // its command and the files that the recipe writes
	exposed    []string
	program    bool // a block declares its entrypoint or command
	entrypoint []string
	volumes    []string
	lacksShell bool
}

// startOf includes the stages and images that a stage begins with.
func startOf(r *images.Recipe, s *images.Stage) start {
	out := start{env: map[string]string{}}
	switch s.From.Kind {
	case images.FromScratch:
		out.lacksShell = true
	case images.FromRegistry:
		out.lacksShell = isDistroless(s.From.Name)
	case images.FromStage:
		out = startOf(r, r.Stage(s.From.Name))
	case images.FromImage:
		out = imageStart(s.From.Image)
	}
	maps.Copy(out.env, s.Env)
	for _, step := range s.Steps {
		out.lacksShell = out.lacksShell && !mayAddShell(step)
		if step.Copy != nil {
			out.texts = append(out.texts, string(step.Copy.Content))
		}
	}
	return out
}

func imageStart(r *images.Recipe) start {
	if r.Dockerfile != nil {
		return dockerfileStart(r.Dockerfile.Needs.Start)
	}
	out := startOf(r, r.Final())
	for _, t := range r.Templates {
		out.templates = slices.DeleteFunc(out.templates, func(base images.Template) bool { return base.Name == t.Name })
		out.templates = append(out.templates, t)
	}
	out.texts = slices.Concat(out.texts, r.Config.Entrypoint, r.Config.Command)
	if r.Config.Entrypoint != nil {
		out.entrypoint = r.Config.Entrypoint
	}
	out.volumes = append(out.volumes, r.Config.Volumes...)
	out.exposed = append(out.exposed, r.Config.Expose...)
	out.program = out.program || len(r.Config.Entrypoint)+len(r.Config.Command) > 0
	return out
}

func dockerfileStart(d images.DockerfileStart) start {
	out := start{env: map[string]string{}, texts: slices.Concat(d.Entrypoint, d.Command),
		exposed: slices.Clone(d.Expose), entrypoint: d.Entrypoint}
	maps.Copy(out.env, d.Env)
	out.program = len(out.texts) > 0
	mayAddShell := d.Runs || slices.ContainsFunc(d.Copies, func(to string) bool {
		return slices.Contains([]string{"/", "/bin", "/bin/sh", "/usr", "/usr/bin"}, path.Join("/", to))
	})
	out.lacksShell = (d.Base == "scratch" || isDistroless(d.Base)) && !mayAddShell
	return out
}

// Required implements app.Built.
func (h *Handle) Required() (names []string) {
	s := imageStart(h.Product.Recipe)
	lookup := func(name string) (string, bool) {
		value, set := s.env[name]
		return value, set || name == rules.NameServer
	}
	for _, t := range s.templates {
		listed := providers.Map(t.Variables, func(v images.Variable) rules.Variable { return rules.Variable(v) })
		_, missing := rules.Render(t.Content, listed, lookup)
		names = append(names, missing...)
	}
	return providers.SortedSet(names)
}

// Rendered implements app.Built.
func (h *Handle) Rendered() []string {
	return providers.Map(imageStart(h.Product.Recipe).templates, func(t images.Template) string { return t.To })
}

// Exposed implements app.Built.
func (h *Handle) Exposed() (ports []int, ownProgram bool) {
	s := imageStart(h.Product.Recipe)
	for _, port := range s.exposed {
		digits, _, _ := strings.Cut(port, "/")
		if number, err := strconv.Atoi(digits); err == nil {
			ports = append(ports, number)
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports), s.program
}

// Delivers implements app.Built.
func (h *Handle) Delivers(name string) bool {
	repository, _, byDigest := strings.Cut(name, "@")
	return slices.ContainsFunc(h.Product.Tags, func(tag string) bool {
		return tag == repository || byDigest && strings.HasPrefix(tag, repository+":")
	})
}

// Renderer implements app.Built.
func (h *Handle) Renderer() string { return entrypoint.ProgramPath }

// LacksShell implements app.Built.
func (h *Handle) LacksShell() bool { return imageStart(h.Product.Recipe).lacksShell }

// Entrypoint implements app.Built.
func (h *Handle) Entrypoint() []string { return imageStart(h.Product.Recipe).entrypoint }

// Volumes implements app.Built.
func (h *Handle) Volumes() []string { return imageStart(h.Product.Recipe).volumes }

// referenceTo matches $NAME, ${NAME} and ${NAME:-default}, with the default as its group.
func referenceTo(name string) *regexp.Regexp {
	return regexp.MustCompile(`\$` + name + `\b|\$\{` + name + `(?::-([^}\n]*))?\}`)
}

// Variable implements app.Built.
func (h *Handle) Variable(name string) (fallback string, templated bool) {
	s := imageStart(h.Product.Recipe)
	fallback = s.env[name]
	if use := referenceTo(name).FindStringSubmatch(strings.Join(s.texts, "\n")); use != nil && len(s.templates) == 0 {
		fallback = cmp.Or(fallback, use[1])
	}
	for _, t := range s.templates {
		at := slices.IndexFunc(t.Variables, func(v images.Variable) bool { return v.Name == name })
		use := referenceTo(name).FindSubmatch(t.Content)
		if at < 0 || use == nil {
			continue
		}
		templated = true
		if listed := t.Variables[at].Default; fallback == "" && listed != nil {
			fallback = *listed
		} else if fallback == "" {
			fallback = string(use[1])
		}
	}
	return fallback, templated
}

// Settings implements app.Built.
func (h *Handle) Settings() string {
	s := imageStart(h.Product.Recipe)
	delete(s.env, "PORT")
	texts := slices.AppendSeq(s.texts, maps.Values(s.env))
	for _, t := range s.templates {
		texts = append(texts, string(t.Content))
	}
	return strings.Join(texts, "\n")
}

// Names implements app.Built.
func (h *Handle) Names(port int) bool {
	text := referenceTo("PORT").ReplaceAllString(h.Settings(), " ")
	return regexp.MustCompile(`\b` + strconv.Itoa(port) + `\b`).MatchString(text)
}
