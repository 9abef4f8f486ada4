// Package steps defines the queries and operations of hosts and APIs as values, and renders them as
// POSIX sh.
//
// It performs no I/O: steps/ssh and steps/api do. Start with the queries here, the operations in op.go
// and the API calls in call.go. compile.go turns them into scripts, message.go sends those to a shell,
// and decode.go reads its answers. The shell functions are in lib/*.sh.
package steps

import (
	"cmp"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
)

// Kind of a file system object.
type Kind string

const (
	Absent  Kind = ""
	Regular Kind = "file"
	Dir     Kind = "directory"
	Symlink Kind = "symlink"
	Other   Kind = "other" // device, socket, pipe
)

// File asks about one path. The final symlink is not followed. Digest asks for
// the SHA-256 of a regular file, Content for the content itself up to that many
// bytes (larger ones are cut and Truncated is set).
//
// Unless, a SHA-256, avoids sending known content: if the file has that digest, the answer may
// omit the content.
type File struct {
	Path    string
	Digest  bool
	Content int
	Unless  string
}

func (q File) Key() string {
	key := "file:" + q.Path + ":" + strconv.FormatBool(q.Digest) + ":" + strconv.Itoa(q.Content)
	if q.Unless != "" {
		key += ":" + q.Unless
	}
	return key
}

// In returns the answer; the second value is false when it was never asked.
func (q File) In(f plan.Facts) (FileFact, bool) { return fact[FileFact](q, f) }

// FileFact answers File. Mode holds the permission bits with setuid, setgid and
// sticky (octal 07777).
type FileFact struct {
	Kind      Kind
	Mode      uint32
	Owner     string // name, or the number where it has none
	Group     string
	UID, GID  string // the numbers, "" where they are not known
	Size      int64
	ModTime   time.Time
	Digest    string // hex, "" unless asked for and regular
	Content   []byte
	Truncated bool
	Target    string // of a symlink
	// Error says why it could not be read (permission, I/O error).
	Error string
}

// OwnedBy reports whether it belongs to a user, by name or number; "" is anybody.
func (f FileFact) OwnedBy(user string) bool { return user == "" || user == f.Owner || user == f.UID }

// OfGroup is OwnedBy for its group.
func (f FileFact) OfGroup(group string) bool {
	return group == "" || group == f.Group || group == f.GID
}

// Listing asks for the names directly in a directory.
type Listing struct{ Path string }

func (q Listing) Key() string                         { return "list:" + q.Path }
func (q Listing) In(f plan.Facts) (ListingFact, bool) { return fact[ListingFact](q, f) }

// ListingFact answers Listing; entries are sorted by name and include dot files.
type ListingFact struct {
	Exists  bool
	Entries []Entry
	// Error says why it could not be read; Exists is then not certain.
	Error string
}

// Entry is one name in a directory.
type Entry struct {
	Name string
	Kind Kind
}

// Package asks for the installed version of a package, and with Candidate for
// the versions the host's repositories offer now.
//
// Asking the repositories takes the package manager long. With Unless, it isn't asked if the
// installed version is that one, or a revision of it; "*" stands for any installed version.
//
// Contents asks which build of its version is installed.
type Package struct {
	Name      string
	Candidate bool
	Unless    string
	Contents  bool
}

func (q Package) Key() string {
	key := "package:" + q.Name + ":" + strconv.FormatBool(q.Candidate)
	if q.Unless != "" {
		key += ":" + q.Unless
	}
	if q.Contents {
		key += ":contents"
	}
	return key
}
func (q Package) In(f plan.Facts) (PackageFact, bool) { return fact[PackageFact](q, f) }

// PackageFact answers Package. Version is as the package manager writes it, ""
// when not installed (configuration files may remain: ConfigLeft).
type PackageFact struct {
	Version     string
	Arch        string
	Held        bool
	ConfigLeft  bool
	Broken      bool // half-installed or half-configured
	InstalledAt time.Time
	Available   []string // newest first, only when asked and not spared
	Providers   []string // packages that provide it, if no package has this name
	Recommends  []string // what the installed version of apt's package recommends
	NoLists     bool     // apt doesn't know yet what its repositories offer
	// Contents is a digest of its files and scripts, only when asked; "" if the host doesn't know.
	Contents string
}

