// Package sandbox fills the working directory of a container, and then becomes its program. It needs nothing from
// the image.
package sandbox

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path"
	"syscall"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/fetch"
)

// Start takes a directory, a list of fetch.File in JSON, and a command.
func Start(args []string) error {
	var files []fetch.File
	if len(args) < 3 || json.Unmarshal([]byte(args[1]), &files) != nil {
		return errors.New("usage: fetch DIRECTORY FILES COMMAND [ARGUMENTS]")
	}
	if err := Fill(args[0], fetch.HostFiles, files); err != nil {
		return err
	}
	program, err := exec.LookPath(args[2])
	if err != nil && !errors.Is(err, exec.ErrDot) {
		return err
	}
	return syscall.Exec(program, args[2:], os.Environ())
}

// Fill puts files into a directory. host is the directory with the files of the host.
func Fill(dir, host string, files []fetch.File) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	for _, f := range files {
		log.Printf("fetching %s", f.Name())
		if err := get(root, host, f); err != nil {
			return fmt.Errorf("%s can't be fetched: %w", f.Name(), err)
		}
		if err := unpack(root, f); err != nil {
			return fmt.Errorf("%s can't be unpacked: %w", f.Name(), err)
		}
	}
	return nil
}

func get(root *os.Root, host string, f fetch.File) error {
	from, mode, err := open(host, f)
	if err != nil {
		return err
	}
	defer from.Close()
	if f.Executable {
		mode = 0o755
	}
	return write(root, f.Name(), mode, from)
}

func open(host string, f fetch.File) (io.ReadCloser, os.FileMode, error) {
	if f.OnHost() != "" {
		info, err := os.Stat(path.Join(host, f.OnHost()))
		if err != nil {
			return nil, 0, err
		}
		file, err := os.Open(path.Join(host, f.OnHost()))
		return file, info.Mode().Perm(), err
	}
	answer, err := client(host).Get(f.URI)
	if failed := new(url.Error); errors.As(err, &failed) {
		err = failed.Err // the URL may have a token
	}
	if err != nil {
		return nil, 0, err
	}
	if answer.StatusCode != http.StatusOK {
		answer.Body.Close()
		return nil, 0, fmt.Errorf("the server answered %s", answer.Status)
	}
	return answer.Body, 0o644, nil
}

// stall is how long a server may be silent: the default of Mesos' --fetcher_stall_timeout.
const stall = time.Minute

type impatient struct{ net.Conn }

func (c impatient) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(stall)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

// client trusts the certificate authorities of the image and of the host; many base images have none.
func client(host string) *http.Client {
	trusted, err := x509.SystemCertPool()
	if err != nil {
		trusted = x509.NewCertPool()
	}
	if bundle, err := os.ReadFile(path.Join(host, fetch.Authorities, "ca-certificates.crt")); err == nil {
		trusted.AppendCertsFromPEM(bundle)
	}
	return &http.Client{Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: trusted},
		DisableCompression: true, // some servers call a .tar.gz an encoding
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := (&net.Dialer{Timeout: stall}).DialContext(ctx, network, address)
			return impatient{c}, err
		},
	}}
}

// write replaces a file. The root keeps names and links of archives from leading out of the directory.
func write(root *os.Root, name string, mode os.FileMode, content io.Reader) error {
	if err := vacate(root, name); err != nil {
		return err
	}
	file, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Chmod(mode), file.Close())
}

// vacate makes the directory of a name, and removes the file that has the name.
func vacate(root *os.Root, name string) error {
	if err := root.Remove(name); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return root.MkdirAll(path.Dir(name), 0o755)
}
