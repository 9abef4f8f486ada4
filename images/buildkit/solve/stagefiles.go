package solve

import (
	"context"
	"io/fs"
	"path"
	"sync"

	gateway "github.com/moby/buildkit/frontend/gateway/client"
	"github.com/moby/buildkit/solver/pb"

	"github.com/clusterform/clusterform/images/take"
)

// stageFiles reads a stage on the builder. It implements take.Files.
type stageFiles struct {
	ctx context.Context
	ref gateway.Reference
}

// filesOf returns the files of a stage, which any number of goroutines may read.
func filesOf(ctx context.Context, gw gateway.Client, ref gateway.Reference) take.Files {
	if competes(gw) {
		return &serialFiles{files: stageFiles{ctx, ref}}
	}
	return stageFiles{ctx, ref}
}

// competes reports whether the builder fails if many requests or copies use one stage at once.
// BuildKit before 0.9 does, which Docker 20.10 has.
func competes(gw gateway.Client) bool {
	caps := gw.BuildOpts().LLBCaps
	return caps.Supports(pb.CapFileCopyIncludeExcludePatterns) != nil
}

// serialFiles sends one request at a time.
type serialFiles struct {
	mu    sync.Mutex
	files take.Files
}

func (s *serialFiles) List(dir string) ([]take.Entry, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.files.List(dir)
}

func (s *serialFiles) Read(file string, offset, length int64) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.files.Read(file, offset, length)
}

func (s stageFiles) List(dir string) ([]take.Entry, error) {
	list, err := s.ref.ReadDir(s.ctx, gateway.ReadDirRequest{Path: dir})
	if err != nil {
		return nil, err
	}
	out := make([]take.Entry, len(list))
	for i, e := range list {
		out[i] = take.Entry{Name: path.Base(e.Path), Mode: fs.FileMode(e.Mode), Size: e.Size, UID: int(e.Uid), GID: int(e.Gid)}
		if out[i].Mode&fs.ModeSymlink != 0 {
			out[i].Link = e.Linkname
		} else {
			out[i].Alias = e.Linkname != ""
		}
	}
	return out, nil
}

// mostRead stays below the size of a message that builders send.
const mostRead = 2 << 20

func (s stageFiles) Read(file string, offset, length int64) ([]byte, error) {
	var out []byte
	for end := offset + length; offset < end; offset += mostRead {
		part := &gateway.FileRange{Offset: int(offset), Length: int(min(mostRead, end-offset))}
		data, err := s.ref.ReadFile(s.ctx, gateway.ReadRequest{Filename: file, Range: part})
		if err != nil {
			return nil, err
		}
		out = append(out, data...)
	}
	return out, nil
}
