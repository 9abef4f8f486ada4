package bundle

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"syscall"
	"time"
)

const (
	// patience is how long a server may be silent.
	patience = 30 * time.Second
	// tries is how often a download is started or continued.
	tries = 4
)

func client() *http.Client {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.ResponseHeaderTimeout = patience
	t.MaxIdleConnsPerHost = Parallel
	t.DisableCompression = true // digests are of files as they lie on the server
	return &http.Client{Transport: t}
}

// Parallel is how many downloads are worth making at a time.
const Parallel = 8

// StatusError is the answer of a server that doesn't have what was asked for.
type StatusError struct {
	Code   int
	Status string
}

func (e *StatusError) Error() string { return "the server answered " + e.Status }

// Gone reports whether a server answered that there is nothing at a URL.
func Gone(err error) bool {
	var s *StatusError
	return errors.As(err, &s) && (s.Code == http.StatusNotFound || s.Code == http.StatusGone || s.Code == http.StatusForbidden)
}

// Unauthorized reports whether a server wants a login, or another one.
func Unauthorized(err error) bool {
	var s *StatusError
	return errors.As(err, &s) && (s.Code == http.StatusUnauthorized || s.Code == http.StatusForbidden)
}

// FullError says that there is no space for a bundle.
type FullError struct{ File string }

func (e *FullError) Error() string {
	return "there is no space left for " + e.File + ". Free some, then run the same command again: it continues with what was downloaded"
}

// spaced replaces the error of a full disk.
func (m *Maker) spaced(err error) error {
	if errors.Is(err, syscall.ENOSPC) {
		return &FullError{m.file}
	}
	return err
}

// download copies what is at a URL to a file, and continues what an earlier attempt began.
func (m *Maker) download(ctx context.Context, address, file string) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	for n := 1; ; n++ {
		err := m.attempt(ctx, address, f)
		var answered *StatusError
		var local *fs.PathError
		if err == nil || ctx.Err() != nil || n == tries || errors.As(err, &answered) && answered.Code < 500 || errors.As(err, &local) {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(time.Duration(n) * time.Second):
		}
	}
}

func (m *Maker) attempt(ctx context.Context, address string, f *os.File) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	at, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return errors.New("the URL is invalid")
	}
	if at > 0 {
		req.Header.Set("Range", "bytes="+strconv.FormatInt(at, 10)+"-")
	}
	res, err := m.http.Do(req)
	if err != nil {
		if ue, ok := errors.AsType[*url.Error](err); ok { // it would repeat the address, which may contain credentials
			err = ue.Err
		}
		return err
	}
	defer res.Body.Close()
	switch res.StatusCode {
	case http.StatusPartialContent:
	case http.StatusRequestedRangeNotSatisfiable:
		return nil // it was complete; its digest is verified next
	case http.StatusOK:
		if err := f.Truncate(0); err != nil {
			return err
		}
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return err
		}
	default:
		return &StatusError{res.StatusCode, res.Status}
	}
	silence := time.AfterFunc(patience, func() { cancel(fmt.Errorf("the server sent nothing for %s", patience)) })
	defer silence.Stop()
	_, err = io.Copy(f, &meter{res.Body, silence, m})
	if cause := context.Cause(ctx); err != nil && cause != nil {
		return cause
	}
	return err
}

// meter counts what arrives, and puts a timer off whenever something does.
type meter struct {
	io.Reader
	silence *time.Timer
	m       *Maker
}

func (r *meter) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.silence.Reset(patience)
	r.m.got.Add(int64(n))
	return n, err
}
