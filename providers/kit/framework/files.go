package framework

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/source"
)

// Up to 1.4 the start script of Marathon makes flags of the files in a directory, and sources
// the environment file as shell. From 1.5 on, and for Metronome, there is only the environment
// file, which systemd reads (bin/marathon-framework; project/NativePackagerSettings.scala).

// Library is libmesos, as the packages of Mesos have it.
const Library = source.UsualLibrary

// JDKOptions is the value of JDK_JAVA_OPTIONS, which Java 8 ignores. Marathon needs it to start
// with Java 17.
const JDKOptions = "--add-opens=java.base/java.lang=ALL-UNNAMED"

// directory reports whether each flag is a file in a directory, as in old versions.
func (f *Framework) directory() bool {
	return f.Directory != "" && f.Version.Core().LessThan(f.DirectoryUntil)
}

// user returns the account that runs the program.
func (f *Framework) user() string {
	if f.directory() {
		return "root"
	}
	return f.Name
}

// authenticate switches authentication on where there is a flag for that.
func (f *Framework) authenticate() {
	const name = "mesos_authentication"
	if row, _ := f.Table().Lookup(f.Component, f.flag(name), f.Version); row.In(f.Version) {
		f.turn(f.Flags, name, true, f.Version)
	}
}

// of returns the flags of one instance, without its hostname.
func (f *Framework) of(i Instance) Flags {
	out := maps.Clone(f.Flags)
	if s := f.stores[i.Host.Name]; s != nil {
		at := f.runStore()
		if f.directory() {
			at = s.Path // the program runs as root and can read the original
		}
		out.Set("ssl_keystore_path", at)
	}
	for _, name := range f.binds(i) {
		out.Set(name, i.ip)
	}
	return out
}

var variableName = lazy.Compile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// written has the variables that the block writes itself, with what to use instead.
var written = map[string]string{"JAVA_OPTS": "heap and java_options", "MESOSPHERE_HTTP_CREDENTIALS": "the login block", "MESOSPHERE_KEYSTORE_PATH": "the tls block", "MESOSPHERE_KEYSTORE_PASS": "the tls block"}

func (s *Software) environment(given providers.Attr[map[string]string]) (map[string]string, diag.List) {
	var ds diag.List
	for _, k := range slices.Sorted(maps.Keys(given.V)) {
		switch at := given.Item(k); {
		case !variableName.MatchString(k):
			ds = append(ds, diag.Errorf(at, "Invalid variable name", "Invalid variable name %q: use only letters, digits and underscores.", k)...)
		case strings.ContainsAny(given.V[k], "\n\r\x00"):
			ds = append(ds, diag.Errorf(at, "Invalid variable value", "The value of %s must be one line.", k)...)
		case strings.HasPrefix(k, s.prefix()) && !strings.HasPrefix(k, s.prefix()+"APP_"):
			ds = append(ds, diag.Errorf(at, "Flag in the environment", "%s sets a flag of %s. Write it in flags, where it is checked: %s.", k, s.Title, strings.ToLower(strings.TrimPrefix(k, s.prefix())))...)
		case written[k] != "":
			ds = append(ds, diag.Errorf(at, "Variable is set elsewhere", "%s is set by %s. Set it there.", k, written[k])...)
		}
	}
	return given.V, ds
}

// escaped means the same to systemd and to a shell within double quotes.
var escaped = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "`", "\\`")

func assignment(name, value string) string {
	if value == "" {
		return name + "=\n" // a bare switch
	}
	return name + `="` + escaped.Replace(value) + "\"\n"
}

// own returns the variables that differ between hosts. Unless flags are files, these variables
// are in the unit's drop-in, so that the environment file is the same on all hosts and a plan
// shows its changes once.
func (i Instance) own() map[string]string {
	if i.ip == "" {
		return nil
	}
	return map[string]string{"LIBPROCESS_IP": i.ip} // a host's own name often leads to a loopback address
}

