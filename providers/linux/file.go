package linux

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// shownContent is the size up to which the old content of a text file is read,
// so that a plan can show a diff in the same round trip.
const shownContent = 32 << 10

// File is a regular file. Exactly one of Content, Secret (when it is set) and
// Source is its content; a nil Content is the empty file.
type File struct {
	Path    string // absolute
	Content []byte
	Secret  secret.Text   // never shown
	Source  *steps.Upload // a file on the workstation
	// Shown is the text of a small Source, for plans alone.
	Shown []byte `json:"-"`
	// Masked has each line of Secret without its secrets, for plans alone; nil if all of it is secret.
	Masked []string `json:"-"`
	// Heading begins a first line whose rest only names the block. A file with another name there stays.
	Heading string `json:"-"`
	// Mode 0 means 0644, or 0600 for a secret. Owner and Group "" mean root
	// in a session of root, and are left alone otherwise. See forHost for a file that exists.
	Mode         fs.FileMode
	Owner, Group string
	// Unmarked names the part of the content that looks like a secret, "" for none. Reader is the group that must
	// still be able to read such a file, "" for none.
	Unmarked, Reader string
	// Validate is a shell command that must accept the new content before it
	// is put in place; %s stands for the path of a temporary file.
	Validate string
	// Parents makes missing parent directories (0755); the one the file is
	// in goes with the last file in it.
	Parents bool
	// Original is where the file that was at Path before is kept, to be restored when the block
	// is gone; "" keeps none. See OriginalPath.
	Original string
	// Risk of replacing the content; the zero Risk is Safe.
	Risk plan.Risk
	// block says that the user wrote these settings, in a file block.
	block bool
	// keepsPrivate is that of its steps.WriteFile.
	keepsPrivate bool
	// executable: whoever may read it may also run it, whatever its mode says.
	executable bool
}

// OriginalPath is where the configuration named config keeps the file that was at p before it
// first wrote there. The path is in the directory of the configuration's ledger, and is removed
// with it.
func OriginalPath(config, p string) string {
	return "/var/lib/clusterform/" + config + "/original/" + plan.Hash([]byte(p))[:16]
}

func (s File) digest() string {
	switch {
	case s.Secret.IsSet():
		return plan.Hash([]byte(s.Secret.Reveal()))
	case s.Source != nil:
		return s.Source.Digest
	}
	return plan.Hash(s.Content)
}

// text returns the content if it can be shown. A source that not everybody may read isn't
// shown, because it may be a key.
func (s File) text() (content []byte, ok bool) {
	switch {
	case s.Secret.IsSet():
		return nil, false
	case s.Source != nil:
		return s.Shown, s.Shown != nil && !private(uint32(s.mode()))
	}
	return s.Content, len(s.Content) <= shownContent && isText(s.Content)
}

// windowsLines warns of a text that gets Windows line ends (CRLF): programs on Linux read the
// CR as part of each line.
func (s File) windowsLines(have steps.FileFact) []string {
	text, ok := s.text()
	if !ok || slices.Contains([]string{".bat", ".cmd", ".ps1"}, path.Ext(s.Path)) ||
		!bytes.Contains(text, []byte("\r\n")) || bytes.Contains(have.Content, []byte("\r\n")) {
		return nil
	}
	return []string{"its lines end with CRLF: scripts fail, and many programs read the CR as part of a value. Save the file with LF line ends"}
}

func isText(b []byte) bool { return !slices.Contains(b, 0) && utf8.Valid(b) }

func (s File) query() steps.File {
	q := steps.File{Path: s.Path, Digest: true}
	if _, ok := s.text(); ok || s.Masked != nil || s.Heading != "" {
		q.Content, q.Unless = shownContent, s.digest()
	}
	return q
}

func (s File) Queries() []plan.Query {
	qs := []plan.Query{s.query(), steps.Login{}}
	if s.Parents {
		qs = append(qs, steps.File{Path: path.Dir(s.Path)})
	}
	return qs
}

// Claim implements plan.Spec. It has the digest of files that aren't secret, so that the next
// plan can tell a changed declaration from a changed host.
func (s File) Claim() plan.Claim {
	c, sum := s.place(), ""
	if !s.Secret.IsSet() {
		sum = s.digest()
	}
	c.Data = kept(map[string]string{"sha256": sum, "original": s.Original, "parents": yes(s.Parents),
		"unmarked": yes(s.Unmarked != "")})
	return c
}

func (s File) place() plan.Claim {
	return plan.Claim{Kind: "file", ID: s.Path, Declared: plan.Declared{Owner: s.Owner, Group: s.Group}}
}

