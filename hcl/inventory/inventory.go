// Package inventory finds out which hosts there are: those named on the command line, and those
// in an inventory of Ansible, in an ssh_config file or in the ZooKeeper of a Mesos cluster. It
// asks none of them anything. Start reading at Read.
package inventory

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
)

// Host is a machine, and how to reach it as far as its source says so.
type Host struct {
	Name     string
	Address  string // "" for the name
	User     string
	Port     int
	Identity string
	Config   string      // ssh_config file that names it, "" for the user's own
	Groups   []string    // of an inventory
	Jump     string      // jump hosts, as for ProxyJump
	Labels   [][2]string // names and values; see Ansible.Labels
	At       diag.Range

	// problems count only if the host is selected. With skip, it isn't reached over SSH.
	problems diag.List
	skip     bool
	remedies *remedies
}

// Sources say where hosts come from.
type Sources struct {
	Hosts []string // [USER@]HOST[:PORT], with ranges
	From  []string // files, and zk://…
	Limit []string // names of hosts or groups, !NAME to leave one out
	// ZooKeeper finds masters and agents; nil for none.
	ZooKeeper func(ctx context.Context, url string) ([]Host, error)
}

// most is how many hosts a range may stand for, mostHosts how many an inventory may have.
const (
	most      = 10000
	mostHosts = 100000
	mostBytes = 32 << 20 // of a file
)

var (
	errTooMany  = fmt.Errorf("the inventory has more than %d hosts", mostHosts)
	errTooLarge = fmt.Errorf("it is larger than %d MB", mostBytes>>20)
	errTooDeep  = errors.New("its directories contain each other")
)

// Read lists the hosts, each once, in the order in which they were named. texts are the files
// that were read, for the excerpts of messages.
func Read(ctx context.Context, s Sources) (hosts []Host, texts map[string][]byte, ds diag.List) {
	var lists [][]Host
	add := func(list []Host, more diag.List) { lists, ds = append(lists, list), append(ds, more...) }
	for _, text := range s.Hosts {
		add(named(text))
	}
	a, first := newAnsible(map[string][]byte{}), -1
	for _, from := range s.From {
		if add(s.read(ctx, from, a)); first < 0 && len(a.dirs) > 0 {
			first = len(lists) - 1
		}
	}
	list, more := a.listed()
	if ds = append(ds, more...); first >= 0 {
		lists[first] = list
	}
	at := map[string]int{}
	for _, h := range slices.Concat(lists...) {
		if i, again := at[h.Name]; again {
			hosts[i].Groups = append(hosts[i].Groups, h.Groups...)
		} else {
			at[h.Name], hosts = len(hosts), append(hosts, h)
		}
	}
	if hosts, ds = selected(hosts, s.Limit, ds); len(hosts) == 0 && !ds.HasErrors() {
		ds = append(ds, diag.Diagnostic{Summary: "No hosts", Detail: "Nothing names a host. Use -host=m1 -host=a[1-40], or -from with an inventory."})
	}
	if ds.HasErrors() {
		hosts = nil
	}
	return hosts, a.texts, ds
}

// selected returns the hosts of a limit that are reached over SSH, and adds their problems to ds.
func selected(hosts []Host, limit []string, ds diag.List) ([]Host, diag.List) {
	if !ds.HasErrors() {
		var more diag.List
		hosts, more = limited(hosts, limit)
		ds = append(ds, more...)
	}
	told := map[string]bool{} // many hosts share a variable
	for _, h := range hosts {
		for _, d := range h.problems {
			if key := fmt.Sprint(d.Subject, d.Detail); !told[key] {
				told[key], ds = true, append(ds, d)
			}
		}
	}
	return slices.DeleteFunc(hosts, func(h Host) bool { return h.skip }), ds
}

// read returns the hosts of a source. An inventory of Ansible goes into a instead.
func (s Sources) read(ctx context.Context, from string, a *ansible) ([]Host, diag.List) {
	if strings.HasPrefix(from, "zk://") {
		list, err := s.ZooKeeper(ctx, from)
		if err != nil {
			return nil, diag.Errorf(diag.Range{}, "Cluster can't be asked", "%s: %v.", redacted(from), err)
		}
		return list, nil
	}
	file := source{from, inHome(from)}
	if isDir(file.path) {
		a.dirs = append(a.dirs, file)
		a.directory(file, 0)
		return nil, nil
	}
	switch text, ok := a.text(file); {
	case !ok:
	case !slices.Contains(yamlExtensions[1:], path.Ext(file.path)) && sshConfig.Match(text):
		return inSSHConfig(file.path, from)
	default:
		a.dirs = append(a.dirs, source{filepath.Dir(file.name), filepath.Dir(file.path)})
		a.file(file, text)
	}
	return nil, nil
}

// inHome writes out the ~ at the beginning of a path.
func inHome(path string) string {
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		home, _ := os.UserHomeDir()
		return filepath.Join(home, rest)
	}
	return path
}

func readFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, mostBytes+1))
	if len(text) > mostBytes {
		err = errTooLarge
	}
	return text, err
}

