package images

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/containerd/platforms"
	"github.com/moby/buildkit/client/llb"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/plan/diag"
)

// Places within the entrypoint's own directory.
const (
	templatesDir = entrypoint.Dir + "/templates"
	envsubstDir  = entrypoint.Dir + "/envsubst"
	envsubstPath = envsubstDir + "/envsubst"
)

// writeEntrypoint adds our entrypoint to the image, with the recipe's own templates.
func (g *Graph) writeEntrypoint(r *Recipe, b *built, all entrypoint.Spec, own []placedTemplate) error {
	at, what, list := r.At, "write the entrypoint's settings", []file{}
	if own != nil {
		at, what = own[0].At, "write templates"
	}
	if r.Envsubst != nil {
		if err := g.addScript(r, b, all); err != nil {
			return err
		}
	} else {
		if err := g.addRenderer(at, b, all); err != nil {
			return err
		}
		list = append(list, file{to: entrypoint.SpecPath, content: []byte(b.config.Config.Labels[entrypoint.Label]),
			mode: 0o444})
	}
	for _, t := range own {
		f := file{to: t.source, content: t.Content, original: t.original, mode: 0o444, target: t.To, owner: t.Owner}
		if t.Path != "" && t.original == "" {
			f.to = ""
		}
		list = append(list, f)
	}
	// A directory that has a template must not be made as the parent of another one.
	slices.SortStableFunc(list, func(x, y file) int { return strings.Count(x.target, "/") - strings.Count(y.target, "/") })
	g.write(b, at, what, list...)
	return nil
}

// addRenderer puts the static entrypoint into a layer of its own, which is the same in all images.
func (g *Graph) addRenderer(at diag.Range, b *built, all entrypoint.Spec) error {
	program, err := entrypoint.Binary(all, platforms.FormatAll(b.platform))
	if err != nil {
		return placedList(err, at)
	}
	const name, what = "entrypoint", "write the entrypoint"
	sent, err := g.send(program, name)
	if err != nil {
		return diag.Errorf(at, "A part of clusterform is missing", "%v.", err)
	}
	// Only the copy of a whole directory gives that a time, after its files are written.
	dir := llb.Scratch().File(mkdir(nil, entrypoint.Dir).Copy(sent, name, entrypoint.ProgramPath),
		llb.WithCustomName("make the entrypoint's directory"))
	a := llb.Copy(dir, "/", "/", &llb.CopyInfo{CopyDirContentsOnly: true, CreatedTime: &fileTime})
	b.state = b.state.File(a, g.options(at, what)...)
	b.history(what, false)
	return nil
}

// addScript puts the shell form of the entrypoint into the image, and GNU envsubst
// where it is to be copied.
func (g *Graph) addScript(r *Recipe, b *built, all entrypoint.Spec) error {
	at, program := r.Envsubst.At, "envsubst"
	if r.Envsubst.From != nil {
		program = envsubstPath
		from, err := g.files(r, *r.Envsubst.From, b)
		if err != nil {
			return err
		}
		found := from.Run(llb.Args([]string{"/bin/sh", "-ec", collectEnvsubst}), llb.AddEnv("PATH", defaultPath), llb.Network(llb.NetModeNone),
			llb.WithCustomName(r.Addr+" find envsubst and its libraries"), g.location(at)).AddMount("/out", llb.Scratch())
		b.state = b.state.File(llb.Copy(found, "/", envsubstDir+"/", &llb.CopyInfo{CopyDirContentsOnly: true, CreateDestPath: true, CreatedTime: &fileTime}),
			g.location(at), llb.WithCustomName(r.Addr+" copy envsubst"))
		b.history("copy envsubst", false)
	}
	script, err := entrypoint.Script(all, program)
	if err != nil {
		return placedList(err, at)
	}
	g.write(b, at, "write the entrypoint", file{to: entrypoint.ProgramPath, content: []byte(script), mode: 0o755})
	return nil
}

