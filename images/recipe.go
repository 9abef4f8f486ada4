// Package images turns the recipe of an image into LLB, BuildKit's graph of build
// steps, and says when an image is as its recipe wants it. Everything here is a
// value: nothing is read, dialled or started, so that tests look at the graph
// without a daemon.
//
// It owns the recipe (Recipe, Stage, Step), what can be wrong with one (Check), the
// graph and the configuration made of it (Graph), the digest of what goes in
// (Input), and the queries and operations of a builder's lane (Status, Build).
// Below it are context (the files of a build), buildkit (the one place that talks
// to a daemon or a registry), entrypoint (what a container with templates starts)
// and minimal (what a finished image holds). It must not import those that talk to
// a daemon, nor providers, HCL or steps. Start reading at Recipe.
package images

import (
	"io/fs"
	"strings"

	"github.com/moby/buildkit/util/gitutil"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/images/take"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
)

// Recipe is how an image is made.
type Recipe struct {
	Addr   string     `json:"-"` // image.web
	At     diag.Range `json:"-"`
	Within string     `json:"-"`
	// Stages are the named stages in the order of their declaration, and last the
	// final one, which has no name.
	Stages []*Stage
	// Platforms are in the form linux/arm64 or linux/arm/v7; none means the
	// builder's own.
	Platforms  []string `json:",omitempty"`
	Context    *Context `json:",omitempty"`
	Secrets    []Secret `json:"-"` // what they hold changes no image
	Dockerfile *Dockerfile
	Config     Config
	Templates  []Template    `json:",omitempty"`
	Startup    rules.Startup `json:",omitzero"`
	// Envsubst has templates filled by GNU envsubst and the image's shell; nil has
	// it done by a static program, which needs neither.
	Envsubst *Envsubst `json:",omitempty"`
	// Epoch is the time of everything that is made, in seconds since 1970. If it is nil, the run
	// chooses one.
	Epoch *int64 `json:",omitempty"`
	// SBOM names the scanner whose bill of materials is attached; Provenance is
	// "", "min" or "max".
	SBOM       string `json:",omitempty"`
	Provenance string `json:",omitempty"`
	Tests      []Test `json:",omitempty"`
	// Zstd compresses all layers with zstd instead of gzip.
	Zstd bool `json:",omitempty"`
}

// Final is the stage that becomes the image.
func (r *Recipe) Final() *Stage { return r.Stages[len(r.Stages)-1] }

// Stage returns the stage with this name, nil when there is none.
func (r *Recipe) Stage(name string) *Stage {
	for _, s := range r.Stages[:len(r.Stages)-1] {
		if s.Name == name {
			return s
		}
	}
	return nil
}

// StageNames are the names that a stage can be referred to by.
func (r *Recipe) StageNames() []string {
	var out []string
	for _, s := range r.Stages[:len(r.Stages)-1] {
		out = append(out, s.Name)
	}
	return out
}

// Stage is one stage of a build.
type Stage struct {
	Name string     // "" for the final one
	At   diag.Range `json:"-"`
	From Origin
	// Platform is "" for the image's, Native for the builder's own, or one in the
	// form linux/arm64.
	Platform string `json:",omitempty"`
	Workdir  string `json:",omitempty"`
	// Env is for the steps and for what runs later, Arg for the steps alone. Path
	// goes before the PATH of what the stage begins with.
	Env   map[string]string `json:",omitempty"`
	Arg   map[string]string `json:",omitempty"`
	Path  []string          `json:",omitempty"`
	Shell []string          `json:",omitempty"` // of commands in shell form
	Steps []Step
}

// Native is the platform of a stage that is built where the builder runs, for
// compilers that make programs for other platforms.
const Native = "builder"

// defaultShell runs commands in shell form. The first line that fails ends it.
var defaultShell = []string{"/bin/sh", "-ec"}

// OriginKind says what an origin is.
type OriginKind string

const (
	FromScratch  OriginKind = "scratch"
	FromStage    OriginKind = "stage"
	FromRegistry OriginKind = "registry"
	FromImage    OriginKind = "image" // another image block
	FromContext  OriginKind = "context"
	FromContent  OriginKind = "content"
	FromHTTP     OriginKind = "http"
	FromGit      OriginKind = "git"
	// FromNothing is an empty directory, with exactly its mode and owner.
	FromNothing OriginKind = "directory"
	// FromAccount adds to /etc/passwd and /etc/group.
	FromAccount OriginKind = "account"
)

// Origin is where a stage begins, or where files come from.
type Origin struct {
	Kind OriginKind
	// Name is that of a stage, the reference of an image in a registry, or a URL.
	Name string `json:",omitempty"`
	// Image is the other block's recipe. Its digest stands for it.
	Image *Recipe `json:",omitempty"`
	// Checksum is sha256:… of what a URL gives, or the commit of a repository.
	Checksum string `json:",omitempty"`
	// Secret is that of the image which is the token for a repository over HTTPS.
	Secret string     `json:"-"`
	At     diag.Range `json:"-"`
}

