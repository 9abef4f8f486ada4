package daemon

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Check tells whether a process is healthy, as seen from its host. One of URL, Address and Command
// is set; the zero Check always passes. Ledgers store it, so it must not contain secrets.
type Check struct {
	URL     string `json:"url,omitempty"`
	Status  []int  `json:"status,omitempty"` // accepted for URL; nil means 200 to 399
	Address string `json:"address,omitempty"`
	Command string `json:"command,omitempty"`
	// What describes a passing check in messages, if the description of its query is too technical.
	What    string        `json:"-"`
	Timeout time.Duration `json:"-"` // of the wait after a start; 0 means a minute
	// Limit is that of Command; see steps.Output.
	Limit time.Duration `json:"-"`
}

// HealthBlock is the schema of a health block.
type HealthBlock struct {
	Range   diag.Range                         `cf:",range"`
	HTTP    providers.Attr[string]             `cf:"http" doc:"URL that must respond, as seen from the host"`
	Status  providers.Attr[[]int]              `cf:"status" doc:"accepted status codes of http; default: 200 to 399"`
	TCP     providers.Attr[string]             `cf:"tcp" doc:"host:port that must accept connections, as seen from the host"`
	Command providers.Attr[string]             `cf:"command" doc:"shell command that must exit with 0. Every plan runs the command, so it must not change anything"`
	Timeout providers.Attr[providers.Duration] `cf:"timeout" doc:"how long apply waits after a start or reload; default: 1m"`
}

// Check returns the declared check; the zero Check for a nil block.
func (b *HealthBlock) Check() (Check, diag.List) {
	if b == nil {
		return Check{}, nil
	}
	var ds diag.List
	fail := func(at diag.Range, format string, args ...any) {
		ds = append(ds, diag.Errorf(at, "Invalid health check", format, args...)...)
	}
	host, port, _ := net.SplitHostPort(b.TCP.V)
	number, _ := strconv.ParseUint(port, 10, 32)
	switch {
	case b.HTTP.Set && (b.TCP.Set || b.Command.Set), !b.HTTP.Set && b.TCP.Set == b.Command.Set:
		fail(b.Range, "A health block needs exactly one of http, tcp and command.")
	case b.HTTP.Set && !linux.IsURL(b.HTTP.V):
		fail(b.HTTP.At, "http must be a URL such as http://127.0.0.1:8080/health, not %q.", b.HTTP.V)
	case b.TCP.Set && (host == "" || number < 1 || number > 65535):
		fail(b.TCP.At, "tcp must be a host and a port, such as 127.0.0.1:6379, not %q.", b.TCP.V)
	case b.Command.Set && strings.TrimSpace(b.Command.V) == "":
		fail(b.Command.At, "command is empty, so it would always pass. Write a command, or use http or tcp.")
	case b.Status.Set && (!b.HTTP.Set || len(b.Status.V) == 0):
		fail(b.Status.At, "status needs http, and at least one code. Write status = [200], or remove it.")
	}
	if b.Timeout.Set && b.Timeout.V.Duration <= 0 {
		fail(b.Timeout.At, "timeout must be greater than zero.")
	}
	return Check{URL: b.HTTP.V, Status: b.Status.V, Address: b.TCP.V, Command: b.Command.V,
		Timeout: b.Timeout.V.Duration}, ds
}

// Queries returns the query of the check; none for the zero Check.
func (k Check) Queries() []plan.Query {
	switch {
	case k.URL != "":
		return []plan.Query{steps.HTTP{URL: k.URL}}
	case k.Address != "":
		return []plan.Query{steps.TCP{Address: k.Address}}
	case k.Command != "":
		return []plan.Query{k.Output()}
	}
	return nil
}

func (k Check) asked(f plan.Facts) bool {
	return !slices.ContainsFunc(k.Queries(), func(q plan.Query) bool { return f[q.Key()] == nil })
}

// Output returns the query of Command.
func (k Check) Output() steps.Output { return steps.Output{Script: k.Command, Timeout: k.Limit} }

// Passes evaluates the check. why says what was seen instead.
func (k Check) Passes(f plan.Facts) (ok bool, why string) {
	switch {
	case k.URL != "":
		return linux.Answers(steps.HTTP{URL: k.URL}, k.Status, f)
	case k.Address != "":
		a, _ := steps.TCP{Address: k.Address}.In(f)
		return a.Open, a.Error
	case k.Command != "":
		a, asked := k.Output().In(f)
		if a.Late {
			return false, "the command timed out"
		}
		text := strings.TrimSpace(cmp.Or(string(a.Stderr), string(a.Stdout)))
		last := text[strings.LastIndexByte(text, '\n')+1:]
		return asked && a.Status == 0, strings.TrimSuffix(fmt.Sprintf("exit status %d: %.200s", a.Status, last), ": ")
	}
	return true, ""
}

func (k Check) String() string {
	switch {
	case k.What != "":
		return k.What
	case k.URL != "":
		return k.URL + " answers"
	case k.Address != "":
		return k.Address + " accepts connections"
	case k.Command != "":
		return fmt.Sprintf("%q succeeds", k.Command)
	}
	return "it runs"
}

// HealthQueries are what Healthy must know.
func (s Service) HealthQueries() []plan.Query {
	return append([]plan.Query{steps.Service{Name: s.Name}}, s.Check.Queries()...)
}

