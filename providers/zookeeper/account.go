package zookeeper

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/steps"
)

const environmentPath = confDir + "/environment"

// startOfServer finds the server by its zoo.cfg: an init script leaves systemd without a main process.
func (p place) startOfServer() daemon.Start {
	return daemon.Start{Service: p.service, Files: []string{environmentPath, "/etc/init.d/zookeeper"},
		Find: "pid=\n" + eachServer(`if [ "$cfg" -ef `+steps.Quote(p.file)+` ]; then pid=${p#/proc/}; fi`)}
}

var (
	// scripted matches the options that the start scripts of the packages add by themselves (Debian's init
	// script, bin/zkServer.sh).
	scripted = lazy.Compile(`^-Dzookeeper\.(log\.dir|log\.file|log\.threshold|root\.logger)=|` +
		`^-Dcom\.sun\.management\.jmxremote(\.local\.only=\w*)?$|^-XX:OnOutOfMemoryError=kill -9 %p$`)
	// ownProgram matches the packages' start scripts, and the commands that start a server.
	ownProgram = regexp.MustCompile(`/etc/init\.d/zookeeper|zkServer\.sh|QuorumPeerMain|ZOOMAIN`)
)

// shipped returns the lines of the packages' zoo.cfg that differ from the defaults of the block.
func shipped() setting.List {
	return setting.List{setting.Key("dataDir", "/tmp/zookeeper"), setting.Key("peerType", "participant")}
}

func isScripted(s setting.Setting) bool { return scripted.MatchString(s.Raw) }

// account describes the settings of one server.
func (e *ensemble) account(b *Block, me member) *daemon.Account {
	table := protections
	if len(e.servers) == 1 {
		table = providers.Map(table, func(p daemon.Protection) daemon.Protection {
			p.Closes = strings.TrimSuffix(p.Closes, peers) // it has none
			return p
		})
	}
	return &daemon.Account{
		Declared: func(inFiles setting.List) setting.List {
			return slices.Concat(inFiles, setting.Java(setting.Heap+javaHeap(e.heap))).Imply(b.implies)
		},
		Running: func(s daemon.Started, declared setting.List, f plan.Facts) setting.List {
			if e.pkg == "" { // it starts as before
				return e.defaultsInUse(s, me, f).Without(func(x setting.Setting) bool { return x.Name == setting.Heap })
			}
			return slices.Concat(e.startedWith(s, declared), e.defaultsInUse(s, me, f))
		},
		Stock:       shipped().Contains,
		Attribute:   attributeOf,
		ReadOwn:     withHeap,
		Protections: table,
		Remedy: "To keep a setting, declare it in the zookeeper block: with its own argument, or in java_options, " +
			"config_lines, env or shell_lines. Move lines of a unit to a drop-in.",
	}
}

// implies reports whether a setting is a default of the block.
func (b *Block) implies(s setting.Setting) bool {
	_, admin := b.Config.V.Values["admin.enableServer"]
	set, hasDefault := map[string]bool{
		setting.Heap: b.Heap.Set,
		"peer_port":  b.PeerPort.Set, "election_port": b.ElectionPort.Set, "admin.enableServer": admin,
	}[s.Name]
	isUsual := func(a providers.Assignment) bool { return a.Name == s.Name && !a.Written }
	return hasDefault && !set || slices.ContainsFunc(providers.Assignments(b), isUsual)
}

// zooCfgSettings reads a zoo.cfg. The members of the ensemble aren't settings: rollouts change them.
func zooCfgSettings(text string) (out setting.List) {
	config := keysIn([]byte(text))
	for _, key := range slices.Sorted(maps.Keys(config)) {
		switch value := config[key]; {
		case strings.HasPrefix(key, "server."):
			line := readServerLine(value)
			out = append(out, setting.Key("peer_port", line.peer), setting.Key("election_port", line.electing))
			if line.clientPort != "" {
				out = append(out, setting.Key("clientPort", line.clientPort))
			}
			if line.more {
				out = append(out, setting.Setting{Name: key, Text: key + "=" + value})
			}
		case key == wordsKey:
			for _, word := range wordsIn(value) {
				out = append(out, setting.Setting{Name: key + "=" + word, Text: key + "=" + word})
			}
		default:
			out = append(out, setting.Key(key, value))
		}
	}
	return out
}

// startedWith returns the settings of the process, without those from files that stay in use.
func (e *ensemble) startedWith(s daemon.Started, declared setting.List) setting.List {
	found, classPath, _ := setting.JavaCommand(s.Args)
	if e.unit { // it replaces whatever started the server
		found = slices.Concat(found, s.Variables().Of(setting.OfEnv), s.Commands(ownProgram))
		kept := s.Files[environmentPath] + string(e.classes([]byte(logging))) + e.options.shell("JAVA_OPTS")
		for _, entry := range classPath {
			if entry != confDir && !strings.Contains(kept, entry) {
				found = append(found, setting.Setting{Name: entry, Text: entry + " in the class path"})
			}
		}
	}
	stays := s.Mentioned(func(path string) bool {
		return path == environmentPath || daemon.IsDropIn(path) || !e.unit && path != e.layout.heap
	})
	return found.Without(func(x setting.Setting) bool { return isScripted(x) || stays(x) && !declared.Has(x.Name) })
}

// defaultsInUse returns the defaults of Java and ZooKeeper that a server runs with, and that those of the
// block would replace. They don't matter for the idle server that a package starts.
func (e *ensemble) defaultsInUse(s daemon.Started, me member, f plan.Facts) (out setting.List) {
	options, _, runs := setting.JavaCommand(s.Args)
	if status, _ := srvr(me.client).In(f); !runs || zxid(status.Answer) <= 0 {
		return nil
	}
	if sys, _ := (steps.System{}).In(f); !options.Has(setting.Heap) {
		out = append(out, setting.DefaultHeap(options, sys.MemTotal))
	}
	const purge = "autopurge.purgeInterval"
	if cfg, _ := e.running().In(f); len(cfg.Content) > 0 && keysIn(cfg.Content)[purge] == "" {
		out = append(out, setting.Setting{Name: purge, Value: "0", Text: "the default " + purge + "=0", Implied: true})
	}
	return out
}
