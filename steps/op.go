package steps

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/plan/secret"
)

// WriteFile replaces or creates a regular file: a temporary file in the same
// directory, owner and mode set, flushed to disk, then renamed. A symlink at
// Path is replaced, not followed. Content wins over Secret over Upload.
type WriteFile struct {
	Path    string
	Content []byte
	Secret  secret.Text
	// Upload is a local file (with its SHA-256) sent to the host beforehand and
	// moved into place; skipped when it is on the host already.
	Upload *Upload
	Mode   fs.FileMode // permission bits, setuid, setgid and sticky as octal 07777
	Owner  string      // "" leaves the session's user (root)
	Group  string
	// KeepsPrivate: if it replaces a file that not everybody may read, it gets that file's mode and owner instead.
	KeepsPrivate bool
	// Validate is a shell command run before the rename; %s stands for the
	// quoted path of the temporary file. A failure leaves the old file.
	Validate string
	// Backup keeps a copy of the replaced file, so that it can be restored.
	Backup bool
	// Unordered: it needn't wait for the operation before it, so it may happen although that one fails.
	Unordered bool
}

// Upload is a local file, or a part of one, to bring to a host.
type Upload struct {
	Local  string `json:"-"` // the same file may be elsewhere in another checkout
	At     int64  `json:"-"` // where the content begins in it
	Digest string // SHA-256, hex
	Size   int64
	// Content, when not nil, is read instead of the file Local, such as its decrypted content.
	Content io.ReaderAt `json:"-"`
	// Program, when not nil, is loaded by the lane; see Built. Until then, Local only names it, and Digest is its ID.
	Program *programs.Program `json:"-"`
}

// Open returns what At and Size refer to, and the function that closes it.
func (u Upload) Open() (io.ReaderAt, func() error, error) {
	if u.Content != nil {
		return u.Content, func() error { return nil }, nil
	}
	f, err := os.Open(u.Local)
	return f, f.Close, err
}

func (o WriteFile) Describe() string { return "write " + o.Path }

// Restore restores what a Backup kept of a path, the old file or its absence. Without a copy it
// does nothing. The copy stays.
type Restore struct {
	Path string
	From string // the directory of the copy; see plan.ReplacedObject.Copy
	// Touch gives the file the current time, so that running services count as outdated.
	Touch bool
}

func (o Restore) Describe() string { return "put back " + o.Path }

// SetMeta sets mode and owner of something that exists.
type SetMeta struct {
	Path         string
	Mode         fs.FileMode
	SetMode      bool
	Owner, Group string
}

func (o SetMeta) Describe() string { return "set mode and owner of " + o.Path }

// Remove removes a file, a symlink, or with Recursive a whole tree. Something
// that is absent is fine. OnlyEmpty removes a directory only when it is empty
// and is content otherwise.
type Remove struct {
	Path      string
	Recursive bool
	OnlyEmpty bool
	Backup    bool
}

func (o Remove) Describe() string { return "remove " + o.Path }

// Traits say what it clears. Removing an empty directory clears nothing.
func (o Remove) Traits() plan.Traits {
	if o.OnlyEmpty {
		return plan.Traits{Incidental: true}
	}
	return plan.Traits{Clears: o.Path, Below: o.Recursive}
}

// SetAside renames a directory instead of removing it. It does nothing if Path is absent, and fails
// if To exists.
type SetAside struct{ Path, To string }

func (o SetAside) Describe() string { return "move " + o.Path + " to " + o.To }

func (o SetAside) Traits() plan.Traits { return plan.Traits{Clears: o.Path, Below: true} }

// Sweep removes all entries of a directory except Keep (names). It is for files that a package
// brought after the directory was read; no copy of them is kept.
type Sweep struct {
	Path string
	Keep []string
}

func (o Sweep) Describe() string { return "remove what is not declared in " + o.Path }

// MakeDir makes a directory and its missing parents (0755, root). Mode 0 makes it
// like a parent, and leaves one that is there as it is.
type MakeDir struct {
	Path         string
	Mode         fs.FileMode
	Owner, Group string
	Unordered    bool // as in WriteFile
}

