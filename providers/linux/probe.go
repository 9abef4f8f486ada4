package linux

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

type probeBlock struct {
	URL     providers.Attr[string]             `cf:"url,required" reaches:"server" doc:"URL that must respond, as seen from the host"`
	Host    providers.Attr[string]             `cf:"host" doc:"virtual host name, if a proxy at the URL serves several sites; default: that of the URL"`
	Status  providers.Attr[[]int]              `cf:"status" doc:"accepted status codes; default: 200 to 399"`
	WaitOn  providers.Attr[providers.Refs]     `cf:"wait_on" doc:"blocks after whose changes apply waits for the response"`
	Timeout providers.Attr[providers.Duration] `cf:"timeout" doc:"how long apply waits; default: 1m"`
}

func expandProbe(in *providers.Instance, b *probeBlock) (providers.Expansion, diag.List) {
	if !IsURL(b.URL.V) {
		return providers.Expansion{}, diag.Errorf(b.URL.At, "Invalid URL", "url must be a URL such as http://127.0.0.1:8080/health, not %q.", b.URL.V)
	}
	if len(b.WaitOn.V.Paths) > 0 {
		return providers.Expansion{}, diag.Errorf(b.WaitOn.At, "A path can't be watched here", "wait_on needs references to blocks, such as service.haproxy, not the path %q.", b.WaitOn.V.Paths[0])
	}
	ask := steps.HTTP{URL: b.URL.V}
	what := b.URL.V
	if b.Host.Set {
		ask.Headers = map[string]string{"Host": b.Host.V}
		what = b.Host.V + " at " + what
	}
	wait := steps.WaitFor{What: what + " to answer", Queries: []plan.Query{ask}, Timeout: b.Timeout.Or(providers.Duration{Duration: time.Minute}).Duration,
		Checks: what + " answers",
		Until:  func(f plan.Facts) (bool, string) { return Answers(ask, b.Status.V, f) }}
	return forHosts(in, nil, func(m *maker, lane string) {
		r := m.add("", lane, Gate{Wait: wait})
		r.Gate, r.WaitsOnOwnLane, r.Private = true, false, false // what it asks for may be anywhere
		r.Triggers = Resolve(in, lane, b.WaitOn.V).Keys
	})
}

// IsURL reports whether a text is an HTTP or HTTPS URL with a host.
func IsURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https")
}

// Answers reports whether a request got an accepted status; nil accepts 200 to 399. why says what
// it got instead.
func Answers(ask steps.HTTP, accepted []int, f plan.Facts) (ok bool, why string) {
	a, _ := ask.In(f)
	ok = slices.Contains(accepted, a.Status) || accepted == nil && a.Status >= 200 && a.Status < 400
	if a.Error != "" || ok {
		return ok, a.Error
	}
	return false, strings.TrimSpace(fmt.Sprintf("it answers %d %s", a.Status, http.StatusText(a.Status)))
}
