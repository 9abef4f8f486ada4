// Package lsp is a language server: it tells editors what hcl/config, hcl/eval and the
// schemas of the providers know about the text that is being typed, over the Language
// Server Protocol.
//
// It decides nothing itself, writes no file and reaches no network. Mistakes are those
// of a whole evaluation (check.go); completion, explanations and definitions come from
// hashicorp/hcl-lang, which schema.go gives our schemas. Start reading at Serve.
package lsp

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"strings"
	"sync"

	"github.com/creachadair/jrpc2"
	"github.com/creachadair/jrpc2/channel"
	"github.com/creachadair/jrpc2/handler"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Options say what the server tells about.
type Options struct {
	Version   string // of the program
	Providers []providers.Provider
	// Evaluate evaluates the configuration in a directory without reaching anything
	// else; files gives the files of directories.
	Evaluate func(dir string, files func(string) fs.FS) (*eval.Result, diag.List)
}

// ErrNoShutdown says that the editor went away without saying so.
var ErrNoShutdown = errors.New("the editor ended the connection without a shutdown request")

// Serve talks to one editor until that ends the connection or ctx ends.
func Serve(ctx context.Context, in io.Reader, out io.WriteCloser, o Options) error {
	s := &server{Options: o, language: newLanguage(o.Providers), open: documents{}, changed: make(chan struct{}, 1), exit: make(chan struct{})}
	conn := jrpc2.NewServer(s.methods(), &jrpc2.ServerOptions{AllowPush: true, DisableBuiltin: true, Concurrency: 1})
	conn.Start(anyCharset{channel.LSP(in, out)})
	ended := make(chan struct{})
	// Both may stay behind when the program ends: nothing interrupts reading from an
	// editor that keeps its end open, nor writing to one that doesn't read.
	go func() {
		_ = conn.Wait()
		close(ended)
	}()
	checks, stop := context.WithCancel(ctx)
	defer stop()
	go s.checkChanges(checks, conn)
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-s.exit:
	case <-ended:
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.down {
		return ErrNoShutdown
	}
	return nil
}

// anyCharset also takes messages with "charset=utf8", as the protocol recommends for older editors.
type anyCharset struct{ channel.Channel }

func (c anyCharset) Recv() ([]byte, error) {
	msg, err := c.Channel.Recv()
	var other *channel.ContentTypeMismatchError
	if errors.As(err, &other) && strings.HasSuffix(strings.ToLower(other.Got), "charset=utf8") {
		err = nil
	}
	return msg, err
}

type server struct {
	Options
	language *language
	changed  chan struct{} // there is something to check
	exit     chan struct{}

	mu       sync.Mutex // guards the rest
	open     documents
	folders  []string
	snippets bool
	down     bool
}

func (s *server) methods() handler.Map {
	return handler.Map{
		"initialize":                          handler.New(s.initialize),
		"initialized":                         handler.New(ignore),
		"shutdown":                            handler.New(s.shutdown),
		"exit":                                handler.New(s.leave),
		"$/cancelRequest":                     handler.New(ignore), // answers are quick
		"$/setTrace":                          handler.New(ignore),
		"workspace/didChangeConfiguration":    handler.New(ignore),
		"workspace/didChangeWatchedFiles":     handler.New(s.saved),
		"workspace/didChangeWorkspaceFolders": handler.New(ignore),
		"textDocument/didOpen":                handler.New(s.opened),
		"textDocument/didChange":              handler.New(s.edited),
		"textDocument/didSave":                handler.New(s.saved),
		"textDocument/didClose":               handler.New(s.closed),
		"textDocument/completion":             handler.New(s.complete),
		"textDocument/hover":                  handler.New(s.hover),
		"textDocument/definition":             handler.New(s.definition),
		"textDocument/formatting":             handler.New(s.format),
	}
}

func ignore(context.Context, *jrpc2.Request) (any, error) { return nil, nil }

func (s *server) initialize(_ context.Context, p *initializeParams) (any, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.snippets = p.Capabilities.TextDocument.Completion.CompletionItem.SnippetSupport
	folders := p.WorkspaceFolders
	if len(folders) == 0 {
		folders = []workspaceFolder{{p.RootURI}}
	}
	for _, f := range folders {
		if dir, ok := pathOf(f.URI); ok {
			s.folders = append(s.folders, dir)
		}
	}
	return map[string]any{
		"serverInfo": map[string]string{"name": "clusterform", "version": s.Version},
		"capabilities": map[string]any{
			"textDocumentSync":           map[string]any{"openClose": true, "change": 1, "save": true}, // 1: whole texts
			"completionProvider":         map[string]any{"triggerCharacters": []string{"."}},
			"hoverProvider":              true,
			"definitionProvider":         true,
			"documentFormattingProvider": true,
		},
	}, nil
}

func (s *server) shutdown(context.Context) (any, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.down = true
	return nil, nil
}

func (s *server) leave(context.Context) error {
	select {
	case <-s.exit:
	default:
		close(s.exit)
	}
	return nil
}

func (s *server) opened(_ context.Context, p *documentParams) error {
	s.keep(p.TextDocument, p.TextDocument.Text)
	return nil
}

func (s *server) edited(_ context.Context, p *changeParams) error {
	if n := len(p.ContentChanges); n > 0 {
		s.keep(p.TextDocument, p.ContentChanges[n-1].Text)
	}
	return nil
}

func (s *server) keep(d textDocument, text string) {
	if path, ok := pathOf(d.URI); ok {
		s.update(func() { s.open = s.open.with(path, document{d.URI, d.Version, []byte(text)}) })
	}
}

func (s *server) closed(_ context.Context, p *documentParams) error {
	if path, ok := pathOf(p.TextDocument.URI); ok {
		s.update(func() { s.open = s.open.without(path) })
	}
	return nil
}

func (s *server) saved(context.Context, *jrpc2.Request) (any, error) {
	s.update(func() {})
	return nil, nil
}

// update changes the open documents, and starts a new check.
func (s *server) update(change func()) {
	s.mu.Lock()
	change()
	s.mu.Unlock()
	select {
	case s.changed <- struct{}{}:
	default: // the check that is due will see this, too
	}
}

func (s *server) documents() documents {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.open
}
