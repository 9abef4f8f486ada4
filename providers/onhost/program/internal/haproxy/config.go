// Package haproxy writes the configuration of HAProxy 2.6 or later, and changes the servers of its
// running processes. config.go, frontends.go and backends.go have the file, and runtime.go the runtime API.
//
// It is compiled into the follower, so it imports only the standard library and package table.
package haproxy

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// Config is all that HAProxy serves.
type Config struct {
	table.Settings
	Routes []table.Route // each passes Check, and no two share an address
	// Servers has the weight of each IP:PORT, by Backend of a route.
	Servers map[string]map[string]int
	// CertificateList is the path of a file that names the certificates, "" without any.
	// Certificates changes whenever one of them does.
	CertificateList, Certificates string
	// Handover is the path of a socket between HAProxy's workers. The follower gets HAProxy's metrics from the
	// socket Exporter, and serves them on Metrics.
	Handover, Exporter, Metrics string
	// Dir is where Files are.
	Dir string
	// Unready makes the health check fail.
	Unready bool
}

// Backend is the name of a route in HAProxy's file and log.
func Backend(r table.Route) string { return BackendOf(r.Name()) }

// BackendOf is Backend for the name of a route.
func BackendOf(name string) string {
	readable := strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '.' || c == '-' {
			return c
		}
		return '_'
	}, name)
	return fmt.Sprintf("%.60s_%.12s", strings.Trim(readable, "_"), table.Digest([]byte(name)))
}

// A request that reached no task goes to another one. So does a request that got no answer, unless
// it may have changed something. Each request has its own connection to a task: on a kept one, the
// proxy can't tell a host that is gone from a slow answer. Keepalive probes notice within 6 s that
// the host of a running request is gone.
const defaults = `
defaults
  log global
  option dontlognull
  timeout connect 1s
  timeout http-request 30s
  timeout client %[1]ds
  timeout server %[1]ds
  timeout tunnel 1h
  retries 5
  option redispatch 1
  option srvtcpka
  srvtcpka-idle 2s
  srvtcpka-intvl 1s
  srvtcpka-cnt 4
`

// quote makes any text without control characters one word (configuration.txt, 2.2).
func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// literal is quote for the places where HAProxy expands %.
func literal(s string) string { return quote(strings.ReplaceAll(s, "%", "%%")) }

type file struct{ strings.Builder }

func (f *file) line(format string, args ...any) { fmt.Fprintf(f, format+"\n", args...) }

// own adds lines of the user.
func (f *file) own(lines string) {
	for line := range strings.Lines(lines) {
		f.line("  %s", strings.TrimSpace(line))
	}
}

// Text returns the file. shape identifies everything in it but the servers, which can change
// without a reload.
func (c Config) Text() (text, shape string) {
	var front file
	c.common(&front)
	c.frontends(&front)
	shaped, backends := front.String(), make([]string, len(c.Routes))
	for i, r := range c.Routes {
		backends[i] = c.backend(r)
	}
	shape = table.Digest(fmt.Append(nil, []any{c.Certificates, shaped, backends}))
	var f file
	f.line("# Made by the follower of clusterform, which overwrites it.\nglobal\n  description %s\n%s", shape, shaped)
	for i, r := range c.Routes {
		f.WriteString(backends[i])
		servers := c.Servers[Backend(r)]
		ids := idsOf(servers)
		for _, address := range slices.Sorted(maps.Keys(servers)) {
			f.line("  server %s %s id %d weight %d", ServerName(address), address, ids[address], servers[address])
		}
	}
	return f.String(), shape
}

// common continues the section global, and adds the defaults.
func (c Config) common(f *file) {
	if c.AccessLog { // unlike a socket, a file takes every line
		f.line("  log /dev/log local0 notice\n  log stdout len 4096 format raw local0")
	} else {
		f.line("  log /dev/log local0")
	}
	f.line("  hard-stop-after 1h\n  fd-hard-limit 100000")
	f.own(c.Lines.Global)
	fmt.Fprintf(f, defaults, c.Timeout)
	f.own(c.Lines.Defaults)
}

// Files returns the files that Text refers to, by path. A name follows from the content, so that the files of the
// running configuration stay as they are until HAProxy has accepted the next one.
func (c Config) Files() map[string]string {
	hosts := c.hostMap()
	files := map[string]string{c.path(hosts): hosts}
	for _, r := range c.Routes {
		if ca := r.TaskTLS.CA; ca != "" {
			files[c.path(ca)] = ca
		}
	}
	return files
}

// FilePattern matches the names of Files.
const FilePattern = "part-*"

func (c Config) path(content string) string {
	return fmt.Sprintf("%s/part-%.16s", c.Dir, table.Digest([]byte(content)))
}

// idsOf derives the ids of servers from their addresses. A consistent hash chooses by id, so a client keeps its
// server across reloads, and on all proxies.
func idsOf(servers map[string]int) map[string]uint32 {
	ids, taken := map[string]uint32{}, map[uint32]bool{}
	for _, address := range slices.Sorted(maps.Keys(servers)) {
		id := crc32.ChecksumIEEE([]byte(address))>>2 + 2 // the waiter has 1
		for taken[id] {
			id++
		}
		ids[address], taken[id] = id, true
	}
	return ids
}

// ServerName is the name of the server at IP:PORT. Names can't have the brackets of an IPv6 address.
func ServerName(address string) string {
	return strings.Replace(strings.TrimPrefix(address, "["), "]", "", 1)
}

// Listener returns the address of a route's own port.
func Listener(s table.Settings, r table.Route) string {
	return net.JoinHostPort(cmp.Or(r.Bind, s.Address), strconv.Itoa(r.Listen))
}

// Ports returns the ports that a file from Text listens on.
func Ports(text string) (out []int) {
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, "  bind "); ok {
			if at, err := netip.ParseAddrPort(strings.Fields(rest)[0]); err == nil {
				out = append(out, int(at.Port()))
			}
		}
	}
	return out
}

func pathCondition(path string, ignoreCase bool) string {
	switch {
	case path == "/":
		return ""
	case ignoreCase:
		return " { path_beg -i " + quote(path) + " }"
	}
	return " { path_beg " + quote(path) + " }"
}
