package ssh

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	cryptossh "golang.org/x/crypto/ssh"
)

// Limits of answers.
const (
	maxBody   = 128 << 20 // the list of agents of a large cluster has tens of megabytes
	maxAnswer = 64 << 10
)

type netAnswers struct {
	facts plan.Facts
	// prohibited could not be asked because the host forbids forwarding.
	prohibited []plan.Query
}

// errProhibited: the host's sshd forwards nothing.
var errProhibited = errors.New("the SSH server doesn't allow forwarding")

// ask answers the network queries through forwarded channels, all at the same
// time.
func (h *lane) ask(ctx context.Context, qs []plan.Query) <-chan netAnswers {
	out := make(chan netAnswers, 1)
	if len(qs) == 0 {
		out <- netAnswers{}
		return out
	}
	dialer := h.dialer()
	if dialer == nil {
		out <- netAnswers{facts: plan.Facts{}, prohibited: qs}
		return out
	}
	go func() {
		a := netAnswers{facts: plan.Facts{}}
		var mu sync.Mutex
		var wg sync.WaitGroup
		// sshd serves a channel each; more at a time help nobody.
		slots := make(chan struct{}, 16)
		for _, q := range qs {
			wg.Go(func() {
				slots <- struct{}{}
				defer func() { <-slots }()
				var fact any
				var err error
				switch q := q.(type) {
				case steps.HTTP:
					fact, err = h.all.secrets.try(forwarded(ctx, dialer))(q)
				case steps.TCP:
					fact, err = askTCP(ctx, q, dialer)
				case steps.Ask:
					fact, err = h.all.leaders.ask(q, h.all.secrets.try(forwarded(ctx, dialer)))
				}
				mu.Lock()
				defer mu.Unlock()
				if err != nil {
					a.prohibited = append(a.prohibited, q)
					return
				}
				a.facts[q.Key()] = fact
			})
		}
		wg.Wait()
		out <- a
	}()
	return out
}

// dialer connects through the host; nil when that cannot be done.
func (h *lane) dialer() dialFunc {
	h.mu.Lock()
	conn := h.conn
	h.mu.Unlock()
	if h.noForward.Load() || conn == nil {
		return nil
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := conn.Client.DialContext(ctx, network, addr)
		var refused *cryptossh.OpenChannelError
		if errors.As(err, &refused) {
			if refused.Reason == cryptossh.Prohibited || refused.Reason == cryptossh.UnknownChannelType {
				return nil, errProhibited
			}
			return nil, fmt.Errorf("cannot connect to %s: %s", addr, cmp.Or(refused.Message, "refused"))
		}
		return c, err
	}
}

func orTime(d, other time.Duration) time.Duration {
	if d <= 0 {
		return other
	}
	return d
}

type dialFunc func(ctx context.Context, network, addr string) (net.Conn, error)

// askHTTP's error means that forwarding is prohibited; everything else is a
// fact.
func askHTTP(ctx context.Context, q steps.HTTP, dialer dialFunc) (steps.HTTPFact, error) {
	limit := orTime(q.Timeout, 5*time.Second)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, cmp.Or(q.Method, http.MethodGet), q.URL, strings.NewReader(q.Body))
	if err != nil {
		return steps.HTTPFact{Error: err.Error()}, nil
	}
	for k, v := range q.Headers {
		if strings.EqualFold(k, "host") {
			req.Host = v
			continue
		}
		req.Header.Set(k, v)
	}
	if q.Authorization.IsSet() {
		req.Header.Set("Authorization", q.Authorization.Reveal())
	}
	var taken atomic.Bool // an attempt may go on after its time
	tr, err := q.TLS.Transport(func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := dialer(ctx, network, addr)
		if err == nil {
			taken.Store(true)
		}
		return c, err
	})
	if err != nil {
		return steps.HTTPFact{Error: err.Error()}, nil
	}
	tr.DisableKeepAlives = true
	client := &http.Client{Transport: tr, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	var ready atomic.Bool // the connection is ready for the request
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { ready.Store(true) }}
	res, err := client.Do(req.WithContext(httptrace.WithClientTrace(ctx, trace)))
	if err != nil {
		f := steps.HTTPFact{Taken: taken.Load()}
		f.Unsent = f.Taken && !ready.Load()
		if errors.Is(err, errProhibited) {
			return steps.HTTPFact{}, errProhibited
		}
		if errors.Is(err, context.DeadlineExceeded) {
			f.Error, f.Late = fmt.Sprintf("no answer within %s", limit), true
			return f, nil
		}
		var untrusted *tls.CertificateVerificationError
		var inner interface{ Unwrap() error }
		if errors.As(err, &inner) && inner.Unwrap() != nil {
			err = inner.Unwrap() // without the method and URL that the asker knows
		}
		f.Error, f.Untrusted = err.Error(), errors.As(err, &untrusted)
		return f, nil
	}
	defer res.Body.Close()
	f, err := factOf(res)
	if err != nil {
		f.Error = "the answer broke off: " + err.Error()
	}
	return f, nil
}

