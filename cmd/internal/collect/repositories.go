package collect

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/bundle"
	"github.com/clusterform/clusterform/steps/bundle/apt"
)

// catalog is what the repositories of some hosts offer.
type catalog struct {
	*apt.Catalog
	system string
	part   bool // some repositories are left out
	repos  []*repository
	hosts  []string
	files  []*apt.Package // that the hosts install from files
}

// virtual are the packages that provide a name, if no package has it.
func (c *catalog) virtual(name string) []string {
	if len(c.Versions(name)) > 0 {
		return nil
	}
	return c.Providers(name)
}

// repository is one with the place where it is declared; that is zero for one of the host itself.
type repository struct {
	apt.Repository
	at       diag.Range
	packages []*apt.Package
}

func (r *repository) same(o *repository) bool {
	return r.URI == o.URI && r.Suite == o.Suite && slices.Equal(r.Components, o.Components)
}

// store gets files of repositories.
type store struct{ *bundle.Maker }

func (s store) Open(sum string) (io.ReadCloser, error) { return s.Maker.Open(sum) }

func (store) Missing(err error) bool { return bundle.Gone(err) }

// readRepositories reads the repositories of all hosts that install packages.
func (c *collector) readRepositories(ctx context.Context, all []need) {
	byHost := map[string][]need{}
	for _, n := range all {
		byHost[n.Lane] = append(byHost[n.Lane], n)
	}
	for _, host := range slices.Sorted(maps.Keys(byHost)) {
		first := slices.IndexFunc(byHost[host], func(n need) bool { _, ok := n.op.(steps.Install); return ok })
		if first < 0 {
			continue
		}
		h := c.Hosts[host]
		if h.System.Packages != "apt" {
			c.fail(byHost[host][first].Source, "Packages for this system aren't supported", "Host %s runs %s, whose packages come through %s. A bundle has packages for apt only. Leave the host out with -limit='!%s', or give it a package repository in its own network.",
				host, strings.TrimSpace(h.System.ID+" "+h.System.VersionID), h.System.Packages, host)
			continue
		}
		at := &catalog{system: h.System.Kind(), repos: c.repositories(ctx, h, byHost[host])}
		total := len(at.repos)
		at.repos = slices.DeleteFunc(at.repos, func(r *repository) bool { return c.Near.Have(r.URI) })
		at.part = len(at.repos) < total
		var key strings.Builder
		key.WriteString(fmt.Sprint(at.system, at.part))
		for _, r := range at.repos {
			key.WriteString(fmt.Sprintf("\n%s %s %q", r.URI, r.Suite, r.Components))
		}
		if c.catalogs[key.String()] == nil {
			c.catalogs[key.String()] = at
		}
		c.catalogs[key.String()].hosts = append(c.catalogs[key.String()].hosts, host)
		c.of[host] = c.catalogs[key.String()]
	}
	for _, key := range slices.Sorted(maps.Keys(c.catalogs)) {
		c.read(ctx, c.catalogs[key])
	}
}

func (c *collector) read(ctx context.Context, at *catalog) {
	arch := c.Hosts[at.hosts[0]].System.Arch
	c.Say("Reading the package repositories for " + at.system)
	each(ctx, at.repos, func(r *repository) {
		files, packages, err := r.Read(ctx, store{c.Maker}, arch)
		if err != nil {
			c.unreadable(ctx, r, at, err)
			return
		}
		r.packages = packages
		for _, f := range files {
			address := steps.PlainURL(f.URL)
			c.add(bundle.Item{Kind: bundle.Index, Name: address, System: at.system, URL: address, Digest: f.Digest, Size: f.Size})
		}
	})
	var all []*apt.Package
	for _, r := range at.repos {
		all = append(all, r.packages...)
	}
	at.Catalog = apt.NewCatalog(all, arch, at.part)
}

