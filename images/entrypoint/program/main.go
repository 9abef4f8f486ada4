// Command program is the entrypoint of an image that has configuration templates.
// It renders them as package rules says and then becomes the app by execve, so
// that the app keeps the process id, gets every signal and gives the exit status.
//
//	entrypoint [-spec FILE] [--] APP [ARGUMENT...]
//
// It needs nothing of the image but itself and the spec: no shell, no library, no
// /proc. It must stay under the size that the tests of package entrypoint set and
// start in about a millisecond, so it uses system calls directly: package os alone
// would pass the limit on some platforms.
//
// Start reading at main; files.go reads and writes, app.go finds the app.
package main

import (
	"syscall"
	_ "unsafe" // for linkname

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// arguments are what package os calls os.Args. The runtime hands them to that
// package under this name; no smaller package has them.
//
//go:linkname arguments os.runtime_args
func arguments() []string

func main() {
	spec := rules.SpecPath
	app := arguments()[1:]
	if len(app) > 1 && app[0] == "-spec" {
		spec, app = app[1], app[2:]
	}
	if len(app) > 0 && app[0] == "--" {
		app = app[1:]
	}
	if len(app) == 0 {
		fail(rules.StatusUsage, "there is no app to start: the image has neither an entrypoint of its own nor a command. Give one behind the image's name, or set entrypoint or command in the image")
	}
	render(spec)
	become(app)
}

// render renders all templates, or ends the program. It reads everything and
// tells all that is missing before it writes anything.
func render(path string) {
	data, err := read(path)
	if err != 0 {
		fail(rules.StatusUnreadable, "cannot read "+path+", which lists the templates of this image: "+err.Error())
	}
	spec, wrong := rules.Decode(data)
	if wrong != nil {
		fail(rules.StatusSpec, path+", which lists the templates of this image, is damaged: "+wrong.Error())
	}
	status := 0
	rendered := make([][]byte, len(spec.Templates))
	for i, t := range spec.Templates {
		text, err := read(t.Source)
		if err != 0 {
			say("template \"" + t.Name + "\": cannot read " + t.Source + ": " + err.Error())
			status = rules.StatusUnreadable
			continue
		}
		var failure *rules.Failure
		if rendered[i], failure = t.Fill(text, rules.Container{Lookup: variable, Read: readValue}); failure != nil {
			say("template \"" + t.Name + "\": " + failure.Text)
			if status != rules.StatusUnreadable {
				status = failure.Status
			}
		}
	}
	if status != 0 {
		fail(status, "the app was not started")
	}
	for i, t := range spec.Templates {
		own := owner{-1, -1}
		if t.Owner != "" {
			var unknown string
			if own, unknown = lookUp(t.Owner); unknown != "" {
				fail(rules.StatusUnwritable, "template \""+t.Name+"\": cannot give "+t.Target+" to "+t.Owner+": "+unknown)
			}
		}
		if path, err := write(t.Target, rendered[i], t.ModeFor(syscall.Geteuid()), own); err == errOwner {
			fail(rules.StatusUnwritable, "template \""+t.Name+"\": cannot give "+t.Target+" to "+t.Owner+". The container runs as user "+decimal(syscall.Geteuid())+
				", and only root can give files away: start it as root, or remove owner from the template")
		} else if err != 0 {
			fail(rules.StatusUnwritable, "template \""+t.Name+"\": cannot write "+t.Target+": "+path+": "+err.Error()+advice(path, err))
		}
	}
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
		return ". The container runs as user " + decimal(syscall.Geteuid()) + ": let that user own the directory in the image, or render to a directory for this file alone and mount a tmpfs there"
	case syscall.EROFS:
		return ". Render to a directory for this file alone and mount a tmpfs there"
	}
	return ""
}

func decimal(n int) string {
	var digits [20]byte
	i := len(digits)
	for {
		i--
		digits[i] = byte('0' + n%10)
		if n /= 10; n == 0 {
			return string(digits[i:])
		}
	}
}

func say(text string) { writeAll(2, []byte("entrypoint: "+text+"\n")) }

func fail(status int, text string) {
	say(text)
	syscall.Exit(status)
}
