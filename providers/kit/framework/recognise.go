package framework

import (
	"cmp"
	"maps"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"

	version "github.com/hashicorp/go-version"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/survey"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/providers/zookeeper"
	"github.com/clusterform/clusterform/steps"
)

// Recognise finds the software by the settings of hosts on which its service runs. own makes the
// arguments that only its block has.
func (s *Software) Recognise(own func(r *Running, b *providers.Body, at string)) *providers.Recognise {
	return &providers.Recognise{
		Ask:  s.asks,
		Find: func(v *providers.Survey) []providers.Found { return s.found(v, own) },
	}
}

func (s *Software) asks(v *providers.Survey, host string) []plan.Query {
	f := v.Facts[host]
	qs := append(s.asksVersion(), steps.Service{Name: s.Name}, pastFile(s.SecretsPath()), pastFile(s.DropInPath()))
	qs = append(qs, steps.System{})
	for _, p := range s.variableFiles(f) {
		qs = append(qs, pastFile(p))
	}
	if s.Directory != "" {
		list, _ := steps.Listing{Path: s.Directory}.In(f)
		qs = append(qs, steps.Listing{Path: s.Directory})
		for _, e := range list.Entries {
			qs = append(qs, pastFile(path.Join(s.Directory, e.Name)))
		}
	}
	if p, _ := (steps.Process{Service: s.Name}).In(f); p.PID != 0 {
		qs = append(qs, survey.Environment(p.PID))
	}
	if r := s.reads(host, f); r != nil && s.runs(f) == "" {
		qs = append(qs, r.said(v))
	}
	return qs
}

func content(f plan.Facts, p string) string {
	have, _ := pastFile(p).In(f)
	return string(have.Content)
}

// Running is an instance that was found, with its settings. Those that become arguments are
// taken out one by one.
type Running struct {
	Host    string
	Version *version.Version
	// Flags have Marathon's names where the software has others. A switch of Marathon that is on
	// has no value.
	Flags map[string]string
	Env   map[string]string

	of *Software
	// fixed says that its service passes flags on the command line, where they override declared ones.
	fixed bool
	// options are those for Java that the block must have, in addition to the ones in JAVA_OPTS.
	options setting.List
}

// Take returns a setting and removes it.
func Take(m map[string]string, name string) string {
	v := m[name]
	delete(m, name)
	return v
}

var (
	unitVariable = lazy.Compile(`(?m)^Environment="?([A-Za-z_]+)=(.*?)"?$`)
	unitFile     = lazy.Compile(`(?m)^EnvironmentFile=-?(/\S+)$`)
)

// variableFiles are the files with the variables of the service, in the order in which they are
// read.
func (s *Software) variableFiles(f plan.Facts) []string {
	out := []string{s.EnvironmentPath()}
	for _, p := range []string{s.UnitPath(), s.DropInPath()} {
		for _, m := range unitFile.FindAllStringSubmatch(content(f, p), -1) {
			if !slices.Contains(out, m[1]) {
				out = append(out, m[1])
			}
		}
	}
	return out
}

