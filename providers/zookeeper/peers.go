package zookeeper

import (
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
)

var (
	// clientURL has the groups: scheme with login, servers, path.
	clientURL  = lazy.Compile(`(zk://(?:[^\s/@]*@)?)([^\s/@"'$]+)(/[^\s"'\\]*)`)
	serverLine = lazy.Compile(`(?m)^[ \t]*server\.(\d+)[ \t]*=[ \t]*(.*)\n?`)
)

// Peers describes the files of a client that may have URLs zk://…. Each gets the servers of the declared URL with the
// same path, and keeps its login.
func Peers(files []string, declared ...string) daemon.Peers {
	correct := func(url string) string {
		have := clientURL.FindStringSubmatch(url)
		for _, other := range declared {
			want := clientURL.FindStringSubmatch(other)
			if want != nil && want[3] == have[3] && !slices.Equal(hostsIn(want[2]), hostsIn(have[2])) {
				return have[1] + want[2] + have[3]
			}
		}
		return url
	}
	peers := daemon.Peers{}
	for _, file := range files {
		peers[file] = func(text string) string { return clientURL.ReplaceAllStringFunc(text, correct) }
	}
	return peers
}

func hostsIn(servers string) []string {
	return providers.SortedSet(providers.Map(strings.Split(servers, ","), hostOf))
}

// withServers gives a zoo.cfg the servers of the declared one, if they are other hosts.
func withServers(text, declared string) string {
	hosts := func(cfg string) map[string]string {
		byID := map[string]string{}
		for _, line := range serverLine.FindAllStringSubmatch(cfg, -1) {
			byID[line[1]] = hostOf(line[2])
		}
		return byID
	}
	have, want := hosts(text), hosts(declared)
	if maps.Equal(have, want) || len(have) == 0 && len(want) == 1 {
		return text
	}
	rest := strings.TrimSuffix(serverLine.ReplaceAllString(text, ""), "\n")
	return rest + "\n" + strings.Join(serverLine.FindAllString(declared, -1), "")
}
