package cli

import "golang.org/x/sys/unix"

// discardInput drops what was typed on a terminal and not yet read, also an unfinished line.
func discardInput(fd int) error { return unix.IoctlSetInt(fd, unix.TCFLSH, unix.TCIFLUSH) }
