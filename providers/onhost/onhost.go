// Package onhost installs the follower (providers/onhost/program) on hosts, and embeds its source.
package onhost

import (
	"embed"
	"fmt"
	"path"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

//go:embed program/*.go program/internal/*/*.go wire/*/*.go
var source embed.FS

//go:embed modules.sum
var modules string

// Program is the one program that hosts get.
var Program = &programs.Source{Name: "program for hosts", Tree: source, Dir: "providers/onhost", Main: "program",
	Modules: modules, Architectures: []string{"amd64", "arm64"}}

// Dir is where hosts have the program. Two blocks on one host can't own the same file, so each
// kind of block uses its own name in it.
const Dir = "/usr/local/lib/clusterform"

// architectures maps steps.SystemFact.Arch to Go's names.
var architectures = map[string]string{"amd64": "amd64", "x86_64": "amd64", "arm64": "arm64", "aarch64": "arm64"}

// File is the program for the host's architecture, at Path. A copy stays if it was built from the same source, by
// whichever Go, and hasn't changed since.
type File struct{ Path string }

func (s File) file(content steps.Upload) linux.File {
	return linux.File{Path: s.Path, Source: &content, Mode: 0o755, Parents: true}
}

func (s File) Queries() []plan.Query {
	return append(s.file(steps.Upload{}).Queries(), steps.ProgramID(s.Path), steps.System{})
}

func (s File) Claim() plan.Claim { return s.file(steps.Upload{}).Claim() }

// Digest implements plan.Digester: another source is a changed declaration, not drift.
func (s File) Digest() string { return s.Path + Program.Digest() }

// Installs implements steps.ProgramInstaller.
func (File) Installs() *programs.Source { return Program }

func (s File) Diff(in plan.Input) plan.Change {
	system, asked := steps.System{}.In(in.Facts)
	installed, read := steps.ProgramID(s.Path).In(in.Facts)
	if !asked || !read || installed.Late {
		return plan.Change{Action: plan.Unknown}
	}
	p := Program.For(architectures[system.Arch])
	if p == nil {
		return plan.Change{Refusal: plan.Impossiblef(
			"%s exists for amd64 and arm64, and this host is %s.", s.Path, system.Arch)}
	}
	id := string(installed.Stdout)
	if have, _ := (steps.File{Path: s.Path, Digest: true}).In(in.Facts); id == p.ID && have.Kind == steps.Regular {
		return s.file(steps.Upload{Digest: have.Digest}).Diff(in) // only its mode or owner can differ
	}
	c := s.file(steps.Upload{Local: path.Base(s.Path), Digest: p.ID, Program: p}).Diff(in)
	for i, d := range c.Deltas {
		if d.Field == "source" {
			c.Deltas[i].Field, c.Deltas[i].After = "content", fmt.Sprintf("built from the source %.12s", p.ID)
			c.Deltas[i].Inherited = id != "" // an intact program of another release is no drift
		}
	}
	if c.Action == plan.Update {
		c.Why = []string{"another release of clusterform installed it"}
		if id == "" {
			c.Why[0] += ", or somebody changed it"
		}
	}
	return c
}
