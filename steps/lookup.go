package steps

import (
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// anyFile is a fact about a path, whatever was asked of it; one with a digest if there is any.
func anyFile(p string, facts plan.Facts) (FileFact, bool) {
	if f, ok := (File{Path: p, Digest: true}).In(facts); ok {
		return f, true
	}
	if f, ok := (File{Path: p}).In(facts); ok && f.Kind != Regular {
		return f, true
	}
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
	return anyFact(facts, Package{Name: name}, func(key string, _ PackageFact) bool {
		return strings.HasPrefix(key, "package:"+name+":")
	})
}

// anyService is what is known of a service by its own name, whether that or an alias
// was asked for.
func anyService(name string, facts plan.Facts) (ServiceFact, bool) {
	return anyFact(facts, Service{name}, func(_ string, f ServiceFact) bool { return f.Unit == name })
}

// anyFact returns the answer to a query, or else another fact of its type that fits.
func anyFact[T any](facts plan.Facts, q plan.Query, fits func(key string, f T) bool) (none T, ok bool) {
	if f, ok := fact[T](q, facts); ok {
		return f, true
	}
	for k, v := range facts {
		if f, ok := v.(T); ok && fits(k, f) {
			return f, true
		}
	}
	return none, false
}
