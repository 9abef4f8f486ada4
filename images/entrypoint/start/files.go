//go:build linux

package start

import (
	"bytes"
	"strconv"
	"syscall"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// read returns the content of a file.
func read(path string) ([]byte, syscall.Errno) {
	fd, err := again(func() (int, error) { return syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0) })
	if err != 0 {
		return nil, err
	}
	defer syscall.Close(fd)
	var stat syscall.Stat_t
	if err := syscall.Fstat(fd, &stat); err != nil {
		return nil, errno(err)
	}
	// One byte more than the file has, so that its end is seen without growing.
	content := make([]byte, 0, max(stat.Size, 0)+1)
	for {
		if len(content) == cap(content) {
			content = append(content, 0)[:len(content)]
		}
		n, err := again(func() (int, error) { return syscall.Read(fd, content[len(content):cap(content)]) })
		if err != 0 {
			return nil, err
		}
		if n == 0 {
			return content, 0
		}
		content = content[:len(content)+n]
	}
}

// write puts content at path, atomically: the file is the old or the new one.
// Directories are made where there are none. A failure comes with the path that
// it is about. Nothing is synced to disk: a container that loses its machine is
// started again, and renders again.
func write(path string, content []byte, mode uint32, own owner) (string, syscall.Errno) {
	if holds(path, content, mode, own) {
		return "", 0
	}
	dir := parent(path)
	if at, err := makeDirs(dir); err != 0 {
		return at, err
	}
	temporary, fd, err := create(dir)
	if err != 0 {
		return dir, err
	}
	err = writeAll(fd, content)
	if err == 0 && own.uid >= 0 {
		if e := errno(syscall.Fchown(fd, own.uid, own.gid)); e == syscall.EPERM {
			err = errOwner
		} else {
			err = e
		}
	}
	if err == 0 {
		// The umask may have taken bits away.
		err = errno(syscall.Fchmod(fd, mode))
	}
	if e := errno(syscall.Close(fd)); err == 0 {
		err = e
	}
	if err == 0 {
		err = errno(syscall.Rename(temporary, path))
	}
	if err != 0 {
		syscall.Unlink(temporary)
		return path, err
	}
	return "", 0
}

// holds reports whether path already is what write would make of it, as it is when
// a container is started again. Some file systems (ext4) wait for the disk when a
// file is renamed over another, which would cost more than all the rest.
func holds(path string, content []byte, mode uint32, own owner) bool {
	fd, err := again(func() (int, error) {
		return syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	})
	if err != 0 {
		return false
	}
	defer syscall.Close(fd)
	var stat syscall.Stat_t
	if own.uid < 0 {
		own.uid = syscall.Geteuid()
	}
	if syscall.Fstat(fd, &stat) != nil || uint32(stat.Mode) != syscall.S_IFREG|mode || stat.Nlink != 1 ||
		int(stat.Uid) != own.uid || own.gid >= 0 && int(stat.Gid) != own.gid || stat.Size != int64(len(content)) {
		return false
	}
	buffer := make([]byte, min(len(content), 64<<10))
	for len(content) > 0 {
		n, err := again(func() (int, error) { return syscall.Read(fd, buffer) })
		if err != 0 || n == 0 || n > len(content) || !bytes.Equal(buffer[:n], content[:n]) {
			return false
		}
		content = content[n:]
	}
	return true
}

// create makes a new file beside the target. Containers often share a process id
// and may share a volume, so the clock is in the name too.
func create(dir string) (string, int, syscall.Errno) {
	for {
		var now syscall.Timeval
		syscall.Gettimeofday(&now)
		path := dir + "/.clusterform-" + strconv.Itoa(syscall.Getpid()) + "-" +
			strconv.Itoa(int(now.Usec)) + strconv.Itoa(int(now.Sec)&0xffff)
		fd, err := again(func() (int, error) {
			return syscall.Open(path, syscall.O_WRONLY|syscall.O_CREAT|syscall.O_EXCL|syscall.O_CLOEXEC, rules.FileMode)
		})
		if err != syscall.EEXIST {
			return path, fd, err
		}
	}
}

// makeDirs makes path and what is missing above it.
func makeDirs(path string) (string, syscall.Errno) {
	var stat syscall.Stat_t
	err := errno(syscall.Stat(path, &stat))
	if path == "" || err == 0 {
		return "", 0
	}
	if err != syscall.ENOENT {
		return path, err
	}
	if at, err := makeDirs(parent(path)); err != 0 {
		return at, err
	}
	if err := errno(syscall.Mkdir(path, 0o755)); err != 0 && err != syscall.EEXIST {
		return path, err
	}
	return "", 0
}

// parent is the directory of an absolute path, empty for the root.
func parent(path string) string {
	for i := len(path) - 1; i > 0; i-- {
		if path[i] == '/' {
			return path[:i]
		}
	}
	return ""
}

func writeAll(fd int, content []byte) syscall.Errno {
	for len(content) > 0 {
		n, err := again(func() (int, error) { return syscall.Write(fd, content) })
		if err != 0 {
			return err
		}
		content = content[n:]
	}
	return 0
}

// again repeats a call that a signal interrupted; the runtime uses signals itself.
func again(call func() (int, error)) (int, syscall.Errno) {
	for {
		n, err := call()
		if e := errno(err); e != syscall.EINTR {
			return n, e
		}
	}
}

// errno is the number behind an error of package syscall, 0 for nil.
func errno(err error) syscall.Errno {
	if err == nil {
		return 0
	}
	return err.(syscall.Errno)
}
