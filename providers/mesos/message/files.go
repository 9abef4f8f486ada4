package message

import (
	"encoding/json/jsontext"
	"errors"

	"github.com/clusterform/clusterform/plan/lazy"
)

// FilePart is an agent's answer to /files/read. For the offset -1, its Offset is the size of the file.
type FilePart struct {
	Data   Bytes
	Offset int
}

// Bytes is a string of JSON that needn't be UTF-8: an agent sends a file's bytes as they are.
type Bytes []byte

var escapes = lazy.Compile(`(\\u[[:xdigit:]]{4}|\\.)+`)

// UnmarshalJSON resolves the escapes, and keeps all other bytes.
func (b *Bytes) UnmarshalJSON(text []byte) (err error) {
	if text[0] != '"' {
		return errors.New("the data of a file isn't a string")
	}
	*b = Bytes(escapes.ReplaceAllStringFunc(string(text[1:len(text)-1]), func(escaped string) string {
		plain, invalid := jsontext.AppendUnquote(nil, `"`+escaped+`"`)
		err = errors.Join(err, invalid)
		return string(plain)
	}))
	return err
}