func (o MakeDir) Describe() string { return "make directory " + o.Path }

// MakeLink makes a symlink, replacing what is there unless it is a directory.
type MakeLink struct{ Path, Target string }

func (o MakeLink) Describe() string { return "link " + o.Path + " to " + o.Target }

// Copy copies a regular file or a symlink on the host with its mode, owner and
// times. What is at To is replaced in one step; its missing directories are made for
// root alone.
type Copy struct {
	From, To string
	// IfAbsent leaves what is at To.
	IfAbsent bool
	// Backup keeps what is replaced, as in WriteFile.
	Backup bool
}

func (o Copy) Describe() string { return "copy " + o.From + " to " + o.To }

func (o Copy) Traits() plan.Traits { return plan.Traits{Clears: o.To} }

// CopyAll copies what is in a directory, where it exists, into another one, and replaces
// what is there under the same names.
type CopyAll struct {
	From, To string
	// IfAbsent copies nothing where To exists: the copy is there as a whole, or not at all.
	IfAbsent bool
}

func (o CopyAll) Describe() string { return "copy what is in " + o.From + " to " + o.To }

func (o CopyAll) Traits() plan.Traits { return plan.Traits{Incidental: passing(o.To)} }

// files are those that are written, as far as facts tell.
func (o CopyAll) files(facts plan.Facts) []string {
	list, _ := Listing{Path: o.From}.In(facts)
	var out []string
	for _, e := range list.Entries {
		if e.Kind != Dir {
			out = append(out, o.To+"/"+e.Name)
		}
	}
	return out
}

// Relay brings a file from another lane, the first of Lanes that has it: what was
// built on one host and is needed on others of its kind. Beside the file lies
// From.sha256, which holds its SHA-256 (hex); without it a lane does not have the
// file. The lane of the operation carries it out: the file is not known when a
// plan is made.
type Relay struct {
	Lanes []string
	From  string // path on those lanes, readable by their users
	Path  string // where it goes
	Mode  fs.FileMode
}

func (o Relay) Describe() string { return "bring " + o.Path + " from " + strings.Join(o.Lanes, " or ") }

// DigestPath is where the SHA-256 of the file to be relayed is.
func (o Relay) DigestPath() string { return o.From + ".sha256" }

// Expander is an operation whose parts are made only when it is carried out: a new private key
// must not exist in a plan. CompileOp calls Expand each time the operation is sent, right
// before that; the parts may not upload or wait.
type Expander interface {
	plan.Operation
	Expand() ([]plan.Operation, error)
}

// Replacer is an Expander or Borrower that names the files which its parts replace, with Backup.
type Replacer interface{ Replaces() []string }

// Borrower is an operation that needs files of lanes, as they are when it is
// carried out: the key of an authority, to sign with. The lane of the operation
// fetches them. They are secrets, kept in memory alone, and no longer than it
// takes to make the operation that is sent.
type Borrower interface {
	plan.Operation
	Borrows() []Borrowed
	// With makes the operation from the contents, in the order of Borrows.
	With(files []secret.Text) (plan.Operation, error)
}

// Borrowed is a file of a lane.
type Borrowed struct{ Lane, Path string }

// PackageSpec is one package to install. Version "" means what the repositories
// offer. File is a path on the host of a .deb or .rpm.
type PackageSpec struct {
	Name, Version, File string
	// Within are constraints, such as ">= 1.4, < 2", instead of Version. They are for package lists
	// that a plan can't read yet: the newest version within them is installed, or none.
	Within string `json:",omitempty"`
	// Needs are installed as its dependencies, if this package of apt recommends them.
	Needs []string `json:"-"`
}

// Install installs packages in one transaction, without recommended ones,
// keeping changed configuration files, with no prompt and leaving no
// .dpkg-dist or .rpmnew behind. Refresh updates the lists of available packages
// first when a package is not known. NoStart keeps the packages' own scripts
// from starting services. Hold names packages that are kept at their versions
// afterwards, however this ends.
type Install struct {
	Packages  []PackageSpec
	Refresh   bool
	NoStart   bool
	Downgrade bool
	Hold      []string
	Via       DownloadProxy `json:"-"`
}

