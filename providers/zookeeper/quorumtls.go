package zookeeper

import (
	"maps"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Servers connect to each other with or without TLS (sslQuorum), and accept only that kind of
// connection or both (portUnification). Rolling restarts keep the quorum if each pass goes to
// the next row, up or down (zookeeperAdmin.md, "Upgrading existing non-TLS cluster with no
// downtime"; UnifiedServerSocket).
var quorumModes = []struct {
	sslQuorum, portUnification string
	title, why                 string
}{
	{"false", "false", "", ""},
	{"false", "true", "servers accept TLS and connect without it", "ZooKeeper servers that use TLS and servers that don't accept it can't talk to each other. In this pass all of them accept both."},
	{"true", "true", "servers connect with TLS and accept both", "ZooKeeper servers that accept only TLS and servers that connect without it can't talk to each other. In this pass all of them connect with TLS and accept both."},
	{"true", "false", "", ""},
}

const (
	sslQuorum       = "sslQuorum"
	portUnification = "portUnification"
	quorumTLSSince  = "3.5.5" // zookeeperAdmin.md, "Quorum TLS"
)

// quorumMode returns the row that matches the keys of a zoo.cfg.
func quorumMode(config map[string]string) int {
	is := func(key string) bool { return strings.EqualFold(config[key], "true") }
	switch {
	case is(sslQuorum) && is(portUnification):
		return 2
	case is(sslQuorum):
		return 3
	case is(portUnification):
		return 1
	}
	return 0
}

// config is what the zoo.cfg of a host has besides what this block writes of its own.
func (e *ensemble) config(f plan.Facts) map[string]string {
	cfg, _ := e.running().In(f)
	if e.declares(cfg) {
		return e.extra
	}
	return keysIn(cfg.Content)
}

// quorumStages are the passes that running servers need to get to the declared mode, the
// next one first.
func (e *ensemble) quorumStages(packages map[string]linux.Package, facts map[string]plan.Facts) []stage {
	declared := quorumMode(e.extra)
	toward := func(mode int) int { return mode + max(-1, min(1, declared-mode)) }
	running, next, tls := 0, declared, map[string]string{}
	for _, s := range e.servers {
		f := facts[s.host]
		svc, _ := e.asksService().In(f)
		if !svc.Running() {
			continue
		}
		running++
		config := e.config(f)
		mode := quorumMode(config)
		if pkg, ok := packages[s.host]; ok {
			if have, _ := pkg.Queries()[0].(steps.Package).In(f); have.Version != "" && !since(have.Version, quorumTLSSince) {
				mode = 0
			}
		}
		maps.Copy(tls, quorumTLS(config))
		// A server that hasn't restarted since its file changed isn't in the mode of that file
		// yet, so it can't go on to the next one.
		if cfg, _ := e.running().In(f); !linux.Later(cfg.ModTime, svc.StartedAt) {
			mode = toward(mode)
		}
		if distance(mode, declared) > distance(next, declared) {
			next = mode
		}
	}
	if running < 2 {
		return nil // a single server needs no common mode
	}
	var out []stage
	for ; next != declared; next = toward(next) {
		m := quorumModes[next]
		config := maps.Collect(maps.All(e.extra))
		if len(quorumTLS(config)) == 0 {
			maps.Copy(config, tls) // the current certificates are needed until TLS is off
		}
		config[sslQuorum], config[portUnification] = m.sslQuorum, m.portUnification
		out = append(out, stage{m.title, m.why, config})
	}
	return out
}

// quorumTLS are the keys that say with which certificates servers connect to each other.
func quorumTLS(config map[string]string) map[string]string {
	out := maps.Clone(config)
	maps.DeleteFunc(out, func(k, _ string) bool { return !strings.HasPrefix(k, "ssl.quorum.") })
	return out
}

func distance(a, b int) int { return max(a-b, b-a) }
