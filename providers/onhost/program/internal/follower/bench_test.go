package follower

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clusterform/clusterform/providers/onhost"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// appJSON is an app as Marathon 1.10 lists it, with tasks on one port of these hosts.
func appJSON(n int, hosts []string, port string) string {
	const at = `"2026-01-02T03:04:05.678Z"`
	var tasks []string
	for i, host := range hosts {
		id := fmt.Sprintf("app%d.instance-45802757-fd30-11f1-a755-%012d", n, i)
		tasks = append(tasks, fmt.Sprintf(`{"appId":"/app%d","healthCheckResults":[{"alive":true,"consecutiveFailures":0,`+
			`"firstSuccess":%[2]s,"instanceId":"instance [%[3]s]","lastSuccess":%[2]s}],"host":%[4]q,"id":"%[3]s._app.1",`+
			`"ipAddresses":[{"ipAddress":%[4]q,"protocol":"IPv4"}],"ports":[%[5]s],"servicePorts":[],`+
			`"slaveId":"49f39bb5-6d8a-440e-bf2f-853083e05983-S0","state":"TASK_RUNNING","stagedAt":%[2]s,"startedAt":%[2]s,`+
			`"version":%[2]s,"localVolumes":[],"role":"*"}`, n, at, id, host, port))
	}
	return fmt.Sprintf(`{"id":"/app%d","instances":10,"env":{"OTHER_FIELDS":%q},"version":%s,`+
		`"portDefinitions":[{"port":0,"name":"http"}],"healthChecks":[{"gracePeriodSeconds":300}],"tasks":[%s]}`,
		n, strings.Repeat("x", 2000), at, strings.Join(tasks, ","))
}

// BenchmarkFollower runs the embedded follower and HAProxy with 500 apps and 5,000 tasks. In each round,
// one app gets another task. The time is from the event until the proxy answers with that task.
func BenchmarkFollower(b *testing.B) {
	r := newRig(b)
	var hosts, apps []string
	shared := strconv.Itoa(r.freePort()) // by the tasks of all other apps, which only get HAProxy's checks
	for i := range 10 {
		hosts = append(hosts, fmt.Sprint("127.0.1.", i+1))
		l, err := net.Listen("tcp", hosts[i]+":"+shared)
		r.must(err)
		b.Cleanup(func() { l.Close() })
		go http.Serve(l, nil)
	}
	routes := []table.Route{web(to("old", "/app0", 100))}
	for n := 1; n <= 500; n++ {
		apps = append(apps, appJSON(n, hosts, shared))
		routes = append(routes, table.Route{Hosts: []string{fmt.Sprint("app", n)},
			Backends: []table.Backend{to("old", fmt.Sprint("/app", n), 100)}})
	}
	others, tasks := strings.Join(apps, ","), []*task{r.task("0"), r.task("1")}
	var round atomic.Int32
	events := make(chan string)
	platform := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch q.URL.Path {
		case "/v2/apps":
			_, port, _ := strings.Cut(tasks[round.Load()%2].Listener.Addr().String(), ":")
			io.WriteString(w, `{"apps":[`+appJSON(0, []string{"127.0.0.1"}, port)+",")
			io.WriteString(w, others)
			io.WriteString(w, "]}")
		case "/v2/events":
			for event := "\n"; http.NewResponseController(w).Flush() == nil; io.WriteString(w, event) {
				select {
				case event = <-events:
				case <-q.Context().Done():
					return
				}
			}
		default:
			io.WriteString(w, "[]")
		}
	}))
	b.Cleanup(platform.Close)
	r.put(table.PlatformsFile, []feed.Access{{Name: "old", Kind: "marathon", URLs: []string{platform.URL}}})
	binary, err := onhost.Program.For(runtime.GOARCH).Bytes(b.Context(), func(text string) { b.Log(text) })
	r.must(err)
	r.must(os.WriteFile(r.root+"/follower", binary, 0o755))
	follower := exec.Command(r.root+"/follower", "follow", r.root)
	stop := r.run(follower)
	r.route(routes...)
	worker, before := r.worker(), cpuTime(follower.Process.Pid)

	var times []float64
	for b.Loop() {
		want, begun := fmt.Sprint("200 ", round.Add(1)%2), time.Now()
		events <- "event: status_update_event\ndata: {}\n\n"
		r.until("the task", func() bool { got, _ := r.ask("GET http://web/"); return got == want })
		times = append(times, time.Since(begun).Seconds()*1000)
	}
	if slices.Sort(times); r.worker() != worker {
		b.Error("HAProxy was reloaded")
	}
	b.ReportMetric(times[len(times)/2], "ms-median")
	b.ReportMetric(times[len(times)-1], "ms-max")
	b.ReportMetric((cpuTime(follower.Process.Pid)-before)/float64(len(times)), "follower-cpu-ms/op")
	b.ReportMetric(peakMemory(strconv.Itoa(follower.Process.Pid)), "follower-MB")
	b.ReportMetric(peakMemory(worker.PID), "haproxy-MB")
	stop()
}

func peakMemory(pid string) float64 {
	status, _ := os.ReadFile("/proc/" + pid + "/status")
	kB, _ := strconv.ParseFloat(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]), 64)
	return kB * 1024 / 1e6
}

// cpuTime is in milliseconds (proc_pid_stat(5)).
func cpuTime(pid int) float64 {
	stat, _ := os.ReadFile(fmt.Sprint("/proc/", pid, "/stat"))
	user, _ := strconv.ParseFloat(strings.Fields(string(stat))[13], 64)
	system, _ := strconv.ParseFloat(strings.Fields(string(stat))[14], 64)
	return 10 * (user + system)
}
