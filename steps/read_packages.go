package steps

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// compilePackages asks about all packages with one call of the package database,
// and about all candidates with one of the package manager.
func (r *reader) compilePackages() {
	pkgs := asked[Package](r)
	if len(pkgs) == 0 {
		return
	}
	var names, candidates []string
	for _, q := range pkgs {
		if !slices.Contains(names, q.Name) {
			names = append(names, q.Name)
		}
		if q.Candidate {
			candidates = append(candidates, q.Name+"|"+q.Unless)
		}
	}
	facts := map[string]PackageFact{}
	r.add("packages", "cf_packages"+words(names), func(res Result, out *plan.Reading) error {
		clear(facts)
		decodePackages(string(res.Stdout), names, facts)
		for _, q := range pkgs {
			out.Facts[q.Key()] = facts[q.Name]
		}
		return nil
	})
	if len(candidates) == 0 {
		return
	}
	r.add("available packages", "cf_candidates"+words(candidates), func(res Result, out *plan.Reading) error {
		offers, providers := decodeCandidates(string(res.Stdout))
		for _, q := range pkgs {
			if q.Candidate {
				f := facts[q.Name]
				f.Available, f.Providers, f.NoLists = offers[q.Name], providers[q.Name], providers[""] != nil
				out.Facts[q.Key()] = f
			}
		}
		return nil
	})
}

// compileContents asks which builds of packages are installed, where that matters.
func (r *reader) compileContents() {
	pkgs := slices.DeleteFunc(asked[Package](r), func(q Package) bool { return !q.Contents })
	var names []string
	for _, q := range pkgs {
		names = append(names, q.Name)
	}
	if len(names) == 0 {
		return
	}
	r.add("contents of packages", "cf_package_contents"+words(names), func(res Result, out *plan.Reading) error {
		for _, q := range pkgs {
			f, _ := q.In(out.Facts)
			f.Contents = contentsOf(string(res.Stdout), q.Name, f.Arch)
			out.Facts[q.Key()] = f
		}
		return nil
	})
}

// decodePackages reads the lines of cf_packages: P|name|status|version|arch, for
// rpm with the time of installation; R|name|recommendations; T|time|path of a list of dpkg;
// L|a locked name.
func decodePackages(text string, names []string, facts map[string]PackageFact) {
	for line := range strings.SplitSeq(text, "\n") {
		v := strings.Split(line, "|")
		switch {
		case v[0] == "P" && len(v) >= 5:
			for _, n := range names {
				if n == v[1] || n == v[1]+":"+v[4] {
					if f, better := packageFact(v); better || facts[n].Version == "" {
						facts[n] = f
					}
				}
			}
		case v[0] == "T" && len(v) == 3:
			base := strings.TrimSuffix(v[2][strings.LastIndexByte(v[2], '/')+1:], ".list")
			plain, arch, _ := strings.Cut(base, ":")
			sec, err := strconv.ParseInt(v[1], 10, 64)
			for _, n := range names {
				if f := facts[n]; err == nil && f.Version != "" && (n == base || n == plain && (arch == "" || arch == f.Arch)) {
					f.InstalledAt = time.Unix(sec, 0).UTC()
					facts[n] = f
				}
			}
		case v[0] == "R" && len(v) >= 3:
			if f, ok := facts[v[1]]; ok && v[2] != "" {
				f.Recommends = recommended(strings.Join(v[2:], "|"))
				facts[v[1]] = f
			}
		case v[0] == "L":
			for _, n := range names {
				if f, ok := facts[n]; ok && lockedBy(strings.TrimSpace(strings.TrimPrefix(line, "L|")), n) {
					f.Held = true
					facts[n] = f
				}
			}
		}
	}
}

// recommended returns the first name of each entry in a field such as "a (>= 1), b | c".
func recommended(field string) (names []string) {
	for entry := range strings.SplitSeq(field, ",") {
		name, _, _ := strings.Cut(strings.TrimSpace(entry), " ")
		names = append(names, name)
	}
	return names
}

// contentsOf finds a package in the lines of cf_package_contents. Dpkg adds the architecture to the
// names of packages that can be installed for several.
func contentsOf(text, name, arch string) string {
	for line := range strings.SplitSeq(text, "\n") {
		if v := strings.Split(line, "|"); len(v) == 3 && (v[1] == name || v[1] == name+":"+arch) {
			return v[2]
		}
	}
	return ""
}

// packageFact reads a P line; better says that the package is really there.
func packageFact(v []string) (f PackageFact, better bool) {
	words := strings.Fields(v[2]) // want, error flag, state
	if len(words) != 3 {
		return f, false
	}
	f.Arch = v[4]
	f.Held = words[0] == "hold"
	switch words[2] {
	case "installed", "triggers-awaited", "triggers-pending":
		f.Version = v[3]
	case "config-files":
		f.ConfigLeft = true
	case "not-installed":
	default: // half-installed, unpacked, half-configured
		f.Version = v[3]
		f.Broken = true
	}
	if words[1] != "ok" {
		f.Broken = true
	}
	if len(v) > 5 {
		if sec, err := strconv.ParseInt(v[5], 10, 64); err == nil {
			f.InstalledAt = time.Unix(sec, 0).UTC()
		}
	}
	return f, f.Version != ""
}

// lockedBy reports whether a line of a version lock is about a package: a name,
// or epoch:name-version-release.arch with the epoch before or after the name.
func lockedBy(line, name string) bool {
	if strings.HasPrefix(line, "!") {
		return false
	}
	if i := strings.IndexByte(line, ':'); i > 0 {
		if _, err := strconv.Atoi(line[:i]); err == nil {
			line = line[i+1:]
		}
	}
	rest, ok := strings.CutPrefix(line, name)
	return ok && (rest == "" || rest[0] == '-' && len(rest) > 1 && (rest[1] >= '0' && rest[1] <= '9' || rest[1] == '*'))
}

// decodeCandidates reads apt-cache madison (name | version | source) or the
// columns of dnf list (name.arch version repository), and what provides names that are
// no packages.
func decodeCandidates(text string) (out, providers map[string][]string) {
	out, providers = map[string][]string{}, map[string][]string{}
	add := func(name, version string) {
		if !slices.Contains(out[name], version) {
			out[name] = append(out[name], version)
		}
	}
	dnf := map[string][]string{}
	var row []string
	for line := range strings.SplitSeq(text, "\n") {
		if v := strings.Split(line, "|"); len(v) == 3 {
			if v[0] == "V" {
				providers[v[1]] = append(providers[v[1]], v[2])
			} else if !strings.HasSuffix(strings.TrimSpace(v[2]), "Sources") {
				add(strings.TrimSpace(v[0]), strings.TrimSpace(v[1]))
			}
			continue
		}
		// Yum goes on in the next line where a column is too long.
		if !strings.HasPrefix(line, " ") {
			row = nil
		}
		if row = append(row, strings.Fields(line)...); len(row) == 3 {
			if i := strings.LastIndexByte(row[0], '.'); i > 0 {
				dnf[row[0][:i]] = append(dnf[row[0][:i]], row[1])
			}
		}
	}
	for name, versions := range dnf {
		// dnf lists the oldest first.
		for _, v := range slices.Backward(versions) {
			add(name, v)
		}
	}
	return out, providers
}
