package apt

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"pault.ag/go/debian/version"

	"github.com/clusterform/clusterform/plan/lazy"
)

// Package is a package that a repository has, or one in a file.
type Package struct {
	Name, Version string
	URL, Digest   string // "" for a file
	Size          int64

	relations map[string]string // the fields that apt resolves by, by their names in lower case
	list      *list             // nil for a file
}

// list is one list of packages of a repository.
type list struct {
	host, component string
	release         map[string]string
}

// relationFields are the fields of a package that apt's choices depend on.
var relationFields = []string{"architecture", "multi-arch", "essential", "priority", "source", "pre-depends",
	"depends", "provides", "breaks", "conflicts", "replaces"}

// releaseFields are the fields of a release file that pins and priorities depend on.
var releaseFields = []string{"origin", "label", "suite", "codename", "version", "notautomatic", "butautomaticupgrades"}

func packageOf(f map[string]string) *Package {
	p := &Package{Name: f["package"], Version: f["version"], Digest: f["sha256"], relations: f}
	p.Size, _ = strconv.ParseInt(f["size"], 10, 64)
	return p
}

// Local returns the package in a file, by the text of its control file.
func Local(control string) *Package {
	p := &Package{}
	_ = stanzas(strings.NewReader(control), func(f map[string]string) { p = packageOf(f) }) // reads memory
	return p
}

// Catalog is what the repositories of a host offer together. Resolve chooses from it.
type Catalog struct {
	Arch string
	// Partial says that the host has further repositories, which may have any missing package.
	Partial bool

	all       []*Package
	named     map[string][]*Package // the newest first, but those of NotAutomatic suites last
	providers map[string][]string
}

// relationName matches the names in a field such as Depends.
var relationName = lazy.Compile(`(?:^|[,|])\s*([^\s,|(:]+)`)

func names(field string) (out []string) {
	for _, m := range relationName.FindAllStringSubmatch(field, -1) {
		out = append(out, m[1])
	}
	return out
}

// NewCatalog indexes the packages of repositories.
func NewCatalog(all []*Package, arch string, partial bool) *Catalog {
	c := &Catalog{arch, partial, all, map[string][]*Package{}, map[string][]string{}}
	for _, p := range all {
		c.named[p.Name] = append(c.named[p.Name], p)
		for _, name := range names(p.relations["provides"]) {
			c.providers[name] = append(c.providers[name], p.Name)
		}
	}
	for list := range maps.Values(c.named) {
		slices.SortStableFunc(list, func(a, b *Package) int {
			if x, y := a.list.release["notautomatic"] == "yes", b.list.release["notautomatic"] == "yes"; x && !y {
				return 1
			} else if y && !x {
				return -1
			}
			x, _ := version.Parse(a.Version) // an invalid one is the lowest
			y, _ := version.Parse(b.Version)
			return version.Compare(y, x)
		})
	}
	return c
}

// Versions returns those that the repositories have of a package, the newest first.
func (c *Catalog) Versions(name string) []string {
	var out []string
	for _, p := range c.named[name] {
		if !slices.Contains(out, p.Version) {
			out = append(out, p.Version)
		}
	}
	return out
}

// Providers returns the packages that provide a name.
func (c *Catalog) Providers(name string) []string {
	return slices.Compact(slices.Sorted(slices.Values(c.providers[name])))
}

// Find returns a package as an argument of apt-get install, "" if there is none. Version "" leaves
// the choice to apt, and one without a revision stands for the newest revision.
func (c *Catalog) Find(name, v string) string {
	for _, p := range c.named[name] {
		if v == "" {
			return name
		} else if p.Version == v || strings.HasPrefix(p.Version, v+"-") {
			return p.String()
		}
	}
	return ""
}

// String returns the package as an argument of apt-get install.
func (p *Package) String() string { return p.Name + "=" + p.Version }
