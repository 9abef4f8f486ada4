package api

import (
	"context"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// answering connects to a server that answers one request with its address, or hangs.
func answering(hangs string) steps.Dial {
	return func(_ context.Context, _, address string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			for buffer := make([]byte, 4096); ; {
				if _, err := server.Read(buffer); err != nil {
					return
				} else if address != hangs {
					_, _ = server.Write([]byte("HTTP/1.0 200 OK\r\n\r\n" + address))
					return
				}
			}
		}()
		return client, nil
	}
}

func TestSilentServerCostsSeconds(t *testing.T) {
	dropped := func(ctx context.Context, _, _ string) (net.Conn, error) {
		select {
		case <-ctx.Done():
		case <-time.After(2 * time.Minute):
		}
		return nil, context.DeadlineExceeded
	}
	ask := steps.Ask{API: steps.API{Servers: []steps.Server{{URL: "http://m1:80"}, {URL: "http://m2:80"}}}, Path: "/",
		Timeout: time.Minute}
	for name, c := range map[string]struct {
		dial   steps.Dial
		q      plan.Query
		answer string
		takes  time.Duration
	}{
		"the first server hangs":       {answering("m1:80"), ask, "m2:80", slow + tcpTimeout},
		"the asking host is cut off":   {dropped, ask, "m1:80", slow},
		"a test of the way has no aid": {dropped, steps.HTTP{URL: "http://m1:80/"}, "", httpTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Hour) // dials outlast their requests
			r, began := &Route{Client: &Client{DialThere: answering("")}, Host: "m3", Dial: c.dial}, time.Now()
			got, err := r.Read(t.Context(), []plan.Query{c.q})
			f, _ := got.Facts[c.q.Key()].(steps.HTTPFact)
			if err != nil || string(f.Body) != c.answer || (f.Status == http.StatusOK) != (c.answer != "") ||
				time.Since(began) != c.takes {
				t.Errorf("%s: %+v after %v: %v", name, f, time.Since(began), err)
			}
		})
	}
}