// ErrNoPort says that a host's SSH server forwards no ports (AllowTcpForwarding, DisableForwarding),
// so that it can't have a Proxy.
var ErrNoPort = errors.New("sshd forwards no ports to this machine")

// DownloadProxy says what package managers download through. The zero Via is nothing.
type DownloadProxy struct {
	// Proxy is the URL of an HTTP proxy on the host that replaces other servers: it has a
	// certificate of its own, and its lists may have expired.
	Proxy  string
	Direct string // names of servers that it doesn't replace, separated by blanks
	// Methods is a directory on the host with apt's transports, to be used instead of its own. It
	// is for hosts without a Proxy.
	Methods string
}

func (o Install) Describe() string {
	names := make([]string, len(o.Packages))
	for i, p := range o.Packages {
		names[i] = p.Name
		if p.Version != "" {
			names[i] += "=" + p.Version
		}
	}
	return "install " + strings.Join(names, ", ")
}

// Uninstall removes packages; Purge also removes their configuration, Auto also removes
// dependencies that nothing needs any more. Packages that nothing needed before stay.
type Uninstall struct {
	Names []string
	Purge bool
	Auto  bool
	// NoStop keeps the packages' scripts from stopping services of systemd.
	NoStop bool `json:",omitempty"`
}

func (o Uninstall) Describe() string { return "uninstall " + strings.Join(o.Names, ", ") }

// Hold keeps a package at its version, or no longer.
type Hold struct {
	Name string
	Hold bool
}

func (o Hold) Describe() string {
	if o.Hold {
		return "hold " + o.Name
	}
	return "release " + o.Name
}

// RefreshPackages updates the lists of available packages. Source is the file of a repository
// whose list must be fetched. Failures of other repositories are only reported: they may have
// been broken for years. Changed are the paths that were changed for Source, with a Backup:
// they are restored if they keep apt from reading any list at all.
type RefreshPackages struct {
	Source  string
	Changed []string
	Via     DownloadProxy `json:"-"`
}

func (o RefreshPackages) Describe() string { return "update the package lists" }

// ServiceVerb is what to do to a service.
type ServiceVerb string

const (
	Start      ServiceVerb = "start"
	Stop       ServiceVerb = "stop"
	RestartIt  ServiceVerb = "restart"
	ReloadIt   ServiceVerb = "reload"
	Enable     ServiceVerb = "enable"
	Disable    ServiceVerb = "disable"
	Reenable   ServiceVerb = "reenable" // its [Install] section has changed
	Mask       ServiceVerb = "mask"
	Unmask     ServiceVerb = "unmask"
	DaemonLoad ServiceVerb = "daemon-reload" // Name is ignored
)

// ServiceDo acts on a service through whatever manager the host has. Start and
// restart succeed only when the service still runs Settle later; when it does
// not, the error carries its last log lines.
type ServiceDo struct {
	Name   string
	Verb   ServiceVerb
	Settle time.Duration
}

func (o ServiceDo) Describe() string {
	if o.Verb == DaemonLoad {
		return "reload the service manager"
	}
	return string(o.Verb) + " " + o.Name
}

// Command runs a script under POSIX sh. Label is what progress shows instead of
// the script.
type Command struct {
	Label   string
	Script  string
	Stdin   secret.Text
	Dir     string
	Env     map[string]string
	OK      []int // exit statuses that are success; nil means 0
	Timeout time.Duration
	// Long: nobody knows how long it takes, so that a batch ends after it.
	Long bool
	// Incidental: it only cleans up after another operation of the same rollout.
	Incidental bool
	// Record is stored on the host as soon as the script has succeeded, because the run may be
	// killed before it hears of that. See Ran.
	Record Record
}

// Record is what a host notes of a command that succeeded. No Name notes nothing.
type Record struct{ Name, Digest string }

func (o Command) Describe() string { return o.Label }