// reads returns the instance on a host, nil for none.
func (s *Software) reads(host string, f plan.Facts) *Running {
	if service, _ := (steps.Service{Name: s.Name}).In(f); !service.Running() {
		return nil
	}
	r := &Running{Host: host, Flags: map[string]string{}, Env: map[string]string{}, of: s}
	for _, p := range []string{s.UnitPath(), s.DropInPath()} {
		for _, m := range unitVariable.FindAllStringSubmatch(content(f, p), -1) {
			r.Env[m[1]] = m[2]
		}
	}
	for _, p := range append(s.variableFiles(f), s.SecretsPath()) {
		maps.Copy(r.Env, linux.Assignments(content(f, p), func(p string) string { return content(f, p) }))
	}
	for _, v := range setting.EnvironmentFile(content(f, s.EnvironmentPath())).Of(setting.OfEnv) {
		r.Env[v.Name] = cmp.Or(r.Env[v.Name], v.Value) // systemd takes lines that no shell does
	}
	process, _ := steps.Process{Service: s.Name}.In(f)
	started, _ := source.StartedBy(f, s.Name)
	if started.Image == "" {
		started.Env, started.Args = s.running(f, process, r.Env), ownArguments(process.Args)
		r.fixed = slices.ContainsFunc(started.Args, func(a string) bool { return strings.HasPrefix(a, "--") })
	}
	maps.Copy(r.Env, started.Env)
	if s.Directory != "" {
		list, _ := steps.Listing{Path: s.Directory}.In(f)
		for _, e := range list.Entries {
			r.Flags[strings.TrimPrefix(e.Name, "?")] = strings.TrimSpace(content(f, path.Join(s.Directory, e.Name)))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.Env)) {
		if flag, is := strings.CutPrefix(name, s.prefix()); is && !strings.HasPrefix(flag, "APP_") {
			r.Flags[s.common(strings.ToLower(flag))] = Take(r.Env, name)
		}
	}
	for flag, variable := range PasswordVariables {
		if v := Take(r.Env, variable); v != "" {
			r.Flags[flag] = v
		}
	}
	r.arguments(started.Args)
	if started.Image == "" {
		r.defaults(f, process)
	}
	return r
}

// defaults adds the settings that the process has from elsewhere, and that the defaults of the block would
// replace: the user of tasks and the heap. Without a package, clusterform also replaces the command line.
func (r *Running) defaults(f plan.Facts, p steps.ProcessFact) {
	if user := survey.Variables(f, p.PID)["USER"]; user != "" && r.Flags["mesos_user"] == "" {
		r.Flags["mesos_user"] = user
	}
	options, _, isJava := setting.JavaCommand(p.Args)
	if sys, _ := (steps.System{}).In(f); isJava && !options.Has(setting.Heap) {
		options = append(options, setting.DefaultHeap(options, sys.MemTotal))
	}
	pkg, _ := steps.Package{Name: r.of.Name}.In(f)
	keepsCommand := pkg.Version != "" || strings.HasPrefix(content(f, r.of.UnitPath()), made)
	r.options = options.Without(func(s setting.Setting) bool {
		return isScripted(s) || keepsCommand && s.Name != setting.Heap
	})
}

// running returns the variables of the process that are settings, whatever set them. Settings in files
// that it wasn't started with are removed from those.
func (s *Software) running(f plan.Facts, p steps.ProcessFact, inFiles map[string]string) map[string]string {
	variables := survey.Variables(f, p.PID)
	isFlag := func(name, _ string) bool { return strings.HasPrefix(name, s.prefix()) }
	if len(variables) > 0 {
		maps.DeleteFunc(inFiles, isFlag)
	}
	maps.DeleteFunc(variables, func(name, _ string) bool {
		_, written := inFiles[name]
		return !written && !isFlag(name, "") && name != "JAVA_OPTS" && name != "LIBPROCESS_IP"
	})
	return variables
}

// ownArguments are the words of a command line that are for the software, and not for Java.
func ownArguments(args []string) []string {
	if len(args) == 0 || path.Base(args[0]) != "java" {
		return args[min(1, len(args)):]
	}
	main := slices.IndexFunc(args, func(a string) bool { return a == "-jar" || strings.HasSuffix(a, ".Main") })
	if main < 0 {
		return nil
	}
	return args[main+1:]
}

// arguments reads the flags of a command line: --name value, --name=value or a switch.
func (r *Running) arguments(args []string) {
	last := ""
	for _, word := range args {
		if flag, is := strings.CutPrefix(word, "--"); is {
			name, value, _ := strings.Cut(flag, "=")
			r.Flags[name], last = value, name
		} else if last != "" {
			r.Flags[last], last = word, ""
		}
	}
}

// common is Marathon's name of a flag.
func (s *Software) common(flag string) string {
	for name, own := range s.Names {
		if own == flag {
			return name
		}
	}
	return flag
}

// Address is where the instance listens.
func (r *Running) Address(s *providers.Survey) string {
	ip, _, _ := s.IPv4(s.Hosts[r.Host].Address)
	return net.JoinHostPort(cmp.Or(r.Env["LIBPROCESS_IP"], ip), cmp.Or(r.Flags["http_port"], strconv.Itoa(r.of.Port)))
}

