package ssh

import (
	"bytes"
	"crypto/rand"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const sftpServer = "/usr/lib/openssh/sftp-server"

// movedBySFTP matches the line that sftp-server logs when it closes a file after a megabyte or more.
var movedBySFTP = regexp.MustCompile(`close .* (read|written) \d{7}`)

// eachWayForFiles runs a test against servers with and without a working SFTP, and checks in the
// server's log which way the content took.
func eachWayForFiles(t *testing.T, test func(*testing.T, *sshd)) {
	if _, err := os.Stat(sftpServer); err != nil {
		t.Skip("sftp-server is not installed")
	}
	for name, way := range map[string]struct {
		config, script string
		sftp           bool
	}{
		"SFTP":                 {script: "SERVER", sftp: true},
		"SFTP, one session":    {script: "SERVER", sftp: true, config: "MaxSessions 1\n"},
		"no SFTP":              {},
		"no SFTP, one session": {config: "MaxSessions 1\n"},
		"missing server":       {script: "exit 127"},
		"noisy shell":          {script: "echo Welcome; SERVER"},
		"forbidden requests":   {script: "SERVER -P read,write"},
	} {
		t.Run(name, func(t *testing.T) {
			log := writeFile(t, filepath.Join(t.TempDir(), "log"), "")
			if way.script != "" {
				script := strings.Replace(way.script, "SERVER", "exec "+sftpServer+" -e -l INFO 2>>"+log, 1)
				way.config += "Subsystem sftp /bin/sh " + writeFile(t, log+".sh", script)
			}
			test(t, startSSHD(t, way.config))
			if movedBySFTP.MatchString(read(t, log)) != way.sftp {
				t.Errorf("the content took the wrong way; the log of SFTP:\n%s", read(t, log))
			}
		})
	}
}

// cutter closes the connection of a transfer once, when it has received two megabytes.
type cutter struct {
	got   []byte
	files *transfer
	cut   bool
}

func (c *cutter) Write(p []byte) (int, error) {
	c.got = append(c.got, p...)
	if !c.cut && len(c.got) > 2<<20 {
		c.cut = true
		c.files.conn.Client.Conn.Close()
	}
	return len(p), nil
}

func TestDownloadResumes(t *testing.T) {
	content := make([]byte, 16<<20)
	rand.Read(content)
	path := writeFile(t, filepath.Join(t.TempDir(), "large"), string(content))
	eachWayForFiles(t, func(t *testing.T, s *sshd) {
		files, err := open(t, lanes(t, s.target(), Options{})).(*lane).transfer(testContext(t))
		if err != nil {
			t.Fatal(err)
		}
		defer files.close()
		out := &cutter{files: files}
		n, err := files.download(testContext(t), path, out)
		if err != nil || n != int64(len(content)) || !bytes.Equal(out.got, content) {
			t.Errorf("%d bytes arrived, %d were counted: %v", len(out.got), n, err)
		}
	})
}
