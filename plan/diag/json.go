package diag

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
)

// InvalidJSON returns the offset of the first character that keeps a text from being one JSON value. That is the length
// of the text if it ends too early. The offsets of encoding/json differ between versions of Go.
func InvalidJSON(text []byte) (offset int, invalid bool) {
	err := json.Unmarshal(text, new(jsontext.Value), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if syntax, is := errors.AsType[*jsontext.SyntacticError](err); is && !errors.Is(err, io.ErrUnexpectedEOF) {
		return int(syntax.ByteOffset), true
	}
	return len(text), err != nil
}
