package source

import (
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/steps"
)

// Started is how a service that came without a package starts its program: from a prefix, or in a
// container.
type Started struct {
	Prefix     string
	Image      string
	Options    []string // of docker run, without those that the start wrapper passes
	Privileged bool

	Args []string          // of the program
	Env  map[string]string // that docker run sets
}

// Unit asks for the unit file of a service that came without a package.
func Unit(service string) steps.File {
	return steps.File{Path: "/etc/systemd/system/" + service + ".service", Content: 32 << 10}
}

var starts = lazy.Compile(`(?m)^ExecStart=[-@:+!]*(/\S+)`)

// StartedBy reads the command line of a running service; ok is false if that isn't one of its system's
// programs. A program in Java is started by a script, which only the unit names.
func StartedBy(f plan.Facts, service string) (s Started, ok bool) {
	at := slices.IndexFunc(systems, func(y system) bool { return slices.Contains(y.services, service) })
	process, _ := steps.Process{Service: service}.In(f)
	if at < 0 || len(process.Args) == 0 {
		return s, false
	}
	program := systems[at].has
	first, rest := process.Args[0], process.Args[1:]
	if path.Base(first) == "docker" {
		return systems[at].inContainer(rest)
	}
	text, _ := Unit(service).In(f)
	if m := starts.FindSubmatch(text.Content); m != nil && !program(first) {
		first, rest = string(m[1]), nil
	}
	if !program(first) || !path.IsAbs(first) {
		return s, false
	}
	s.Prefix, s.Args = path.Dir(path.Dir(first)), rest
	return s, true
}

// has reports whether a path is that of one of its programs.
func (y system) has(program string) bool { return slices.Contains(y.programs, path.Base(program)) }

// alone are the options of docker run without a value.
var alone = []string{"--detach", "-d", "--init", "--interactive", "-i", "--no-healthcheck", "--oom-kill-disable", "--privileged", "--publish-all", "-P", "--quiet", "-q", "--read-only", "--rm", "--sig-proxy", "--tty", "-t", "-it", "-ti"}

// inContainer reads the arguments of docker.
func (y system) inContainer(args []string) (s Started, ok bool) {
	at := slices.Index(args, "run")
	if at < 0 {
		return s, false
	}
	s.Env, ok = map[string]string{}, y.entrypoint
	var shared [][]string // the volumes
	for args = args[at+1:]; len(args) > 0 && strings.HasPrefix(args[0], "-"); {
		given := args[:1]
		name, value, joined := strings.Cut(args[0], "=")
		if !joined && !slices.Contains(alone, name) && len(args) > 1 {
			given, value = args[:2], args[1]
		}
		args = args[len(given):]
		switch variable, text, set := strings.Cut(value, "="); {
		case name == "--entrypoint":
			ok = y.has(value)
		case name == "--privileged":
			s.Privileged = true
		case (name == "--env" || name == "-e") && set:
			s.Env[variable] = text
		case name == "--env", name == "-e", name == "--log-driver", name == "--ulimit", ours[name]:
		case name == "--user" && y.entrypoint: // the account of the service
		case name == "--volume", name == "-v":
			shared = append(shared, given)
		default:
			s.Options = append(s.Options, given...)
		}
	}
	if len(args) == 0 {
		return s, false
	}
	s.Image, s.Args = args[0], args[1:]
	if len(s.Args) > 0 && y.has(s.Args[0]) {
		s.Args, ok = s.Args[1:], true
	}
	for _, v := range shared {
		if !y.passes(s, strings.TrimPrefix(strings.TrimPrefix(v[len(v)-1], "--volume="), "-v=")) {
			s.Options = append(s.Options, v...)
		}
	}
	return s, ok
}

// passes reports whether the start wrapper itself shares the directory of a volume with the host.
func (y system) passes(s Started, volume string) bool {
	from, _, _ := strings.Cut(volume, ":")
	if y.entrypoint {
		return slices.Contains([]string{"/etc/" + y.name, "/run/" + y.name, "/var/lib/" + y.name}, from)
	}
	if slices.Contains([]string{"/etc/mesos", "/etc/mesos-master", "/etc/mesos-slave", "/sys", "/var/run/docker.sock", "/var/run/mesos"}, from) {
		return true
	}
	return slices.ContainsFunc([]string{"work_dir", "log_dir", "docker_socket", "runtime_dir"}, func(flag string) bool {
		return slices.Contains(s.Args, "--"+flag+"="+from) || s.Env["MESOS_"+strings.ToUpper(flag)] == from
	})
}
