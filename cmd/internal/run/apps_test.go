package run

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/app"
)

// crashed is a workload with one failed task, which wrote to these streams.
type crashed struct {
	app.Workload
	streams string
}

func (crashed) Tasks(app.Ask, bool) ([]app.Instance, error) {
	return []app.Instance{{ID: "web.1", State: app.Failed}}, nil
}

func (c crashed) Logs(_ app.Ask, _ []app.Instance, stream string, _ int) (func() ([]app.LogChunk, error), error) {
	unread := strings.Contains(c.streams, stream)
	return func() ([]app.LogChunk, error) {
		if !unread {
			return nil, nil
		}
		unread = false
		return []app.LogChunk{{Text: []byte("no disk\n")}}, nil
	}, nil
}

func TestEmptyLogNamesTheOtherStream(t *testing.T) {
	for _, c := range []struct{ written, read, want string }{
		{"stderr", app.Stdout, "Add -stderr"},
		{"stdout", app.Stderr, "Leave out -stderr"},
		{"stdout stderr", app.Stdout, ""},
		{"", app.Stdout, ""},
	} {
		o := app.LogOptions{Stream: c.read, Bytes: 100, Failed: true}
		ds, err := readLogs(t.Context(), app.Apps, crashed{streams: c.written}, nil, o, 0, func([]app.LogChunk) {})
		if err != nil || ds.HasErrors() || (len(ds) == 0) != (c.want == "") ||
			len(ds) > 0 && !strings.Contains(ds[0].Detail, c.want) {
			t.Errorf("%+v: got %v, %v", c, ds, err)
		}
	}
}
