package limits

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
)

// mostData is the size of the largest list or cache that is read whole.
const mostData = 256 << 20

// ReadSmall is os.ReadFile for keys, settings, templates and manifests, which have at most MostBytes.
func ReadSmall(path string) ([]byte, error) { return readNamed(path, MostBytes) }

// ReadLarge is os.ReadFile for files that grow with what they list, such as known_hosts.
func ReadLarge(path string) ([]byte, error) { return readNamed(path, mostData) }

// ReadAll is io.ReadAll with the limit of ReadLarge.
func ReadAll(r io.Reader) ([]byte, error) {
	return readUpTo(r, 0, mostData, fmt.Errorf("it is larger than the limit of %d MB", mostData>>20))
}

// readNamed is ReadPath with the path in every error.
func readNamed(path string, most int64) ([]byte, error) {
	text, err := ReadPath(path, most)
	if err != nil && !errors.As(err, new(*fs.PathError)) {
		err = &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, err
}
