// Package eval turns a parsed configuration into what it asks for: variables,
// locals, functions, for_each, count, modules and references are evaluated, and
// every block becomes resources through its provider.
//
// It performs no I/O beyond reading the configuration's own files and what
// Options.Fetch and Options.Read do for modules and values from elsewhere, and gives the same result for the
// same input. It imports hcl/config below it and the
// contract of the providers; it must not import cmd, steps/ssh or a particular
// provider. Start reading at Load; then program.go (names and references, once
// per module source), scope.go (evaluation on demand, once per module instance),
// block.go (a provider's block).
package eval

import (
	"cmp"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval/functions"
	"github.com/clusterform/clusterform/hcl/fetch"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
)

// Options say what to load. Only Dir and Providers are needed.
type Options struct {
	Dir       string // of the root module; "" means "."
	Home      string // of the configuration if Dir has another version of it; it gives the default name
	Cwd       string // path.cwd; "" means the working directory
	Providers []providers.Provider
	// Vars are -var and -var-file in the order given: later ones win.
	Vars []Var
	// SpareVars ignores the values of undeclared variables.
	SpareVars bool
	// Environ are the variables of the environment as NAME=VALUE; of equal
	// names the last one counts.
	Environ []string
	// Prompt asks for the value of a required variable; nil means that
	// missing values are errors.
	Prompt func(name, description string, sensitive bool) (string, error)
	// Origin becomes that of the result; may be nil.
	Origin func() plan.Origin
	// AllowMissing accepts that required variables have no value: what needs
	// them is left out and the Result has no Desired, but everything else is
	// checked. For validate.
	AllowMissing bool
	// Logins returns the credentials that a command sends to APIs. If it is set, the command only reads:
	// a sensitive variable needs no value unless it is part of these, or of a host or ssh block.
	Logins func(*plan.Desired) []string
	// Placeholders extends Logins to variables of the type string that aren't sensitive, each with a warning.
	Placeholders bool
	// Version of the program, for required_version; "" skips the check.
	Version string
	// Fetch brings a module that is in a repository or an archive to this
	// machine; nil refuses such modules.
	Fetch func(fetch.Source) (fetch.Tree, diag.List)
	// Read returns the value that a from block names, with relative paths from dir. cty.NilVal
	// without an error means that this command doesn't read such sources; nil reads none.
	Read func(from *config.From, dir string) (cty.Value, diag.List)
	// Lookup gives the IPv4 address of a host that is declared with a name, where a block
	// needs it; nil knows none.
	Lookup func(name string) (netip.Addr, error)
	// Digest gives the digest of an image that a block pins; nil leaves such images as they are.
	Digest func(image string) (string, error)
	// Expanded is given the Handle of each instance that has one. May be nil.
	Expanded func(handle any)
	// Files gives the files of a directory on this machine; nil reads them from disk.
	// An editor has newer ones.
	Files func(dir string) fs.FS
	// Values keeps the value and the handle of every block, referred to or not: for console, check-move and export.
	Values bool
	// Empty accepts a directory without a configuration.
	Empty bool
	// Known returns the Deferred attributes of an instance that are known before hosts are read,
	// or placeholders for them, so that they can be used everywhere. It's called for instances
	// that others refer to. nil knows none.
	Known func(addr plan.Addr, x providers.Expansion) map[string]cty.Value
	// Seeds is providers.World.Seeds.
	Seeds map[plan.Addr]string
	// Disposable says that the hosts are those of a test: they need no secret, and get no login of the real ones.
	Disposable bool
	// Placement puts other machines in the place of all hosts: for tests. nil leaves them.
	Placement *Placement
}

// Var is one -var (Name and Value) or -var-file (File), or the variables of a test (Parsed).
type Var struct {
	Name   string
	Value  string
	File   string
	Parsed *config.Vars
}

// Result is a configuration, evaluated.
type Result struct {
	Desired *plan.Desired
	Hosts   map[string]*providers.Host
	Secrets *secret.Set
	// Sources are the bytes of the files read, by their names in ranges, as messages
	// may quote them: without the secrets of variables files.
	Sources map[string][]byte
	// Outputs of the root module, by name in order of declaration. Values
	// that wait for hosts are unknown in them; see Resolve.
	Outputs []Output
	// Deferred are the attributes that can be read from hosts, in order of
	// address.
	Deferred []Deferred
	// SSH are the settings of the root module's ssh "default": the way to
	// hosts that left the configuration and are known from ledgers only.
	SSH providers.SSH
	// OtherSSH are the root module's ssh blocks in the order of their names, if none is the default.
	OtherSSH []providers.SSH
	// Logins are those of the blocks of this configuration, in the order of their evaluation.
	Logins []providers.Login
	// SecretVariable names the variable with its secret, "" for none.
	SecretVariable string
	// Missing are the required variables without a value, with AllowMissing.
	Missing []string
	// Name is that of the configuration.
	Name string
	Dir  string

	run   *run
	unset []string // variables that have placeholders; see Load
}

