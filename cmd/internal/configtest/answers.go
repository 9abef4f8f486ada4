package configtest

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/gocty"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// question is about a fact of a host. Without a host, it is a call of the function that kind names.
type question struct {
	host, kind, key string
	headers         string // of a request, in JSON
}

const httpKind, leaderKind, loginKind = "http", "leader", "login"

// answers holds what expressions have asked for, and the answers.
type answers struct {
	known map[question]cty.Value
	// open are those of asked that the next reading must answer.
	asked, open map[question]bool
}

func newAnswers() *answers {
	return &answers{known: map[question]cty.Value{}, asked: map[question]bool{}, open: map[question]bool{}}
}

func (a *answers) ask(q question, t cty.Type) cty.Value {
	if v, ok := a.known[q]; ok {
		return v
	}
	a.asked[q], a.open[q] = true, true
	return cty.UnknownVal(t)
}

// look is what expressions of tests can refer to: these values, and the answers.
func (a *answers) look(values map[string]cty.Value) eval.Look {
	types := factTypes()
	return eval.Look{Values: values, Facts: types, Never: never,
		Ask: func(host, kind, key string) cty.Value {
			return a.ask(question{host: host, kind: kind, key: key}, types[kind])
		},
		Functions: map[string]function.Function{httpKind: a.http(), leaderKind: a.ofBlock(leaderKind),
			loginKind: a.ofBlock(loginKind)}}
}

// http is the function http(URL, HEADERS), whose second argument is optional.
func (a *answers) http() function.Function {
	answerType := answered(nil, nil, nil).Type()
	return function.New(&function.Spec{
		Params:   []function.Parameter{{Name: "url", Type: cty.String}},
		VarParam: &function.Parameter{Name: "headers", Type: cty.Map(cty.String)},
		Type:     function.StaticReturnType(answerType),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			q := question{kind: httpKind, key: args[0].AsString()}
			switch {
			case len(args) > 2:
				return cty.NilVal, function.NewArgErrorf(2, "http takes a URL, and one map of headers")
			case len(args) == 2 && !args[1].IsWhollyKnown():
				return cty.UnknownVal(answerType), nil
			case len(args) == 2:
				var headers map[string]string
				if err := gocty.FromCtyValue(args[1], &headers); err != nil {
					return cty.NilVal, function.NewArgError(1, err)
				}
				text, _ := json.Marshal(headers) // strings always have a form in JSON
				q.headers = string(text)
			}
			return a.ask(q, answerType), nil
		},
	})
}

// ofBlock is the function leader(BLOCK), which returns a host, or login(BLOCK), which returns headers.
func (a *answers) ofBlock(kind string) function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{{Name: "block", Type: cty.DynamicPseudoType, AllowMarked: true}},
		Type:   function.StaticReturnType(cty.DynamicPseudoType),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			var block providers.Ref
			if plain, _ := args[0].UnmarkDeep(); block.FromCty(plain) != nil {
				return cty.NilVal, function.NewArgErrorf(0, "expected a block with a %s, such as mesos.prod", kind)
			}
			return a.ask(question{kind: kind, key: block.ID}, cty.DynamicPseudoType), nil
		},
	})
}

