//go:build linux

package start

import (
	"bytes"
	"strconv"
	"syscall"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// render renders all templates, or ends the program. It reads everything and
// tells all that is missing before it writes anything.
func (p Parts) render(spec rules.Spec) {
	status := 0
	var due []rules.Template
	var rendered [][]byte
	for _, t := range spec.Templates {
		in := "template \"" + t.Name + "\": "
		if isMounted(t.Target) {
			say(in + t.Target + " is mounted, and stays as it is")
			continue
		}
		text, err := read(t.Source)
		if err != 0 {
			say(in + "cannot read " + t.Source + ": " + err.Error())
			status = rules.StatusUnreadable
			continue
		}
		fill := rules.Template.Fill
		if t.Syntax == rules.Go {
			fill = p.FillGo
		}
		text, failure := fill(t, text, rules.Container{Lookup: variable, Read: readValue})
		if due, rendered = append(due, t), append(rendered, text); failure != nil {
			say(in + failure.Text)
			if status != rules.StatusUnreadable {
				status = failure.Status
			}
		}
	}
	if status != 0 {
		fail(status, "the app was not started")
	}
	for i, t := range due {
		if problem := place(t, rendered[i]); problem != "" {
			fail(rules.StatusUnwritable, "template \""+t.Name+"\": "+problem)
		}
	}
}

// place writes a rendered file, or says why it can't.
func place(t rules.Template, content []byte) (problem string) {
	own, notGiven := owner{-1, -1}, "cannot give "+t.Target+" to "+t.Owner
	if t.Owner != "" {
		if own, problem = lookUp(t.Owner); problem != "" {
			return notGiven + ": " + problem
		}
	}
	switch path, err := write(t.Target, content, t.ModeFor(syscall.Geteuid()), own); err {
	case 0:
		return ""
	case errOwner:
		return notGiven + ". The container runs as user " + strconv.Itoa(syscall.Geteuid()) +
			", and only root can give files away: start it as root, or remove owner from the template"
	default:
		return "cannot write " + t.Target + ": " + path + ": " + err.Error() + advice(path, err)
	}
}

// isMounted reports whether the operator has mounted a file, alone or in a read-only volume. A writable volume may
// have what an earlier start has rendered.
func isMounted(file string) bool {
	const writing = 2
	own := mountOf(file, syscall.O_NOFOLLOW)
	if own == "" {
		return false
	}
	dir := parent(file) + "/"
	return own != mountOf(dir, 0) || own != mountOf("/", 0) && syscall.Access(dir, writing) == syscall.EROFS
}

// mountOf returns the id of the mount that has a path, or "". Source: proc_pid_fdinfo(5).
func mountOf(path string, flags int) string {
	const onlyPath = 0x200000 // O_PATH
	fd, err := syscall.Open(path, onlyPath|syscall.O_CLOEXEC|flags, 0)
	if err != nil {
		return ""
	}
	defer syscall.Close(fd)
	info, _ := read("/proc/self/fdinfo/" + strconv.Itoa(fd))
	_, rest, _ := bytes.Cut(info, []byte("mnt_id:"))
	id, _, _ := bytes.Cut(rest, []byte("\n"))
	return string(id)
}

// variable returns a variable of the environment, or one that the entrypoint supplies.
func variable(name string) (value string, set bool) {
	value, set = syscall.Getenv(name)
	if name == rules.NameServer && value == "" {
		settings, _ := read(rules.ResolverPath) // without it, the variable is missing
		if server := rules.FirstNameServer(settings); server != "" {
			return server, true
		}
	}
	return value, set
}

func readValue(path string) ([]byte, error) {
	content, err := read(path)
	if err != 0 {
		return nil, err
	}
	return content, nil
}

// advice says what to do about a target that cannot be written.
func advice(path string, err syscall.Errno) string {
	switch err {
	case syscall.EACCES, syscall.EPERM:
		return ". The container runs as user " + strconv.Itoa(syscall.Geteuid()) + ": let that user own the " +
			"directory in the image, or render to a directory for this file alone and mount a tmpfs there"
	case syscall.EROFS:
		return ". Render to a directory for this file alone and mount a tmpfs there"
	}
	return ""
}
