// Package daemon holds what the doubles of mesos-master and mesos-agent share
// as processes: the build's version, the log lines operators read, the ways the
// real daemons end, and their reaction to signals.
//
// It belongs to the stand-in core, a test double of Apache Mesos, and knows
// neither masters nor agents. Start reading at Build and Fatal.
package daemon

import (
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	version "github.com/hashicorp/go-version"
	"golang.org/x/sys/unix"

	"github.com/clusterform/clusterform/acceptance/harness/kernel"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Build says which version of Mesos the double behaves like. Mains fill it from
// -ldflags.
type Build struct {
	Version string // such as 1.11.0
	// ClusterD is the release of that fork, "" for Apache's Mesos. Only its flags show it.
	ClusterD string
	// Options are the build options whose flags exist, comma separated, named as
	// in the flag table: USE_SSL_SOCKET,ENABLE_SECCOMP_ISOLATOR.
	Options string
}

// Parsed returns the version for comparisons. A bad version is a bug of the
// build, hence the panic.
func (b Build) Parsed() *version.Version {
	if b.ClusterD != "" {
		return release.ClusterD(b.ClusterD)
	}
	return version.Must(version.NewVersion(b.Version))
}

// AtLeast reports whether the build is release v or later.
func (b Build) AtLeast(v string) bool {
	return b.Parsed().Core().GreaterThanOrEqual(version.Must(version.NewVersion(v)))
}

// Has reports whether the build has a build option; the empty one is in all.
func (b Build) Has(option string) bool {
	return option == "" || slices.Contains(strings.Split(b.Options, ","), option)
}

// Since returns the names that the build has, of pairs of a first version and a name.
func (b Build) Since(pairs [][2]string) (names []string) {
	for _, p := range pairs {
		if b.AtLeast(p[0]) {
			names = append(names, p[1])
		}
	}
	return names
}

// Notice is the sentence by which each double says what it is.
const Notice = "This is a stand-in: a test double of Apache Mesos for acceptance tests."

// Log writes lines in the layout of the daemons' own log.
type Log struct {
	mu    sync.Mutex
	out   io.Writer
	file  io.Writer // nil without --log_dir
	quiet bool
}

// NewLog logs to w.
func NewLog(w io.Writer) *Log { return &Log{out: w} }

// OpenLog logs to w and, with --log_dir, to a file there that the link
// <program>.INFO names. With --quiet only errors go to w.
func OpenLog(w io.Writer, f Flags, program string) *Log {
	l := &Log{out: w, quiet: f.Bool("quiet")}
	dir := f.String("log_dir")
	if dir == "" {
		return l
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		l.Exit("logging.cpp:150", "Could not initialize logging: Failed to create directory '%s': %s", dir, err)
	}
	name := fmt.Sprintf("%s.log.INFO.%s.%d", program, time.Now().Format("20060102-150405"), os.Getpid())
	file, err := os.OpenFile(filepath.Join(dir, name), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		l.Exit("logging.cpp:150", "Could not initialize logging: %s", err)
	}
	link := filepath.Join(dir, program+".INFO")
	_ = os.Remove(link)        // of the run before
	_ = os.Symlink(name, link) // a convenience
	l.file = file
	return l
}

func (l *Log) line(level byte, where, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	line := fmt.Sprintf("%c%s %5d %s] %s\n", level, now.Format("0102 15:04:05.000000"), os.Getpid(), where, fmt.Sprintf(format, args...))
	if !l.quiet || level == 'E' || level == 'F' {
		_, _ = io.WriteString(l.out, line) // there is nowhere to report an error
	}
	if l.file != nil {
		_, _ = io.WriteString(l.file, line) // as above
	}
}

// Infof logs a line. where is the place in Mesos' source that logs it.
func (l *Log) Infof(where, format string, args ...any) { l.line('I', where, format, args...) }

// Warnf logs a warning.
func (l *Log) Warnf(where, format string, args ...any) { l.line('W', where, format, args...) }

// Exit ends the process with status 1 as the daemons do when they refuse to go
// on for a reason that an operator can fix.
func (l *Log) Exit(where, format string, args ...any) {
	l.line('E', where, "EXIT with status 1: "+format, args...)
	os.Exit(1)
}

// Abort ends the process by SIGABRT (status 134 in a shell) as a failed check of
// the daemons does.
func (l *Log) Abort(where, format string, args ...any) {
	l.line('F', where, format, args...)
	fmt.Fprintln(os.Stderr, "*** Check failure stack trace: ***")
	die(syscall.SIGABRT)
}

// die ends the process by a signal with its default action. Otherwise, the Go runtime would
// print goroutines on SIGABRT and end with a status of its own.
func die(sig syscall.Signal) {
	kernel.ResetSignal(sig)
	_ = unix.Kill(unix.Getpid(), sig)
	time.Sleep(10 * time.Second) // the signal arrives first
	os.Exit(128 + int(sig))
}

// Signals reacts to SIGTERM as the daemons do: a line, then death by that signal
// without closing any session. usr1 runs on SIGUSR1; nil leaves the default.
func Signals(log *Log, usr1 func()) {
	c := make(chan os.Signal, 2)
	signal.Notify(c, syscall.SIGTERM)
	if usr1 != nil {
		signal.Notify(c, syscall.SIGUSR1)
	}
	go func() {
		for s := range c {
			if s == syscall.SIGUSR1 {
				usr1()
				continue
			}
			log.Warnf("logging.cpp:102", "RAW: Received signal SIGTERM; exiting")
			die(syscall.SIGTERM)
		}
	}()
}
