package guard

import (
	"bytes"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/clusterform/clusterform/plan/lazy"
)

var textAfterCR = lazy.Compile(`\r[^\n]*\S`)

// lineEnds refuses a line that ends in CR alone. HCL ends a comment only at LF, so it would silently take the
// following lines, or the whole file, for a part of that comment.
func lineEnds(src []byte, name string) hcl.Diagnostics {
	if !textAfterCR.Match(src) {
		return nil
	}
	tokens, _ := hclsyntax.LexConfig(src, name, hcl.InitialPos) // the parser reports these errors
	for _, t := range tokens {
		cr := bytes.IndexByte(t.Bytes, '\r')
		if cr < 0 || t.Type == hclsyntax.TokenComment && bytes.HasPrefix(t.Bytes, []byte("/*")) {
			continue
		}
		rest, _, _ := bytes.Cut(src[t.Range.Start.Byte+cr:], []byte("\n"))
		if len(bytes.TrimSpace(rest)) > 0 {
			at := hcl.Range{Filename: name, Start: t.Range.Start, End: t.Range.Start}
			return hcl.Diagnostics{{Severity: hcl.DiagError, Summary: "Unsupported line ends", Subject: &at,
				Detail: "A line ends with a carriage return (CR) alone, which HCL doesn't read as a line end. " +
					"Save the file with LF or CRLF line ends."}}
		}
	}
	return nil
}

var spaceAfterMarker = lazy.Compile(`<<-?[\w-]+[ \t]+\r?$`)

// heredocSpace replaces the errors that follow from a space after the marker of a heredoc.
func heredocSpace(src []byte, ds hcl.Diagnostics) hcl.Diagnostics {
	if !ds.HasErrors() || ds[0].Subject == nil {
		return ds
	}
	line, _, _ := bytes.Cut(src[min(ds[0].Subject.Start.Byte, len(src)):], []byte("\n"))
	if !spaceAfterMarker.Match(line) {
		return ds
	}
	return hcl.Diagnostics{{Severity: hcl.DiagError, Summary: "Space after a heredoc marker", Subject: ds[0].Subject,
		Detail: "The line must end right after the marker. Remove the spaces at its end."}}
}