// said asks an instance for its version.
func (r *Running) said(s *providers.Survey) steps.HTTP {
	return steps.HTTP{URL: "http://" + r.Address(s) + r.of.Info}
}

// On returns the instance on a host, nil for none.
func (s *Software) On(v *providers.Survey, host string) *Running {
	f := v.Facts[host]
	r := s.reads(host, f)
	if r == nil {
		return nil
	}
	own, _ := r.said(v).Decode[struct{ Version string }](f) // without a version, it is none that can be declared
	var err error
	if r.Version, err = version.NewVersion(linux.UpstreamVersion(cmp.Or(s.runs(f), own.Version))); err != nil {
		return nil
	}
	return r
}

// First returns the instance on a host if it is on the first host of those that keep their state in
// one place.
func (s *Software) First(v *providers.Survey, host string) (*Running, bool) {
	r := s.On(v, host)
	if r == nil {
		return nil, false
	}
	for other := range v.Facts {
		if o := s.On(v, other); o != nil && other < host && o.Flags["zk"] == r.Flags["zk"] {
			return nil, false
		}
	}
	return r, true
}

func (s *Software) found(v *providers.Survey, own func(*Running, *providers.Body, string)) []providers.Found {
	by := map[string][]*Running{} // by where they keep their state
	for _, host := range slices.Sorted(maps.Keys(v.Facts)) {
		if r := s.On(v, host); r != nil {
			by[r.Flags["zk"]] = append(by[r.Flags["zk"]], r)
		} else if s.reads(host, v.Facts[host]) != nil {
			v.Omit(nil, s.Title+" on "+host+" with its "+s.Keeps, "neither a package nor its API tells its version")
		}
	}
	var out []providers.Found
	for i, zk := range slices.Sorted(maps.Keys(by)) {
		label := "main"
		if i > 0 {
			label += strconv.Itoa(i + 1)
		}
		out = append(out, s.block(v, by[zk], label, own))
	}
	return out
}

func (s *Software) block(v *providers.Survey, all []*Running, label string, own func(*Running, *providers.Body, string)) providers.Found {
	out := providers.Found{Labels: []string{label}}
	b, r := &out.Body, all[0]
	at := r.Host + ":" + s.EnvironmentPath()
	var hosts []string
	names, addresses := map[string]string{}, map[string]string{}
	for _, o := range all {
		hosts = append(hosts, o.Host)
		address := v.Hosts[o.Host].Address
		if ip := o.Env["LIBPROCESS_IP"]; ip != "" {
			if own, _, _ := v.IPv4(address); own != ip {
				addresses[o.Host], address = ip, ip
			}
		}
		if name := o.Flags["hostname"]; name != "" && name != address {
			names[o.Host] = name
		}
	}
	b.Set("hosts", providers.HostsNamed(hosts), "")
	b.SetText("version", r.Version.Original(), "")
	if from := source.RecognisedOn(v, s.Name, r.Host); from != "" {
		b.Set("source", providers.RefTo(from), "")
	}
	r.masters(v, b, at)
	b.SetMap("addresses", addresses, at)
	b.SetMap("hostnames", names, at)
	delete(r.Flags, "hostname")
	delete(r.Flags, "mesos_authentication")
	providers.SchemaOf(s.Block).Adopt(b, r.Flags, func(string) string { return at })
	principal := Take(r.Flags, "mesos_authentication_principal")
	if Take(r.Flags, "mesos_authentication_secret_file") != "" {
		b.SetText("credential", principal, at)
	} else if principal != s.Name {
		b.Set("principal", cty.StringVal(principal), at)
	}
	if n, err := strconv.ParseInt(Take(r.Flags, "http_port"), 10, 64); err == nil && int(n) != s.Port {
		b.Set("http_port", cty.NumberIntVal(n), at)
	}
	r.java(b, at)
	if own != nil {
		own(r, b, at)
	}
	for _, part := range []struct{ what, flags string }{
		{"HTTPS (the tls block)", "ssl_keystore_path ssl_keystore_password https_port disable_http"},
		{"Plugins (the plugins block)", "plugin_dir plugin_conf"},
	} {
		had := false
		for name := range strings.FieldsSeq(part.flags) {
			had = Take(r.Flags, name) != "" || had
		}
		if had {
			out.Notes = append(out.Notes, part.what+" must be declared by hand: adopt doesn't recognise where its files come from.")
		}
	}
	if r.fixed {
		out.Notes = append(out.Notes, "Its service passes flags on the command line, which override this block. "+
			"Remove them from the unit or start script before you apply a change here.")
	}
	r.rest(b, at)
	out.Handle = r.Host
	return out
}

