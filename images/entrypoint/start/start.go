//go:build linux

// Package start is the entrypoint of an image. It renders the templates, waits for addresses, runs the commands before
// the app, and then becomes the app. As process 1, it has a child do all that, and stays as its init.
//
//	entrypoint [-spec FILE] [--] APP [ARGUMENT...]
//	entrypoint [-spec FILE] -check ADDRESS
//
// It needs nothing of the image but the spec. It must stay small, so it imports neither fmt nor net: the larger Parts
// come from the main package. Start reading at Main.
package start

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// Parts are what differs between the two programs.
type Parts struct {
	Dial func(to rules.Address, deadline time.Time) (Conn, error)
	// FillGo is rules.Template.Fill for Go templates; nil in the small program.
	FillGo func(rules.Template, []byte, rules.Container) ([]byte, *rules.Failure)
}

// execFlag makes the program become another one, and do nothing else.
const execFlag = "-exec"

// Main never returns.
func Main(parts Parts) {
	path, app := rules.SpecPath, os.Args[1:]
	if len(app) > 1 && app[0] == execFlag {
		become(app[1:])
	}
	if len(app) > 1 && app[0] == "-spec" {
		path, app = app[1], app[2:]
	}
	if len(app) == 2 && app[0] == rules.CheckFlag {
		parts.check(load(path), app[1])
	}
	if len(app) > 0 && app[0] == "--" {
		app = app[1:]
	}
	if len(app) == 0 {
		fail(rules.StatusUsage, "there is no app to start: the image has neither an entrypoint of its own nor a "+
			"command. Give one behind the image's name, or set entrypoint or command in the image")
	}
	spec, standsIn := load(path), os.Getenv(rules.FirstVariable) != ""
	_ = os.Unsetenv(rules.FirstVariable) // it can't fail on Linux
	if (os.Getpid() == 1 || standsIn) && spec.NeedsInit(app) {
		supervise()
	}
	if unset := spec.Unset(variable); unset != nil {
		fail(rules.StatusMissing, "not set and without a default: "+strings.Join(unset, ", "))
	}
	if app = arguments(spec, app); len(app) == 0 {
		fail(rules.StatusUsage, "there is no app to start: its variables are empty")
	}
	parts.render(spec)
	warnOfZone(app[0])
	shareAuthorities(app)
	skipped := strings.Split(os.Getenv(rules.SkipVariable), ",")
	for _, w := range spec.Waits {
		if !slices.Contains(skipped, "wait") {
			parts.wait(spec, w)
		}
	}
	for _, command := range spec.Before {
		if !slices.Contains(skipped, "before") {
			run(arguments(spec, command))
		}
	}
	become(app)
}

func load(path string) rules.Spec {
	data, err := read(path)
	if err != 0 {
		fail(rules.StatusUnreadable, "cannot read "+path+", which lists the templates of this image: "+err.Error())
	}
	spec, wrong := rules.Decode(data)
	if wrong != nil {
		fail(rules.StatusSpec, path+", which lists the templates of this image, is damaged: "+wrong.Error())
	}
	return spec
}

// arguments replaces the variables in a command. It reads no files: they have secrets, and everybody sees arguments.
func arguments(spec rules.Spec, command []string) []string {
	words, failure := spec.Expand(command, rules.Container{Lookup: variable})
	if failure != nil {
		fail(failure.Status, "the arguments of "+command[0]+": "+failure.Text)
	}
	return words
}

// run runs a command before the app. If it fails, its status is the container's.
func run(command []string) {
	pid := spawn(append([]string{execFlag}, command...), nil)
	var status syscall.WaitStatus
	_, _ = again(func() (int, error) { return syscall.Wait4(pid, &status, 0, nil) }) // it is our child
	if code := exitCode(status); code != 0 {
		fail(code, command[0]+" ended with status "+strconv.Itoa(code)+", so the app was not started")
	}
}

// spawn starts this program again, and returns its process id.
func spawn(args []string, sys *syscall.SysProcAttr) int {
	self := rules.ProgramPath
	if strings.Contains(os.Args[0], "/") {
		self = os.Args[0]
	}
	pid, err := syscall.ForkExec(self, append([]string{self}, args...),
		&syscall.ProcAttr{Env: syscall.Environ(), Files: []uintptr{0, 1, 2}, Sys: sys})
	if err != nil {
		fail(rules.StatusNotExecutable, "cannot start a process: "+err.Error())
	}
	return pid
}

// exitCode reports a signal as shells and container engines do.
func exitCode(status syscall.WaitStatus) int {
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}

func say(text string) { writeAll(2, []byte("entrypoint: "+text+"\n")) }

func fail(status int, text string) {
	say(text)
	syscall.Exit(status)
}
