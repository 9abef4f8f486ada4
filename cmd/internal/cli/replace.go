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
	r, err := stageFile(file, text, mode)
	if err != nil {
		return err
	}
	defer r.discard()
	return r.commit()
}

// replacement is the new content of a file that hasn't changed yet.
type replacement struct {
	file string
	// temporary is the file with the text, "" if the text must be written in place.
	temporary string
	text      []byte
	mode      os.FileMode
}

// stageFile is the part of replaceFile that needs space and permissions. It leaves the file as it is.
func stageFile(file string, text []byte, mode os.FileMode) (replacement, error) {
	r := replacement{file: file, text: text, mode: mode}
	uid, gid := -1, -1
	if st, err := os.Stat(file); err == nil {
		if !st.Mode().IsRegular() {
			return r, nil
		}
		own := st.Sys().(*syscall.Stat_t)
		r.mode, uid, gid = st.Mode().Perm(), int(own.Uid), int(own.Gid)
	}
	// Replace the target of a symbolic link, not the link.
	if real, err := filepath.EvalSymlinks(file); err == nil {
		r.file = real
	}
	tmp, err := os.CreateTemp(filepath.Dir(r.file), ".clusterform-*")
	if err != nil {
		return r, err
	}
	if tmp.Chown(uid, gid) != nil { // only root can give a file to its owner
		return r, cmp.Or(tmp.Close(), os.Remove(tmp.Name()), checkWritable(r.file))
	}
	r.temporary = tmp.Name()
	_, err = tmp.Write(text)
	if err = cmp.Or(err, tmp.Chmod(r.mode), tmp.Sync(), tmp.Close()); err != nil {
		r.discard()
	}
	return r, err
}

// checkWritable accepts a missing file.
func checkWritable(file string) error {
	f, err := os.OpenFile(file, os.O_WRONLY, 0)
	if os.IsNotExist(err) {
		return nil
	} else if err != nil {
		return err
	}
	return f.Close()
}

func (r replacement) commit() error {
	if r.temporary == "" {
		return os.WriteFile(r.file, r.text, r.mode)
	}
	return os.Rename(r.temporary, r.file)
}

// discard removes the temporary file, unless commit has renamed it.
func (r replacement) discard() {
	if r.temporary != "" {
		os.Remove(r.temporary)
	}
}
