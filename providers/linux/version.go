package linux

import (
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/lazy"
)

// distributionTag matches a revision that ends with the distribution it was built for, as in
// 1.11.0-0.9.0.debian12. Without it, one version serves hosts of several distributions.
var distributionTag = lazy.Compile(`(-[0-9.]*[0-9])\.[a-z]\w*$`)

// satisfies reports whether an installed or offered version, as the package
// manager writes it, is within what was declared.
func satisfies(have, want string) bool {
	want = strings.TrimSpace(want)
	if want == "" {
		return true
	}
	if exact := exactOf(want); exact != "" {
		return sameVersion(have, exact) || withoutEpoch(upstream(have)) == withoutEpoch(exact) ||
			sameVersion(distributionTag.ReplaceAllString(have, "$1"), exact)
	}
	cons, err := version.NewConstraint(want)
	if err != nil {
		return false
	}
	v, err := version.NewVersion(numeric(withoutEpoch(upstream(have))))
	return err == nil && cons.Check(v)
}

// Newest returns the first of the offered versions that is within what was declared, "" for none.
// Repositories list the newest first.
func Newest(offered []string, want string) string {
	for _, v := range offered {
		if satisfies(v, want) {
			return v
		}
	}
	return ""
}

// allTooNew reports whether an upper bound of the declaration excludes all offered versions. Newer lists won't help.
func allTooNew(offered []string, want string) bool {
	for bound := range strings.SplitSeq(want, ",") {
		if strings.Contains(bound, "<") && len(offered) > 0 && Newest(offered, bound) == "" {
			return true
		}
	}
	return false
}

// exactOf returns the version of a declaration that allows only one, and "" for
// constraints.
func exactOf(want string) string {
	want = strings.TrimSpace(want)
	if strings.ContainsAny(want, "<>!,") || strings.HasPrefix(want, "~>") {
		return ""
	}
	return strings.TrimSpace(strings.TrimLeft(want, "="))
}

// sameVersion compares two full versions; a missing epoch is epoch 0.
func sameVersion(a, b string) bool {
	return strings.TrimPrefix(a, "0:") == strings.TrimPrefix(b, "0:")
}

// upstream cuts the revision of the distribution (Debian policy, 5.6.12; rpm's
// release).
func upstream(v string) string {
	if i := strings.LastIndexByte(v, '-'); i > 0 {
		return v[:i]
	}
	return v
}

func withoutEpoch(v string) string { return v[strings.IndexByte(v, ':')+1:] }

// numeric turns an upstream version into what semantic constraints compare: the
// leading numbers, with a pre-release where Debian writes one ("1.2~rc1").
func numeric(v string) string {
	end := strings.IndexFunc(v, func(r rune) bool { return r != '.' && (r < '0' || r > '9') })
	if end < 0 {
		return v
	}
	num := strings.TrimRight(v[:end], ".")
	if v[end] == '~' {
		return num + "-" + notAlphanumeric.ReplaceAllString(v[end+1:], "")
	}
	return num
}

var notAlphanumeric = lazy.Compile(`[^0-9A-Za-z]`)
