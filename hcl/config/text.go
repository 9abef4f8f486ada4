package config

import (
	"bytes"
	"unicode/utf8"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
)

// Text is codec.Text of a file: what a heredoc puts on a host must not depend on the system where the file was edited
// or checked out. Invalid bytes get an error that says so; the parser would complain about quotes and letters instead.
func Text(src []byte, name string) ([]byte, diag.List) {
	text := codec.Text(src)
	if utf8.Valid(text) {
		return text, nil
	}
	at := diag.Pos{Line: 1, Column: 1}
	for _, r := range string(text) {
		if !bytes.HasPrefix(text[at.Byte:], []byte(string(r))) {
			break
		}
		at.Byte, at.Column = at.Byte+utf8.RuneLen(r), at.Column+1
		if r == '\n' {
			at.Line, at.Column = at.Line+1, 1
		}
	}
	end := diag.Pos{Line: at.Line, Column: at.Column + 1, Byte: at.Byte + 1}
	return text, diag.Errorf(diag.Range{File: name, Start: at, End: end}, "File is not UTF-8",
		"The file isn't valid UTF-8 from here on. Save it as UTF-8.")
}
