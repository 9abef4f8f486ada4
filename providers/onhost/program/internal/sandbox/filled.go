package sandbox

import (
	"errors"
	"io/fs"
	"strings"
)

// Filled fails while a process in proc runs the command fetch of a program. Start replaces that process, so no file
// has to mark its end.
func Filled(proc fs.FS, program string) error {
	names, err := fs.Glob(proc, "[0-9]*/cmdline")
	for _, name := range names {
		line, _ := fs.ReadFile(proc, name) // the process may have ended
		if strings.HasPrefix(string(line), program+"\x00fetch\x00") {
			return errors.New("the task is still fetching its files")
		}
	}
	return err
}
