package rules

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// Startup is what the entrypoint does besides rendering templates.
type Startup struct {
	// Init is false for an app that must be process 1. Without a value, only the known inits are.
	Init *bool `json:",omitempty"`
	// Arguments are the arguments and addresses in which Variables are replaced. All others stay as they are, also
	// those that a platform adds.
	Arguments []string   `json:",omitempty"`
	Variables []Variable `json:",omitempty"`
	Waits     []Wait     `json:",omitempty"`
	Before    [][]string `json:",omitempty"` // commands
}

// Wait is an address that must answer before the app starts.
type Wait struct {
	Address string
	Seconds int
}

const (
	// CheckFlag has the entrypoint ask an address once, as a health check.
	CheckFlag = "-check"
	// SkipVariable lists the parts of the start to leave out: wait and before, with a comma.
	SkipVariable = "CLUSTERFORM_SKIP"
	// FirstVariable has the entrypoint behave as process 1. In a test, the tester is that.
	FirstVariable = "CLUSTERFORM_FIRST_PROCESS"
)

// inits are the programs that do the work of process 1 themselves. Some refuse to run as another one.
var inits = []string{"init", "systemd", "s6-svscan", "tini", "tini-static", "docker-init", "dumb-init", "catatonit",
	"my_init", "runit", "runit-init", "openrc-init", "pebble"}

// NeedsInit reports whether the entrypoint stays as process 1 for an app.
func (s Startup) NeedsInit(app []string) bool {
	if s.Init != nil {
		return *s.Init
	}
	return len(app) > 0 && !slices.Contains(inits, path.Base(app[0]))
}

// Unset returns the variables that only the app itself needs, and that have no value.
func (s Startup) Unset(lookup func(string) (string, bool)) (names []string) {
	used := Names([]byte(strings.Join(s.Arguments, "\n")))
	for _, v := range s.Variables {
		value, _ := lookup(v.Name)
		file, _ := lookup(v.Name + FileSuffix)
		if v.Default == nil && value+file == "" && !slices.Contains(used, v.Name) {
			names = append(names, v.Name)
		}
	}
	return names
}

// Expand replaces the variables in those words of a command that are among Arguments. As in a shell, a word goes if it
// is only a condition that doesn't hold.
func (s Startup) Expand(command []string, c Container) (words []string, _ *Failure) {
	for _, word := range command {
		if !slices.Contains(s.Arguments, word) {
			words = append(words, word)
			continue
		}
		names := Names([]byte(word))
		used := slices.DeleteFunc(slices.Clone(s.Variables), func(v Variable) bool {
			return !slices.Contains(names, v.Name)
		})
		text, failure := Template{Variables: used}.Fill([]byte(word), c)
		switch {
		case failure != nil:
			return nil, failure
		case slices.ContainsFunc(used, func(v Variable) bool { return v.Split }):
			words = append(words, strings.Fields(string(text))...)
		case len(text) > 0 || !strings.Contains(word, ":+"):
			words = append(words, string(text))
		}
	}
	return words, nil
}

// Address is where a server listens.
type Address struct {
	Host string
	Port int
	Path string // of a request; "" for a server without HTTP
}

func (a Address) String() string {
	if strings.Contains(a.Host, ":") {
		return "[" + a.Host + "]:" + strconv.Itoa(a.Port)
	}
	return a.Host + ":" + strconv.Itoa(a.Port)
}

// ports are the defaults for the schemes of URLs. Sources: IANA's registry of service names, and the servers' manuals.
var ports = map[string]string{"http": "80", "https": "443", "postgres": "5432", "postgresql": "5432", "mysql": "3306",
	"mariadb": "3306", "redis": "6379", "rediss": "6379", "amqp": "5672", "amqps": "5671", "mongodb": "27017",
	"nats": "4222", "sqlserver": "1433"}

// ParseAddress reads HOST:PORT, or a URL such as that of a database. It ignores a login.
func ParseAddress(text string) (a Address, ok bool) {
	scheme, rest, isURL := strings.Cut(text, "://")
	if !isURL {
		scheme, rest = "", text
	}
	scheme, _, _ = strings.Cut(strings.TrimPrefix(scheme, "jdbc:"), "+")
	end := strings.IndexAny(rest+"/", "/?;")
	server := rest[strings.LastIndexByte(rest[:end], '@')+1 : end]
	server, _, _ = strings.Cut(server, ",") // the first member of a cluster
	host, port := server, ports[scheme]
	if at := strings.LastIndexByte(server, ':'); at > strings.LastIndexByte(server, ']') {
		host, port = server[:at], server[at+1:]
	}
	if scheme == "http" {
		a.Path = "/" + strings.TrimPrefix(rest[end:], "/")
	}
	a.Host = strings.Trim(host, "[]")
	a.Port, _ = strconv.Atoi(port)
	return a, a.Host != "" && a.Port > 0 && a.Port < 1<<16 && !strings.ContainsAny(server+a.Path, " \r\n")
}
