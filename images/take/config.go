package take

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// Config is the word in with that keeps the configuration of the stage.
const Config = "config"

// Start is what a configuration refers to.
type Start struct {
	// Programs are those that start the app. Names that the stage lacks are skipped.
	Programs []string
	// Paths are taken whole if they exist, as Docker fills a new volume from its directory.
	Paths   []string
	Workdir string
	// Words are those of its command lines and variables, which may name programs and files.
	Words []string
	// Scripts are the programs that the image itself starts. Those that the step takes bring their interpreters.
	Scripts []string
	Zone    string // the variable TZ
}

// KeepsConfig reports whether the image gets the configuration of the stage.
func (r *Request) KeepsConfig() bool { return slices.Contains(r.With.List, Config) }

// MakesTmp reports whether the step adds /tmp. Most programs expect it.
func (r *Request) MakesTmp() bool {
	runs := len(r.Programs.List) > 0 || r.KeepsConfig()
	return slices.Contains(r.With.List, "tmp") || runs && !matches(r.Exclude.List, "/tmp")
}

// Completed returns the request with its defaults, and with what the kept configuration needs.
func (r *Request) Completed(start Start) *Request {
	out := *r
	out.start = start
	if r.MakesTmp() {
		out.With.List = appendOnce(slices.Clip(r.With.List), "tmp")
	}
	return &out
}

// config takes what the configuration of the stage refers to.
func (s *selection) config(c cause) {
	start := s.request.start
	c.rank, c.optional = named, false
	for _, name := range start.Programs {
		name = start.locate(name)
		if file := s.which(name); file != "" && s.find(file) != nil {
			s.program(name, c, 0)
		}
	}
	// The target's own accounts stay.
	c.rank, c.optional = data, true
	for _, file := range append([]string{"/etc/passwd", "/etc/group"}, start.Paths...) {
		s.add(file, c)
	}
	dirs := []string{start.Workdir}
	user, _, _ := strings.Cut(cmp.Or(s.user, "root"), ":")
	if account := record(s.text("/etc/passwd"), user); len(account) > 5 {
		dirs = append(dirs, account[5])
	}
	for _, dir := range dirs {
		if n := s.reach(dir, c); n != nil && n != s.root {
			s.mark(n, c)
		}
	}
}

// locate makes the path of a program absolute. A name stays as it is.
func (s Start) locate(name string) string {
	if strings.Contains(name, "/") && !path.IsAbs(name) {
		return path.Join("/", s.Workdir, name)
	}
	return name
}

// startedScripts takes the interpreters that the image lacks for the taken scripts that it starts.
func (s *selection) startedScripts() {
	for _, name := range s.request.start.Scripts {
		dirs := s.layer.Path
		n := s.find(s.which(s.request.start.locate(name)))
		c, isTaken := s.taken[n]
		if !isTaken || !n.Mode.IsRegular() || n.object() != nil {
			s.layer.Path = dirs
			continue
		}
		for _, program := range s.interpreters(n) {
			file := s.which(program)
			if file != "" && s.find(file) != nil && s.target.find(file) == nil && !s.excluded(file) {
				s.program(program, c.because(linked, "interpreter of %s", n.path), 1)
			}
		}
	}
}

// localZones takes the time zones for an image that sets TZ.
func (s *selection) localZones() {
	if strings.Contains(s.request.start.Zone, "/") && s.find(zoneFiles) != nil {
		s.extra(extras[slices.IndexFunc(extras, func(e extra) bool { return e.name == "timezones" })])
	}
}
