package fetch

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
)

// patience is how long a server may be silent.
const patience = 30 * time.Second

func usualTransport() http.RoundTripper {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.ResponseHeaderTimeout = patience
	// The digest is of the file as it lies on the server.
	t.DisableCompression = true
	return t
}

// archive downloads an archive and unpacks it into tree, if it has the pinned digest.
func (s *Store) archive(ctx context.Context, src Source, tmp, tree string) error {
	f, err := os.Create(filepath.Join(tmp, "archive"))
	if err != nil {
		return err
	}
	defer f.Close()
	sum, note := "", ""
	offered, err := s.offered(src)
	switch {
	case err != nil:
	case offered != nil:
		h := sha256.New()
		_, err = io.Copy(io.MultiWriter(f, h), offered)
		sum = hex.EncodeToString(h.Sum(nil))
	default:
		sum, note, err = s.download(ctx, src.URL, f)
	}
	if err != nil {
		return err
	}
	if sum != src.Pin {
		return diag.Diagnostic{Summary: "Digest mismatch",
			Detail: fmt.Sprintf("%s has the SHA-256 digest %s; expected %s. Either the file was replaced, or the configured digest is wrong: find out which before you change it.%s", src, sum, src.Pin, note)}
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if err := unpack(tree, s.bounds, func(u *unpacker) error { return u.archive(f) }); err != nil {
		return unsuitable(src, err)
	}
	return nil
}

func unsuitable(src Source, err error) error {
	return diag.Diagnostic{Summary: "Module cannot be unpacked", Detail: fmt.Sprintf("%s is unusable: %s.", src, err)}
}

// download copies the content of a URL and returns its digest. note warns the user if the content
// is probably not an archive.
func (s *Store) download(ctx context.Context, address string, to io.Writer) (sum, note string, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return "", "", err
	}
	if login, password, ok := netrc(req.URL.Hostname()); ok && req.URL.User == nil {
		req.SetBasicAuth(login, password)
	}
	res, err := s.http.Do(req)
	if err != nil {
		if ue, ok := errors.AsType[*url.Error](err); ok { // it would repeat the address
			err = ue.Err
		}
		return "", "", err
	}
	defer res.Body.Close()
	switch res.StatusCode {
	case http.StatusOK:
	case http.StatusUnauthorized, http.StatusForbidden:
		return "", "", fmt.Errorf("the server answered %s. Credentials are read from ~/.netrc", res.Status)
	default:
		return "", "", fmt.Errorf("the server answered %s", res.Status)
	}
	if strings.HasPrefix(res.Header.Get("Content-Type"), "text/html") {
		note = " The server sent a web page, perhaps a login page."
	}
	silence := time.AfterFunc(patience, func() { cancel(fmt.Errorf("the server sent nothing for %s", patience)) })
	defer silence.Stop()
	h := sha256.New()
	n, err := io.Copy(io.MultiWriter(to, h), io.LimitReader(&watched{res.Body, silence}, s.bounds.download+1))
	switch {
	case err != nil && context.Cause(ctx) != nil:
		return "", "", context.Cause(ctx)
	case err != nil:
		return "", "", fmt.Errorf("the download broke off after %d bytes: %w", n, err)
	case n > s.bounds.download:
		return "", "", fmt.Errorf("it is larger than the limit for modules, %d MB", s.bounds.download>>20)
	}
	return hex.EncodeToString(h.Sum(nil)), note, nil
}

// watched puts a timer off whenever something arrives.
type watched struct {
	io.Reader
	silence *time.Timer
}

func (w *watched) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	w.silence.Reset(patience)
	return n, err
}
