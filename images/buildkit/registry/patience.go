package registry

import (
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/clusterform/clusterform/plan/debuglog"
)

// patient waits as long as a registry asks for with Retry-After (RFC 9110, 10.2.3)
// when it answers 429 or 503, and asks again. Other retries are up to the client.
type patient struct{ http.RoundTripper }

const (
	longestWait = 2 * time.Minute
	mostWaits   = 5
)

func (p patient) RoundTrip(req *http.Request) (*http.Response, error) {
	for n := 0; ; n++ {
		res, err := debuglog.RoundTrip(p.RoundTripper, req)
		if err != nil || n == mostWaits || res.StatusCode != http.StatusTooManyRequests && res.StatusCode != http.StatusServiceUnavailable {
			return res, err
		}
		wait := retryAfter(res.Header.Get("Retry-After"), time.Now())
		end, limited := req.Context().Deadline()
		if wait <= 0 || wait > longestWait || limited && time.Until(end) <= wait {
			return res, nil
		}
		again := req.Clone(req.Context())
		if req.Body != nil && req.Body != http.NoBody {
			if req.GetBody == nil {
				return res, nil // what was sent can't be sent twice
			}
			if again.Body, err = req.GetBody(); err != nil {
				return res, nil
			}
		}
		_, _ = io.Copy(io.Discard, io.LimitReader(res.Body, 64<<10))
		_ = res.Body.Close()
		select {
		case <-time.After(wait):
		case <-req.Context().Done():
			return nil, req.Context().Err()
		}
		req = again
	}
}

// retryAfter is the time to wait: the header holds seconds or a date.
func retryAfter(header string, now time.Time) time.Duration {
	if n, err := strconv.Atoi(header); err == nil {
		return time.Duration(min(n, int(time.Hour/time.Second))) * time.Second
	}
	if at, err := http.ParseTime(header); err == nil {
		return at.Sub(now)
	}
	return 0
}
