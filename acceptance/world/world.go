// Package world runs clusterform on a Mesos cluster in memory, on a simulated clock. It has one ZooKeeper server and
// one leading master, and no systemd, Docker or shell: cases that need those belong on lab hosts. Only tests import it.
//
// Start reading at World and Memory. conventions.go lists the faults that a test can cause.
package world

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// World is where a test happens: in memory, or on lab hosts. A method that can't do its work fails the test.
type World interface {
	Site() Site
	// Run runs clusterform, and returns its exit code; -1 if a signal killed it.
	Run(c Command, signals <-chan os.Signal, out io.Writer) int
	// Inspect reads the files below some paths, and the processes of the daemons.
	Inspect(host string, paths ...string) (files map[string]string, processes map[string]Process)
	// Request returns the status 0 if nothing answers. site is the header Host.
	Request(method, url, site, body string) (status int, answer []byte)
	// Answers lists what the processes of all tasks answer, such as "/web 3".
	Answers() []string
	// Watch calls a function with the answers whenever they may have changed, until stop.
	Watch(func(answers []string)) (stop func())

	// EdgeClient reaches the proxy "edge".
	EdgeClient() *http.Client

	Install(host string, packages []string)
	// Write writes texts by their paths, each with a final newline, and makes the directories.
	Write(host string, files map[string]string)
	Erase(host string, dirs ...string)
	Systemctl(host, verb, service string)
	Reboot(host string)
	// Boot returns the id of the host's present boot.
	Boot(host string) string
	// OfferUpgrade makes a package of the host outdated, if this world can.
	OfferUpgrade(host string) (offered bool)
}

// Site is what differs between the configurations of two worlds.
type Site struct {
	Addresses map[string]string
	SSH       string // the block
	Sources   string // the blocks package_source
	Mesos     string // the version
	Archives  []string
	Backups   string // a directory
	NoJobs    bool   // there is no Metronome
	NoLimits  bool   // a real agent drops tasks with limits, because it has no cgroups isolators here
	// inventory is an ssh_config file with all hosts, and Configurations has a directory for each command's name.
	Inventory, Configurations string
	// Repositories says that World.Install takes Mesos and Marathon from repositories, not from the sources.
	Repositories bool
	// A task needs Startup until it answers, and is checked at an Interval. After Limit, clusterform
	// gives up a broken app or agent.
	Startup, Interval, Limit time.Duration
}

// Timeout is how long clusterform waits for an app or an agent. A busy machine must not fail one
// that works.
func (s Site) Timeout(isBroken bool) time.Duration {
	if isBroken {
		return s.Limit
	}
	return 5 * time.Minute
}

// HCL declares hosts, and how to reach them.
func (s Site) HCL(hosts []string) string {
	var text strings.Builder
	text.WriteString(s.SSH)
	for _, h := range hosts {
		text.WriteString(fmt.Sprintf("host %q { address = %q }\n", h, s.Addresses[h]))
	}
	return text.String()
}

// Command is a run of clusterform on the configuration with a name and a text. Without a text, its
// files stay as they are.
type Command struct {
	Name, HCL string
	Args      []string
	// OnLaptop runs it in a new copy of the configuration's directory, as on another workstation.
	OnLaptop bool
	// Debugs adds the debug log to the output. Hosts in memory have no connections or messages for it.
	Debugs bool
}

// Path returns the directory in which a command runs.
func (s Site) Path(c Command) string {
	return filepath.Join(s.Configurations+when(c.OnLaptop, "-laptop"), c.Name)
}

// Directory writes the command's configuration, and returns where it is.
func (s Site) Directory(t *testing.T, c Command) string {
	dir := filepath.Join(s.Configurations, c.Name)
	err := os.MkdirAll(dir, 0o755)
	if err == nil && c.HCL != "" {
		err = os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(c.HCL), 0o644)
	}
	if err == nil && c.OnLaptop {
		err = errors.Join(os.RemoveAll(s.Path(c)), os.CopyFS(s.Path(c), os.DirFS(dir)))
	}
	if err != nil {
		t.Fatal(err)
	}
	return s.Path(c)
}

// Process is the main process of a service.
type Process struct {
	PID           string
	Args, Environ []string
}

// ArchiveOf returns an archive with one file, and its directory if it has one.
func ArchiveOf(name, content string) []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	a := tar.NewWriter(z)
	// Writing to memory doesn't fail.
	if dir, _ := filepath.Split(name); dir != "" {
		_ = a.WriteHeader(&tar.Header{Name: dir, Mode: 0o755, Typeflag: tar.TypeDir})
	}
	_ = a.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(content))})
	_, _ = io.WriteString(a, content)
	_, _ = a.Close(), z.Close()
	return b.Bytes()
}

// when returns a value if a condition holds, and otherwise "".
func when(holds bool, value string) string {
	if holds {
		return value
	}
	return ""
}