func askTCP(ctx context.Context, q steps.TCP, dialer dialFunc) (steps.TCPFact, error) {
	limit := orTime(q.Timeout, 3*time.Second)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	c, err := dialer(ctx, "tcp", q.Address)
	if err != nil {
		if errors.Is(err, errProhibited) {
			return steps.TCPFact{}, err
		}
		if ctx.Err() != nil {
			err = fmt.Errorf("no connection within %s", limit)
		}
		return steps.TCPFact{Error: err.Error(), Refused: refused(err.Error())}, nil
	}
	defer c.Close()
	f := steps.TCPFact{Open: true}
	if q.Send == "" {
		return f, nil
	}
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	if _, err := io.WriteString(c, q.Send); err != nil {
		f.Error = err.Error()
		return f, nil
	}
	if f.Answer, err = io.ReadAll(io.LimitReader(c, maxAnswer)); err != nil || ctx.Err() != nil {
		f.Error = fmt.Sprintf("the answer didn't end within %s", limit)
	}
	return f, nil
}

// askThere asks with curl on the host, where forwarding is forbidden. Everything
// travels in curl's configuration on its standard input, nothing on its command
// line. It costs a message more.
func (h *lane) askThere(ctx context.Context, qs []plan.Query, into plan.Facts) error {
	h.noForward.Store(true)
	var m steps.Message
	limit := 30 * time.Second
	var plain []plan.Query
	for _, q := range qs {
		if a, ok := q.(steps.Ask); ok {
			// What to ask next depends on the answer: a message each.
			f, err := h.all.leaders.ask(a, h.all.secrets.try(h.curl(ctx)))
			if err != nil {
				return err
			}
			into[q.Key()] = f
			continue
		}
		plain = append(plain, q)
	}
	if qs = plain; len(qs) == 0 {
		return nil
	}
	for _, q := range qs {
		switch q := q.(type) {
		case steps.HTTP:
			limit += orTime(q.Timeout, 5*time.Second)
			m.Items = append(m.Items, steps.Item{Name: "curl " + q.URL, Script: curlHTTP(q)})
		case steps.TCP:
			limit += orTime(q.Timeout, 3*time.Second)
			m.Items = append(m.Items, steps.Item{Name: "curl " + q.Address, Script: curlTCP(q)})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	rs, err := h.do(ctx, "checking the network from there", nil, m, false, nil)
	if err != nil {
		return err
	}
	for i, q := range qs {
		switch q := q.(type) {
		case steps.HTTP:
			into[q.Key()] = curlHTTPFact(q, rs[i])
		case steps.TCP:
			into[q.Key()] = curlTCPFact(rs[i])
		}
	}
	return nil
}

const noCurl = "command -v curl >/dev/null || { echo 'the SSH server forbids forwarding, and the host has no curl' >&2; exit 127; }\n"

// curlHTTP compares names and dates of certificates too, unlike steps.TLS: curl knows
// no way between that and no check at all.
func curlHTTP(q steps.HTTP) string {
	var c strings.Builder
	line := func(k, v string) string {
		return fmt.Sprintf("%s = \"%s\"\n", k, strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`, "\t", `\t`).Replace(v))
	}
	set := func(k, v string) { c.WriteString(line(k, v)) }
	// Curl before 7.33 speaks nothing newer, and knows no such option: in a file of options
	// it passes over that.
	c.WriteString("http1.1\n")
	set("request", cmp.Or(q.Method, "GET"))
	keys := make([]string, 0, len(q.Headers))
	for k := range q.Headers {
		keys = append(keys, k)
	}
	sort.Strings(keys)
	for _, k := range keys {
		set("header", k+": "+q.Headers[k])
	}
	if q.Authorization.IsSet() {
		set("header", "Authorization: "+q.Authorization.Reveal())
	}
	if q.Body != "" {
		set("header", "Expect:")
		set("data-binary", q.Body)
	}
	ask := func(url string) string {
		return fmt.Sprintf("printf %%s %s | curl -q -sS -i --raw --max-time %d -K -", steps.Quote(line("url", url)+c.String()), seconds(orTime(q.Timeout, 5*time.Second)))
	}
	if at, plain := strings.CutPrefix(q.URL, "http://"); plain && q.TLS.CA != "" {
		// No handshake, another name, not trusted: nothing was sent yet.
		return noCurl + curlTLS(ask("https://"+at), q.TLS) + "s=$?\ncase $s in 35 | 51 | 60) ;; *) exit $s ;; esac\n" + ask(q.URL) + " || exit $s"
	}
	return noCurl + curlTLS(ask(q.URL), q.TLS)
}

// curlTLS gives curl its certificates without storing them. A shell may keep the text after <<
// in a file for a moment, so the key goes through a pipe.
func curlTLS(ask string, t steps.TLS) string {
	here := func(fd int, text string) string {
		return fmt.Sprintf("%s\ncf-end-%d\n", strings.TrimRight(text, "\n"), fd)
	}
	switch {
	case t.CA == "":
		return ask
	case t.Certificate == "":
		return ask + " --cacert /dev/fd/3 3<<'cf-end-3'\n" + here(3, t.CA)
	}
	return fmt.Sprintf("printf %%s %s | { %s --cacert /dev/fd/3 --cert /dev/fd/4 --key /dev/fd/5 3<<'cf-end-3' 4<<'cf-end-4'\n%s%s} 5<&0\n",
		steps.Quote(t.Key.Reveal()), ask, here(3, t.CA), here(4, t.Certificate))
}

func curlTCP(q steps.TCP) string {
	return noCurl + fmt.Sprintf("printf %%s %s | curl -q -sS -v --max-time %d %s", steps.Quote(q.Send), seconds(orTime(q.Timeout, 3*time.Second)), steps.Quote("telnet://"+q.Address))
}

func seconds(d time.Duration) int { return int((d + time.Second - 1) / time.Second) }

func curlHTTPFact(q steps.HTTP, r steps.Result) steps.HTTPFact {
	if r.Status != 0 && len(r.Stdout) == 0 {
		const noProxy, noHost, noConnection, timedOut, noProgram = 5, 6, 7, 28, 127
		const noHandshake, otherName, noTrust = 35, 51, 60
		f := steps.HTTPFact{Error: strings.TrimSpace(string(r.Stderr)), Taken: true, Late: r.Status == timedOut, Untrusted: r.Status == noTrust}
		switch r.Status {
		case noProxy, noHost, noConnection, noProgram:
			f.Taken = false
		case noHandshake, otherName, noTrust:
			// Under an http URL, the request is sent in plaintext after a failed handshake.
			f.Unsent = strings.HasPrefix(q.URL, "https://")
		}
		return f
	}
	in := bufio.NewReader(bytes.NewReader(r.Stdout))
	for {
		res, err := http.ReadResponse(in, nil)
		if err != nil {
			return steps.HTTPFact{Error: "the answer isn't HTTP: " + err.Error(), Taken: true}
		}
		if res.StatusCode == http.StatusContinue {
			continue
		}
		f, err := factOf(res)
		if err != nil || r.Status != 0 {
			f.Error = "the answer broke off: " + strings.TrimSpace(string(r.Stderr))
		}
		return f
	}
}

func curlTCPFact(r steps.Result) steps.TCPFact {
	// curl -v says "Connected to" once it is; 28 is its time-out, which a
	// server that waits for more ends in.
	open := r.Status == 0 || strings.Contains(string(r.Stderr), "Connected to")
	f := steps.TCPFact{Open: open, Answer: r.Stdout[:min(len(r.Stdout), maxAnswer)]}
	if !open {
		lines := strings.Split(strings.TrimSpace(string(r.Stderr)), "\n")
		f.Error = lines[len(lines)-1]
		f.Refused = refused(f.Error)
	}
	return f
}

// factOf reads an answer; with an error, the body isn't complete.
func factOf(res *http.Response) (steps.HTTPFact, error) {
	body, err := io.ReadAll(io.LimitReader(res.Body, maxBody))
	return steps.HTTPFact{Status: res.StatusCode, Body: body, Location: res.Header.Get("Location"), Leader: res.Header.Get("X-Leader"), Taken: true}, err
}

// refused reads why sshd or curl could not connect: both pass on the text of the error
// alone, in English.
func refused(text string) bool { return strings.Contains(strings.ToLower(text), "refused") }
