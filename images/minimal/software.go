package minimal

import (
	"archive/zip"
	"bytes"
	"cmp"
	"io"
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
)

// This file finds the software that no package manager of the system knows. Each file is read with its
// layer, so only the result is kept.

// describer is a kind of file that describes software.
type describer struct {
	// tails are patterns of the last parts of its path.
	tails []string
	read  func(name string, data []byte) []Package
}

var describers = []describer{
	{[]string{"*.jar", "*.war", "*.ear", "*.hpi", "*.jpi"}, func(name string, data []byte) []Package { return jar(name, data, 0) }},
	{[]string{"*.dist-info/METADATA", "*.egg-info/PKG-INFO", "*.egg-info", "EGG-INFO/PKG-INFO"}, wheel},
	{[]string{"package.json"}, npm},
	{[]string{"specifications/*.gemspec", "specifications/default/*.gemspec"}, gem},
	{[]string{"release"}, javaRuntime},
	{[]string{"*.deps.json"}, dotnet},
	{[]string{"packages.lock.json"}, nugetLock},
	{[]string{"DESCRIPTION"}, rPackage},
	{[]string{"installed.json"}, composer},
	{[]string{"conda-meta/*.json"}, conda},
	{[]string{"*.rockspec"}, rock},
	{[]string{"ebin/*.app"}, otp},
}

// mostDescribed limits the memory for one such file. A larger jar, or one that begins with a script,
// is listed by its name.
const mostDescribed = 512 << 20

func describerOf(file string) *describer {
	for i, d := range describers {
		if endsWith(file, d.tails) {
			return &describers[i]
		}
	}
	return nil
}

// endsWith reports whether the last parts of a path match one of the patterns.
func endsWith(file string, tails []string) bool {
	for _, tail := range tails {
		at := len(file)
		for range strings.Count(tail, "/") + 1 {
			at = max(0, strings.LastIndex(file[:at], "/"))
		}
		if ok, _ := path.Match(tail, file[at+1:]); ok {
			return true
		}
	}
	return false
}

// fields reads lines of a name and a value, up to the first empty line. The first of a name counts.
func fields(text, separator string) map[string]string {
	out := map[string]string{}
	for line := range strings.Lines(text) {
		if strings.TrimSpace(line) == "" && len(out) > 0 && separator == ":" {
			break
		}
		name, value, _ := strings.Cut(line, separator)
		if name = strings.TrimRight(name, " "); out[name] == "" {
			out[name] = strings.Trim(strings.TrimSpace(value), `"'`)
		}
	}
	return out
}

// wheel reads the metadata of a Python package. Source: packaging.python.org, "Core metadata".
func wheel(_ string, data []byte) []Package {
	if f := fields(string(data), ":"); f["Name"] != "" {
		return []Package{{Type: "pypi", Name: f["Name"], Version: f["Version"]}}
	}
	return nil
}

func npm(_ string, data []byte) []Package {
	p := fromJSON[release](data)
	return named("npm", p.Name, p.Version) // files without them only configure a directory
}

var gemField = lazy.Compile(`(?m)^\s*\w+\.(name|version)\s*=\s*["']([^"']+)`)

func gem(_ string, data []byte) []Package {
	f := map[string]string{}
	for _, m := range gemField.FindAllSubmatch(data, -1) {
		f[string(m[1])] = string(m[2])
	}
	if f["name"] == "" {
		return nil
	}
	return []Package{{Type: "gem", Name: f["name"], Version: f["version"]}}
}

// javaRuntime reads the file release of a JDK, or of a runtime that jlink made.
func javaRuntime(_ string, data []byte) []Package {
	f := fields(string(data), "=")
	if version := cmp.Or(f["JAVA_RUNTIME_VERSION"], f["JAVA_VERSION"]); version != "" {
		return []Package{{Type: "generic", Name: "oracle/openjdk", Version: version}}
	}
	return nil
}

var (
	jarName = lazy.Compile(`^(.+?)(?:-(\d[^/]*))?\.[a-z]{3}$`)
	pomFile = lazy.Compile(`^META-INF/maven/[^/]+/[^/]+/pom\.properties$`)
)