// masters are the arguments that say where Marathon registers and keeps its apps.
func (r *Running) masters(s *providers.Survey, b *providers.Body, at string) {
	master, zk := Take(r.Flags, "master"), Take(r.Flags, "zk")
	i := slices.IndexFunc(s.Found("mesos"), func(f providers.Found) bool {
		h, ok := f.Handle.(*survey.Handle)
		return ok && h.Masters == master
	})
	switch {
	case i >= 0:
		b.Set("mesos", providers.RefTo(s.Found("mesos")[i].Address()), "")
	case strings.Contains(master, "@"):
		b.Set("master", cty.StringVal(master).Mark(providers.SensitiveMark), at)
	default:
		b.SetText("master", master, at)
	}
	ensemble := func(url string) string {
		servers, _, _ := strings.Cut(strings.TrimPrefix(url, "zk://"), "/")
		return servers
	}
	if ensemble(master) != ensemble(zk) {
		for _, z := range s.Found("zookeeper") {
			if h, ok := z.Handle.(*zookeeper.Handle); ok && h.Connect == ensemble(zk) {
				b.Set("zookeeper", providers.RefTo(z.Address()), "")
			}
		}
	}
	if below := strings.TrimPrefix(strings.TrimPrefix(zk, "zk://"), ensemble(zk)); below != "/"+r.of.Name {
		b.SetText("zk_path", below, at)
	}
}

// java are the arguments for the options of Java.
func (r *Running) java(b *providers.Body, at string) {
	given := setting.Assigned("JAVA_OPTS", Take(r.Env, "JAVA_OPTS"))
	var more []string
	for _, s := range slices.Concat(given, r.options.Without(given.Contains)) {
		if s.Name != setting.Heap {
			more = append(more, s.Raw)
		} else if megabytes, err := strconv.ParseFloat(s.Value, 64); err == nil {
			b.SetText("heap", providers.Megabytes(megabytes), at)
		}
	}
	b.SetList("java_options", more, at)
}

// rest are the arguments flags and environment.
func (r *Running) rest(b *providers.Body, at string) {
	if r.Flags["mesos_user"] == "root" {
		delete(r.Flags, "mesos_user") // the block's own default
	}
	if strings.HasPrefix(r.Flags[backupFlag], r.of.backupPrefix()) {
		delete(r.Flags, backupFlag)
	}
	values, secrets := map[string]string{}, map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(r.Flags)) {
		v := r.Flags[name]
		row, is := r.of.Table().Lookup(r.of.Component, r.of.flag(name), r.Version)
		if off, no := strings.CutPrefix(name, "disable_"); no && !is.Accepted() {
			name, v = off, "false"
		} else if row.Type == release.Bool {
			v = cmp.Or(v, "true")
		}
		values[r.of.flag(name)], secrets[r.of.flag(name)] = v, row.Secret
	}
	b.SetSecrets("flags", values, at, func(name, _ string) bool { return secrets[name] })
	if strings.Contains(r.Env[logVariable], logFilterFile) {
		delete(r.Env, logVariable)
	}
	for name, usual := range map[string]string{libraryVariable: Library, "JDK_JAVA_OPTIONS": JDKOptions} {
		if r.Env[name] == usual {
			delete(r.Env, name)
		}
	}
	delete(r.Env, "LIBPROCESS_IP")
	maps.DeleteFunc(r.Env, func(name, _ string) bool { return strings.HasPrefix(name, "LIBPROCESS_SSL_") }) // those of the mesos block
	b.SetMap("env", r.Env, at)
}
