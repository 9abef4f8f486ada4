package inspect

import (
	"bytes"
	"encoding/binary"
	"io"

	"github.com/klauspost/compress/snappy"
)

// snappyStream reads the format of snappy-java's SnappyOutputStream: a header, and blocks that follow their lengths.
// The package xerial decodes it only as a whole.
type snappyStream struct {
	packed io.Reader
	block  bytes.Reader
}

// largestBlock is far above the 32 KB that ZooKeeper writes.
const largestBlock = 16 << 20

func newSnappy(r io.Reader) (io.Reader, error) {
	var head [16]byte
	if _, err := io.ReadFull(r, head[:]); err != nil || !bytes.HasPrefix(head[:], []byte("\x82SNAPPY\x00")) {
		return nil, snappy.ErrCorrupt
	}
	return &snappyStream{packed: r}, nil
}

func (s *snappyStream) Read(p []byte) (int, error) {
	for s.block.Len() == 0 {
		plain, err := s.next()
		if err != nil {
			return 0, err
		}
		s.block.Reset(plain)
	}
	return s.block.Read(p)
}

func (s *snappyStream) next() ([]byte, error) {
	var length uint32
	if err := binary.Read(s.packed, binary.BigEndian, &length); err != nil {
		return nil, err
	}
	if length > largestBlock {
		return nil, snappy.ErrCorrupt
	}
	packed := make([]byte, length)
	if _, err := io.ReadFull(s.packed, packed); err != nil {
		return nil, io.ErrUnexpectedEOF
	}
	if size, err := snappy.DecodedLen(packed); err != nil || size > largestBlock {
		return nil, snappy.ErrCorrupt
	}
	return snappy.Decode(nil, packed)
}
