package steps

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
)

func (r *reader) compileClock() {
	if len(asked[Clock](r)) == 0 {
		return
	}
	r.add("the clock", "exec date +%s.%N", func(res Result, out *plan.Reading) error {
		now := epoch(string(res.Stdout))
		if now.IsZero() {
			return fmt.Errorf("unexpected answer of date: %s", reason(res))
		}
		out.Facts[Clock{}.Key()] = ClockFact{Now: now}
		return nil
	})
}

func (r *reader) compileLogin() {
	if len(asked[Login](r)) == 0 {
		return
	}
	r.addHere("the login", `cf_whoami; printf '%s\n' "$cf_o"`, func(res Result, out *plan.Reading) error {
		out.Facts[Login{}.Key()] = LoginFact{User: strings.TrimSpace(string(res.Stdout))}
		return nil
	})
}

func (r *reader) compileSystem() {
	if len(asked[System](r)) == 0 {
		return
	}
	r.add("the system", "cf_system", func(res Result, out *plan.Reading) error {
		out.Facts[System{}.Key()] = systemFact(string(res.Stdout))
		return nil
	})
}

// sections takes apart what cf_values printed: texts by the path in their heading.
func sections(text string) (before string, by map[string]string) {
	by = map[string]string{}
	path := ""
	for _, line := range strings.SplitAfter(text, "\n") {
		if p, ok := strings.CutPrefix(line, "==> "); ok && strings.HasSuffix(p, " <==\n") {
			// head puts an empty line before all headings but the first.
			if path != "" {
				by[path] = strings.TrimSuffix(by[path], "\n")
			}
			path = strings.TrimSuffix(p, " <==\n")
			by[path] = ""
			continue
		}
		if path == "" {
			before += line
		} else {
			by[path] += line
		}
	}
	return before, by
}

func systemFact(text string) SystemFact {
	var f SystemFact
	head, by := sections(text)
	for line := range strings.SplitSeq(head, "\n") {
		k, v, _ := strings.Cut(line, "=")
		switch k {
		case "Init":
			f.Init = v
		case "Packages":
			f.Packages = v
		case "Arch", "Machine":
			f.Arch = v
		case "User":
			f.User = v
		case "CPUs":
			f.CPUs, _ = strconv.Atoi(v)
		}
	}
	for path, text := range by {
		switch {
		case strings.HasSuffix(path, "/kernel/osrelease"):
			f.Kernel = strings.TrimSpace(text)
		case strings.HasSuffix(path, "/kernel/hostname"):
			f.Hostname = strings.TrimSpace(text)
		case strings.HasSuffix(path, "/meminfo"):
			f.MemTotal = memTotal(text)
		case strings.HasSuffix(path, "/cpu/online"):
			f.CPUs = cpuCount(strings.TrimSpace(text))
		case strings.HasSuffix(path, "/selinux/enforce"):
			f.Enforcing = strings.TrimSpace(text) == "1"
		case strings.HasSuffix(path, "/mounts"):
			for line := range strings.SplitSeq(text, "\n") {
				if v := strings.Fields(line); len(v) > 2 && v[2] == "cgroup2" && f.Cgroup2 == "" {
					f.Cgroup2 = v[1]
				}
			}
		}
	}
	release(&f, by)
	return f
}

// release finds out the distribution: os-release where there is one, older
// files otherwise.
func release(f *SystemFact, by map[string]string) {
	find := func(suffix string) (string, bool) {
		for path, text := range by {
			if strings.HasSuffix(path, suffix) && !(suffix == "/etc/os-release" && strings.HasSuffix(path, "/usr/lib/os-release")) {
				return text, true
			}
		}
		return "", false
	}
	text, ok := find("/etc/os-release")
	if !ok {
		text, ok = find("/usr/lib/os-release")
	}
	if ok {
		v := assignments(text)
		f.ID, f.VersionID = strings.ToLower(v["ID"]), v["VERSION_ID"]
		f.Like = strings.Fields(v["ID_LIKE"])
		f.Codename = cmp.Or(v["VERSION_CODENAME"], v["UBUNTU_CODENAME"])
	} else if text, ok := find("/etc/redhat-release"); ok {
		// "CentOS release 6.10 (Final)"
		v := strings.Fields(text)
		if len(v) > 0 {
			f.ID, f.Like = strings.ToLower(v[0]), []string{"rhel", "fedora"}
			if f.ID == "red" {
				f.ID = "rhel"
			}
		}
		for _, w := range v {
			if w[0] >= '0' && w[0] <= '9' {
				f.VersionID = w
			}
		}
	}
	// Ubuntu 14.04's os-release has no codename.
	if text, ok := find("/etc/lsb-release"); ok {
		v := assignments(text)
		if f.ID == "" {
			f.ID, f.VersionID = strings.ToLower(v["DISTRIB_ID"]), v["DISTRIB_RELEASE"]
		}
		f.Codename = cmp.Or(f.Codename, v["DISTRIB_CODENAME"])
	}
}

func assignments(text string) map[string]string {
	out := map[string]string{}
	for line := range strings.SplitSeq(text, "\n") {
		if k, v, ok := strings.Cut(strings.TrimSpace(line), "="); ok && !strings.HasPrefix(k, "#") {
			out[k] = strings.Trim(v, `"'`)
		}
	}
	return out
}

func memTotal(text string) int64 {
	for line := range strings.SplitSeq(text, "\n") {
		if v := strings.Fields(line); len(v) >= 2 && v[0] == "MemTotal:" {
			kb, _ := strconv.ParseInt(v[1], 10, 64)
			return kb << 10
		}
	}
	return 0
}

