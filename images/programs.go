package images

import (
	"archive/tar"
	"bytes"
	"cmp"
	"errors"
	"runtime"
	"slices"

	"github.com/klauspost/compress/gzip"
	"github.com/moby/buildkit/client/llb"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/plan/programs"
)

// Load returns the bytes of one of clusterform's own programs.
type Load func(*programs.Program) ([]byte, error)

// Programs returns those that the build needs. A builder of an unknown platform counts as one like this machine.
func (o Make) Programs() (needed []*programs.Program) {
	r := o.Product.Recipe
	var sources []*programs.Source
	for _, x := range r.All() {
		app := slices.Concat(x.Config.Entrypoint, x.Config.Command)
		if x.Envsubst == nil && (x.asksForEntrypoint() || x.Startup.NeedsInit(app)) {
			sources = append(sources, entrypoint.SourceOf(x.spec()))
		}
	}
	if len(r.Tests) > 0 || slices.ContainsFunc(r.All(), (*Recipe).takes) {
		sources = append(sources, entrypoint.Tester)
	}
	platforms := r.Platforms
	if len(platforms) == 0 {
		platforms = []string{cmp.Or(o.Input.Platform, "linux/"+runtime.GOARCH)}
	}
	for _, platform := range platforms {
		for _, s := range sources {
			p := entrypoint.For(s, platform)
			if p != nil && !slices.ContainsFunc(needed, func(other *programs.Program) bool { return *other == *p }) {
				needed = append(needed, p)
			}
		}
	}
	return needed
}

// send returns a directory that has only a program. The graph carries the program once, and compressed, because
// Docker 20.10 accepts only 4 MB for a whole graph.
func (g *Graph) send(p *programs.Program, name string) (llb.State, error) {
	if known, isSent := g.sent[p.ID]; isSent {
		return known, nil
	}
	content, err := g.Load(p)
	if err != nil {
		return llb.State{}, err
	}
	var packed bytes.Buffer
	compressor := gzip.NewWriter(&packed)
	archive := tar.NewWriter(compressor)
	header := &tar.Header{Name: name, Mode: 0o755, Size: int64(len(content)), ModTime: fileTime}
	if err := archive.WriteHeader(header); err != nil {
		return llb.State{}, err
	}
	_, err = archive.Write(content)
	if err := errors.Join(err, archive.Close(), compressor.Close()); err != nil {
		return llb.State{}, err
	}
	const file = "/program.tar.gz"
	write := llb.Mkfile(file, 0o644, packed.Bytes(), llb.WithCreatedTime(fileTime))
	unpack := llb.Copy(write.WithState(llb.Scratch()), file, "/", &llb.CopyInfo{AttemptUnpack: true})
	g.sent[p.ID] = llb.Scratch().File(unpack, llb.WithCustomName("unpack the "+name))
	return g.sent[p.ID], nil
}
