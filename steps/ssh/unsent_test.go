package ssh

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// refusingAddress refuses connections until the test ends. The address of a closed listener may
// not: another test can get its port, and a child process between fork and exec keeps it open.
func refusingAddress(t *testing.T) string {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	syscall.CloseOnExec(fd)
	t.Cleanup(func() { syscall.Close(fd) })
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	bound, err := syscall.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("127.0.0.1:%d", bound.(*syscall.SockaddrInet4).Port)
}

// The result of a call is only unknown if the server may have received the request.
func TestUnsentRequest(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]string{"tunnel": "", "curl": "AllowTcpForwarding no"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var received atomic.Int32
			abort := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
				received.Add(1)
				panic(http.ErrAbortHandler)
			})
			plain, secured := httptest.NewServer(abort), httptest.NewUnstartedServer(abort)
			defer plain.Close()
			certificate, _ := selfSigned(t)
			_, otherCA := selfSigned(t)
			secured.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
			secured.StartTLS()
			defer secured.Close()

			const unsent, lost = "no server accepted it", "the answer was lost"
			h := open(t, lanes(t, startSSHD(t, config).target(), Options{}))
			for _, c := range []struct {
				name, url, ca, want string
				received            int32
			}{
				{"connection refused", "http://" + refusingAddress(t), "", unsent, 0},
				{"untrusted certificate", secured.URL, otherCA, unsent, 0},
				{"server without TLS", "https://" + plain.Listener.Addr().String(), otherCA, unsent, 0},
				{"no answer", plain.URL, "", lost, 1},
				{"no answer to plaintext after a failed handshake", plain.URL, otherCA, lost, 1},
			} {
				api := steps.API{Servers: []steps.Server{{URL: c.url}}, TLS: steps.TLS{CA: c.ca, Lenient: true}}
				put := steps.Ask{API: api, Method: "PUT", Path: "/"}
				call := steps.Call{What: "set it", Timeout: time.Nanosecond, Next: once(put)}
				batch := plan.Batch{Steps: []plan.Step{{Key: "x", Ops: []plan.Operation{call}}}}
				out, err := h.Run(testContext(t), batch, func(plan.Progress) {})
				if err != nil {
					t.Fatal(err)
				}
				if n := received.Swap(0); n != c.received || !strings.Contains(fmt.Sprint(out[0].Err), c.want) {
					t.Errorf("%s: %d requests and %v, want %d and %q", c.name, n, out[0].Err, c.received, c.want)
				}
			}
		})
	}
}
