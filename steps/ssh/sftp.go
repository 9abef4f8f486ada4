package ssh

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/pkg/sftp"
	cryptossh "golang.org/x/crypto/ssh"
)

const (
	// sftpThreshold is the size from which an upload is worth the further round trips of SFTP.
	sftpThreshold = 1 << 20
	// sftpRequests are in flight at a time. With 32 kB each, they fill sshd's window of 2 MB twice.
	sftpRequests = 128
	// sftpGreeting is how long a server may take to announce its version.
	sftpGreeting = 15 * time.Second
)

// withSFTP does work in an SFTP session. It fails if sshd has no such subsystem, if the login shell
// prints something before it, and on a connection that ssh shares.
func (t *transfer) withSFTP(ctx context.Context, work func(*sftp.Client) error) error {
	s, err := t.session(ctx, func(*cryptossh.Session) error { return nil })
	if err != nil {
		return err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Close() })()
	requests, err := s.StdinPipe()
	if err != nil {
		return err
	}
	answers, err := s.StdoutPipe()
	if err != nil {
		return err
	}
	if err := s.RequestSubsystem("sftp"); err != nil {
		return err
	}
	silence := time.AfterFunc(sftpGreeting, func() { s.Close() })
	client, err := sftp.NewClientPipe(answers, requests, sftp.MaxConcurrentRequestsPerFile(sftpRequests))
	silence.Stop()
	if err != nil {
		return err
	}
	defer client.Close()
	return work(client)
}

// putBySFTP is put. sshd handles requests in order, so an interrupted upload leaves no gap.
func putBySFTP(client *sftp.Client, path string, from int64, in io.Reader) error {
	flags := os.O_WRONLY | os.O_CREATE
	if from == 0 {
		flags |= os.O_TRUNC
	}
	part, err := client.OpenFile(path+".part", flags)
	if err != nil {
		return err
	}
	if _, err = part.Seek(from, io.SeekStart); err == nil {
		_, err = part.ReadFromWithConcurrency(in, sftpRequests)
	}
	if err := errors.Join(err, part.Close()); err != nil {
		return err
	}
	return client.PosixRename(path+".part", path)
}

// getBySFTP copies a file from an offset on.
func getBySFTP(client *sftp.Client, path string, from int64, out io.Writer) error {
	file, err := client.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	if _, err := file.Seek(from, io.SeekStart); err != nil {
		return err
	}
	_, err = file.WriteTo(out)
	return err
}
