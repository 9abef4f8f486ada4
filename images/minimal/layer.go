package minimal

import (
	"archive/tar"
	"bufio"
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"path"
	"runtime"
	"strings"

	"github.com/cespare/xxhash/v2"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sync/errgroup"

	templates "github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/plan/codec"
)

// member is what a check needs to know of one entry of a layer. It can be kept: a layer of
// a base is read once, and not with every image that begins with it.
type member struct {
	Name     string // absolute
	Type     byte   // a tar type
	Mode     int64  // permissions with setuid, setgid and sticky
	UID, GID int
	Link     string
	Caps     string
	Size     int64
	Sum      uint64
	Script   string
	Secret   bool
	Text     []byte
	ELF      *object
	Software []Package
}

func (e *member) content() *content {
	return &content{size: e.Size, sum: e.Sum, script: e.Script, text: e.Text, elf: e.ELF, software: e.Software,
		secret: e.Secret}
}

// form is the version of kept layers, so that those of other versions aren't used. It changes with
// the type member, with the guess of secrets, and with what is looked for in programs.
var form = func() string {
	var text strings.Builder
	text.WriteString("12")
	for _, n := range needs {
		text.WriteString(fmt.Sprintf(" %q", n.markers))
	}
	return fmt.Sprintf("%x", xxhash.Sum64String(text.String()+fmt.Sprint(keeps, mavenGroups)))
}()

type keptLayer struct {
	Form    string
	Members []member
}

// membersOfAll reads several layers at a time.
func membersOfAll(ctx context.Context, layers []v1.Layer, memory Memory) ([][]member, error) {
	members := make([][]member, len(layers))
	var g errgroup.Group
	g.SetLimit(min(runtime.NumCPU(), 4)) // each holds a whole program in memory
	for i, l := range layers {
		g.Go(func() error {
			digest, err := l.Digest()
			if err == nil {
				members[i], err = membersOf(ctx, l, digest.String(), memory)
			}
			if err != nil {
				return fmt.Errorf("layer %d of the image: %w", i+1, err)
			}
			return nil
		})
	}
	return members, g.Wait()
}

// membersOf reads a layer, or gets its members from memory.
func membersOf(ctx context.Context, l v1.Layer, digest string, memory Memory) ([]member, error) {
	if memory != nil {
		var kept keptLayer
		if data := memory.Recall(digest); data != nil && gob.NewDecoder(bytes.NewReader(data)).Decode(&kept) == nil && kept.Form == form {
			return kept.Members, nil
		}
	}
	r, err := uncompressed(l)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	var out []member
	tr := tar.NewReader(bufio.NewReaderSize(r, 1<<16))
	for {
		if err := ctx.Err(); err != nil {
			return nil, context.Cause(ctx)
		}
		h, err := tr.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		e := member{Name: path.Clean("/" + h.Name), Type: h.Typeflag, Mode: h.Mode & 0o7777, UID: h.Uid, GID: h.Gid, Link: h.Linkname}
		e.Caps = h.PAXRecords["SCHILY.xattr.security.capability"]
		if e.Type == tar.TypeReg || e.Type == tar.TypeGNUSparse {
			e.Type, e.Size = tar.TypeReg, h.Size
			if err := e.read(tr); err != nil {
				return nil, fmt.Errorf("%s: %w", h.Name, err)
			}
		}
		out = append(out, e)
	}
	if memory != nil {
		var data bytes.Buffer
		if err := gob.NewEncoder(&data).Encode(keptLayer{form, out}); err == nil {
			memory.Remember(digest, data.Bytes())
		}
	}
	return out, nil
}

// uncompressed is the archive of a layer, in half the time that the layer itself takes.
func uncompressed(l v1.Layer) (io.ReadCloser, error) {
	raw, err := l.Compressed()
	if err != nil {
		return nil, err
	}
	z, err := codec.Decompress(raw)
	if err != nil {
		raw.Close()
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{z, raw}, nil
}

// keeps are the files whose text later questions need.
var keeps = []string{ReasonsDir + "/*", "/etc/passwd", "/etc/group", "/etc/ld.so.conf", "/etc/ld.so.conf.d/*.conf", "/etc/ld.so.cache", "/etc/ld-musl-*.path",
	"/etc/os-release", "/usr/lib/os-release", "/var/lib/dpkg/status", "/var/lib/dpkg/status.d/*", "/lib/apk/db/installed", "/usr/lib/apk/db/installed",
	"/var/lib/dpkg/info/*.list", templates.SpecPath, RemovedFile}

const mostKept = 16 << 20

// read reads a file once: its digest, and what its first bytes promise.
func (e *member) read(r io.Reader) error {
	sum := xxhash.New()
	head := make([]byte, min(e.Size, mostSearched))
	n, err := io.ReadFull(r, head)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	head = head[:n]
	sum.Write(head)
	isELF, kept := bytes.HasPrefix(head, []byte("\x7fELF")), e.Size <= mostKept && fits(e.Name, keeps)
	e.Secret = !isELF && hasSecret(e.Name, head)
	describer := describerOf(e.Name)
	switch {
	case isELF || kept || describer != nil && e.Size <= mostDescribed && !bytes.HasPrefix(head, []byte("#!")):
		data := bytes.NewBuffer(make([]byte, 0, e.Size))
		data.Write(head)
		if _, err := io.Copy(io.MultiWriter(data, sum), r); err != nil {
			return err
		}
		switch {
		case kept:
			e.Text = data.Bytes()
		case isELF:
			e.ELF, e.Software = readELF(data.Bytes()), append(programIn(e.Name, data.Bytes()), embedded(data.Bytes())...)
		default:
			e.Software = describer.read(e.Name, data.Bytes())
		}
	default:
		if describer != nil {
			e.Software = describer.read(e.Name, nil)
		}
		if rest, ok := bytes.CutPrefix(head[:min(n, 256)], []byte("#!")); ok {
			line, _, _ := bytes.Cut(rest, []byte("\n"))
			e.Script = strings.TrimLeft(string(line), " \t")
		}
		if _, err := io.Copy(sum, r); err != nil {
			return err
		}
	}
	e.Sum = sum.Sum64()
	return nil
}
