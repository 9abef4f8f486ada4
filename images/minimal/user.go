package minimal

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// user is who the container's first process runs as.
type user struct {
	name   string
	uid    int
	groups []int
	known  bool // the ids could be found out
}

func (u user) String() string { return u.name }

// may reports whether the user has a permission (4 read, 2 write, 1 execute or enter) on a file.
// For an unknown user, the answer is yes.
func (u user) may(n *node, bit int64) bool {
	switch {
	case !u.known:
		return true
	case u.uid == 0:
		return n.children != nil || n.mode&0o111 != 0 || bit != 1
	case u.uid == n.uid:
		return n.mode>>6&bit != 0
	case slices.Contains(u.groups, n.gid):
		return n.mode>>3&bit != 0
	}
	return n.mode&bit != 0
}

// user reads the configured user and looks it up as runtimes do.
func (t *tree) user() (user, []Finding) {
	configured := t.config.Config.User
	name, group, _ := strings.Cut(configured, ":")
	u := user{name: name, known: true}
	finding := func(k Kind, s Severity, rule, p, why, do string) []Finding {
		return []Finding{{Rule: rule, Kind: k, Severity: s, Path: p, Why: why, Do: do}}
	}
	passwd := t.table("/etc/passwd")
	entry := find(passwd, name)
	uid, err := strconv.Atoi(name)
	var out []Finding
	switch {
	case name == "" || name == "root" || err == nil && uid == 0:
		u.name = "root"
		out = finding(Risk, Warning, "root-user", "", "The app runs as root: an attacker can change all files of the container, and more if the runtime doesn't map users.", "Set user to a number such as \"65532\", which needs no entry in /etc/passwd.")
	case entry != nil:
		u.uid, _ = strconv.Atoi(entry[2])
		if gid, err := strconv.Atoi(entry[3]); err == nil {
			u.groups = append(u.groups, gid)
		}
		u.groups = append(u.groups, memberOf(t.table("/etc/group"), entry[0])...)
	case err == nil:
		u.uid = uid
		u.groups = []int{0} // runtimes take group 0 for a number without an entry
		out = finding(Missing, Note, "passwd-entry", "/etc/passwd", fmt.Sprintf("The user %s has no entry in /etc/passwd. Most apps don't need one, but those that look up their name or home directory fail.", name), "If the app needs it, add a line such as app:x:65532:65532::/:/sbin/nologin.")
	default:
		u.known = false
		out = finding(Missing, Error, "passwd-entry", "/etc/passwd", fmt.Sprintf("The user %q isn't in /etc/passwd of the image, so that containers can't start.", name), "Add the user with an account block or a step, copy /etc/passwd from the stage that has it, or use a number.")
	}
	if group == "" || !u.known {
		return u, out
	}
	if gid, err := strconv.Atoi(group); err == nil {
		u.groups = []int{gid}
	} else if g := find(t.table("/etc/group"), group); g != nil {
		gid, _ := strconv.Atoi(g[2])
		u.groups = []int{gid}
	} else {
		u.known = false
		out = append(out, finding(Missing, Error, "passwd-entry", "/etc/group", fmt.Sprintf("The group %q isn't in /etc/group of the image, so that containers can't start.", group), "Add the group with an account block or a step, or use a number.")...)
	}
	return u, out
}

// table reads a file of lines with at least four fields.
func (t *tree) table(file string) [][]string {
	var out [][]string
	for line := range strings.Lines(string(t.text(file))) {
		if f := strings.Split(strings.TrimRight(line, "\r\n"), ":"); len(f) >= 4 {
			out = append(out, f)
		}
	}
	return out
}

// find looks for a name or a number.
func find(table [][]string, name string) []string {
	for _, f := range table {
		if f[0] == name || f[2] == name {
			return f
		}
	}
	return nil
}

func memberOf(groups [][]string, name string) []int {
	var out []int
	for _, f := range groups {
		if gid, err := strconv.Atoi(f[2]); err == nil && slices.Contains(strings.Split(f[3], ","), name) {
			out = append(out, gid)
		}
	}
	return out
}