// placeOf returns a claim of which only the paths and accounts are needed. It saves the digest of
// a file.
func placeOf(s plan.Spec) plan.Claim {
	if f, ok := s.(File); ok {
		return f.place()
	}
	return s.Claim()
}

func (s File) Diff(in plan.Input) plan.Change {
	have, ok := s.query().In(in.Facts)
	if !ok {
		return unread()
	}
	if have.Error != "" {
		return problem(fmt.Sprintf("The file %s is unreadable: %s.", s.Path, have.Error))
	}
	if in.Found {
		in.Owned = nil // what is there was never written by clusterform
	}
	s.keepsPrivate = s.block && have.Kind == steps.Absent && slices.ContainsFunc(in.Earlier, mayBringFiles) &&
		meta{s.Mode, s.Owner, s.Group} == meta{}
	c := s.forHost(have, in).change(have, in)
	if s.explainClosing(&c, have, in); s.keepsPrivate {
		c.Found = []string{s.Path}
	}
	c.Broken = c.IsChange() && (have.Kind == steps.Absent || have.Kind == steps.Regular && have.Size == 0)
	return c
}

// change compares a result of forHost with the host's file.
func (s File) change(have steps.FileFact, in plan.Input) (c plan.Change) {
	owner, group := s.Owner, s.Group
	switch have.Kind {
	case steps.Dir:
		return problem(fmt.Sprintf("%s is a directory, not a file. clusterform doesn't replace it: remove it by hand, or choose another path.", s.Path))
	case steps.Other:
		return problem(fmt.Sprintf("%s is a device, socket or pipe, not a file. clusterform doesn't replace it: remove it by hand, or choose another path.", s.Path))
	case steps.Absent:
		c.Action = plan.Create
		c.Deltas = append([]plan.Delta{s.contentDelta(steps.FileFact{}, nil)}, firstMeta(s.mode(), owner, group)...)
		if in.Made() {
			c.Why = append(c.Why, "somebody removed it since the last apply")
		}
	case steps.Symlink:
		c.Action = plan.Replace
		c.Deltas = append([]plan.Delta{{Field: "type", Before: "symlink to " + have.Target, After: "file"}, s.contentDelta(steps.FileFact{}, nil)}, firstMeta(s.mode(), owner, group)...)
		c.Notes = append(c.Notes, fmt.Sprintf("the symlink %s is replaced; its target %s stays unchanged", s.Path, have.Target))
	default:
		if s.WithHeading(have).Digest != s.digest() && !in.Ignores("content") && !in.Ignores("source") {
			c.Deltas = append(c.Deltas, s.contentDelta(have, in.Owned))
			c.Why = append(c.Why, s.whyContent(have, in.Owned))
			untouched := []string{"", have.Digest, s.WithHeading(have).Digest}
			c.Drifted = in.Made() && !slices.Contains(untouched, in.Owned.Data["sha256"])
			c.Guards, c.Content.Before = append(c.Guards, s.certificateNotes()...), have.Digest
		}
		differs := metaDeltas(s.mode(), owner, group, have)
		if len(c.Deltas) == 0 {
			return s.leaving(have.Digest, s.metaOnly(differs, owner, group, s.Preserve(have, in)))
		}
		c.Action = plan.Update
		c.Deltas = append(c.Deltas, differs...)
	}
	ops, bad := s.parentOps(in.Facts, c.Action == plan.Create)
	if bad != "" {
		return problem(bad)
	}
	c.Ops = append(append(ops, s.Preserve(have, in)...), steps.WriteFile{
		Path: s.Path, Content: s.Content, Secret: s.Secret, Upload: s.Source,
		Mode: s.mode(), Owner: owner, Group: group, Validate: s.Validate,
		Backup: have.Kind == steps.Regular, KeepsPrivate: s.keepsPrivate,
	})
	c.Notes = slices.Concat(c.Notes, s.windowsLines(have))
	c.Risk = s.Risk
	return s.leaving(s.digest(), c)
}

// leaving notes the digest that a secret file has after a change. The claims of other files have it.
func (s File) leaving(digest string, c plan.Change) plan.Change {
	if s.Secret.IsSet() {
		c.Content.After = digest
	}
	return c
}

// WithHeading returns a file of the host as it would be with the declared first line; see Heading.
func (s File) WithHeading(have steps.FileFact) steps.FileFact {
	if s.Heading == "" || have.Truncated || !bytes.HasPrefix(have.Content, []byte(s.Heading)) {
		return have
	}
	first, _, _ := strings.Cut(string(s.Content)+s.Secret.Reveal(), "\n")
	_, rest, _ := bytes.Cut(have.Content, []byte("\n"))
	have.Content = append([]byte(first+"\n"), rest...)
	have.Digest = plan.Hash(have.Content)
	return have
}