// common returns the lines for the variables that aren't flags.
func (f *Framework) common(i Instance, lib library) string {
	heap := fmt.Sprintf("-Xmx%dm", max(64, int64(f.heap)>>20))
	all := lib.variables()
	all["JAVA_OPTS"] = strings.Join(append([]string{heap}, f.java...), " ")
	if f.directory() {
		maps.Copy(all, i.own())
	} else {
		all["JDK_JAVA_OPTIONS"] = JDKOptions
	}
	if f.Mesos != nil {
		tls, _ := f.Mesos.TLS(f.tlsDir(), f.user())
		maps.Copy(all, tls)
	}
	maps.Copy(all, f.variables)
	var b strings.Builder
	for _, k := range slices.Sorted(maps.Keys(all)) {
		b.WriteString(assignment(k, all[k]))
	}
	return b.String()
}

const made = "# Made by clusterform.\n"

// File is something that the program reads when it starts.
type File struct {
	sub string // of its resource's address
	linux.File
}

// Files are the settings of one instance.
func (f *Framework) Files(i Instance) []File {
	all, lib := f.of(i), f.library(i.Host.Name)
	if f.directory() {
		return f.flagFiles(i, all, lib)
	}
	plain, hidden := made+f.common(i, lib), made
	secrets := false
	for _, name := range slices.Sorted(maps.Keys(all)) {
		line := assignment(f.variable(name), all[name].Value)
		if all[name].Secret {
			hidden, secrets = hidden+line, true
		} else {
			plain += line
		}
	}
	closed := readable(f.SecretsPath(), hidden, secrets)
	closed.Parents = true
	out := []File{
		{"environment", readable(f.EnvironmentPath(), plain, false)},
		{"secrets", closed},
		{"unit", linux.File{Path: f.DropInPath(), Content: []byte(f.dropIn(i)), Mode: 0o644, Parents: true}},
	}
	if f.contained() {
		out = append(out, File{"start", f.startScript(i)})
	}
	return out
}

// readable is a text file that only root may read where it has secrets.
func readable(path, text string, secrets bool) linux.File {
	if secrets {
		return linux.File{Path: path, Secret: secret.New(text), Mode: 0o600}
	}
	return linux.File{Path: path, Content: []byte(text), Mode: 0o644}
}

// PasswordVariables has the variables for flags with passwords, by flag.
var PasswordVariables = map[string]string{"http_credentials": "MESOSPHERE_HTTP_CREDENTIALS", "ssl_keystore_password": "MESOSPHERE_KEYSTORE_PASS"}

// PasswordPath is the file that has the password of the API.
func (f *Framework) PasswordPath() string {
	if f.directory() {
		return f.EnvironmentPath()
	}
	return f.SecretsPath()
}

// flagFiles returns the files of versions that read flags from a directory. Their start scripts
// pass the flags as arguments, which everybody on the host can see, so passwords are passed in
// variables.
func (f *Framework) flagFiles(i Instance, all Flags, lib library) []File {
	env, secrets := made+f.common(i, lib), false
	all.Set("hostname", i.hostname)
	var out []File
	for _, name := range slices.Sorted(maps.Keys(all)) {
		fl := all[name]
		if variable := PasswordVariables[name]; variable != "" {
			env, secrets = env+assignment(variable, fl.Value), true
			continue
		}
		x := linux.File{Path: path.Join(f.Directory, name), Content: []byte(fl.Value + "\n"), Parents: true}
		switch {
		case fl.Value == "":
			x.Path, x.Content = path.Join(f.Directory, "?"+name), nil
		case fl.Secret:
			x.Content, x.Secret = nil, secret.New(fl.Value+"\n")
		}
		out = append(out, File{fmt.Sprintf("flag[%q]", name), x})
	}
	return append(out, File{"environment", readable(f.EnvironmentPath(), env, secrets)})
}