// Healthy reports whether the service runs and passes its check.
func (s Service) Healthy(f plan.Facts) (ok bool, why string) {
	if have, _ := (steps.Service{Name: s.Name}).In(f); !have.Running() {
		return false, "the service isn't running"
	}
	return s.Check.Passes(f)
}

// Health is the verdict on a member that is this service. One that keeps crashing doesn't count, even if it passes its
// check now.
func (s Service) Health(in plan.Input) plan.Health {
	f := in.Facts
	have, _ := steps.Service{Name: s.Name}.In(f)
	h := plan.Health{State: plan.Serves, Restarts: have.Restarts}
	ok, why := s.Healthy(f)
	crashes := s.Crashes(f)
	if ok && crashes != "" {
		return h.As(plan.Uncounted, crashes)
	} else if ok {
		return h
	}
	h = h.As(plan.Down, cmp.Or(crashes, why))
	d, page := linux.Daemon{Unit: s.Name, Start: s.Check.Timeout}, steps.HTTP{URL: s.Check.URL}
	if answer, _ := page.In(f); answer.Late {
		return d.Silent(h, in, linux.Probe(page, f))
	}
	if role, tells := s.Role.(Watchdog); tells && have.Running() && s.Check.asked(f) {
		stuck := role.Stuck(f)
		d.Unit = cmp.Or(stuck, d.Unit)
		h = d.Stuck(h, in, stuck != "", role.Probes()...)
	}
	return h
}

// Wait returns the operation that waits until the service is healthy.
func (s Service) Wait() steps.WaitFor {
	return steps.WaitFor{What: fmt.Sprintf("%s to be healthy (%s)", s.Name, s.Check), Queries: s.HealthQueries(),
		Until: s.Healthy, Timeout: cmp.Or(s.Check.Timeout, time.Minute), Logs: s.Name,
		Checks: s.Name + " is healthy"}
}

// await makes a change wait for the check. A run that was killed during that wait left a process
// that nobody has seen healthy, so the next run waits again.
func (s Service) await(c *plan.Change, in plan.Input) {
	if s.Check.Queries() == nil {
		return
	}
	ok, why := s.Healthy(in.Facts)
	switch {
	case index(c.Ops, steps.Start, steps.RestartIt, steps.ReloadIt) >= 0:
	case ok:
		return
	case in.Interrupted:
		c.Action, c.Why = plan.Update, append(c.Why, "an earlier run changed it and didn't see it healthy")
	default:
		c.Notes = append(c.Notes, "it is unhealthy: "+why)
		return
	}
	c.Ops, c.NeedsPeers = append(c.Ops, s.Wait()), !ok
}

func (s Service) StatusQueries() []plan.Query {
	return append(s.Service.StatusQueries(), s.Check.Queries()...)
}

// Status reports a service that doesn't run, or fails its check.
func (s Service) Status(in plan.Input) []plan.Report {
	reports := s.Service.Status(in)
	if ok, why := s.Check.Passes(in.Facts); !ok && len(reports) > 0 {
		var h plan.Health
		if s.group != "" || s.Watched { // plans restart only members that hang
			h = s.Health(in)
		}
		if h.Why = why; h.Hung == "" {
			h.Why = "it fails its health check: " + why
		}
		linux.Daemon{Unit: s.Name}.Report(&reports[0], in, h)
	}
	for i := range reports {
		reports[i].Service, reports[i].Serves = s.Provides, reports[i].Well()
	}
	return reports
}

// A change may move a service together with its check, for example to another port. The restored
// service must then pass the previous check, which the ledger keeps under this name.
const checkKey = "check"

func (k Check) encode() string {
	text, _ := json.Marshal(k) // strings and numbers only
	return string(text)
}

func (k Check) record(c plan.Claim) plan.Claim {
	if k.Queries() != nil {
		c.Data[checkKey] = k.encode()
	}
	return c
}

// note adds the check that fits the process before a change: the declared one if it passes, and
// otherwise the one that was declared when the service last changed.
func (k Check) note(noted map[string]string, in plan.Input) map[string]string {
	if k.Queries() == nil {
		return noted
	}
	out := map[string]string{checkKey: k.encode()}
	if ok, _ := k.Passes(in.Facts); !ok && in.Owned != nil {
		out[checkKey] = cmp.Or(in.Owned.Data[checkKey], Check{}.encode())
	}
	maps.Copy(out, noted)
	return out
}

// before returns the check for the way back. A rollback of all hosts watches them with the declared
// check, so it is refused if they had another one.
func (k Check) before(past plan.Snapshot) (was Check, refused string) {
	noted := past.Noted[checkKey]
	if k.Queries() == nil || noted == k.encode() || json.Unmarshal([]byte(noted), &was) != nil {
		return k, ""
	}
	if was.Timeout = k.Timeout; !past.Alone && was.Queries() != nil {
		refused = fmt.Sprintf("The health check has changed since the last rollout began: it was that %s, and is now "+
			"that %s. Restore the previous configuration, and apply.", was, k)
	}
	return was, refused
}

// Claimed returns the running service of a claim, with the check that its ledger has.
func Claimed(c plan.Claim) (s Service, runs bool) {
	s.Name, s.Running = cmp.Or(c.Data[linux.ServiceName], c.ID), linux.On()
	_ = json.Unmarshal([]byte(c.Data[checkKey]), &s.Check) // most claims have none
	return s, c.Data["running"] == "true"
}
