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

var spaceAfterMarker = lazy.Compile(`<<-?([\w-]+[ \t]+(#.*)?|[ \t]+[\w-]+[ \t]*)\r?$`)

// heredocSpace replaces the errors that follow from a space at the marker of a heredoc.
func heredocSpace(src []byte, ds hcl.Diagnostics) hcl.Diagnostics {
	for _, d := range ds[:min(len(ds), 100)] { // those of the heredoc's text may come first
		if d.Subject == nil {
			continue
		}
		start := bytes.LastIndexByte(src[:min(d.Subject.Start.Byte, len(src))], '\n') + 1
		if line, _, _ := bytes.Cut(src[start:], []byte("\n")); spaceAfterMarker.Match(line) {
			return hcl.Diagnostics{{Severity: hcl.DiagError, Summary: "Space after a heredoc marker", Subject: d.Subject,
				Detail: "The marker must follow << or <<- directly, and end the line. Remove the spaces."}}
		}
	}
	return ds
}
