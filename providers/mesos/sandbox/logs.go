package sandbox

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

const (
	// page is how many bytes an agent returns per request (Mesos src/files/files.cpp).
	page = 16 * 4096
	// overlap is how many bytes are read again, to see that a file is still the same one.
	overlap = 1024
	// rotated ends the name of the previous log, for logrotate and for Mesos' own module.
	rotated = ".1"
)

// routineLine matches the information that an executor or the fetcher writes to the task's stderr, such as each health
// check and the settings of TLS. Their warnings and errors are no routine.
var routineLine = lazy.Compile(`^I\d+ [\d:.]+ +\d+ (checker_process|exec|executor|fetcher|logging|openssl)\.cpp:|` +
	`^NOTE: Set LIBPROCESS_SSL_|^LIBPROCESS_SSL_\w+ set to true$`)

// cursor is the position in the log of a sandbox.
type cursor struct {
	suffix string // rotated while the rest of the previous log is read
	at     int    // how much of the file was read; -1 at first
	seen   []byte // the bytes before at
}

func (c *cursor) query(file string) string {
	return "/files/read?" + url.Values{"path": {file + c.suffix},
		"offset": {fmt.Sprint(c.at - len(c.seen))}, "length": {fmt.Sprint(page)}}.Encode()
}

// advance takes the answer to query, which is empty for a missing file, and returns its new bytes. If the cursor has
// moved to another file, that must be read next.
func (c *cursor) advance(data []byte) (fresh []byte, moved bool) {
	fresh, same := bytes.CutPrefix(data, c.seen)
	switch {
	case same && len(fresh) > 0:
		c.at, c.seen = c.at+len(fresh), data[max(0, len(data)-overlap):]
		return fresh, false
	case c.suffix == rotated:
		*c = cursor{}
	case same:
		return nil, false
	default:
		c.suffix = rotated
	}
	return nil, true
}

// Logs implements app.Workload.Logs.
func (c Cluster) Logs(ask app.Ask, tasks []app.Instance, stream string,
	last int) (func() ([]app.LogChunk, error), error) {
	path := func(b *sandbox) string { return b.log.query(b.directory + "/" + stream) }
	what := "the " + stream + " of its task"
	boxes, err := c.locate(ask, tasks)
	if err == nil {
		err = each(ask, boxes, what, path, func(b *sandbox, p message.FilePart) error {
			b.log.at = max(0, p.Offset-last)
			return nil
		})
	}
	return func() (out []app.LogChunk, err error) {
		for due := boxes; len(due) > 0 && err == nil; {
			var moved []*sandbox
			err = each(emptyIfMissing(ask), due, what, path, func(b *sandbox, p message.FilePart) error {
				if fresh, again := b.log.advance(p.Data); again {
					moved = append(moved, b)
				} else if len(fresh) > 0 {
					out = append(out, app.LogChunk{Task: b.task, Text: fresh, Routine: routineLine})
				}
				return nil
			})
			due = moved
		}
		return out, err
	}, err
}

// emptyIfMissing reads a missing file as an empty one: a rotation may keep no previous log, or make the next one later.
func emptyIfMissing(ask app.Ask) app.Ask {
	return func(queries ...plan.Query) (plan.Facts, error) {
		f, err := ask(queries...)
		for _, q := range queries {
			if operator.Unknown(f, q.(steps.Ask)) {
				f[q.Key()] = steps.HTTPFact{Status: http.StatusOK, Body: []byte("{}")}
			}
		}
		return f, err
	}
}
