package cli

import (
	"cmp"
	"os"
	"path/filepath"
	"syscall"
)

// replaceFile replaces a file atomically: after a crash it has either the old or the new content.
// It keeps owner and mode; mode is for new files. It writes directly to paths that aren't regular files, such as
// /dev/stdout or a pipe.
func replaceFile(file string, text []byte, mode os.FileMode) error {
	uid, gid := -1, -1
	if st, err := os.Stat(file); err == nil {
		if !st.Mode().IsRegular() {
			return os.WriteFile(file, text, mode)
		}
		own := st.Sys().(*syscall.Stat_t)
		mode, uid, gid = st.Mode().Perm(), int(own.Uid), int(own.Gid)
	}
	// Replace the target of a symbolic link, not the link.
	if real, err := filepath.EvalSymlinks(file); err == nil {
		file = real
	}
	tmp, err := os.CreateTemp(filepath.Dir(file), ".clusterform-*")
	if err != nil {
		return err
	}
	defer os.Remove(tmp.Name())
	if tmp.Chown(uid, gid) != nil {
		tmp.Close()
		return os.WriteFile(file, text, mode) // only root can give a file to its owner
	}
	_, err = tmp.Write(text)
	if err = cmp.Or(err, tmp.Chmod(mode), tmp.Sync(), tmp.Close()); err != nil {
		return err
	}
	return os.Rename(tmp.Name(), file)
}