// collectEnvsubst finds envsubst, its libraries and their loader, and puts them
// beside each other with a wrapper that starts them there: the image that they go
// to may have another C library, or none.
const collectEnvsubst = `
program=$(command -v envsubst) || { echo "there is no envsubst in this image: install GNU gettext (in Debian gettext-base) in it" >&2; exit 1; }
mkdir -p /out/lib
cp -L "$program" /out/lib/envsubst
loader=
for f in $(ldd "$program" 2>/dev/null | sed -n 's|.*=> *\(/[^ ]*\).*|\1|p; s|^[[:space:]]*\(/[^ ]*\) (.*|\1|p'); do
  cp -L "$f" /out/lib/
  case $f in */ld-*) loader=${f##*/} ;; esac
done
here=` + envsubstDir + `/lib
if [ -n "$loader" ]; then
  printf '#!/bin/sh\nexec %s/%s --library-path %s %s/envsubst "$@"\n' "$here" "$loader" "$here" "$here" >/out/envsubst
else
  printf '#!/bin/sh\nexec %s/envsubst "$@"\n' "$here" >/out/envsubst
fi
chmod 755 /out/envsubst /out/lib/*
`

// placedList gives a diagnostic of the entrypoint's package its place.
func placedList(err error, at diag.Range) diag.List {
	if d, ok := errors.AsType[diag.Diagnostic](err); ok {
		d.Subject = at.Ptr()
		return diag.List{d}
	}
	return diag.List{{Summary: "Unsuitable template", Detail: fmt.Sprintf("%s.", err), Subject: at.Ptr()}}
}

// file is a file of our own in an image. target is a path whose directory the
// image's user must be able to write to; it is made where there is none, and belongs to
// owner where that user is root.
type file struct {
	to       string // "" if the image has it already
	content  []byte
	original string // a file of the image with the content
	mode     fs.FileMode
	target   string
	owner    string
}

// isRoot reports whether a container starts as root with this user or user:group.
func isRoot(user string) bool {
	name, _, _ := strings.Cut(user, ":")
	return name == "" || name == "root" || name == "0"
}

// write puts files into the image as one layer.
func (g *Graph) write(b *built, at diag.Range, what string, files ...file) {
	var a *llb.FileAction
	for _, f := range files {
		dir := path.Dir(f.to)
		if f.original != "" {
			a = mkdir(a, dir).Copy(b.state, f.original, f.to, &llb.CopyInfo{FollowSymlinks: true,
				Mode: &llb.ChmodOpt{Mode: f.mode}, CreatedTime: &fileTime})
		} else if f.to != "" {
			a = mkdir(a, dir).Mkfile(f.to, f.mode, f.content, llb.WithCreatedTime(fileTime))
		}
		b.name(f.owner, at)
		if dir = path.Dir(f.target); f.target == "" || dir == "/" {
			continue
		}
		// A container may be started as any user, and a runtime gives a tmpfs that it mounts
		// there the mode of the directory, not its owner. Where the app starts as root and
		// switches to another user, that one must not write beside its own configuration:
		// the directory is open to group 0 only, which runtimes give to users without a name.
		switch user := b.config.Config.User; {
		case !isRoot(user):
			b.name(user, at)
			a = directory(a, dir, 0o1777, user)
		case f.owner != "":
			a = directory(a, dir, 0o755, f.owner)
		default:
			a = directory(a, dir, 0o775, "")
		}
	}
	b.state = b.state.File(a, g.options(at, what)...)
	b.history(what, false)
}

// directory makes a directory with exactly this mode and owner if it doesn't exist. Missing
// parents belong to root. It copies an empty directory instead of using Mkdir, because the umask of
// some builders, such as Docker's, removes bits from the mode of a new directory.
func directory(a *llb.FileAction, dir string, mode fs.FileMode, owner string) *llb.FileAction {
	const empty = "/.clusterform-empty"
	from := llb.Scratch().File(llb.Mkdir(empty, 0o755, llb.WithCreatedTime(fileTime)), llb.WithCustomName("make an empty directory"))
	// Parents come first, because the copy would give them its own mode and owner.
	a = mkdir(a, path.Dir(dir)).Copy(from, empty, dir, &llb.CopyInfo{CreateDestPath: true, Mode: &llb.ChmodOpt{Mode: mode}, CreatedTime: &fileTime}, chown(owner))
	// A directory that was there before stays as it is, and now holds the copy.
	return a.Rm(path.Join(dir, empty), llb.WithAllowNotFound(true))
}