func (c *collector) unreadable(ctx context.Context, r *repository, at *catalog, err error) {
	switch {
	case c.stopped(ctx, err):
	case bundle.Unauthorized(err):
		c.fail(r.at, "Package repository needs a login", "%s. Declare the login where hosts have it, with a file block for a path below /etc/apt/auth.conf.d: bundle then uses it too. The bundle doesn't contain it.", err)
	default:
		c.fail(r.at, "Package repository can't be read", "%s. Hosts with %s need it.", strings.TrimRight(err.Error(), "."), at.system)
	}
}

// repositories are those of a host, and those that are declared for it.
func (c *collector) repositories(ctx context.Context, h Host, ops []need) []*repository {
	var out []*repository
	keys := map[string][]byte{} // contents of files, by path
	add := func(entries []linux.AptEntry, at diag.Range) {
		for _, e := range entries {
			r := &repository{URI: e.URI, Suite: e.Suite, Components: e.Components, Trusted: e.Trusted, Key: keys[e.SignedBy], at: at}
			if !slices.ContainsFunc(out, r.same) {
				out = append(out, r)
			}
		}
	}
	add(h.Entries, diag.Range{})
	var logins []linux.AptLogin
	for _, n := range ops {
		switch o := n.op.(type) {
		case steps.WriteFile:
			text := contentOf(o)
			keys[o.Path] = text
			add(linux.AptEntriesOf(o.Path, string(text)), n.Source)
			if o.Secret.IsSet() {
				text = []byte(o.Secret.Reveal())
			}
			logins = append(logins, linux.AptLoginsOf(o.Path, string(text))...)
		case steps.Fetch:
			if strings.HasPrefix(o.Path, "/etc/apt/") {
				keys[o.Path], _, _ = c.key(ctx, o.URL, o.Digest) // downloads reports a failure
			}
		}
	}
	for _, r := range out {
		r.URI = withLogin(r.URI, logins)
	}
	return out
}

// contentOf returns the text of a file of apt that an operation writes.
func contentOf(o steps.WriteFile) []byte {
	if o.Upload != nil && o.Content == nil && strings.HasPrefix(o.Path, "/etc/apt/") {
		text, _ := limits.ReadSmall(o.Upload.Local) // the configuration has read it
		return text
	}
	return o.Content
}

// withLogin adds the login that apt would use to the URL of a repository.
func withLogin(address string, logins []linux.AptLogin) string {
	u, err := url.Parse(address)
	if err != nil || u.User != nil {
		return address
	}
	for _, l := range logins {
		if l.Fits(u) {
			u.User = url.UserPassword(l.Name, l.Password)
			return u.String()
		}
	}
	return address
}

// vendorKeys gets the signing keys that have a fingerprint. Plans check them, here and on the hosts.
func (c *collector) vendorKeys(ctx context.Context) {
	for _, r := range c.Desired.Resources {
		repo, _ := r.Spec.(linux.Repository)
		if repo.KeyFingerprint == "" || c.Near.Have(repo.KeyURL) {
			continue
		}
		if asked := steps.Published(repo.KeyURL).Key(); c.keys[asked] == nil {
			text, it, err := c.key(ctx, repo.KeyURL, "")
			if c.keys[asked] = (steps.OutputFact{Stdout: text}); err != nil {
				c.notDownloaded(ctx, r.Source, repo.KeyURL, err)
				continue
			}
			it.Kind, it.Name, it.URL = bundle.Download, steps.PlainURL(repo.KeyURL), steps.PlainURL(repo.KeyURL)
			c.add(it)
		}
	}
}

// key downloads the key of a repository; digest is "" for any.
func (c *collector) key(ctx context.Context, url, digest string) (text []byte, it bundle.Item, err error) {
	if it.Digest, it.Size, err = c.Maker.Get(ctx, url, digest); err != nil {
		return nil, it, err
	}
	r, err := c.Maker.Open(it.Digest)
	if err != nil {
		return nil, it, err
	}
	defer r.Close()
	text, err = io.ReadAll(io.LimitReader(r, 1<<20))
	return text, it, err
}
