package imageops

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/images/script"
	"github.com/clusterform/clusterform/images/take"
	"github.com/clusterform/clusterform/plan/diag"
)

// Proposal is the file that init writes for a Dockerfile. Each session with the file finds out more.
type Proposal struct {
	Draft
	// Survey is set once the proposal is complete.
	Survey *buildkit.Survey

	dockerfile string
	start      *script.Start
	health     images.Healthcheck
	test       *images.Test
}

// NewProposal begins one for a Dockerfile, whose path is relative to its context. target may be "".
func NewProposal(name, dockerfile, target, file string) *Proposal {
	p := &Proposal{Name: BlockName(name), File: file, dockerfile: "dockerfile {\n"}
	if dockerfile != "Dockerfile" {
		p.dockerfile += "path = " + quoted(dockerfile) + "\n"
	}
	if target != "" {
		p.dockerfile += "target = " + quoted(target) + "\n"
	}
	p.dockerfile = strings.Replace(p.dockerfile+"}", "{\n}", "{}", 1)
	return p
}

// Advance does the next step. The session must have the proposal's Text.
func (p *Proposal) Advance(ctx context.Context, s *run.Session) diag.List {
	list, ds := Choose(s, []string{p.Name})
	if ds != nil {
		return ds
	}
	h, say := list[0], progressOf(s, list[0])
	if p.start == nil {
		start, health, failure := s.Builders().ReadStart(ctx, h.Builder.Name, h.Product, say)
		p.start, p.health = &start, health
		return run.Ended(ctx, failed(failure, "Dockerfile can't be built"))
	}
	survey, test, failure := s.Builders().Propose(ctx, h.Builder.Name, h.Product, *p.start, say)
	if failure != nil && errors.Is(failure.Err, buildkit.ErrMistranslated) {
		p.start = &script.Start{Unset: p.start.Unset,
			Notes: []string{"The start stays as it is: " + failure.Err.Error() + "."}}
		return nil
	}
	p.Survey, p.test = survey, test
	return run.Ended(ctx, failed(failure, "Image can't be made minimal"))
}

// Notes say what stays of the original, and what differs.
func (p *Proposal) Notes() []string {
	if p.Survey == nil {
		return nil
	}
	notes := slices.Concat(p.start.Notes, p.Survey.Notes)
	asks := p.start.Waits != nil || p.start.HealthURL+p.start.HealthPort != ""
	replaced := map[string]bool{"curl": asks, "wget": asks, "netcat": asks, "gettext": p.start.Templates != nil}
	for _, o := range p.Survey.Omitted {
		if family, _, _ := strings.Cut(o.Name, "-"); replaced[family] {
			continue
		}
		notes = append(notes, fmt.Sprintf("The app isn't seen to use %s. If it does, add that to take.", o))
	}
	return notes
}

// Text returns the file as far as it is known.
func (p *Proposal) Text() []byte {
	step := &take.Request{With: take.Names{List: []string{take.Config}}}
	if p.Survey != nil {
		step = p.Survey.Take
	}
	var b strings.Builder
	fmt.Fprintf(&b, "image \"%s_original\" {\n%s\n}\n\n", p.Name, p.dockerfile)
	for _, note := range p.Notes() {
		b.WriteString("# " + strings.Join(strings.Fields(note), " ") + "\n")
	}
	fmt.Fprintf(&b, "image %q {\nfrom = \"scratch\"\ntake {\nfrom = image.%[1]s_original\n%s\n}\n\n", p.Name,
		strings.Join(step.Lines(), "\n"))
	if p.start != nil {
		b.WriteString(strings.Join(slices.Concat(p.startLines(), p.healthLines()), "\n") + "\n\n")
	}
	if t := p.test; t != nil {
		lines := object("env", t.Env, quoted)
		if t.URL != "" {
			lines = append(lines, "url = "+quoted(t.URL))
		} else if t.Port != 0 {
			lines = append(lines, fmt.Sprint("port = ", t.Port))
		}
		b.WriteString(block("test", lines...) + "\n\n")
	}
	fmt.Fprintf(&b, "# tags = [\"registry.example.com/team/%s:1.0\"]\n}\n", strings.ToLower(p.Name))
	if formatted, ds := config.Format([]byte(b.String()), p.File); !ds.HasErrors() {
		return formatted
	}
	return []byte(b.String()) // its evaluation shows the error
}