// cpuCount reads a list such as 0-3,5.
func cpuCount(s string) int {
	n := 0
	for part := range strings.SplitSeq(s, ",") {
		from, to, isRange := strings.Cut(part, "-")
		a, err := strconv.Atoi(from)
		if err != nil {
			continue
		}
		b := a
		if isRange {
			if b, err = strconv.Atoi(to); err != nil {
				continue
			}
		}
		n += b - a + 1
	}
	return n
}

// sysctlPath is the file of a kernel parameter. As sysctl has it, the first
// separator decides: net/ipv4/conf/eth0.1/forwarding or net.ipv4.ip_forward, in
// the latter a slash stands for a dot within a part.
func sysctlPath(name string) (string, error) {
	swapped := name
	if i := strings.IndexAny(name, "./"); i < 0 || name[i] == '.' {
		swapped = strings.NewReplacer(".", "/", "/", ".").Replace(name)
	}
	for part := range strings.SplitSeq(swapped, "/") {
		if part == "" || part == "." || part == ".." || strings.ContainsAny(part, "\n\x00") {
			return "", fmt.Errorf("%q isn't a valid kernel parameter", name)
		}
	}
	return "/proc/sys/" + swapped, nil
}

func (r *reader) compileSysctls() {
	sysctls := asked[Sysctl](r)
	if len(sysctls) == 0 {
		return
	}
	var paths []string
	for _, q := range sysctls {
		p, err := sysctlPath(q.Name)
		if err != nil {
			r.err = err
			return
		}
		paths = append(paths, p)
	}
	r.add("kernel parameters", "cf_values"+words(paths), func(res Result, out *plan.Reading) error {
		_, by := sections(string(res.Stdout))
		for i, q := range sysctls {
			text, ok := by[paths[i]]
			out.Facts[q.Key()] = SysctlFact{Exists: ok, Value: strings.Join(strings.Fields(text), " ")}
		}
		return nil
	})
}

func (r *reader) compileUsers() {
	users, groups := asked[User](r), asked[Group](r)
	if len(users)+len(groups) == 0 {
		return
	}
	var userNames, groupNames []string
	for _, q := range users {
		userNames = append(userNames, q.Name)
	}
	for _, q := range groups {
		groupNames = append(groupNames, q.Name)
	}
	script := "cf_accounts " + Quote(words(userNames)) + " " + Quote(words(groupNames))
	r.add("users and groups", script, func(res Result, out *plan.Reading) error {
		decodeAccounts(string(res.Stdout), users, groups, out.Facts)
		return nil
	})
}

func decodeAccounts(text string, users []User, groups []Group, facts plan.Facts) {
	passwd := map[string][]string{}
	locked := map[string]bool{}
	group := map[string]GroupFact{}
	nameOf := map[int]string{}
	member := map[string][]string{} // groups by user
	for line := range strings.SplitSeq(text, "\n") {
		v := strings.Split(line, ":")
		switch {
		case v[0] == "U" && len(v) >= 8:
			if passwd[v[1]] == nil {
				passwd[v[1]] = v[1:]
			}
		case v[0] == "S" && len(v) == 3:
			locked[v[1]] = v[2] == "!"
		case v[0] == "G" && len(v) >= 5:
			gid, err := strconv.Atoi(v[3])
			if _, seen := group[v[1]]; seen || err != nil {
				continue
			}
			g := GroupFact{Exists: true, GID: gid}
			for _, m := range strings.FieldsFunc(v[4], func(r rune) bool { return r == ',' }) {
				g.Members = append(g.Members, m)
				member[m] = append(member[m], v[1])
			}
			group[v[1]] = g
			nameOf[gid] = cmp.Or(nameOf[gid], v[1])
		}
	}
	for _, q := range groups {
		facts[q.Key()] = group[q.Name]
	}
	for _, q := range users {
		var f UserFact
		if v := passwd[q.Name]; v != nil {
			f.Exists = true
			f.UID, _ = strconv.Atoi(v[2])
			f.GID, _ = strconv.Atoi(v[3])
			f.Group = cmp.Or(nameOf[f.GID], v[3])
			f.Comment, f.Home, f.Shell = v[4], v[5], v[6]
			f.Locked = locked[q.Name]
			for _, g := range slices.Compact(slices.Sorted(slices.Values(member[q.Name]))) {
				if g != f.Group {
					f.Groups = append(f.Groups, g)
				}
			}
		}
		facts[q.Key()] = f
	}
}

// seconds is a time limit for timeout(1); 0 stays 0.
func seconds(d time.Duration) string {
	return strconv.Itoa(int(math.Ceil(d.Seconds())))
}

// LimitOutputs replaces OutputTimeout for the queries of a message.
func (m *Message) LimitOutputs(limit time.Duration) {
	if m.Vars == nil {
		m.Vars = map[string]string{}
	}
	m.Vars["cf_output_limit"] = seconds(limit)
}

func (r *reader) compileOutputs() {
	for _, q := range asked[Output](r) {
		limit := `"${cf_output_limit:-` + seconds(OutputTimeout) + `}"`
		if q.Timeout != 0 {
			limit = seconds(q.Timeout)
		}
		if strings.ContainsRune(q.Script, 0) {
			r.err = fmt.Errorf("a command contains a NUL byte")
			return
		}
		var got OutputFact
		script := "cf_output " + limit + " " + Quote(q.Script)
		r.addHere("the output of a command", script, func(res Result, _ *plan.Reading) error {
			got = OutputFact{Status: res.Status, Stdout: append([]byte{}, res.Stdout...), Stderr: append([]byte{}, res.Stderr...)}
			return nil
		})
		r.add("the end of a command", `[ "$cf_late" = 0 ]`, func(res Result, out *plan.Reading) error {
			got.Late = res.Status != 0
			out.Facts[q.Key()] = got
			return nil
		})
		r.msg.Items[len(r.msg.Items)-1].Test = true
	}
}