func unreadable(name string, err error) diag.List {
	if pe, ok := err.(*os.PathError); ok {
		err = pe.Err
	}
	return diag.Errorf(diag.Range{}, "Inventory can't be read", "%s: %v. "+
		"Name an Ansible inventory, an ssh_config file, or the ZooKeeper of a cluster: zk://HOST:2181/mesos.", name, err)
}

var sshConfig = lazy.Compile(`(?im)^\s*(Host|Match|Include)[ \t=]`)

// redacted is the address of a ZooKeeper without its password.
func redacted(url string) string {
	if at := strings.LastIndex(url, "@"); at >= 0 {
		return "zk://" + url[at+1:]
	}
	return url
}

// named are the hosts that a word of the command line stands for.
func named(text string) ([]Host, diag.List) {
	wrong := func(format string, args ...any) diag.List {
		return diag.Errorf(diag.Range{}, "Invalid host", "-host=%s: %s. Write [USER@]HOST[:PORT], such as m1, ops@10.0.0.11 or a[1-40].", text, fmt.Sprintf(format, args...))
	}
	user, rest, ok := strings.Cut(text, "@")
	if !ok {
		user, rest = "", text
	}
	names, err := expand(rest)
	if err != nil {
		return nil, wrong("%v", err)
	}
	var out []Host
	for _, name := range names {
		h := Host{Name: name, User: user}
		if host, port, ok := strings.Cut(name, ":"); ok && net.ParseIP(name) == nil {
			n, err := strconv.Atoi(port)
			if err != nil || n < 1 || n > 65535 {
				return nil, wrong("%q is not a port", port)
			}
			h.Name, h.Port = host, n
		}
		if !HostName.MatchString(h.Name) && net.ParseIP(h.Name) == nil {
			return nil, wrong("%q is not a host name", h.Name)
		}
		out = append(out, h)
	}
	return out, nil
}

var (
	// HostName matches names of hosts.
	HostName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`)
	span     = regexp.MustCompile(`\[([0-9]+|[a-zA-Z])[-:]([0-9]+|[a-zA-Z])(?::([0-9]+))?\]`)
)

// expand writes out ranges: a[1-3], a[01-20], and with a colon and steps as in Ansible.
func expand(pattern string) ([]string, error) {
	at := span.FindStringSubmatchIndex(pattern)
	if at == nil {
		if strings.ContainsAny(pattern, "[]") {
			return nil, fmt.Errorf("%q has brackets without a range, such as [1-40]", pattern)
		}
		return []string{pattern}, nil
	}
	from, to, step := pattern[at[2]:at[3]], pattern[at[4]:at[5]], 1
	if at[6] >= 0 {
		step, _ = strconv.Atoi(pattern[at[6]:at[7]])
	}
	first, last, write := int(from[0]), int(to[0]), func(n int) string { return string(rune(n)) }
	a, err1 := strconv.Atoi(from)
	b, err2 := strconv.Atoi(to)
	if (err1 == nil) != (err2 == nil) {
		return nil, fmt.Errorf("the range from %s to %s mixes numbers and letters", from, to)
	}
	if err1 == nil {
		width := 0
		if from[0] == '0' {
			width = len(from)
		}
		first, last, write = a, b, func(n int) string { return fmt.Sprintf("%0*d", width, n) }
	}
	switch {
	case last < first:
		return nil, fmt.Errorf("the range from %s to %s goes backwards", from, to)
	case step < 1 || last-first >= most:
		return nil, fmt.Errorf("the range from %s to %s has more than %d hosts, or no step", from, to, most)
	}
	var out []string
	for n := first; n <= last; n += step {
		rest, err := expand(pattern[at[1]:])
		if err != nil {
			return nil, err
		}
		for _, r := range rest {
			out = append(out, pattern[:at[0]]+write(n)+r)
		}
		if len(out) > most {
			return nil, fmt.Errorf("%q stands for more than %d hosts", pattern, most)
		}
	}
	return out, nil
}

// limited keeps the hosts that a limit names, by themselves or by a group.
func limited(hosts []Host, limit []string) ([]Host, diag.List) {
	matches := func(h Host, name string) bool { return h.Name == name || slices.Contains(h.Groups, name) }
	var in, out []string
	var known []string
	for _, h := range hosts {
		known = append(append(known, h.Name), h.Groups...)
	}
	for _, name := range limit {
		name, off := strings.CutPrefix(name, "!")
		if !slices.Contains(known, name) {
			return nil, diag.Errorf(diag.Range{}, "Nothing matches a limit", "No host and no group is called %q.%s", name, diag.DidYouMean(name, known))
		}
		if off {
			out = append(out, name)
		} else {
			in = append(in, name)
		}
	}
	any := func(h Host, names []string) bool {
		return slices.ContainsFunc(names, func(n string) bool { return matches(h, n) })
	}
	return slices.DeleteFunc(hosts, func(h Host) bool { return len(in) > 0 && !any(h, in) || any(h, out) }), nil
}
