package inventory

import (
	"bytes"
	"cmp"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
)

// The rules for files, groups and variables are those of ansible-core 2.19 ("How to build your
// inventory", "How variables are merged"). A test compares the result with ansible-inventory.

// variable is the value of a variable of Ansible, with its place.
type variable struct {
	value string // "" also for null
	at    diag.Range
	// opaque says what the value is if only Ansible can read it, such as "encrypted".
	opaque string
}

type variables map[string]variable

type ansibleHost struct {
	vars   variables
	groups []string
	at     diag.Range
}

type group struct {
	vars    variables
	parents []string
	at      diag.Range
	depth   int // the longest way to the group all; 0 until it is known, -1 while it is computed
}

// ansible is all Ansible inventories of a command as one, as with several -i.
type ansible struct {
	texts  map[string][]byte
	order  []string
	hosts  map[string]*ansibleHost
	groups map[string]*group
	dirs   []source             // where group_vars and host_vars may be
	files  map[string]variables // those that were read there, by path
	ds     diag.List

	remedies remedies
	labels   []string // variables that hosts get as Labels
}

// source is a file or directory: its name for messages, and its path.
type source struct{ name, path string }

func (s source) join(name string) source {
	return source{filepath.Join(s.name, name), filepath.Join(s.path, name)}
}

func (s source) place(line, column, length int) diag.Range {
	column = max(column, 1)
	return diag.Range{File: s.name, Start: diag.Pos{Line: line, Column: column},
		End: diag.Pos{Line: line, Column: column + max(length, 1)}}
}

func newAnsible(texts map[string][]byte) *ansible {
	return &ansible{texts: texts, hosts: map[string]*ansibleHost{}, groups: map[string]*group{},
		files: map[string]variables{}, remedies: forAdopt}
}

const notUnderstood = "Inventory isn't understood"

// remedies end the messages about an inventory. They depend on who reads it.
type remedies struct {
	list     string // for what only Ansible can read; %s is the inventory
	leaveOut string // for a host that can't be reached as Ansible would; %s is the host
	notSSH   string
}

var forAdopt = remedies{
	list:     "Let Ansible read it, and pass the result to -from:\n\n  ansible-inventory -i %s --list >hosts.json",
	leaveOut: "leave the host out with -limit='!%s' and name it with -host",
	notSSH:   "To read it over SSH, name it with -host.",
}

func (a *ansible) errorf(at diag.Range, format string, args ...any) {
	a.ds = append(a.ds, diag.Errorf(at, notUnderstood, format, args...)...)
}

// skipped matches the names that Ansible ignores in the directory of an inventory.
var skipped = lazy.Compile(
	`^\.|^(host_vars|group_vars|vars_plugins)$|(~|\.(pyc|pyo|swp|bak|rpm|md|txt|rst|orig|cfg|retry))$`)

// deepest is how far directories and groups may be nested. It ends loops of links and aliases.
const deepest = 32