// Handles returns providers.World.Handles.
func (r *Result) Handles() map[string]any { return r.run.handles }

// Deferred is an attribute of a block's instance that is read from hosts.
type Deferred struct {
	Addr plan.Addr
	Attr string
	providers.Deferred
}

// result evaluates the configuration once.
func (r *run) result() (*Result, diag.List) {
	o := r.opts
	r.load()
	res := &Result{Hosts: r.hosts, Secrets: r.secrets, Sources: r.sources, Dir: r.dir, Name: r.name, Missing: r.missing, run: r}
	ds := r.finish()
	if r.root != nil {
		res.SecretVariable = r.root.prog.cfg.Settings.Secret
	}
	if h, ok := r.handles["ssh.default"].(sshHandle); ok {
		res.SSH = h.SSH
	} else if o.Placement == nil {
		res.OtherSSH = r.rootSSH()
	}
	if o.Placement != nil {
		res.SSH = o.Placement.SSH
	}
	r.withholdSecretFiles()
	// Conflicts are reported even if there are other errors or missing values.
	ds = append(ds, r.settle()...)
	ds = append(ds, r.conflicts()...)
	if !ds.HasErrors() && len(r.missing) == 0 {
		res.Desired = r.desired()
		res.Outputs = r.outputs
		res.Deferred, res.Logins = r.deferred, r.operators
	}
	// Plans need only the handles of platforms, and there may be as many others as resources.
	if !r.opts.Values {
		maps.DeleteFunc(r.handles, func(_ string, handle any) bool { return !r.isPlatform(handle) })
	}
	return res, ds.Sorted()
}

func (r *run) isPlatform(handle any) bool {
	return slices.ContainsFunc(r.opts.Providers, func(p providers.Provider) bool {
		return p.Reach != nil && len(p.Reach(handle)) > 0
	})
}

// run is one evaluation.
type run struct {
	opts    Options
	dir     string
	name    string
	kinds   config.Kinds
	blocks  map[string]*providers.Block
	secrets *secret.Set
	sources map[string][]byte
	env     map[string]string
	files   *functions.Files
	table   map[string]bool // names of functions

	programs  map[string]*program // by directory, or by name for modules that aren't the user's
	fetched   []fetch.Tree
	root      *scope
	externals []*scope // the root modules of other configurations
	missing   []string // variables that have no value
	unread    bool     // a file of them cannot be read
	stack     []*node

	optional func(variable string) bool // it may get a placeholder; see Load
	unset    map[string]bool            // variables that have one
	unsetMap string                     // the placeholders of those with a map; see readsUnset
	lacking  bool                       // a required variable has no value
	full     bool                       // the limit on resources or modules was exceeded
	modules  int                        // instances so far
	logins   []string                   // the strings of host and ssh blocks

	hosts       map[string]*providers.Host
	endpoints   map[string]*providers.Host // by address and port
	reached     []string                   // hosts of other configurations through which their platforms are reached
	handles     map[string]any
	resources   []*plan.Resource
	expanded    []plan.Instance
	groups      []*plan.Group
	reporters   []*plan.Resource
	sequences   []*plan.Sequence
	gone        []func(string, plan.MemberRef) []*plan.Resource
	outputs     []Output
	deferred    []Deferred
	late        map[plan.Addr]bool // see Waits; nil when nobody asks
	removers    []func(plan.Orphan) plan.Spec
	apis        map[string]any // see plan.Desired.APIs
	checks      diag.List
	baseline    plan.Baseline
	secretFiles []string // see readsSecretsFrom
	baselineKey secret.Text
	operators   []providers.Login
	// secretVariables are those with the secrets of this configuration and of others.
	secretVariables []string

	ds   diag.List
	seen map[diagKey]int // by its index in ds
	// culprit is the instance that is being evaluated, and culprits has those of each diagnostic.
	culprit  culprit
	culprits map[int][]culprit
}

type diagKey struct {
	sev             diag.Severity
	summary, detail string
	at              diag.Range
}