// Preserve copies the existing file before its first change.
func (s File) Preserve(have steps.FileFact, in plan.Input) []plan.Operation {
	switch {
	case s.Original == "" || have.Kind == steps.Absent:
	case in.Owned == nil, in.Found:
		return []plan.Operation{steps.Copy{From: s.Path, To: s.Original}}
	case in.Owned.Existed && in.Interrupted, in.Owned.Adopted && have.Digest != s.digest() && (in.Interrupted || have.Digest == in.Owned.Data["sha256"]):
		// An interrupted run may have recorded the file in the ledger without copying it.
		return []plan.Operation{steps.Copy{From: s.Path, To: s.Original, IfAbsent: true}}
	}
	return nil
}

func (s File) metaOnly(meta []plan.Delta, owner, group string, keep []plan.Operation) plan.Change {
	if len(meta) == 0 {
		return plan.NoChange()
	}
	return plan.Change{
		Action: plan.Update, Deltas: meta,
		Why: []string{"mode or owner differ from the configuration"},
		Ops: append(keep, steps.SetMeta{Path: s.Path, Mode: s.mode(), SetMode: true, Owner: owner, Group: group}),
	}
}

func (s File) whyContent(have steps.FileFact, owned *plan.Claim) string {
	last := ""
	if owned != nil {
		last = owned.Data["sha256"]
	}
	switch {
	case last == "":
		return "its content differs from the configuration"
	case last == have.Digest, last == s.WithHeading(have).Digest:
		return "the declared content changed"
	case last == s.digest():
		return "somebody changed it since the last apply"
	}
	return "both the declared content and the file on the host have changed since the last apply"
}

// private reports whether a file with this mode is unreadable for some users.
func private(mode uint32) bool { return mode&0o004 == 0 }

// hidden replaces content that may be secret: that of a file that not everybody may read,
// unless clusterform wrote it and it wasn't declared as a secret.
const hidden = "(hidden: not everybody may read the file)\n"

func (s File) contentDelta(have steps.FileFact, owned *plan.Claim) plan.Delta {
	d := plan.Delta{Field: "content"}
	text, shown := s.text()
	switch {
	case s.Secret.IsSet():
		d.Secrecy = plan.Secret
		if before, after := s.maskedTexts(have); before != after {
			d.Secrecy, d.Before, d.After = plan.Masked, before, after
		}
	case shown && (have.Kind == steps.Absent || !have.Truncated && isText(have.Content)):
		d.Text, d.Before, d.After = true, string(have.Content), string(text)
		closed := have.Kind != steps.Absent && private(have.Mode)
		d.Secrecy = plan.Closed.If(closed || private(uint32(s.mode())))
		if closed && (owned == nil || owned.Data["sha256"] != have.Digest) {
			d.Before = hidden
		}
	default:
		d.After = sized(s.digest(), s.size())
		if have.Kind != steps.Absent {
			d.Before = sized(have.Digest, have.Size)
		}
	}
	if s.Source != nil {
		d.Field = "source"
	}
	return d
}

func (s File) size() int64 {
	if s.Source != nil {
		return s.Source.Size
	}
	return int64(len(s.Content))
}

func sized(digest string, size int64) string {
	return fmt.Sprintf("sha256:%.12s, %d bytes", digest, size)
}

// parentOps makes the parent directory if Parents is set. That of a new file may exist now, and go with the removal of
// its last other file in the same run.
func (s File) parentOps(f plan.Facts, isNew bool) ([]plan.Operation, string) {
	if !s.Parents {
		return nil, ""
	}
	dir := path.Dir(s.Path)
	have, _ := steps.File{Path: dir}.In(f)
	switch {
	case have.Kind == steps.Absent, have.Kind == steps.Dir && isNew && !systemDirs[dir]:
		return []plan.Operation{makeParents(dir)}, ""
	case have.Kind == steps.Regular, have.Kind == steps.Other:
		return nil, fmt.Sprintf("%s must be the directory of %s, but something else is at that path.", dir, s.Path)
	}
	return nil, ""
}

// makeParents makes a directory without setting its mode: somebody else may have created it
// since the host was read, with a mode of its own.
func makeParents(dir string) plan.Operation { return steps.MakeDir{Path: dir} }

// alike reports whether two files or links differ in nothing but their times.
func alike(a, b steps.FileFact) bool {
	return a.Kind == b.Kind && a.Digest == b.Digest && a.Target == b.Target && a.Mode == b.Mode && a.Owner == b.Owner && a.Group == b.Group
}

