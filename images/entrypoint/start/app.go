//go:build linux

package start

import (
	"bytes"
	"syscall"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// defaultPath is searched when the environment has no PATH; it is what container
// engines set.
const defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// become replaces this program by the app, which is found as execvp(3) finds it.
// It returns never: what goes wrong ends the program with the status that a shell
// would give.
func become(app []string) {
	name := app[0]
	err := syscall.ENOENT
	found := "" // the last file that was there but did not start
	if name != "" && bytes.IndexByte([]byte(name), '/') >= 0 {
		err = execute(name, app)
		found = name
	} else if name != "" {
		path, set := syscall.Getenv("PATH")
		if !set {
			path = defaultPath
		}
		for rest := []byte(path); rest != nil; {
			dir := rest
			if i := bytes.IndexByte(rest, ':'); i >= 0 {
				dir, rest = rest[:i], rest[i+1:]
			} else {
				rest = nil
			}
			file := name // an empty part of PATH is the working directory
			if len(dir) > 0 {
				file = string(dir) + "/" + name
			}
			e := execute(file, app)
			if e == syscall.ENOENT && err == syscall.ENOENT && exists(file) {
				found = file
			}
			if e == syscall.ENOENT || e == syscall.ENOTDIR {
				continue
			}
			err, found = e, file
			if e != syscall.EACCES {
				break
			}
		}
	}
	switch {
	case err == syscall.ENOENT && found != "" && exists(found):
		fail(rules.StatusNotFound, "cannot start "+found+": the file is there, what runs it is not"+interpreter(found))
	case err == syscall.ENOENT && found == "":
		fail(rules.StatusNotFound, "cannot start the app \""+name+"\": no such program in PATH")
	case err == syscall.ENOENT || err == syscall.ENOTDIR:
		fail(rules.StatusNotFound, "cannot start the app "+name+": "+err.Error())
	case err == syscall.ENOEXEC:
		fail(rules.StatusNotExecutable, "cannot start "+found+": it is no program for this kind of machine, and no script that names its interpreter in a first line with #!")
	case err == syscall.EACCES && isDir(found):
		fail(rules.StatusNotExecutable, "cannot start "+found+": it is a directory")
	default:
		fail(rules.StatusNotExecutable, "cannot start "+found+": "+err.Error())
	}
}

// execute runs the file and returns only when that failed. A script without an
// interpreter line is given to the shell, if there is one, as execvp does.
func execute(file string, app []string) syscall.Errno {
	err := errno(syscall.Exec(file, app, syscall.Environ()))
	if err == syscall.ENOEXEC && isText(head(file)) {
		args := append([]string{app[0], file}, app[1:]...)
		if e := errno(syscall.Exec("/bin/sh", args, syscall.Environ())); e != syscall.ENOENT {
			return e
		}
	}
	return err
}

// isText tells a script from a program for another machine, as shells do: a NUL
// byte at the start makes it a program.
func isText(start []byte) bool { return len(start) > 0 && bytes.IndexByte(start, 0) < 0 }

// head returns the first bytes of a file, nothing when it cannot be read.
func head(file string) []byte {
	fd, err := again(func() (int, error) { return syscall.Open(file, syscall.O_RDONLY|syscall.O_CLOEXEC, 0) })
	if err != 0 {
		return nil
	}
	defer syscall.Close(fd)
	start := make([]byte, 256)
	n, _ := again(func() (int, error) { return syscall.Read(fd, start) })
	return start[:max(n, 0)]
}

// interpreter says what a file that exists and is yet "not found" lacks.
func interpreter(file string) string {
	line, isScript := bytes.CutPrefix(head(file), []byte("#!"))
	if !isScript {
		return ": the dynamic loader of its C library. Copy the loader and the libraries into the image, or build the program statically"
	}
	line, _, _ = bytes.Cut(line, []byte("\n"))
	if bytes.HasSuffix(line, []byte("\r")) {
		return ": its first line ends with a carriage return, which is taken as part of the interpreter's name"
	}
	line, _, _ = bytes.Cut(bytes.TrimSpace(line), []byte(" "))
	return ": " + string(line) + ", which its first line names"
}

func exists(path string) bool {
	var stat syscall.Stat_t
	return syscall.Stat(path, &stat) == nil
}

func isDir(path string) bool {
	var stat syscall.Stat_t
	return syscall.Stat(path, &stat) == nil && stat.Mode&syscall.S_IFMT == syscall.S_IFDIR
}
