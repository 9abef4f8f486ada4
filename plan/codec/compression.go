package codec

import (
	"bufio"
	"compress/bzip2"
	"io"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

// Decompress undoes the compression that the first bytes tell. Other data comes back as a *bufio.Reader.
func Decompress(data io.Reader) (io.Reader, error) {
	r := bufio.NewReaderSize(data, 1<<16)
	first, _ := r.Peek(6) // the next read has the error
	switch head := string(first); {
	case strings.HasPrefix(head, "\x1f\x8b"):
		return gzip.NewReader(r)
	case strings.HasPrefix(head, "BZh"):
		return bzip2.NewReader(r), nil
	case strings.HasPrefix(head, "\xfd7zXZ\x00"):
		return xz.NewReader(r)
	case strings.HasPrefix(head, "\x28\xb5\x2f\xfd"):
		return zstd.NewReader(r, zstd.WithDecoderConcurrency(1))
	}
	return r, nil
}