// OverSSH reports whether a repository is reached over SSH, with the user's agent.
func (o Origin) OverSSH() bool {
	u, err := gitutil.ParseURL(o.Name)
	return o.Kind == FromGit && err == nil && u.Scheme == gitutil.SSHProtocol
}

func (o Origin) String() string {
	switch o.Kind {
	case FromScratch, FromContext:
		return string(o.Kind)
	case FromStage:
		return "stage " + o.Name
	case FromImage:
		return o.Image.Addr
	case FromContent:
		return "its content"
	}
	return o.Name
}

// Step is one thing done in a stage: a run or a copy.
type Step struct {
	At   diag.Range `json:"-"`
	Run  *Run       `json:",omitempty"`
	Copy *Copy      `json:",omitempty"`
}

// Run is a command in the stage.
type Run struct {
	Command string            `json:",omitempty"` // shell form
	Args    []string          `json:",omitempty"` // exec form
	Env     map[string]string `json:",omitempty"`
	Workdir string            `json:",omitempty"`
	User    string            `json:",omitempty"` // root when empty
	Network string            `json:",omitempty"` // "", none or host
	Mounts  []Mount           `json:",omitempty"`
}

// MountKind says what is mounted.
type MountKind string

const (
	CacheMount  MountKind = "cache"
	SecretMount MountKind = "secret"
	SSHMount    MountKind = "ssh"
	TmpfsMount  MountKind = "tmpfs"
	BindMount   MountKind = "bind"
)

// Mount is there while a command runs, and not in the image.
type Mount struct {
	Kind   MountKind
	At     diag.Range `json:"-"`
	Target string     `json:",omitempty"`
	ID     string     `json:",omitempty"` // of a cache, a secret, an agent
	// Sharing of a cache: shared, private or locked.
	Sharing string `json:",omitempty"`
	// Env gives a secret in a variable in place of a file.
	Env      string  `json:",omitempty"`
	Mode     *uint32 `json:",omitempty"`
	UID      int     `json:",omitempty"`
	GID      int     `json:",omitempty"`
	Size     int64   `json:",omitempty"` // of a tmpfs, in bytes
	From     *Origin `json:",omitempty"` // of a bind, or what a cache begins with
	Source   string  `json:",omitempty"`
	Writable bool    `json:",omitempty"` // of a bind: what is written is thrown away
	// Version of the secret; it is set for digests alone.
	Version string `json:",omitempty"`
}

// Copy brings files into the stage.
type Copy struct {
	From    Origin
	Sources []string   `json:",omitempty"`
	At      diag.Range `json:"-"` // of the sources
	To      string
	Content []byte   `json:",omitempty"` // of FromContent
	Mode    *uint32  `json:",omitempty"`
	Owner   string   `json:",omitempty"` // user or user:group, names or numbers
	Exclude []string `json:",omitempty"`
	// Link makes a layer that does not depend on what is below it.
	Link bool `json:",omitempty"`
	// Unpack takes archives apart.
	Unpack bool `json:",omitempty"`
	// Subdir is of a repository.
	Subdir string `json:",omitempty"`
	// Account is of FromAccount.
	Account *Account `json:",omitempty"`
	// Take selects the files, instead of Sources and To.
	Take *take.Request `json:",omitempty"`
}

// Account is a user with its group, or only a group. It replaces those of the same name in the
// image.
type Account struct {
	Name string
	// UID is nil for a group alone.
	UID *int `json:",omitempty"`
	GID int
	// Home is made, and belongs to the user; "" is none.
	Home   string   `json:",omitempty"`
	Shell  string   `json:",omitempty"`
	Groups []string `json:",omitempty"` // additional groups of the user
}

// Context are the files of the workstation that a build may use.
type Context struct {
	Dir string `json:"-"` // as the operating system knows it
	// Name is the directory as the configuration names it: the same in every
	// checkout.
	Name   string
	Scope  string     `json:"-"` // address of the module, "" for the root
	At     diag.Range `json:"-"`
	Ignore []string   `json:"-"` // patterns as in .dockerignore
	// Made are paths that builds write to, and those that they read secrets from,
	// sorted; they are ignored as well.
	Made []string `json:"-"`
	// Named says that this is a named context of a Dockerfile.
	Named bool `json:",omitempty"`
}

// Secret is something that commands may read while they run.
type Secret struct {
	Name  string
	At    diag.Range
	Value SecretValue
	// Version makes the steps that use the secret run again when it changes. The secret's value
	// isn't part of any digest, because it could be guessed from one.
	Version string
}

// SecretValue is where a secret comes from; one of the three.
type SecretValue struct {
	Text secret.Text
	File string
	Env  string
}

