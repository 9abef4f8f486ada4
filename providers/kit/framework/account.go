package framework

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// relocated are the flags for files that clusterform keeps at its own paths.
var relocated = []string{"mesos_authentication_secret_file", "ssl_keystore_path", "ssl_keystore_password",
	"plugin_dir", "plugin_conf"}

// openFiles is the limit in clusterform's drop-in.
const openFiles = 16384

// account accounts for the settings of one instance, whose resources are complete.
func (f *Framework) account(i Instance, parts []*plan.Resource, service *plan.Resource) {
	a := &daemon.Account{
		Declared:    func(inFiles setting.List) setting.List { return f.declared(i, inFiles) },
		Running:     f.startedWith,
		Attribute:   f.attributeOf,
		Protections: f.protections(f.HasAuthenticator),
		Private:     i.Host.Private,
		Stock: func(s setting.Setting) bool {
			limit, err := strconv.Atoi(s.Value)
			return s.Name == "LimitNOFILE" && err == nil && limit <= openFiles || s.Raw == "--mesos_user=root" ||
				s.Name == "--"+backupFlag && strings.HasPrefix(s.Value, f.backupPrefix())
		},
		Remedy: "To keep a setting, declare it in the " + f.Name + " block: with its own argument, or in flags, " +
			"java_options or env. Move lines of a unit to a drop-in named override.conf.",
	}
	f.access.Accounts = []*daemon.Account{a}
	readers := map[string]func(string) setting.List{f.EnvironmentPath(): setting.EnvironmentFile,
		f.SecretsPath(): setting.EnvironmentFile, f.UnitPath(): setting.Unit, f.DropInPath(): setting.Unit}
	if f.directory() {
		readers[f.EnvironmentPath()] = setting.Shell
	}
	for _, r := range parts {
		switch spec := r.Spec.(type) {
		case linux.File:
			if read := readers[spec.Path]; read != nil {
				a.File(r, spec, func(text string) setting.List { return f.canonical(read(text)) })
			} else if path.Dir(spec.Path) == f.Directory {
				name := strings.TrimPrefix(path.Base(spec.Path), "?")
				a.Value(r, spec.Path, func(text string) setting.Setting { return f.flagSetting(name, text) })
			}
		case linux.Directory:
			if spec.Path == f.Directory {
				r.Asks = append(r.Asks, steps.Listing{Path: f.Directory})
				a.Directory(r, f.Directory, f.flagFilesIn)
			}
		}
	}
	service.Asks = append(service.Asks, steps.Process{Service: f.Name})
	a.Process(service, daemon.Start{Service: f.Name}, f.EnvironmentPath())
}

// declared returns the declared settings of an instance.
func (f *Framework) declared(i Instance, inFiles setting.List) setting.List {
	filtered := setting.Variable(logVariable, f.logOptions())
	all := append(setting.List{filtered}, inFiles...)
	all = append(all, f.flagSetting("hostname", i.hostname))
	for name, flag := range f.of(i) {
		all = append(all, f.flagSetting(name, flag.Value))
	}
	defaults := setting.List{f.flagSetting("hostname", i.address), f.flagSetting("mesos_user", "root"),
		setting.Variable(libraryVariable, Library), setting.Variable("JDK_JAVA_OPTIONS", JDKOptions), filtered}
	return all.Imply(func(s setting.Setting) bool { return f.implied[s.Name] || defaults.Contains(s) })
}

// impliedBy says of the settings with a default whether the block leaves them at it.
func impliedBy(b *Block) map[string]bool {
	return map[string]bool{setting.Heap: !b.Heap.Set, "--http_port": !b.HTTPPort.Set,
		"--zk": !b.ZooKeeper.Set && !b.ZKPath.Set}
}

// flagSetting returns a flag in the form that all its spellings share.
func (s *Software) flagSetting(name, value string) setting.Setting {
	name = s.common(name)
	flag := setting.Flag(name, value)
	flag.Value = cmp.Or(value, "true")
	flag.AnyValue = slices.Contains(relocated, name)
	if name == "master" {
		flag = settings.Address(flag)
	}
	if m := ensembleURL.FindStringSubmatch(value); name == "zk" && m != nil { // another ensemble has other apps
		flag.Value = m[1] + strings.Join(providers.SortedSet(strings.Split(m[2], ",")), ",") + m[3]
		flag.Text = "--zk=zk://" + m[2] + m[3]
		flag.AnyValue = (m[2] == "localhost:2181" || m[2] == "127.0.0.1:2181") && m[1]+m[3] == "/"+s.Name
	}
	return flag
}

