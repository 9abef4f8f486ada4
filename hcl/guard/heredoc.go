package guard

import (
	"bytes"

	"github.com/hashicorp/hcl/v2"

	"github.com/clusterform/clusterform/plan/lazy"
)

var spaceAfterMarker = lazy.Compile(`<<-?([\w-]+[ \t]+(#.*)?|[ \t]+[\w-]+[ \t]*)\r?$`)

// heredocSpace replaces the errors that follow from a space at the marker of a heredoc.
func heredocSpace(src []byte, ds hcl.Diagnostics) hcl.Diagnostics {
	for _, d := range ds[:min(len(ds), 100)] { // those of the heredoc's text may come first
		if d.Subject == nil {
			continue
		}
		start := bytes.LastIndexByte(src[:min(d.Subject.Start.Byte, len(src))], '\n') + 1
		if line, _, _ := bytes.Cut(src[start:], []byte("\n")); spaceAfterMarker.Match(line) {
			return hcl.Diagnostics{{Severity: hcl.DiagError, Summary: "Space after a heredoc marker",
				Subject: d.Subject,
				Detail:  "The marker must follow << or <<- directly, and end the line. Remove the spaces."}}
		}
	}
	return ds
}
