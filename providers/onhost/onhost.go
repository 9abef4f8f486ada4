// Package onhost installs the follower (providers/onhost/program) on hosts, and embeds its source.
// A change of that source needs a new lock file; a test says so.
package onhost

import (
	"embed"
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

//go:embed program/*.go program/internal/*/*.go wire/*/*.go
var source embed.FS

// Program is the one program that hosts get.
var Program = &programs.Source{Name: "program for hosts", Tree: source, Dir: "providers/onhost", Main: "program"}

// Dir is where hosts have the program. Two blocks on one host can't own the same file, so each
// kind of block uses its own name in it.
const Dir = "/usr/local/lib/clusterform"

// architectures maps steps.SystemFact.Arch to Go's names.
var architectures = map[string]string{"amd64": "amd64", "x86_64": "amd64", "arm64": "arm64", "aarch64": "arm64"}

// File is the program for the host's architecture, at Path. An earlier version stays until the lock file calls it
// outdated for this use, which is the last part of Path.
type File struct{ Path string }

func (s File) use() string { return path.Base(s.Path) }

func (s File) file(content steps.Upload) linux.File {
	return linux.File{Path: s.Path, Source: &content, Mode: 0o755, Parents: true}
}

func (s File) Queries() []plan.Query { return append(s.file(steps.Upload{}).Queries(), steps.System{}) }

func (s File) Claim() plan.Claim { return s.file(steps.Upload{}).Claim() }

// released is a part of the digests in ledgers, so it never changes.
const released = `go1.26.8 49b55540fe4fe5de87824c3d56fdc1e99295a6292f85d5545817c8717cd66897
3ff2b1b05b58e7bb1f131540c74560b06de025632fe4997a82cd358f872c91db  linux/amd64
ea5931ec7d6f4c7fc86141bf638fa1d1c3a0744ab537de1850ba4109e97dfce2  linux/arm64
`

// Digest implements plan.Digester: an outdated program is a changed declaration, not drift.
func (s File) Digest() string { return s.digest(Program.Lock()) }

func (s File) digest(lock programs.Lock) string {
	var text strings.Builder
	text.WriteString(s.Path + released)
	for _, v := range lock.Earlier {
		text.WriteString(v.Outdated[s.use()])
	}
	return text.String()
}

func (s File) Diff(in plan.Input) plan.Change { return s.diff(in, Program.Lock()) }

func (s File) diff(in plan.Input, lock programs.Lock) plan.Change {
	system, asked := steps.System{}.In(in.Facts)
	if !asked {
		return plan.Change{Action: plan.Unknown}
	}
	arch := architectures[system.Arch]
	p := Program.Locked(lock, arch)
	if p == nil {
		return plan.Change{Refusal: plan.Impossiblef(
			"%s exists for amd64 and arm64, and this host is %s.", s.Path, system.Arch)}
	}
	have, _ := steps.File{Path: s.Path, Digest: true}.In(in.Facts)
	good, reasons := lock.Judge(s.use(), arch, have.Digest)
	if good && have.Mode == 0o755 {
		return plan.NoChange()
	}
	c := s.file(steps.Upload{Local: s.use(), Digest: p.Digest, Size: p.Size, Program: p}).Diff(in)
	for i, d := range c.Deltas {
		if d.Field == "source" {
			c.Deltas[i].Field = "content" // as in baselines and saved plans
		}
	}
	for _, reason := range reasons {
		c.Notes = append(c.Notes, "the "+s.use()+" is outdated: "+reason)
	}
	return c
}
