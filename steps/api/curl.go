package api

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Curl returns a message that answers HTTP and TCP queries with curl, for hosts whose sshd forwards
// nothing, and how long it may take. Everything that is sent, credentials included, travels on curl's
// standard input, never on its command line.
func Curl(qs []plan.Query) (m steps.Message, limit time.Duration, decode func([]steps.Result) plan.Facts) {
	limit = 30 * time.Second
	for _, q := range qs {
		switch q := q.(type) {
		case steps.HTTP:
			limit += cmp.Or(q.Timeout, httpTimeout)
			m.Items = append(m.Items, steps.Item{Name: "curl " + q.URL, Script: curlHTTP(q)})
		case steps.TCP:
			limit += cmp.Or(q.Timeout, tcpTimeout)
			m.Items = append(m.Items, steps.Item{Name: "curl " + q.Address, Script: curlTCP(q)})
		}
	}
	return m, limit, func(rs []steps.Result) plan.Facts {
		facts := plan.Facts{}
		for i, q := range qs {
			if h, ok := q.(steps.HTTP); ok {
				facts[q.Key()] = curlHTTPFact(h, rs[i])
			} else {
				facts[q.Key()] = curlTCPFact(rs[i])
			}
		}
		return facts
	}
}

const noCurl = "command -v curl >/dev/null ||\n" +
	"{ echo 'the SSH server forbids forwarding, and the host has no curl' >&2; exit 127; }\n"

// curlHTTP checks names and dates of certificates even with TLS.Lenient: curl can only check all or
// nothing.
func curlHTTP(q steps.HTTP) string {
	var c strings.Builder
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`, "\t", `\t`)
	line := func(k, v string) string { return k + ` = "` + escape.Replace(v) + "\"\n" }
	set := func(k, v string) { c.WriteString(line(k, v)) }
	// curl before 7.33 doesn't have this option, but ignores it in a file.
	c.WriteString("http1.1\n")
	set("request", cmp.Or(q.Method, "GET"))
	for _, k := range slices.Sorted(maps.Keys(q.Headers)) {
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
		return fmt.Sprintf("printf %%s %s | curl -q -sS -i --raw --max-time %d -K -",
			steps.Quote(line("url", url)+c.String()), seconds(cmp.Or(q.Timeout, httpTimeout)))
	}
	if at, plain := strings.CutPrefix(q.URL, "http://"); plain && q.TLS.TriesTLS() {
		// No handshake, another name, not trusted: nothing was sent yet.
		return noCurl + curlTLS(ask("https://"+at), q.TLS) +
			"s=$?\ncase $s in 35 | 51 | 60) ;; *) exit $s ;; esac\n" + ask(q.URL) + " || exit $s"
	}
	return noCurl + curlTLS(ask(q.URL), q.TLS)
}

// curlTLS gives curl its certificates without storing them. A shell may keep the text after <<
// in a file for a moment, so the key goes through a pipe.
func curlTLS(ask string, t steps.TLS) string {
	here := func(fd int, text string) string {
		return fmt.Sprintf("%s\ncf-end-%d\n", strings.TrimRight(text, "\n"), fd)
	}
	files, texts := "", ""
	if t.CAFiles != "" {
		all := "$(cat " + t.CAFiles + " 2>/dev/null)\n" + strings.NewReplacer("$", "", "`", "", `\`, "").Replace(t.CA)
		return ask + " --cacert /dev/fd/3 3<<cf-end-3\n" + here(3, all)
	}
	if t.CA != "" {
		files, texts = " --cacert /dev/fd/3 3<<'cf-end-3'", here(3, t.CA)
	}
	if t.Certificate == "" {
		return ask + files + "\n" + texts
	}
	return fmt.Sprintf("printf %%s %s | { %s%s --cert /dev/fd/4 --key /dev/fd/5 4<<'cf-end-4'\n%s%s} 5<&0\n",
		steps.Quote(t.Key.Reveal()), ask, files, texts, here(4, t.Certificate))
}

func curlTCP(q steps.TCP) string {
	// After the answer, curl prints how many connections it has made. Its status doesn't tell: the same one says
	// that a server didn't accept in time, and that it waits for more.
	ask := fmt.Sprintf("curl -q -sS -v -w '%%{num_connects}' --max-time %d %s",
		seconds(cmp.Or(q.Timeout, tcpTimeout)), steps.Quote("telnet://"+q.Address))
	if q.Send == "" { // curl rejects the option as soon as it is connected, instead of waiting for an answer
		return noCurl + ask + " -t NONE=1 </dev/null"
	}
	return noCurl + "printf %s " + steps.Quote(q.Send) + " | " + ask
}

func seconds(d time.Duration) int { return int((d + time.Second - 1) / time.Second) }

// timedOut is the status of curl when its time is up.
const timedOut = 28

func curlHTTPFact(q steps.HTTP, r steps.Result) steps.HTTPFact {
	if r.Status != 0 && len(r.Stdout) == 0 {
		const noProxy, noHost, noConnection, noProgram = 5, 6, 7, 127
		const noHandshake, otherName, noTrust = 35, 51, 60
		f := steps.HTTPFact{Error: strings.TrimSpace(string(r.Stderr)), Taken: true}
		f.Late, f.Untrusted = r.Status == timedOut, r.Status == noTrust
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
	late := r.Status == timedOut
	if answer, open := bytes.CutSuffix(r.Stdout, []byte("1")); open {
		return steps.TCPFact{Open: true, Answer: answer[:min(len(answer), maxAnswer)], Late: late && len(answer) == 0}
	}
	lines := strings.Split(strings.TrimSpace(string(r.Stderr)), "\n")
	return steps.TCPFact{Error: lines[len(lines)-1], Refused: refused(string(r.Stderr)), Late: late}
}

// refused reads why sshd or curl couldn't connect. Neither has a code for it, but both pass on the C library's text.
func refused(text string) bool { return strings.Contains(strings.ToLower(text), "connection refused") }
