package take

import (
	"cmp"
	"hash/fnv"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// This file spreads what an app has installed over several layers, so that a new version of one package moves little
// else.

const (
	// leastSpread is the size from which installed packages are spread.
	leastSpread = 2 << 20
	// sharedLayers is the number of layers for the small packages. A package's name decides which it gets.
	sharedLayers = 12
	// At most ownLayers packages of at least largePackage bytes get one each.
	ownLayers, largePackage = 8, 2 << 20
)

// spread returns the names of the layers for those of the taken files that pip, npm, RubyGems or Maven installed.
func (s *selection) spread() map[*node]string {
	if s.request.Shrink != nil { // its files keep their times, so each installation changes all
		return nil
	}
	layers, sizes, total := map[*node]string{}, map[string]int64{}, int64(0)
	for n := range s.taken {
		if name := installedPackage(n); name != "" && s.originOf(n) == dependencies {
			layers[n], sizes[name], total = name, sizes[name]+n.bytes(), total+n.bytes()
		}
	}
	if total < leastSpread {
		return nil
	}
	large := slices.SortedFunc(maps.Keys(sizes), func(a, b string) int {
		return cmp.Or(cmp.Compare(sizes[b], sizes[a]), strings.Compare(a, b))
	})
	large = slices.DeleteFunc(large[:min(len(large), ownLayers)], func(name string) bool {
		return sizes[name] < largePackage
	})
	for n, name := range layers {
		if layers[n] = "package " + name; !slices.Contains(large, name) {
			sum := fnv.New32a()
			sum.Write([]byte(name))
			layers[n] = "packages " + strconv.Itoa(1+int(sum.Sum32()%sharedLayers))
		}
	}
	return layers
}

// installedPackage returns the name of the package that has a file, without its version, or "".
func installedPackage(n *node) string {
	parts := strings.Split(n.path, "/")
	at := slices.IndexFunc(parts, func(name string) bool { return slices.Contains(installDirs, name) }) + 1
	switch {
	case at == 0 && isForeignJar(n):
		return packageName(n.Name)
	case at == 0:
		return ""
	}
	// These directories group packages, or their compiled modules. RubyGems has gems/VERSION/gems.
	for at < len(parts) && (slices.Contains([]string{"__pycache__", ".pnpm", "gems"}, parts[at]) ||
		strings.HasPrefix(parts[at], "@") && parts[at-1] != ".pnpm" || parts[at-1] == "gems" && parts[at][0] <= '9') {
		at++
	}
	if at == len(parts) {
		return ""
	}
	return packageName(parts[at])
}

// packageName gives Flask-3.1.dist-info, flask.libs and flask one name.
func packageName(entry string) string {
	name := strings.ToLower(entry)
	for i := 1; i+1 < len(name); i++ {
		if name[i] == '.' || strings.ContainsRune("-@", rune(name[i])) && name[i+1] >= '0' && name[i+1] <= '9' {
			return name[:i]
		}
	}
	return name
}

// isBytecode reports whether a file is a module that Python has compiled.
func isBytecode(n *node) bool { return path.Ext(n.Name) == ".pyc" && isBytecodeDir(n.parent) }
