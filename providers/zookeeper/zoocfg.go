package zookeeper

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf16"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
)

// settings are what zoo.cfg says besides the servers.
type settings struct {
	// plain are the keys of the attributes. The next fields repeat those that other code needs.
	plain                      []providers.Assignment
	dataDir, dataLogDir        string
	clientPort                 int
	peerPort, electionPort     int
	purgeRetain, purgeInterval int // snapshots, hours
	words                      []string
	extra                      map[string]string
	lines                      []string
	secret                     bool // extra or lines have values that nobody else may read
}

// cfgHeading begins zoo.cfg, and is followed by the label of its block. Baselines cover that text, so it stays.
const cfgHeading = "# Made by clusterform from zookeeper "

// render writes zoo.cfg. The AdminServer is off: its port is that of Marathon, and nothing asks it.
func (s settings) render(name string, servers []member) []byte {
	var b strings.Builder
	line := func(k string, v any) { fmt.Fprintf(&b, "%s=%v\n", k, v) }
	fmt.Fprintf(&b, "%s%q.\n", cfgHeading, name)
	for _, a := range s.plain {
		line(a.Name, a.Value)
	}
	line("4lw.commands.whitelist", strings.Join(s.words, ","))
	if _, set := s.extra["admin.enableServer"]; !set {
		line("admin.enableServer", "false")
	}
	if _, set := s.extra[listenOnAll]; !set && slices.ContainsFunc(servers, func(m member) bool { return m.resolved != "" }) {
		line(listenOnAll, "true")
	}
	for _, k := range slices.Sorted(maps.Keys(s.extra)) {
		line(k, escaped(s.extra[k]))
	}
	for _, text := range s.lines {
		b.WriteString(text + "\n")
	}
	for _, m := range servers {
		peers := net.JoinHostPort(m.address, strconv.Itoa(s.peerPort))
		fmt.Fprintf(&b, "server.%d=%s:%d\n", m.id, peers, s.electionPort)
	}
	return []byte(b.String())
}

// zooCfgOf is the zoo.cfg of one server. A server tells peers with a higher number at which address to call it
// back, and some versions, such as 3.8.0, resolve its name for that. With 127.0.1.1, a restarted server would
// never hear from the leader. For a wildcard, the peers use their own lists (ZOOKEEPER-2164).
func (e *ensemble) zooCfgOf(me member) []byte {
	servers := slices.Clone(e.servers)
	if me.resolved != "" && len(servers) > 1 {
		servers[slices.Index(servers, me)].address = wildcard
	}
	text := e.render(e.name, servers)
	if address := e.binds(me); address != "" {
		text = fmt.Appendf(text, "%s=%s\n", bindAddress, address)
	}
	return text
}

const wildcard = "0.0.0.0"

// listenOnAll makes a server listen for its peers on all its addresses. Otherwise a server that
// is declared with a name listens only on the address that its own host has for the name, which
// is 127.0.1.1 in Debian's /etc/hosts. Ensembles with declared numbers keep their current file,
// because another one would restart each server.
const listenOnAll = "quorumListenOnAllIPs"

// ofAttributes has the settings that attributes stand for.
var ofAttributes = sync.OnceValue(func() map[string]providers.Setting {
	return providers.SchemaOf(&Block{}).Settings()
})

// typedAs returns the attribute that becomes a key of zoo.cfg, "" for none.
func typedAs(key string) string {
	if s := ofAttributes()[key]; s.Plain || key == wordsKey {
		return s.Attribute
	}
	return ""
}

const (
	wordsKey    = "4lw.commands.whitelist"
	dynamicFile = "dynamicConfigFile"
)

func wordsIn(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ' ' })
}

var property = lazy.Compile(`^((?:\\.|[^\s=:])*)\s*[=:]?\s*(.*)$`)

// escaped returns a value as java.util.Properties must get it. Its files are in Latin-1.
func escaped(value string) string {
	var b strings.Builder
	for _, unit := range utf16.Encode([]rune(value)) {
		switch {
		case unit == '\\':
			b.WriteString(`\\`)
		case unit > unicode.MaxASCII:
			fmt.Fprintf(&b, `\u%04x`, unit)
		default:
			b.WriteByte(byte(unit))
		}
	}
	return b.String()
}

// continues reports whether a line ends with a backslash that isn't escaped.
func continues(line string) bool { return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1 }

// keysIn reads a zoo.cfg, which has the format of java.util.Properties. Escapes stay as they are.
func keysIn(text []byte) map[string]string {
	out, begun := map[string]string{}, ""
	for line := range strings.Lines(string(text) + "\n\n") {
		line, begun = begun+strings.TrimSpace(line), ""
		switch {
		case line == "", line[0] == '#', line[0] == '!':
		case continues(line):
			begun = line[:len(line)-1]
		default:
			m := property.FindStringSubmatch(line)
			out[m[1]] = m[2]
		}
	}
	for _, key := range []string{"dataDir", "dataLogDir"} {
		if dir := strings.TrimRight(out[key], "/"); dir != "" { // only another spelling
			out[key] = dir
		}
	}
	return out
}

// serverPorts is the value of a key server.N after its address.
type serverPorts struct {
	peer, electing, clientPort string
	// more says that it has parts that no block can declare, such as the role observer.
	more bool
}

var serverValue = lazy.Compile(
	`^(?:\[[^]]*]|[^:]*):(\d+):(\d+)(?::participant)?([^;]*)(?:;\s*(?:0\.0\.0\.0:)?(.*:)?(\d+))?$`)

func readServerLine(value string) serverPorts {
	m := serverValue.FindStringSubmatch(value)
	if m == nil {
		return serverPorts{more: true}
	}
	return serverPorts{peer: m[1], electing: m[2], clientPort: m[5], more: m[3]+m[4] != ""}
}
