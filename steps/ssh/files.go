package ssh

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/ssh/dial"
	"github.com/clusterform/clusterform/steps/ssh/session"
	"github.com/pkg/sftp"
	cryptossh "golang.org/x/crypto/ssh"
)

// transfer moves files to and from a host as the login user. Large ones go by SFTP. If that fails
// for any reason, a command does the work: it runs with every sshd and login shell, and its errors
// name their cause, such as a full disk.
type transfer struct {
	h    *lane
	conn *dial.Conn
	// second says that conn was dialled for this transfer, because the lane's takes no more sessions.
	second bool
	// used says that conn has accepted a session. It accepts the next as soon as sshd has ended that one.
	used bool
}

// transfer begins a transfer. The lane may be busy meanwhile.
func (h *lane) transfer(ctx context.Context) (t *transfer, err error) {
	t = &transfer{h: h, conn: h.connection()}
	if t.second = t.conn == nil; t.second {
		t.conn, err = h.dial(ctx, true)
	}
	return t, err
}

func (t *transfer) close() {
	if t.second {
		t.conn.Close()
	}
}

// commandError is the failure of a command on a working connection.
type commandError string

func (e commandError) Error() string { return string(e) }

// stage creates a private directory and returns its path. An existing one is used if it is private and
// belongs to the user; otherwise the path gets a random suffix.
func (t *transfer) stage(ctx context.Context, dir string) (string, error) {
	var out strings.Builder
	err := t.run(ctx, nil, &out, `umask 077; d=$1
if mkdir "$d" 2>/dev/null; then :
elif [ -d "$d" ] && ! [ -L "$d" ] && [ -O "$d" ] && case $(ls -ld "$d") in drwx------*) ;; *) false ;; esac; then :
else d=$2; mkdir "$d" || exit 1; fi
printf %s "$d"`, dir, dir+"-"+session.Nonce()[:12])
	return out.String(), err
}

// put writes to PATH.part from an offset on, and renames it when it has its full size. Each call of
// rest reads the content from that offset.
func (t *transfer) put(ctx context.Context, path string, from, size int64, rest func() io.Reader) error {
	if size-from >= sftpThreshold {
		err := t.withSFTP(ctx, func(c *sftp.Client) error { return putBySFTP(c, path, from, rest()) })
		if err == nil || ctx.Err() != nil {
			return err
		}
	}
	// The end of the input proves nothing: it also comes when the connection is lost.
	return t.run(ctx, rest(), io.Discard, `umask 077; dd if=/dev/null of="$1.part" bs=1 seek="$2" 2>/dev/null
cat >>"$1.part" && [ "$(wc -c <"$1.part")" -eq "$3" ] && mv -f "$1.part" "$1"`,
		path, strconv.FormatInt(from, 10), strconv.FormatInt(size, 10))
}

// missingFile is the exit status of get for a file that doesn't exist.
const missingFile = 44

// get copies a file to out, from an offset on. A missing file is fs.ErrNotExist.
func (t *transfer) get(ctx context.Context, path string, from int64, out io.Writer) error {
	return t.run(ctx, nil, out, `[ -e "$1" ] || exit $2; exec tail -c "+$3" "$1"`,
		path, strconv.Itoa(missingFile), strconv.FormatInt(from+1, 10))
}

// download is get for a large file. It resumes on a new connection if one is lost after it has
// brought a part of the file. It returns the size.
func (t *transfer) download(ctx context.Context, path string, out io.Writer) (int64, error) {
	got := &countingWriter{w: out}
	for {
		before := got.n
		err := t.withSFTP(ctx, func(c *sftp.Client) error { return getBySFTP(c, path, got.n, got) })
		if err != nil && ctx.Err() == nil {
			err = t.get(ctx, path, got.n, got)
		}
		if err == nil || ctx.Err() != nil || got.n == before {
			return got.n, err
		}
		conn, err := t.h.dial(ctx, true)
		if err != nil {
			return got.n, err
		}
		t.close()
		*t = transfer{h: t.h, conn: conn, second: true}
	}
}

// Download copies a file that the login user may read. It returns how much it has written.
func (l *Lanes) Download(ctx context.Context, host, path string, out io.Writer) (int64, error) {
	h, err := l.open(ctx, host)
	if err != nil {
		return 0, err
	}
	t, err := h.transfer(ctx)
	if err != nil {
		return 0, err
	}
	defer t.close()
	return t.download(ctx, path, out)
}

type countingWriter struct {
	w io.Writer
	n int64
}

func (c *countingWriter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	return n, err
}

// run runs a script with arguments.
func (t *transfer) run(ctx context.Context, in io.Reader, out io.Writer, script string, args ...string) error {
	mark, head := session.Nonce(), "set --"
	for _, a := range args {
		head += " " + steps.Quote(a)
	}
	var stderr bytes.Buffer
	var pipe io.Reader
	s, err := t.session(ctx, func(s *cryptossh.Session) (err error) {
		s.Stdin, s.Stderr = in, &stderr
		if pipe, err = s.StdoutPipe(); err != nil {
			return err
		}
		return s.Start(session.Command(head + "\necho " + mark + "\n" + script))
	})
	if err != nil {
		return err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Close() })()
	stdout := bufio.NewReader(pipe)
	unmarked := skipTo(stdout, mark)
	if _, err := io.Copy(out, stdout); err != nil {
		return err
	}
	err = s.Wait()
	exit, exited := errors.AsType[*cryptossh.ExitError](err)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case unmarked != nil:
		return errors.Join(errors.New("no POSIX shell answered"), err)
	case exited && exit.ExitStatus() == missingFile:
		return fs.ErrNotExist
	case exited:
		return commandError(cmp.Or(lastLine(stderr.String()), exit.Error()))
	}
	return err
}

// session starts a command on the lane's connection or, if sshd allows no more sessions there, on a
// second connection. A connection that ssh shares refuses the command, not the session.
func (t *transfer) session(ctx context.Context, start func(*cryptossh.Session) error) (*cryptossh.Session, error) {
	for tries := 0; ; tries++ {
		s, err := t.conn.Client.NewSession()
		if err == nil {
			if err = start(s); err == nil {
				t.used = true
				return s, nil
			}
			s.Close()
		}
		switch {
		case !t.used && !t.second:
			if t.conn, err = t.h.dial(ctx, true); err != nil {
				return nil, err
			}
			t.second = true
		case t.used && t.conn.Cause() == nil && tries < 100 && ctx.Err() == nil:
			time.Sleep(20 * time.Millisecond)
		default:
			return nil, t.h.broken(t.conn, "opening a session for files", err)
		}
	}
}

// skipTo reads up to the line that ends with a mark. A login shell may print something before it runs
// a command, even an incomplete line.
func skipTo(r *bufio.Reader, mark string) error {
	for {
		if line, err := r.ReadString('\n'); err != nil || strings.HasSuffix(line, mark+"\n") {
			return err
		}
	}
}

func lastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return lines[len(lines)-1]
}

// stageDir is the directory for a user's uploads. Each configuration has its own, so runs of others
// never touch its files. Its own runs hold the lock, and continue what the previous one left.
func stageDir(user, configuration string) string {
	return "/var/tmp/clusterform-" + strings.Map(func(r rune) rune {
		if r == '/' || r == '\'' || r < ' ' {
			return '_'
		}
		return r
	}, user+"-"+configuration)
}