func (o Command) Traits() plan.Traits { return plan.Traits{Heavy: o.Long, Incidental: o.Incidental} }

// Fetch downloads a URL to a path on the host itself (curl, wget or whatever it
// has), verifies the SHA-256 and moves it into place.
type Fetch struct {
	URL    string
	Path   string
	Digest string
	Mode   fs.FileMode
	Backup bool // as in WriteFile
}

func (o Fetch) Describe() string { return "download " + o.URL }

// PlainURL is a URL without credentials and arguments, which may be secret.
func PlainURL(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return "an invalid URL"
	}
	u.User, u.RawQuery, u.Fragment = nil, "", ""
	return u.String()
}

func (o Fetch) Traits() plan.Traits { return plan.Traits{Heavy: true} }

// UserDo creates, changes or removes a user.
type UserDo struct {
	Name                 string
	Absent               bool
	System               bool
	UID                  int // 0 means the host chooses
	Group                string
	Groups               []string
	Comment, Home, Shell string
	MakeHome             bool
	Change               bool // the user exists: change it
}

func (o UserDo) Describe() string {
	if o.Absent {
		return "remove user " + o.Name
	}
	return "set user " + o.Name
}

// GroupDo creates or removes a group.
type GroupDo struct {
	Name   string
	Absent bool
	System bool
	GID    int
}

func (o GroupDo) Describe() string {
	if o.Absent {
		return "remove group " + o.Name
	}
	return "set group " + o.Name
}

// SetSysctl sets the running value of a kernel parameter.
type SetSysctl struct{ Name, Value string }

func (o SetSysctl) Describe() string { return "set " + o.Name + " = " + o.Value }

// Unpack unpacks an archive that is on the host into a directory; the format is
// told by its name (.tar, .tar.gz, .tgz, .tar.xz, .tar.bz2, .zip).
type Unpack struct {
	Archive string
	Dir     string
	Strip   int // leading path elements to drop
	// Anew replaces the whole directory: the archive is unpacked beside it and takes its place
	// when it is complete. The old directory is kept, so that it can be restored. All of the
	// new one belongs to Owner and Group ("" leaves the session's user), and Mark is the
	// content of its TreeMark.
	Anew         bool
	Owner, Group string
	Mark         string
	// Aside is, without Anew, a directory for copies of the files that the archive replaces. Files
	// in TreeFiles that are older than the TreeMark are those of an earlier archive, and get no copy.
	// Directories that exist then keep their modes and owners.
	Aside string
}

// TreeMark is the name of a file in an unpacked archive that says which one it is.
const TreeMark = ".clusterform-archive"

// TreeFiles lists the paths that were unpacked there with Anew or Aside. Early releases didn't write it.
const TreeFiles = TreeMark + ".files"

func (o Unpack) Describe() string { return "unpack " + o.Archive }

// WaitFor asks Queries every Interval until Until says that all is well. Until
// is pure; when it says no, it says what is missing, for progress and for the
// error when Timeout is over.
type WaitFor struct {
	What     string // "mesos-master on m1 to recover its log"
	Queries  []plan.Query
	Until    func(plan.Facts) (ok bool, last string)
	Timeout  time.Duration
	Interval time.Duration // 0 means 500 ms; the first ones are shorter
	// Fails ends the wait at once if it returns a reason: the answers show that waiting won't help.
	// first are the answers with which the wait began. It is pure, and may be nil.
	Fails func(first, now plan.Facts) string
	// Hint is shown after a time-out: what to look at.
	Hint string
	// Logs names a service whose last log lines are shown after a time-out.
	Logs string
	// Anyway lets the step succeed after a time-out.
	Anyway bool
	// Settle is how long Until must hold without a break; 0 for a moment.
	Settle time.Duration
	Checks string // see plan.Traits
}

func (o WaitFor) Describe() string { return fmt.Sprintf("wait for %s", o.What) }

func (o WaitFor) Traits() plan.Traits {
	if o.Anyway {
		return plan.Traits{}
	}
	return plan.Traits{Checks: o.Checks}
}