func newRun(o Options) *run {
	if o.Dir == "" {
		o.Dir = "."
	}
	if o.Files == nil {
		o.Files = os.DirFS
	}
	r := &run{
		opts: o, dir: o.Dir,
		kinds:    config.Kinds{},
		blocks:   map[string]*providers.Block{},
		secrets:  &secret.Set{},
		sources:  map[string][]byte{},
		programs: map[string]*program{},
		hosts:    map[string]*providers.Host{}, endpoints: map[string]*providers.Host{},
		handles: map[string]any{},
		seen:    map[diagKey]int{}, culprits: map[int][]culprit{},
		unset: map[string]bool{},
	}
	r.env = map[string]string{}
	for _, e := range o.Environ {
		if name, value, ok := strings.Cut(e, "="); ok {
			r.env[name] = value
		}
	}
	r.files = functions.NewFiles()
	r.table = map[string]bool{}
	for _, d := range functions.Docs() {
		r.table[d.Name] = true
	}
	maps.Copy(r.kinds, Kinds())
	r.kinds.AddProviders(o.Providers)
	for i := range o.Providers {
		for j := range o.Providers[i].Blocks {
			b := &o.Providers[i].Blocks[j]
			r.blocks[b.Type] = b
		}
	}
	return r
}

// load does everything up to resources and outputs.
func (r *run) load() {
	cfg, ds := config.Load(config.Source{FS: r.opts.Files(r.dir), Dir: r.dir, Prefix: prefix(r.dir), Empty: r.opts.Empty}, r.kinds)
	r.report(ds)
	if !r.readable(cfg) {
		return
	}
	r.name = configName(cfg, cmp.Or(r.opts.Home, r.dir))
	r.secrets.AddName(r.name)
	r.checkSettings(cfg)
	r.readBaseline(cfg.Settings)
	prog := r.program(cfg, nil)
	r.gatherInputs(prog)
	r.root = r.newScope(prog, nil, nil, "")
	r.readBaselineKey(cfg.Settings, prog)
	r.root.evaluateHosts()
	r.root.secret()
	r.root.evaluateAll()
	r.evaluateChecks()
	r.lint()
	r.checkBaseline(cfg.Settings)
}

// readable keeps the sources of a module, and says whether it can be compiled.
func (r *run) readable(cfg *config.Module) bool {
	if cfg == nil {
		return false
	}
	maps.Copy(r.sources, cfg.Sources)
	return !cfg.Unreadable
}

// finish returns all diagnostics, with the headings of the blocks that they are in.
func (r *run) finish() diag.List {
	for i := range r.ds {
		if r.ds[i].Within == "" && r.ds[i].Subject != nil {
			r.ds[i].Within = r.within(*r.ds[i].Subject)
		}
		if list := r.culprits[i]; list != nil && r.ds[i].Within != "" {
			r.ds[i].Within += ", for " + r.named(list)
		}
	}
	clear(r.culprits)
	return r.ds
}

// report adds diagnostics, each only once. It hides the keys of sensitive values in errors, because HCL, cty and
// providers quote them.
func (r *run) report(ds diag.List) {
	for _, d := range ds {
		if d.Severity == diag.Error {
			d.Detail = r.secrets.RedactKeys(d.Detail, r.inSources)
		}
		k := diagKey{sev: d.Severity, summary: d.Summary, detail: d.Detail}
		if d.Subject != nil {
			k.at = *d.Subject
		}
		at, known := r.seen[k]
		if !known {
			at, r.seen[k], r.ds = len(r.ds), len(r.ds), append(r.ds, d)
		}
		if list := r.culprits[at]; r.culprit.addr != "" && (list == nil || list[len(list)-1] != r.culprit) {
			r.culprits[at] = append(list, r.culprit)
		}
	}
}

func (r *run) errorf(at diag.Range, summary, format string, args ...any) {
	r.report(diag.Errorf(at, summary, format, args...))
}

// failed converts and reports HCL's diagnostics and says whether one of them is
// an error.
func (r *run) failed(ds hcl.Diagnostics) bool {
	if len(ds) == 0 {
		return false
	}
	r.report(config.Diags(ds))
	return ds.HasErrors()
}

// prefix stands before the names of files in a directory: they are shown as seen
// from the working directory.
func prefix(dir string) string {
	switch dir = filepath.ToSlash(filepath.Clean(dir)); {
	case dir == ".":
		return ""
	case strings.HasSuffix(dir, "/"):
		return dir
	}
	return dir + "/"
}

// configName is the configured name, or else the name of the directory. Its full path wouldn't do,
// because it differs between checkouts. Everything from an @ on is dropped: build servers add that
// if they have the same checkout several times.
func configName(cfg *config.Module, dir string) string {
	if cfg.Settings.Name != "" {
		return cfg.Settings.Name
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		abs = dir
	}
	var out []rune
	base := filepath.Base(abs)
	if i := strings.LastIndexByte(base, '@'); i > 0 {
		base = base[:i]
	}
	for _, c := range base {
		if c == '.' || c == '-' || c == '_' || c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' {
			out = append(out, c)
		}
	}
	if s := string(out); s != "" && s != "." && s != ".." {
		return s
	}
	return "default"
}

// isSensitive reports whether a value or something in it carries the mark.
func isSensitive(v cty.Value) bool { return v.ContainsMarked() }
