package steps

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// ticksPerSecond is USER_HZ, the unit of the times in /proc/PID/stat on every
// architecture that Linux packages are made for.
const ticksPerSecond = 100

// unit is the name systemd has for what a query calls by its plain name.
func unit(name string) string {
	for _, s := range []string{".service", ".socket", ".timer", ".mount", ".automount", ".path", ".target", ".swap", ".slice", ".scope", ".device"} {
		if strings.HasSuffix(name, s) {
			return name
		}
	}
	return name + ".service"
}

// compileServices asks about all services and processes with one call of the
// service manager.
func (r *reader) compileServices() {
	svcs, procs := asked[Service](r), asked[Process](r)
	var names []string
	index := map[string]int{}
	at := func(name string) int {
		if _, ok := index[name]; !ok {
			index[name], names = len(names), append(names, unit(name))
		}
		return index[name]
	}
	for _, q := range svcs {
		at(q.Name)
	}
	var want strings.Builder
	want.WriteString(" ")
	for _, q := range procs {
		want.WriteString(strconv.Itoa(at(q.Service)) + " ")
		if q.Or != "" {
			want.WriteString(strconv.Itoa(at(q.Or)) + " ")
		}
	}
	if len(names) == 0 {
		return
	}
	r.addHere("services", "cf_units "+Quote(want.String())+words(names), func(res Result, out *plan.Reading) error {
		units, processes, err := decodeUnits(res, names)
		if err != nil {
			return err
		}
		for _, q := range svcs {
			out.Facts[q.Key()] = units[index[q.Name]]
		}
		for _, q := range procs {
			p := processes[index[q.Service]]
			if p.PID == 0 && q.Or != "" {
				p = processes[index[q.Or]]
			}
			out.Facts[q.Key()] = p
		}
		return nil
	})
}

// unitsAnswer is what cf_units says before the properties of the units.
type unitsAnswer struct {
	manager   string
	clock     hostClock
	linked    map[string]bool      // scripts of /etc/init.d that start at boot
	alias     map[string]string    // of units that are not enabled
	changed   map[string]time.Time // by path
	install   map[string][]string  // lines of [Install] sections by path
	links     map[string]bool      // multi-user.target.wants/a.service
	starts    map[string]string    // of units that [Install] sections name: systemctl is-enabled
	processes map[int]ProcessFact
}

// decodeUnits reads the answer of cf_units: lines about the host, unit files and
// processes, an empty line, then a block for every unit.
func decodeUnits(res Result, names []string) ([]ServiceFact, []ProcessFact, error) {
	svcs := make([]ServiceFact, len(names))
	procs := make([]ProcessFact, len(names))
	if res.Status != 0 {
		for i := range svcs {
			svcs[i].Error = reason(res)
		}
		return svcs, procs, nil
	}
	head, body, _ := strings.Cut(string(res.Stdout), "\n\n")
	a, err := parseUnitsAnswer(head)
	if err != nil {
		return nil, nil, err
	}
	if a.manager == "none" {
		return svcs, procs, nil
	}
	blocks := propertyBlocks(body)
	if len(blocks) != len(names) {
		return nil, nil, fmt.Errorf("%d of %d services were answered: %s", len(blocks), len(names), reason(res))
	}
	for i, name := range names {
		b := blockOf(cmp.Or(a.alias[name], name), blocks, i)
		svcs[i] = a.fact(b, a.linked[strings.TrimSuffix(name, ".service")])
		procs[i] = a.processes[svcs[i].MainPID]
	}
	return svcs, procs, nil
}