// read gets the answers to all open questions: one reading for each host.
func (s *session) read(ctx context.Context, a *answers) (ds diag.List) {
	open := a.open
	a.open = map[question]bool{}
	asked := map[string][]plan.Query{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for q := range open {
		switch {
		case q.host != "":
			asked[q.host] = append(asked[q.host], testFacts[q.kind].query(q.key))
		case q.kind == httpKind:
			wg.Go(func() {
				v := answered(nil, nil, run.ErrNoHost)
				if !s.imagined() {
					v = get(ctx, q, s.file.slower(requestTimeout))
				}
				mu.Lock()
				defer mu.Unlock()
				a.known[q] = v
			})
		}
	}
	facts, errs := s.Read(ctx, asked)
	wg.Wait()
	status := sync.OnceValues(func() ([]plan.Report, diag.List) { return s.Status(ctx) })
	for q := range open {
		switch {
		case q.host != "" && errs[q.host] == nil:
			f := testFacts[q.kind]
			a.known[q] = cty.ObjectVal(f.tell(facts[q.host], f.query(q.key)))
		case q.host == "" && q.kind == loginKind:
			ofBlock := func(l providers.Login) bool { return string(l.Block) == q.key }
			login, found := providers.First(s.Config().Logins, ofBlock)
			if !found {
				ds = append(ds, diag.Errorf(s.block.Range, "No login", "The secret gives %s no login.", q.key)...)
			}
			pair := base64.StdEncoding.EncodeToString([]byte(login.User + ":" + login.Password.Reveal()))
			a.known[q] = cty.MapVal(map[string]cty.Value{"Authorization": cty.StringVal("Basic " + pair)})
		case q.host == "" && q.kind == leaderKind:
			reports, _ := status() // it only fails if the test is interrupted
			if host := s.Config().Hosts[leaderOf(plan.Addr(q.key), reports)]; host != nil {
				a.known[q] = host.Value
				continue
			}
			ds = append(ds, diag.Errorf(s.block.Range, "No leader", "No host that answers leads %s. "+
				"Blocks of the types mesos, zookeeper, marathon, metronome and swarm have a leader.", q.key)...)
		}
	}
	return append(ds, run.HostProblems(errs)...)
}

// leaderOf returns "" unless just one host says that it leads.
func leaderOf(block plan.Addr, reports []plan.Report) string {
	leaders := providers.Filter(reports, func(r plan.Report) bool {
		return r.Leads && !r.Unknown && r.Of.Instance() == block
	})
	if len(leaders) != 1 {
		return ""
	}
	return leaders[0].Host
}

// answered is the value of an answer to a request, which is nil if there was none.
func answered(answer *http.Response, body []byte, err error) cty.Value {
	status, headers, why := 0, cty.MapValEmpty(cty.String), ""
	if answer != nil {
		status = answer.StatusCode
		values := map[string]cty.Value{}
		for name, all := range answer.Header {
			values[strings.ToLower(name)] = cty.StringVal(strings.ToValidUTF8(strings.Join(all, ", "), "\uFFFD"))
		}
		if len(values) > 0 {
			headers = cty.MapVal(values)
		}
	}
	if err != nil {
		why = err.Error()
	}
	return cty.ObjectVal(map[string]cty.Value{"status": cty.NumberIntVal(int64(status)), "headers": headers,
		"body": cty.StringVal(strings.ToValidUTF8(string(body), "\uFFFD")), "error": cty.StringVal(why)})
}

const requestTimeout = 5 * time.Second

// get answers a call of http. With headers, it follows no redirect: that would lead to the real host of that name.
func get(ctx context.Context, q question, timeout time.Duration) cty.Value {
	var headers map[string]string
	_ = json.Unmarshal([]byte(q.headers), &headers) // there may be none
	return answered(request(ctx, q.key, headers, q.headers == "", timeout))
}

// request gets a document over a new connection from this machine. It doesn't check certificates, because this machine
// can't know the authority of hosts that were made for a test.
func request(ctx context.Context, address string, headers map[string]string, follow bool,
	timeout time.Duration) (*http.Response, []byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, nil, err
	}
	for name, value := range headers {
		req.Header.Set(name, value)
	}
	req.Host = req.Header.Get("Host")
	secure := &tls.Config{InsecureSkipVerify: true, ServerName: (&url.URL{Host: req.Host}).Hostname()}
	web := &http.Client{Timeout: timeout, Transport: &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true}}
	if !follow {
		web.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	}
	answer, err := web.Do(req)
	if failed, is := errors.AsType[*url.Error](err); is {
		return nil, nil, failed.Err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, testContent))
	return answer, body, err
}