type fileBlock struct {
	Path      providers.Attr[string]         `cf:"path,required" doc:"path on the host"`
	Content   providers.Attr[providers.Text] `cf:"content" doc:"the content; use templatefile() for templates"`
	Base64    providers.Attr[providers.Text] `cf:"content_base64" doc:"binary content, in base64"`
	Source    providers.Attr[string]         `cf:"source" doc:"a file on the workstation with the content"`
	Mode      providers.Attr[providers.Mode] `cf:"mode" doc:"permission bits; default: those of an existing file, or \"0644\"; for a secret, none for other users, or \"0600\""`
	Owner     providers.Attr[string]         `cf:"owner" doc:"owner; default: that of an existing file, or root"`
	Group     providers.Attr[string]         `cf:"group" doc:"group"`
	Sensitive providers.Attr[bool]           `cf:"sensitive" doc:"never show the content"`
	Validate  providers.Attr[string]         `cf:"validate" doc:"command that must accept the new content; %s is replaced by its path"`
	Parents   providers.Attr[bool]           `cf:"parents" doc:"create missing parent directories"`
}

// guessFrom notes whether a block without a mode has a secret that nobody marked.
func (s *File) guessFrom(content []byte, isSecret func(name string, content []byte) bool) {
	if s.Mode == 0 && isSecret(s.Path, content) {
		s.Unmarked = "its content"
	}
}

// readSource takes the content from a file on the workstation; see LocalFile.
func (s *File) readSource(dir, name string, isSecret func(string, []byte) bool) (err error) {
	var small []byte
	if s.Source, small, err = readLocal(dir, name, guess.MostBytes); small != nil {
		if s.guessFrom(small, isSecret); len(small) <= shownContent && isText(small) {
			s.Shown = small
		}
	}
	return err
}

// decode turns content_base64 into content.
func (b *fileBlock) decode() diag.List {
	if !b.Base64.Set {
		return nil
	}
	if b.Content.Set || b.Source.Set {
		return diag.Errorf(b.Base64.At, "Two contents for one file",
			"content_base64 excludes content and source. Remove one of them.")
	}
	content, err := base64.StdEncoding.DecodeString(b.Base64.V.Reveal())
	b.Content = b.Base64
	b.Content.V.Secrets = nil // these are parts of the encoded text
	b.Content.V.Text = secret.New(string(content))
	if err != nil {
		return diag.Errorf(b.Base64.At, "Invalid value", "The value isn't valid base64. For text, use content.")
	}
	return nil
}

func expandFile(in *providers.Instance, b *fileBlock) (providers.Expansion, diag.List) {
	ds := append(checkPath(b.Path), b.decode()...)
	s := File{
		Path: b.Path.V, Mode: Mode(b.Mode), Owner: b.Owner.V, Group: b.Group.V,
		Validate: b.Validate.V, Parents: b.Parents.V, Original: OriginalPath(in.World.Name, b.Path.V), block: true,
	}
	switch {
	case b.Content.Set && b.Source.Set:
		ds = append(ds, diag.Errorf(b.Source.At, "Two contents for one file", "content and source are mutually exclusive. Remove one of them.")...)
	case b.Source.Set:
		if err := s.readSource(in.World.Dir, b.Source.V, guess.File); err != nil {
			ds = append(ds, unreadableAttr(b.Source.At, err)...)
		}
		ds = append(ds, providers.WarnOfPublishedKey(b.Source.At, string(s.Shown))...)
		if b.Sensitive.V {
			ds = append(ds, diag.Errorf(b.Sensitive.At, "Sensitive content from a source", "Plans show the digest of a source file. For a secret, set content = sensitive(file(...)) instead.")...)
		}
	case !b.Content.Set:
		ds = append(ds, diag.Errorf(in.Range, "Missing required argument", "A file needs content, or source for a file on this workstation. For an empty file, set content = \"\".")...)
	case b.Content.V.Sensitive || b.Sensitive.V:
		s.Secret = b.Content.V.Text
		secrets := []secret.Text{s.Secret}
		if masked, parts := mask(b.Content.V); masked != nil && !b.Sensitive.V {
			s.Masked, secrets = masked, parts
		}
		for _, text := range secrets {
			in.World.Secrets.Add(text)
		}
	default:
		s.Content = []byte(b.Content.V.Reveal())
		s.guessFrom(s.Content, guess.File)
	}
	if b.Validate.Set && !strings.Contains(b.Validate.V, "%s") {
		ds = append(ds, diag.Errorf(b.Validate.At, "Validation without a path", "The command must contain %%s, which is replaced by the path of the new content. Without it, the command would check the old file.")...)
	}
	return forHosts(in, ds, same(s))
}