// Service asks the service manager about a unit or job, by its plain name.
type Service struct{ Name string }

func (q Service) Key() string                         { return "service:" + q.Name }
func (q Service) In(f plan.Facts) (ServiceFact, bool) { return fact[ServiceFact](q, f) }

// ServiceFact answers Service.
type ServiceFact struct {
	Loaded    bool   // the manager knows the unit
	Unit      string // its own plain name; the query may have asked for an alias
	Active    string // systemd's words: active, inactive, failed, activating, deactivating
	Sub       string // running, exited, auto-restart, dead, ...
	Enabled   string // enabled, disabled, static, masked, generated, ...
	MainPID   int
	StartedAt time.Time // of the current main process or activation; zero when not running
	// NeedsReload: unit files changed since the manager read them.
	NeedsReload bool
	// NoReload: the unit does not say how the service reads its files again.
	NoReload bool
	// Files are the host's own among the unit's files and drop-ins.
	Files []UnitFile
	// Unlinked are the units in the [Install] section of an enabled unit that don't start it,
	// because the section changed after the unit was enabled.
	Unlinked []string
	Restarts int
	// Error says why the service manager could not be asked.
	Error string
}

// UnitFile is a file that the service manager makes a unit from.
type UnitFile struct {
	Path    string
	ModTime time.Time
}

// Running reports whether the service does its work now.
func (s ServiceFact) Running() bool { return s.Active == "active" || s.Active == "reloading" }

// On reports whether it starts at boot.
func (s ServiceFact) On() bool {
	switch s.Enabled {
	case "enabled", "static", "alias", "generated", "indirect":
		return len(s.Unlinked) == 0
	}
	return false // "enabled-runtime" ends with the next boot
}

// Linked reports whether it starts at boot by links of its own, which a disable
// removes.
func (s ServiceFact) Linked() bool { return s.Enabled == "enabled" || s.Enabled == "generated" }

// Process asks for the command line and the names of the environment variables
// of the main process of a service. Or is a service that may still run the same program: its
// process is the answer while Service has none.
type Process struct {
	Service string
	Or      string `json:",omitempty"`
}

func (q Process) Key() string                         { return "process:" + q.Service }
func (q Process) In(f plan.Facts) (ProcessFact, bool) { return fact[ProcessFact](q, f) }

// ProcessFact answers Process; PID 0 means it isn't running.
type ProcessFact struct {
	PID  int
	Args []string
	Env  []string // names only
	// Mesos has the values of the variables MESOS_…, which are flags like those in Args.
	Mesos map[string]string `json:",omitempty"`
}

// Login asks which user the session's commands run as. It is a part of System that doesn't need
// a process on the host.
type Login struct{}

func (q Login) Key() string                       { return "login" }
func (q Login) In(f plan.Facts) (LoginFact, bool) { return fact[LoginFact](q, f) }

// LoginFact answers Login.
type LoginFact struct{ User string }

// System asks for what kind of host this is.
type System struct{}

func (q System) Key() string                        { return "system" }
func (q System) In(f plan.Facts) (SystemFact, bool) { return fact[SystemFact](q, f) }

// SystemFact answers System.
type SystemFact struct {
	ID        string // of /etc/os-release: debian, ubuntu, centos, ...
	Like      []string
	VersionID string
	Codename  string
	Kernel    string
	Arch      string // dpkg's word where there is one: amd64, arm64; else uname -m
	Init      string // systemd, upstart, sysv, none
	Packages  string // apt, dnf, yum, none
	Hostname  string
	User      string // who the session runs as
	Cgroup2   string // where a cgroup2 file system is mounted, "" for none
	MemTotal  int64  // bytes
	CPUs      int
	Enforcing bool // SELinux forbids what its policy does not allow
}

