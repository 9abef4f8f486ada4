package take

import (
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan/diag"
)

// pkg is an installed package.
type pkg struct {
	name, arch string
	paragraph  string   // its record in the database
	files      []string // as the database names them
	buildFiles []string // those of conda that forBuilds matches; files lacks them
	sums       *node    // dpkg's list of checksums; may be nil
	record     *node    // in conda-meta; nil for other packages
	requires   []string // the dependencies in that record
	automatic  bool     // installed only as a dependency; see markAutomatic
}

// database is the installed packages of a stage.
type database struct {
	packages []*pkg
	apk      string // the path of apk's database; "" for dpkg
}

const (
	dpkgStatus = "/var/lib/dpkg/status"
	dpkgInfo   = "/var/lib/dpkg/info"
	// dpkgRecords has one file for each package in images without dpkg. Scanners read it.
	dpkgRecords = "/var/lib/dpkg/status.d"
)

var (
	apkDatabases = []string{"/lib/apk/db/installed", "/usr/lib/apk/db/installed"}
	rpmDatabases = []string{"/var/lib/rpm", "/usr/lib/sysimage/rpm"}
	// releaseFiles tell scanners the distribution, by which they match advisories.
	releaseFiles = []string{"/etc/{os-release,debian_version,alpine-release,lsb-release}", "/usr/lib/os-release"}
)

// field returns the value of a field in a paragraph of dpkg or apk.
func field(paragraph, key string) string {
	_, rest, found := strings.Cut("\n"+paragraph, "\n"+key+":")
	if !found {
		return ""
	}
	value, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(value)
}

func paragraphs(text string) (out []string) {
	for p := range strings.SplitSeq(text, "\n\n") {
		if p = strings.Trim(p, "\n"); p != "" {
			out = append(out, p+"\n")
		}
	}
	return out
}

func (t *tree) readDatabase() *database {
	for _, file := range apkDatabases {
		if t.find(file) != nil {
			return &database{apk: file, packages: apkPackages(t.text(file))}
		}
	}
	return &database{packages: t.dpkgPackages()}
}

func apkPackages(text string) (out []*pkg) {
	for _, paragraph := range paragraphs(text) {
		p := &pkg{name: field(paragraph, "P"), arch: field(paragraph, "A"), paragraph: paragraph}
		dir := ""
		for line := range strings.SplitSeq(paragraph, "\n") {
			switch key, value, _ := strings.Cut(line, ":"); key {
			case "F":
				dir = value
			case "R":
				p.files = append(p.files, path.Join("/", dir, value))
			}
		}
		out = append(out, p)
	}
	return out
}

func (t *tree) dpkgPackages() (out []*pkg) {
	var lists []*node
	add := func(paragraph string, list, sums *node) {
		if status := field(paragraph, "Status"); status == "" || strings.HasSuffix(status, " installed") {
			out = append(out, &pkg{name: field(paragraph, "Package"), arch: field(paragraph, "Architecture"),
				paragraph: paragraph, sums: sums})
			lists = append(lists, list)
		}
	}
	for _, paragraph := range paragraphs(t.text(dpkgStatus)) {
		stem := dpkgInfo + "/" + field(paragraph, "Package")
		if qualified := stem + ":" + field(paragraph, "Architecture"); t.find(qualified+".list") != nil {
			stem = qualified
		}
		add(paragraph, t.find(stem+".list"), t.find(stem+".md5sums"))
	}
	for _, file := range t.glob(dpkgRecords + "/*") {
		if path.Ext(file) != ".md5sums" {
			add(t.text(file), t.find(file+".md5sums"), t.find(file+".md5sums"))
		}
	}
	inParallel(lists, func(i int, list *node) {
		for line := range strings.Lines(t.content(list)) {
			out[i].files = append(out[i].files, listedFile(line))
		}
	})
	return out
}

// listedFile returns the path in a line of dpkg's list of files or of checksums.
func listedFile(line string) string {
	if !path.IsAbs(line) {
		_, line, _ = strings.Cut(line, "  ")
	}
	return path.Clean("/" + strings.TrimSuffix(line, "\n"))
}

// wholePackage takes the files of a package, which may be named as NAME:ARCHITECTURE.
func (s *selection) wholePackage(name string) {
	c := cause{why: "package " + name, rank: named, at: s.request.Packages.At}
	var names, files []string
	var found *pkg
	for _, p := range s.packages.packages {
		names = append(names, p.name)
		if name == p.name+":"+p.arch || name == p.name && (found == nil || p.arch == s.stage.Architecture) {
			found = p
		}
	}
	switch {
	case len(names) == 0:
		s.errorf(c.at, "No packages in the stage", "There is no database of dpkg or apk in %s. "+
			"Name the files of %q in programs or paths.", s.stage.Name, name)
		return
	case found == nil:
		s.errorf(c.at, "Package is not installed", "The package %q isn't installed in %s.%s Install it there, or correct the name.",
			name, s.stage.Name, diag.DidYouMean(name, names))
		return
	}
	files = slices.DeleteFunc(slices.Clone(found.files), func(file string) bool {
		return minimal.ForReaders(file) || s.entry(file) == nil
	})
	if !slices.ContainsFunc(files, func(file string) bool { n := s.find(file); return n != nil && !n.Mode.IsDir() }) {
		s.errorf(c.at, "Package without files", "The package %q has only documentation, and take doesn't follow "+
			"dependencies. Name the packages with the files instead. It depends on: %s.",
			name, field(found.paragraph, "Depends")+field(found.paragraph, "D"))
		return
	}
	s.credited = append(s.credited, found.name)
	for _, file := range files {
		n := s.entry(file)
		if s.excluded(file) || s.excluded(n.path) || s.reach(path.Dir(file), c) == nil {
			continue
		}
		// Packages also list the directories above their files, which may be links, as /lib is.
		above := slices.ContainsFunc(found.files, func(other string) bool { return strings.HasPrefix(other, file+"/") })
		switch {
		case above:
		case n.Link != "":
			s.follow(n, c)
		default:
			s.mark(n, c)
			if mayBeObject(n) {
				s.enqueue(n, c)
			}
		}
	}
	s.installedWith(found, c)
}