// directory reads the inventories in a directory and below it, in the order of their names.
func (a *ansible) directory(dir source, depth int) {
	entries, err := os.ReadDir(dir.path)
	if err != nil || depth > deepest {
		a.ds = append(a.ds, unreadable(dir.name, cmp.Or(err, errTooDeep))...)
		return
	}
	for _, e := range entries {
		switch s := dir.join(e.Name()); {
		case skipped.MatchString(e.Name()):
		case isDir(s.path):
			a.directory(s, depth+1)
		default:
			if text, ok := a.text(s); ok {
				a.file(s, text)
			}
		}
	}
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// text reads a file, and keeps it for the excerpts of messages.
func (a *ansible) text(s source) ([]byte, bool) {
	text, err := readFile(s.path)
	if err != nil {
		a.ds = append(a.ds, unreadable(s.name, err)...)
		return nil, false
	}
	text, ds := config.Text(text, s.name)
	a.texts[s.name], a.ds = text, append(a.ds, ds...)
	return text, !ds.HasErrors()
}

func encrypted(text []byte) bool { return bytes.HasPrefix(text, []byte("$ANSIBLE_VAULT;")) }

// file reads one inventory. Like Ansible, it tries a file without an extension as YAML first.
func (a *ansible) file(s source, text []byte) {
	ext, kind := filepath.Ext(s.path), ""
	switch {
	case encrypted(text):
		kind = "is encrypted"
	case bytes.HasPrefix(text, []byte("#!")):
		kind = "is a program, which clusterform doesn't run"
	case ext == ".toml":
		kind = "is written in TOML"
	case ext == "" && isMapping(text), slices.Contains(yamlExtensions[1:], ext):
		a.yaml(s, text)
	default:
		a.ini(s, text)
	}
	if kind != "" {
		a.errorf(s.place(1, 1, 1), "This inventory "+kind+". "+a.remedies.list, s.name)
	}
}

// withPort matches a host, or an address in brackets, with a port.
var withPort = lazy.Compile(`^(?:\[([0-9a-fA-F:.]+)\]|((?:[^:\[\]]|\[[^\]]*\])+)):([0-9]+)$`)

// host adds the hosts of a pattern to a group. A port in the pattern counts only for new hosts.
func (a *ansible) host(pattern, in string, vars variables, at diag.Range) {
	first := variables{}
	if m := withPort.FindStringSubmatch(pattern); m != nil && (m[1] == "" || net.ParseIP(m[1]) != nil) {
		pattern, first["ansible_port"] = m[1]+m[2], variable{value: m[3], at: at}
	}
	names, err := expand(strings.ReplaceAll(pattern, "[:", "[0:"))
	if err == nil && len(a.order)+len(names) > mostHosts {
		err = errTooMany
	}
	if err != nil {
		a.errorf(at, "%v.", err)
		return
	}
	for _, name := range names {
		h := a.hosts[name]
		if h == nil {
			h = &ansibleHost{vars: maps.Clone(first), at: at}
			a.order, a.hosts[name] = append(a.order, name), h
		}
		if maps.Copy(h.vars, vars); in != "" && !slices.Contains(h.groups, in) {
			h.groups = append(h.groups, in)
		}
	}
}

func (a *ansible) group(name string) *group {
	if a.groups[name] == nil {
		a.groups[name] = &group{vars: variables{}}
	}
	return a.groups[name]
}

func (a *ansible) child(name, of string, at diag.Range) {
	if g := a.group(name); !slices.Contains(g.parents, of) {
		g.parents, g.at = append(g.parents, of), at
	}
}

func (a *ansible) depth(name string) int {
	g := a.group(name)
	switch {
	case g.depth < 0:
		a.errorf(g.at, "The group %s contains itself. Remove it from the children of one of its groups.", name)
		return 0
	case g.depth == 0 && name != "all":
		g.depth = -1
		depth := 1
		for _, p := range g.parents {
			depth = max(depth, a.depth(p)+1)
		}
		g.depth = depth
	}
	return g.depth
}

// groupsOf returns the groups of a host with their ancestors. Later ones override earlier ones:
// they are deeper, or have a higher priority, or a later name.
func (a *ansible) groupsOf(h *ansibleHost) []string {
	own := slices.DeleteFunc(slices.Clone(h.groups), func(g string) bool { return g == "all" || g == "ungrouped" })
	if len(own) == 0 {
		own = []string{"ungrouped"}
	}
	all := append([]string{"all"}, own...)
	for i := 1; i < len(all); i++ {
		for _, p := range a.group(all[i]).parents {
			if !slices.Contains(all, p) {
				all = append(all, p)
			}
		}
	}
	priority := func(name string) int {
		if n, err := strconv.Atoi(a.group(name).vars["ansible_group_priority"].value); err == nil {
			return n
		}
		return 1
	}
	slices.SortFunc(all, func(x, y string) int {
		return cmp.Or(a.depth(x)-a.depth(y), priority(x)-priority(y), strings.Compare(x, y))
	})
	return all
}

// listed returns the hosts with their settings. Each of these overrides those before it: variables
// of groups in the inventory, group_vars, variables of the host in the inventory, host_vars.
func (a *ansible) listed() ([]Host, diag.List) {
	var out []Host
	for _, name := range a.order {
		groups, vars := a.groupsOf(a.hosts[name]), variables{}
		for _, g := range groups {
			maps.Copy(vars, a.group(g).vars)
		}
		a.beside(vars, "group_vars", groups[:1])
		a.beside(vars, "group_vars", groups[1:])
		maps.Copy(vars, a.hosts[name].vars)
		a.beside(vars, "host_vars", []string{name})
		h := Host{Name: name, Groups: groups, At: a.hosts[name].at, remedies: &a.remedies}
		h.connect(vars, a.labels)
		out = append(out, h)
	}
	return out, a.ds
}

// beside adds the variables of these groups or hosts from the directories beside the inventories.
func (a *ansible) beside(into variables, kind string, names []string) {
	for _, dir := range a.dirs {
		for _, name := range names {
			s := dir.join(kind).join(name)
			if _, read := a.files[s.path]; !read {
				a.files[s.path] = variables{}
				for _, ext := range yamlExtensions {
					if _, err := os.Stat(s.path + ext); err == nil {
						a.variablesAt(source{s.name + ext, s.path + ext}, a.files[s.path], 0)
						break
					}
				}
			}
			maps.Copy(into, a.files[s.path])
		}
	}
}

// variablesAt adds the variables in a file of group_vars or host_vars, or in the files of a
// directory there.
func (a *ansible) variablesAt(s source, into variables, depth int) {
	if entries, err := os.ReadDir(s.path); err == nil && depth <= deepest {
		for _, e := range entries {
			name, ext := e.Name(), filepath.Ext(e.Name())
			visible := !strings.HasPrefix(name, ".") && !strings.HasSuffix(name, "~")
			if visible && (ext == "" || slices.Contains(yamlExtensions, ext) && !isDir(s.join(name).path)) {
				a.variablesAt(s.join(name), into, depth+1)
			}
		}
		return
	}
	switch text, ok := a.text(s); {
	case !ok:
	case encrypted(text):
		a.ds = append(a.ds, diag.Warnf(s.place(1, 1, 1), "Encrypted variables aren't read",
			"If this file sets addresses, users or ports, clusterform uses other ones than Ansible. "+a.remedies.list,
			"INVENTORY --ask-vault-pass")...)
	default:
		f := yamlFile{ansible: a, source: s}
		maps.Copy(into, f.variables(f.parse(text, "A file of variables is a mapping of names to values.")))
	}
}