// Dockerfile is an existing Dockerfile, built by BuildKit's own frontend.
type Dockerfile struct {
	At     diag.Range `json:"-"`
	Path   string     // in the context
	Target string     `json:",omitempty"`
	Args   map[string]string
	// Contexts replace the stages and images of these names, which are in the form of ContextName.
	Contexts map[string]Origin `json:",omitempty"`
	// Frontend is an image that reads it, "" for the one in the builder.
	Frontend string `json:",omitempty"`
	// Digest is of its text, which an ignore list may leave out of the context.
	Digest string `json:",omitempty"`
	// Needs are what it takes from elsewhere.
	Needs DockerfileNeeds `json:"-"`
}

// Config is what a container made of the image is started with.
type Config struct {
	At          diag.Range        `json:"-"`
	User        string            `json:",omitempty"`
	Expose      []string          `json:",omitempty"` // 80/tcp
	Volumes     []string          `json:",omitempty"`
	Labels      map[string]string `json:",omitempty"`
	Annotations map[string]string `json:",omitempty"`
	// Entrypoint and Command are nil to keep what the image begins with, empty to
	// have none.
	Entrypoint  []string
	Command     []string
	Healthcheck *Healthcheck `json:",omitempty"`
	StopSignal  string       `json:",omitempty"`
	// Docker gives the manifest Docker's media types instead of OCI's.
	Docker bool `json:",omitempty"`
}

// Healthcheck as Docker knows it; times are in nanoseconds.
type Healthcheck struct {
	Test        []string // CMD …, CMD-SHELL …, or NONE
	Interval    int64    `json:",omitempty"`
	Timeout     int64    `json:",omitempty"`
	StartPeriod int64    `json:",omitempty"`
	Retries     int      `json:",omitempty"`
}

// Template is a file of the image that is filled in when a container starts.
type Template struct {
	Name    string
	At      diag.Range `json:"-"`
	Content []byte
	// Path is a pattern of files in the image that take the place of Content. Without To, each is replaced.
	Path      string `json:",omitempty"`
	To        string
	Variables []Variable
	Syntax    string `json:",omitempty"` // as in rules.Template
	// Conditional is the result of HasConditions. It rebuilds an image whose entrypoint leaves those as text.
	Conditional bool `json:",omitempty"`
	// Keep are the names whose unknown forms stay as text.
	Keep []string `json:"-"`
	// Mode and Owner are those of the filled-in file. Without a mode it is readable by
	// everybody in the container when that starts as root, else by its user only.
	Mode  *uint32 `json:",omitempty"`
	Owner string  `json:",omitempty"`
	// Quoting is that of variables without their own.
	Quoting rules.Quoting `json:",omitempty"`
	// Implied says that Quoting follows from the name of the file. For a Path, "" follows from each file's.
	Implied bool `json:"-"`
}

// Envsubst is GNU gettext's program. From is what it is copied from with the
// libraries that it needs; nil where the image has one of its own.
type Envsubst struct {
	At   diag.Range `json:"-"`
	From *Origin    `json:",omitempty"`
}

// Variable is a name in a template or an argument.
type Variable = rules.Variable

// Describe says in a few words what a step does.
func (s Step) Describe() string {
	switch {
	case s.Run != nil && s.Run.Args != nil:
		return "run " + short(strings.Join(s.Run.Args, " "))
	case s.Run != nil:
		return "run " + short(s.Run.Command)
	case s.Copy.Take != nil && s.Copy.Take.Shrink != nil:
		return "shrink " + s.Copy.From.String()
	case s.Copy.Take != nil:
		return "take " + short(s.Copy.Take.String()) + " from " + s.Copy.From.String()
	case s.Copy.From.Kind == FromContent:
		return "write " + s.Copy.To
	case s.Copy.From.Kind == FromNothing:
		return "make directory " + s.Copy.To
	case s.Copy.From.Kind == FromAccount:
		return "add account " + s.Copy.Account.Name
	case s.Copy.From.Kind == FromContext:
		return "copy " + short(strings.Join(s.Copy.Sources, " ")) + " to " + s.Copy.To
	case s.Copy.From.Kind == FromHTTP, s.Copy.From.Kind == FromGit:
		return "fetch " + s.Copy.From.Name + " to " + s.Copy.To
	}
	return "copy " + short(strings.Join(s.Copy.Sources, " ")) + " from " + s.Copy.From.String() + " to " + s.Copy.To
}

// short is the first line of a text, cut where a line of a log would end.
func short(text string) string {
	text = strings.TrimSpace(text)
	first, rest, _ := strings.Cut(text, "\n")
	first = strings.TrimRight(first, " \\")
	if r := []rune(first); len(r) > 90 {
		return string(r[:90]) + "…"
	}
	if rest != "" {
		return first + " …"
	}
	return first
}

// mode is a *uint32 as permission bits.
func mode(m *uint32, or fs.FileMode) fs.FileMode {
	if m == nil {
		return or
	}
	return fs.FileMode(*m)
}
