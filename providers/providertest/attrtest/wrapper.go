package attrtest

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// Wrap does what mesos-init-wrapper does (packages of Mesosphere).
func Wrap(h *conformance.Host, service string) []string {
	read := func(p string) string { return strings.TrimRight(h.Files[p].Content, "\n") }
	args := []string{"/usr/sbin/" + service}
	for _, p := range []string{"/etc/default/mesos", "/etc/default/" + service} {
		for line := range strings.SplitSeq(read(p), "\n") {
			name, value, _ := strings.Cut(line, "=")
			if value == "`cat /etc/mesos/zk`" {
				value = read("/etc/mesos/zk")
			}
			if f := map[string]string{"ZK": "zk", "MASTER": "master", "PORT": "port", "LOGS": "log_dir"}[name]; f != "" {
				args = append(args, "--"+f+"="+value)
			}
		}
	}
	dir := "/etc/" + service
	joined := map[string][]string{}
	for _, p := range slices.Sorted(maps.Keys(h.Files)) {
		if h.Files[p].Kind == steps.Dir {
			continue
		}
		switch path.Dir(p) {
		case dir:
			if bare, is := strings.CutPrefix(path.Base(p), "?"); !is {
				args = append(args, "--"+bare+"="+read(p))
			} else if bare != "no-logger" { // that is for the wrapper itself
				args = append(args, "--"+bare)
			}
		case dir + "/attributes", dir + "/resources":
			sub := path.Base(path.Dir(p))
			joined[sub] = append(joined[sub], path.Base(p)+":"+read(p))
		}
	}
	for sub, parts := range joined {
		args = append(args, "--"+sub+"="+strings.Join(parts, ";"))
	}
	return args
}

// NewAgent is the Awaited of a host whose agent is replaced at each start, and gets its id from the masters.
func NewAgent(q plan.Query) any {
	switch file, _ := q.(steps.File); {
	case strings.HasSuffix(file.Path, "/meta/slaves/latest"):
		return steps.FileFact{Kind: steps.Symlink, Target: path.Join(path.Dir(file.Path), "S-new")}
	case strings.HasSuffix(file.Path, "/window"):
		return steps.FileFact{Kind: steps.Regular, Content: []byte("replacing")}
	}
	return nil
}
