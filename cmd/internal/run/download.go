package run

import (
	"bufio"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile"
	"github.com/clusterform/clusterform/steps/ssh"
)

// downloader reads files as the login user, by SFTP where the host has it.
type downloader interface {
	Download(ctx context.Context, host, path string, out io.Writer) (int64, error)
}

var _ downloader = (*ssh.Lanes)(nil)

// download streams the copy of a store from its host.
func (s *Session) download(ctx context.Context, on executor, e backupfile.Entry, file string) io.ReadCloser {
	ctx, cancel := context.WithCancel(ctx)
	from, to := io.Pipe()
	d := &download{in: from}
	over := make(chan struct{})
	d.progress = func() { s.tell(plan.ApplyLine, e, fmt.Sprintf("download: %d of %d MB", d.got>>20, e.Size>>20)) }
	d.end = func() {
		cancel()
		from.Close()
		if <-over; d.got == e.Size {
			s.tell(plan.ApplyDone, e, "")
		}
	}
	go func() {
		defer close(over)
		to.CloseWithError(fetch(ctx, on, e.Host, file, to))
	}()
	return d
}

// fetch copies a file that only root can read. SFTP doesn't pass sudo, and a copy for the login user
// would show secrets to all of that user's processes. So commands fetch what SFTP doesn't.
func fetch(ctx context.Context, on executor, host, file string, out io.Writer) error {
	var got int64
	if files, ok := on.(downloader); ok {
		var err error
		if got, err = files.Download(ctx, host, file, out); err == nil || ctx.Err() != nil {
			return err
		}
	}
	for {
		n, err := fetchByCommand(ctx, on, host, file, got, out)
		if err == nil || n == 0 || ctx.Err() != nil {
			return err
		}
		got += n
	}
}

// fetchByCommand copies a file from an offset on, as the user that applies changes.
func fetchByCommand(ctx context.Context, on executor, host, file string, offset int64, out io.Writer) (int64, error) {
	mark := rand.Text() // login shells may print something first
	line := "sh -c " + steps.Quote(fmt.Sprintf("echo %s; exec tail -c +%d %s", mark, offset+1, steps.Quote(file)))
	from, to := io.Pipe()
	defer from.Close()
	go func() {
		var said strings.Builder
		status, err := on.Execute(ctx, host, line, ssh.Terminal{In: strings.NewReader(""), Out: to, Err: &said})
		if status != 0 {
			err = fmt.Errorf("the download ended with status %d: %s", status, strings.TrimSpace(said.String()))
		}
		to.CloseWithError(err)
	}()
	in := bufio.NewReader(from)
	for {
		text, err := in.ReadString('\n')
		if err != nil {
			return 0, err
		}
		if strings.HasSuffix(text, mark+"\n") {
			return io.Copy(out, in)
		}
	}
}

type download struct {
	in            io.Reader
	got           int64
	told          time.Time
	progress, end func()
}

func (d *download) Read(p []byte) (int, error) {
	n, err := d.in.Read(p)
	if d.got += int64(n); time.Since(d.told) > time.Second {
		d.told = time.Now()
		d.progress()
	}
	return n, err
}

func (d *download) Close() error {
	d.end()
	return nil
}
