package endpoint

import (
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Zeros returns metrics, named one per line, that are all 0.
func Zeros(names string) map[string]info.Number {
	out := map[string]info.Number{}
	for n := range strings.FieldsSeq(names) {
		out[n] = 0
	}
	return out
}

// Usage adds the metrics that say how much of its resources a daemon has, and uses.
func Usage(out map[string]info.Number, prefix string, total, used []info.Resource) {
	for _, r := range []string{"cpus", "mem", "disk", "gpus"} {
		out[prefix+r+"_total"] = info.Number(info.Total(total, r))
		out[prefix+r+"_used"] = info.Number(info.Total(used, r))
	}
}

// Globals are the endpoints that libprocess itself has.
func Globals(b daemon.Build, metrics func() map[string]info.Number) map[string]Route {
	version := func(w http.ResponseWriter, _ *http.Request) { JSON(w, map[string]string{"version": b.Version}) }
	return map[string]Route{
		"version":          {Handle: version},
		"metrics/snapshot": {Realm: "readonly", Handle: limited(View(func() any { return metrics() }).Handle)},
		"logging/toggle":   {Realm: "readwrite", Handle: toggle},
	}
}

// limited shows metrics twice a second at most. Further requests wait for their turn, however
// many there are. LIBPROCESS_METRICS_SNAPSHOT_ENDPOINT_RATE_LIMIT sets another rate, such as
// 10/1secs, or none if it is empty (Mesos docs/configuration/libprocess.md).
func limited(show http.HandlerFunc) http.HandlerFunc {
	every := time.Second / 2
	if rate, set := os.LookupEnv("LIBPROCESS_METRICS_SNAPSHOT_ENDPOINT_RATE_LIMIT"); set {
		number, per, _ := strings.Cut(rate, "/")
		n, err := strconv.Atoi(number)
		d, bad := release.ParseDuration(per)
		if err != nil || bad != nil || n <= 0 {
			return show
		}
		every = d / time.Duration(n)
	}
	turn := make(chan time.Time, 1) // when the last one was
	turn <- time.Time{}
	return func(w http.ResponseWriter, r *http.Request) {
		select {
		case last := <-turn:
			select {
			case <-time.After(every - time.Since(last)):
				turn <- time.Now()
				show(w, r)
			case <-r.Context().Done():
				turn <- last
			}
		case <-r.Context().Done():
		}
	}
}

func toggle(w http.ResponseWriter, r *http.Request) {
	level, duration := r.FormValue("level"), r.FormValue("duration")
	switch {
	case level == "" && duration == "":
		Text(w, http.StatusOK, "0\n")
	case level == "":
		Text(w, http.StatusBadRequest, "Expecting 'level=value' in query.\n")
	case duration == "":
		Text(w, http.StatusBadRequest, "Expecting 'duration=value' in query.\n")
	}
}
