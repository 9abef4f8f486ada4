package agent

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// archives are the names of files that the fetcher unpacks (Mesos docs/fetcher.md). This one knows
// those that tar can read.
var archives = regexp.MustCompile(`\.(tar|tar\.gz|tgz|tar\.bz2|tbz2|tar\.xz|txz)$`)

// fetch gets the files of a task before it starts, as the fetcher of Mesos does. The sandbox says
// what went wrong.
func (p *process) fetch(t *task.Info) error {
	for _, u := range t.Command.URIs {
		if err := fetchInto(p.env["MESOS_SANDBOX"], u); err != nil {
			fmt.Fprintf(os.Stderr, "Failed to fetch '%s': %s\n", u.Value, err)
			return info.Says("Failed to fetch all URIs for container '%s': exited with status 1", p.hello.Container)
		}
	}
	if inDocker(t) {
		return p.docker.pull(t, p.env["MESOS_SANDBOX"])
	}
	return nil
}

func fetchInto(sandbox string, u task.URI) error {
	file := filepath.Join(sandbox, u.OutputFile)
	if u.OutputFile == "" {
		file = filepath.Join(sandbox, path.Base(u.Value))
	}
	in, err := open(u.Value)
	if err != nil {
		return err
	}
	defer in.Close()
	mode := os.FileMode(0o644)
	if u.Executable {
		mode = 0o755
	}
	out, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	if closed := out.Close(); err == nil {
		err = closed
	}
	if err != nil || !u.Extract || u.Executable || !archives.MatchString(file) {
		return err
	}
	if said, err := exec.Command("tar", "-C", sandbox, "-xf", file).CombinedOutput(); err != nil {
		return fmt.Errorf("tar: %w: %s", err, said)
	}
	return nil
}

// open reads a URL, or a file of the agent's host.
func open(uri string) (io.ReadCloser, error) {
	if !strings.HasPrefix(uri, "http") {
		return os.Open(strings.TrimPrefix(uri, "file://"))
	}
	resp, err := http.Get(uri)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		resp.Body.Close()
		return nil, fmt.Errorf("HTTP response code: %d", resp.StatusCode)
	}
	return resp.Body, nil
}