// Kind names the kind of host for programs and packages: distribution, release and
// architecture, such as debian-12-amd64. In the Red Hat family only the major release counts,
// because its libraries stay the same within one.
func (s SystemFact) Kind() string {
	release := s.VersionID
	if slices.Contains(s.Like, "rhel") || slices.Contains(s.Like, "fedora") || s.ID == "rhel" {
		release, _, _ = strings.Cut(release, ".")
	}
	return s.ID + "-" + release + "-" + s.Arch
}

// User asks for a passwd entry, Group for a group entry.
type User struct{ Name string }

func (q User) Key() string                      { return "user:" + q.Name }
func (q User) In(f plan.Facts) (UserFact, bool) { return fact[UserFact](q, f) }

// UserFact answers User.
type UserFact struct {
	Exists               bool
	UID, GID             int
	Group                string   // primary
	Groups               []string // supplementary, sorted
	Comment, Home, Shell string
	Locked               bool
}

// Group asks for a group entry.
type Group struct{ Name string }

func (q Group) Key() string                       { return "group:" + q.Name }
func (q Group) In(f plan.Facts) (GroupFact, bool) { return fact[GroupFact](q, f) }

// GroupFact answers Group.
type GroupFact struct {
	Exists  bool
	GID     int
	Members []string
}

// Sysctl asks for the running value of a kernel parameter.
type Sysctl struct{ Name string }

func (q Sysctl) Key() string                        { return "sysctl:" + q.Name }
func (q Sysctl) In(f plan.Facts) (SysctlFact, bool) { return fact[SysctlFact](q, f) }

// SysctlFact answers Sysctl.
type SysctlFact struct {
	Exists bool
	Value  string
}

// Output asks for what a command prints. The command must not change anything;
// it runs with an empty standard input under POSIX sh.
type Output struct {
	Script  string
	Timeout time.Duration // 0 means OutputTimeout
}

// OutputTimeout is how long the command of an Output may take that does not say it.
const OutputTimeout = 30 * time.Second

func (q Output) Key() string {
	if q.Timeout == 0 {
		return "output:" + q.Script
	}
	return "output:" + q.Timeout.String() + ":" + q.Script
}
func (q Output) In(f plan.Facts) (OutputFact, bool) { return fact[OutputFact](q, f) }

// OutputFact answers Output.
type OutputFact struct {
	Status         int
	Stdout, Stderr []byte
	// Late: the command was ended because its time was up, so that its status tells
	// nothing.
	Late bool
}

// TimedOut implements plan.Expirer.
func (f OutputFact) TimedOut() bool { return f.Late }

// String is what the command printed, for people.
func (f OutputFact) String() string {
	return strings.ToValidUTF8(strings.TrimSpace(string(f.Stdout)), "\uFFFD")
}

// Ran asks what the host noted of a command that succeeded; see Record.
type Ran struct{ Name string }

func (q Ran) Key() string                     { return "ran:" + q.Name }
func (q Ran) In(f plan.Facts) (RanFact, bool) { return fact[RanFact](q, f) }

// RanFact answers Ran. Digest is that of the Record, "" when there is none. Untold says
// that the ledger knows nothing of it: it was written before the command ended, or it
// is lost.
type RanFact struct {
	Digest string
	Untold bool
}

// files are the questions that answer Ran, for the path of the ledger.
func (q Ran) files(ledger string) (record, told File) {
	return File{Path: path.Join(path.Dir(ledger), "ran", kept(q.Name)), Content: 128}, File{Path: ledger}
}

func (q Ran) answer(path string, facts plan.Facts) RanFact {
	record, ledger := q.files(path)
	have, _ := record.In(facts)
	told, _ := ledger.In(facts)
	return RanFact{Digest: strings.TrimSpace(string(have.Content)), Untold: told.Kind == Absent || have.ModTime.After(told.ModTime)}
}

// HTTP asks for a document as seen from the host.
type HTTP struct {
	Method  string // GET when empty
	URL     string // http or https
	Socket  Socket `json:",omitzero"` // see Server
	Body    string
	Headers map[string]string
	// Authorization is the value of that header. It is secret: it is part of
	// no key, and on the host it travels on standard input only.
	Authorization secret.Text
	// Credentials is a file on the host with the credentials that its daemon was started with.
	// If Authorization is refused, that file's secret of the same principal, or its only login, is tried.
	Credentials string `json:"-"`
	TLS         TLS
	Timeout     time.Duration // 0 means 5 s
	// Daemon is the daemon that must answer, if it may still run at another address than that
	// of URL. It isn't part of the key: the answer counts, wherever the daemon gave it.
	Daemon Daemon `json:"-"`
}