// jar returns the Maven artifacts in an archive, with those of the archives in it. An archive that
// doesn't name itself is listed by its file's name and its manifest.
func jar(name string, data []byte, depth int) (out []Package) {
	parts := jarName.FindStringSubmatch(path.Base(name))
	if parts == nil {
		return nil
	}
	var manifest map[string]string
	var nested []Package
	found := false
	for _, f := range filesOf(data) {
		switch {
		case f.Name == "META-INF/MANIFEST.MF":
			unfolded := strings.NewReplacer("\r\n ", "", "\n ", "").Replace(string(contentOf(f)))
			manifest = fields(unfolded, ":")
		case pomFile.MatchString(f.Name):
			if pom := fields(string(contentOf(f)), "="); pom["artifactId"] != "" {
				out = append(out, Package{Type: "maven", Name: pom["groupId"] + "/" + pom["artifactId"], Version: pom["version"]})
				found = found || pom["artifactId"] == parts[1]
			}
		case strings.HasSuffix(f.Name, ".jar") && depth < 3:
			nested = append(nested, jar(f.Name, contentOf(f), depth+1)...)
		}
	}
	if !found {
		known := knownGroup(parts[1])
		group := cmp.Or(known, manifest["Implementation-Vendor-Id"], bundleGroup(manifest, parts[1]), parts[1])
		version := cmp.Or(parts[2], manifest["Implementation-Version"], manifest["Specification-Version"], manifest["Bundle-Version"])
		out = append(out, Package{Type: "maven", Name: group + "/" + parts[1], Version: version,
			Guessed: known == "" && parts[2] != ""}) // published jars have a version in their name
	}
	return append(out, nested...)
}

// bundleGroup guesses the group from the name of an OSGi bundle, which by convention is the group,
// often followed by the artifact.
func bundleGroup(manifest map[string]string, artifact string) string {
	name, _, _ := strings.Cut(manifest["Bundle-SymbolicName"], ";")
	if group := strings.TrimSuffix(name, "."+artifact); strings.Contains(group, ".") {
		return group
	}
	return name
}

// filesOf returns no files for an archive that is damaged.
func filesOf(archive []byte) []*zip.File {
	z, _ := zip.NewReader(bytes.NewReader(archive), int64(len(archive))) // also with unsafe names
	if z == nil {
		return nil
	}
	return z.File
}

func contentOf(f *zip.File) []byte {
	r, err := f.Open()
	if err != nil {
		return nil
	}
	defer r.Close()
	data, _ := io.ReadAll(io.LimitReader(r, mostDescribed)) // a damaged file describes less
	return data
}

// versioned are programs that are often installed without a package, and have their version in a string.
var versioned = []struct {
	name    string
	files   []string
	version *lazy.Regexp
}{
	{"node", []string{"node", "libnode.so*"}, lazy.Compile(`node\.js/v(\d+\.\d+\.\d+)`)},
	{"nginx", []string{"nginx"}, lazy.Compile(`nginx version: nginx/(\d+\.\d+\.\d+)`)},
	{"python", []string{"python3*", "libpython3*.so*"}, lazy.Compile(`\x00(3\.\d+\.\d+(?:(?:a|b|rc)\d+)?)\x00`)},
	{"php", []string{"php", "php-fpm", "php-cgi", "libphp*.so"}, lazy.Compile(`X-Powered-By: PHP/(\d+\.\d+\.\d+)`)},
	{"ruby", []string{"ruby", "libruby*.so*"}, lazy.Compile(`\x00ruby (\d+\.\d+\.\d+)(?:p\d+)? \(`)},
	{"busybox", []string{"busybox"}, lazy.Compile(`BusyBox v(\d+\.\d+\.\d+)`)},
}

// programIn returns the versioned program that an ELF file is.
func programIn(file string, data []byte) []Package {
	for _, r := range versioned {
		if !fits(path.Base(file), r.files) {
			continue
		}
		if m := r.version.FindSubmatch(data); m != nil {
			return []Package{{Type: "generic", Name: r.name, Version: string(m[1])}}
		}
	}
	return nil
}
