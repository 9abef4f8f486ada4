package haproxy

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// Master is the path of the socket of HAProxy's master process (management.txt, 9.4).
type Master string

// ask sends commands and returns their answers as one text.
func (m Master) ask(commands ...string) (string, error) {
	conn, err := net.DialTimeout("unix", string(m), time.Second)
	if err != nil {
		return "", fmt.Errorf("HAProxy doesn't answer: %w", err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(10 * time.Second))
	if _, err := io.WriteString(conn, strings.Join(commands, "; ")+"\n"); err != nil {
		return "", err
	}
	conn.(*net.UnixConn).CloseWrite()
	var answer bytes.Buffer
	_, err = answer.ReadFrom(conn)
	return answer.String(), err
}

// Worker is a process that serves. After a reload, earlier workers finish their connections, and
// accept no changes.
type Worker struct {
	master Master
	PID    string
}

func (w Worker) ask(commands ...string) (string, error) {
	return w.master.ask(append([]string{"@!" + w.PID}, commands...)...)
}

// Workers returns the present worker, and after it the earlier ones.
func (m Master) Workers() (out []Worker, err error) {
	answer, err := m.ask("show proc")
	for line := range strings.Lines(answer) {
		if f := strings.Fields(line); len(f) > 1 && f[1] == "worker" {
			out = append(out, Worker{m, f[0]})
		}
	}
	if err == nil && len(out) == 0 {
		err = errors.New("HAProxy has no worker")
	}
	return out, err
}

// Shape returns the shape of the worker's configuration; see Config.Text.
func (w Worker) Shape() (string, error) {
	answer, err := w.ask("show info")
	if err == nil && !strings.HasPrefix(answer, "Name: ") {
		err = fmt.Errorf("HAProxy's worker doesn't answer: %.80q", answer)
	}
	_, rest, _ := strings.Cut(answer, "\ndescription: ")
	shape, _, _ := strings.Cut(rest, "\n")
	return shape, err
}

// Reload starts a worker that reads the files again, and waits until it has this shape. It inherits
// the listening sockets, so no connection is refused.
func (m Master) Reload(ctx context.Context, shape string) error {
	_, _ = m.ask("reload") // the master may end the connection before it answers
	for range 500 {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(20 * time.Millisecond):
		}
		if workers, err := m.Workers(); err == nil {
			if now, _ := workers[0].Shape(); now == shape {
				return nil
			}
		}
	}
	return errors.New("HAProxy didn't load its new configuration; another program may use one of its ports")
}

// Server is a server as a worker has it.
type Server struct {
	Weight, Connections int
	Left, Down          bool
	Since               int // seconds since Left or Down changed
	table.Counts
}

// Servers returns the worker's servers by backend and name.
func (w Worker) Servers() (map[string]map[string]Server, error) {
	answer, err := w.ask("show stat -1 4 -1")
	lines := bufio.NewScanner(strings.NewReader(answer))
	if err != nil || !lines.Scan() || !strings.HasPrefix(lines.Text(), "# pxname,") {
		return nil, fmt.Errorf("HAProxy doesn't list its servers: %v %.80q", err, answer)
	}
	// The first columns are the same in all versions, and contain no commas (management.txt, 9.1).
	const backend, name, sessions, status, weight, lastChange = 0, 1, 4, 17, 18, 23
	const unanswered, status2xx, status3xx, status4xx, status5xx = 14, 40, 41, 42, 43
	out := map[string]map[string]Server{}
	for lines.Scan() {
		f := strings.SplitN(lines.Text(), ",", status5xx+2)
		if len(f) <= status5xx {
			continue
		}
		number := func(column int) int { n, _ := strconv.Atoi(f[column]); return n }
		if out[f[backend]] == nil {
			out[f[backend]] = map[string]Server{}
		}
		if f[name] != waiter {
			c := table.Counts{Errors: number(unanswered) + number(status5xx), Rejected: number(status4xx)}
			c.Requests = number(status2xx) + number(status3xx) + c.Errors + c.Rejected
			out[f[backend]][f[name]] = Server{Weight: number(weight), Connections: number(sessions),
				Left: strings.HasPrefix(f[status], "MAINT"), Down: strings.HasPrefix(f[status], "DOWN"),
				Since: number(lastChange), Counts: c}
		}
	}
	return out, nil
}

// keepSeconds is how long a server stays after it has left. A request that waits for its next retry
// isn't counted as a connection, and may still refer to it.
const keepSeconds = 30

// poolDefaults are the defaults of a server in the file. HAProxy 2.6 doesn't give them to a server that is added
// later, which then reuses no connection.
const poolDefaults = "pool-max-conn -1 pool-purge-delay 5s"

// commands returns what takes a worker from its servers to those of the configuration. All servers
// are added before any leaves. A server that has left gets no new connections and keeps its own.
func (c Config) commands(have map[string]map[string]Server) []string {
	var first, last []string
	for _, r := range c.Routes {
		backend := Backend(r)
		servers, known := have[backend]
		if !known {
			continue
		}
		wanted, ids := map[string]bool{}, idsOf(c.Servers[backend])
		for address, weight := range c.Servers[backend] {
			name := ServerName(address)
			id := backend + "/" + name
			wanted[name] = true
			s, there := servers[name]
			if !there {
				add := fmt.Sprintf("add server %s %s id %d weight %d %s %s", id, address, ids[address], weight,
					poolDefaults, c.optionsOf(r))
				first = append(first, add, "enable health "+id)
				if r.Sticky && !r.TCP {
					first = append(first, "enable dynamic-cookie backend "+backend)
				}
			} else if s.Weight != weight {
				first = append(first, fmt.Sprintf("set weight %s %d", id, weight))
			}
			if !there || s.Left {
				first = append(first, "enable server "+id)
			}
		}
		for name, s := range servers {
			switch {
			case wanted[name]:
			case !s.Left:
				last = append(last, "disable server "+backend+"/"+name)
			case s.Connections == 0 && s.Since >= keepSeconds:
				last = append(last, "del server "+backend+"/"+name)
			}
		}
	}
	return append(first, last...)
}

// Draining counts the connections to servers that the configuration doesn't have.
func (c Config) Draining(have map[string]map[string]Server) (n int) {
	for backend, servers := range have {
		wanted := map[string]bool{}
		for address := range c.Servers[backend] {
			wanted[ServerName(address)] = true
		}
		for name, s := range servers {
			if !wanted[name] {
				n += s.Connections
			}
		}
	}
	return n
}

// Enforce gives the present worker the servers of the configuration, and returns those that it then has.
func (w Worker) Enforce(c Config) (map[string]map[string]Server, error) {
	have, err := w.Servers()
	commands := c.commands(have)
	if len(commands) == 0 {
		return have, err
	}
	var answers strings.Builder
	for some := range slices.Chunk(commands, 15) { // these fit into HAProxy's buffer
		answer, err := w.ask(some...)
		if err != nil {
			return have, err
		}
		answers.WriteString(answer)
	}
	// Answers have no status, so the effect counts. A server that isn't deleted does no harm.
	have, err = w.Servers()
	for _, command := range c.commands(have) {
		if !strings.HasPrefix(command, "del ") {
			return have, fmt.Errorf("HAProxy didn't carry out %q: %.200q", command, strings.TrimSpace(answers.String()))
		}
	}
	return have, err
}