func parseUnitsAnswer(head string) (unitsAnswer, error) {
	a := unitsAnswer{linked: map[string]bool{}, alias: map[string]string{}, changed: map[string]time.Time{}, install: map[string][]string{},
		links: map[string]bool{}, starts: map[string]string{}, processes: map[int]ProcessFact{}}
	var proc ProcessFact
	var cmdline strings.Builder
	endProcess := func() error {
		raw, err := hex.DecodeString(cmdline.String())
		if err != nil {
			return fmt.Errorf("unexpected command line of a process: %w", err)
		}
		if len(raw) > 0 { // else it ended while it was looked at
			proc.Args = strings.Split(strings.TrimSuffix(string(raw), "\x00"), "\x00")
			a.processes[proc.PID] = proc
		}
		cmdline.Reset()
		return nil
	}
	for line := range strings.SplitSeq(head, "\n") {
		key, value, ok := strings.Cut(line, "=")
		first, rest, _ := strings.Cut(value, " ")
		switch {
		case !ok && strings.HasPrefix(line, " "):
			cmdline.WriteString(strings.ReplaceAll(line, " ", ""))
		case key == "Manager":
			a.manager = value
		case key == "Linked":
			a.linked[value] = true
		case key == "Clock":
			a.clock = parseHostClock(value)
		case key == "Alias":
			a.alias[first] = rest
		case key == "File":
			if v := strings.SplitN(value, "|", 5); len(v) == 5 {
				a.changed[v[4]] = statTime(v[0], v[1])
				// A file can have a modification time in the future, and every process would
				// seem older. The change time can't be set, so the earlier of the two counts.
				if at := statTime(v[2], v[3]); at.Before(a.changed[v[4]]) {
					a.changed[v[4]] = at
				}
			}
		case key == "Install":
			a.install[first] = append(a.install[first], rest)
		case key == "Link":
			a.links[value] = true
		case key == "Also":
			a.starts[first] = rest
		case key == "Process":
			if err := endProcess(); err != nil {
				return a, err
			}
			pid, err := strconv.Atoi(value)
			if err != nil {
				return a, fmt.Errorf("unexpected line %q", line)
			}
			proc = ProcessFact{PID: pid}
		case key == "Env":
			name, text, shown := strings.Cut(value, "=")
			proc.Env = append(proc.Env, name)
			if shown {
				if proc.Mesos == nil {
					proc.Mesos = map[string]string{}
				}
				proc.Mesos[name] = strings.ReplaceAll(text, "\x01", "\n")
			}
		}
	}
	return a, endProcess()
}

// blockOf finds the answer about a unit by its name, which may be an alias; a name
// that systemd writes in another way is at its place.
func blockOf(name string, blocks []map[string]string, at int) map[string]string {
	for _, b := range blocks {
		if b["Id"] == name || slices.Contains(strings.Fields(b["Names"]), name) {
			return b
		}
	}
	return blocks[at]
}

func propertyBlocks(body string) []map[string]string {
	var out []map[string]string
	for text := range strings.SplitSeq(strings.TrimSpace(body), "\n\n") {
		if strings.TrimSpace(text) == "" {
			continue
		}
		b := map[string]string{}
		for line := range strings.SplitSeq(text, "\n") {
			if k, v, ok := strings.Cut(line, "="); ok {
				b[k] = v
			}
		}
		out = append(out, b)
	}
	return out
}

// fact is what the properties of a unit say of it. linked says that it is a script that
// starts at boot.
func (a unitsAnswer) fact(b map[string]string, linked bool) ServiceFact {
	clock := a.clock
	f := ServiceFact{
		Unit:        strings.TrimSuffix(b["Id"], ".service"),
		Active:      b["ActiveState"],
		Sub:         b["SubState"],
		Enabled:     b["UnitFileState"],
		NeedsReload: b["NeedDaemonReload"] == "yes",
		NoReload:    b["CanReload"] == "no",
	}
	f.Loaded = slices.Contains([]string{"loaded", "masked", "merged", "error", "bad-setting"}, b["LoadState"])
	f.MainPID, _ = strconv.Atoi(b["MainPID"])
	f.Restarts, _ = strconv.Atoi(b["NRestarts"])
	if b["LoadState"] == "masked" && f.Enabled == "" {
		f.Enabled = "masked"
	}
	// A script of /etc/init.d is "generated" or nothing at all to systemd,
	// whether it starts at boot or not: its links say so.
	if f.Loaded && (f.Enabled == "" || f.Enabled == "generated" || f.Enabled == "bad") {
		if linked {
			f.Enabled = "generated"
		} else if f.Enabled != "" {
			f.Enabled = "disabled"
		}
	}
	a.files(&f, b)
	switch f.Active {
	case "active", "reloading", "activating", "deactivating", "refreshing":
	default:
		return f
	}
	since := "ActiveEnterTimestamp"
	if f.MainPID != 0 {
		since = "ExecMainStartTimestamp"
	}
	switch {
	case b["Ticks"] != "":
		if n, err := strconv.ParseInt(b["Ticks"], 10, 64); err == nil {
			f.StartedAt = clock.at(time.Duration(n) * time.Second / ticksPerSecond)
		}
	case b[since+"Monotonic"] != "":
		if n, err := strconv.ParseInt(b[since+"Monotonic"], 10, 64); err == nil && n > 0 {
			f.StartedAt = clock.at(time.Duration(n) * time.Microsecond)
		}
		// A container may have its own idea of when it was booted; then the
		// whole seconds must do, rounded up as above.
		if t := systemdTime(b[since]); !t.IsZero() && f.StartedAt.Sub(t).Abs() > 2*time.Second {
			f.StartedAt = t.Add(time.Second)
		}
	default:
		f.StartedAt = systemdTime(b[since])
	}
	return f
}

