package minimal

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// Package is software that an image holds, as its package manager or its own files tell.
type Package struct {
	// Type is the ecosystem as package URLs name it, such as deb, maven or generic.
	Type    string
	Distro  string // debian, ubuntu, alpine …; only for deb and apk
	Name    string // after its group or scope and a slash, if it has one
	Version string
	Arch    string
	// Source is the source package if it has another name, with @ and its version if that differs.
	// Distributions publish advisories for source packages.
	Source string
	// Guessed is set for a library that doesn't state its Maven group.
	Guessed bool
}

// Software is all that is known about the software of an image.
type Software struct {
	// Distro and Release are ID and VERSION_ID of os-release; "" if the image doesn't have them.
	Distro, Release string
	// Packages are sorted, and each is there once.
	Packages []Package
	// Unknown are the programs and libraries that belong to none of them.
	Unknown []string
	// Unread has a file of each ecosystem whose packages the image has, but Packages lacks.
	Unread map[string]string
}

// databases are the lists that package managers keep, by the type of their packages. Images
// without a package manager have one file for each package (status.d).
var databases = []struct{ pattern, kind string }{
	{"/var/lib/dpkg/status", "deb"},
	{"/var/lib/dpkg/status.d/*", "deb"},
	{"/lib/apk/db/installed", "apk"},
	{"/usr/lib/apk/db/installed", "apk"},
}

// Packages lists the software of an image: packages of Debian, Ubuntu, Alpine and their kin, the
// modules that Go programs are made of, and what software.go recognises.
func Packages(ctx context.Context, img v1.Image, memory Memory) (Software, error) {
	t, err := read(ctx, img, 0, memory)
	if err != nil {
		return Software{}, err
	}
	return t.software(), nil
}

func (t *tree) software() Software {
	s := Software{Unread: map[string]string{}}
	s.Distro, s.Release = t.distribution()
	packaged := t.packaged()
	var homes []string // directories whose programs belong to a package of a language
	t.root.walk(func(p string, n *node) {
		if ecosystem := unreadEcosystem(p); ecosystem != "" && !packaged[n.content] {
			s.Unread[ecosystem] = cmp.Or(s.Unread[ecosystem], p)
		}
		if n.content == nil {
			return
		}
		found := slices.Clone(n.content.software)
		for _, d := range databases {
			if ok, _ := path.Match(d.pattern, p); ok {
				found = append(found, installed(n.content.text, d.kind, s.Distro)...)
			}
		}
		if elf := n.content.elf; elf != nil {
			if packaged[n.content] {
				// The distribution's version has its own advisories.
				found = slices.DeleteFunc(found, func(p Package) bool { return p.Type != "cargo" })
			}
			for _, m := range elf.Modules {
				name, version, _ := strings.Cut(m, " ")
				found = append(found, Package{Type: "golang", Name: name, Version: strings.TrimPrefix(version, "(devel)")})
			}
		}
		if (n.content.elf != nil || path.Ext(p) == ".dll") && len(found) == 0 && !packaged[n.content] {
			s.Unknown = append(s.Unknown, p)
		}
		if len(found) > 0 {
			homes = append(homes, homeOf(p, found[0])...)
		}
		s.Packages = append(s.Packages, found...)
	})
	s.Unknown = slices.DeleteFunc(s.Unknown, func(p string) bool {
		return slices.ContainsFunc(homes, func(dir string) bool { return strings.HasPrefix(p, dir) })
	})
	slices.SortStableFunc(s.Packages, func(a, b Package) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Version, b.Version), cmp.Compare(a.Arch, b.Arch))
	})
	s.Packages = slices.CompactFunc(s.Packages, func(a, b Package) bool {
		a.Guessed = b.Guessed
		return a == b
	})
	return s
}

// homeOf returns how the paths of a package's other files begin, from the file that describes it.
func homeOf(file string, p Package) []string {
	dir := path.Dir(file)
	switch {
	case p.Type == "pypi":
		return []string{path.Dir(dir) + "/"}
	case p.Name == "python" && p.Type == "generic":
		return []string{path.Join(path.Dir(dir), "lib/python3"), path.Join(path.Dir(dir), "lib/libpython3"), path.Join(path.Dir(dir), "bin/python3")}
	case p.Type == "otp", p.Type == "conda":
		return []string{path.Dir(dir) + "/"}
	case p.Type == "cran", strings.HasSuffix(file, ".deps.json"):
		return []string{dir + "/"}
	case p.Type == "npm" && strings.Contains(dir, "/node_modules/"), path.Base(file) == "release":
		return []string{dir + "/"}
	}
	return nil
}

// fileLists name the files of Debian's packages: a path on each line, after a checksum or alone.
var fileLists = []string{"/var/lib/dpkg/info/*.list", "/var/lib/dpkg/status.d/*.md5sums"}

// packaged returns the files that a package manager has installed.
func (t *tree) packaged() map[*content]bool {
	out := map[*content]bool{}
	add := func(p string) {
		// Packages name /bin/x although it is /usr/bin/x, and a minimal image may lack the link /bin.
		for _, file := range []string{p, path.Join("/usr", p)} {
			if n, _ := t.lookup(file, false); n != nil && n.content != nil {
				out[n.content] = true
				return
			}
		}
	}
	t.root.walk(func(p string, n *node) {
		if n.content == nil || n.content.text == nil {
			return
		}
		dpkg, apk, dir := fits(p, fileLists), strings.HasSuffix(p, "/apk/db/installed"), ""
		for line := range strings.SplitSeq(string(n.content.text), "\n") {
			switch _, file, summed := strings.Cut(line, "  "); {
			case dpkg && summed:
				add(file)
			case dpkg:
				add(line)
			case apk && strings.HasPrefix(line, "F:"):
				dir = line[2:]
			case apk && strings.HasPrefix(line, "R:"):
				add(path.Join(dir, line[2:]))
			}
		}
	})
	return out
}

// distribution reads os-release.
func (t *tree) distribution() (id, version string) {
	for _, p := range []string{"/etc/os-release", "/usr/lib/os-release"} {
		if n, _ := t.lookup(p, true); n != nil && n.content != nil {
			f := fields(string(n.content.text), "=")
			return f["ID"], f["VERSION_ID"]
		}
	}
	return "", ""
}

// installed reads a list of packages: paragraphs with one field a line. dpkg has long names for them,
// and apk has letters.
func installed(text []byte, kind, distro string) []Package {
	distro = cmp.Or(distro, map[string]string{"deb": "debian", "apk": "alpine"}[kind])
	var out []Package
	for paragraph := range strings.SplitSeq(string(text), "\n\n") {
		f := fields(paragraph, ":")
		p := Package{Type: kind, Distro: distro, Name: cmp.Or(f["Package"], f["P"]), Version: cmp.Or(f["Version"], f["V"]),
			Arch: cmp.Or(f["Architecture"], f["A"])}
		if source := strings.NewReplacer(" (", "@", ")", "").Replace(cmp.Or(f["Source"], f["o"])); source != p.Name {
			p.Source = source
		}
		if p.Name != "" && (f["Status"] == "" || strings.HasSuffix(f["Status"], " installed")) {
			out = append(out, p)
		}
	}
	return out
}
