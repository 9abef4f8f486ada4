package cli

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// readerLeft reports whether w is a pipe or a socket that nobody reads any more. A command that waits for something to
// write would otherwise never notice.
func readerLeft(w io.Writer) bool {
	f, isFile := w.(*os.File)
	if !isFile {
		return false
	}
	state := []unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLOUT}}
	_, err := unix.Poll(state, 0)
	return err == nil && state[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
}
