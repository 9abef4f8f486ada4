package steps

import (
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// anyFile is a fact about a path, whatever was asked of it; one with a digest if there is any.
func anyFile(p string, facts plan.Facts) (FileFact, bool) {
	var best FileFact
	found := false
	for k, v := range facts {
		f, ok := v.(FileFact)
		if !ok || !asksAbout(k, p) {
			continue
		}
		if !found || f.Digest != "" && best.Digest == "" {
			best, found = f, true
		}
	}
	return best, found
}

// asksAbout reports whether a key is that of a File query about a path, which may
// have colons in it.
func asksAbout(key, p string) bool {
	rest, ok := strings.CutPrefix(key, "file:"+p+":")
	if !ok {
		return false
	}
	parts := strings.Split(rest, ":")
	return (parts[0] == "true" || parts[0] == "false") && (len(parts) == 2 || len(parts) == 3 && isDigest(parts[2]))
}

func anyPackage(name string, facts plan.Facts) (PackageFact, bool) {
	if f, ok := (Package{Name: name}).In(facts); ok {
		return f, true
	}
	for k, v := range facts {
		if f, ok := v.(PackageFact); ok && strings.HasPrefix(k, "package:"+name+":") {
			return f, true
		}
	}
	return PackageFact{}, false
}

// anyService is what is known of a service by its own name, whether that or an alias
// was asked for.
func anyService(name string, facts plan.Facts) (ServiceFact, bool) {
	if f, ok := (Service{name}).In(facts); ok {
		return f, true
	}
	for _, v := range facts {
		if f, ok := v.(ServiceFact); ok && f.Unit == name {
			return f, true
		}
	}
	return ServiceFact{}, false
}
