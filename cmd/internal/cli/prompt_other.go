//go:build !linux

package cli

import "golang.org/x/sys/unix"

// discardInput drops what was typed on a terminal and not yet read, also an unfinished line. On macOS and the
// BSDs, TCIFLUSH equals FREAD, which this request takes.
func discardInput(fd int) error { return unix.IoctlSetPointerInt(fd, unix.TIOCFLUSH, unix.TCIFLUSH) }
