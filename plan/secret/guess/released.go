package guess

import (
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
)

// Released versions of clusterform let their guess decide the modes of some files.
// Baselines have digests of these, and another mode would restart a daemon. So these patterns never
// change, and nothing new may use them.
var (
	releasedName = anyOf(`(?i)passw|secret|token|credential|(^|_)key($|_)|_(pass|pwd)$|erlang_cookie`)
	releasedText = lazy.Compile(`(?i)(passw|secret|token|credential|"auth")[a-z_.-]*"?\s*[:=]|` +
		`(^|,)(pass=|user(name)?=[^,]*%)|://[^/@\s]*:[^/@\s]+@`)
	releasedNoSecret = lazy.Compile(
		`^((file://|/)\S*|true|false|[0-9]{1,4}(ms|secs|mins|hrs|days|weeks|[KMGT]?B)?|)$`)
	releasedLabel = anyOf(`(?i)HAPROXY_\d+_(AUTH|USERLIST_HEAD)|` +
		`traefik\.\S*(auth\.(basic|digest)|(basic|digest)auth\.users)|com\.df\.users\b|caddy(_\d+)?\.\S*basic_?auth`)
	releasedHash       = lazy.Compile(`(\$(1|2[abxy]|5|6|y|apr1)\$|\{S?SHA\})[./+\w=$]{20,}`)
	releasedDaemonName = anyOf(`(?i)superDigest|pass(phrase)?$|pwd$|key$`)
)

// Released is Setting as released versions guessed it.
func Released(name, value string) bool {
	named := releasedName.MatchString(name) || releasedLabel.MatchString(name)
	return !releasedNoSecret.MatchString(value) &&
		(named || releasedText.MatchString(value) || releasedHash.MatchString(value))
}

// ReleasedForDaemons is Released with the further names that these versions knew in the settings of daemons.
func ReleasedForDaemons(name, value string) bool {
	return Released(name, value) || releasedDaemonName.MatchString(name) && !strings.HasPrefix(value, "/")
}