// installedWith takes what the installation of a package adds to its directories, and no package
// lists: links to its files, such as alternatives, and indexes in its own directories below /usr.
// Other generated files stay behind, since those in /etc and /var are often keys and state.
func (s *selection) installedWith(p *pkg, c cause) {
	listed, shared := map[string]bool{}, map[string]bool{}
	for _, other := range s.packages.packages {
		for _, file := range other.files {
			listed[withoutUsr(file)] = true
			if other != p {
				shared[withoutUsr(path.Dir(file))] = true
			}
		}
	}
	own, dirs := map[*node]bool{}, []string{}
	for _, file := range p.files {
		if n := s.entry(file); n != nil && n.Mode.IsRegular() {
			own[n], dirs = !minimal.ForReaders(file), appendOnce(dirs, path.Dir(file))
		} else if n != nil && n.Mode.IsDir() {
			dirs = appendOnce(dirs, file)
		}
	}
	c = c.because(data, "made by the installation of the package %s", p.name)
	for _, dir := range dirs {
		private := !shared[withoutUsr(dir)] && minimal.Covers([]string{"/usr/{lib,lib64,share}/?*"}, dir)
		for _, n := range s.find(dir).children() {
			if listed[withoutUsr(n.path)] || minimal.ForReaders(n.path) {
				continue
			}
			if private && n.Mode.IsRegular() || n.Link != "" && own[s.find(n.path)] {
				s.add(n.path, c)
			}
		}
	}
}

// withoutUsr gives both names of a file one spelling, where /lib and /bin are links into /usr.
func withoutUsr(file string) string { return strings.TrimPrefix(file, "/usr") }

// records adds what scanners and licences ask for: the record and the copyright file of each
// package that a taken file came from, and the name of the distribution.
func (s *selection) records() {
	used, has := s.usedPackages()
	for _, p := range used {
		if p.isConda() {
			s.add(p.record.path, cause{why: "record of the package " + p.name, rank: data, at: s.request.At})
		}
	}
	used = slices.DeleteFunc(used, (*pkg).isConda)
	if len(s.packages.packages) == 0 && slices.ContainsFunc(rpmDatabases, func(p string) bool { return s.find(p) != nil }) {
		s.warnf(s.request.At, "Packages aren't recorded", "take doesn't read the RPM database of %s, "+
			"so scanners won't see the packages of these files. Scan that stage instead.", s.stage.Name)
	}
	if len(used) == 0 {
		return
	}
	s.addAll(releaseFiles, cause{why: "names the distribution for scanners", rank: data, at: s.request.At})
	if s.packages.apk != "" {
		s.apkRecords(used)
		return
	}
	for _, p := range used {
		s.add("/usr/share/doc/"+p.name+"/copyright", cause{why: "licence of the package " + p.name, rank: data, at: s.request.At})
		s.dpkgRecord(p, has)
	}
}

// usedPackages returns the packages that files were taken from, and these files as packages name them.
func (s *selection) usedPackages() (used []*pkg, has map[string]bool) {
	has = map[string]bool{}
	for n := range s.taken {
		if n.Mode.IsRegular() {
			has[n.path] = true
			// Packages name /lib/x where /lib is a link to /usr/lib.
			if short, ok := strings.CutPrefix(n.path, "/usr/"); ok && s.mergedUsr(short) {
				has["/"+short] = true
			}
		}
	}
	for _, p := range s.packages.packages {
		if slices.Contains(s.credited, p.name) || slices.ContainsFunc(p.files, func(file string) bool { return has[file] }) {
			used = append(used, p)
		}
	}
	return used, has
}

// mergedUsr reports whether the first directory of a relative path is a link into /usr.
func (s *selection) mergedUsr(file string) bool {
	top, _, _ := strings.Cut(file, "/")
	n := s.root.child(top)
	return n != nil && strings.Trim(n.Link, "/") == "usr/"+top
}

func (s *selection) dpkgRecord(p *pkg, has map[string]bool) {
	file, why := dpkgRecords+"/"+p.name, "record of the package "+p.name
	s.write(file, p.paragraph, why)
	sums := slices.Collect(strings.Lines(s.target.text(file + ".md5sums")))
	for line := range strings.Lines(s.content(p.sums)) {
		if has[listedFile(line)] {
			sums = append(sums, line)
		}
	}
	if slices.Sort(sums); len(sums) > 0 {
		s.write(file+".md5sums", strings.Join(slices.Compact(sums), ""), why)
	}
}

func (s *selection) apkRecords(used []*pkg) {
	all := paragraphs(s.target.text(s.packages.apk))
	for _, p := range used {
		all = slices.DeleteFunc(all, func(paragraph string) bool { return field(paragraph, "P") == p.name })
		all = append(all, p.paragraph)
	}
	s.write(s.packages.apk, strings.Join(all, "\n")+"\n", "records of the packages")
}