// Daemon finds the address at which a daemon listens in the other facts that are read of its
// host at the same time. A part that is "" is as in the URL.
type Daemon interface {
	Listens(plan.Facts) (host, port string)
}

// Where returns the query with the address of its daemon; moved reports whether that differs
// from URL.
func (q HTTP) Where(f plan.Facts) (at HTTP, moved bool) {
	if q.Daemon == nil {
		return q, false
	}
	u, err := url.Parse(q.URL)
	if err != nil {
		return q, false
	}
	host, port := q.Daemon.Listens(f)
	there := net.JoinHostPort(cmp.Or(host, u.Hostname()), cmp.Or(port, u.Port()))
	if there == u.Host || u.Port() == "" {
		return q, false
	}
	u.Host = there
	q.URL = u.String()
	return q, true
}

func (q HTTP) Key() string {
	key := "http:" + q.Method + ":" + q.URL + ":" + q.Body
	if host := q.Headers["Host"]; host != "" { // a proxy answers each with another site
		key += ":" + host
	}
	return key
}
func (q HTTP) In(f plan.Facts) (HTTPFact, bool) { return fact[HTTPFact](q, f) }

// HTTPFact answers HTTP. Error is set when there was no HTTP answer at all. The server may
// still be up: Taken says that it accepted the connection, Late that no answer came in time,
// and Untrusted that its certificate does not lead to the CA.
type HTTPFact struct {
	Status int
	Body   []byte
	Header http.Header
	Error  string

	Taken, Late, Untrusted bool
	// Unsent says that the server accepted the connection, but the request wasn't sent on it,
	// for example after a failed TLS handshake.
	Unsent bool
	// Certificates are those that a server with Lenient TLS presented, as PEM text. They are unknown on hosts whose
	// sshd forwards nothing.
	Certificates string `json:"-"`

	kept *sync.Map // what was decoded from Body; see Keeping
}

// TimedOut implements plan.Expirer.
func (f HTTPFact) TimedOut() bool { return f.Late }

// TCP sends Send to an address as seen from the host, and reads what comes back
// until the other side closes, at most 64 kB. With an empty Send it only
// connects. Used for ZooKeeper's four-letter words and for reachability.
type TCP struct {
	Address string // host:port
	Send    string
	Timeout time.Duration // 0 means 3 s
}

func (q TCP) Key() string                     { return "tcp:" + q.Address + ":" + q.Send }
func (q TCP) In(f plan.Facts) (TCPFact, bool) { return fact[TCPFact](q, f) }

// Probe returns a request that every HTTP server answers or rejects by itself, without its peers or a login. A server
// that expects TLS closes the connection.
func Probe(server string) TCP {
	probe := TCP{Send: "OPTIONS * HTTP/1.0\r\n\r\n"}
	if u, err := url.Parse(server); err == nil {
		if probe.Address = u.Host; u.Port() == "" {
			probe.Address += map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
		}
	}
	return probe
}

// TCPFact answers TCP.
type TCPFact struct {
	Open bool
	// Refused: the machine at the address answers, but nothing listens on the port, or a
	// firewall rejects the connection.
	Refused bool
	// Late: the time was up before any answer, or before the connection.
	Late   bool `json:",omitempty"`
	Answer []byte
	Error  string
}

// Clock asks what time the host thinks it is.
type Clock struct{}

func (q Clock) Key() string                       { return "clock" }
func (q Clock) In(f plan.Facts) (ClockFact, bool) { return fact[ClockFact](q, f) }

// ClockFact answers Clock.
type ClockFact struct{ Now time.Time }

func fact[T any](q plan.Query, f plan.Facts) (T, bool) {
	v, ok := f[q.Key()].(T)
	return v, ok
}