func (p *Proposal) startLines() (lines []string) {
	s := p.start
	if s.Replaced != nil {
		lines = append(lines, "# These settings replace "+strings.Join(s.Replaced, ", ")+".")
	}
	if s.Workdir != "" {
		lines = append(lines, "workdir = "+quoted(s.Workdir))
	}
	lines = slices.Concat(lines, take.Argument("path", s.Path), object("env", s.Env, quoted),
		object("variables", s.Variables, variable))
	for i, t := range s.Templates {
		name, variables := notInNames.ReplaceAllString(strings.ReplaceAll(path.Base(t.Target), ".", "_"), ""),
			map[string]rules.Variable{}
		if name == "" || slices.ContainsFunc(s.Templates[:i], func(other rules.Template) bool {
			return path.Base(other.Target) == path.Base(t.Target)
		}) {
			name += fmt.Sprint("_", i+1)
		}
		for _, v := range t.Variables {
			variables[v.Name] = v
		}
		body := []string{"path = " + quoted(take.Literal(t.Source)), "to = " + quoted(t.Target), `quoting = "none"`}
		if t.Syntax != "" {
			body = append(body, "syntax = "+quoted(t.Syntax))
		}
		lines = append(lines, block("template "+quoted(name),
			append(body, object("variables", variables, variable)...)...))
	}
	for _, w := range s.Waits {
		lines = append(lines, block("wait", "address = "+quoted(w.Address),
			"timeout = "+duration(int64(w.Seconds)*int64(time.Second))))
	}
	for _, command := range s.Before {
		lines = append(lines, block("before", "command = "+list(command)))
	}
	if s.Entrypoint == nil {
		return append(lines, "init = true")
	}
	if lines = append(lines, "entrypoint = "+list(s.Entrypoint)); len(s.Command) > 0 {
		lines = append(lines, "command = "+list(s.Command))
	}
	return lines
}

func (p *Proposal) healthLines() []string {
	lines := []string{"url = " + quoted(p.start.HealthURL)}
	if p.start.HealthPort != "" {
		lines = []string{"port = " + quoted(p.start.HealthPort)}
	} else if p.start.HealthURL == "" {
		return nil
	}
	times := map[string]int64{"interval": p.health.Interval, "timeout": p.health.Timeout,
		"start_period": p.health.StartPeriod}
	for _, name := range slices.Sorted(maps.Keys(times)) {
		if times[name] > 0 {
			lines = append(lines, name+" = "+duration(times[name]))
		}
	}
	if p.health.Retries > 0 {
		lines = append(lines, fmt.Sprint("retries = ", p.health.Retries))
	}
	return []string{block("health", lines...)}
}

func duration(nanoseconds int64) string {
	return quoted(strings.Replace(time.Duration(nanoseconds).String(), "m0s", "m", 1))
}

func variable(v rules.Variable) string {
	var parts []string
	if v.Default != nil {
		parts = append(parts, "default = "+quoted(*v.Default))
	}
	if v.Split {
		parts = append(parts, "split = true")
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

// object returns the lines of an argument with a map; none if that is empty.
func object[V any](name string, items map[string]V, text func(V) string) []string {
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(items)) {
		lines = append(lines, key+" = "+text(items[key]))
	}
	if lines == nil {
		return nil
	}
	return []string{block(name+" =", lines...)}
}

// block takes one line if it can.
func block(header string, lines ...string) string {
	if body := strings.Join(lines, "\n"); strings.Contains(body, "\n") {
		return header + " {\n" + body + "\n}"
	}
	return header + " {" + strings.Join(lines, "") + "}"
}