// ensembleURL matches the login, the servers and the path of an address in ZooKeeper.
var ensembleURL = lazy.Compile(`^zk://(.*@)?([^/]*)(.*)$`)

// canonical replaces the variables that set flags by these.
func (s *Software) canonical(list setting.List) setting.List {
	return providers.Map(list, func(v setting.Setting) setting.Setting {
		name, isFlag := strings.CutPrefix(v.Name, s.prefix())
		for flag, variable := range PasswordVariables {
			if v.Name == variable {
				name, isFlag = flag, true
			}
		}
		if !isFlag || strings.HasPrefix(name, "APP_") {
			return settings.Libprocess(v)
		}
		flag := s.flagSetting(strings.ToLower(name), v.Value)
		flag.Text = v.Text
		flag.AnyValue = flag.AnyValue || v.AnyValue
		return flag
	})
}

// flagFilesIn returns the flags of the directory with a file for each. The process has their values.
func (f *Framework) flagFilesIn(facts plan.Facts) (out setting.List) {
	list, _ := steps.Listing{Path: f.Directory}.In(facts)
	for _, e := range list.Entries {
		flag := f.flagSetting(strings.TrimPrefix(e.Name, "?"), "")
		flag.AnyValue = true
		out = append(out, flag)
	}
	return out
}

// startedWith returns the settings of the process, without those from files that stay in use.
func (f *Framework) startedWith(s daemon.Started, declared setting.List, facts plan.Facts) setting.List {
	args := ownArguments(s.Args)
	container, _ := source.StartedBy(facts, f.Name)
	if container.Image != "" {
		maps.Copy(s.Env, container.Env)
		args = container.Args
	}
	mentioned := s.Mentioned(func(path string) bool {
		return daemon.IsDropIn(path) || !f.bare() && path != f.EnvironmentPath()
	})
	found := f.canonical(s.Variables().Without(func(v setting.Setting) bool {
		return mentioned(v) && v.Kind == setting.OfEnv && !declared.Has(f.canonical(setting.List{v})[0].Name)
	}))
	options, _, isJava := setting.JavaCommand(s.Args)
	if sys, _ := (steps.System{}).In(facts); isJava && !options.Has(setting.Heap) {
		found = append(found, setting.DefaultHeap(options, sys.MemTotal))
	}
	given := Running{Flags: map[string]string{}}
	given.arguments(args)
	if f.bare() || f.directory() { // otherwise the command line stays
		for _, name := range slices.Sorted(maps.Keys(given.Flags)) {
			found = append(found, f.flagSetting(name, given.Flags[name]))
		}
	}
	if f.bare() {
		own := regexp.MustCompile(`bin/` + f.Name + `(\s|$)|\bjava |docker run`)
		found = slices.Concat(found, options.Without(isScripted).Without(found.Contains), s.Commands(own))
	}
	if user := s.Env["USER"]; user != "" && !found.Has("--mesos_user") && given.Flags["mesos_user"] == "" {
		flag := f.flagSetting("mesos_user", user)
		flag.Text = "the default " + flag.Text
		found = append(found, flag)
	}
	return append(found, f.overriddenLimit(s)...)
}

// isScripted reports whether the start script of the software adds an option by itself.
func isScripted(s setting.Setting) bool { return s.Name == "-Duser.dir" }

// overriddenLimit returns the limit of open files from the units that systemd reads before clusterform's
// drop-in.
func (f *Framework) overriddenLimit(s daemon.Started) (out setting.List) {
	for _, file := range slices.Sorted(maps.Keys(s.Units)) {
		limit, set := setting.Unit(s.Units[file]).Last("LimitNOFILE")
		switch {
		case !set:
		case f.directory(), daemon.IsDropIn(file) && path.Base(file) > path.Base(f.DropInPath()):
			return nil
		default:
			limit.Place = file
			out = append(out, limit)
		}
	}
	return out
}
