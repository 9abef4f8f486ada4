package follower

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// BenchmarkThroughput compares the requests per second of the proxy, with 500 routes, to those of an HAProxy with one
// back end and no rules. Both log each request to a file, and treat their connections to the task alike. Each round
// runs wrk against one and then the other; the result is the median of the rounds.
func BenchmarkThroughput(b *testing.B) {
	if _, err := exec.LookPath("wrk"); err != nil {
		b.Skip("wrk is not installed")
	}
	for _, mode := range []string{"http-server-close", "http-keep-alive"} {
		b.Run(mode, func(b *testing.B) {
			r := rigWith(b, func(s *table.Settings) { s.AccessLog, s.Lines.Backend = true, "option "+mode })
			task := r.plainHAProxy("http-request return status 200 content-type text/plain string ok")
			plain := r.plainHAProxy("log stdout format raw local0\noption httplog\noption forwardfor\noption " + mode +
				"\nserver task " + task)
			r.platforms["old"].set(feed.App{Name: "/web", Wanted: 1, Ports: []feed.Port{{Name: "http"}},
				Endpoints: []feed.Endpoint{{Address: task, Ready: true}}})
			var routes []table.Route
			for n := range 500 {
				routes = append(routes, routeFor(fmt.Sprintf("app%03d.example.com", n), "/web"))
			}
			r.route(routes...)

			var ratios, rates []float64
			for b.Loop() {
				base := r.wrk(plain)
				rate := r.wrk(fmt.Sprint("127.0.0.1:", r.settings.Port))
				ratios, rates = append(ratios, rate/base), append(rates, rate)
			}
			slices.Sort(ratios)
			slices.Sort(rates)
			b.ReportMetric(ratios[len(ratios)/2], "of-plain")
			b.ReportMetric(rates[len(rates)/2], "requests/s")
		})
	}
}

// plainHAProxy starts one with a single section, and returns its address.
func (r *rig) plainHAProxy(lines string) string {
	address := fmt.Sprint("127.0.0.1:", r.freePort())
	path := r.root + "/" + address
	r.must(os.WriteFile(path+".cfg", fmt.Appendf(nil, "global\nmaxconn 1000\nlisten plain\nmode http\nbind %s\n"+
		"timeout connect 1s\ntimeout client 1m\ntimeout server 1m\n%s\n", address, lines), 0o600))
	output, err := os.OpenFile(path+".log", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	r.must(err)
	defer output.Close()
	cmd := exec.Command(haproxyPath, "-db", "-f", path+".cfg")
	cmd.Stdout = output
	r.run(cmd)
	r.until("HAProxy", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	return address
}

var (
	wrkRate    = regexp.MustCompile(`Requests/sec:\s*([\d.]+)`)
	wrkFailure = regexp.MustCompile(`Non-2xx|Socket errors`)
)

// wrk returns the requests per second for the last of the routes.
func (r *rig) wrk(address string) float64 {
	out, err := exec.Command("wrk", "-t1", "-c32", "-d3s", "-H", "Host: app499.example.com", "http://"+address).Output()
	r.must(err)
	if wrkFailure.Match(out) {
		r.Fatalf("requests failed:\n%s", out)
	}
	rate, err := strconv.ParseFloat(string(wrkRate.FindSubmatch(out)[1]), 64)
	r.must(err)
	return rate
}
