package lsp_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/creachadair/jrpc2/channel"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/hcl/lsp"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/all"
)

var update = flag.Bool("update", false, "write the expected answers")

// editor is the other end of a server.
type editor struct {
	t     *testing.T
	to    channel.Channel
	from  chan []byte
	ended chan error
	// version counts what was sent.
	version int
	opened  map[string]bool
	// mistakes are the newest messages of the server about each file.
	mistakes map[string]json.RawMessage
}

type message struct {
	ID     json.RawMessage `json:"id,omitempty"`
	Method string          `json:"method,omitempty"`
	Params json.RawMessage `json:"params,omitempty"`
	Result json.RawMessage `json:"result,omitempty"`
	Error  json.RawMessage `json:"error,omitempty"`
}

type aboutDocument struct {
	URI          string          `json:"uri"`
	Version      *int            `json:"version"`
	Diagnostics  json.RawMessage `json:"diagnostics"`
	TextDocument struct {
		URI     string `json:"uri"`
		Version *int   `json:"version"`
	} `json:"textDocument"`
}

func start(t *testing.T) *editor {
	fromEditor, toServer := io.Pipe()
	fromServer, toEditor := io.Pipe()
	e := &editor{t: t, to: channel.LSP(fromServer, toServer), from: make(chan []byte, 100), ended: make(chan error, 1), mistakes: map[string]json.RawMessage{}, opened: map[string]bool{}}
	go func() {
		err := lsp.Serve(t.Context(), fromEditor, toEditor, lsp.Options{Version: "1.2.3", Providers: all.Providers(),
			Evaluate: func(dir string, files func(string) fs.FS) (*eval.Result, diag.List) {
				return eval.Load(eval.Options{Dir: dir, Files: files, Providers: all.Providers(), AllowMissing: true})
			}})
		toEditor.Close()
		e.ended <- err
	}()
	go func() {
		defer close(e.from)
		for {
			got, err := e.to.Recv()
			if err != nil {
				return
			}
			e.from <- bytes.Clone(got) // the channel uses it again
		}
	}()
	return e
}

// send sends a message and returns what answers it: the response to a request, the
// mistakes in the new text after a change, nothing after other notifications.
func (e *editor) send(text []byte) json.RawMessage {
	e.t.Helper()
	var m message
	var p aboutDocument
	if err := json.Unmarshal(text, &m); err != nil {
		e.t.Fatal(err)
	}
	_ = json.Unmarshal(m.Params, &p) // not every message is about a document
	if err := e.to.Send(text); err != nil {
		e.t.Fatal(err)
	}
	changed := m.Method == "textDocument/didOpen" || m.Method == "textDocument/didChange"
	for m.ID != nil || changed {
		got, ok := <-e.from
		if !ok {
			e.t.Fatalf("the server went away after %s", text)
		}
		var a message
		if err := json.Unmarshal(got, &a); err != nil {
			e.t.Fatal(err)
		}
		var d aboutDocument
		if a.Method == "textDocument/publishDiagnostics" {
			if err := json.Unmarshal(a.Params, &d); err != nil {
				e.t.Fatal(err)
			}
			e.mistakes[d.URI] = d.Diagnostics
		}
		switch {
		case m.ID != nil && bytes.Equal(a.ID, m.ID) && a.Error != nil:
			return a.Error
		case m.ID != nil && bytes.Equal(a.ID, m.ID):
			return a.Result
		case changed && d.URI == p.TextDocument.URI && d.Version != nil && *d.Version == *p.TextDocument.Version:
			return d.Diagnostics
		}
	}
	return nil
}

// change opens a file or gives it a new text, and returns the mistakes in it: the places
// and first lines of the messages.
func (e *editor) change(path, text string) []string {
	e.t.Helper()
	e.version++
	method, change := "textDocument/didOpen", map[string]any{}
	document := map[string]any{"uri": "file://" + path, "version": e.version, "text": text}
	if e.opened[path] {
		method, change = "textDocument/didChange", map[string]any{"contentChanges": []any{map[string]any{"text": text}}}
	}
	e.opened[path] = true
	change["textDocument"] = document
	e.send(marshal(e.t, map[string]any{"jsonrpc": "2.0", "method": method, "params": change}))
	return e.about(path)
}

// about are the newest mistakes in a file.
func (e *editor) about(path string) []string {
	e.t.Helper()
	var list []struct {
		Message string
		Range   struct{ Start, End struct{ Line, Character int } }
	}
	if text := e.mistakes["file://"+path]; text != nil {
		if err := json.Unmarshal(text, &list); err != nil {
			e.t.Fatal(err)
		}
	}
	var out []string
	for _, d := range list {
		summary, _, _ := strings.Cut(d.Message, "\n")
		out = append(out, fmt.Sprintf("%d:%d-%d:%d %s", d.Range.Start.Line, d.Range.Start.Character, d.Range.End.Line, d.Range.End.Character, summary))
	}
	return out
}

// ask sends a request about a place.
func (e *editor) ask(method, path string, line, character int) json.RawMessage {
	e.t.Helper()
	e.version++
	return e.send(marshal(e.t, map[string]any{"jsonrpc": "2.0", "id": e.version, "method": "textDocument/" + method, "params": map[string]any{
		"textDocument": map[string]any{"uri": "file://" + path}, "position": map[string]any{"line": line, "character": character}}}))
}

func marshal(t *testing.T, v any) []byte {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestNeovim replays what Neovim sent in a session (testdata/neovim/session.lua).
func TestNeovim(t *testing.T) {
	const expected = "testdata/neovim/answers.txt"
	site := t.TempDir()
	if err := os.CopyFS(site, os.DirFS("testdata/neovim/site")); err != nil {
		t.Fatal(err)
	}
	sent, err := os.ReadFile("testdata/neovim/messages.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	e := start(t)
	var out strings.Builder
	for lines := bufio.NewScanner(bytes.NewReader(bytes.ReplaceAll(sent, []byte("$SITE"), []byte(site)))); lines.Scan(); {
		var m message
		if err := json.Unmarshal(lines.Bytes(), &m); err != nil {
			t.Fatal(err)
		}
		answer := e.send(lines.Bytes())
		fmt.Fprintf(&out, "%s\n", m.Method)
		if answer != nil {
			var b bytes.Buffer
			if err := json.Indent(&b, answer, "", "  "); err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(&out, "%s\n", strings.ReplaceAll(b.String(), site, "$SITE"))
		}
		if m.Method == "textDocument/formatting" && len(answer) < 10 {
			t.Errorf("nothing to format: %s", answer)
		}
	}
	if err := <-e.ended; err != nil {
		t.Errorf("the server ended with %v", err)
	}
	if *update {
		if err := os.WriteFile(expected, []byte(out.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, _ := os.ReadFile(expected); string(want) != out.String() {
		t.Errorf("other answers than in %s (go test ./hcl/lsp -update):\n%s", filepath.Base(expected), out.String())
	}
}
