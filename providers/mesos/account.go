package mesos

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// account reads the settings of one master or agent; see generic.Account.
type account struct {
	process.Reader
	process process.Daemon
	flags   process.FlagDir
	files   []process.NamedFile
	label   string
	// bypassed says that clusterform replaces the command of the service, and ownUnit the whole unit.
	bypassed, ownUnit bool
}

// usual returns the defaults of the block. Those of the packages are the same.
func usual() setting.List {
	return setting.List{setting.Flag("work_dir", "/var/lib/mesos"), setting.Flag("log_dir", "/var/log/mesos"),
		setting.Flag("port", "5050"), setting.Variable("ULIMIT", "-n 8192")}
}

// ownProgram matches the start wrappers, and the commands that start a daemon.
var ownProgram = regexp.MustCompile(`(^|[/\s])mesos-(master|agent|slave|init-wrapper)(\.sh)?(\s|$)|docker run|` +
	regexp.QuoteMeta(process.StartPath))

// account accounts for the settings of a daemon whose resources are complete.
func (c *deployment) account(ro role, running process.Daemon, flags process.FlagDir, service *plan.Resource) {
	m := account{Reader: flags.Reader, process: running, flags: flags, files: ro.Files, label: c.in.Label,
		bypassed: ro.Foreign || ro.From.OwnUnits(), ownUnit: ro.From.OwnUnits()}
	a := &daemon.Account{Declared: m.declared, Running: m.running, Stock: m.stock,
		Protections: protections(ro.Service, ro.Of), Private: ro.node.Host.Private,
		Attribute: func(s setting.Setting) (daemon.Attribute, bool) { return settingAttribute(ro.Daemons, s) },
		Remedy: "To keep a setting, declare it in the mesos block: with its own argument, or in flags or env " +
			"of the masters or agents. Move lines of a unit and commands to a drop-in."}
	if ro.node == ro.Nodes[0] {
		c.access.Accounts = append(c.access.Accounts, a)
	}
	shell := func(text string) setting.List { return settings.Canonical(m.Of, setting.Shell(text)) }
	unit := func(text string) setting.List { return settings.Canonical(m.Of, setting.Unit(text)) }
	defaults := c.RoleDefaults(ro.Daemons, ro.node).File.Path
	for _, r := range ro.d.Resources() {
		switch spec := r.Spec.(type) {
		case linux.File:
			switch {
			case spec.Path == defaults, spec.Path == process.DefaultsPath:
				a.File(r, spec, shell)
			case spec.Path == process.ZooKeeperPath:
				r.Words.Explain = daemon.ExplainContent(explainEnsemble)
			case spec.Path == cluster.CredentialsPath:
				r.Words.Explain = explainCredentials(c.Cluster, spec)
			case spec.Path == cluster.CredentialPath:
				r.Words.Explain = explainCredential(ro.Daemons, spec)
			default:
				explainFile(c.Cluster, ro.Daemons, r, spec)
			}
		case process.FlagDir:
			if spec.Dir == flags.Dir {
				a.Directory(r, spec.Dir, m.inDirectory)
				explainFlags(ro.Daemons, r, &running)
			}
		case process.Unit:
			if spec.Service == ro.Service && m.ownUnit {
				a.File(r, spec.File("systemd"), unit)
			}
		}
	}
	if query, read, ok := m.presentRules(); ok {
		service.Asks = append(service.Asks, query)
		a.Named = read
	}
	a.Process(service, daemon.Start{Service: ro.Service, Find: findDaemon}, defaults)
}

// findDaemon finds a daemon below a start script, and the files of settings.Documents.
const findDaemon = `grep -qs '^\(lt-\)*mesos-' "/proc/$pid/comm" ||
  for child in $(cat "/proc/$pid/task/$pid/children"); do
    if grep -qs '^\(lt-\)*mesos-' "/proc/$child/comm"; then pid=$child; fi
  done
files=$(cat "/proc/${pid:-0}/cmdline" "/proc/${pid:-0}/environ" | tr '\0' '\n' |
  grep -iE '^(--|MESOS_)(acls|modules|(http_)?credentials)=(file://)?/' | sed 's/^[^=]*=//; s,^file://,,')`

func (m account) flagList(flags map[string]string) (out setting.List) {
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		out = append(out, settings.CanonicalFlag(m.Of, name, flags[name], true)...)
	}
	return out
}

