// Package onhost embeds the follower (providers/onhost/program), and installs it on hosts.
// After a change of its source, go generate builds it again; a test says so.
package onhost

import (
	"embed"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

//go:generate go run ../../images/entrypoint/generate -gzip=false ./program linux/amd64 linux/arm64

// The programs aren't compressed, so that Git can store a new build as its difference from the last one.
//
//go:embed binaries/linux-*
var binaries embed.FS

//go:embed binaries/SHA256SUMS
var sums string

// Dir is where hosts have the program. Two blocks on one host can't own the same file, so each
// kind of block uses its own name in it.
const Dir = "/usr/local/lib/clusterform"

// architectures maps steps.SystemFact.Arch to Go's names.
var architectures = map[string]string{"amd64": "amd64", "x86_64": "amd64", "arm64": "arm64", "aarch64": "arm64"}

// Binary returns the program for Linux on amd64 or arm64.
func Binary(arch string) ([]byte, error) { return binaries.ReadFile("binaries/linux-" + arch) }

// File is the program for the host's architecture, at Path.
type File struct{ Path string }

func (s File) file(content []byte) linux.File {
	return linux.File{Path: s.Path, Content: content, Mode: 0o755, Parents: true}
}

// binary stands for the content where only its kind matters.
var binary = []byte{0}

func (s File) Queries() []plan.Query { return append(s.file(binary).Queries(), steps.System{}) }

func (s File) Claim() plan.Claim {
	c := s.file(binary).Claim()
	delete(c.Data, "sha256")
	return c
}

// Digest implements plan.Digester: a new program is a changed declaration, not drift.
func (s File) Digest() string { return s.Path + sums }

func (s File) Diff(in plan.Input) plan.Change {
	system, asked := steps.System{}.In(in.Facts)
	if !asked {
		return plan.Change{Action: plan.Unknown}
	}
	arch := architectures[system.Arch]
	have, _ := steps.File{Path: s.Path, Digest: true}.In(in.Facts)
	if have.Mode == 0o755 && strings.Contains(sums, "\n"+have.Digest+"  linux/"+arch+"\n") {
		return plan.NoChange() // without copying and hashing megabytes
	}
	content, err := Binary(arch)
	if err != nil {
		return plan.Change{Refusal: plan.Impossiblef(
			"%s exists for amd64 and arm64, and this host is %s.", s.Path, system.Arch)}
	}
	return s.file(content).Diff(in)
}