// files looks at what a unit is made from: when that changed, and whether it is linked
// as its [Install] section asks (systemd.unit(5)).
func (a unitsAnswer) files(f *ServiceFact, b map[string]string) {
	var wants, also []string
	for p := range strings.FieldsSeq(b["FragmentPath"] + " " + b["SourcePath"] + " " + b["DropInPaths"]) {
		if t := a.changed[p]; !t.IsZero() {
			f.Files = append(f.Files, UnitFile{Path: p, ModTime: t})
		}
		for _, line := range a.install[p] {
			key, value, _ := strings.Cut(line, "=")
			list, dir := &wants, ".wants/"
			switch strings.TrimSpace(key) {
			case "RequiredBy":
				dir = ".requires/"
			case "Also":
				list, dir = &also, ""
			}
			if strings.TrimSpace(value) == "" {
				*list = nil
			}
			for w := range strings.FieldsSeq(value) {
				if !strings.ContainsAny(w, `%\`) { // specifiers are systemd's to expand
					*list = append(*list, w+dir)
				}
			}
		}
	}
	some := false
	for _, w := range wants {
		if a.links[w+b["Id"]] {
			some = true
		} else {
			f.Unlinked = append(f.Unlinked, w[:strings.LastIndexByte(w, '.')])
		}
	}
	if f.Enabled != "indirect" || len(also) == 0 {
		return
	}
	// It starts at boot through others, which are enabled and disabled with it.
	for _, u := range also {
		if (ServiceFact{Enabled: a.starts[u]}).On() {
			some = true
		} else {
			f.Unlinked = append(f.Unlinked, u)
		}
	}
	if f.Enabled = "enabled"; !some {
		f.Enabled, f.Unlinked = "disabled", nil
	}
}

// systemdTime reads what --timestamp=us+utc prints.
func systemdTime(s string) time.Time {
	t, _ := time.Parse("Mon 2006-01-02 15:04:05.999999 MST", s) // the fraction is optional; zero after an error
	return t.UTC()
}

// hostClock converts times since boot to dates. Both of its values are read after
// the event, the date last, so that a start never seems earlier than it was: a
// service is not taken for older than the file it read.
type hostClock struct {
	boot time.Time
}

func parseHostClock(s string) hostClock {
	up, now, _ := strings.Cut(s, " ")
	u, err := time.ParseDuration(up + "s")
	t := epoch(now)
	if err != nil || t.IsZero() {
		return hostClock{}
	}
	return hostClock{boot: t.Add(-u)}
}

func (c hostClock) at(sinceBoot time.Duration) time.Time {
	if c.boot.IsZero() {
		return time.Time{}
	}
	return c.boot.Add(sinceBoot).Truncate(time.Microsecond)
}

// epoch reads seconds since 1970, with or without a fraction (some date commands
// print %N as it is).
func epoch(s string) time.Time {
	sec, frac, _ := strings.Cut(strings.TrimSpace(s), ".")
	n, err := strconv.ParseInt(sec, 10, 64)
	if err != nil || n <= 0 {
		return time.Time{}
	}
	ns, _ := strconv.ParseInt((frac + "000000000")[:9], 10, 64) // 0 after an error
	return time.Unix(n, ns).UTC()
}
