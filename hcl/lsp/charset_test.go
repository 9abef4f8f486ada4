package lsp

import (
	"strings"
	"testing"

	"github.com/creachadair/jrpc2/channel"
)

func TestCharsets(t *testing.T) {
	for charset, taken := range map[string]bool{"utf-8": true, "utf8": true, "latin1": false} {
		text := "Content-Type: application/vscode-jsonrpc; charset=" + charset + "\r\nContent-Length: 2\r\n\r\n{}"
		if msg, err := (anyCharset{channel.LSP(strings.NewReader(text), nil)}).Recv(); (err == nil) != taken {
			t.Errorf("%s: %q, %v", charset, msg, err)
		}
	}
}