func (m account) declared(inFiles setting.List) setting.List {
	// The command line has the values that the files compute.
	all := slices.Concat(m.flagList(m.Want), inFiles.Without(func(s setting.Setting) bool {
		return s.Name == "--zk" || s.Name == "--master"
	}))
	texts := map[string]string{}
	for _, x := range m.files {
		texts[x.File.Path] = string(x.File.Content) + x.File.Secret.Reveal()
	}
	all = append(all, settings.Documents(all, texts)...)
	if m.flags.Values.Has("?no-logger") {
		all = append(all, setting.Flag("logger", "false"))
	}
	defaults := slices.Concat(usual(), m.flagList(map[string]string{"hostname": m.Want["ip"], "cluster": m.label,
		"executor_registration_timeout": "5mins"}))
	return all.Imply(defaults.Contains)
}

// stock reports whether a setting is that of the packages, or an undeclared flag with its default.
func (m account) stock(s setting.Setting) bool {
	of := release.Env
	name, isFlag := strings.CutPrefix(s.Name, "--")
	if isFlag {
		of = m.Of
	}
	_, declared := m.Want[name]
	switch {
	case usual().Contains(s), s.Raw == "User=root", s.Raw == "Group=root", name == "quorum": // rollouts guard the quorum
		return true
	case name == "zk":
		return s.AnyValue || s.Raw == "--zk=zk://localhost:2181/mesos"
	}
	row := release.Flags().Flag(of, name, m.Version)
	value, hasDefault := row.DefaultAt(m.Version)
	return hasDefault && !declared && !s.AnyValue && value == s.Value
}

// inDirectory returns the files of the flag directory that mean something to the daemon. Only the
// declared ones are read.
func (m account) inDirectory(f plan.Facts) (out setting.List) {
	for _, sub := range append([]string{""}, slices.Sorted(maps.Keys(m.flags.Sub))...) {
		list, _ := steps.Listing{Path: path.Join(m.flags.Dir, sub)}.In(f)
		for _, e := range list.Entries {
			name := path.Join(sub, e.Name)
			if _, _, meant := m.Undeclared(m.flags.Dir, name); meant && e.Kind != steps.Dir && e.Name[0] != '.' {
				out = append(out, m.flagFile(name, f)...)
			}
		}
	}
	return out
}

func (m account) flagFile(name string, f plan.Facts) setting.List {
	if flag, isSwitch := strings.CutPrefix(name, "?"); isSwitch {
		return m.flagList(settings.Arguments([]string{"--" + flag}))
	}
	if flag, item, isItem := strings.Cut(name, "/"); isItem {
		text := "--" + flag + "=" + strings.TrimSuffix(item, "(*)")
		return setting.List{{Name: text, Text: text, AnyValue: true}, setting.Flag(flag, "")}
	}
	have, _ := process.FlagFile(path.Join(m.flags.Dir, name)).In(f)
	return settings.CanonicalFlag(m.Of, name, string(have.Content), have.Kind == steps.Regular && !have.Truncated)
}

// running returns the settings of the process, without those from files that stay in use.
func (m account) running(s daemon.Started, declared setting.List, f plan.Facts) setting.List {
	live, _ := m.process.ProcessIn(f)
	for _, name := range live.Env {
		if _, known := s.Env[name]; !known {
			s.Env[name] = unknownValue
		}
	}
	maps.Copy(s.Env, live.Mesos)
	live.Mesos = nil
	arguments, _ := settings.Running(live)
	found := m.flagList(arguments)
	stays := s.Mentioned(func(file string) bool {
		return !m.bypassed || !m.process.Foreign && daemon.IsDropIn(file)
	})
	for _, v := range s.Variables() {
		v.AnyValue = v.Value == unknownValue
		for _, x := range settings.Canonical(m.Of, setting.List{v}) {
			if !found.Has(x.Name) && (declared.Has(x.Name) || !stays(v)) {
				found = append(found, x)
			}
		}
	}
	if m.bypassed {
		found = append(found, settings.Canonical(m.Of, s.Commands(ownProgram))...)
	}
	// A file of the user's stays in use if the declared flag names it.
	replaced := found.Without(func(flag setting.Setting) bool {
		written := func(x process.NamedFile) bool { return strings.HasSuffix(flag.Value, x.File.Path) }
		return declared.Contains(flag) && !slices.ContainsFunc(m.files, written)
	})
	return append(found, settings.Documents(replaced, s.Files)...)
}

// unknownValue stands for the value of a variable of which only the name was read. No real one has it.
const unknownValue = "\x00"
